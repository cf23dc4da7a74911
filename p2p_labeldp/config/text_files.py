"""Reads the short text files that users write: configurations, and descriptions of studies."""

import re
import tomllib
from pathlib import Path
from typing import Any

from p2p_labeldp.errors import BACKSLASH_REMEDY, ConfigurationError, about_backslashes
from p2p_labeldp.user_io import decoding

_BLOCK = 1 << 18  # bytes that are read at once, because `read` reserves all that it is asked for
_DEEP = re.compile(r"""(?:\.[ \t]*+(?:[\w-]++|"(?:[^"\\\n]|\\.)*+"|'[^'\n]*+')[ \t]*+){32}""")
"""A key of so many parts. The time and memory of ``tomllib`` grow with the square of their number."""
_PATH_BACKSLASH = re.compile(r'\\(?!"[^"\n]*+")')
"""Any backslash but one that escapes a quote in the middle of a string."""


def read(file: str | Path, *, field: str, most: int = 1 << 20) -> str:
    """Returns at most ``most`` characters of a UTF-8 file, with the line ends of Unix."""
    too_long = ConfigurationError(f"{str(file)!r} is too long; the maximum is {most} characters", field=field)
    most_bytes = 4 * (most + 1)
    try:
        with open(file, "rb") as opened:
            data = b""
            while len(data) <= most_bytes and (block := opened.read(_BLOCK)):
                data += block
        if len(data) > most_bytes:
            raise too_long
        text = re.sub(r"\r\n?", "\n", decoding.text_of(data))
    except decoding.WrongEncoding as exc:
        raise ConfigurationError(f"{str(file)!r} can't be read: {exc}; {decoding.SAVE_AS_UTF8}", field=field) from exc
    except (OSError, ValueError) as exc:  # the latter for a name with a zero
        why = getattr(exc, "strerror", exc)
        raise ConfigurationError(
            f"{str(file)!r} can't be read: {why}{about_backslashes(str(file))}", field=field
        ) from exc
    if len(text) > most:
        raise too_long
    return text


def toml(text: str) -> dict[str, Any]:
    """Parses TOML in linear time. Raises ``ValueError`` for any fault."""
    if deep_key := _DEEP.search(text):
        line = text.count("\n", 0, deep_key.start()) + 1
        raise ValueError(f"the key in line {line} has more than 32 parts")
    try:
        return _explaining_backslashes(text)
    except RecursionError:
        raise ValueError("its brackets are nested too deeply") from None


def _explaining_backslashes(text: str) -> dict[str, Any]:
    """Parses TOML. A backslash is blamed for a fault that disappears with ``/`` in its place."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as fault:
        try:
            tomllib.loads(_PATH_BACKSLASH.sub("/", text))
        except tomllib.TOMLDecodeError as remaining:
            if remaining.args == fault.args:
                raise
        raise ValueError(f"{fault}; {BACKSLASH_REMEDY}") from fault
