"""Each jump host of a chain has its own login and its own recorded key."""

import pytest

from sealcluster.api import SealClusterSpec
from sealcluster.core.ports import Credentials
from sealcluster.core.state import StateRecord
from sealcluster.engine import Desired
from sealcluster.engine.hosts.connections import FirstHostKeys, target
from unit.core.views import spec


class Secrets:
    async def credentials(self, reference):
        return Credentials(password=reference)


async def test_the_keys_of_all_jump_hosts_are_recorded_and_then_required():
    outer = {"address": "gate.example.com", "port": 23, "user": "door", "credentialsSecretRef": {"name": "outer"}}
    ssh = {"credentialsSecretRef": {"name": "all"}, "hostKeys": {"policy": "TrustOnFirstUse"}}
    cluster = SealClusterSpec.model_validate({**spec(1, 0).dump(), "ssh": {**ssh, "bastion": {"address": "10.0.0.1", "via": [outer]}}})
    desired, state = Desired(name="demo", namespace="t", generation=1, spec=cluster), StateRecord("c1")
    seen = FirstHostKeys(lambda: state)
    seen.learn(await target(desired, Secrets(), cluster.hosts[0], None, seen), "host key", ("inner key", "outer key"), claimed=False)
    state = seen.recorded(state, cluster)
    assert state.bastion_keys == {"10.0.0.1:22": "inner key", "gate.example.com:23": "outer key"}

    last = (await target(desired, Secrets(), cluster.hosts[0], None, FirstHostKeys(lambda: state))).bastion
    found = [(jump.address, jump.credentials.user, jump.credentials.password, jump.keys.pinned) for jump in (last.bastion, last)]
    assert found == [("gate.example.com", "door", "outer", "outer key"), ("10.0.0.1", "root", "all", "inner key")]


@pytest.mark.parametrize(("has_user", "recorded"), [(True, {"10.0.0.1:22": "key"}), (False, {})])
async def test_a_key_that_only_the_users_files_may_know_is_recorded_for_a_later_operator(has_user, recorded):
    ssh = {"credentialsSecretRef": {"name": "all"}, "bastion": {"address": "10.0.0.1"}}
    cluster, state = SealClusterSpec.model_validate({**spec(1, 0).dump(), "ssh": ssh}), StateRecord("c1")
    seen = FirstHostKeys(lambda: state)
    reach = await target(Desired(name="demo", namespace="t", generation=1, spec=cluster), Secrets(), cluster.hosts[0], None, seen)
    seen.learn(reach, "host key", ("key",), claimed=False, has_user=has_user)
    state = seen.recorded(state, cluster)
    assert (state.bastion_keys, bool(state.first_keys)) == (recorded, has_user)
