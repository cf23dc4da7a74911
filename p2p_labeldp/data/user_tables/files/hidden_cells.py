"""Finds the rows and columns that a sheet hides. The library that reads the cells does not report them.

The XML of a workbook is read as a stream, so the only memory that grows is one byte for each row and column.
"""

import io
import re
import zipfile
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from xml.parsers import expat

import numpy as np
import numpy.typing as npt

_BLOCK = 1 << 20  # bytes that are searched at once
_OVERLAP = 256  # bytes that the next search sees again, for an attribute at the end of a block
FAULTY = (expat.ExpatError, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, LookupError, ValueError)
"""Errors of a damaged workbook. The last two come from a missing part or a wrong number."""
_HINTS = [
    re.compile(name + rb"""\s*=\s*["'](?:%b)["']""" % values)
    for name, values in (
        (b"hidden", b"1|true"),
        (b"ht", b"[0.]+"),
        (b"width", b"[0.]+"),
        (b"visibility", b"collapse|filter"),
    )
]


@dataclass(frozen=True, slots=True)
class Hidden:
    """Masks of the hidden rows and columns of a sheet. Both begin at cell A1."""

    rows: npt.NDArray[np.bool_]
    columns: npt.NDArray[np.bool_]


def hidden_in(data: bytes, sheet: str, *, height: int, width: int) -> Hidden | None:
    """Returns what a sheet of a workbook hides by hand, by a filter or by a size of 0. None if that cannot be known.

    It is not known for the binary formats .xls and .xlsb, and for faulty XML, from which the cells can still be read.
    ``height`` and ``width`` are the numbers of the sheet's last row and column with a cell.
    """
    if not data.startswith(b"PK"):
        return None
    hidden = Hidden(np.zeros(height, dtype=np.bool_), np.zeros(width, dtype=np.bool_))
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        if "xl/workbook.bin" in archive.namelist():
            return None
        read = _of_excel if "xl/workbook.xml" in archive.namelist() else _of_open_document
        try:
            read(archive, sheet, hidden)
        except FAULTY:
            return None
    return hidden


def _of_excel(archive: zipfile.ZipFile, sheet: str, hidden: Hidden) -> None:
    part = sheet_parts(archive)[sheet]
    line = 0

    def element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal line
        if tag == "row":
            line = int(attributes.get("r", line + 1))
            hidden.rows[line - 1 : line] = _is_hidden(attributes, "ht")
        elif tag == "col" and _is_hidden(attributes, "width"):
            hidden.columns[int(attributes["min"]) - 1 : int(attributes["max"])] = True

    if _may_hide(archive, part):
        parse_xml(archive, part, ("row", "col"), element)


def _is_hidden(attributes: dict[str, str], size: str) -> bool:
    return attributes.get("hidden") in ("1", "true") or float(attributes.get(size, 1)) == 0


def sheet_parts(archive: zipfile.ZipFile) -> dict[str, str]:
    """Maps the name of each sheet of an Excel workbook to the file in the archive that holds it."""
    files = {name.lower(): name for name in archive.namelist()}
    sheets: dict[str, str] = {}
    parts: dict[str, str] = {}

    def element(tag: str, attributes: dict[str, str]) -> None:
        if tag == "sheet":
            sheets[attributes["id"]] = attributes["name"]
        elif file := files.get("xl/" + attributes["Target"].lower().removeprefix("/").removeprefix("xl/")):
            parts[attributes["Id"]] = file

    for part in ("xl/workbook.xml", "xl/_rels/workbook.xml.rels"):
        parse_xml(archive, part, ("sheet", "Relationship"), element)
    return {name: parts[link] for link, name in sheets.items() if link in parts}


def _of_open_document(archive: zipfile.ZipFile, sheet: str, hidden: Hidden) -> None:
    masks = {
        "table-row": (hidden.rows, "number-rows-repeated"),
        "table-column": (hidden.columns, "number-columns-repeated"),
    }
    passed: dict[str, int] = {}  # rows and columns so far; empty in other sheets

    def element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal passed
        if tag == "table":
            passed = dict.fromkeys(masks, 0) if attributes.get("name") == sheet else {}
        elif passed:
            mask, repeated = masks[tag]
            first = passed[tag]
            passed[tag] += int(attributes.get(repeated, 1))
            mask[first : passed[tag]] = attributes.get("visibility", "visible") != "visible"

    if _may_hide(archive, "content.xml"):
        parse_xml(archive, "content.xml", ("table", *masks), element)


def _may_hide(archive: zipfile.ZipFile, part: str) -> bool:
    """Searches the bytes for an attribute that hides. This spares most sheets the parser, which is much slower."""
    return any(hint.search(block) for block in blocks(archive, part) for hint in _HINTS)


def blocks(archive: zipfile.ZipFile, part: str) -> Iterator[bytes]:
    """Yields the bytes of a file in the archive, in blocks that overlap a little."""
    with archive.open(part) as file:
        text = b""
        while block := file.read(_BLOCK):
            yield (text := text[-_OVERLAP:] + block)


def parse_xml(
    archive: zipfile.ZipFile, part: str, tags: tuple[str, ...], element: Callable[[str, dict[str, str]], None]
) -> None:
    """Calls ``element`` with the tag and attributes of each element in ``tags``. All names lose their prefix."""

    def start(name: str, attributes: dict[str, str]) -> None:
        if (tag := name.rpartition(":")[2]) in tags:
            element(tag, {key.rpartition(":")[2]: value for key, value in attributes.items()})

    def refuse(*_: object) -> None:
        raise expat.ExpatError("entities can fill the memory, and no spreadsheet writes them")

    parser = expat.ParserCreate()
    parser.StartElementHandler = start
    parser.EntityDeclHandler = refuse
    with archive.open(part) as file:
        while block := file.read(_BLOCK):
            parser.Parse(block)
    parser.Parse(b"", True)  # from version 2.6 on, expat can hold back an element that spans blocks until the end
