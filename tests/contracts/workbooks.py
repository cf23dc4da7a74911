"""Writes workbooks with hidden rows and columns, as Excel and LibreOffice do."""

import zipfile

_CELLS = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
_PACKED = "http://schemas.openxmlformats.org/package/2006/relationships"
_LINKS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
_OPEN = "urn:oasis:names:tc:opendocument:xmlns"


def hiding(path, table, *, rows=(), columns=(), corner=(0, 0), how='hidden="1"'):
    """Writes ``table`` to the second sheet, from the cell ``corner`` on. The first sheet hides its first cells.

    ``rows`` and ``columns`` are indices into ``table``. ``how`` is the attribute that hides them in Excel's format.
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
        "_rels/.rels": f'<Relationships xmlns="{_PACKED}">{start}</Relationships>',
        "xl/workbook.xml": f'<workbook xmlns="{_CELLS}" xmlns:r="{_LINKS}"><sheets>{listed}</sheets></workbook>',
        "xl/_rels/workbook.xml.rels": f'<Relationships xmlns="{_PACKED}">{links}</Relationships>',
    }
    for name, (table, rows, columns, (top, left)) in sheets.items():
        hidden = "".join(f'<col min="{left + i + 1}" max="{left + i + 1}" {how}/>' for i in columns)
        lines = ""
        for place, row in enumerate(table):
            line, state = top + place + 1, how if place in rows else 'hidden="false"'
            cells = (
                f'<c r="{chr(65 + left + i)}{line}" t="inlineStr"><is><t>{one}</t></is></c>'
                for i, one in enumerate(row)
            )
            lines += f'<row r="{line}" {state}>{"".join(cells)}</row>'
        content = f"<cols>{hidden}</cols><sheetData>{lines}</sheetData>"
        parts[f"xl/worksheets/{name}.xml"] = f'<worksheet xmlns="{_CELLS}">{content}</worksheet>'
    return parts


def _open_document(sheets):
    body = ""
    for name, (table, rows, columns, (top, left)) in sheets.items():
        body += f'<table:table table:name="{name}">'
        body += f'<table:table-column table:number-columns-repeated="{left}"/>' * (left > 0)
        for i in range(len(table[0])):
            body += f'<table:table-column table:visibility="{"collapse" if i in columns else "visible"}"/>'
        body += f'<table:table-row table:number-rows-repeated="{top}"><table:table-cell/></table:table-row>' * (top > 0)
        for place, row in enumerate(table):
            cells = (
                f'<table:table-cell office:value-type="string"><text:p>{one}</text:p></table:table-cell>' for one in row
            )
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
