"""Says what to write for ``--encoding``, if a table is not UTF-8 or that cannot be checked."""

import codecs
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.decoding import SAVE_AS_UTF8, WrongEncoding, means_utf8
from p2p_labeldp.user_io.remedies import Wording
from p2p_labeldp.user_io.wording import shortened

ENCODING = "data.encoding"


def _option(name: str) -> Wording:
    return Wording(f"--encoding {name}", python=f"{ENCODING}={name!r}")


_USUAL = (
    _option("cp1252")
    + " for a CSV file of Excel (cp1250 in Central Europe, cp1251 for Cyrillic, mac_roman on a Mac), or "
    + _option("utf-16")
    + " for a file of PowerShell"
)


def check_name(encoding: str | None) -> None:
    """Refuses a name that is no encoding of texts."""
    try:
        "".encode("utf-8" if encoding is None else encoding)  # unlike a lookup, this refuses codecs such as hex
    except (LookupError, ValueError) as exc:
        problem = f"{encoding!r} given; there is no such encoding; examples are utf-8 and cp1252"
        raise ConfigurationError(problem, field=ENCODING) from exc


@contextmanager
def explained(encoding: str | None) -> Iterator[None]:
    """Checks the name of the ``encoding``, and adds the remedy if the block finds that a table has another one."""
    check_name(encoding)
    try:
        yield
    except WrongEncoding as exc:
        remedy = "write " + _USUAL + ", or save the table as UTF-8"
        if not means_utf8(encoding):
            remedy = "name no encoding if the file is UTF-8; the usual others are " + _USUAL
        if exc.is_stray_zero:
            remedy = (
                "if only some cells have one, " + _option("utf-8") + " ignores it; otherwise save the table as UTF-8"
            )
        given = "" if encoding is None else f"{encoding!r} given; "
        raise ConfigurationError(f"{given}{exc}; " + remedy, field=ENCODING) from exc


@contextmanager
def without_option(field: str) -> Iterator[None]:
    """Changes the remedy for a table whose encoding the user cannot name. ``field`` names the table."""
    try:
        yield
    except ConfigurationError as exc:
        if not isinstance(exc.__cause__, WrongEncoding):
            raise
        raise ConfigurationError(f"{exc.__cause__}; {SAVE_AS_UTF8}", field=field) from exc


def shows_utf8(data: bytes, checked: Iterable[str]) -> bool:
    """Returns whether a file that is read as UTF-8 proves it: by its mark, or by letters in the ``checked`` texts."""
    return data.startswith(codecs.BOM_UTF8) or not all(map(str.isascii, checked))


def require_for(words: Iterable[str], rows: str) -> None:
    """Asks for the encoding of protected ``rows`` if one of the public ``words`` is spelt differently in some.

    A protected row causes no error, so in a wrong encoding it would silently lose such a category or class.
    """
    if word := next((word for word in words if not word.isascii()), None):
        raise ConfigurationError(
            f"missing; the cells of {rows} are not examined, and in a wrong encoding none would match"
            f" {shortened(word, 40)!r}; write " + _option("utf-8") + " if the file is UTF-8, " + _USUAL,
            field=ENCODING,
        )
