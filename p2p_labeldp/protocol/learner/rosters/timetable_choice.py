"""Decides whether the learner signs a timetable, when, and for whom. It sends nothing and sets no alarm.

The learner signs the timetable when all members have accepted their rosters, or after a timeout. This is always before
the manifest's join deadline, so no peer has called a member yet. If in any cluster fewer members than the minimum pool
size have accepted, the deadlines of the manifest stay. Against a malicious learner, calls begin with the roster, so the
members of such a roster need no timetable and get none.

The length of the timetable's phases follows from how long the rosters took. On a simulated clock without lost messages
there is nothing to measure, so the learner then signs the timetable at once. It can go with the roster, which saves
each member an exchange.

In a round with a grace period (``runtime.waiting``), the learner waits with the timetable while members still accept
their rosters, and while a cluster lacks too many that may come back. It then signs it for those that have accepted.
"""

import math
from collections.abc import Collection
from typing import NamedTuple

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.rosters.roster_delivery import RosterDelivery
from p2p_labeldp.protocol.manifest import Deadlines, OpenedManifest
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, is_loopback

PROMPT_SHARE = 0.9  # quantile of the times to accept a roster; slower members mostly waited for a retransmission
LEAD_SECONDS = 0.5  # from a timetable that comes with the rosters to the first calls; all have their roster by then

SignedTimetable = tuple[bytes, Deadlines]  # the envelope, and the deadlines in it


class AddressedRoster(NamedTuple):
    """The roster of a cluster, where its members are, and the peer records that go with it."""

    roster: ClusterRoster | None  # None for a cluster with a single peer
    members: list[Address]
    records: tuple[bytes, ...] = ()


class TimetableChoice:
    """Chooses the timetable from the replies that ``delivery`` has got. It signs at most one."""

    def __init__(self, delivery: RosterDelivery, *, opened: OpenedManifest, keys: KeyRing) -> None:
        self._delivery = delivery
        self._opened = opened
        self._keys = keys
        self._deadlines = opened.manifest.deadlines
        self._grace_period = opened.manifest.grace_period

        self.due = 0.0  # when to decide, unless all members have replied earlier
        self.exempt: set[Address] = set()  # members that need no timetable
        self._undecided: list[tuple[int, list[Address]]] = []  # minimum pool size and members of each waiting cluster

    def sign_at_once(self, clusters: Collection[AddressedRoster], now: float) -> SignedTimetable | None:
        """Returns a timetable that goes with the rosters, if all of them are against a curious learner."""
        if any(roster is not None and roster.adversary != "curious" for roster, _, _ in clusters):
            return None
        count = sum(len(cluster.members) for cluster in clusters)
        return timetable.make(self._opened, now=now + LEAD_SECONDS, delivery=0.0, keys=self._keys, members=count)

    def start(self, clusters: Collection[AddressedRoster], now: float, *, is_signed: bool) -> None:
        """Notes which clusters wait for a timetable. None does if it ``is_signed`` already, or if it is too late."""
        deadlines = self._deadlines
        is_early = now < deadlines.join
        minimum_size = self._opened.manifest.minimum_size  # a smaller cluster refuses its roster
        for roster, members, _ in clusters:
            calls_begin_with_roster = roster is not None and roster.adversary == "malicious"
            if is_signed or not is_early or calls_begin_with_roster:
                self.exempt.update(members)
            elif roster is not None and len(members) >= minimum_size:
                self._undecided.append((roster.plan.holding_minimum, members))

        useful_until = deadlines.join if is_early else deadlines.exchange  # for a timetable, or else for a roster
        self.due = min(now + deadlines.exchange - deadlines.join, useful_until)

    def postpone(self, now: float) -> bool:
        """Makes ``due`` later if the timetable should wait for more members. Returns whether it has done so."""
        if not self._grace_period or not self._undecided:
            return False
        if now > self.due + waiting.PAUSE_SECONDS:  # the learner itself was suspended
            self._delivery.note_progress(now)
        if self._delivery.is_finished or now >= self._end_of_waiting():
            return False
        self.due = now + waiting.PAUSE_SECONDS
        return True

    def _end_of_waiting(self) -> float:
        """Returns when the missing members count as gone. A timetable can only be signed before the join deadline."""
        times = self._delivery.times
        if self._have_enough_accepted():
            quiet_seconds = waiting.quiet_timeout(times.news_at - times.started_at)
        else:
            quiet_seconds = waiting.gone_timeout(self._grace_period)
        return min(times.news_at + quiet_seconds, self._deadlines.join - waiting.QUIET_SECONDS)

    def _have_enough_accepted(self) -> bool:
        acceptances = self.acceptances
        return all(sum(member in acceptances for member in members) >= minimum for minimum, members in self._undecided)

    @property
    def acceptances(self) -> dict[Address, float]:
        """The seconds until each member that needs a timetable accepted its roster, ascending."""
        return {member: seconds for member, seconds in self._delivery.accepted.items() if member not in self.exempt}

    def decide(self, now: float) -> SignedTimetable | None:
        """Returns the timetable, or None if the manifest's deadlines stay. Every later call returns None."""
        signed = None
        if self._undecided and self.acceptances and (self._have_enough_accepted() or self._grace_period):
            signed = self._sign(now)
        self._undecided = []
        return signed

    def _sign(self, now: float) -> SignedTimetable | None:
        """Returns what ``timetable.make`` returns for the measured times of the rosters."""
        acceptance_times = list(self.acceptances.values())
        acceptance_seconds = acceptance_times[int(PROMPT_SHARE * len(acceptance_times))]
        # In a round with a grace period, a long wait does not imply a slow network.
        longest = self._deadlines.exchange - self._deadlines.join if self._grace_period else math.inf
        return timetable.make(
            self._opened,
            now=now,
            delivery=min(self._delivery.times.first_reply_seconds, longest),
            keys=self._keys,
            members=len(acceptance_times),
            acceptance=min(acceptance_seconds, longest),
            loopback=all(is_loopback(member.host) for _, members in self._undecided for member in members),
        )
