"""Finds how far each sheet of a workbook reaches, and which cells it shows as percentages.

The library that reads the cells tells neither in time: it takes memory for the whole area up to the farthest cell, and
gives 0.35 for a cell that shows 35%.
"""

import io
import re
import zipfile
from collections import defaultdict
from dataclasses import dataclass, field

from p2p_labeldp.data.user_tables.files.hidden_cells import blocks, parse_xml, sheet_parts
from p2p_labeldp.data.user_tables.files.records import MAX_CELLS

_FILLED = re.compile(rb"""c [^<>]{0,80}?\br=["']([A-Z]{1,3})(\d{1,7})["'][^<>/]{0,80}>(?!</)""")
_LITERAL = re.compile(r'"[^"]*"|[\\_*].')  # parts of a number format that are only shown


@dataclass(slots=True)
class Survey:
    """The last line and column of a sheet that have a value, from 1, and the number of such cells.

    ``percent`` has, for each line, the indices of the columns whose cells are shown as percentages.
    """

    height: int = 0
    width: int = 0
    cells: int = 0
    percent: defaultdict[int, list[int]] = field(default_factory=lambda: defaultdict(list))


def surveys(data: bytes, sheet: str | None) -> dict[str, Survey]:
    """Surveys the sheets of an .xlsx or .ods file, by name. Raises one of ``hidden_cells.FAULTY`` if it cannot."""
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        if "xl/workbook.xml" not in archive.namelist():
            return _survey_open_document(archive)
        styles = _percent_styles(archive) if "xl/styles.xml" in archive.namelist() else set()
        parts = sheet_parts(archive).items()
        return {name: _survey_excel_sheet(archive, part, styles) for name, part in parts if sheet in (None, name)}


def _percent_styles(archive: zipfile.ZipFile) -> set[str]:
    formats = {"9": "0%", "10": "0.00%"}
    styles = list[str]()

    def element(tag: str, attributes: dict[str, str]) -> None:
        if tag == "cellXfs":
            styles.clear()  # those before it are templates
        elif tag == "xf":
            styles.append(formats.get(attributes.get("numFmtId", ""), ""))
        else:
            formats[attributes["numFmtId"]] = _LITERAL.sub("", attributes["formatCode"])

    parse_xml(archive, "xl/styles.xml", ("numFmt", "cellXfs", "xf"), element)
    return {str(number) for number, form in enumerate(styles) if "%" in form}


def _survey_excel_sheet(archive: zipfile.ZipFile, part: str, styles: set[str]) -> Survey:
    survey = Survey()
    for block in blocks(archive, part):  # a search is much faster than the parser
        if cells := _FILLED.findall(block):
            survey.height = max(survey.height, *map(int, {digits for _, digits in cells}))
            survey.width = max(
                survey.width, *(_column_number(letters.decode()) for letters in {name for name, _ in cells})
            )
            survey.cells += len(cells)

    line = 0
    column = 0

    def element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal line, column
        if tag == "row":
            line = int(attributes.get("r", line + 1))
            column = 0
            return
        column = _column_number(attributes.get("r", "").rstrip("0123456789")) or column + 1
        if attributes.get("s", "0") in styles:
            survey.percent[line].append(column - 1)

    if styles:
        parse_xml(archive, part, ("row", "c"), element)
    return survey


def _column_number(letters: str) -> int:
    return sum((ord(letter) - ord("A") + 1) * 26**power for power, letter in enumerate(letters[2::-1]))


def _survey_open_document(archive: zipfile.ZipFile) -> dict[str, Survey]:
    sheets: dict[str, Survey] = {}
    survey = Survey()
    lines = range(1, 1)
    columns = range(0)

    def element(tag: str, attributes: dict[str, str]) -> None:
        nonlocal survey, lines, columns
        if tag == "table":
            survey = sheets.setdefault(attributes.get("name", ""), Survey())
            lines = range(1, 1)
        elif tag == "table-row":
            lines = range(lines.stop, lines.stop + int(attributes.get("number-rows-repeated", 1)))
            columns = range(0)
        else:
            columns = range(columns.stop, columns.stop + int(attributes.get("number-columns-repeated", 1)))
            if "value-type" in attributes:
                survey.height = lines.stop - 1
                survey.width = max(survey.width, columns.stop)
                survey.cells += len(lines) * len(columns)
            if attributes.get("value-type") == "percentage" and survey.cells <= MAX_CELLS:
                for line in lines:
                    survey.percent[line] += columns

    parse_xml(archive, "content.xml", ("table", "table-row", "table-cell", "covered-table-cell"), element)
    return sheets
