"""What a rotation of all keys waits for. The rows follow "The rotation of all keys" in docs/design/certificates.md."""

from dataclasses import replace

from sealcluster.core.journal_steps import JOIN_JOB
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import Problem
from sealcluster.pki.encryption import new_encryption
from sealcluster.rules.etcd.snapshots import KEYS_JOB
from sealcluster.rules.keys.certificates import KUBELET_TRUST_JOB
from sealcluster.rules.names import SERVICE_ACCOUNT_JOB
from sealcluster.rules.records.generations import keys_digest
from sealcluster.rules.registry.registry_access import PASSWORD_STAYS
from sealcluster.rules.rotation import all_keys
from tables import in_words, table
from unit.core.key_situations import ACCEPTED, FIRST, ROTATED, SECOND, SIGNING, everywhere, keys_on
from unit.core.situations import (
    CONTROL_PLANE,
    DAY,
    NO_API,
    Says,
    backup_store,
    cluster,
    failed,
    having,
    host,
    job,
    names_of,
    node,
    not_joined,
    ran,
    record,
    removed,
    spec,
    state,
    unreachable,
)

UNFINISHED = record("rotation", all_keys=True, unfinished=True)
LOADED = ran(CONTROL_PLANE, SERVICE_ACCOUNT_JOB, all_keys.stage_digest(SIGNING))
SNAPSHOT = ran("m1", KEYS_JOB, keys_digest(SECOND))
NOT_BACKED_UP = [backup_store(), state(backed_up_keys="former")]


@table(
    "flag, refusal",
    {
        "another flag": ("service-account-issuer", None),
        **{flag: (f"service-account-{flag}", Says(flag)) for flag in ("key-file", "signing-key-file", "signing-endpoint")},
    },
)
def test_a_key_of_the_user_is_not_replaced(flag, refusal):
    settings = {"apiVersion": "kubeadm.k8s.io/v1beta3", "apiServer": {"extraArgs": {flag: "/own"}}}
    assert all_keys.reason_to_refuse_all_keys(cluster(spec(kubeadm={"cluster": settings}))) == refusal


@table(
    "pki, situation, names",
    {
        "the first stage has come with the certificates": (ACCEPTED, [], ""),
        "one host lacks it": (ACCEPTED, keys_on("m2", FIRST), "m2"),
        "its restart has failed": (ACCEPTED, ran("m2", SERVICE_ACCOUNT_JOB, outcome="failed"), "m2"),
        "the last stage comes with the CAs": (SECOND, ran("m2", SERVICE_ACCOUNT_JOB, outcome="failed"), ""),
        "all sign with the new key": (SIGNING, LOADED, ""),
        "one has only restarted for the stage before": (
            SIGNING,
            [LOADED, ran("m2", SERVICE_ACCOUNT_JOB, all_keys.stage_digest(ACCEPTED))],
            "m2",
        ),
        "one has not joined": (SIGNING, not_joined("m2"), "m1 m3"),
    },
)
def test_which_hosts_restart_for_the_service_account_key(pki, situation, names):
    assert names_of(all_keys.hosts_to_load_keys(cluster(everywhere(pki), situation), pki)) == names


@table(
    "situation, wait",
    {
        "a worker leaves": (removed("w1"), None),
        "a worker joins": ([not_joined("w1"), job("w1", JOIN_JOB)], None),
        "a control-plane host leaves": (removed("m3"), Says("m3")),
        "one joins": ([not_joined("m3"), job("m3", JOIN_JOB)], Says("m3")),
    },
)
def test_which_api_servers_may_have_an_earlier_stage(situation, wait):
    assert all_keys.reason_to_await_api_servers(cluster(situation)) == wait


@table(
    "situation, wait",
    {
        "only the CAs are rotated": ([record("rotation", unfinished=False), NO_API], None),
        "Secrets are being encrypted": (record("encryption", key="key2"), all_keys.ENCRYPTION_KEY),
        "the API is down": (NO_API, "an API server"),
        "a kubelet has just restarted": (ran("w2", KUBELET_TRUST_JOB, ago=149), Says("tokens")),
        "its pods have had their time": (ran("w2", KUBELET_TRUST_JOB, ago=150), None),
        "its clock was set back": (ran("w2", KUBELET_TRUST_JOB, ago=-DAY), None),
    },
)
def test_what_keeps_the_former_keys(situation, wait):
    assert in_words(all_keys.reason_to_keep_former_keys(cluster(UNFINISHED, situation))) == in_words(wait)


@table(
    "situation, wait",
    {
        "all is done": (SNAPSHOT, None),
        "a control-plane host is silent": ([SNAPSHOT, unreachable("m3")], Says("m3")),
        "it is not ours yet": ([SNAPSHOT, unreachable("m3"), host("m3", entry=None)], None),
        "the snapshot is due": ([], "a snapshot of etcd"),
        "it fails everywhere": ([NOT_BACKED_UP, [failed(f"etcd-snapshots/{name}/take") for name in CONTROL_PLANE.split()]], None),
        "the backup is due": ([SNAPSHOT, NOT_BACKED_UP, having(backups=BackupView())], Says("a backup")),
        "the store fails": ([SNAPSHOT, NOT_BACKED_UP, having(backups=BackupView(problem=Problem("BackupFailed", "")))], None),
        "the upload fails": ([SNAPSHOT, NOT_BACKED_UP, failed("backups//save")], None),
        "a Node is not Ready": ([SNAPSHOT, node("w1", ready=False)], Says("w1")),
    },
)
def test_what_the_end_waits_for(situation, wait):
    assert in_words(all_keys.reason_not_to_finish(cluster(ROTATED, UNFINISHED, situation))) == wait


@table(
    "before, change, words",
    {
        "a token Secret": ([], record("rotation", token_secrets=("ci/deployer",)), "ci/deployer"),
        "too many to list": (
            record("rotation", token_secrets=("a/b",) * 20),
            record("rotation", token_secrets=("a/b",) * 21),
            "find the other",
        ),
        "the registry's password": ([], record("rotation", kept_password=True), PASSWORD_STAYS),
        "the encryption key": (state(hardened=True), state(hardened=False), "replace it by hand"),
        "no store": (backup_store(), spec(etcd={}), "back up the cluster's records again"),
        "a store": ([], backup_store(), "--signed-by"),
        "a failed backup": (backup_store(), NOT_BACKED_UP, "no backup has the new keys"),
    },
)
def test_what_is_left_to_the_user(before, change, words):
    keys = having(pki=replace(SECOND, encryption=new_encryption()))
    assert Says(words) not in list(all_keys.follow_up(cluster(keys, before)))
    assert Says(words) in list(all_keys.follow_up(cluster(keys, before, change)))
