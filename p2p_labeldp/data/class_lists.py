r"""Reads and writes the list of the option ``--classes``, in which a name can itself contain a comma.

Such a name stands in double quotes, as in a CSV file: ``No,"Yes, daily"``. Or its comma follows a backslash:
``No,Yes\, daily``. Printed commands use the backslash, because shells disagree about quotes within quotes.
"""

import re
from collections.abc import Iterable

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.wording import unescaped

HOW_TO_NAME_A_COMMA = r"write a comma within a name with a backslash, as in Yes\, daily"

_SEPARATOR = re.compile(r"(?<!\\),")
_NAME = re.compile(r'(?:^|,)(?:\s*"(?P<quoted>(?:[^"]|"")*)"\s*(?=,|\Z)|(?P<bare>(?:\\,|[^,])*))')


def names_in(text: str) -> tuple[str, ...]:
    """Returns the names of a list. Quotes are a part of the names, unless some of them enclose a comma.

    Raises:
        ConfigurationError: A name occurs twice, as it does if the commas of several names were taken as separators.
    """
    matches = list(_NAME.finditer(text))
    if any("," in (match["quoted"] or "") for match in matches):
        names = tuple(map(_name_of, matches))
    else:
        names = tuple(map(_unescape_commas, _SEPARATOR.split(text)))
    names = tuple(unescaped(name, controls=False) for name in names)  # a message can have shown them so
    if len(set(names)) < len(names):
        problem = f"a class is named twice; give each name once, and {HOW_TO_NAME_A_COMMA}"
        raise ConfigurationError(problem, field="--classes")
    return names


def as_list(names: Iterable[str]) -> str:
    """Returns the text from which ``names_in`` reads these names."""
    escaped = (name.replace(",", r"\,") for name in names)
    # A name's last backslash would escape the separator, so a space follows it.
    return ",".join(f"{name} " if name.endswith("\\") else name for name in escaped)


def split_name_warning(text: str) -> str | None:
    """Returns a warning if a space follows only some commas, as in ``No,Yes, daily``. These may be within a name."""
    names = names_in(text)
    is_spaced = {part.startswith(" ") for part in _SEPARATOR.split(text)[1:]}
    if len(is_spaced) < 2 or any("," in name for name in names):
        return None
    return f"{len(names)} classes are named: {', '.join(map(repr, names))}; {HOW_TO_NAME_A_COMMA}"


def _name_of(match: re.Match[str]) -> str:
    if match["quoted"] is None:
        return _unescape_commas(match["bare"])
    return match["quoted"].replace('""', '"').strip()


def _unescape_commas(name: str) -> str:
    return name.replace(r"\,", ",").strip()
