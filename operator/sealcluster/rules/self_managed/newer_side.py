"""Decides what is newest of a self-managed cluster: in the state directory, on the hosts, or in the cluster's API. Pure.

Records are ordered by their generations. The spec, the Secrets and the ConfigMaps have no order, so each side is compared
with the `Base`, which both had last: the side that has changed since then is the newer one.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from sealcluster.api import SealCluster, SealClusterSpec, validate_change
from sealcluster.api.validation.spec import validate
from sealcluster.core.digest import digest
from sealcluster.core.hosts.identity import OF_THIS_COMPUTER, KeyOrigin, origin_of
from sealcluster.core.ports import PKI
from sealcluster.core.records.generation import Generation
from sealcluster.core.records.sides import LOCAL_LOGIN, Document, Side, Texts, document_of, operator_secret, operator_spec
from sealcluster.core.state import StateRecord
from sealcluster.render.kubeadm.value_types import type_errors
from sealcluster.rules.add_ons.single_network import refused_networks
from sealcluster.rules.kubeadm.refused_settings import refused_settings
from sealcluster.rules.records.generations import has_texts, superseded
from sealcluster.rules.records.running_spec import accepted_spec
from sealcluster.rules.removal.removal_approval import refused_removals, unapproved_removal
from sealcluster.rules.self_managed.merge import changed_paths, three_way
from sealcluster.rules.self_managed.self_management import own_removal_approval, refused_inside

Place = tuple[str, str]
_LOGIN = ("Secret", LOCAL_LOGIN)


@dataclass(frozen=True)
class Base:
    """What the cluster's API is taken to have held when the state directory was last compared with it."""

    document: Document = field(repr=False)
    texts: Mapping[str, str] = field(repr=False)
    """Digests by kind and name, such as `Secret login`."""
    etcd: str
    """The cluster ID of etcd, which a restore changes."""
    generation: str = ""
    """That of the records from which the document was taken; empty if it was read from the API."""
    outdated: Mapping[str, str] = field(default_factory=dict, repr=False)
    """Digests of the texts that a restore has brought back, until the API has taken their replacement."""


def local_side(cluster: SealCluster, state: StateRecord, pki: PKI, stored: Texts) -> Side:
    """Return the state directory's side. It has all stored texts, because a newer spec may refer to any of them.

    A Secret with a key that the user has not named is left out. So the cluster never gets it, and its own Secret takes that place.
    """
    shared = {place: data for place, data in stored.items() if origin_of(data) is not KeyOrigin.FOUND}
    texts = {place: {key: text for key, text in data.items() if key not in OF_THIS_COMPUTER} for place, data in shared.items()}
    login = texts.pop(_LOGIN, None)
    if login is not None and _LOGIN in cluster.spec.referenced_objects():
        texts["Secret", operator_secret(LOCAL_LOGIN, cluster.name)] = login
    return Side(document_of(cluster), state, pki, texts)


def _first_base(name: str, ours: Side, *, is_copy: bool) -> Base:
    """Return the base of a state directory that has none."""
    assert ours.state is not None and ours.document is not None
    document = ours.document if is_copy else _as_accepted(name, ours.document, ours.state)
    return Base(document, _digests(ours.texts if is_copy else {}), ours.state.init.etcd_cluster_id, ours.state.generation)


def _shared_base(base: Base, document: Document | None, texts: Texts) -> Base:
    """Return the base after the API has taken this document and these texts."""
    return replace(base, document=document or base.document, texts={**base.texts, **_digests(texts)})


class Comparison:
    """Brings the state directory's side up to date with the others. The attributes are the result."""

    def __init__(self, name: str, base: Base | None, ours: Side, *, is_copy: bool) -> None:
        """`is_copy`: the state directory holds only what it has read from the operator."""
        assert ours.document is not None and ours.state is not None and ours.pki is not None
        self._name, self._before, self._is_copy = name, ours, is_copy
        self.base = base or _first_base(name, ours, is_copy=is_copy)
        self.document, self.state, self.pki = ours.document, ours.state, ours.pki
        self.texts = dict(ours.texts)
        self.has_other_records = False
        self.not_taken_by_api: list[str] = []
        """The fields that the SealCluster in the API has dropped or refused."""
        self.trouble = ""
        """Why the API could not be read or written; empty if it could."""
        self._taken: list[str] = []
        self._lost: list[str] = []
        self._withheld: list[str] = []
        self._unconfirmed: list[Place] = []
        self._refused: list[str] = []
        self.set_aside: dict[str, Mapping[str, Any]] = {}
        """Content that is not used, by a name for its file."""
        if is_copy:
            self.document = self._without_refused_spec(self.document, _as_accepted(name, self.document, self.state))
            self._before = replace(ours, document=self.document)

    @property
    def spec(self) -> SealClusterSpec:
        """The newest spec."""
        return SealClusterSpec.model_validate(self.document["spec"])

    @property
    def referenced(self) -> Texts:
        """The texts that the newest spec refers to."""
        return {place: self.texts[place] for place in self.spec.referenced_objects() if place in self.texts}

    @property
    def for_api(self) -> Texts:
        """The texts that the API is to hold. An empty one is to be deleted, because an operator would give it to the hosts."""
        return {**{place: {} for place in self._unconfirmed}, **{place: data for place, data in self.referenced.items() if data}}

    @property
    def taken(self) -> list[str]:
        """What the state directory gets from the other sides."""
        return [*changed_paths(self._before.document, self.document), *self._taken]

    @property
    def has_changed(self) -> bool:
        """True if the state directory gets anything new."""
        return self.has_other_records or self.document != self._before.document or self.texts != self._before.texts

    def compare(self, on_hosts: Side, inside: Side | None, holder: str) -> None:
        """Take what is newer on the hosts or in the API. `inside` is None if that does not answer."""
        is_copy = self._is_copy
        newest = self._newest_records(on_hosts, inside, is_copy=is_copy)
        if newest is not None:
            self._take_records(newest)
        if self.has_other_records or is_copy:
            fence = max(side.state.fence for side in (self._before, inside) if side is not None and side.state is not None)
            is_unconfirmed = self.state.from_backup or newest is None or newest is on_hosts
            self.state = superseded(replace(self.state, fence=fence, holder="", from_backup=is_unconfirmed), holder)
        is_behind = inside is not None and self._is_behind(inside)
        if inside is not None:
            self._take_document(inside, is_behind=is_behind)
        if self.has_other_records or is_copy:
            self._withhold_stale_texts(inside.texts if inside is not None else {}, is_behind=is_behind)
        if inside is not None:
            self._take_texts(inside, is_behind=is_behind)

    def local_changes(self, stored: Texts) -> Texts:
        """Return the texts to write into a state directory that holds these. An empty one is to be deleted.

        The login is kept under both its names, because a manifest without a reference gets the local one.
        """
        wanted = {**{place: {} for place in self._before.texts}, **self.texts}
        login = ("Secret", operator_secret(LOCAL_LOGIN, self._name))
        if _LOGIN in stored and login in self.texts:
            wanted[_LOGIN] = self.texts[login]
        changes = {}
        for place, data in wanted.items():
            before = stored.get(place) or (stored.get(_LOGIN, {}) if place == login else {})
            changes[place] = {**data, **{key: before[key] for key in OF_THIS_COMPUTER if key in before}}
        return {place: data for place, data in changes.items() if data != stored.get(place)}

    def record_shared(self, document: Document | None, texts: Texts) -> Base:
        """Record that the API holds this document, if any, and these texts now. Return the new base."""
        written = set(map(_words, texts))
        outdated = {words: found for words, found in self.base.outdated.items() if words not in written}
        self.base = replace(_shared_base(self.base, document, texts), outdated=outdated)
        self.not_taken_by_api = list(changed_paths(document, self.document)) if document is not None else []
        return self.base

    def messages(self, folder: str) -> list[str]:
        """Return what people have to know of the result. `folder` is where they find what was set aside."""
        sentences = (
            (self.taken, "note: newer in the cluster, and taken from there: {}"),
            (
                self._refused,
                f"warning: the operator has not accepted the last edit of {{}}, so the previous spec stays in force; "
                f"the edit is in {folder}; to make it, run `sealcluster edit {self._name}`",
            ),
            (self._lost, f"warning: this state directory replaces what the cluster has for {{}}; the cluster's content is in {folder}"),
            (
                self._withheld,
                f"warning: the copies of {{}} may be out of date, and the cluster's own cannot be read; "
                f"the hosts keep what they have, and the copies are in {folder}",
            ),
            (
                [_words(place) for place in self._unconfirmed],
                f"warning: a restore has brought back {{}}, and the hosts may have newer content; they keep what they have, and the "
                f"restored content moves from the cluster to {folder}; create it again with the present content, with kubectl or in a manifest",
            ),
        )
        return [sentence.replace("{}", ", ".join(names), 1) for names, sentence in sentences if names]

    def _newest_records(self, on_hosts: Side, inside: Side | None, *, is_copy: bool) -> Side | None:
        """Return the side whose records continue ours; None if ours are the newest."""
        newest, state = None, self.state
        if on_hosts.state is not None and (is_copy or not state.knows(on_hosts.state.current_generation)):
            newest, state = on_hosts, on_hosts.state
        if inside is None or inside.state is None or inside.pki is None:
            return newest
        is_from_snapshot = inside.state.init.etcd_cluster_id != state.init.etcd_cluster_id and inside.state.generation == state.generation
        return inside if inside.state.knows(state.current_generation) and not is_from_snapshot else newest

    def _take_records(self, side: Side) -> None:
        """Go on with these records and their spec. Only those of our edits stay that no other manager can have inherited."""
        assert side.state is not None and side.pki is not None
        has_managed = self.state.generation != self.base.generation
        inherited = _as_accepted(self._name, self.document, self.state) if has_managed else self.base.document
        theirs = _as_accepted(self._name, self.base.document, side.state)
        if side.state.generation != self.state.generation:
            self._taken.append("the records")
        self.state, self.pki, self.has_other_records = side.state, side.pki, True
        self._merge({**self.base.document, "spec": inherited["spec"]}, theirs)
        self.base = replace(self.base, document=theirs, etcd=side.state.init.etcd_cluster_id, generation=side.state.generation)

    def _take_document(self, inside: Side, *, is_behind: bool) -> None:
        """Take what people have changed with kubectl. What a restore of etcd has brought back is no such change."""
        if inside.unreadable is not None:
            self._lose(["spec"], "spec", inside.unreadable)
        if inside.document is not None and is_behind:
            self._lose(list(changed_paths(inside.document, self.document)), "sealcluster", inside.document)
        elif inside.document is not None:
            self._merge(self.base.document, self._without_refused_spec(inside.document, self.base.document))

    def _without_refused_spec(self, theirs: Document, known: Document) -> Document:
        """Return the API's document, with the known spec in place of one that the operator does not accept.

        The operator has told people that this edit is not in force. The command line could carry it out, but nobody has asked it to.
        """
        if theirs["spec"] == known["spec"] or _operator_accepts(self._name, theirs, self.state):
            return theirs
        kept = {**theirs, "spec": known["spec"]}
        self._refused = list(changed_paths(theirs, kept))
        self.set_aside["refused-sealcluster"] = theirs
        return kept

    def _take_texts(self, inside: Side, *, is_behind: bool) -> None:
        """Take the Secrets and ConfigMaps that people have changed, and make the API's content the base."""
        is_in_use = inside.document is not None or inside.state is not None
        referenced = {place: inside.texts[place] for place in self.spec.referenced_objects() if place in inside.texts}
        # Before the first handover, a Secret of the same name is somebody else's.
        theirs = {place: data for place, data in referenced.items() if is_in_use or _words(place) in self.base.texts}
        old = {place: data for place, data in theirs.items() if is_behind or _digest(data) == self.base.outdated.get(_words(place))}
        for place, data in theirs.items():
            if place not in old:
                self._take_text(place, data)
        is_confirmed = self._are_on_hosts(self.texts, old)
        for place, data in old.items():
            self._fill_text(place, data, is_confirmed=is_confirmed)
        outdated = _digests({place: data for place, data in old.items() if data != self.texts.get(place, {})})
        base = _shared_base(self.base, inside.document, theirs)
        self.base = replace(base, etcd=self.state.init.etcd_cluster_id, generation="", outdated=outdated)

    def _is_behind(self, inside: Side) -> bool:
        """Return True if the API holds something older than the base."""
        if self.state.init.etcd_cluster_id != self.base.etcd:
            return True
        source = Generation.parse(self.base.generation)
        # A command that has stopped the operator has also kept the objects up to date, but not the records.
        if source is None or inside.was_stopped:
            return False
        if inside.state is None:  # then nothing tells that the SealCluster is this cluster's
            return inside.document is not None
        return not inside.state.knows(source)

    def _merge(self, base: Document, theirs: Document) -> None:
        lost: list[str] = []
        merged = three_way(base, self.document, theirs, lost)
        if merged != self.document and not _fits(merged["spec"], self.state):
            merged, lost = self.document, list(changed_paths(base, theirs))
        self._lose(lost, "sealcluster", theirs)
        self.document = merged

    def _take_text(self, place: Place, theirs: Mapping[str, str]) -> None:
        ours, base = self.texts.get(place), self.base.texts.get(_words(place))
        if ours is None or _digest(ours) == base:
            self._use(place, theirs)
        elif _digest(theirs) != base and theirs != ours:
            self._lose([_words(place)], _file(place), theirs)

    def _fill_text(self, place: Place, old: Mapping[str, str], *, is_confirmed: bool) -> None:
        """Take the keys that we lack from a text that a restore has brought back. Those that hosts get need their confirmation."""
        ours = self.texts.get(place, {})
        doubtful = set() if is_confirmed else {*self.spec.referenced_texts()}
        newest = {**{key: text for key, text in old.items() if (*place, key) not in doubtful}, **ours}
        if old.keys() - newest.keys():
            self._unconfirmed.append(place)
            self.set_aside[f"restored-{_file(place)}"] = old
        elif newest != old:
            self._lose([_words(place)], _file(place), old)
        self._use(place, newest)

    def _use(self, place: Place, data: Mapping[str, str]) -> None:
        if data != self.texts.get(place, {}):
            self._taken.append(_words(place))
            self.texts[place] = data

    def _places_on_hosts(self) -> tuple[tuple[str, str, str], ...]:
        return SealClusterSpec.model_validate(self.state.accepted or self.document["spec"]).referenced_texts()

    def _are_on_hosts(self, ours: Texts, others: Texts) -> bool:
        """Return True if our texts, with the keys that they lack from these others, are what the hosts have got."""
        texts = {place: {**others.get(place, {}), **ours.get(place, {})} for place in (*others, *ours)}
        return has_texts(self.state, [texts.get((kind, name), {}).get(key) for kind, name, key in self._places_on_hosts()])

    def _withhold_stale_texts(self, inside: Texts, *, is_behind: bool) -> None:
        """Set aside the copies that the API cannot correct, unless they are what the hosts have got.

        The records have one digest for all texts, so it cannot be told which one differs.
        """
        places, current = self._places_on_hosts(), {} if is_behind else inside
        unchanged = {place for place, copy in self.texts.items() if _digest(copy) == self.base.texts.get(_words(place))}
        corrected = {**self.texts, **{place: data for place, data in current.items() if place in unchanged}}
        if self._are_on_hosts(corrected, inside):
            return
        for place in dict.fromkeys(place[:2] for place in places):
            if place not in unchanged or place in current:
                continue
            copy = self.texts[place]
            rest = {key: text for key, text in copy.items() if (*place, key) not in places}
            if rest == copy:
                continue
            self._withheld.append(_words(place))
            self.set_aside[_file(place)] = copy
            self.base = _shared_base(self.base, None, {place: rest})
            self.texts[place] = rest
            if not rest:
                del self.texts[place]

    def _lose(self, what: list[str], file: str, content: Mapping[str, Any]) -> None:
        if what:
            self._lost += what
            self.set_aside[file] = content


def _as_accepted(name: str, document: Document, state: StateRecord) -> Document:
    """Return the document with the record's accepted spec, if it has one."""
    return {**document, "spec": operator_spec(SealClusterSpec.model_validate(state.accepted), name)} if state.accepted else document


def _fits(document: Mapping[str, Any], state: StateRecord) -> bool:
    """Return True if the cluster can take this spec. Two valid edits may add up to an invalid one."""
    try:
        spec = SealClusterSpec.model_validate(document)
    except ValueError:
        return False
    is_in_force = document == state.accepted  # this release may refuse what an earlier one has accepted
    return is_in_force or not (validate(spec) or type_errors(spec, state) or validate_change(state.made_from, spec))


def _operator_accepts(name: str, document: Document, state: StateRecord) -> bool:
    """Return True if the operator inside the cluster would put this document's spec in force."""
    if not _fits(document["spec"], state):
        return False
    spec, accepted = SealClusterSpec.model_validate(document["spec"]), accepted_spec(state)
    if accepted is not None and any(refused_inside(name, accepted, spec, state)):
        return False
    if refused_removals(state, spec, document["annotations"]) or refused_networks(state, spec) or refused_settings(state, spec):
        return False
    return unapproved_removal(state, spec, document["annotations"], own_removal_approval(accepted or spec)) is None


def _words(place: Place) -> str:
    return " ".join(place)


def _file(place: Place) -> str:
    return "-".join(place).lower()


def _digest(data: Mapping[str, str]) -> str:
    return digest(json.dumps(dict(data), sort_keys=True))


def _digests(texts: Texts) -> dict[str, str]:
    return {_words(place): _digest(data) for place, data in texts.items()}
