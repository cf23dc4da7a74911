"""Simulates the scenarios with relaying: those of ``letter_faults``, ``visit_faults`` and ``turnout_faults``.

The invariants are the same as for calls that travel directly. The last two kinds add ``checks.visit_invariants`` and
``checks.turnout_invariants``.
"""

import math
import random
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from msgspec import structs

from p2p_labeldp.engines.virtual import Cast
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Away, Ended, Event, Name
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.optional.fault_search.checks import turnout_invariants, visit_invariants
from p2p_labeldp.optional.fault_search.checks.visit_invariants import Visit
from p2p_labeldp.optional.fault_search.pool_witness import PoolWitness
from p2p_labeldp.optional.fault_search.scenario import LIARS, Scenario, generator
from p2p_labeldp.optional.fault_search.scenario_run import TO_FINISH, ScenarioRun
from p2p_labeldp.optional.fault_search.visit_faults import HOUR
from p2p_labeldp.protocol import letters, roster
from p2p_labeldp.protocol.messages import AnyMessage, Mail, Message, PoolReply, Post
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.stored_events import CommittedTo
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import MERGEABLE, NOWHERE
from p2p_labeldp.runtime.virtual.faults import (
    LEARNER,
    Absence,
    EarlyStart,
    Lie,
    Partition,
    Restart,
    Sleep,
    Staggering,
    Stop,
    Tampering,
    Visits,
)

_JITTER_SECONDS = 60.0  # a scheduler starts the visits of one hour in any order
_LONGEST_VISIT_SECONDS = 30.0
_WILLING_SHARE = 0.9  # of the outbound-only peers; the others have an earlier version, or a limit on the local epsilon


class LetterWitness(PoolWitness):
    """Also reads relayed messages. An answer counts only if it has the bytes that its member wrote for that peer."""

    def __init__(self, cast: Cast, name_of: Callable[[bytes], Name]) -> None:
        super().__init__(cast, name_of)
        self.rosters: dict[bytes, OpenedRoster] = {}  # that each peer has accepted
        self._written: set[tuple[bytes, bytes, bytes]] = set()  # author, recipient and bytes of each answer

    def _by_member(self, peer: bytes, field: bytes) -> dict[bytes, bytes]:
        members = self.rosters[peer].members
        return {members[place]: letter for place, letter in letters.unpack(field, len(members)).items()}

    def sent(self, party: bytes, to: bytes, message: AnyMessage) -> None:
        super().sent(party, to, message)
        if isinstance(message, Post):
            for caller, answer in self._by_member(party, message.answers).items():
                self._of(party).answered.add((self._name_of(caller), message.roster))
                self._written.add((party, caller, answer))

    def delivered(self, sender: bytes, to: bytes, message: AnyMessage) -> AnyMessage:
        if isinstance(message, Mail) and to in self.rosters and to not in self._with_pool:
            for member, answer in self._by_member(to, message.answers).items():
                if (member, to, answer) in self._written:
                    self._of(to).reached.add(self._name_of(member))
        return super().delivered(sender, to, message)


class LetterScenarioRun(ScenarioRun):
    """Also disconnects and reconnects peers, and lets the learner tamper with relayed messages."""

    _witness: LetterWitness

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(scenario)
        self._witness = LetterWitness(self.cast, self._name)
        self._visits = {fault.party: fault.away for fault in scenario.faults if isinstance(fault, Visits)}
        tampering = [fault.probability for fault in scenario.faults if isinstance(fault, Tampering)]
        self._tampering = max(tampering, default=0.0)
        self._rng: random.Random = generator(scenario.seed + 1, LIARS)
        self._carried: defaultdict[bool, list[bytes]] = defaultdict(list)  # all messages so far, by "is a call"
        self._between_visits: set[int] = set()
        self._back_at = 0.0  # when the last party is back from a crash or a restart
        if self._tampering:
            self._malicious.add(LEARNER)
            self.network.taps.append(self._tamper)
        self.network.at(0.0, self._keep_letters_in_false_replies)

    def _peer_setup(self, party: int, starts: int) -> PeerSetup:
        setup = super()._peer_setup(party, starts)
        if self.study.conditions.has_port(party):
            return setup
        return replace(setup, host=NOWHERE[0], once=party in self._visits)  # it has no address that could change

    def happened(self, party: bytes, fact: Event) -> None:
        event = fact
        super().happened(party, event)
        if isinstance(event, CommittedTo):
            self._witness.rosters[party] = roster.reopen(event.roster, keys=self.cast.learner_keys)
        elif isinstance(event, Away):
            number = self._parties[party]
            self.network.at(self.network.now, self._end_visit, number, self._starts[number])

    def _end_visit(self, peer: int, start: int) -> None:
        if self._starts[peer] == start and self.network.alive(self._ids[peer]):
            self._between_visits.add(peer)
            self._interrupt(peer, self._visits[peer], moved=False)
            self._between_visits.remove(peer)

    def died(self, party: bytes) -> None:
        super().died(party)
        if (number := self._parties[party]) not in self._between_visits:
            away = self._next_start[number][0]
            self._back_at = max(self._back_at, self._limit if away is None else self.network.now + away)

    def _all_came_back(self) -> bool:
        """Being offline between connections is not an absence. Otherwise it would excuse a cluster that stalls."""
        faults = self._scenario.faults
        if any(isinstance(fault, Lie | Tampering) for fault in faults):
            return False
        ends = (fault.start + fault.seconds for fault in faults if isinstance(fault, Partition | Stop | Sleep))
        slept = {fault.start: fault.seconds for fault in faults if isinstance(fault, Sleep)}
        back = max((self._back_at, self._ends.join, *ends)) + sum(slept.values())
        return back < self._limit - letters.VISITS * self.study.terms.mail - TO_FINISH

    def _keep_letters_in_false_replies(self) -> None:
        """A learner that lies about pools still relays messages. Otherwise no peer would get far enough to report."""
        if (lie := self.network.tampers.get(self._ids[LEARNER])) is None:
            return

        def with_letters(message: AnyMessage, sender: bytes, reply: Message | None) -> Message | None:
            false = lie(message, sender, reply)
            if isinstance(reply, Mail) and isinstance(false, PoolReply):
                return structs.replace(reply, pause=false.pause, pool=false.pool, endorsements=false.endorsements)
            return false

        self.network.tampers[self._ids[LEARNER]] = with_letters

    def _tamper(self, _sender: bytes, to: bytes, message: AnyMessage) -> AnyMessage:
        if not isinstance(message, Mail) or to not in self._witness.rosters:
            return message
        size = len(self._witness.rosters[to].members)
        calls = self._tamper_with_letters(letters.unpack(message.calls, size), size, are_calls=True)
        answers = self._tamper_with_letters(letters.unpack(message.answers, size), size, are_calls=False)
        return structs.replace(message, calls=letters.pack(calls), answers=letters.pack(answers))

    def _tamper_with_letters(self, letters: dict[int, bytes], size: int, *, are_calls: bool) -> dict[int, bytes]:
        """Drops some relayed messages, spoofs their sender, flips a bit, or replays any earlier message instead."""
        rng = self._rng
        earlier = self._carried[are_calls]
        earlier.extend(letters.values())
        for place in [place for place in letters if rng.random() < self._tampering]:
            letter = letters.pop(place, None)
            match rng.choice(("withholds", "another sender", "flips", "replays")):
                case "another sender" if letter:
                    letters[rng.randrange(size)] = letter
                case "flips" if letter:
                    letters[place] = (int.from_bytes(letter) ^ 1 << rng.randrange(8 * len(letter))).to_bytes(
                        len(letter)
                    )
                case "replays":
                    letters[place] = rng.choice(earlier)
        return letters


class VisitScenarioRun(LetterScenarioRun):
    """Starts each peer once an hour. A connection (*visit*) that fails is not retried before the next hour."""

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(scenario)
        peers = range(len(self.study))
        spread = max((fault.seconds for fault in scenario.faults if isinstance(fault, Staggering)), default=0.0)
        self._visits = dict.fromkeys(peers, HOUR)
        self._offsets = [self._rng.uniform(0.0, spread) for _ in peers]
        self._absences = [fault for fault in scenario.faults if isinstance(fault, Absence)]
        self._made: defaultdict[Name, list[Visit]] = defaultdict(list)
        self._ended: set[Name] = set()

    def _start(self, party: int) -> None:
        if party == LEARNER:
            super()._start(party)
            return
        for hour in range(0, int(self._limit) + 2 * HOUR, HOUR):
            at = self.network.now + hour + self._offsets[party] + self._rng.uniform(0.0, _JITTER_SECONDS)
            if not any(absence.party == party and absence.start <= at < _end_of(absence) for absence in self._absences):
                self.network.at(at, self._visit, party)

    def _visit(self, peer: int) -> None:
        if peer in self._ended:
            return
        if self.network.alive(self._ids[LEARNER]) and self.collector.complete:  # a real learner has ended by now
            self.network.close(self._ids[LEARNER])
        self._made[peer].append(Visit(self.network.now, return_by=None))
        super()._start(peer)
        self.network.at(self.network.now + _LONGEST_VISIT_SECONDS, self._end_visit, peer, self._starts[peer])

    def _ask_again(self, peer: int) -> None:
        """Leaves that to the next visit."""

    def _end_visit(self, peer: int, start: int) -> None:
        if self._starts[peer] == start and self.network.alive(self._ids[peer]):
            self._next_start[peer] = None, False
            self.network.kill(self._ids[peer])

    def happened(self, party: bytes, fact: Event) -> None:
        super().happened(party, fact)
        if isinstance(fact, Ended):
            self._ended.add(fact.peer)
        elif isinstance(fact, Away):
            made = self._made[fact.peer]
            made[-1] = made[-1]._replace(return_by=self.network.now + fact.seconds)

    def _all_came_back(self) -> bool:
        """The guide promises that a cluster waits for a day."""
        faults = self._scenario.faults
        ends = [_end_of(fault) for fault in faults if isinstance(fault, Absence | Partition)]
        ends += [fault.start + fault.away for fault in faults if isinstance(fault, Restart)]
        return max(ends, default=0.0) + HOUR + _JITTER_SECONDS < self._ends.join + waiting.PATIENCE_SECONDS

    def _check_invariants(self) -> tuple[int, list[str], list[tuple[int, int]]]:
        reports, broken, shifts = super()._check_invariants()
        wasted = visit_invariants.violations(self._collect_observations(), self._made, mail=self.study.terms.mail)
        return reports, [*broken, *wasted], shifts


def _end_of(fault: Absence | Partition) -> float:
    return math.inf if fault.seconds is None else fault.start + fault.seconds


class TurnoutScenarioRun(LetterScenarioRun):
    """Lets most outbound-only peers agree to merging, and lets the learner's operator end joining early."""

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(scenario)
        without_port = [peer for peer in range(len(self.study)) if not self.study.conditions.has_port(peer)]
        self._willing: set[Name] = {peer for peer in without_port if self._rng.random() < _WILLING_SHARE}
        self._started_at: float | None = None  # by the learner's clock
        for fault in scenario.faults:
            if isinstance(fault, EarlyStart):
                self.network.at(fault.start, self.network.act, self._ids[LEARNER], self._start_early)

    def _start_early(self, now: float) -> None:
        early_start = self.collector.early_start
        if early_start.is_joining():
            with suppress(ConfigurationError):
                early_start.start(now)
                self._started_at = now

    def _peer_setup(self, party: int, starts: int) -> PeerSetup:
        setup = super()._peer_setup(party, starts)
        if setup.has_port:
            return setup
        return replace(setup, port=MERGEABLE[1] if party in self._willing else NOWHERE[1])

    def _check_invariants(self) -> tuple[int, list[str], list[tuple[int, int]]]:
        reports, broken, shifts = super()._check_invariants()
        further = turnout_invariants.violations(
            self._collect_observations(), willing=self._willing, started_at=self._started_at
        )
        return reports, [*broken, *further], shifts
