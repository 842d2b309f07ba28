"""Which PVCs are listed because only a lost host could use their volumes."""

from sealcluster.core.state import LostClaim
from sealcluster.core.volumes import LocalVolume
from sealcluster.rules.lost_claims import lost_claims
from tables import table
from unit.core.situations import Says, api, cluster, given_up, having, removed, state, unclaimed, unreachable


def volumes(count=1, claim="shop/data", hosts=("w1",), pods=()):
    return api(local_volumes={"w1": tuple(LocalVolume(f"pv{number}", claim, hosts, pods=pods) for number in range(count))})


LOST = [removed("w1"), unreachable("w1"), given_up("w1")]
SHARED = volumes(hosts=("w1", "w2"))
RECORDED = state(lost_claims={"pv0": LostClaim("shop/data", "w1")})
LISTED = Says("only the lost host w1", "kubectl delete pvc -n shop data")


@table(
    "situation, warnings",
    {
        "its host is lost": ([LOST, volumes()], [LISTED]),
        "a pod has used it": ([LOST, volumes(pods=("shop/db-0",))], [Says("&& kubectl delete pod -n shop --ignore-not-found db-0")]),
        "the loss is not acknowledged": ([LOST, volumes(), given_up("")], [Says("only w1, which is out of reach")]),
        "its host answers": ([removed("w1"), given_up("w1"), volumes()], []),
        "the volume has no PVC": ([LOST, volumes(claim="")], []),
        "another host that stays can use it": ([LOST, SHARED, unreachable("w2")], []),
        "another host that answers can use it": ([LOST, SHARED, removed("w2")], []),
        "a Node of somebody else can use it": ([LOST, volumes(hosts=("w1", "other"))], []),
        "both hosts are lost": ([LOST, SHARED, removed("w2"), unreachable("w2")], [LISTED]),
        "its host was released": ([RECORDED, having(hosts={})], [LISTED]),
        "a new host of that name is not claimed yet": ([RECORDED, unclaimed("w1")], [LISTED]),
        "its host is back": (RECORDED, []),
        "the PVC was deleted": ([RECORDED, LOST, api(unbound_volumes={"pv0"})], []),
        "twenty": ([LOST, volumes(20)], [LISTED] * 20),
        "more than twenty": ([LOST, volumes(21)], [LISTED] * 20 + [Says("1 more PVCs")]),
    },
)
def test_which_pvcs_are_listed(situation, warnings):
    assert list(lost_claims(cluster(situation))) == warnings
