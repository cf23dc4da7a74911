"""Reads a user's own table as features and labels.

The file is read as text, a conversion is chosen for each column, and the columns are converted to numbers:

- ``files/`` reads a file into ``rows``, the table as text, whose columns are stored as ``cells``
- ``choices``: the user's options for reading; ``findings``: notes and questions
- ``second_header``: leaves out a further line of the header that looks like a row of texts
- ``columns/`` decides how each column is read; ``table_reading`` records that, to be saved and applied to new rows
- ``unnamed_values``: notices new rows of which far more are empty or count as ``(other)`` than in the training
- ``column_description`` and ``own_row``: that record as a learner sends it, and one person's values converted by it;
  ``own_separators`` decides what that person means by 45.000
- ``disclosure/``: what the table may reveal
- ``unused_readings`` and ``vector_advice``: what to tell the user about an option without effect, and about vectors
- ``ready_command``: the ``run`` command that ``look`` suggests
- ``printed_names``: finds a column or a class whose name was copied from the output
- ``kept_reading``: lets a resumed round read its table as it did when it began
- ``table``: combines these steps, and gives a ``user_table``
- ``divided_rows`` and ``protected_rows``: the same for private features, where only held-out rows may be examined
- ``table_pairs``: reads such a protected table together with a public one

A guarantee is of no use if the table was misread. So every changed value gets a note, and every ambiguity becomes a
question to the user.
"""

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables.choices import Choices
    from p2p_labeldp.data.user_tables.files.table_files import read
    from p2p_labeldp.data.user_tables.findings import ColumnSummary, Finding, UnsettledTable
    from p2p_labeldp.data.user_tables.table import Look, from_arrays, load, look
    from p2p_labeldp.data.user_tables.table_reading import NewRows, TableReading
    from p2p_labeldp.data.user_tables.user_table import NAME, UserTable

__all__ = ["NAME", "Choices", "ColumnSummary", "Finding", "Look", "NewRows", "TableReading", "UnsettledTable"]
__all__ += ["UserTable", "from_arrays", "load", "look", "read"]
_HOMES = ("choices", "findings", "table_reading", "user_table", "table", "files.table_files")


def __getattr__(name: str) -> Any:
    """Imports a name when it is first used, because a peer converts only its own row and needs few of these modules."""
    if name in __all__:
        homes = (import_module(f"{__name__}.{home}") for home in _HOMES)
        return next(getattr(home, name) for home in homes if hasattr(home, name))
    if name.isidentifier() and find_spec(f"{__name__}.{name}"):
        return import_module(f"{__name__}.{name}")
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
