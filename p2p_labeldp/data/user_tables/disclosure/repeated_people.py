"""Warns that a table has several rows of one person, because the guarantee is for one row.

A column of people's codes is recognised by its name here, or else by its values in ``person_codes``. Neither reads the
labels. The warning is saved with the notes of a result, where ``findings.about_several_rows`` finds it again.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import Floats, ManyCategoryColumn, missing_texts
from p2p_labeldp.data.user_tables.columns.feature_columns import Features
from p2p_labeldp.data.user_tables.columns.identifier_columns import FEW, PERSON_WORDS, is_numbered, words
from p2p_labeldp.data.user_tables.disclosure import person_codes
from p2p_labeldp.data.user_tables.disclosure.person_codes import PublicColumn
from p2p_labeldp.data.user_tables.findings import SEVERAL_ROWS, Finding, about_several_rows
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.remedies import Wording, for_python, plainly

_OTHER_ID = re.compile(
    rf"(^|_)({PERSON_WORDS}_?(id|code|name|en)?|u?subjid|[pseu]?id|pt_?id|[gu]uid|study_?(id|no|nr|number)"
    r"|nhs_?(no|number)|e_?mail(_address)?)$|^id_"
)
"""Names that can be the id of a person, such as ``id``, ``subject`` or ``PTID``."""
_GROUP = re.compile(
    r"site|cent(er|re)|ward|hospital|clinic|doctor|physician|provider|school|region|group|type|product"
    r"|(^|_)(fam|family|class|sch|station|plot|species|firm)_id$"
)
_Hashes = npt.NDArray[np.uint64]


def in_table(rows: Rows, found: Features, row_hashes: _Hashes, *, label: str) -> dict[str, str]:
    """Returns a warning for each column that is named like a person's id and repeats, or else for one that acts so."""
    columns = {name: cells for name, cells in zip(rows.names, rows.columns, strict=True) if name != label}
    most_rows = {name: _rows_of_named_id(name, cells) for name, cells in columns.items()}
    if named := {name: _warning(name, most) for name, most in most_rows.items() if most > 1}:
        return named

    features: defaultdict[str, list[Floats]] = defaultdict(list)
    for source, feature in zip(found.source, found.columns, strict=True):
        features[source].append(feature)
    categories = {summary.name for summary in found.summaries if summary.kind in ("category", "list")}
    public = {name: PublicColumn(own, is_category=name in categories) for name, own in features.items()}
    # The features of such a column show only its common values, and the code of a person is seldom one of them.
    shown = public.keys() - {rules.name for rules in found.readings if isinstance(rules, ManyCategoryColumn)}
    return _by_values(public, {name: cells for name, cells in columns.items() if name not in shown}, row_hashes)


def in_array(features: Floats, names: Sequence[str], row_hashes: _Hashes) -> dict[str, str]:
    """Returns a warning if a column of ``features``, shape (n, d), holds the codes of people with several rows."""
    public = {name: PublicColumn([column]) for name, column in zip(names, features.T, strict=True)}
    return _by_values(public, {}, row_hashes)


def _by_values(
    public: Mapping[str, PublicColumn], left_out: Mapping[str, Cells], row_hashes: _Hashes
) -> dict[str, str]:
    found = person_codes.find(public, left_out, row_hashes)
    return {} if found is None else {found.name: _warning(*found)}


def _warning(name: str, most_rows: int, traits: Iterable[str] = ()) -> str:
    listed = " and ".join(map(repr, traits))
    evidence = f", with about the same {listed}, as for a person" if listed else ""
    return f"{name!r} repeats, up to {most_rows} rows for one value{evidence}: {SEVERAL_ROWS}"


def for_sample(findings: Iterable[Finding]) -> list[Finding]:
    """Returns those findings on held-out rows that are about several rows of one person, as in the protected rows.

    They lose the number of these rows, which is larger in the whole table.
    """
    short = partial(re.sub, r" repeats, up to \d+ rows for one value", " repeats")

    def reworded(text: str) -> Wording:
        return Wording(short(text), python=short(for_python(text)), plain=short(plainly(text)))

    repeats = (one for one in findings if about_several_rows([one.saved or one.text]))
    return [replace(one, text=reworded(one.wording), saved=short(one.saved)) for one in repeats]


def _rows_of_named_id(name: str, cells: Cells) -> int:
    """Returns the largest number of rows with one value, if the name can be that of a person's id. Otherwise 1."""
    certain = is_numbered(name) and re.search(PERSON_WORDS, name.casefold())
    if not certain and (not _OTHER_ID.search(words(name)) or _GROUP.search(words(name))):
        return 1
    counts = cells.counts()[~missing_texts(cells)]
    # A column 'case' or 'subject' with a few values in many rows holds categories.
    return int(counts.max(initial=1)) if certain or len(counts) >= min(FEW, len(cells) / 4) else 1
