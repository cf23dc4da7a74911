"""Writes workbooks with hidden rows and columns, numbers and percentages, as Excel and LibreOffice do."""

import zipfile
from xml.sax.saxutils import escape

_CELLS = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
_PACKED = "http://schemas.openxmlformats.org/package/2006/relationships"
_LINKS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
_OPEN = "urn:oasis:names:tc:opendocument:xmlns"


_STYLES = (
    f'<styleSheet xmlns="{_CELLS}"><numFmts><numFmt numFmtId="164" formatCode="0.0\\ %"/>'
    '<numFmt numFmtId="165" formatCode="0&quot;%&quot;"/></numFmts><cellStyleXfs><xf numFmtId="9"/></cellStyleXfs>'
    '<cellXfs><xf numFmtId="0"/><xf numFmtId="9"/><xf numFmtId="164"/><xf numFmtId="165"/></cellXfs></styleSheet>'
)


class Percent(float):
    """A fraction that is shown as a percentage."""


class PercentText(str):
    """A text in a cell of Excel that has the format of a percentage."""


def hiding(path, table, *, rows=(), columns=(), corner=(0, 0), how='hidden="1"'):
    """Writes ``table`` to the second sheet, from the cell ``corner`` on. The first sheet hides its first cells.

    ``rows`` and ``columns`` are indices into ``table``. ``how`` is the attribute that hides them in Excel's format.
    Floats become cells with numbers, None becomes no cell, and other values become texts.
    """
    sheets = {
        "Notes": ([("a note",), ("a",), ("b",)], [0, 1, 2], [0, 1], (0, 0)),
        "Data": (table, rows, columns, corner),
    }
    parts = _open_document(sheets) if path.suffix == ".ods" else _excel(sheets, how)
    with zipfile.ZipFile(path, "w") as archive:
        for name, text in parts.items():
            archive.writestr(name, text)
    return path


def _excel(sheets, how):
    listed = "".join(f'<sheet name="{name}" sheetId="{i}" r:id="{name}"/>' for i, name in enumerate(sheets, 1))
    links = "".join(
        f'<Relationship Id="{one}" Type="{_LINKS}/worksheet" Target="worksheets/{one}.xml"/>' for one in sheets
    )
    start = f'<Relationship Id="r1" Type="{_LINKS}/officeDocument" Target="xl/workbook.xml"/>'
    parts = {
        "[Content_Types].xml": "<Types/>",
        "xl/styles.xml": _STYLES,
        "_rels/.rels": f'<Relationships xmlns="{_PACKED}">{start}</Relationships>',
        "xl/workbook.xml": f'<workbook xmlns="{_CELLS}" xmlns:r="{_LINKS}"><sheets>{listed}</sheets></workbook>',
        "xl/_rels/workbook.xml.rels": f'<Relationships xmlns="{_PACKED}">{links}</Relationships>',
    }
    for name, (table, rows, columns, (top, left)) in sheets.items():
        hidden = "".join(f'<col min="{left + i + 1}" max="{left + i + 1}" {how}/>' for i in columns)
        lines = ""
        for place, row in enumerate(table):
            line, state = top + place + 1, how if place in rows else 'hidden="false"'
            cells = (_excel_cell(left + i, line, one) for i, one in enumerate(row) if one is not None)
            lines += f'<row r="{line}" {state}>{"".join(cells)}</row>'
        content = f"<cols>{hidden}</cols><sheetData>{lines}</sheetData>"
        parts[f"xl/worksheets/{name}.xml"] = f'<worksheet xmlns="{_CELLS}">{content}</worksheet>'
    return parts


def _excel_cell(column, line, value):
    place = (chr(64 + column // 26) if column > 25 else "") + chr(65 + column % 26) + str(line)
    if isinstance(value, bool):
        return f'<c r="{place}" t="b"><v>{value:d}</v></c>'
    if isinstance(value, float):  # style 3 only prints a percent sign after the number
        return f'<c r="{place}" s="{1 + line % 2 if isinstance(value, Percent) else line % 2 * 3}"><v>{value}</v></c>'
    style = int(isinstance(value, PercentText))
    return f'<c r="{place}" s="{style}" t="inlineStr"><is><t>{escape(str(value))}</t></is></c>'


def _open_cell(value):
    if isinstance(value, float):
        kind = "percentage" if isinstance(value, Percent) else "float"
        return f'<table:table-cell office:value-type="{kind}" office:value="{value}"/>'
    text = f'<table:table-cell office:value-type="string"><text:p>{escape(str(value))}</text:p></table:table-cell>'
    return "<table:table-cell/>" if value is None else text


def _open_document(sheets):
    body = ""
    for name, (table, rows, columns, (top, left)) in sheets.items():
        body += f'<table:table table:name="{name}">'
        body += f'<table:table-column table:number-columns-repeated="{left}"/>' * (left > 0)
        for i in range(len(table[0])):
            body += f'<table:table-column table:visibility="{"collapse" if i in columns else "visible"}"/>'
        body += f'<table:table-row table:number-rows-repeated="{top}"><table:table-cell/></table:table-row>' * (top > 0)
        for place, row in enumerate(table):
            cells = map(_open_cell, row)
            body += f'<table:table-row table:visibility="{"filter" if place in rows else "visible"}">'
            body += f"{'<table:table-cell/>' * left}{''.join(cells)}</table:table-row>"
        body += "</table:table>"
    spaces = " ".join(f'xmlns:{name}="{_OPEN}:{name}:1.0"' for name in ("office", "table", "text"))
    content = f"<office:body><office:spreadsheet>{body}</office:spreadsheet></office:body>"
    return {
        "mimetype": "application/vnd.oasis.opendocument.spreadsheet",
        "META-INF/manifest.xml": "<manifest/>",
        "content.xml": f"<office:document-content {spaces}>{content}</office:document-content>",
    }
