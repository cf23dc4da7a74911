"""Turns a user's table into public rows and encoded protected rows, one for each peer.

Which rows are held out depends only on their positions and on a secret in the user's state directory. The secret is
kept because held-out rows are not protected: with a new one, every run would expose another fifth of the table. Since
nobody else knows it, the held-out rows are a uniform sample even if the table is sorted by a protected column.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, fields, replace

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.config import Config
from p2p_labeldp.data import row_order, user_tables
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables import (
    Choices,
    UnsettledTable,
    UserTable,
    divided_rows,
    protected_rows,
    table_pairs,
    unused_readings,
)
from p2p_labeldp.data.user_tables.choices import HIDDEN_ROWS, UNLABELLED_ROWS, about_unseen_cells
from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.label_questions import CLASSES_OPTION
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.divided_rows import Words
from p2p_labeldp.data.user_tables.findings import LOST_BY_PANDAS, Finding, left_out_warnings, merged, shown
from p2p_labeldp.data.user_tables.protected_rows import NumberForm
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates.public_rows import PublicRows, Source
from p2p_labeldp.randomness import Stream
from p2p_labeldp.user_io.remedies import Wording

PUBLIC_TABLE = table_pairs.PUBLIC_TABLE
REPLACED = "a public table replaces held-out rows; leave it out"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class TableSplit:
    """A table that is ready for private updates.

    Args:
        public: The unprotected rows, and the encoding that was taken from them.
        features: Finite features of the protected rows, in a random order, shape (n, d).
        labels: Their classes as indices, shape (n,).
        remarks: Findings on the two tables as a whole, for the screen.
        findings: How the unprotected rows were read, for the screen. They can name lines.
        left_out: Warnings for a Python caller about columns that are not used, and unprotected rows without a label.
    """

    public: PublicRows
    features: Floats
    labels: npt.NDArray[np.uint8]
    remarks: tuple[Finding, ...] = ()
    findings: tuple[Finding, ...] = ()
    left_out: tuple[str, ...] = ()

    def with_classes_in(self, order: Sequence[int]) -> TableSplit:
        """Returns the same rows with their classes in another order, which is given by their present indices."""
        public, new_index = self.public, np.argsort(order).astype(np.uint8)
        reading = public.reading.with_classes_in(order)
        labels = tuple(new_index[list(public.labels)].tolist())
        public = msgspec.structs.replace(public, reading=reading, labels=labels)
        return replace(self, public=public, labels=new_index[self.labels])

    @property
    def notes(self) -> list[str]:
        """Lines for the screen. None of them depends on a protected cell."""
        return self._lines(self.findings)

    @property
    def brief_notes(self) -> list[str]:
        """Like ``notes``, with one line for many notes on how columns are read."""
        return self._lines(merged(self.findings))

    def _lines(self, findings: Sequence[Finding]) -> list[str]:
        commonest = self.public.reading.classes[self.public.commonest]
        look = "look --public-table" if self.public.source == "public rows" else "look"
        fixed = (
            f"The {len(self.labels):,} protected rows are not checked, so that no note can reveal a cell. An unreadable"
            " number counts as missing, an unknown category as none of the known ones, and an empty or unknown label as"
            f" {commonest!r}."
        ) + Wording(
            f" The command `{look}` shows such cells, and lines such as totals, to the table's owner.",
            python=" The table's owner can find such cells with value_counts() of pandas.",
        )
        return [self.public.declaration, *(finding.wording for finding in shown(self.remarks_with(findings))), fixed]

    def remarks_with(self, findings: Sequence[Finding]) -> list[Finding]:
        """Returns the ``remarks``, followed by these findings about the unprotected rows."""
        where = f"in the {self.public.source}: "
        return [*self.remarks, *(finding.after(where) for finding in findings)]

    def check_release(self) -> None:
        """Refuses a private release while a question is open. None depends on a protected cell."""
        release_questions.refuse(self.remarks_with(self.findings))

    def split(self, peers: int | None) -> Split:
        """Returns the rows of the first ``peers`` peers, by default all, with the public rows for testing."""
        if peers is not None and peers > len(self.labels):
            available = f"2 to {len(self.labels)} protected rows are available"
            raise ConfigurationError(f"{peers} given; {available}", field="data.peers")
        return Split(
            train_features=self.features[:peers],
            train_labels=self.labels[:peers],
            test_features=np.array(self.public.features),
            test_labels=np.array(self.public.labels, dtype=np.uint8),
            label_space=self.public.reading.label_space,
            name=user_tables.NAME,
            feature_names=self.public.reading.features,
        )


def words_of(seed: int | None) -> Words:
    """Returns the source of the random words that order the rows: the seed, or else the user's stored secret."""
    if seed is None:
        return row_order.position_words
    return lambda count: randomness.words(seed, Stream.DATA, 0, count)[:, 0]


def share_of(config: Config, *, has_public: bool) -> float:
    """Returns the share of rows to hold out. With a public table it is 0, and every row is protected."""
    share = config.data.test_share
    field = "data.test_share"
    if has_public and share not in (0, type(config.data)(name="any").test_share):
        raise ConfigurationError(f"{share:g} given, but {REPLACED}", field=field)
    if not has_public and share == 0:
        raise ConfigurationError(
            "0 given, but classes, categories and scales must come from unprotected rows; name a public table with"
            f" {PUBLIC_TABLE}, or hold out rows whose people have agreed",
            field=field,
        )
    return 0.0 if has_public else share


def of_config(config: Config, *, seed: int | None) -> TableSplit:
    """Reads the table ``data.csv``, and the public table if the configuration names one.

    Raises:
        ConfigurationError: A file is not a table, or the unprotected rows are ambiguous or too few.
    """
    data = config.data
    public_file = config.updates.public_table
    assert data.csv is not None
    assert data.label is not None
    choices = Choices(**{option.name: getattr(data, option.name) for option in fields(Choices)})
    share = share_of(config, has_public=public_file is not None)
    if public_file is not None:
        pair = table_pairs.read(data.csv, public_file, label=data.label, choices=choices, words=words_of(seed))
        return of_pair(pair, label=data.label)[0]
    rows = divided_rows.read(data.csv, label=data.label, choices=choices, share=share, words=words_of(seed))
    assert rows.held_out is not None
    with naming("held-out rows", len(rows.held_out)):
        table = protected_rows.examined(rows.held_out, label=data.label, choices=choices, are_held_out=True)
    unused_readings.warn(choices, rows.held_out, table.columns, table.findings)
    return _encode_rows(table, rows.protected, choices=choices, source="held-out rows", form=None)


def of_pair(pair: table_pairs.TablePair, *, label: str) -> tuple[TableSplit, UserTable]:
    """Takes the encoding from the public table of a pair. Also returns that table, as it was examined."""
    protected = pair.protected
    public = pair.public
    with table_pairs.named(public.name, field=PUBLIC_TABLE):
        table = protected_rows.examined(public.rows, label=label, choices=public.choices, recoded=pair.recoded)
    unused_readings.warn(public.choices, public.rows, table.columns, table.findings)
    assert table.reading is not None
    pair.check_encoding(table.reading)
    split = _encode_rows(
        table, protected.rows, choices=protected.choices, source="public rows", form=pair.number_form(table.reading)
    )
    remarks = [Finding(text=note) for note in pair.notes]
    if protected.rows.may_hide_cells:
        unseen = about_unseen_cells(are_kept=HIDDEN_ROWS in protected.choices.keep)
        remarks.append(unseen.after(f"in {protected.name}: "))
    return replace(split, remarks=tuple(remarks)), table


def of_rows(public: Rows, protected: Rows, *, label: str, choices: Choices, source: Source) -> TableSplit:
    """Takes the encoding from the ``public`` rows, and applies it to the ``protected`` ones."""
    with naming(source, len(public)):
        table = protected_rows.examined(public, label=label, choices=choices, are_held_out=source == "held-out rows")
    unused_readings.warn(choices, public, table.columns, table.findings)
    form = NumberForm(sign=choices.decimal or ".", doubtful=",") if source == "public rows" else None
    return _encode_rows(table, protected, choices=choices, source=source, form=form)


def _encode_rows(
    table: UserTable, protected: Rows, *, choices: Choices, source: Source, form: NumberForm | None
) -> TableSplit:
    public = PublicRows.of_examined(table, source)
    unlabelled = sum(column.missing for column in table.columns if column.kind == "label")
    protected = protected_rows.taking_part(protected, label=public.reading.label, choices=choices)
    return TableSplit(
        public=public,
        features=protected_rows.features_of(protected, public.reading, form),
        labels=protected_rows.labels_of(protected, public.reading, choices=choices, otherwise=public.commonest),
        findings=tuple(table.findings),
        left_out=(*left_out_warnings(table.findings), *about_unlabelled(unlabelled, public, choices)),
    )


def about_unlabelled(count: int, public: PublicRows, choices: Choices) -> list[str]:
    """Returns a warning if ``count`` unprotected rows have no label. Protected rows are never examined for this."""
    if not count or UNLABELLED_ROWS in choices.leave_out:
        return []
    commonest = public.reading.classes[public.commonest]
    return [
        f"a label is missing in {count:,} of the {public.source}, and a protected row without one counts as"
        f" {commonest!r}, so remove such rows; {LOST_BY_PANDAS}"
    ]


@contextmanager
def naming(source: Source, count: int) -> Iterator[None]:
    """Makes errors about cells say that only the unprotected rows were examined."""
    where = f"in the {count:,} {source}"
    try:
        yield
    except UnsettledTable as exc:
        raise UnsettledTable(finding.after(f"{where}: ") for finding in exc.findings) from exc
    except ConfigurationError as exc:
        if exc.field not in ("data.csv", "data.label") or exc.code == "no column":
            raise
        remedy = ", so name them with " + CLASSES_OPTION + " or hold out more rows" if exc.code == "one class" else ""
        raise ConfigurationError(f"{where}: " + exc.wording + remedy, field=exc.field) from exc
