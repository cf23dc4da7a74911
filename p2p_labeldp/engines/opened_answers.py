"""Watches the calls of a seeded round on the virtual network, and opens them and their answers for an audit.

An answer is encrypted twice: for the member that called, and inside that for the learner. No party has both keys, so
no party's events say what an answer to a dummy call holds. An audit on the virtual network has the keys of everybody.

The reply of a correct member depends only on its own state, and never on whether the call is real. It refuses all calls
before it has a roster and after its round has ended, and answers each one at once in between. The audit sees a reply
before the network can lose or delay it, so it can demand exactly this on any network.
"""

import hashlib
from collections import Counter, defaultdict
from typing import cast

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from p2p_labeldp.auditing.dummy_calls import OpenedAnswer, WrongTraffic
from p2p_labeldp.auditing.eavesdropper import Eavesdropper
from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.errors import MalformedMessage, ProtocolError
from p2p_labeldp.events import Accepted, Asked, Committed, Ended, Event, Name
from p2p_labeldp.protocol.messages import NONCE_BYTES, AnyMessage, Call, CallReply, Message, Refusal
from p2p_labeldp.protocol.report import answer_info

OPENED_CALLS = 3
"""So many calls of each peer are opened, and also its real one. Opening all would slow the audit of a large cluster."""
_NOT_READY = Refusal("not_ready", retry=True)


class AnswerReader:
    """Runs one round, checks each call with its reply, and shows the ``eavesdropper`` what is not encrypted."""

    def __init__(self, local: LocalRound, eavesdropper: Eavesdropper, *, opens_all: bool) -> None:
        self._local = local
        self._eavesdropper = eavesdropper
        self._opens_all = opens_all
        self._parties = virtual.cast(local)
        self._numbers = {keys.peer_id: number for number, keys in enumerate(self._parties.rings)}
        self._findings: list[Event] = []
        self._selected: dict[Name, Name] = {}
        self._due_refusal: dict[Name, Refusal | None] = {}  # None while the member must answer
        self._called: dict[Name, list[Name]] = defaultdict(list)
        self._answer_counts: Counter[Name] = Counter()
        self._answer_lengths: set[int] = set()
        self._nonces: set[bytes] = set()

    def play(self) -> list[Event]:
        """Returns the events of the round, followed by the opened answers and by all traffic that was wrong."""
        played = virtual.play(self._local, on_event=self._note_event, taps=[self._note_call], on_reply=self._note_reply)
        if self._local.parameters.adversary == "malicious":  # a curious learner does not watch who is called
            for peer, selected in self._selected.items():
                self._eavesdropper.guess_selection(self._called[peer], selected)
        return [*played.events, *self._findings]

    def _note_event(self, event: Event) -> None:
        peer = event.peer
        match event:
            case Asked():
                self._selected[peer] = event.mate
            case Committed():
                self._due_refusal[peer] = None
            case Ended():
                self._due_refusal[peer] = Refusal("too_late")
            case Accepted() if self._selected.get(peer) != peer and not self._answer_counts[peer]:
                self._findings.append(WrongTraffic(peer=peer, problem="it has reported, but no answer was seen"))

    def _note_call(self, sender: bytes, recipient: bytes, message: AnyMessage) -> AnyMessage:
        if isinstance(message, Call):
            self._called[self._numbers[sender]].append(self._numbers[recipient])
        return message

    def _note_reply(self, peer: int, request: AnyMessage, sender: bytes, reply: Message | None) -> Message | None:
        if isinstance(request, Call):
            try:
                self._check(request, reply, asker=self._numbers[sender], member=peer)
            except ProtocolError as error:
                self._findings.append(WrongTraffic(peer=peer, problem=str(error)))
        return reply

    def _check(self, call: Call, reply: Message | None, *, asker: int, member: int) -> None:
        """Raises ``ProtocolError`` unless a call and its reply are what the protocol prescribes."""
        is_real = self._selected.get(asker) == member
        is_opened = self._opens_all or is_real or self._answer_counts[asker] < OPENED_CALLS
        self._check_nonce(call.nonce, "real call" if is_real else "dummy call")
        if is_opened and self._decrypt(call, call.roster, sender=asker, recipient=member) != bytes([is_real]):
            raise MalformedMessage("the call does not say whether its recipient is selected")

        due_refusal = self._due_refusal.get(member, _NOT_READY)
        if due_refusal is not None and reply == due_refusal:
            return
        if due_refusal is not None or type(reply) is not CallReply:
            raise MalformedMessage("the reply is missing, or does not follow from the member's state")
        self._answer_counts[asker] += 1
        self._answer_lengths.add(len(reply.sealed_label))
        if len(self._answer_lengths) > 1:
            raise MalformedMessage("the answers differ in length")
        self._check_nonce(reply.nonce, "real answer" if is_real else "dummy answer")
        if is_opened:
            label = self._open(reply, call.roster, asker=asker, member=member)
            self._findings.append(OpenedAnswer(peer=member, asker=asker, label=label))
            self._eavesdropper.note_nonce(reply.nonce, f"answer with the label {label}")

    def _check_nonce(self, nonce: bytes, kind: str) -> None:
        if len(nonce) != NONCE_BYTES or nonce in self._nonces:
            raise MalformedMessage("a nonce is repeated, or has the wrong length")
        self._nonces.add(nonce)
        self._eavesdropper.note_nonce(nonce, kind)

    def _open(self, reply: CallReply, roster: bytes, *, asker: int, member: int) -> int:
        parties = self._parties
        sealed_label = self._decrypt(reply, roster, sender=member, recipient=asker)
        info = answer_info(parties.opened.round_id, roster, parties.rings[asker].peer_id)
        return int.from_bytes(parties.round_keys.open(sealed_label, info=info))

    def _decrypt(self, message: Call | CallReply, roster: bytes, *, sender: int, recipient: int) -> bytes:
        """Decrypts with the key that only the two members should have.

        This repeats the peers' channel on purpose. If that code did not encrypt, or used a key that the learner knows,
        it would still open its own messages.
        """
        own = cast(MemberKeys, self._parties.rings[sender])
        other = self._parties.rings[recipient]
        purpose, content = ("call", message.wanted) if isinstance(message, Call) else ("answer", message.sealed_label)
        info = box_info(purpose, self._parties.opened.round_id, roster, own.peer_id, other.peer_id, message.nonce)
        key = hashlib.shake_256(own.shared(other.sealing_public) + info).digest(32)
        try:
            return ChaCha20Poly1305(key).decrypt(bytes(12), content, None)
        except InvalidTag as error:
            raise MalformedMessage(f"the {purpose} is not encrypted for its recipient alone") from error
