"""Reads a user's own table as features and labels.

A file becomes text first, then decisions, then numbers:

- ``table_files``: a file of any kind; ``file_kinds`` unpacks it, ``csv_reader``, ``workbooks`` and ``statistics_files``
  read it, ``table_layout`` finds the header, ``other_lines`` leaves out what is no row
- ``feature_columns`` and ``label_column``: what each column means, and what only its owner can say
- ``column_readings``: these decisions as a record that can be saved and applied to other rows
- ``disclosure_warnings``: what the table may reveal
- ``table``: all of it

A table that is misread makes a guarantee about something else. So what changes a value is said, and what is uncertain
is asked.
"""

from p2p_labeldp.data.user_tables.column_readings import NewRows, TableReading
from p2p_labeldp.data.user_tables.disclosure_warnings import diagnostics
from p2p_labeldp.data.user_tables.feature_columns import Choices
from p2p_labeldp.data.user_tables.findings import ColumnSummary, Finding, UnsettledTable
from p2p_labeldp.data.user_tables.table import NAME, Look, UserTable, from_arrays, load, look
from p2p_labeldp.data.user_tables.table_files import ENDINGS, read

__all__ = [
    "ENDINGS",
    "NAME",
    "Choices",
    "ColumnSummary",
    "Finding",
    "Look",
    "NewRows",
    "TableReading",
    "UnsettledTable",
    "UserTable",
    "diagnostics",
    "from_arrays",
    "load",
    "look",
    "read",
]
