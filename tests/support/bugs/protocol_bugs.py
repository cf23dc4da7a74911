"""Plausible bugs that can be put into the protocol's state machines, one at a time.

``BUGS`` are searched for under the rule of 0.2.0, and ``POOL_BUGS`` under the rule of the agreed pool.
"""

import dataclasses
import random
from typing import NamedTuple

import msgspec

from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Pooled, Reason
from p2p_labeldp.legacy.exchange_phase import ExchangePhase
from p2p_labeldp.legacy.label_requests import LabelRequests
from p2p_labeldp.legacy.probes import Calls
from p2p_labeldp.legacy.ready_records import ReadyRecords
from p2p_labeldp.legacy.report_phase import ReportPhase
from p2p_labeldp.protocol import pool, report, roster
from p2p_labeldp.protocol.gossip.directory import address_of
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.messages import PoolReply
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.joining.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules import calls
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule
from p2p_labeldp.protocol.peer.state import PeerState
from p2p_labeldp.protocol.stored_events import AcceptedFrom, TookPool
from p2p_labeldp.randomness import Replay
from p2p_labeldp.runtime.effects import Persist

BUGS = {}
SHOWN_BY = {
    "other_roster_answered": ("mixed", 40),
    "old_round_accepted": ("mixed", 100),
    "roster_unchecked": ("mixed", 28),
    "known_peers_may_be_left_out": ("mixed", 30),
    "two_flips_after_a_restart": ("mixed", 24),
    "restart_forgets_the_ask": ("mixed", 74),
    "receipt_not_checked": ("mixed", 52),
    "stopped_and_ready": ("stops", 7),
    "timers_ring_after_messages": ("stops", 7),
    "learner_forgets_what_it_accepted": ("mixed", 114),
    "report_sealed_again_on_retry": ("mixed", 103),
    "the_round_does_not_end": ("mixed", 44),
    "holding_not_counted": ("mixed", 27),
    "duplicates_counted": ("mixed", 6),
    "second_ask_answered": ("mixed", 7),
    "reports_accepted_early": ("mixed", 5),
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
        exchange = self._peer.rule.exchange
        to, message, then = next_try(self, member) or (None, None, None)
        if member == exchange.selected and self in tried:
            to = address_of(randomness.choice(list(self._peer.directory.mates)))
        elif member == exchange.selected:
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
    patch.setattr(Exchange, "refusal", lambda self, asker, _roster: refusal(self, asker, self.roster.digest))


@bug
def duplicates_counted(patch):
    take = Collector._take_report

    def forgetful(self, message, sender, now):
        self._intake._receipts.pop(sender, None)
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
    resume, resume_rule = Exchange.resume, PoolRule.resume

    def forgetful(self, *, mate, box=None, given=None):
        resume(self, mate=None, box=None, given=given)

    patch.setattr(Exchange, "resume", forgetful)  # under the rule of 0.2.0
    patch.setattr(
        PoolRule, "resume", lambda self, past, now: resume_rule(self, dataclasses.replace(past, asked=None), now)
    )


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
    answer = LabelRequests.answer

    def obliging(self, asker, ask):
        known = self._given.get(asker)
        if known is not None and known[0] != ask.ask_id:
            del self._given[asker]
        return answer(self, asker, ask)

    patch.setattr(LabelRequests, "answer", obliging)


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
            self._signer.ordinals.setdefault(sender, -2)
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
        self._peer.rule.report = None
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
        members = self.roster.members
        if member == self._keys.peer_id:
            self._set_selection(members[(members.index(member) + 1) % len(members)])
        return self.selected

    patch.setattr(Exchange, "draw", others)


# -- the agreed pool ------------------------------------------------------------------------------------------------


class PoolBug(NamedTuple):
    """``shows_as`` is a part of the line that must report the bug. ``first`` is as in ``SHOWN_BY``."""

    plant: object
    shows_as: str
    first: int
    adversary: str


POOL_BUGS = {}
TWO_POOLS = "come from 2 pools"


def pool_bug(shows_as, first=0, adversary="malicious"):
    def register(plant):
        POOL_BUGS[plant.__name__] = PoolBug(plant, shows_as, first, adversary)
        return plant

    return register


def count_votes(patch, enough):
    """Replaces the check of a certificate. ``enough`` gets the signers of the right endorsements, and the roster."""

    def is_certificate(endorsements, roster, bits, *, keys):
        return enough(
            [pool.verify_endorsement(one, roster.digest, bits, verify=keys.verify) for one in endorsements], roster
        )

    def or_false(*given, keys):
        try:
            return is_certificate(*given, keys=keys)
        except ProtocolError:
            return False

    patch.setattr(pool, "is_certificate", or_false)


@pool_bug(TWO_POOLS, first=25)
def half_instead_of_a_majority(patch):
    count_votes(patch, lambda signers, roster: 2 * len(set(signers) & roster.member_set) >= len(roster.members))


@pool_bug(TWO_POOLS, first=74)
def repeated_signers_counted(patch):
    count_votes(patch, lambda signers, roster: 2 * sum(map(roster.members.count, signers)) > len(roster.members))


@pool_bug(TWO_POOLS, first=25)
def outsiders_counted(patch):
    count_votes(patch, lambda signers, roster: 2 * len(set(signers)) > len(roster.members))


@pool_bug(TWO_POOLS, first=7)
def endorsements_of_another_pool_counted(patch):
    def is_certificate(endorsements, roster, _bits, *, keys):
        signers = {keys.verify(pool.KIND, one).peer_id for one in endorsements}
        return 2 * len(signers & roster.member_set) > len(roster.members)

    patch.setattr(pool, "is_certificate", is_certificate)


@pool_bug("endorsed two pools", first=1)
def second_pool_taken(patch):
    on_reply = PoolRule._on_pool_reply

    def takes_the_latest(self, reply, now):
        if (
            isinstance(reply, PoolReply)
            and reply.pool
            and self._accepted_pool is not None
            and reply.pool != self._accepted_pool.pool
        ):
            self._accepted_pool, self._phase.state = None, PeerState.EXCHANGING
        on_reply(self, reply, now)

    patch.setattr(PoolRule, "_on_pool_reply", takes_the_latest)


@pool_bug("endorsed two pools", first=125)
def pool_stored_after_endorsing(patch):
    """Only a crash between the poll and the write shows this."""
    effects = Peer.effects

    def sends_first(self):
        return sorted(effects(self), key=lambda one: isinstance(one, Persist) and isinstance(one.fact, TookPool))

    patch.setattr(Peer, "effects", sends_first)


@pool_bug("endorsed two pools", first=33)
def pool_not_stored(patch):
    persist = Peer.persist

    def forgetful(self, event):
        (Peer.observe if isinstance(event, TookPool) else persist)(self, event)

    patch.setattr(Peer, "persist", forgetful)


@pool_bug("endorsed two pools", first=1)
def state_id_not_checked(patch):
    try_to_commit = JoinPhase._try_to_commit

    def any_state(self, now):
        me = self._peer.keys.peer_id
        if self._pending is not None and me in self._pending.member_set:
            self._peer.state_id = self._pending.listed_state_id(me)
        try_to_commit(self, now)

    patch.setattr(JoinPhase, "_try_to_commit", any_state)


def lenient_about(patch, **changes):
    """Lets a cleared peer decide with other arguments. Each change gets the true ones."""
    may_report = pool.may_report

    def lenient(**given):
        return may_report(**given | {name: change(given) for name, change in changes.items()})

    patch.setattr(pool, "may_report", lenient)


@pool_bug("without an answer that it needs", first=22)
def reach_not_checked(patch):
    lenient_about(patch, reach=lambda given: given["pool"])


@pool_bug("pool that is too small", first=40)
def size_of_the_pool_not_checked(patch):
    lenient_about(patch, minimum=lambda _: 1)


@pool_bug("it is not in its pool", first=57)
def own_place_not_checked(patch):
    lenient_about(patch, me=lambda given: given["selected"])


@pool_bug("selected member is not in its pool", first=13)
def selected_member_not_checked(patch):
    lenient_about(patch, selected=lambda given: given["me"])


@pool_bug("answered a call that names another roster", first=10)
def call_for_another_roster_answered(patch):
    """Two things prevent this: the check of the digest, and the digest in the key of the call."""
    other_roster_answered(patch)
    patch.setattr(Channel, "_info", lambda self, purpose, *parts: box_info(purpose, *parts))


@pool_bug("without also calling random members", adversary="curious")
def no_stand_ins(patch):
    whom = calls.MemberCalls._whom_to_call
    patch.setattr(
        calls.MemberCalls, "_whom_to_call", lambda self: [] if self._exchange.selected == self._me else whom(self)
    )


@pool_bug("without an answer that it needs", first=31, adversary="curious")
def answers_not_awaited(patch):
    reach_not_checked(patch)


@pool_bug(TWO_POOLS, first=1050, adversary="curious")
def learner_forgets_its_pool(patch):
    recall = Collector._recall
    patch.setattr(Collector, "_recall", lambda self, event: None if isinstance(event, Pooled) else recall(self, event))


pool_bug("without the flipped label of its selected member")(no_memo)
pool_bug("flipped its label a second time", first=39)(two_flips_after_a_restart)
pool_bug("selected a second member", first=35)(restart_forgets_the_ask)
