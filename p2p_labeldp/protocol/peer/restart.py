"""Crash recovery: rebuilds the last round of a peer from its log, so that the peer can resume it.

    time of the crash                       what the peer does after its restart
    up to half a gossip period before       It joins again with the same record. The records of its cluster also come
    the join deadline                       with the roster.
    later, without an accepted roster       It requests the roster again, which must list all members that it knew.
    with a roster, without a pool           It keeps the answers of which it has told the learner, and repeats its
                                            calls with the same selection. Against a curious learner, it says that
                                            it is behind if it has missed the time for calls.
    with a pool                             It asks the learner for the quorum certificate of the same pool.
    after its report was sent               It sends the same report again.

A peer *abstains* if it sends no report because one would break the guarantee.

In a round with a grace period, a peer without a roster can ask for it until that period ends. The peer waits for an
absent learner until the round is over, and its outcome is then ``failed`` (``crashed``). The label is spent, which
means that it counts as released, if the peer had accepted a roster.

A peer that its owner has stopped before it accepted a roster has an outcome, but nobody depends on it yet. It resumes
the round like a peer that crashed, if it is started again in time.

A restart checks the peer's options as its first start did. If one of them does not fit the unfinished round, the peer
can neither go on, which would ignore the option, nor refuse the round, which could waste the labels of its whole
cluster for a typing error. So it exits with an error and stores nothing (``conflict_error``).

``LastRound`` decides whether a start continues the round in the log at all. If it does, ``resumption`` takes the steps
of the table. The peer keeps its earlier random choices and its flipped label. It skips the steps of phases that ended
before its restart.
"""

import shlex
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.data.labels import NO_LABEL, Example, LabelSpace
from p2p_labeldp.errors import ConfigurationError, LabelAlreadyReleased
from p2p_labeldp.events import Ended, Event, Outcome, Reason
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.manifest import MAX_OPENED, OpenedManifest
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.stored_events import (
    Abandoned,
    AskedFor,
    Claimed,
    CommittedTo,
    EndedIn,
    GatheredThese,
    JoinedAs,
    ReportedAs,
    SteppedOut,
    TimedBy,
    TookList,
    TookPool,
)
from p2p_labeldp.randomness import Randomness
from p2p_labeldp.runtime.address import Address, format_place, has_port
from p2p_labeldp.user_io.objections import OwnerOption, Phrase, as_argument, needed_options, parts_of, spelt
from p2p_labeldp.user_io.remedies import Wording
from p2p_labeldp.user_io.wording import in_utc

UNFINISHED_ROUND = "unfinished round"
"""Code of the ``ConfigurationError`` for a peer that has to leave its round before it can join another."""


@dataclass(slots=True, kw_only=True)
class Past:
    """Stored events of a peer's last round. A field is None if the peer did not reach that step."""

    joined: JoinedAs
    gathered: GatheredThese | None = None  # the members that it knew shortly before the join deadline
    committed: CommittedTo | None = None  # the roster that it accepted
    timed: TimedBy | None = None  # earlier deadlines that the learner has signed
    asked: AskedFor | None = None  # its selected member
    claimed: Claimed | None = None  # its last poll that claimed more than the earlier ones
    reported: ReportedAs | None = None
    ended: EndedIn | Abandoned | None = None
    lists: list[TookList] = field(default_factory=list)  # lists of members that it accepted in a masked sum
    took: TookPool | None = None  # the pool that it voted for
    stepped_out: SteppedOut | None = None  # it was stopped before it accepted a roster
    has_moved: bool = False  # whether it has had several addresses in this round

    @property
    def unfinished(self) -> bool:
        """Whether the peer crashed in this round, or was interrupted."""
        return self.ended is None and self.stepped_out is None

    @property
    def outcome(self) -> Ended:
        """Outcome of the round for this peer."""
        ended = self.ended or self.stepped_out
        if isinstance(ended, EndedIn | SteppedOut):
            return Ended(peer=ended.peer, at=ended.at, outcome=ended.outcome, reason=ended.reason)
        return Ended(peer=self.joined.peer, at=self.joined.at, outcome=Outcome.FAILED, reason=Reason.CRASHED)

    def is_of(self, round_id: bytes) -> bool:
        """Whether these are the events of the round with this id."""
        return self.joined.round_id == round_id

    def has_retired_roster(self, keys: KeyRing) -> bool:
        """Whether the peer has accepted a roster with which it cannot go on; see ``Roster.is_retired``."""
        return self.committed is not None and roster.reopen(self.committed.roster, keys=keys).roster.is_retired

    def learner_id(self, keys: KeyRing) -> bytes | None:
        """Returns the id of the round's learner. A log of version 0.5.0 or earlier shows it only by its roster."""
        if self.committed is None:
            return self.joined.learner or None
        return keys.verify(roster.KIND, self.committed.roster, max_bytes=MAX_ENVELOPE_BYTES).peer_id

    def is_replaced_by(self, opened: OpenedManifest, keys: KeyRing) -> bool:
        """Whether the learner of this round has signed ``opened`` as another round."""
        return not self.is_of(opened.round_id) and self.learner_id(keys) == opened.learner

    def gives_way_to(self, learner: Address) -> bool:
        """Whether the peer may drop this round as soon as ``learner`` answers it with a manifest.

        Each question has a new key, so a further round usually shows only as another learner at the same host and port.
        That proves nothing about this round, whose learner may return. So it counts only without a roster: the label is
        free, no member depends on the peer, and dropping the round is the same as leaving it.
        """
        has_same_place = self.joined.learner_place == format_place(learner.host, learner.port)
        return has_same_place and self.joined.learner != learner.peer_id and self.committed is None

    def of_another_label(self, label_id: str, *, other_learner: bytes | None = None) -> ConfigurationError:
        """Returns the error for a peer that is started with another example while this round may still run.

        ``other_learner`` is the id of this round's learner, if the peer is now started for a different one.
        """
        own_id = self.joined.label_id
        problem = (
            f"{label_id[:64]!r} given; the peer is in a round with {own_id[:64]!r}, which can last until"
            f" {in_utc(min(self.joined.over_by, MAX_OPENED)):%Y-%m-%d %H:%M} UTC. "
        )
        remedy = Wording(
            f"To leave that round for good, run `peer` with --leave --label-id {shlex.quote(own_id)}",
            python=f"To leave that round for good, call take_part with leave=True, label_id={own_id!r}",
        )
        if other_learner is not None:
            remedy += f" and the address of its learner, whose id is {other_learner.hex()}"
        return ConfigurationError(problem + remedy, field="label id", code=UNFINISHED_ROUND)

    def check_second_label(self, label_id: str, *, round_id: bytes) -> None:
        """Raises ``ConfigurationError`` if the peer has reported in this round with another label.

        A key reports once in a round. Its stored outcome would make the owner believe that this label was sent too.
        """
        has_reported = self.is_of(round_id) and self.outcome.outcome is Outcome.REPORTED
        if has_reported and label_id != self.joined.label_id:
            raise ConfigurationError(
                f"{label_id[:64]!r} given, but this key has reported {self.joined.label_id[:64]!r} in the same round,"
                " so nothing was sent; each example of a round needs a key of its own",
                field="label id",
            )

    def check_port(self, host: str) -> None:
        """Raises ``ConfigurationError`` if a peer at ``host`` has gained or lost its port since it joined the round.

        Each member decides from the records whether it calls this peer directly or through the learner, and they must
        agree.
        """
        if has_port(host) and not has_port(self.joined.host):
            raise conflict_error("it joined without a port, so leave out this option", field="--listen")
        if has_port(self.joined.host) and not has_port(host):
            raise conflict_error("it joined with a port, so give this option", field="--listen")

    def sequence(self, *, round_id: bytes, host: str, port: int, fresh: int) -> int:
        """Returns the sequence number of the peer's next record: the same for the same content, otherwise a higher one.

        ``fresh`` is the number that a new peer would use. It can be lower than earlier ones if the clock was set back.
        """
        joined = self.joined
        if self.is_of(round_id) and (joined.host, joined.port) == (host, port):
            return joined.sequence
        return max(fresh, joined.sequence + 1)


@dataclass(frozen=True, slots=True, kw_only=True)
class LastRound:
    """What the last round in a peer's log means for the round that it is offered. At most one field is set.

    Args:
        resumed: It is the same round, and the peer goes on with it.
        finished: It is the same round, and the peer only repeats its outcome.
        retired: It is the same round, but its roster is retired. The peer ends it, with its label spent.
        abandoned: It is another round, which the peer has not finished. The peer ends it before it joins the new one.
    """

    resumed: Past | None = None
    finished: Past | None = None
    retired: Past | None = None
    abandoned: Past | None = None

    @classmethod
    def of(cls, past: Past | None, round_id: bytes, keys: KeyRing) -> LastRound:
        """Compares a peer's last round, if it has one, with the offered round that has this id."""
        if past is None:
            return cls()
        if not past.is_of(round_id):
            return cls(abandoned=past if past.unfinished else None)
        if past.ended is not None:
            return cls(finished=past)
        return cls(retired=past) if past.has_retired_roster(keys) else cls(resumed=past)

    @property
    def same(self) -> Past | None:
        """The last round if it is the offered one, whether it has ended or not."""
        return self.resumed or self.finished or self.retired


def missing_label_error(label_id: str) -> ConfigurationError:
    """Returns the error for a peer that was given ``NO_LABEL``, but would have to read its label."""
    return ConfigurationError(
        f"none is given, but the state file has no release of {label_id[:64]!r} that can take its place; give one of"
        " the classes",
        field="label",
    )


class OptionsConflict(ConfigurationError):
    """The options of a peer do not fit its unfinished round. ``parts`` has the message, as an objection has."""

    parts: tuple[Phrase, ...] = ()


def conflict_error(about: str, *, field: str | None = None, names_leave: bool = False) -> ConfigurationError:
    """Returns the error for a peer whose options do not fit its unfinished round. ``about`` says what differs.

    With ``names_leave`` it names the option that leaves the round, which a peer of private updates does not have.
    """
    to_leave: list[Phrase] = [", and add ", OwnerOption("--leave")] if names_leave else [" or"]
    options = "these options" if needed_options(parts_of(about)) else "the options with which it joined"
    parts = (
        "this peer's unfinished round does not fit its options: ",
        *parts_of(about),
        f". The round is kept; start the peer with {options}, to continue",
        *to_leave,
        " to leave the round",
    )
    message = Wording(spelt(parts), python=spelt(parts, as_argument))
    error = OptionsConflict(message, field=field, code=UNFINISHED_ROUND if names_leave else "")
    error.parts = parts
    return error


def read(facts: Iterable[Event]) -> Past | None:
    """Returns the last round in a peer's log, or None."""
    past: Past | None = None
    for event in facts:
        if isinstance(event, JoinedAs) and (past is None or not past.is_of(event.round_id)):
            past = Past(joined=event)
        elif past is not None:
            _replay_event(past, event)
    return past


def _replay_event(past: Past, event: Event) -> None:
    match event:
        case JoinedAs():
            past.has_moved |= event.sequence != past.joined.sequence
            past.joined = event  # the same round, from another address or after it has left
            past.stepped_out = None
        case SteppedOut():
            past.stepped_out = event
        case GatheredThese():
            past.gathered = event
        case CommittedTo():
            past.committed = event
        case TimedBy():
            past.timed = event
        case AskedFor():
            past.asked = event
        case Claimed():
            past.claimed = event
        case TookList():
            past.lists.append(event)
        case TookPool():
            past.took = event
        case ReportedAs():
            past.reported = event
        case EndedIn() | Abandoned() if past.is_of(event.round_id):
            past.ended = event


def end(
    past: Past,
    how: Event,
    *,
    example: Example,
    label_space: LabelSpace,
    keys: KeyRing,
    randomness: Randomness,
    ledger: Ledger,
) -> list[Event]:
    """Returns the events to persist for a round that the peer does not resume. The last is ``how``, its outcome.

    If the peer had accepted a roster, its label is spent, even if no member requested it. Otherwise, joining the next
    round would reveal that no member did.

    The peer may no longer have that label, because ``example`` is another one or has ``NO_LABEL``. If it has not stored
    a flip either, the ledger gets a random class, which says nothing about any label. A flip of the other example must
    not take its place, because that would be a second flip of that example.
    """
    if past.committed is None:
        return [how]
    accepted = roster.reopen(past.committed.roster, keys=keys)
    if accepted.is_for_sum:  # its label is spent only if it sent a vector, and the ledger has that already
        return [how]
    label_id = past.joined.label_id
    if ledger.holds(label_id, round_id=accepted.round_id, roster=accepted.digest):
        return [how]
    flipped = ledger.flipped(label_id)
    has_label = example.label_id == label_id and example.label != NO_LABEL
    if flipped is None and not has_label:
        flipped = randomness.gossip().randrange(len(label_space))
    exchange = Exchange(
        roster=accepted,
        example=replace(example, label_id=label_id),
        num_classes=len(label_space),
        keys=keys,
        randomness=randomness,
        round_key=b"",
        flipped=flipped,
    )
    release = exchange.release(peer=how.peer, now=past.committed.at, label_space=label_space.digest)
    try:
        ledger.enter(release)
    except LabelAlreadyReleased:  # an earlier round has spent it, and this start does not allow another release
        return [how]
    return [release, how]
