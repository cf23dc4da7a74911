"""The section ``[data]``: a built-in data set, or a user's table and how to read it."""

from typing import Annotated

from p2p_labeldp.config.fields import OneOf, Real, Section, Text, Texts, Truth, Whole
from p2p_labeldp.errors import ConfigurationError

TABLE_SUFFIXES = (
    *(".csv", ".tsv", ".tab", ".txt", ".gz", ".zip", ".xlsx", ".xlsm", ".xls", ".xlsb", ".ods"),
    *(".parquet", ".feather", ".sav", ".zsav", ".dta", ".sas7bdat", ".xpt"),
)
"""File name suffixes of tables. An argument with such a suffix is read as a table, not as a configuration."""
ROWS_IN_PYTHON = ("own data", "public features")
"""The values of ``name`` if a Python caller has given the rows, with their labels or without."""
GROUPS_IN_PYTHON = "(given as values)"
"""The value of ``groups`` if a Python caller has given a group for each row."""


class Data(Section, frozen=True, kw_only=True):
    """The data from which the peers get their rows. Give either ``name`` for a built-in data set, or ``csv`` and
    ``label`` for your own table."""

    name: Annotated[str | None, Text()] = None
    """Name of a built-in data set: ``breast-cancer``, ``digits``, ``digits-10``, ``iris``, ``wine``, ``synthetic``, or
    one of the image sets ``mnist``, ``fashion-mnist`` and ``cifar-10``."""

    csv: Annotated[str | None, Text()] = None
    """Path of your own table, relative to the working directory. Despite the key's name, the table can also be a
    workbook or have another supported format."""

    label: Annotated[str | None, Text()] = None
    """Name of the table's column that holds the private labels. It is required with ``csv``."""

    classes: Annotated[tuple[str, ...] | None, Texts()] = None
    """Possible values of the label, in order. Spellings that differ only in case or spaces count as one class. By
    default the classes are read from the label column, which reveals that each of them occurs. The class
    ``(other)`` stands for all labels that are not named."""

    leave_out: Annotated[tuple[str, ...], Texts()] = ()
    """Columns of the table that are neither used nor published. docs/reference/reading-tables.md#how-columns-are-read
    lists those that are left out automatically."""

    keep: Annotated[tuple[str, ...], Texts()] = ()
    """Columns to use as features although they would be left out automatically, because they look like identifiers,
    have many empty cells or more than 20 values, or are hidden in a workbook. A whole name also lets a column be
    published that may reveal labels or people, and ``several rows`` accepts several rows of one person, whereas
    ``different people`` says that rows with one code are not one person."""

    separator: Annotated[str | None, OneOf((",", ";", "\t", "|"))] = None
    """Character between the fields of a text file. By default it is detected."""

    decimal: Annotated[str | None, OneOf((".", ","))] = None
    """Decimal sign of the table. By default it is detected, and if the table is ambiguous, an error asks you to set it.
    """

    encoding: Annotated[str | None, Text()] = None
    """Encoding of a text file, by any name that Python knows, such as ``cp1252``. By default it is UTF-8."""

    read: Annotated[tuple[str, ...], Texts()] = ()
    """Corrections to how the table is read, in the forms of ``--read``; see docs/guide/tables.md#answer-questions."""

    sheet: Annotated[str | None, Text()] = None
    """Name of the sheet to read from a workbook, or of the file to read from an archive. It is needed only if there is
    more than one table."""

    peers: Annotated[int | None, Whole(at_least=2)] = None
    """Number of peers, each of which holds one training row. By default every training row becomes a peer. Fewer peers
    make a trial faster, and its model less accurate."""

    test_share: Annotated[float, Real(at_least=0, below=1)] = 0.2
    """Fraction of the rows that are held out to test the model. Noise gives their labels the run's epsilon; see
    docs/guide/tables.md#held-out-rows. A larger fraction makes the test more exact, but leaves fewer rows for training.
    The image sets ignore this key, because they come with their own test rows.

    In private updates, these rows get no protection at all. So without a seed the default does not apply to your own
    table, and giving this key says that its people have agreed; see docs/optional/updates.md#which-rows-are-protected.
    """

    verify: Annotated[bool, Truth()] = True
    """Whether to refuse an image data file that differs from its official version. With false, such a file is used, and
    every result is marked ``unverified``."""

    groups: Annotated[str | None, Text()] = None
    """Name of a column of the table whose values are the clusters, as with ``--groups``. It replaces ``clusters.count``
    and ``clusters.size``. The column is public, but it is a feature only if ``keep`` names it too; see
    docs/reference/reading-tables.md#your-own-clusters."""

    def __post_init__(self) -> None:
        super().__post_init__()
        if (self.name is None) == (self.csv is None):
            problem = "neither given" if self.name is None else "given together with data.csv"
            raise ConfigurationError(f"{problem}; one of data.name and data.csv is needed", field="data.name")
        if (self.csv is None) != (self.label is None):
            raise ConfigurationError(
                "data.csv needs data.label, and data.label needs data.csv; give both or neither", field="data.label"
            )
