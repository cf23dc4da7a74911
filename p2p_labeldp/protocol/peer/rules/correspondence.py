"""The relayed messages (*letters*) of one peer: calls and answers that travel with its polls.

``protocol.letters`` explains relaying. A relayed message is handled by the same code as a call or a reply that came
directly (``calls``). It has no signature, but it decrypts only if the member that the learner names has written it for
this peer, this purpose and this roster. An invalid call gets no answer. The sender of an invalid answer does not count
as reached, until the peer starts again.

The learner sees every relayed message, and decides when each arrives. So nothing here may depend on the selection:
which messages a poll carries depends only on which ones have arrived, and which of those were valid.

This module stores nothing. After a restart, the learner delivers the answers again that the peer's stored reachable set
lacks.
"""

from functools import cached_property

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.protocol import letters
from p2p_labeldp.protocol.messages import NONCE_BYTES, Call, CallReply, GetPool, Mail, Post
from p2p_labeldp.protocol.peer.rules.calls import MemberCalls
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.runtime.outbox import Outbox


class RelayedCalls(MemberCalls):
    """Sends only the calls that are not relayed. ``Correspondence`` asks it for the others, and brings the answers."""

    @cached_property
    def by_letter(self) -> frozenset[bytes]:
        """The members whose calls are relayed, because they or this peer were outbound-only at the start."""
        return frozenset(filter(self._context.needs_relay_to, self._roster.members))

    @cached_property
    def _places_by_letter(self) -> int:
        return sum(1 << self._roster.places[member] for member in self.by_letter)

    @property
    def awaits_direct_replies(self) -> bool:
        """Whether a member that is called directly has not answered, so that the peer retries its call."""
        return not self.has_begun or bool(self._unanswered & ~self._places_by_letter)

    def _to_send_to(self, called: list[bytes]) -> list[bytes]:
        return [member for member in called if member not in self.by_letter]


class Correspondence:
    """Adds a peer's relayed messages to its polls, and passes those of the replies to ``calls``. It has no alarm."""

    def __init__(self, out: Outbox, calls: RelayedCalls, roster: OpenedRoster) -> None:
        self._out = out
        self._calls = calls
        self._roster = roster
        self._unposted_calls = b""
        self._unposted_answers = b""  # to the calls of the last reply; the learner repeats a call until it has one
        self._answers: dict[int, bytes] = {}  # by the caller's place, so that a repeated call causes no work
        self._rejected_places: set[int] = set()  # places whose answer was rejected
        self._saw_malformed = False

    def begin(self) -> None:
        """Writes the calls. The selection must be stored by now, so that no later call can differ from these."""
        letter_by_place = {}
        for member in self._calls.by_letter:
            call = self._calls.make_call(member)
            if call is not None:
                letter_by_place[self._roster.places[member]] = call.nonce + call.wanted
        self._unposted_calls = letters.pack(letter_by_place)

    @property
    def has_answers_to_post(self) -> bool:
        return bool(self._unposted_answers)

    def attach_letters(self, poll: GetPool) -> GetPool:
        """Returns the poll with this peer's messages to relay, unless it reaches all members directly."""
        if not self._calls.by_letter:
            return poll
        return Post(poll.roster, poll.reach, poll.endorsement, self._unposted_calls, self._unposted_answers)

    def take(self, mail: Mail, now: float, *, calling: bool) -> None:
        """Answers the calls of a reply. It takes the answers only while the peer is ``calling``: until its pool."""
        size = len(self._roster.members)
        try:
            calls = letters.unpack(mail.calls, size, longest=letters.CALL_BYTES)
            answers = letters.unpack(mail.answers, size)
        except ProtocolError as exc:
            if not self._saw_malformed:  # said once, because every later poll can get the same reply
                self._out.reject(f"Mail: {cause(exc)}", now)
            self._saw_malformed = True
            return
        if mail.has_calls:
            self._unposted_calls = b""
        own_answers = {place: self._answer_call(place, letter, now) for place, letter in calls.items()}
        self._unposted_answers = letters.pack({place: answer for place, answer in own_answers.items() if answer})
        if calling:
            for place, letter in answers.items():
                self._take_answer(place, letter, now)

    def _answer_call(self, place: int, letter: bytes, now: float) -> bytes | None:
        member = self._roster.members[place]
        if place not in self._answers and member in self._calls.by_letter:
            call = Call(self._roster.digest, letter[:NONCE_BYTES], letter[NONCE_BYTES:])
            reply = self._calls.reply(call, member, now)
            if isinstance(reply, CallReply):
                self._answers[place] = reply.nonce + reply.sealed_label
        return self._answers.get(place)

    def _take_answer(self, place: int, letter: bytes, now: float) -> None:
        member = self._roster.members[place]
        if member not in self._calls.by_letter or place in self._rejected_places:
            return
        reply = CallReply(letter[:NONCE_BYTES], letter[NONCE_BYTES:])
        if not self._calls.take_answer(member, reply, now):
            self._rejected_places.add(place)  # its slot keeps this message, so every later reply has it too

    def erase(self) -> None:
        """Forgets the relayed messages, because the peer has its outcome."""
        self._unposted_calls = b""
        self._unposted_answers = b""
        self._answers.clear()
