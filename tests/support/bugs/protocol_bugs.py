"""Plausible bugs that can be put into the protocol's state machines, one at a time."""

import dataclasses
import random
from typing import NamedTuple

from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Pooled
from p2p_labeldp.protocol import pool, report, roster
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.messages import CallReply, PoolReply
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


class Bug(NamedTuple):
    """``shows_as`` is a part of the line that must report the bug.

    ``first`` is the seed of a scenario that shows it. The search starts there. After a change to the protocol that
    changes the scenarios, it takes longer.
    """

    plant: object
    shows_as: str
    first: int
    adversary: str


BUGS = {}
TWO_POOLS = "come from 2 pools"
NO_CLUSTER = -1


def bug(shows_as, first=0, adversary="malicious"):
    def register(plant):
        BUGS[plant.__name__] = Bug(plant, shows_as, first, adversary)
        return plant

    return register


# -- rosters --------------------------------------------------------------------------------------------------------


@bug("whose guarantee is wrong for its size", first=28)
def roster_unchecked(patch):
    patch.setattr(roster, "check_guarantee", lambda *_: None)


@bug("leaves out members that it knew", first=30)
def known_peers_may_be_left_out(patch):
    on_snapshot = JoinPhase.on_snapshot

    def forgets(self, now):
        on_snapshot(self, now)
        self._must_list = frozenset()

    patch.setattr(JoinPhase, "on_snapshot", forgets)


# -- the flip, the selection and the calls --------------------------------------------------------------------------


@bug("without the flipped label of its selected member")
def no_memo(patch):
    """The peer flips its label again for each request."""
    flip, randomness = Exchange.flip, random.Random(1)

    def fresh(self):
        self._flipped = None
        self._randomness = Replay(randomness.getrandbits(60), 0)
        return flip(self)

    patch.setattr(Exchange, "flip", fresh)


@bug("flipped its label a second time", first=39)
def two_flips_after_a_restart(patch):
    patch.setattr(Ledger, "flipped", lambda self, label_id: None)
    patch.setattr(Ledger, "enter", lambda self, release: True)
    patch.setattr(Ledger, "holds", lambda self, label_id, **place: False)


@bug("selected a second member", first=35)
def restart_forgets_the_selection(patch):
    resume = PoolRule.resume
    patch.setattr(PoolRule, "resume", lambda self, past, now: resume(self, dataclasses.replace(past, asked=None), now))


@bug("without the flipped label of its selected member")
def second_mate_on_retry(patch):
    """A peer selects another member when it has to repeat its call to the selected one."""
    attempt, randomness, tried = calls.MemberCalls._make_attempt, random.Random(1), set()

    def again(self, member):
        if member == self._exchange.selected:
            if self in tried:
                self._exchange._set_selection(randomness.choice(self._roster.members))
            tried.add(self)
        return attempt(self, member)

    patch.setattr(calls.MemberCalls, "_make_attempt", again)


@bug("who is not in its roster", first=1)
def strangers_answered(patch):
    """A peer has no channel to a stranger, so it sends the sealed label without one."""
    reply = calls.MemberCalls.reply

    def obliging(self, call, sender, now):
        if sender in self._roster.member_set:
            return reply(self, call, sender, now)
        return CallReply(call.nonce, self._exchange.seal(sender, wanted=True))

    patch.setattr(calls.MemberCalls, "reply", obliging)


@bug("answered a call that names another roster", first=10)
def call_for_another_roster_answered(patch):
    """Two things prevent this: the check of the digest, and the digest in the key of the call."""
    refusal = Exchange.refusal
    patch.setattr(Exchange, "refusal", lambda self, asker, _roster: refusal(self, asker, self.roster.digest))
    patch.setattr(Channel, "_info", lambda self, purpose, *parts: box_info(purpose, *parts))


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


# -- reports and receipts -------------------------------------------------------------------------------------------


@bug("was counted 2 times", first=1)
def duplicates_counted(patch):
    take = Collector._take_report

    def forgetful(self, message, sender, now):
        self._intake._receipts.pop(sender, None)
        return take(self, message, sender, now)

    patch.setattr(Collector, "_take_report", forgetful)


@bug("without a receipt for its report", first=52)
def receipt_not_checked(patch):
    patch.setattr(report, "check_receipt", lambda *_, **__: None)


@bug("has a receipt, but the learner has no report of it", first=64)
def learner_forgets_what_it_accepted(patch):
    recall = Collector._recall
    patch.setattr(
        Collector, "_recall", lambda self, event: None if isinstance(event, AcceptedFrom) else recall(self, event)
    )


@bug("was accepted, but it is not in the roster", first=1)
def reports_of_strangers_accepted(patch):
    take = Collector._take_report

    def open_to_all(self, message, sender, now):
        if self.over or not self.rosters or sender in self._signer.cluster_of:
            return take(self, message, sender, now)
        self._signer.ordinals.setdefault(sender, -2)
        content = report.AcceptedReport("stranger", -2, NO_CLUSTER, (0.0, 0.0), 0, sender)
        return self._intake.accept(message, content, sender=sender, cluster=NO_CLUSTER, now=now)

    patch.setattr(Collector, "_take_report", open_to_all)


@bug("sent a second report", first=29)
def report_sealed_again_after_a_restart(patch):
    resume = PoolRule.resume
    patch.setattr(
        PoolRule, "resume", lambda self, past, now: resume(self, dataclasses.replace(past, reported=None), now)
    )


@bug("does not end", first=1)
def the_round_does_not_end(patch):
    patch.setattr(PoolRule, "_on_end", lambda self, now: None)


# -- the agreed pool ------------------------------------------------------------------------------------------------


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


@bug(TWO_POOLS, first=25)
def half_instead_of_a_majority(patch):
    count_votes(patch, lambda signers, roster: 2 * len(set(signers) & roster.member_set) >= len(roster.members))


@bug(TWO_POOLS, first=74)
def repeated_signers_counted(patch):
    count_votes(patch, lambda signers, roster: 2 * sum(map(roster.members.count, signers)) > len(roster.members))


@bug(TWO_POOLS, first=25)
def outsiders_counted(patch):
    count_votes(patch, lambda signers, roster: 2 * len(set(signers)) > len(roster.members))


@bug(TWO_POOLS, first=7)
def endorsements_of_another_pool_counted(patch):
    def is_certificate(endorsements, roster, _bits, *, keys):
        signers = {keys.verify(pool.KIND, one).peer_id for one in endorsements}
        return 2 * len(signers & roster.member_set) > len(roster.members)

    patch.setattr(pool, "is_certificate", is_certificate)


@bug("endorsed two pools", first=1)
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


@bug("endorsed two pools", first=125)
def pool_stored_after_endorsing(patch):
    """Only a crash between the poll and the write shows this."""
    effects = Peer.effects

    def sends_first(self):
        return sorted(effects(self), key=lambda one: isinstance(one, Persist) and isinstance(one.event, TookPool))

    patch.setattr(Peer, "effects", sends_first)


@bug("endorsed two pools", first=33)
def pool_not_stored(patch):
    persist = Peer.persist

    def forgetful(self, event):
        (Peer.observe if isinstance(event, TookPool) else persist)(self, event)

    patch.setattr(Peer, "persist", forgetful)


@bug("endorsed two pools", first=1)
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


@bug("without an answer that it needs", first=22)
def reach_not_checked(patch):
    lenient_about(patch, reach=lambda given: given["pool"])


@bug("pool that is too small", first=40)
def size_of_the_pool_not_checked(patch):
    lenient_about(patch, minimum=lambda _: 1)


@bug("it is not in its pool", first=57)
def own_place_not_checked(patch):
    lenient_about(patch, me=lambda given: given["selected"])


@bug("selected member is not in its pool", first=13)
def selected_member_not_checked(patch):
    lenient_about(patch, selected=lambda given: given["me"])


@bug("without also calling random members", adversary="curious")
def no_stand_ins(patch):
    whom = calls.MemberCalls._whom_to_call
    patch.setattr(
        calls.MemberCalls, "_whom_to_call", lambda self: [] if self._exchange.selected == self._me else whom(self)
    )


@bug("without an answer that it needs", first=31, adversary="curious")
def answers_not_awaited(patch):
    reach_not_checked(patch)


@bug(TWO_POOLS, first=5597, adversary="curious")
def learner_forgets_its_pool(patch):
    recall = Collector._recall
    patch.setattr(Collector, "_recall", lambda self, event: None if isinstance(event, Pooled) else recall(self, event))
