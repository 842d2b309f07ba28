"""Carry out the computed change of an add-on. After an interruption at any point, the next attempt resumes.

The inventory names an object before it is created, and until it is deleted. Nothing is ever uninstalled in order to
repair it.
"""

import asyncio
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import replace

from sealcluster.api import DeleteHooks, TakeOver
from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.add_ons import helm
from sealcluster.core.add_ons.add_on import (
    ADD_ON,
    SHIELDED,
    Chart,
    Inventory,
    add_on_job,
    applied_id,
    holds_data,
    inventory_id,
    may_vanish,
    source_of,
)
from sealcluster.core.digest import digest
from sealcluster.core.errors import JobFailed
from sealcluster.core.objects import CLAIM, DEFINITION, Object, ObjectId, annotation, condition, reason_not_ready, uid_of
from sealcluster.core.ops import Job, RunCommands
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.phases.steps.add_on_objects import AddOnObjects
from sealcluster.phases.steps.add_on_survey import Surveyor, read_objects, read_releases
from sealcluster.render.applied_objects import applied_manifests, applied_secret
from sealcluster.render.helm import failure_in
from sealcluster.render.manifests import WEBHOOKS, stages
from sealcluster.rules.add_ons.around_helm import (
    corrections,
    corrections_before_helm,
    endangered_by_helm,
    recreated_objects,
    with_versions_in_use,
)
from sealcluster.rules.add_ons.change import Change, is_listed_by_owner
from sealcluster.rules.add_ons.consent import former_installations, refusals
from sealcluster.rules.add_ons.deletion import Stage
from sealcluster.rules.add_ons.inputs import AddOn
from sealcluster.rules.add_ons.order import lacks_pod_network
from sealcluster.rules.add_ons.running_version import last_applied
from sealcluster.rules.add_ons.survey import Survey

TIMEOUT = 1800.0
"""Seconds after which Helm is ended."""
HOOK_TIMEOUT = TIMEOUT - 60
"""Seconds for which Helm waits for a hook. It needs a moment to record the failure."""
HOOK_TIMEOUT_WITHOUT_NETWORK = 300.0
"""The same before the pod network, which waits meanwhile although the hook may need it."""


class AddOnChange:
    """One attempt to apply or remove the add-on `name`. `host` runs Helm and Kustomize, and is empty if neither is needed."""

    def __init__(self, context: Context, view: ClusterView, name: str, host: str = "") -> None:
        self._context = context
        self._view = view
        self._name = name
        self._host = host
        self._surveyor = Surveyor(context.executor, view, name, host)
        self._objects = AddOnObjects(context, name)

    async def compute(self) -> Change:
        """Return the change, without writing anything. Raises TerminalError if it must not begin."""
        change, errors = await self._surveyor.change()
        if errors:
            raise errors[0]
        return change

    async def apply(self, change: Change, add_on: AddOn) -> None:
        """Reconcile the cluster's objects with those of the add-on, unless Argo CD or Flux tracks one of them."""
        survey = change.survey
        if change.tracked:
            await self._store(replace(survey.inventory, objects=survey.inventory.objects | change.tracked))
            return
        during = await self._begin(change)
        await self._take_over(change)
        await self._install(change, add_on)
        await self._keep_manifests(change)  # before anything is pruned, which a repair would bring back

        releases = await read_releases(self._objects.api, during.releases)
        objects = frozenset(change.applied).union(change.outdated, *(releases[key].deployed for key in survey.charts))
        if change.deletion.roots or survey.ending_releases or not objects.issuperset(survey.templated):
            await self._prune(await self._rest_of(change, during, releases), during)
        after = Inventory(
            add_on.digest,
            objects,
            frozenset(survey.charts),
            describes_releases=during.describes_releases or not survey.is_from_records,
            source=source_of(change.entry.ref),
            shared=frozenset(change.left),
            outdated=frozenset(change.outdated),
            hooks=frozenset(hook.id for chart in survey.charts.values() for hook in chart.hooks),
            beside=tuple(former_installations(self._view, change)),
            took_all=change.entry.take_over is TakeOver.ALL,
            keeps_manifests=True,
        )
        await self._store(after)

    async def remove(self, change: Change) -> None:
        """Delete what the change deletes, and then the inventory."""
        await self._prune(change, await self._begin(change))
        await self._delete(applied_id(self._name))
        await self._delete(inventory_id(self._name))

    async def keep_manifests(self) -> None:
        """Store the manifests of an add-on that an earlier release has applied as the spec has it. None of its objects is written."""
        change, _ = await self._surveyor.change()
        await self._keep_manifests(change)
        await self._store(replace(change.survey.inventory, keeps_manifests=True))

    async def restore(self) -> list[ObjectId]:
        """Create the missing objects as they were last applied, and return those that stay missing. Existing ones are not written."""
        api = self._objects.api
        stored, secret = await api.find_object(inventory_id(self._name)), await api.find_object(applied_id(self._name))
        inventory = Inventory.read(stored) if stored is not None else Inventory()
        own = applied_manifests(secret) if secret is not None else []
        manifests = last_applied(self._name, inventory, own, await read_releases(api, inventory.releases))
        expected = {key for key in inventory.objects | inventory.shared if not may_vanish(key)}
        missing = expected - (await read_objects(api, expected, {key for key in expected if key.is_custom})).keys()
        staged = stages(manifest for key, manifest in manifests.items() if key in missing)
        for manifest in (*staged.definitions, *staged.ordinary, *staged.custom):
            if await api.find_object(ObjectId.of(manifest)) is None:  # one whose webhook was down may only have seemed missing
                await self._objects.apply(manifest)
        return sorted(missing - manifests.keys())

    async def _keep_manifests(self, change: Change) -> None:
        if secret := await asyncio.to_thread(applied_secret, self._name, list(change.applied.values())):
            await self._objects.api.apply_object(secret)
        else:
            await self._delete(applied_id(self._name))

    async def _delete(self, key: ObjectId) -> None:
        if stored := await self._objects.api.find_object(key):
            await self._objects.api.delete_object(key, uid_of(stored))

    async def _begin(self, change: Change) -> Inventory:
        """Store and return the inventory of a change that is under way: no digest, and both the old and the new objects.

        A repair from the records keeps the digest, so that its next attempt does not run Helm either.
        """
        survey = change.survey
        before = survey.inventory
        own = (release for key, release in survey.releases.items() if survey.owner_of_release(key) == survey.itself)
        during = replace(
            before,
            digest=before.digest if survey.is_from_records else "",
            objects=survey.former.union(survey.wanted).difference(change.left),
            releases=before.releases.union(survey.charts),
            describes_releases=before.describes_releases or not before.releases,
            records=frozenset(revision.uid for release in own for revision in release.revisions),
            acknowledged=frozenset(change.losses),
        )
        await self._store(during)
        if not before.digest:
            await self._stop_unwanted_hooks(change)
        return during

    async def _stop_unwanted_hooks(self, change: Change) -> None:
        """End the delete hooks of a removal that was undone, or that is to skip them now."""
        survey = change.survey
        for key, release in survey.releases.items():
            is_wanted = key in survey.ending_releases and change.entry.delete_hooks is DeleteHooks.RUN
            if release.revisions and not is_wanted:
                await self._objects.stop_hooks(helm.hooks_at(release.revisions[-1].hooks, helm.PRE_DELETE, helm.POST_DELETE))

    async def _store(self, inventory: Inventory) -> None:
        await self._objects.api.apply_object(inventory.config_map(self._name))

    # --- applying --------------------------------------------------------------------------------------------------
    async def _take_over(self, change: Change) -> None:
        """Give the existing objects the marks of their new owner. Helm refuses an object without those of its release."""
        survey = change.survey
        # If the entry of a former owner comes back, it must not count as applied.
        for name in sorted({each.owner.entry for each in change.takeovers if is_listed_by_owner(survey, each)}):
            await self._objects.api.apply_object(replace(survey.inventories[name], digest="").config_map(name))
        for key, found in survey.existing.items():
            release = survey.templated.get(key)
            if release is not None and helm.release_of(found) != release:
                marks = {helm.RELEASE_NAMESPACE: release[0], helm.RELEASE_NAME: release[1], ADD_ON: None}
                await self._objects.patch(found, {"metadata": {"annotations": marks, "labels": {helm.MANAGED_BY: "Helm"}}})
        for takeover in change.takeovers:
            if takeover.key in survey.wanted and takeover.key not in survey.templated:
                marks = {helm.RELEASE_NAMESPACE: None, helm.RELEASE_NAME: None, ADD_ON: self._name}
                await self._objects.annotate(survey.existing[takeover.key], marks)

    async def _install(self, change: Change, add_on: AddOn) -> None:
        """Apply definitions, charts, ordinary objects and custom resources, in this order.

        SealCluster applies the charts' folders `crds` itself, because Helm would never upgrade them.
        """
        staged = stages(change.applied.values())
        bundled = [each for each in staged.ordinary if ObjectId.of(each) in change.survey.bundled]
        interim = [with_versions_in_use(change.survey, each) for each in staged.definitions]
        await self._objects.apply_all([*interim, *bundled])
        await self._objects.wait_for_all(_of_kind(staged.definitions, DEFINITION), _reason_not_established)
        if add_on.charts:
            await self._install_charts(change, add_on)
            await self._objects.apply_all([each for each in staged.definitions if each not in interim])
        await self._objects.apply_all([each for each in staged.ordinary if each not in bundled])
        # The add-on's own webhooks may have to admit its custom resources.
        if staged.custom and _of_kind(staged.ordinary, *WEBHOOKS):
            await self._objects.wait_for_all(_of_kind(staged.ordinary, "Deployment"), reason_not_ready)
        await self._objects.apply_all(staged.custom)

    async def _install_charts(self, change: Change, add_on: AddOn) -> None:
        """Run Helm, with what it must not delete out of its reach, and with the patches that it would miss."""
        survey = change.survey
        if survey.is_from_records:
            for manifest in recreated_objects(change):
                await self._objects.apply(manifest)
            return
        shielded = await self._shield_from_helm(change)
        for key, patch in corrections_before_helm(survey).items():
            await self._objects.patch_if_admitted(survey.existing[key], patch)
        await self._run_helm(change, add_on)
        await self._correct_after_helm(survey)
        for key, found in shielded.items():
            policy = annotation(survey.wanted.get(key, {}), helm.POLICY) or None
            await self._objects.annotate(found, {helm.POLICY: policy, SHIELDED: None})

    async def _correct_after_helm(self, survey: Survey) -> None:
        """Bring the objects that Helm has adopted, or that a failed revision has changed, to the manifests that it has deployed."""
        api = self._objects.api
        for release, chart in survey.charts.items():
            before = survey.releases[release]
            doubtful = chart.objects.keys() & survey.existing.keys()
            if not before.unfinished:
                doubtful -= before.deployed.keys()
            if not doubtful:
                continue
            deployed = (await read_releases(api, [release]))[release].deployed
            present = await read_objects(api, doubtful)
            for key, patch in corrections(before, deployed, present).items():
                # On its own kinds, Kubernetes already has all wanted fields, and only leftovers are taken back.
                write = self._objects.patch if key.is_custom else self._objects.patch_if_admitted
                await write(present[key], patch)

    async def _shield_from_helm(self, change: Change) -> dict[ObjectId, Object]:
        """Keep Helm from deleting what has to stay or owns such a thing. Return the objects that need it only now.

        Helm deletes whatever a new revision lacks, whoever has it now. Only the policy on the object itself stops it.
        """
        survey = change.survey
        api = self._objects.api
        released = [release for release in survey.charts if survey.releases[release].objects]
        claims = await api.list_objects("v1", CLAIM) if released else []
        temporary = {}
        for release in released:
            # They are read again, because applying a definition withdraws a policy that an earlier release has applied.
            present = await read_objects(api, survey.releases[release].objects, survey.lasting_custom_resources)
            endangered = endangered_by_helm(change, release, present, claims)
            for key, found in present.items():
                is_kept = annotation(found, helm.POLICY) == helm.KEEP
                has_lost_policy = found in survey.kept_by_charts and ObjectId.of(found) in change.kept
                is_kept_for_good = holds_data(key) or has_lost_policy
                if not is_kept and is_kept_for_good:
                    await self._objects.annotate(found, {helm.POLICY: helm.KEEP})
                elif annotation(found, SHIELDED) or (key in endangered and not is_kept):
                    await self._objects.annotate(found, {helm.POLICY: helm.KEEP, SHIELDED: "true"})
                    temporary[key] = found
        return temporary

    async def _run_helm(self, change: Change, add_on: AddOn) -> None:
        """Send the add-on to the host, and install or upgrade its charts from there."""
        seconds = HOOK_TIMEOUT_WITHOUT_NETWORK if lacks_pod_network(self._view) else HOOK_TIMEOUT
        commands = []
        for chart in add_on.charts:
            is_installed = change.survey.releases[chart.id].is_installed
            commands += _helm_commands(chart, self._name, seconds, is_installed=is_installed, helm_major=change.survey.helm_major)
        if change.survey.is_helm_running:  # another run would have hooks that this change has not considered
            commands = ["echo 'Error: the earlier run of Helm has just ended'; exit 75"]
        executor = self._context.executor
        image = next(image for image in self._view.desired_images(self._view.hosts[self._host]) if image.name == self._name)
        parts = tuple(part.digest for part in image.parts)
        await executor.refresh(self._host)  # the executor attaches to a job that it sees running
        missing = await executor.missing(self._host, parts)
        await executor.send(self._host, sorted(missing), self._context.progress)
        workdir = paths.application(self._view.name, self._name)
        op = RunCommands(workdir, tuple(commands), {"HOME": workdir}, parts, add_on.files, fresh=True)
        job = Job(add_on_job(self._name), digest(add_on.digest, "helm"), op, timeout=TIMEOUT)
        try:
            await executor.run(self._host, job, reason=Reason.ADD_ON_FAILED)
        except JobFailed as error:
            if error.reason is not Reason.ADD_ON_FAILED or "Error: " not in error.output:
                raise
            # The executor quotes the last line of the log, which has only the number of the command.
            text = f"running {job.step} on {self._host}: exit code {error.exit_code}: {failure_in(error.output)}"
            raise JobFailed(
                text, reason=error.reason, host=self._host, step=job.step, exit_code=error.exit_code, output=error.output
            ) from error

    # --- deleting --------------------------------------------------------------------------------------------------
    async def _rest_of(self, change: Change, during: Inventory, releases: Mapping[helm.ReleaseId, helm.Release]) -> Change:
        """Compute the change again after its installation, which may have taken long. What Helm has deployed stays."""
        survey = change.survey
        charts = {key: helm.Rendering(releases[key].deployed) for key in survey.charts}
        return await self._recompute(replace(survey, releases=releases, manifests=change.applied, charts=charts), during)

    async def _recompute(self, survey: Survey, inventory: Inventory) -> Change:
        """Return the change for the objects as they are now. Raises TerminalError if it must not go on."""
        change = await self._surveyor.change_after(replace(survey, inventories={**survey.inventories, self._name: inventory}))
        for error in refusals(self._view, change, ()):
            raise error
        return change

    async def _prune(self, change: Change, inventory: Inventory) -> None:
        """Delete what the add-on no longer has, between the delete hooks of the releases that end, and then their records."""
        if change.tracked:
            return
        survey = change.survey
        records = [revision for key in survey.ending_releases for revision in survey.releases[key].revisions]
        hooks = survey.delete_hooks if change.entry.delete_hooks is DeleteHooks.RUN else []
        run = records[-1].uid if records else ""
        if before := helm.hooks_at(hooks, helm.PRE_DELETE):
            inventory = await self._run_hooks_once(before, f"{helm.PRE_DELETE} {run}", inventory)
            change = await self._recompute(survey, inventory)
        for stage in Stage:
            if stage in map(Stage.of, change.deletion.owners_of_spared):
                # Once their owner is gone, nothing else tells that its dependents were the add-on's. It may have new ones.
                change = await self._recompute(survey, inventory)
                doomed = (*change.deletion.owners_of_spared, *change.deletion.orphaned)
                inventory = replace(inventory, doomed={**inventory.doomed, **{uid_of(each): ObjectId.of(each) for each in doomed}})
                await self._store(inventory)
            await self._objects.delete(change.deletion, stage)
        if after := helm.hooks_at(hooks, helm.POST_DELETE):
            await self._run_hooks_once(after, f"{helm.POST_DELETE} {run}", inventory)
        for revision in records:
            await self._objects.api.delete_object(revision.record, revision.uid)

    async def _run_hooks_once(self, hooks: Sequence[helm.Hook], run: str, inventory: Inventory) -> Inventory:
        """Run these hooks, unless the inventory says that they have succeeded. Return the inventory that says so."""
        if run not in inventory.finished_hooks:
            await self._objects.run_hooks(hooks, run)
            inventory = replace(inventory, finished_hooks=inventory.finished_hooks | {run})
            await self._store(inventory)
        await self._objects.tidy_hooks(hooks)
        return inventory


def _helm_commands(chart: Chart, entry: str, seconds: float, *, is_installed: bool, helm_major: int) -> list[str]:
    """Return the commands that install or upgrade a Helm release.

    The first one deletes the record of an interrupted run, because Helm refuses to work while it has one. It also deletes
    those of a failed installation, on top of which Helm would upgrade, and never run the hooks for an installation.
    """
    statuses = "pending-install,pending-upgrade,pending-rollback"
    if not is_installed:
        statuses += ",failed"
    obsolete = f"owner=helm,name={chart.release},status in ({statuses})"
    options = ["--create-namespace", "--reset-values", "--history-max", "5", "--timeout", f"{seconds:.0f}s"]
    if helm_major >= 4:
        # Server-side apply would fail at each field that a person, a controller or one of our corrections has written.
        options.append("--server-side=false")
    return [
        shlex.join(["kubectl", "delete", "secret", "--namespace", chart.namespace, "--selector", obsolete]),
        shlex.join(["helm", "upgrade", "--install", *chart.arguments, *options, "--description", helm.DESCRIPTION + entry]),
    ]


def _of_kind(manifests: Sequence[Object], *kinds: str) -> list[Object]:
    return [each for each in manifests if each["kind"] in kinds]


def _reason_not_established(definition: Object) -> str | None:
    """Return why the API server does not serve a CustomResourceDefinition yet; None if it does."""
    if condition(definition, "Established").get("status") == "True":
        return None
    return "is not established"
