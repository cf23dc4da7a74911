"""Turns the bytes of a user's file into text, as UTF-8 or in the encoding that the user has named.

Nothing is guessed. Almost any bytes are valid in most old encodings, so a wrong guess would not fail, but would publish
garbled names. ``text_of`` refuses a file that does not fit. If some rows must not cause a refusal, ``marked_text_of``
decodes the file, and ``check`` examines the other rows.
"""

import codecs
import re

UNDECODABLE = "\udcff"
"""Stands for bytes that are not text. As half of a surrogate pair, it differs from every character of a valid file."""
SAVE_AS_UTF8 = 'save the file as UTF-8: in Excel as "CSV UTF-8", in PowerShell with "Out-File -Encoding utf8"'
"""The remedy for a file whose encoding no option names."""

_MARKING = "p2p_labeldp.marking"
_FIRST_LINE = re.compile(r"[^\0-\x08\n\r]++[\r\n]|[^\r\n]*+[\r\n]?.?")
"""If it is empty or has control characters, also the next character, where UTF-16 can then have its first zero byte."""
_FOREIGN_BYTES = re.compile("[\0\xff\udcff\ufffd]|\xef\xbb|\udcef\udcbb")  # byte order marks, as shells pass them on


class WrongEncoding(ValueError):
    """A line of a file is not text in the expected encoding. The message quotes nothing, and has no remedy.

    ``is_stray_zero`` says that the fault is a zero byte, which passes once the user has named the encoding.
    """

    def __init__(self, message: str, *, is_stray_zero: bool = False) -> None:
        super().__init__(message)
        self.is_stray_zero = is_stray_zero


def text_of(data: bytes, encoding: str | None = None) -> str:
    """Decodes a whole file.

    Raises:
        WrongEncoding: The file has another encoding.
        LookupError: There is no text encoding of this name.
    """
    try:
        text = _decoded(data, encoding, "strict")
    except UnicodeDecodeError as fault:
        up_to_fault = data[: len(data) - len(fault.object) + fault.start]  # a codec can cut off the byte order mark
        text = marked_text_of(up_to_fault, encoding) + UNDECODABLE
    except UnicodeError:
        text = UNDECODABLE
    check(text, encoding)
    return text


def marked_text_of(data: bytes, encoding: str | None = None) -> str:
    """Decodes a file with ``UNDECODABLE`` in place of the bytes that do not fit."""
    try:
        return _decoded(data, encoding, _MARKING)
    except UnicodeError:
        return UNDECODABLE


def check(text: str, encoding: str | None, *, first_line: int = 1) -> None:
    """Raises ``WrongEncoding`` if a marked text shows that its file has another encoding.

    Zero bytes are valid UTF-8, but they are how UTF-16 without a byte order mark appears in it. Some databases also
    leave them in cells, so they pass below the first line if the user has named the encoding.
    """
    start = _FIRST_LINE.match(text if first_line == 1 else "")
    assert start is not None
    zero = text.find("\0", 0, len(text) if encoding is None else start.end())
    if faults := [place for place in (text.find(UNDECODABLE), zero) if place >= 0]:
        end = min(faults)
        breaks = text.count("\n", 0, end) + text.count("\r", 0, end) - text.count("\r\n", 0, end)
        problem = "has a zero byte" if end == zero else "cannot be decoded"
        raise WrongEncoding(
            f"line {first_line + breaks} {problem}, so the file's encoding is not {encoding or 'UTF-8'}",
            is_stray_zero=end == zero >= start.end(),
        )


def about_argument(text: str) -> str:
    """Returns the end of an error if an argument such as ``$(cat learner.id)`` is from a file that is not UTF-8."""
    return f"; it has bytes of a file in another encoding, so {SAVE_AS_UTF8}" if _FOREIGN_BYTES.search(text) else ""


def means_utf8(encoding: str | None) -> bool:
    """Returns whether an encoding is the default one, in any spelling."""
    return encoding is None or codecs.lookup(encoding).name in ("utf-8", "utf-8-sig")


def _decoded(data: bytes, encoding: str | None, errors: str) -> str:
    """Raises a plain ``UnicodeError`` if the encoding fits no part of the file."""
    text = data.decode("utf-8-sig" if means_utf8(encoding) else str(encoding), errors)
    if data.count(b"\n") > 1 and "\n" not in text and "\r" not in text:  # UTF-16 makes a letter of any two bytes
        raise UnicodeError("the lines are lost")
    return text


def _mark(fault: UnicodeError) -> tuple[str, int]:
    if not isinstance(fault, UnicodeDecodeError):
        raise fault
    return UNDECODABLE, fault.end


codecs.register_error(_MARKING, _mark)
