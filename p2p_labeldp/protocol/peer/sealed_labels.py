"""Seals a flipped label for the learner, and checks the sealed label that another member has sent.

The functions keep no state. Those that get a label or the content of a call are written in constant-time style, for
the reasons that ``resampling`` gives: a label is an array of one byte, and no branch depends on either secret.
"""

import numpy as np
import numpy.typing as npt

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol.report import answer_info
from p2p_labeldp.protocol.roster import OpenedRoster


def seal_label(
    label: npt.NDArray[np.uint8], asker: bytes, *, roster: OpenedRoster, keys: KeyRing, round_key: bytes
) -> bytes:
    """Seals an array of one byte for the learner, bound to the member that asked. Only the cipher reads the byte."""
    info = answer_info(roster.round_id, roster.digest, asker)
    return keys.seal(round_key, bytearray(label.data), info=info)


def label_for_call(flipped: npt.NDArray[np.uint8], wanted: bytes) -> npt.NDArray[np.uint8]:
    """Returns the label to seal in answer to a call: the ``flipped`` one for a real call, and 0 for a dummy.

    ``wanted`` is the decrypted byte of the call, of which only the lowest bit counts. Refusing other values would need
    a branch on it.
    """
    return (np.frombuffer(wanted, np.uint8) & 1) * flipped


def check_length(sealed_label: bytes, length: int) -> None:
    """Raises ``MalformedMessage`` unless a member's sealed label has the ``length`` of the peer's own.

    Any other length would mark the report that holds it. Check the answers to dummy calls too, because the reachable
    set must not show which call was real.
    """
    if len(sealed_label) != length:
        raise MalformedMessage(f"its sealed label has {len(sealed_label)} bytes instead of {length}")
