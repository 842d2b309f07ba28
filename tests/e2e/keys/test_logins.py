"""People log in with OIDC or a personal kubeconfig, and the API server's files roll out or are taken back."""

import base64
import itertools
import json
import subprocess

import pytest
import yaml

from labkit.oidc import AUDIENCE, issuer_at
from labkit.product import IMAGES, journal, wait_for
from sealab.gobuild import binary

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

HOSTS = ("m1", "m2", "m3")
FILES = "/etc/kubernetes/pki/api-server"
AUDIT_POLICY = """\
apiVersion: audit.k8s.io/v1
kind: Policy
rules:
- {level: Request, userGroups: ["oidc:developers"]}
"""
ADMISSION = """\
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: PodSecurity
  configuration:
    apiVersion: pod-security.admission.config.k8s.io/v1
    kind: PodSecurityConfiguration
    defaults: {enforce: baseline}
    exemptions: {namespaces: [kube-system]}
"""


def authentication(issuer, prefix, audiences=(AUDIENCE,)):
    source = {"url": issuer.url, "certificateAuthority": issuer.certificate, "audiences": list(audiences)}
    mappings = {"username": {"claim": "sub", "prefix": prefix}, "groups": {"claim": "groups", "prefix": prefix}}
    kind = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AuthenticationConfiguration"}
    return yaml.safe_dump({**kind, "jwt": [{"issuer": source, "claimMappings": mappings}]})


def answer(kubeconfig, *words):
    """Returns all that kubectl prints."""
    command = [binary("kubectl"), "--kubeconfig", str(kubeconfig), "--request-timeout=20s", *words]
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False).stdout


def shell(here, host, command):
    return here.site.lab.machines[host].exec(command, check=False).stdout.decode()


def with_token(here, host, token):
    """Returns a kubeconfig for the API server on this host, with nothing but the token."""
    config = yaml.safe_load(here.cluster().kubeconfig.read_text())
    config["clusters"][0]["cluster"]["server"] = f"https://{here.site.lab.machines[host].address}:6443"
    config["users"][0]["user"] = {"token": token}
    file = here.site.folder / "token.kubeconfig"
    file.write_text(yaml.safe_dump(config))
    return file


def assert_known_as(here, hosts, token, name):
    for host in hosts:
        file = with_token(here, host, token)
        wait_for(f"{host} to know {name}", lambda file=file: name in answer(file, "auth", "whoami"), 120, every=2)


def assert_rights_of_a_developer(kubeconfig):
    assert "kube-root-ca.crt" in answer(kubeconfig, "get", "configmaps", "-n", "default")
    assert "Forbidden" in answer(kubeconfig, "get", "configmaps", "-n", "kube-system")
    assert "is forbidden" in answer(kubeconfig, "create", "configmap", "mine", "-n", "default")


def api_server(here, host):
    """Returns its container and its manifest."""
    return shell(here, host, "crictl ps -q --name kube-apiserver"), shell(here, host, "cat /etc/kubernetes/manifests/kube-apiserver.yaml")


def settings_jobs(here, host):
    """Returns time and state of each line that the host's journal has about its settings."""
    lines = (line.split() for line in shell(here, host, "cat /var/lib/sealcluster/journal").splitlines())
    return [(float(words[1]), words[2]) for words in lines if words[3:4] == ["settings"]]


def stored_files(here):
    secrets = here.cluster().get("secrets", "-n", "kube-system", "-l", "sealcluster.io/api-server-file")["items"]
    return {base64.b64decode(secret["data"]["text"]).decode() for secret in secrets}


def refuse_a_file(here, issuer, token):
    before, stored = {host: api_server(here, host) for host in HOSTS[:2]}, stored_files(here)
    files = shell(here, "m1", f"ls -A {FILES}")
    here.secret("logins", oidc=authentication(issuer, "oidc:", audiences=()))
    message = here.stalled("SettingsFailed", seconds=900)["message"]
    assert "m1 has returned to its former settings" in message
    assert "audiences" in message, "the API server's own words"
    assert api_server(here, "m1")[1] == before["m1"][1]
    assert api_server(here, "m2") == before["m2"]
    assert shell(here, "m1", f"ls -A {FILES}") == files
    assert stored_files(here) == stored
    assert_known_as(here, HOSTS[:2], token, "first:alice")
    assert [state for _, state in settings_jobs(here, "m1")] == ["started", "failed"]
    assert settings_jobs(here, "m2") == []


def use_personal_kubeconfigs(here):
    def issued(valid):
        words = ["--kubeconfig", str(here.plane.kubeconfig), "--state", str(here.site.folder / "state")]
        file = here.site.folder / f"{valid}.kubeconfig"
        file.write_text(here.site.cli("kubeconfig", "ha", "--user", "bob", "--group", "developers", "--valid", valid, *words).stdout)
        return file

    lasting, brief = issued("8h"), issued("45s")
    assert "bob" in answer(brief, "auth", "whoami")
    assert_rights_of_a_developer(lasting)
    wait_for("the kubeconfig to expire", lambda: "You must be logged in" in answer(brief, "get", "configmaps"), 120, every=3)
    assert "bob" in answer(lasting, "auth", "whoami")


def test_logins_work_and_a_refused_file_is_taken_back(managed, tmp_path):
    here = managed(3, images=IMAGES[:2])
    files = {
        "authenticationFrom": {"secretKeyRef": {"name": "logins", "key": "oidc"}},
        "auditPolicyFrom": {"configMapKeyRef": {"name": "policies", "key": "audit"}},
    }
    here.apply(
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "policies"}, "data": {"audit": AUDIT_POLICY, "pods": ADMISSION}}
    )
    with issuer_at(here.site.lab.bridge_address, tmp_path) as issuer:
        token = issuer.token("alice", ["developers"])
        here.secret("logins", oidc=authentication(issuer, "first:"))
        here.apply(here.site.document(HOSTS[:2], images=IMAGES[:2], apiServer=files))
        here.ready(seconds=1200)
        assert_known_as(here, HOSTS[:2], token, "first:alice")
        here.cluster().kubectl("create", "rolebinding", "view", "--clusterrole=view", "--group=oidc:developers", "--group=developers")
        use_personal_kubeconfigs(here)

        refuse_a_file(here, issuer, token)

        # A host that joins meanwhile gets the files that work, of which the operator no longer has the text.
        here.apply(here.site.document(HOSTS, images=IMAGES[:2], apiServer=files))
        here.told("m3 to join", lambda: ("done", "kubeadm-join") in journal(here.site.lab.machines["m3"]), 900)
        assert_known_as(here, ["m3"], token, "first:alice")

        here.secret("logins", oidc=authentication(issuer, "oidc:"))
        files["admissionFrom"] = {"configMapKeyRef": {"name": "policies", "key": "pods"}}
        here.apply(here.site.document(HOSTS, images=IMAGES[:2], apiServer=files))
        here.ready(seconds=1500)
        turns = sorted(settings_jobs(here, host)[-2:] for host in HOSTS)
        assert all(earlier[1] <= later[0] for earlier, later in itertools.pairwise(turns)), turns
        assert_known_as(here, HOSTS, token, "oidc:alice")
        for host in HOSTS:
            assert_rights_of_a_developer(with_token(here, host, token))
            assert len(shell(here, host, f"ls -A {FILES}").split()) == 3
            event = json.loads(shell(here, host, "tail -n 1 /var/log/kubernetes/audit.log"))
            assert (event["level"], event["user"]["username"]) == ("Request", "oidc:alice")
        assert "Forbidden" in answer(with_token(here, "m1", issuer.token("carol", ["guests"])), "get", "configmaps")
        assert "You must be logged in" in answer(with_token(here, "m1", issuer.token("alice", ["developers"], -60)), "get", "configmaps")
        assert "violates PodSecurity" in answer(
            here.cluster().kubeconfig, "run", "root", "--image=none", "--privileged", "--dry-run=server"
        )
        assert stored_files(here) == {authentication(issuer, "oidc:"), AUDIT_POLICY, ADMISSION}
