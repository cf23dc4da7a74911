"""What Byzantine peers and learners do in a simulated round, in addition to taking part in it.

A Byzantine party changes its replies, sends additional messages, or both. It may know all rosters and all messages of
others, but it can sign only with its own key.

    equivocates     signs conflicting records, and sends them to different members; lies about whom it has reached
    stale           uses rosters that are not the round's
    garbage         replies with messages of the wrong kind or with random bytes
    floods          sends hundreds of label requests and gossip messages
    silent          never replies to some of the other parties
    double_asks     sends many label requests, some too early or too late
    double_reports  sends more reports, with other features and labels
    replays         sends messages of another round, and messages that others sent in this round
    stranger        requests labels and reports, although it is in no roster

A malicious learner signs wrong receipts (``false_receipts``), halves the flip probability in its rosters
(``weak_roster``), or leaves a member out of them (``short_roster``). The module ``splitting`` has its other attacks.
"""

import random
from collections.abc import Callable
from functools import partial
from typing import Protocol, cast

import msgspec

from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.engines.virtual import Cast
from p2p_labeldp.protocol import pool, report
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.messages import (
    DIGEST_BYTES,
    NONCE_BYTES,
    STATE_BYTES,
    TOPIC,
    AnyMessage,
    Call,
    CallReply,
    Digest,
    Done,
    GetPool,
    GetRoster,
    Message,
    Offer,
    Push,
    Receipt,
    Refusal,
    Report,
    RosterReply,
)
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.runtime.virtual.faults import LEARNER, STRANGER, Lie
from p2p_labeldp.runtime.virtual.network import Tamper, VirtualNetwork

OF_PEERS = ("equivocates", "stale", "garbage", "floods", "silent", "double_asks", "double_reports", "replays")
OF_STRANGERS = ("stranger",)
OF_THE_LEARNER = ("false_receipts", "weak_roster", "short_roster")
FLOOD = 200


class VisibleRound(Protocol):
    """The parts of a simulated round that a Byzantine party can see and use."""

    study: LocalRound
    cast: Cast
    network: VirtualNetwork
    overheard: list[tuple[bytes, AnyMessage]]

    @property
    def collector(self) -> Collector:
        """The state machine of the learner."""

    def set_clock(self, peer: int, ahead: float) -> None:
        """Makes the learner tell a peer a time that is ``ahead`` by some seconds, whenever the peer starts."""

    def restart(self, peer: int, *, away: float, erase: bool = False) -> None:
        """Crashes a running peer, and starts it again after ``away`` seconds. With ``erase`` it loses its state."""


def arrange(play: VisibleRound, lie: Lie, rng: random.Random) -> None:
    """Prepares the misbehaviour of one party before the round starts."""
    if lie.party == LEARNER:
        change_replies(play, play.cast.learner.peer_id, partial(_LEARNER[lie.how], play))
        return
    malicious = _MaliciousPeer(play, lie.party, rng)
    getattr(malicious, lie.how)()


def change_replies(run: VisibleRound, party: bytes, tamper: Tamper) -> None:
    """Lets ``tamper`` change the replies of a party, after any earlier changes."""
    before = run.network.tampers.get(party)

    def both(message: AnyMessage, sender: bytes, reply: Message | None) -> Message | None:
        return tamper(message, sender, reply if before is None else before(message, sender, reply))

    run.network.tampers[party] = both


class _MaliciousPeer:
    def __init__(self, run: VisibleRound, party: int, rng: random.Random) -> None:
        self.run = run
        self.rng = rng
        self.keys = run.cast.stranger if party == STRANGER else run.cast.rings[party]
        self.party = party
        self.ends = run.cast.opened.manifest.deadlines
        self.round_id = run.cast.opened.round_id
        # When false polls and reports can have an effect. A pool can be fixed at any time.
        self.polling = (0.5, self.ends.closing)
        self.reporting = (0.5, self.ends.report)

    def _schedule(self, count: int, start: float, end: float, action: Callable[[], None]) -> None:
        for _ in range(count):
            self.run.network.at(self.rng.uniform(start, end), action)

    def _random_peer(self) -> bytes:
        return self.rng.choice(self.run.cast.rings).peer_id

    def _send(self, to: bytes, message: AnyMessage) -> None:
        self.run.network.inject(self.keys.peer_id, to, message)

    def _roster(self) -> OpenedRoster | None:
        """Returns this peer's roster, or another roster if none lists this peer; None if there are no rosters yet."""
        signed = [rosters.reopen(roster.envelope, keys=self.keys) for roster in self.run.collector.rosters.values()]
        mine = [roster for roster in signed if self.keys.peer_id in roster.members]
        return next(iter(mine or signed), None)

    def _call(self, *, digest: bytes | None = None) -> None:
        """Sends a member a call that it can decrypt. The call names the roster ``digest``, by default the true one."""
        roster = self._roster()
        if roster is None:
            return
        member = self.rng.choice(roster.members)
        call = self._channel(roster, member).call(wanted=True)
        self._send(member, msgspec.structs.replace(call, roster=digest or roster.digest))

    def _false_answer(self, caller: bytes, true: Message | None) -> Message | None:
        """Returns an answer that the caller can decrypt. Its sealed label is random, mostly of the right length."""
        roster = self._roster()
        if roster is None or not isinstance(true, CallReply):
            return true
        channel = self._channel(roster, caller)
        length = len(true.sealed_label) - len(channel.reply(b"").sealed_label)
        return channel.reply(self.rng.randbytes(self.rng.choice((length, length, length - 1))))

    def _channel(self, roster: OpenedRoster, peer: bytes) -> Channel:
        public = next(ring.sealing_public for ring in self.run.cast.rings if ring.peer_id == peer)
        return Channel(keys=cast(MemberKeys, self.keys), roster=roster, other=peer, public=public)

    def _report(self, *, round_id: bytes | None = None) -> None:
        roster = self._roster()
        if roster is None:
            return
        round_id = round_id or self.round_id
        manifest = self.run.cast.opened.manifest
        label = bytes([self.rng.randrange(2)])
        info = report.answer_info(round_id, roster.digest, self.keys.peer_id)
        answer = self.keys.seal(manifest.round_key, label, info=info)
        features = (self.rng.random(),) * self.run.cast.opened.clustering.dimension
        sealed = self.keys.seal(
            manifest.round_key,
            msgspec.msgpack.encode(report.ReportContent(features, answer)),
            info=report.report_info(round_id, roster.digest, self.keys.peer_id),
        )
        self._send(self.run.cast.learner.peer_id, Report(round_id, roster.digest, sealed))

    def _record(self) -> bytes:
        record = PeerRecord(
            round_id=self.round_id,
            cluster=self.rng.randrange(self.run.cast.opened.clustering.count),
            host=f"lie-{self.rng.randrange(3)}",
            port=1,
            sealing_key=self.keys.sealing_public,
            sequence=self.rng.choice((7, 7, 8)),
            expires=self.ends.report,
            ordinal=max(self.party, 0),
        )
        return sign_record(record, self.keys)

    def _poll(self, *, digest: bytes | None = None) -> None:
        """Sends a poll with a false claim about who has answered, and perhaps with a vote for a made-up pool."""
        roster = self._roster()
        if roster is None:
            return
        size = len(roster.members)
        reach = pool.bitmap(self.rng.choice((0, pool.everyone(size), self.rng.getrandbits(size))), size)
        vote = self.rng.choice((b"", pool.endorse(self.rng.randbytes(32), reach, keys=self.keys)))
        self._send(self.run.cast.learner.peer_id, GetPool(digest or roster.digest, reach, vote))

    # -- kinds of misbehaviour -------------------------------------------------------------------------------------

    def equivocates(self) -> None:
        def push_record() -> None:
            self._send(self._random_peer(), Push(self.round_id, TOPIC, (self._record(),)))

        self._schedule(6, 0.5, self.ends.exchange, push_record)
        self._schedule(6, *self.polling, self._poll)

    def stale(self) -> None:
        def other(message: AnyMessage, _sender: bytes, reply: Message | None) -> Message | None:
            return RosterReply(self.rng.randbytes(80)) if isinstance(message, GetRoster) else reply

        change_replies(self.run, self.keys.peer_id, other)
        self._schedule(6, self.ends.join, self.ends.closing, lambda: self._call(digest=self.rng.randbytes(32)))
        self._schedule(6, *self.polling, lambda: self._poll(digest=self.rng.randbytes(32)))

    def garbage(self) -> None:
        def nonsense(message: AnyMessage, sender: bytes, reply: Message | None) -> Message | None:
            bytes_ = self.rng.randbytes(self.rng.randrange(200))
            unasked = CallReply(bytes(NONCE_BYTES), bytes_)
            answer = self._false_answer(sender, reply) if isinstance(message, Call) else unasked
            return self.rng.choice(
                (reply, reply, Done(), answer, Offer((bytes_,), bytes_), Receipt(bytes_), Refusal("no"))
            )

        change_replies(self.run, self.keys.peer_id, nonsense)

        def send_garbage() -> None:
            noise = self.rng.randbytes(self.rng.randrange(1, 200))
            digest = Digest(self.round_id[:8], TOPIC, self.rng.randrange(4), noise, (noise,))
            push = Push(self.round_id, TOPIC, (noise,))
            self._send(self._random_peer(), self.rng.choice((digest, push, Receipt(noise))))

        self._schedule(20, 0.5, self.ends.report, send_garbage)

    def floods(self) -> None:
        def push_nothing() -> None:
            self._send(self._random_peer(), Push(self.round_id, TOPIC, ()))

        self._schedule(FLOOD, 0.5, self.ends.report, self._call)
        self._schedule(FLOOD // 4, 0.5, self.ends.report, push_nothing)

    def silent(self) -> None:
        others = [self.run.cast.learner.peer_id, *(ring.peer_id for ring in self.run.cast.rings)]
        ignored = {peer_id for peer_id in others if self.rng.random() < 0.5}
        change_replies(self.run, self.keys.peer_id, lambda _, sender, reply: None if sender in ignored else reply)

    def double_asks(self) -> None:
        self._schedule(30, self.ends.join, self.ends.closing, self._call)

    def double_reports(self) -> None:
        self._schedule(8, *self.reporting, self._report)

    def replays(self) -> None:
        old = self.rng.randbytes(32)
        self._schedule(8, self.ends.join, self.ends.closing, lambda: self._call(digest=old))
        self._schedule(4, self.ends.closing, self.ends.report, lambda: self._report(round_id=old))

        def replay() -> None:
            if self.run.overheard:
                to, message = self.rng.choice(self.run.overheard)
                self._send(to, message)

        self._schedule(40, self.ends.join, self.ends.report, replay)

    def stranger(self) -> None:
        self._schedule(10, self.ends.join, self.ends.exchange, self._call)
        self._schedule(4, self.ends.closing, self.ends.report, self._report)


def _false_receipts(run: VisibleRound, message: AnyMessage, sender: bytes, reply: Message | None) -> Message | None:
    """Replies to a report with a valid receipt for another report."""
    if not isinstance(message, Report):
        return reply
    other = msgspec.structs.replace(message, sealed=message.sealed + b"\0")
    return Receipt(report.sign_receipt(other, sender, keys=run.cast.learner_keys))


def _alter_roster_reply(run: VisibleRound, reply: Message | None, **changes: object) -> Message | None:
    if not isinstance(reply, RosterReply):
        return reply
    roster = rosters.reopen(reply.roster, keys=run.cast.learner_keys).roster
    changed = msgspec.structs.replace(roster, **changes)
    return RosterReply(run.cast.learner_keys.sign(rosters.KIND, msgspec.msgpack.encode(changed)), reply.proofs)


def _weak_roster(run: VisibleRound, _message: AnyMessage, _sender: bytes, reply: Message | None) -> Message | None:
    fixed = run.study.terms.flip_probability
    if fixed is None:  # masked counts
        return _alter_roster_reply(run, reply, holding_minimum=1)
    return _alter_roster_reply(run, reply, flip_probability=fixed / 2)


def _short_roster(run: VisibleRound, _message: AnyMessage, _sender: bytes, reply: Message | None) -> Message | None:
    if not isinstance(reply, RosterReply):
        return reply
    whole = rosters.reopen(reply.roster, keys=run.cast.learner_keys).roster
    members = whole.members[DIGEST_BYTES:]
    states = whole.states[STATE_BYTES:]
    size = max(len(members) // DIGEST_BYTES, 2)  # there is no plan for one member; the plan for two is used instead
    plan = rosters.plan_for(size, run.study.terms)
    return _alter_roster_reply(
        run, reply, members=members, states=states, delta=plan.delta, holding_minimum=plan.holding_minimum
    )


_LEARNER = {"false_receipts": _false_receipts, "weak_roster": _weak_roster, "short_roster": _short_roster}
