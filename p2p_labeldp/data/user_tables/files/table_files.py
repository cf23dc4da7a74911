"""Reads a table from a file of any kind."""

from pathlib import Path

from p2p_labeldp.data.user_tables.choices import Choices
from p2p_labeldp.data.user_tables.files.csv_reader import parse
from p2p_labeldp.data.user_tables.files.file_kinds import content
from p2p_labeldp.data.user_tables.files.table_layout import Known
from p2p_labeldp.data.user_tables.rows import Rows


def read(path: str | Path, *, choices: Choices | None = None, label: Known = None) -> Rows:
    """Reads a text file, workbook or statistics file as a table of texts, or raises ``ConfigurationError``.

    The file's content decides the format. ``label`` names the label's column, or several known columns. They help to
    find the header and the sheet.
    """
    options = choices or Choices()
    file_content = content(path, member=options.sheet)
    classes = options.classes or ()
    if file_content.kind == "text":
        return parse(
            file_content.data, encoding=options.encoding, separator=options.separator, label=label, classes=classes
        )
    if file_content.kind == "workbook":
        from p2p_labeldp.data.user_tables.files.workbooks import read_workbook

        return read_workbook(file_content, sheet=options.sheet, label=label, classes=classes)
    from p2p_labeldp.data.user_tables.files.statistics_files import read_statistics_file

    return read_statistics_file(file_content, leave_out=options.leave_out)
