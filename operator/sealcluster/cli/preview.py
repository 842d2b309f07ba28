"""The part of `validate --previous` that tells what a change disrupts. It loads the engine's rules, so it is imported only when needed."""

from collections.abc import Container, Iterator
from typing import Any, NamedTuple

from sealcluster.cli.input.preview import Revision, recipe_files
from sealcluster.cli.input.repository import Problem, Repository
from sealcluster.cli.input.text_files import display_name
from sealcluster.cli.output.effects import as_data, by_field
from sealcluster.core.errors import TerminalError
from sealcluster.rules.versions.edit_steps import Manifest
from sealcluster.rules.versions.effects import Effect, Kind, effects, effects_of_deletion


class Preview(NamedTuple):
    """The effects of a change on one cluster."""

    cluster: str
    file: str
    effects: list[Effect]

    def data(self) -> list[dict[str, Any]]:
        """Returns the effects for `-o json`."""
        return [{"cluster": self.cluster, "file": self.file, **as_data(effect)} for effect in self.effects]

    def lines(self) -> list[str]:
        """Returns the effects for people."""
        return [": ".join(filter(None, (self.cluster, field, sentence))) for field, sentence in by_field(self.effects)]

    def refusals(self) -> list[Problem]:
        """Returns an error for each effect that stops something, or may do so."""
        disruptive = [effect for effect in self.effects if effect.kind.disrupts]
        remedy = "if that is intended, run the check without --fail-on-disruption"
        return [Problem(self.file, self.cluster, field, sentence, remedy) for field, sentence in by_field(disruptive)]


def previews(
    former: Repository, repository: Repository, refused: Container[str], invalid: Container[str], *, is_read_whole: bool
) -> Iterator[Preview]:
    """Yields the preview of each former cluster that would accept its edit. `refused` has former names, and `invalid` new ones."""
    broken = {(entry.path, entry.place) for name, entry in repository.entries.items() if name in invalid}
    old, new = Revision(former), Revision(repository)
    for name, before in former.entries.items():
        after = repository.successor(name, former)
        if after is None and is_read_whole:
            yield Preview(name, display_name(before.path), effects_of_deletion(before.cluster.spec))
        elif after is not None and name not in refused and (after.path, after.place) not in broken:
            yield Preview(name, display_name(after.path), _effects(old.manifest(before), new.manifest(after)))


def _effects(before: Manifest, after: Manifest) -> list[Effect]:
    try:
        return effects(before, after, recipe_files)
    except TerminalError:  # its message may quote a Secret
        return [Effect("spec", Kind.TRIGGER, doubt="one of the revisions has kubeadm settings or values that cannot be used")]
