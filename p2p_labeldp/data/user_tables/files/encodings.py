"""Finds the encoding of a text file."""

import codecs
import re

from p2p_labeldp.data.user_tables.findings import as_key, table_error
from p2p_labeldp.errors import ConfigurationError

MAX_LINE = 8 << 20
"""Maximum length of a line in bytes. A row of 100,000 columns needs less than 2 million."""
_MARKS = {
    b"\xef\xbb\xbf": "utf-8-sig",
    b"\xff\xfe\x00\x00": "utf-32",
    b"\x00\x00\xfe\xff": "utf-32",
    b"\xff\xfe": "utf-16",
    b"\xfe\xff": "utf-16",
}
_ASCII = bytes(range(128))
_LETTER = re.compile(rb"[\xc3-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}")  # of UTF-8, beyond ASCII
_PRINTED = bytes({9, 10, 12, 13, *range(32, 256)})  # all bytes except control characters


def encoding_of(data: bytes, given: str | None) -> tuple[str, list[str]]:
    """Returns the name of a whole file's encoding, and a note if it is a guess.

    Unless the user has ``given`` one, a byte order mark or a pattern of zero bytes decides. Without these, the first of
    UTF-8, Windows-1252 and Latin-1 that decodes all bytes is chosen.

    Raises:
        ConfigurationError: The file is not text, has an overlong line, or is not in the given encoding.
    """
    if given is not None:
        return _check_encoding(data, given), []
    head = data[:4096]
    marked = next((name for mark, name in _MARKS.items() if data.startswith(mark)), None)
    if marked is not None:
        candidates = [marked]
    elif head[1::2].count(0) > len(head) // 4:
        candidates = ["utf-16-le"]
    elif head[::2].count(0) > len(head) // 4:
        candidates = ["utf-16-be"]
    elif len(head.translate(None, _PRINTED)) > len(head) // 100 + 4:
        candidates = []
    else:
        candidates = ["utf-8", "cp1252", "latin-1"]
    name = next((name for name in candidates if _fits(data, name)), None)
    if name is None:
        raise table_error("the file is not text; save the table as CSV (UTF-8) or as a workbook")
    if name not in ("cp1252", "latin-1"):
        return name, []
    _check_damage(data)
    return name, [f"read as {name}, because the file is not UTF-8; if names look wrong, use " + as_key("encoding")]


def text_of(data: bytes, given: str | None, *, otherwise: str | None = None) -> str:
    """Decodes a file so that no line affects how another is read, and never refuses a byte.

    Unless the user has ``given`` an encoding or the first bytes show one, a line is UTF-8, or else it has the encoding
    ``otherwise``, by default Windows-1252.
    """
    if name := _evident_encoding(data) if given is None else _check_encoding(b"", given):
        return data.decode(name, errors="replace")
    # In an encoding such as UTF-16, a line would swallow its line break, and so change the next one.
    other = otherwise if otherwise and "\n".encode(_check_encoding(b"", otherwise)) == b"\n" else "cp1252"
    return "".join(_line_of(line, other) for line in data.splitlines(keepends=True))


def shows_encoding(data: bytes) -> bool:
    """Returns whether the first bytes of a file show its encoding."""
    return _evident_encoding(data) is not None


def _evident_encoding(data: bytes) -> str | None:
    """Returns the encoding that a byte order mark or a zero byte at the start shows, or None."""
    for mark, name in _MARKS.items():
        if data.startswith(mark):
            return name
    if data[1:2] == b"\0":
        return "utf-16-le"
    if data[:1] == b"\0":
        return "utf-16-be"
    return None


def _line_of(line: bytes, otherwise: str) -> str:
    try:
        return line.decode()
    except UnicodeDecodeError:
        return line.decode(otherwise, errors="replace")


def _check_damage(data: bytes) -> None:
    """Refuses a file that is UTF-8 except for a few bytes. In another encoding, all its accents would be wrong."""
    letters = _LETTER.findall(data)
    if len(letters) <= 10 * (len(data.translate(None, _ASCII)) - sum(map(len, letters))):
        return
    try:
        data.decode()
    except UnicodeDecodeError as exc:
        raise table_error(
            f"line {data.count(10, 0, exc.start) + 1} has a byte that is not UTF-8, unlike the rest of the file; "
            "correct the text there, or name the encoding with " + as_key("encoding")
        ) from exc


def _check_encoding(data: bytes, encoding: str) -> str:
    try:
        codecs.lookup(encoding)
        "".encode(encoding)  # some codecs change bytes to bytes
    except LookupError as exc:
        raise ConfigurationError(
            f"{encoding!r} given; there is no such encoding; examples are utf-8 and cp1252", field="data.encoding"
        ) from exc
    if not _fits(data, encoding):
        raise ConfigurationError(
            f"{encoding!r} given; the file has another encoding; leave this option out to detect it",
            field="data.encoding",
        )
    return "utf-8-sig" if encoding.lower().replace("_", "-") in ("utf-8", "utf8") else encoding


def _fits(data: bytes, name: str) -> bool:
    """Returns whether all bytes can be decoded. Decodes in chunks, to avoid a second copy of the file."""
    decoder = codecs.getincrementaldecoder(name)()
    for start in range(0, len(data), MAX_LINE):
        part = data[start : start + MAX_LINE]
        last = start + MAX_LINE >= len(data)
        try:
            text = decoder.decode(part, last)
        except UnicodeError:
            return False
        if not last and "\n" not in text and "\r" not in text:
            raise table_error(f"a line is longer than {MAX_LINE >> 20} MiB; save the table with one line for each row")
    return True
