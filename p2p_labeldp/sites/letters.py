"""Letters: messages between sites, signed, padded and sealed. Direct and relayed letters have one format.

A request is sealed for the key in the recipient's application. It names a new key for its reply, which the sender drops
afterwards. So a recorded reply, which can have a sealed label in it, cannot be opened with keys that are stolen later.
"""

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.protocol.messages import Hash
from p2p_labeldp.sites import messages
from p2p_labeldp.sites.messages import Record, Time

BLOCK_BYTES = 2048  # the label requests, probes and replies of an earlier invitation all have one block


class Letter(Record, frozen=True):
    """A message between sites. A request has the recipient's id in ``to``, and a one-time key for the reply.

    In a reply, ``to`` and ``reply_key`` are both the request's ``reply_key``.
    """

    to: Hash
    reply_key: Hash
    at: Time
    body: bytes


def seal(letter: Letter, *, keys: Keys, public: bytes, study: bytes) -> bytes:
    """Signs a letter with ``keys``, and encrypts it for the key ``public``, bound to the study's digest."""
    signed = messages.sign(letter, keys) + b"\x80"  # marks the end, as in ISO/IEC 7816-4
    return keys.seal(public, signed + bytes(-len(signed) % BLOCK_BYTES), info=box_info("letter", study))


def unseal(sealed: bytes, *, keys: Keys, study: bytes) -> tuple[bytes, Letter]:
    """Returns the sender's id and the letter, or raises ``RemoteProtocolError``."""
    return messages.verify(keys.open(sealed, info=box_info("letter", study)).rstrip(b"\0")[:-1], Letter)
