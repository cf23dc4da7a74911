"""Encrypts calls and their replies between two members.

TLS is optional, and a learner that can block a message can also read it. It would see which call wants a label, and it
has the key of the box in the reply. So both are encrypted with a secret that only the two members know: that of X25519
for the keys in their peer records. Each message has a key of its own, which derives from that secret, the purpose, the
round, the roster, the ids of sender and recipient, and 16 random bytes.
"""

import os

from p2p_labeldp.crypto import pair_masks
from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol.messages import NONCE_BYTES, Call, CallReply
from p2p_labeldp.protocol.roster import OpenedRoster


class Channel:
    """The private channel from the owner of ``keys`` to the member with the id ``other`` and the key ``public``.

    The constructor, and the methods that open a message, raise ``ProtocolError`` for an invalid key or message.
    """

    __slots__ = ("_me", "_other", "_roster", "_secret")

    def __init__(self, *, keys: MemberKeys, roster: OpenedRoster, other: bytes, public: bytes) -> None:
        self._secret = keys.shared(public)
        self._roster, self._me, self._other = roster, keys.peer_id, other

    def call(self, *, wanted: bool) -> Call:
        """Returns a call, which says only to the other member whether its label is ``wanted``."""
        return Call(self._roster.digest, *self._encrypt("call", bytes([wanted])))

    def open_call(self, call: Call) -> bool:
        """Returns whether the other member wants this peer's label."""
        [wanted] = self._decrypt("call", call.nonce, call.wanted)
        if wanted > 1:
            raise MalformedMessage("a call must say 0 or 1")
        return bool(wanted)

    def reply(self, box: bytes) -> CallReply:
        """Returns the reply with a box that is sealed for the learner."""
        return CallReply(*self._encrypt("answer", box))

    def open_reply(self, reply: CallReply) -> bytes:
        """Returns the box of the other member."""
        return self._decrypt("answer", reply.nonce, reply.box)

    def _encrypt(self, purpose: str, content: bytes) -> tuple[bytes, bytes]:
        nonce = os.urandom(NONCE_BYTES)  # also in a seeded run: after a restart, a seed would repeat a key
        return nonce, pair_masks.encrypt(self._secret, content, info=self._info(purpose, self._me, self._other, nonce))

    def _decrypt(self, purpose: str, nonce: bytes, data: bytes) -> bytes:
        return pair_masks.decrypt(self._secret, data, info=self._info(purpose, self._other, self._me, nonce))

    def _info(self, purpose: str, sender: bytes, recipient: bytes, nonce: bytes) -> bytes:
        return box_info(purpose, self._roster.roster.round_id, self._roster.digest, sender, recipient, nonce)
