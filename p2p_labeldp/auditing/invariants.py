"""Rules that hold after every round, whatever faults occurred. They are checked on what was observed in the round.

``no_repeats`` checks that nothing happened twice. This module checks the rest: the round ended; each accepted report
has a receipt and a place in the roster; peers answered only requests that they may answer, in time; a report was sent
only if enough members were ready; and the stated guarantee is that of the roster. Each rule is written from the
description of the protocol. It uses neither the state machines nor the accountant.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from typing import TypeVar

import numpy as np

from p2p_labeldp.auditing import no_repeats, p_values
from p2p_labeldp.events import (
    Accepted,
    Asked,
    Committed,
    Ended,
    Event,
    Flipped,
    Held,
    Name,
    Outcome,
    Ready,
    Reason,
    Reported,
    Signed,
    Tallied,
)

MATE_FAILURE = 1e-9
"""Probability that uniform selections are reported as not uniform, over all scenarios of a search."""
AFTER_ACCEPTANCE = (None, Reason.NO_RECEIPT, Reason.CRASHED)  # possible for a peer whose report was accepted

_E = TypeVar("_E", bound=Event)


@dataclass(frozen=True, slots=True, kw_only=True)
class Rules:
    """Deadlines and privacy parameters of a round, from its manifest. Times are in seconds after the round opened."""

    join: float
    exchange: float
    closing: float
    end: float
    """End of the report phase, including the grace period."""
    flip_probability: float
    tolerated_loss: float
    minimum_size: int


@dataclass(frozen=True, slots=True, kw_only=True)
class RosterSeen:
    """A roster that the learner signed, with its members in order."""

    members: tuple[Name, ...]
    flip_probability: float
    delta: float
    holding_minimum: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Given:
    """An answer that a peer sent, with its sealed label (``box``) and the ``label`` inside.

    ``in_place`` says whether the request named this round and roster.
    """

    peer: Name
    asker: Name
    ask: bytes
    box: bytes
    label: int | None
    in_place: bool
    at: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Witnessed:
    """Everything that happened in one round. Only a simulation can know all of it.

    Args:
        rules: Parameters of the round.
        facts: Events of all parties, including those before a restart.
        reports: The label in each peer's report that the learner has at the end.
        rosters: The learner's rosters at the end, by cluster.
        liars: Malicious peers, to which no rule applies.
        honest_learner: Whether the learner follows the protocol.
        running: Parties that were still running at the end. ``unfinished`` are those of them that had not finished the
            round.
        unable_until: Last time at which each party was stopped, disconnected or waiting for its disk.
        held_up: Intervals in which each party was stopped or waited for its disk, by its own clock.
        known: Members that each peer knew half a gossip period before the join deadline.
        commitments: The roster that each peer accepted.
        asks: (peer, selected member, request) of every request that an honest peer sent.
        answers: Every answer that an honest peer sent.
        sent_reports: (peer, report) of every report that an honest peer sent.
        receipts: (peer, report) of every receipt that the learner sent.
        timed: For each peer that followed a timetable instead of the manifest's deadlines: the two times that
            ``exchange_of`` returns.
    """

    rules: Rules
    facts: Sequence[Event]
    reports: Mapping[Name, int]
    rosters: Mapping[int, RosterSeen]
    liars: frozenset[Name] = frozenset()
    honest_learner: bool = True
    running: frozenset[Name] = frozenset()
    unfinished: frozenset[Name] = frozenset()
    unable_until: Mapping[Name, float] = field(default_factory=dict)
    held_up: Mapping[Name, Sequence[tuple[float, float]]] = field(default_factory=dict)
    known: Mapping[Name, frozenset[Name]] = field(default_factory=dict)
    commitments: Mapping[Name, RosterSeen] = field(default_factory=dict)
    asks: Sequence[tuple[Name, Name, bytes]] = ()
    answers: Sequence[Given] = ()
    sent_reports: Sequence[tuple[Name, bytes]] = ()
    receipts: Sequence[tuple[Name, bytes]] = ()
    timed: Mapping[Name, tuple[float, float]] = field(default_factory=dict)

    def exchange_of(self, peer: Name) -> tuple[float, float]:
        """Returns when all members had sent their first requests to ``peer``, and when its exchange phase ended.

        By the manifest, first requests are sent in the first three quarters of the phase. Later ones are repetitions.
        """
        join, exchange = self.rules.join, self.rules.exchange
        return self.timed.get(peer, (exchange - (exchange - join) / 4, exchange))


def broken(seen: Witnessed) -> list[str]:
    """Returns one line for each violated rule and party. The list is empty after a correct round."""
    violations = {
        *no_repeats.violations(seen.facts, reports=seen.reports, liars=seen.liars),
        *_check_outcomes(seen),
        *_check_single_sends(seen),
        *_check_answers(seen),
        *_check_accepted_reports(seen),
        *_check_tallies(seen),
        *_check_readiness(seen),
        *_check_rosters(seen),
    }
    return sorted(violations)


def holding_minimum(size: int, tolerated_loss: float) -> int:
    """Returns how many members must get an answer: ceil((1 - tolerated_loss) size), in exact decimal arithmetic."""
    return math.ceil((1 - Fraction(str(tolerated_loss))) * size)


def mate_p_value(shifts: Mapping[int, Mapping[int, int]]) -> float:
    """Tests whether members are selected uniformly from the roster, the peer itself included.

    Args:
        shifts: For each roster size, how often each distance from peer to selected member occurred, modulo the size.
    """
    by_size = []
    for size, counts in shifts.items():
        observed = np.array([counts.get(shift, 0) for shift in range(size)])
        if observed.sum() and size > 1:
            by_size.append(p_values.multinomial(observed, np.full(size, 1.0 / size)))
    return p_values.bonferroni(by_size)


def mate_shifts(seen: Witnessed) -> Iterable[tuple[int, int]]:
    """Yields, for each honest peer, its roster's size and the cyclic distance in the roster to its selected member."""
    drawn = {event.peer: event.mate for event in _honest(seen, Asked)}
    for peer, selected in drawn.items():
        roster = seen.commitments.get(peer)
        if roster is not None and peer in roster.members and selected in roster.members:
            size = len(roster.members)
            yield size, (roster.members.index(selected) - roster.members.index(peer)) % size


def _honest(seen: Witnessed, kind: type[_E]) -> Iterable[_E]:
    return (event for event in seen.facts if isinstance(event, kind) and event.peer not in seen.liars)


def _check_outcomes(seen: Witnessed) -> Iterable[str]:
    ended = {event.peer for event in seen.facts if isinstance(event, Ended)}
    for name in seen.running - seen.liars:
        if name in seen.unfinished:
            yield f"{name} does not end"
        elif name not in ended and isinstance(name, int):
            yield f"{name} has no outcome"
    for event in _honest(seen, Ended):
        if event.at > max(seen.rules.end, seen.unable_until.get(event.peer, 0.0)) + 1e-6:
            yield f"{event.peer} ended after the report deadline and its grace period"


def _check_single_sends(seen: Witnessed) -> Iterable[str]:
    requests = Counter(peer for peer, _, _ in set(seen.asks))
    reports = Counter(peer for peer, _ in set(seen.sent_reports))
    for kind, counts in (("request", requests), ("report", reports)):
        for peer, distinct in counts.items():
            if peer not in seen.liars and distinct > 1:
                yield f"{peer} sent a second {kind}"


def _check_answers(seen: Witnessed) -> Iterable[str]:
    given: dict[tuple[Name, Name], set[tuple[bytes, bytes]]] = defaultdict(set)
    labels: dict[Name, set[int | None]] = defaultdict(set)
    for answer in seen.answers:
        if answer.peer in seen.liars:
            continue
        given[answer.peer, answer.asker].add((answer.ask, answer.box))
        labels[answer.peer].add(answer.label)
        roster = seen.commitments.get(answer.peer)
        if roster is None or answer.asker not in roster.members:
            yield f"{answer.peer} answered {answer.asker}, who is not in its roster"
        if not answer.in_place:
            yield f"{answer.peer} answered a request for another round or roster"
        if answer.at > seen.exchange_of(answer.peer)[1] + 1e-9:
            yield f"{answer.peer} answered after the exchange deadline"
    for (peer, asker), answers in given.items():
        if len(answers) > 1:
            yield f"{peer} gave {asker} two different answers"
    for peer, different in labels.items():
        if len(different) > 1:
            yield f"{peer} gave different labels"
    for event in _honest(seen, Held):
        if event.at > seen.exchange_of(event.peer)[1] + 1e-9:
            yield f"{event.peer} accepted an answer after the exchange deadline"


def _check_accepted_reports(seen: Witnessed) -> Iterable[str]:
    receipts, sent = set(seen.receipts), set(seen.sent_reports)
    counts: Counter[Name] = Counter()
    for event in seen.facts:
        if isinstance(event, Accepted):
            counts[event.peer] += 1
            roster = seen.rosters.get(event.cluster)
            if roster is None or event.peer not in roster.members:
                yield f"a report of {event.peer} was accepted, but it is not in the roster"
            if not seen.rules.closing - 1e-9 <= event.at <= seen.rules.end + 1e-9:
                yield f"a report of {event.peer} was accepted outside the report phase"
    for peer, times in counts.items():
        if times > 1:
            yield f"a report of {peer} was counted {times} times"
    for event in _honest(seen, Ended):
        if event.outcome is Outcome.REPORTED and not any(peer == event.peer for peer, _ in receipts & sent):
            yield f"{event.peer} ended as reported without a receipt for its report"
        if event.peer in counts and event.reason not in AFTER_ACCEPTANCE:
            yield f"{event.peer} ended as {event.outcome} ({event.reason}), but its report was accepted"
    if not seen.honest_learner:
        return
    for peer, distinct in Counter(peer for peer, _ in receipts).items():
        if peer not in counts:
            yield f"{peer} got a receipt without a report"
        if distinct > 1:
            yield f"{peer} got receipts for two reports"


def _check_tallies(seen: Witnessed) -> Iterable[str]:
    ready = {event.peer: event for event in seen.facts if isinstance(event, Ready)}
    tallies = {event.peer: event for event in seen.facts if isinstance(event, Tallied)}
    selected = {event.peer: event.mate for event in seen.facts if isinstance(event, Asked)}
    reported = {event.peer for event in _honest(seen, Reported)} | {peer for peer, _ in seen.sent_reports}
    for peer in reported - seen.liars:
        roster, tally = seen.commitments.get(peer), tallies.get(peer)
        if roster is None or tally is None:
            yield f"{peer} reported without a roster or a tally"
            continue
        counted, holding = _names(tally.ready, roster), _names(tally.holding, roster)
        if peer not in ready or not ready[peer].holding or peer not in counted:
            yield f"{peer} reported without being ready"
        if selected.get(peer) not in counted:
            yield f"{peer} reported although its selected member was not ready"
        if len(holding) < holding_minimum(len(roster.members), seen.rules.tolerated_loss):
            yield f"{peer} reported although too few members held an answer"
        for other in counted - seen.liars:
            if other not in ready or ready[other].holding != (other in holding):
                yield f"{peer} counted a ready record of {other} that {other} never sent"


def _check_readiness(seen: Witnessed) -> Iterable[str]:
    """Yields a message for each honest peer that declared itself ready although it was stopped and missed requests."""
    for event in _honest(seen, Ready):
        all_asked, exchange = seen.exchange_of(event.peer)
        for since, until in seen.held_up.get(event.peer, ()):
            if since < all_asked - 1e-9 and until > exchange + 1e-9:
                yield f"{event.peer} was stopped while others sent requests, but says that it could answer"


def _names(bits: bytes, roster: RosterSeen) -> set[Name]:
    number = int.from_bytes(bits, "little")
    return {member for index, member in enumerate(roster.members) if number >> index & 1}


def _check_rosters(seen: Witnessed) -> Iterable[str]:
    rules = seen.rules
    for peer, roster in seen.commitments.items():
        if peer in seen.liars:
            continue
        size = len(roster.members)
        if peer not in roster.members or len(set(roster.members)) != size:
            yield f"{peer} accepted a roster that does not contain it"
        if size < rules.minimum_size:
            yield f"{peer} accepted a roster below the minimum size"
        claimed = roster.flip_probability, roster.delta, roster.holding_minimum
        if claimed != (rules.flip_probability, 1.0 / size**2, holding_minimum(size, rules.tolerated_loss)):
            yield f"{peer} accepted a roster whose guarantee is wrong for its size"
        if not seen.known.get(peer, frozenset()) - seen.liars <= set(roster.members):
            yield f"{peer} accepted a roster that leaves out members that it knew"
    for event in seen.facts:
        accepted = seen.commitments.get(event.peer)
        if event.peer in seen.liars:
            continue
        if isinstance(event, Committed) and (accepted is None or event.size != len(accepted.members)):
            yield f"{event.peer} recorded a size that differs from that of its roster"
        if isinstance(event, Flipped) and (accepted is None or event.flip_probability != accepted.flip_probability):
            yield f"{event.peer} did not use the flip probability of its roster"
        if isinstance(event, Signed) and seen.honest_learner:
            signed = seen.rosters[event.cluster]
            stated = (event.size, event.flip_probability, event.delta, event.holding_minimum)
            if stated != (len(signed.members), signed.flip_probability, signed.delta, signed.holding_minimum):
                yield f"the guarantee stated for cluster {event.cluster} is not that of its roster"
