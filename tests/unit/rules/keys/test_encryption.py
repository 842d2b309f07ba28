"""Which keys for the encryption of Secrets a host needs, and when they can be replaced."""

from dataclasses import replace

import pytest

from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.facts import ManagedFile
from sealcluster.core.ops import File
from sealcluster.pki.encryption import encryption_config, with_key
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.rules.keys.encryption import (
    encryption_files,
    encryption_files_to_rewrite,
    key_file_to_copy,
    next_key_name,
    own_key_file,
    own_key_files,
    reason_to_keep_key,
)
from sealcluster.rules.names import digest_of
from tables import table
from unit.core.situations import ADOPTED, KEYS, NO_API, Says, cluster, facts, having, host_spec, on, serving, spec, state, unreachable

CONFIG = encryption_config("c2VjcmV0")
KEY_FILE = File(ENCRYPTION_PATH, CONFIG.encode(), 0o600)


def keys(text):
    return having(pki=replace(KEYS, encryption=text))


def has_file(names, content, path=ENCRYPTION_PATH):
    return facts(names, files={path: ManagedFile("recorded", content)})


ENCRYPTED = [state(hardened=True), keys(CONFIG)]


@table(
    "situation, files",
    {
        "it has other keys": ([], (KEY_FILE,)),
        "it has the cluster's": (has_file("m1", digest_of(KEY_FILE)), ()),
        "the file was not observed": (facts("m1", files={}), ()),
        "the host is unreachable": (unreachable("m1"), ()),
        "the host is to be a worker": (host_spec("m1", roles=["worker"]), ()),
        "the cluster's keys are lost": (keys(""), ()),
        "they cannot be read": (having(pki=None), ()),
        "the cluster does not encrypt": (state(hardened=False), ()),
    },
)
def test_when_the_keys_on_a_host_are_replaced(situation, files):
    assert encryption_files_to_rewrite(*on("m1", ENCRYPTED, has_file("m1", "other"), situation)) == files


@table("situation", {"they are lost": keys(""), "they cannot be read": having(pki=None)})
def test_no_api_server_is_set_up_without_the_keys(situation):
    with pytest.raises(TerminalError, match="c-encryption"):
        encryption_files(cluster(ENCRYPTED, situation))


def own_keys(*flags):
    volumes = [{"name": "keys", "hostPath": "/etc/keys", "mountPath": "/keys"}]
    return spec(
        kubeadm={"cluster": {"apiVersion": "kubeadm.k8s.io/v1beta4", "apiServer": {"extraArgs": list(flags), "extraVolumes": volumes}}}
    )


ON_HOST = "/etc/keys/keys.yaml"
FOREIGN = [ADOPTED, own_keys({"name": "encryption-provider-config", "value": "/keys/keys.yaml"}), has_file("m1", "a", ON_HOST)]


@table(
    "situation, path",
    {
        "the host lacks the file": ([], ON_HOST),
        "it has other keys": (has_file("m3", "b", ON_HOST), ON_HOST),
        "it has the same": (has_file("m3", "a", ON_HOST), None),
        "the cluster is our own": (state(adopted=False), None),
        "it does not encrypt": (own_keys(), None),
        "no host serves": (NO_API, None),
        "the serving host's file was not observed": (serving("m2"), None),
    },
)
def test_when_a_person_must_copy_the_keys_of_an_adopted_cluster(situation, path):
    assert key_file_to_copy(*on("m3", FOREIGN, situation)) == path


@table(
    "situation, why",
    {
        "v1.26 loads new keys": (state(version="v1.26.0"), None),
        "v1.25 does not": (state(version="v1.25.9"), Says("before v1.26")),
        "the cluster does not encrypt": (state(hardened=False), Says("did not configure")),
        "the keys are lost": (keys(""), Says("has no keys")),
        "they cannot be read": (having(pki=None), Says("has no keys")),
        "the first provider does not encrypt": (
            keys("resources: [{resources: [secrets], providers: [{identity: {}}]}]"),
            Says("has no keys"),
        ),
    },
)
def test_when_the_key_cannot_be_rotated(situation, why):
    assert reason_to_keep_key(cluster(ENCRYPTED, situation)) == why


@table(
    "config, name",
    {
        "after the highest number": (with_key(CONFIG, "key10", "b3RoZXI="), "key11"),
        "no name has a number": (CONFIG.replace("key1", "mine"), "key1"),
    },
)
def test_the_name_of_the_next_key(config, name):
    assert next_key_name(cluster(keys(config))) == name


def named(path):
    return own_keys({"name": "encryption-provider-config", "value": path})


@table(
    "situation, path",
    {
        "the keys are ours": ([state(hardened=True), named(ENCRYPTION_PATH)], ""),
        "nothing is encrypted": (named(""), ""),
        "a converted cluster has its own at our path": ([state(hardened=False), named(ENCRYPTION_PATH)], ENCRYPTION_PATH),
        "the spec of a new one names others": ([state(hardened=True), named("/keys/keys.yaml")], ON_HOST),
    },
)
def test_which_file_goes_into_backups(situation, path):
    view = cluster(situation)
    assert own_key_file(view.spec, view.state) == path


@table(
    "in_backup, on_host, written",
    {
        "a blank host": ("old", "", {"/k": b"old"}),
        "a script has brought the same": ("old", "old", {}),
        "it has brought others": ("old", "new", {"/k": b"old", "/k.before-rebuild": b"new"}),
        "a backup of 0.5.0 has none": ("", "new", {}),
    },
)
def test_the_keys_of_a_rebuilt_control_plane(in_backup, on_host, written):
    assert own_key_files("/k", in_backup, on_host) == tuple(File(path, written[path], 0o600) for path in sorted(written, reverse=True))


def test_a_rebuild_without_the_keys_says_where_to_put_them():
    with pytest.raises(TransientError, match="the backup lacks /k") as raised:
        own_key_files("/k", "", "")
    assert raised.value.remedy == Says("put your copy of it at /k")
