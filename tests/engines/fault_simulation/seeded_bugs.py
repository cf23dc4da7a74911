"""Plausible bugs that can be put into the protocol's state machines, one at a time."""

import random

import msgspec

from p2p_labeldp.events import Reason
from p2p_labeldp.legacy.exchange_phase import ExchangePhase
from p2p_labeldp.legacy.probes import Calls
from p2p_labeldp.legacy.ready_records import ReadyRecords
from p2p_labeldp.legacy.report_phase import ReportPhase
from p2p_labeldp.protocol import report, roster
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.peer.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.state import PeerState
from p2p_labeldp.protocol.stored_events import AcceptedFrom
from p2p_labeldp.randomness import Replay

BUGS = {}
SHOWN_BY = {
    "other_roster_answered": ("any", 40),
    "old_round_accepted": ("any", 100),
    "roster_unchecked": ("any", 28),
    "known_peers_may_be_left_out": ("any", 23),
    "two_flips_after_a_restart": ("any", 24),
    "restart_forgets_the_ask": ("any", 299),
    "receipt_not_checked": ("any", 52),
    "stopped_and_ready": ("stops", 1),
    "timers_ring_after_messages": ("stops", 7),
    "learner_forgets_what_it_accepted": ("any", 114),
    "report_sealed_again_on_retry": ("any", 103),
    "the_round_does_not_end": ("any", 39),
}
"""Preset and seed of the first scenario that shows a bug, for the bugs that few scenarios show. The search
starts there. After a change to the protocol that changes the scenarios, it takes longer."""


def bug(seed):
    BUGS[seed.__name__] = seed
    return seed


@bug
def no_memo(patch):
    """The peer flips its label again for each request."""
    flip, randomness = Exchange.flip, random.Random(1)

    def fresh(self):
        self._flipped = None
        self._randomness = Replay(randomness.getrandbits(60), 0)
        return flip(self)

    patch.setattr(Exchange, "flip", fresh)


@bug
def second_mate_on_retry(patch):
    next_try, randomness, tried = Calls._try, random.Random(1), set()

    def again(self, member):
        exchange = self._peer.my.exchange
        to, message, then = next_try(self, member) or (None, None, None)
        if member == exchange.mate and self in tried:
            to = address_of(randomness.choice(list(self._peer.directory.mates)))
        elif member == exchange.mate:
            tried.add(self)
        return message and (to, message, then)

    patch.setattr(Calls, "_try", again)


@bug
def old_round_accepted(patch):
    reply = ExchangePhase.reply

    def any_round(self, message, sender, now):
        return reply(self, msgspec.structs.replace(message, round_id=self._peer.opened.round_id), sender, now)

    patch.setattr(ExchangePhase, "reply", any_round)


@bug
def other_roster_answered(patch):
    refusal = Exchange.refusal
    patch.setattr(Exchange, "refusal", lambda self, asker, _roster: refusal(self, asker, self._roster.digest))


@bug
def duplicates_counted(patch):
    take = Collector._take_report

    def forgetful(self, message, sender, now):
        self._receipts.pop(sender, None)
        return take(self, message, sender, now)

    patch.setattr(Collector, "_take_report", forgetful)


@bug
def roster_unchecked(patch):
    patch.setattr(roster, "check_guarantee", lambda *_: None)


@bug
def known_peers_may_be_left_out(patch):
    on_snapshot = JoinPhase.on_snapshot

    def forgets(self, now):
        on_snapshot(self, now)
        self._must_list = frozenset()

    patch.setattr(JoinPhase, "on_snapshot", forgets)


@bug
def closing_skipped(patch):
    """A peer with an answer reports without the other conditions."""
    verdict = ReadyRecords.verdict

    def lenient(self, *, holding, **others):
        return None if holding else verdict(self, holding=False, **others)

    patch.setattr(ReadyRecords, "verdict", lenient)


@bug
def holding_not_counted(patch):
    """A peer counts the ready members, not those that hold an answer."""
    verdict = ReadyRecords.verdict

    def lenient(self, **others):
        reason = verdict(self, **others)
        enough = len(self.records) >= self._roster.roster.holding_minimum
        return None if enough and reason is Reason.TOO_FEW_HOLDING else reason

    patch.setattr(ReadyRecords, "verdict", lenient)


@bug
def two_flips_after_a_restart(patch):
    patch.setattr(Ledger, "flipped", lambda self, label_id: None)
    patch.setattr(Ledger, "enter", lambda self, release: True)
    patch.setattr(Ledger, "holds", lambda self, label_id, **place: False)


@bug
def receipt_not_checked(patch):
    patch.setattr(report, "check_receipt", lambda *_, **__: None)


@bug
def restart_forgets_the_ask(patch):
    resume = Exchange.resume

    def forgetful(self, *, mate, box, given):
        resume(self, mate=None, box=None, given=given)

    patch.setattr(Exchange, "resume", forgetful)


@bug
def answered_after_the_deadline(patch):
    reply = ExchangePhase.reply

    def late(self, message, sender, now):
        peer, state = self._peer, self._peer.state
        if state is not PeerState.CLOSING:
            return reply(self, message, sender, now)
        peer.state = PeerState.EXCHANGING
        try:
            return reply(self, message, sender, now)
        finally:
            peer.state = state

    patch.setattr(ExchangePhase, "reply", late)


@bug
def timers_ring_after_messages(patch):
    """A peer that was suspended past a deadline handles messages before its timers."""
    receive = Peer.receive

    def received(self, message, sender, now):
        self.wake = lambda now: None
        try:
            return receive(self, message, sender, now)
        finally:
            del self.wake

    patch.setattr(Peer, "receive", received)


@bug
def stopped_and_ready(patch):
    """A peer that was suspended during the exchange signs a ready record."""
    patch.setattr(ExchangePhase, "on_last_quarter", lambda self, now: None)


@bug
def second_ask_answered(patch):
    answer = Exchange.answer

    def obliging(self, asker, ask):
        known = self._given.get(asker)
        if known is not None and known[0] != ask.ask_id:
            del self._given[asker]
        return answer(self, asker, ask)

    patch.setattr(Exchange, "answer", obliging)


@bug
def strangers_answered(patch):
    refusal = Exchange.refusal
    patch.setattr(Exchange, "refusal", lambda self, _asker, roster: refusal(self, self._keys.peer_id, roster))


@bug
def learner_forgets_what_it_accepted(patch):
    recall = Collector._recall
    patch.setattr(
        Collector, "_recall", lambda self, event: None if isinstance(event, AcceptedFrom) else recall(self, event)
    )


@bug
def reports_of_strangers_accepted(patch):
    take = Collector._take_report

    def open_to_all(self, message, sender, now):
        if self.rosters and sender not in self._cluster_of:
            self._cluster_of[sender] = min(self.rosters)
            self._ordinals.setdefault(sender, -2)
        return take(self, message, sender, now)

    patch.setattr(Collector, "_take_report", open_to_all)


@bug
def reports_accepted_early(patch):
    take = Collector._take_report

    def eager(self, message, sender, now):
        if self.rosters and self.state.name == "ROSTERED":
            self._on_closing_deadline(now)
        return take(self, message, sender, now)

    patch.setattr(Collector, "_take_report", eager)


@bug
def report_sealed_again_on_retry(patch):
    on_report = ReportPhase.on_report

    def anew(self, now):
        self._peer.my.report = None
        on_report(self, now)

    patch.setattr(ReportPhase, "on_report", anew)


@bug
def the_round_does_not_end(patch):
    patch.setattr(ReportPhase, "on_end", lambda self, now: None)


def mate_is_never_oneself(patch):
    """No single scenario shows this bug, but the statistics of many do."""
    draw = Exchange.draw

    def others(self):
        member = draw(self)
        members = self._roster.members
        if member == self._keys.peer_id:
            self.mate = members[(members.index(member) + 1) % len(members)]
        return self.mate

    patch.setattr(Exchange, "draw", others)
