"""Reads the items of a printed list, such as ``['a', 'b']``, ``['a' 'b']``, ``{a,b}``, ``c("a", "b")`` or ``[2, 5]``.

Every cell of a table is kept as a text. So a list in a data frame or a Parquet file is printed first, and looks as it
would in a CSV file that was saved from that frame. The brackets and quotes say exactly where an item ends, so nothing
is guessed here. Whether the items are ticked boxes is decided as for any other text, in ``word_lists``.
"""

import re

from p2p_labeldp.data.user_tables.cells import cleaned
from p2p_labeldp.data.user_tables.columns.spellings import plain_number

_BEGINNINGS = ("[", "(", "{", "c(", "set(")
_EMPTY_IN_R = "character(0)"
_LIST = re.compile(r"\[(.*)\]|\{(.*)\}|(?:c|set)?\((.*)\)", re.DOTALL)
_QUOTED = r"""'(?:[^'\\]|\\.)*+'|"(?:[^"\\]|\\.)*+\""""
_NO_ITEM = r"(?:None|null|NULL|NA|nan)\b"
_ITEM = re.compile(
    rf"\s*+(?:np\.\w+\()?(?:(?P<quoted>{_QUOTED})|(?P<code>\d++)|{_NO_ITEM}(?=\s*+(?:[,'\"]|\Z)))\)?(?:\s*+,|\s|\Z)"
    r"|\s*+(?P<words>[^\W_][^][(){},'\"]*+)(?:,|\Z)",
    re.DOTALL,
)
_ESCAPE = re.compile(
    r"""\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U(00(?:0[0-9a-fA-F]|10)[0-9a-fA-F]{4})|([\\/'"nrt]))"""
)
_CONTROLS = {"n": "\n", "r": "\r", "t": "\t"}


def items_of(text: str) -> tuple[str, ...] | None:
    """Returns the texts or whole numbers in a printed list; None for any other cell, such as a vector of fractions."""
    if text == _EMPTY_IN_R:
        return ()
    if not text.startswith(_BEGINNINGS) or (printed := _LIST.fullmatch(text)) is None:
        return None
    content = printed[printed.lastindex or 0].rstrip()
    items = []
    start = 0
    while start < len(content):
        item = _ITEM.match(content, start)
        if item is None or (item["words"] and not _can_be_unquoted(item["words"], bracket=text[0])):
            return None
        items.append(_unquoted(item["quoted"]) if item["quoted"] else item["code"] or item["words"] or "")
        start = item.end()
    return tuple(filter(None, map(cleaned, items)))


def as_text(cell: str) -> str:
    """Writes a printed list as ``a;b``, so that its forms can be compared. Any other cell stays as it is."""
    items = items_of(cell)
    return cell if items is None else ";".join(items)


def _can_be_unquoted(words: str, *, bracket: str) -> bool:
    """Java prints ``[bus, car]``, and PostgreSQL ``{4G,18-24}``. But "(none)" is a remark, and ``[0.5]`` a vector."""
    if words[0].isdigit():
        return bracket == "{" and plain_number(words) is None
    return bracket in "[{"


def _unquoted(quoted: str) -> str:
    if "\\" not in quoted:
        return quoted[1:-1]
    text = _ESCAPE.sub(_character_of, quoted[1:-1])
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")  # JSON writes an emoji as two escapes


def _character_of(escape: re.Match[str]) -> str:
    if escape[4]:
        return _CONTROLS.get(escape[4], escape[4])
    return chr(int(escape[1] or escape[2] or escape[3], 16))
