"""What has to be done around a run of Helm, so that it deletes no data and misses no change. Pure."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sealcluster.core.add_ons.add_on import may_vanish
from sealcluster.core.add_ons.helm import MANAGED_BY, RELEASE_NAME, RELEASE_NAMESPACE, Release, ReleaseId, Rendering, hooks_at
from sealcluster.core.objects import DEFINITION, Object, ObjectId, ObjectSet, field_at, owner_references, uid_of
from sealcluster.render.manifests import defined_apis, merged, stages
from sealcluster.rules.add_ons.change import Change
from sealcluster.rules.add_ons.deletion import controller_finalizers
from sealcluster.rules.add_ons.survey import Survey


def lookup_options(helm_major: int, told: Sequence[str], *, is_installed: bool, adds_apis: bool) -> list[str] | None:
    """Return the options with which `helm template` has a working `lookup` and the coming APIs; None if it cannot have both.

    `told` are the options that describe the cluster with those APIs.
    """
    common = ["--dry-run=server", *(["--is-upgrade"] if is_installed else [])]
    if helm_major >= 4:
        # With `lookup`, Helm 4 always asks the cluster for its APIs. We judge the objects of others ourselves.
        return None if adds_apis else [*common, "--disable-openapi-validation", "--take-ownership"]
    # With --validate, Helm 3 asks the cluster itself, but stops at a kind that is still to come, and in an installation
    # at the first object of somebody else.
    if is_installed and not adds_apis:
        return [*common, "--disable-openapi-validation", "--validate"]
    return [*common, *told]


def endangered_by_helm(change: Change, release: ReleaseId, present: Mapping[ObjectId, Object], claims: Iterable[Object]) -> set[ObjectId]:
    """Return those of the release's `present` objects that Helm may delete, and that it must leave to us or to their owner.

    A rendering can differ from the real run, for example in the number of the revision, so owners of claims count even if it
    has them. Custom resources do not, because some operators restart their pods for every new annotation.
    """
    if not change.survey.is_exact:
        return set(present)
    may_go = set(map(uid_of, change.deletion.roots)) - change.deletion.orphaning
    if any(map(controller_finalizers, change.deletion.going)):  # Helm would delete their controller at the same time
        may_go = set()
    staying = ObjectSet(change.survey.charts[release].objects)
    owners = {owner["uid"] for claim in claims for owner in owner_references(claim)}
    dropped = {key for key, found in present.items() if found not in staying and uid_of(found) not in may_go}
    return dropped | {key for key, found in present.items() if uid_of(found) in owners and not key.is_custom}


def repair_from_records(survey: Survey) -> Survey:
    """Return the survey of a repair with the deployed revisions as its charts, if Helm would change one of their Secrets.

    Many charts generate a password in each run, and nobody has asked for a new one.
    """
    releases = {key: survey.releases[key] for key in survey.charts}
    for key, release in releases.items():
        is_settled = bool(release.deployed) and not release.unfinished
        if not is_settled or survey.owner_of_release(key) != survey.itself:
            return survey
    charts = {key: Rendering(each.deployed, each.revisions[-1].hooks, survey.charts[key].definitions) for key, each in releases.items()}
    if all(_secrets(chart).items() <= _secrets(survey.charts[key]).items() for key, chart in charts.items()):
        return survey
    recorded = replace(survey, charts=charts, is_from_records=True)
    has_all_objects = all(map(ObjectSet(recorded.wanted).names, survey.inventory.objects))  # not after a rollback by hand
    return recorded if has_all_objects else survey


def _secrets(chart: Rendering) -> dict[ObjectId, tuple[object, object]]:
    """Return the content of each Secret that an upgrade writes."""
    hooks = {hook.id: hook.manifest for hook in hooks_at(chart.hooks, "pre-upgrade", "post-upgrade")}
    return {key: (each.get("data"), each.get("stringData")) for key, each in {**hooks, **chart.objects}.items() if key.kind == "Secret"}


def recreated_objects(change: Change) -> list[Object]:
    """Return the manifests that a repair from the records writes in place of Helm, with Helm's marks."""
    survey = change.survey
    needed = {*change.created, *(each.key for each in change.takeovers)}
    manifests = []
    for key, release in survey.templated.items():
        if key in needed and not may_vanish(key):
            manifests.append(with_marks_of(release, survey.wanted[key]))
    staged = stages(manifests)
    return [*staged.definitions, *staged.ordinary, *staged.custom]


def with_marks_of(release: ReleaseId, manifest: Object) -> Object:
    """Return the manifest with the marks by which Helm knows an object of this release."""
    marks = {"annotations": {RELEASE_NAMESPACE: release[0], RELEASE_NAME: release[1]}, "labels": {MANAGED_BY: "Helm"}}
    return dict(merged(manifest, {"metadata": marks}))


def with_versions_in_use(survey: Survey, definition: Object) -> Object:
    """Return the definition, still serving the versions in which the releases have objects. Helm cannot upgrade them otherwise."""
    present = survey.existing.get(ObjectId.of(definition))
    if present is None:
        return definition
    in_use = {f"{key.api_version}/{key.kind}" for release in survey.charts for key in survey.releases[release].objects}
    ending = {api.split("/")[1] for api in (in_use & defined_apis([present])) - defined_apis([definition])}
    if not ending:
        return definition
    versions = {each["name"]: each for each in definition["spec"]["versions"]}
    for each in present["spec"]["versions"]:
        if each["name"] in ending:
            versions[each["name"]] = {**versions.get(each["name"], {**each, "storage": False}), "served": True}
    return {**definition, "spec": {**definition["spec"], "versions": list(versions.values())}}


def corrections_before_helm(survey: Survey) -> dict[ObjectId, Object]:
    """Return the patches for the objects that an installation adopts. Its hooks may wait for them, and its failed records go.

    An upgrade gets none, because its hooks have to run first. Nor does a Secret, whose rendering may have a random password.
    """
    patches: dict[ObjectId, Object] = {}
    if survey.is_exact and not survey.is_helm_running:
        for key, chart in survey.charts.items():
            if not survey.releases[key].is_installed:
                patches |= corrections(survey.releases[key], chart.objects, survey.existing)
    return {key: patch for key, patch in patches.items() if key.kind != "Secret"}


def corrections(before: Release, manifests: Mapping[ObjectId, Object], existing: Mapping[ObjectId, Object]) -> dict[ObjectId, Object]:
    """Return a merge patch for each existing object that Helm does not bring to its manifest, starting from the release `before`.

    Helm compares a new revision with the last deployed one, and an object that it adopts with itself. So what a failed revision
    has written would stay, and an adopted custom resource would not change at all.
    """
    patches: dict[ObjectId, Object] = {}
    deployed = before.deployed
    for key in sorted(manifests.keys() & existing.keys()):
        found = existing[key]
        patch: dict[str, Any] = {}
        for revision in before.unfinished:
            if key in revision.manifests:
                patch = merged(patch, _taking_back(revision.manifests[key], deployed.get(key), manifests[key], found))
        is_patched_blindly = key.is_custom or key.kind == DEFINITION
        if key not in deployed and is_patched_blindly:
            content = {name: value for name, value in manifests[key].items() if name not in ("apiVersion", "metadata", "status")}
            patch = merged(patch, {name: value for name, value in content.items() if not _has(found.get(name), value)})
        if patch:
            patches[key] = patch
    return patches


def _taking_back(failed: Object, deployed: object, wanted: object, found: object) -> dict[str, Any]:
    """Return the patch for the fields that a failed revision has written or removed, and that are no longer wanted like that."""
    patch = {}
    for name in merged(deployed, failed):
        value, before, after, present = (field_at(each, name) for each in (failed, deployed, wanted, found))
        if value in (before, after):
            continue
        goes_as_a_whole = after is None and before is None and present == value
        if isinstance(value, Mapping) and not goes_as_a_whole:
            if inner := _taking_back(value, before, after, present):
                patch[name] = inner
        elif _has(present, value):
            patch[name] = after
    return patch


def _has(present: object, written: object) -> bool:
    """Return True if a field has what was written to it, perhaps with defaults beside that."""
    if isinstance(written, Mapping):
        return all(_has(field_at(present, name), value) for name, value in written.items())
    if isinstance(written, list) and isinstance(present, list):
        return len(present) == len(written) and all(map(_has, present, written))
    is_left_out = present is None and not written  # the API server drops many empty fields
    return is_left_out or present == written
