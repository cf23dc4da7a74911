"""Opens the answers to all calls of a seeded round on the virtual network, for an audit.

An answer is encrypted twice: for the member that called, and inside that for the learner. No party has both keys, so
no party's events say what an answer to a dummy call holds. An audit on the virtual network has the keys of everybody.
"""

from contextlib import suppress
from typing import cast

from p2p_labeldp.auditing.dummy_calls import OpenedAnswer
from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.protocol.messages import AnyMessage, Call, CallReply
from p2p_labeldp.protocol.peer.channel import PrivateChannel
from p2p_labeldp.protocol.report import answer_info


class AnswerReader:
    """Reads the messages of a round on their way, and collects the ``answers``."""

    def __init__(self, local: LocalRound) -> None:
        self.answers: list[OpenedAnswer] = []
        self._parties = virtual.cast(local)
        self._numbers = {keys.peer_id: number for number, keys in enumerate(self._parties.rings)}
        self._roster_of: dict[bytes, bytes] = {}  # its digest, by the id of a peer that has called

    def tap(self, sender: bytes, recipient: bytes, message: AnyMessage) -> AnyMessage:
        """Notes a message, and lets it pass unchanged."""
        if isinstance(message, Call):
            self._roster_of[sender] = message.roster
        elif isinstance(message, CallReply):
            with suppress(ProtocolError):  # what cannot be opened reveals no label
                self.answers.append(self._open(message, member=sender, asker=recipient))
        return message

    def _open(self, reply: CallReply, *, member: bytes, asker: bytes) -> OpenedAnswer:
        parties = self._parties
        round_id = parties.opened.round_id
        roster = self._roster_of[asker]
        asker_keys = cast(MemberKeys, parties.rings[self._numbers[asker]])
        member_keys = parties.rings[self._numbers[member]]
        channel = PrivateChannel(asker_keys, member, member_keys.sealing_public, round_id=round_id, roster=roster)
        sealed_label = channel.decrypt("answer", reply.nonce, reply.sealed_label)
        content = parties.round_keys.open(sealed_label, info=answer_info(round_id, roster, asker))
        return OpenedAnswer(peer=self._numbers[member], asker=self._numbers[asker], label=int.from_bytes(content))
