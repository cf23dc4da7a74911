"""Reads a graph from a list of links, as networkx, pandas, R or a spreadsheet saves it.

Each line has the numbers of two peers, and perhaps a weight, which is ignored but must not be 0. Titles, a header and a
line with the size of the graph can come first. A file that could be something else, such as an adjacency list, is
refused, because a misread graph would still give a plausible run.
"""

import re
from pathlib import Path
from typing import NamedTuple

from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.user_io import decoding, user_paths

_NUMBER = re.compile(r"\+?[0-9]{1,15}(?:[.,][0-9]{0,20})?(?:[eE][+-]?[0-9]{1,2})?")  # NumPy writes 23 as 2.3e+01
_COLUMNS = (("source", "target"), ("from", "to"), ("src", "dst"), ("u", "v"))
_INDEX = ("", "id", "index", "edge", "unnamed: 0")  # names of a first column that only numbers the lines
_FORM = "write one link in each line, as two different peer numbers with a space or a comma between them"


class _Line(NamedTuple):
    number: int
    text: str
    cells: list[str]


def links(path: str, size: int) -> tuple[list[tuple[int, int]], list[int]]:
    """Returns the links between the peers 0 to ``size`` - 1, and the number that each peer has in the file.

    Raises:
        ConfigurationError: The file is not a list of links, or its graph does not have ``size`` peers.
    """
    lines = _without_heading(_lines(path))
    if not lines:
        raise _error(f"{path!r} has no line with peer numbers; {_FORM}. Peers that have names must be numbered first")
    if lines[1:] and _gives_the_size(lines, size, path):
        lines = lines[1:]
    pairs = [_link(line, len(lines[0].cells), path) for line in lines]
    if _is_adjacency_list(lines):
        raise _error(f"{path!r} seems to list two neighbours of each peer; {_FORM}")
    numbers = _peer_numbers({end for pair in pairs for end in pair}, size, path)
    peer = {number: place for place, number in enumerate(numbers)}
    return [(peer[one], peer[other]) for one, other in pairs], numbers


def _lines(path: str) -> list[_Line]:
    """Returns the lines that have cells. Comments, and the attributes that networkx writes in braces, are cut off."""
    with refusing_path(path, "read", field="topology.path"):
        raw = Path(user_paths.resolved(path, field="topology.path")).read_bytes()
    try:
        text = decoding.text_of(raw)
    except decoding.WrongEncoding as exc:
        raise _error(f"{path!r} can't be read: {exc}; unpack it if it is packed, or {decoding.SAVE_AS_UTF8}") from exc
    lines = []
    for number, line in enumerate(text.splitlines(), start=1):
        content = re.split(r'[#%]|"?\{', line, maxsplit=1)[0].strip()
        separator = next((re.escape(sign) for sign in ";\t|," if sign in content), r"\s+")
        cells = [cell.strip().strip("\"'()[]").strip() for cell in re.split(separator, content)]
        if separator == re.escape("\t"):  # several tabs can align the columns
            cells = list(filter(None, cells))
        while cells and not cells[-1]:
            cells.pop()
        if cells:
            lines.append(_Line(number, line, cells))
    return lines


def _without_heading(lines: list[_Line]) -> list[_Line]:
    """Drops titles and the header. If the header says which columns hold the links, only these remain."""
    first = next((place for place, line in enumerate(lines) if _whole(line.cells[0]) is not None), len(lines))
    for place, line in enumerate(lines[:first]):
        body = lines[place + 1 :]
        if columns := _columns([cell.casefold() for cell in line.cells], body):
            return [one._replace(cells=[one.cells[at] for at in columns if at < len(one.cells)]) for one in body]
    # A first link that is mistyped must not pass for a header, or it would be lost in silence.
    before = lines[first - 1].cells if 0 < first < len(lines) else []
    mistyped = len(before) > 1 and len(before) == len(lines[first].cells) and _whole(before[1]) is not None
    return lines[first - mistyped :]


def _columns(names: list[str], body: list[_Line]) -> list[int]:
    """Returns the two columns with the links if ``names`` is a header that tells them, and otherwise nothing."""
    if named := next((pair for pair in _COLUMNS if set(pair) <= set(names)), None):
        unnamed = all(len(line.cells) == len(names) + 1 for line in body)  # R gives its row names no header
        return [names.index(name) + unnamed for name in named]
    return [1, 2] if names[0] in _INDEX and len(names) > 2 else []


def _gives_the_size(lines: list[_Line], size: int, path: str) -> bool:
    """Returns whether the first line counts the peers or links that follow, as in ``24``, ``24 72`` or ``24 24 72``."""
    first_numbers = [_whole(cell) for cell in lines[0].cells]
    link_lines = lines[1:]
    ends = {_whole(cell) for line in link_lines for cell in line.cells[:2]}
    peers = len(ends)
    links = len(link_lines)
    if first_numbers != [peers, links] or len(link_lines[0].cells) != 2:
        return first_numbers in ([peers], [links], [peers, links], [peers, peers, links])
    if ends | set(first_numbers) == set(range(size)):
        return False
    if peers in ends and links in ends:
        raise _error(
            f"line {lines[0].number} of {path!r} can be a link, or the numbers of peers and links; move it to the end"
            " if it is a link, and otherwise remove it"
        )
    return True


def _link(line: _Line, width: int, path: str) -> tuple[int, int]:
    """Returns the two peers of a line, in a file whose first link has ``width`` cells."""
    numbers = [_whole(cell) for cell in line.cells]
    peer = numbers[0] if numbers else None
    neighbour = numbers[1] if len(numbers) > 1 else None
    if peer is None or neighbour is None or peer == neighbour:
        remedy = _FORM
    elif len(line.cells) > 3 or len(line.cells) != width:
        remedy = f"{_FORM}, and a weight in all lines or in none"
    elif width == 3 and _whole(line.cells[2]) == 0:
        remedy = "weights play no part, so remove either the links with the weight 0 or the third column"
    else:
        return peer, neighbour
    raise _error(f"line {line.number} of {path!r} is {line.text[:40]!r}; {remedy}")


def _is_adjacency_list(lines: list[_Line]) -> bool:
    """Returns whether three columns are a peer and its two neighbours, which in turn name this peer."""
    rows = {line.cells[0]: line.cells[1:] for line in lines if len(line.cells) == 3}
    return len(rows) == len(lines) and all(peer in rows.get(other, ()) for peer in rows for other in rows[peer])


def _peer_numbers(numbers: set[int], size: int, path: str) -> list[int]:
    """Returns the file's number of each peer. If the numbers span the run, a missing one is a peer without links."""
    if len(numbers) == size:
        return sorted(numbers)
    if min(numbers) <= 1 and max(numbers) - min(numbers) == size - 1:
        return list(range(min(numbers), max(numbers) + 1))
    condition = " if the data have so many rows" if len(numbers) > size else ""
    raise _error(
        f"the graph of {path!r} has {len(numbers):,} peers, but the run has {size:,}; set data.peers={len(numbers)}"
        f"{condition}, or use a graph of {size:,} peers"
    )


def _whole(cell: str) -> int | None:
    value = float(cell.replace(",", ".")) if _NUMBER.fullmatch(cell) else 0.5
    return int(value) if value.is_integer() else None


def _error(message: str) -> ConfigurationError:
    return ConfigurationError(message, field="topology.path")
