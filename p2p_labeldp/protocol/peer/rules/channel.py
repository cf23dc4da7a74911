"""Encrypts the calls between two members, and their replies, so that the learner cannot read them on the network.

A sealed label is already encrypted, but it is encrypted *for the learner*. If the learner copied peer C's reply to A
from the network, it could open the label and would know that it is C's. From A's call it could also read whether the
request is real or a dummy. TLS does not solve this, because it is optional. So calls and replies have a second,
end-to-end layer of encryption, which only the two members can remove:

    A    call = channel_to_c.call(wanted=selection_byte)
    C    wanted = channel_to_a.open_call(call)
    C    reply = channel_to_a.reply(sealed_label)
    A    sealed_label = channel_to_c.open_reply(reply)

No handshake is needed. Each member's signed peer record has an X25519 key, so any two members can compute a secret that
only they know. Each message is encrypted with a key of its own. That key derives from the secret, the purpose (call or
answer), the round, the roster, the ids of sender and recipient, and 16 random bytes. A message that is replayed in
another round, to another member or in the other direction therefore cannot be decrypted.
"""

import os
from typing import Protocol

from p2p_labeldp.crypto import pair_masks
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.protocol.messages import NONCE_BYTES, Call, CallReply
from p2p_labeldp.protocol.roster import OpenedRoster


class ChannelKeys(Protocol):
    """What a channel needs of its owner's keys. ``MemberKeys`` explains the names."""

    @property
    def peer_id(self) -> bytes: ...
    @property
    def sealing_public(self) -> bytes: ...
    def shared(self, public: bytes) -> bytes: ...


class PrivateChannel:
    """The private channel from the owner of ``keys`` to the party with the id ``other`` and the key ``public``.

    ``roster`` is the digest that their calls name. The constructor and ``decrypt`` raise ``ProtocolError`` for an
    invalid key or message.
    """

    __slots__ = ("_digest", "_me", "_other", "_round_id", "_secret")

    def __init__(self, keys: ChannelKeys, other: bytes, public: bytes, *, round_id: bytes, roster: bytes) -> None:
        self._secret = keys.shared(public)
        self._round_id = round_id
        self._digest = roster
        self._me = keys.peer_id
        self._other = other

    def encrypt(self, purpose: str, content: bytes | bytearray) -> tuple[bytes, bytes]:
        """Returns a new nonce, and the content encrypted for the other party."""
        nonce = os.urandom(NONCE_BYTES)  # also in a seeded run: after a restart, a seed would repeat a key
        info = self._info(purpose, self._me, self._other, nonce)
        return nonce, pair_masks.encrypt(self._secret, content, info=info)

    def decrypt(self, purpose: str, nonce: bytes, data: bytes) -> bytes:
        """Returns what the other party has encrypted for this purpose."""
        info = self._info(purpose, self._other, self._me, nonce)
        return pair_masks.decrypt(self._secret, data, info=info)

    def _info(self, purpose: str, sender: bytes, recipient: bytes, nonce: bytes) -> bytes:
        return box_info(purpose, self._round_id, self._digest, sender, recipient, nonce)


class Channel(PrivateChannel):
    """The calls between two members of a roster, and their replies."""

    __slots__ = ()

    def __init__(self, *, keys: ChannelKeys, roster: OpenedRoster, other: bytes, public: bytes) -> None:
        super().__init__(keys, other, public, round_id=roster.round_id, roster=roster.digest)

    def call(self, *, wanted: bool | bytearray) -> Call:
        """Returns a call, which says only to the other member whether it is real (``wanted``) or a dummy.

        A peer gives the byte of ``Exchange.selection_byte_for``, so that the running time of this method cannot depend
        on it.
        """
        content = bytes([wanted]) if isinstance(wanted, bool) else wanted
        nonce, ciphertext = self.encrypt("call", content)
        return Call(self._digest, nonce, ciphertext)

    def open_call(self, call: Call) -> bytes:
        """Returns the byte that says whether the request is real or a dummy, without branching on it."""
        return self.decrypt("call", call.nonce, call.wanted)

    def reply(self, sealed_label: bytes) -> CallReply:
        """Returns the reply with a label that is sealed for the learner."""
        nonce, ciphertext = self.encrypt("answer", sealed_label)
        return CallReply(nonce, ciphertext)

    def open_reply(self, reply: CallReply) -> bytes:
        """Returns the sealed label of the other member."""
        return self.decrypt("answer", reply.nonce, reply.sealed_label)
