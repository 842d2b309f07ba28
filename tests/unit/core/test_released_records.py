"""The state record and the description of an image, as releases have stored them."""

import json

from labkit.manifests import ROOT
from sealcluster.api import APPROVE_REMOVAL_ANNOTATION
from sealcluster.core.ports.power import System
from sealcluster.core.registry.kept_images import description_digest, parse_description
from sealcluster.core.state import StateRecord
from sealcluster.core.state.power import Cause, OutageStep
from sealcluster.rules.power.proof import reading_of
from sealcluster.rules.records.running_spec import accepted_spec
from sealcluster.rules.removal.removal_approval import unapproved_removal

FOLDER = ROOT / "tests/golden/formats/cc3347f3"
TEXT = (FOLDER / "state.json").read_text()
WITH_REMOVAL = (ROOT / "tests/golden/formats/99cd3660/state.json").read_text()
RETIRED = {"guards_volumes": True}
"""Every cluster has this guard, so nothing reads the flag. A record keeps it, so that its copies on the hosts need no rewrite."""


def test_a_released_state_record_opens_whole_and_is_stored_unchanged():
    state = StateRecord.loads(TEXT)
    assert state.dumps() == TEXT
    records = (state, *state.bmcs.values(), *state.outages.values(), *state.images.values())
    assert [record.unknown for record in records if record.unknown] == [RETIRED]
    assert (state.outages["w1"].cause, state.outages["w1"].step, list(state.repairs)) == (Cause.OFF, OutageStep.OFF, ["w1"])


def test_a_released_proof_of_a_bmc_still_finds_its_system():
    record = StateRecord.loads(TEXT).bmcs["w1"]
    assert reading_of(record, "w1.bmc:443", [System("/1", record.hardware_id, "Off", "S4829X28")]) == ("Off", "")


def test_a_released_description_opens_whole_and_keeps_the_digest_that_is_on_record():
    image = parse_description((FOLDER / "description.json").read_bytes())
    assert description_digest(image) == StateRecord.loads(TEXT).images["kubernetes"].description_of(image, "amd64")


def test_a_released_record_with_a_repair_and_a_waiting_removal_opens_whole_and_is_stored_unchanged():
    state = StateRecord.loads(WITH_REMOVAL)
    assert state.dumps() == WITH_REMOVAL
    records = (state, *state.inventory.values(), *state.treatments.values(), *state.images.values())
    assert [record.unknown for record in records if record.unknown] == [RETIRED]
    assert (state.is_treated("w1"), sorted(state.treatments["w1"].steps)) == (True, ["booted", "reboot", "rebuild", "restart"])
    assert accepted_spec(state).dump() == state.accepted


def test_the_approval_that_a_release_has_printed_stays_valid():
    state = StateRecord.loads(WITH_REMOVAL)
    accepted = accepted_spec(state)
    spec = accepted.model_copy(update={"hosts": accepted.control_plane()})
    assert unapproved_removal(state, spec, {}).digest == state.awaited_removal
    assert unapproved_removal(state, spec, {APPROVE_REMOVAL_ANNOTATION: state.awaited_removal}) is None


def test_a_released_record_of_format_2_with_mounts_opens_whole_and_is_stored_unchanged():
    text = (ROOT / "tests/golden/formats/2e895b59/state.json").read_text()
    state = StateRecord.loads(text)
    assert (json.loads(text)["format"], state.dumps()) == (2, text)
    records = (state, state.rotation, state.encryption, state.data, *state.inventory.values(), *state.images.values())
    assert [record.unknown for record in records if record.unknown] == [RETIRED]
    assert (state.rotation.all_keys, state.rotation.unfinished, state.has_rotated_all_keys) == (True, True, True)
    assert [entry.mounts for entry in state.inventory.values()] == [{"/var/lib/etcd": "/"}, {"/var/lib/containerd": "/"}]
    assert accepted_spec(state).dump() == state.accepted
