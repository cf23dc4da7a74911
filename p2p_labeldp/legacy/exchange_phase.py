"""Exchange phase under the rule of 0.2.0: a peer answers label requests, requests one, and signs a ready record."""

from p2p_labeldp.legacy.closing_gossip import ClosingGossip
from p2p_labeldp.legacy.label_requests import requests_of
from p2p_labeldp.legacy.part import part_of
from p2p_labeldp.legacy.probes import Calls
from p2p_labeldp.legacy.unused_methods import SLOWEST_AGAIN
from p2p_labeldp.protocol.messages import Answer, Ask, Done, Message, Probe, Refusal
from p2p_labeldp.protocol.peer.joining.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.phase import Alarm, PeerState, Transition
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.protocol.stored_events import AnsweredWith, ReadyWith, SealedFor

ASK_SHARES = 0.5, 0.75  # part of the exchange phase in which peers send their first request; all have a roster by then
CLOSING_TIMES = 0.8  # time for gossip about ready records, in multiples of the exchange phase of a timetable


class ExchangePhase:
    """Sends and repeats a peer's label request and probes, and answers those of others until the exchange deadline."""

    def __init__(self, *, peer: Participant, gossip: ClosingGossip, joining: JoinPhase) -> None:
        self._peer = peer
        self._gossip = gossip
        self._joining = joining
        self._calls = Calls(peer)

    @property
    def last_quarter(self) -> float:
        """Time by which all members have sent their first label request. Later requests are retries."""
        return self._peer.deadlines.exchange - self._peer.retry_timeout

    @property
    def last_return(self) -> float:
        """Latest time at which a peer can restart and still answer every member.

        A member that waits for a lost answer has to repeat its request before the exchange ends.
        """
        return self._peer.deadlines.exchange - self._peer.retry_timeout - SLOWEST_AGAIN * self._peer.repeat_seconds

    def begin(self, now: float) -> None:
        """Called when a roster or timetable is accepted. Draws the time of the probes and the label request.

        A timetable is signed when all members have their rosters. So with a timetable, requests can start at once.
        """
        peer = self._peer
        join, span = peer.deadlines.join, peer.deadlines.exchange - peer.deadlines.join
        first, last = (join + share * span for share in ASK_SHARES)
        if peer.timetable:  # early, because the phase ends sooner for members whose clock is ahead
            first, last = now, min(self.last_quarter, now + peer.retry_timeout)
        peer.set_alarm(Alarm.FIRST_ASK, max(now, first + (last - first) * peer.rng.random()))

    def on_first_ask(self, now: float) -> None:
        """Sends the label request and the probes."""
        self._calls.begin(now)

    def on_ask(self, now: float) -> None:
        """Repeats the calls that have no final reply."""
        self._calls.on_probe(now)

    on_probe = on_ask  # its name in version 0.1.0

    def _refusal(self, message: Ask | Probe, sender: bytes) -> Refusal | None:
        """Returns why this peer does not answer a label request of ``sender`` now, or None if it does."""
        peer = self._peer
        if message.round_id != peer.opened.round_id:
            return Refusal("another_round")
        if peer.state in (PeerState.JOINING, PeerState.COMMITTING):
            return Refusal("not_ready", retry=True)
        if peer.state is not PeerState.EXCHANGING:
            return Refusal("too_late")
        return part_of(peer).exchange.refusal(sender, message.roster)

    def reply(self, message: Ask | Probe, sender: bytes, now: float) -> Message:
        """Answers a label request, confirms a probe, or refuses either.

        An answer is sealed and stored for both, so a probe is confirmed exactly when a request would be answered.
        """
        refusal = self._refusal(message, sender)
        if refusal is not None:
            return refusal
        peer, exchange = self._peer, part_of(self._peer).exchange
        peer.spend(now)
        if isinstance(message, Probe):
            if (sealed := requests_of(exchange).prepare(sender)) is not None:
                peer.persist(SealedFor(peer=peer.name, at=now, asker_id=sender, box=sealed))
            return Done()
        first = not requests_of(exchange).has_answered(sender)
        answer = requests_of(exchange).answer(sender, message)
        if first and isinstance(answer, Answer):
            asker, given = peer.context.name_of(sender), answer.box
            peer.persist(
                AnsweredWith(peer=peer.name, at=now, asker=asker, asker_id=sender, ask_id=message.ask_id, box=given)
            )
        return answer

    def reply_to_probe(self, message: Probe, sender: bytes) -> Message:
        """Returns the reply that ``reply`` would give to a probe, without its effects."""
        return self._refusal(message, sender) or Done()

    def on_last_quarter(self, now: float) -> None:
        """Detects a suspended process. The timer is due when all members have sent their first label request.

        If it fires only after the exchange deadline, the peer may have missed requests, so it signs no ready record. A
        delay that ends before the deadline does no harm: waiting requests are answered now, and others are repeated.
        """
        if now > self._peer.deadlines.exchange:
            part_of(self._peer).able_to_answer_all = False

    def on_deadline(self, now: float) -> None:
        """Ends the exchange. If the peer could answer all requests, it signs a ready record."""
        peer = self._peer
        if peer.state is PeerState.COMMITTING:
            self._joining.on_no_roster(now)
            return
        peer.phase.go(Transition.EXCHANGE_DEADLINE)
        peer.clear_alarm(Alarm.FIRST_ASK)
        self._calls.end(min(now, peer.deadlines.exchange))
        exchange = part_of(peer).exchange
        requests_of(exchange).deadline()
        # Spend the label even if no member requested it. Otherwise, joining the next round would reveal that.
        peer.spend(now)
        if part_of(peer).able_to_answer_all and self._calls.passed:
            silent = tuple(part_of(peer).silent)
            peer.persist(ReadyWith(peer=peer.name, at=now, holding=requests_of(exchange).holding, silent=silent))
            part_of(peer).closing.declare(holding=requests_of(exchange).holding)
        self._spread_ready_records(now)

    def _spread_ready_records(self, now: float) -> None:
        d = self._peer.deadlines
        within = max(d.closing - now, 0.0)
        if self._peer.timetable:
            within = min(within, CLOSING_TIMES * (d.exchange - d.join))
        self._gossip.full_pace(now, within=within)

    def resume_closing(self, *, holding: bool, now: float) -> None:
        """Restores the closing phase after a restart, with the same ready record."""
        peer = self._peer
        peer.phase.go(Transition.EXCHANGE_DEADLINE)
        peer.clear_alarm(Alarm.EXCHANGE)
        self._calls.draw()
        requests_of(part_of(peer).exchange).deadline()
        part_of(peer).closing.declare(holding=holding)
        self._spread_ready_records(now)
