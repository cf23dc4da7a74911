"""Writes a workbook from rows of values."""

import zipfile

CELLS = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
PACKED = "http://schemas.openxmlformats.org/package/2006/relationships"
LINKS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"


def workbook(path, sheets, *, merged=None):
    """A workbook with the parts that a reader needs, and no more. ``merged`` is a range of cells, such as B2:B3."""
    listed = "".join(f'<sheet name="{name}" sheetId="{i}" r:id="r{i}"/>' for i, name in enumerate(sheets, 1))
    links = "".join(
        f'<Relationship Id="r{i}" Type="{LINKS}/worksheet" Target="worksheets/{i}.xml"/>' for i in range(1, 9)
    )
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr("[Content_Types].xml", "<Types/>")
        archive.writestr(
            "_rels/.rels",
            f'<Relationships xmlns="{PACKED}">'
            f'<Relationship Id="r1" Type="{LINKS}/officeDocument" Target="xl/workbook.xml"/></Relationships>',
        )
        archive.writestr(
            "xl/workbook.xml", f'<workbook xmlns="{CELLS}" xmlns:r="{LINKS}"><sheets>{listed}</sheets></workbook>'
        )
        archive.writestr(
            "xl/_rels/workbook.xml.rels",
            f'<Relationships xmlns="{PACKED}">{links}</Relationships>',
        )
        for number, (rows, reach) in enumerate(sheets.values(), 1):
            archive.writestr(f"xl/worksheets/{number}.xml", sheet(rows, reach, merged))
    return path


def sheet(rows, reach, merged):
    lines = []
    for line, row in enumerate(rows, 1):
        cells = (
            f'<c r="{chr(65 + i)}{line}" t="inlineStr"><is><t>{cell}</t></is></c>'
            if isinstance(cell, str)
            else f'<c r="{chr(65 + i)}{line}"><v>{cell}</v></c>'
            for i, cell in enumerate(row)
        )
        lines.append(f'<row r="{line}">{"".join(cells)}</row>')
    content = f'<dimension ref="A1:{reach}"/><sheetData>{"".join(lines)}</sheetData>'
    if merged:
        content += f'<mergeCells><mergeCell ref="{merged}"/></mergeCells>'
    return f'<worksheet xmlns="{CELLS}">{content}</worksheet>'
