"""Finds a peer's enrolment in what its owner was sent, and says what is wrong if it is not there.

``enrol`` writes an enrolment as a binary file, or prints it as a line of hexadecimal digits. That line reaches the peer
through mail programs, editors and shells, which wrap it, quote it and put other text around it.
The search can be generous about all this, because only a valid signature makes an enrolment of what it finds.
"""

import re
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, ProtocolError
from p2p_labeldp.protocol import admission
from p2p_labeldp.user_io import decoding

MAX_BYTES = 1 << 18  # enough for the lines of many peers; a forged file of this size is refused within seconds

_LINE = re.compile("(?=(01[0-9a-f]{192}91c420[0-9a-f]{64}))")
"""An envelope's version, key and signature, and the id in MessagePack. Matches can overlap, because the words of a
greeting can end with hexadecimal digits."""
_LINE_BREAK = re.compile(r"\\[rn]|[^0-9a-z]")
"""What can stand between two parts of a wrapped line: blanks, quote marks, and the line ends of JSON."""
_PART_OF_A_LINE = re.compile("[0-9a-f]{100}")  # longer than an id
_ID = re.compile("[0-9a-f]{64}")
_ASK_AGAIN = "ask the enrolling party for the line that `p2p-labeldp enrol` prints for your id"
_TAKE_IT_OUT = "; a saved mail is not decoded, so if a mail shows it, copy the line into a file, or save the attachment"


class SignedEnrolment(NamedTuple):
    """An enrolment whose signature is valid, with the ids of its enrolment key and its peer."""

    envelope: bytes
    signer: bytes
    peer: bytes


def read(file: Path) -> bytes:
    """Returns the content of a file. Of a longer one than ``MAX_BYTES``, it reads only enough to notice that."""
    with file.open("rb") as opened:
        return opened.read(MAX_BYTES + 1)


def find_all(content: bytes) -> list[SignedEnrolment]:
    """Returns the different enrolments in a binary file or a text, whichever peers they are for."""
    if len(content) > MAX_BYTES:
        return []
    lines = []
    with suppress(decoding.WrongEncoding):
        lines = _LINE.findall(_without_line_breaks(decoding.text_of(content)))
    found = []
    for envelope in dict.fromkeys([content, *map(bytes.fromhex, lines)]):
        with suppress(ProtocolError):
            signer, peer = admission.signer_of(envelope, Keys(bytes(32)))  # any key can verify
            found.append(SignedEnrolment(envelope, signer, peer))
    return found


def find_own(content: bytes, *, peer: bytes, name: str, field: str) -> SignedEnrolment:
    """Returns the one enrolment of ``peer``. Errors call the content ``name``, and never show it, as it may be a key.

    Raises:
        ConfigurationError: There is none, or there are several by different keys.
    """
    found = find_all(content)
    own = {one.signer: one for one in found if one.peer == peer}
    if len(own) == 1:
        return own.popitem()[1]
    if own:
        signers = " and ".join(signer.hex()[:16] for signer in list(own)[:2])
        problem = f"has enrolments by several keys, such as {signers}; keep only the one for this round"
    elif found:
        problem = (
            f"is the enrolment of peer {found[0].peer.hex()[:16]}; this peer is {peer.hex()[:16]};"
            f" give the key that was enrolled, or ask for an enrolment of the id {peer.hex()}"
        )
    else:
        remedy = f"{_ASK_AGAIN}{_TAKE_IT_OUT}" if content.strip() else _ASK_AGAIN
        problem = f"is not an enrolment{_what_it_is_instead(content)}; {remedy}"
    raise ConfigurationError(f"{name} {problem}", field=field)


def _without_line_breaks(text: str) -> str:
    return _LINE_BREAK.sub("", text.lower())


def _what_it_is_instead(content: bytes) -> str:
    if len(content) > MAX_BYTES:
        return f", because it is larger than {MAX_BYTES >> 10} KiB"
    try:
        text = _without_line_breaks(decoding.text_of(content))
    except decoding.WrongEncoding as why:
        return f": {why}; if it has the line, {decoding.SAVE_AS_UTF8}"
    if not text:
        return ", because it is empty"
    if _PART_OF_A_LINE.search(text):
        return ", because its line is incomplete or was changed"
    return ", but holds only an id or a key" if _ID.search(text) else ""
