"""Finds what a table may reveal.

``in_table`` looks at names and features only, so its lines can be published. ``disclosures`` reads the labels too. Its
lines are not private: they are for the screen of the user and are stored nowhere.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import REPEATED_PEOPLE
from p2p_labeldp.data.user_tables.column_description import quote_list
from p2p_labeldp.data.user_tables.columns.column_readings import is_missing, missing_texts
from p2p_labeldp.data.user_tables.columns.feature_columns import Features
from p2p_labeldp.data.user_tables.columns.identifier_columns import PERSON_WORDS, words
from p2p_labeldp.data.user_tables.disclosure import equal_rows, repeated_people
from p2p_labeldp.data.user_tables.disclosure.label_ranges import Ranges, telling_ranges
from p2p_labeldp.data.user_tables.disclosure.personal_columns import is_contact, is_named_as_personal
from p2p_labeldp.data.user_tables.disclosure.revealing_columns import (
    column_of,
    revealed_by,
    revealed_by_groups,
    revealing_categories,
    revealing_checkboxes,
    values_and_places,
)
from p2p_labeldp.data.user_tables.findings import Finding, columns_to_keep, quoted
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io import remedies

DISCLOSURE = "disclosure"
"""Kind of the findings about a leak."""
UNPROTECTED = "features are public, so these labels are not protected"
LEAVE_IT_OUT = "leave it out"
EQUAL_ROWS = "the features of an earlier row"
TELLS = 0.98
"""A feature gets a warning if it alone predicts the label for at least this share of the rows."""
_WRONG_OF_GUESSING = 0.2
"""Errors up to which ranges get a warning, as a share of those of guessing the most frequent class. If a class is rare,
an honest measurement can reach ``TELLS`` too."""
_ROWS_FOR_AN_ERROR = 100  # with fewer rows, a good measurement often has only one error too
_BINS = 32
_MOST_ROWS = 50_000  # rows that are compared with their labels; enough for a share in whole percent
_MIN_ROWS = 20  # with fewer rows, a feature often predicts the label by chance
_MIN_CLASS = 5  # the same for the rows of one class
_SHORT_NAME = 5  # letters
_PREFIX = r"(is|has|had|was|no[nt]?|un|sub|pre|post|prev|old|new|true)"
YES_OR_NO = re.compile(r"(?i)yes|no( [a-z ]+)?|true|false|ja|nein|oui|non|s[ií]|none|unknown|[ynjtf]|[012](\.0)?")


def question_about(
    columns: Sequence[str], text: str, *, kept: Collection[object], python: str = "data.keep"
) -> Finding:
    """Returns the question whether these columns may be public; a note if they are ``kept``.

    ``python`` is what a caller names them in: a key of the settings, or the argument ``keep``.
    """
    names = [name for name in columns if name not in kept]
    if not names:
        return Finding(text=text, column=columns[0], kind=DISCLOSURE)
    leave_out, keep = (tuple(word for name in names for word in (option, name)) for option in ("--leave-out", "--keep"))
    it, its = ("them", "their") if names[1:] else ("it", "its")
    advice = remedies.remedy(
        f"; add {quoted(leave_out)}, or {quoted(keep)} if {its} values may be public",
        python=f"; remove {it} from the features, or give {_as_argument(python, names)} if {its} values may be public",
    )
    return Finding(
        text=text + advice, saved=text, column=names[0], answer=leave_out, kind=DISCLOSURE, stops_release=True
    )


def _as_argument(python: str, names: list[str]) -> str:
    return f"keep={names!r}" if python == "keep" else f"settings={ {python: names}!r}"


def _about_repeated_people(texts: Mapping[str, str], kept: Collection[str], python: str) -> list[Finding]:
    """``texts`` has a sentence for each column of codes. Leaving that column out would not remove any row."""
    advice = remedies.remedy(
        f", or accept that with {quoted(['--keep', REPEATED_PEOPLE])}",
        python=f", or accept that with {_as_argument(python, [REPEATED_PEOPLE])}",
    )
    return [
        Finding(text=text, kind=DISCLOSURE)
        if name in kept or REPEATED_PEOPLE in kept
        else Finding(text=text + advice, saved=text, kind=DISCLOSURE, stops_release=True)
        for name, text in texts.items()
    ]


def about_personal(name: str) -> str:
    return f"{name!r} may identify a person, and features are public"


def in_table(rows: Rows, found: Features, *, label: str, kept: Collection[str] = ()) -> list[Finding]:
    """Returns what a table may reveal, from its names and features, never its labels. See ``kept_by_name``."""
    used = set(found.source)
    with_contacts = {column.name for column in found.summaries if any(map(is_contact, column.categories or ()))}
    by_name = {column.name for column in found.summaries if is_named_as_personal(column.name, largest=column.maximum)}
    findings = [
        question_about([name], about_personal(name), kept=kept)
        for name in rows.names
        if name != label and name in used
        if name in with_contacts or (name in by_name and not _has_only_yes_and_no(rows.column(name)))
    ]
    findings += [Finding(text=text, kind=DISCLOSURE) for text in named_like_the_label(used, label)]
    hashes = row_hashes(found.columns)
    repeated = repeated_people.in_table(rows, found, hashes, label=label)
    if REPEATED_PEOPLE in kept:  # to accept the rows is not to publish whose they are
        asked = {finding.column for finding in findings}
        codes = [name for name in repeated if name in used and name not in asked and name not in kept]
        findings += [question_about([name], about_personal(name), kept=kept) for name in codes]
    findings += _about_repeated_people(repeated, kept, "data.keep")
    if any(finding.open for finding in found.findings):  # an answer can add a column that tells the rows apart
        return findings
    return [*findings, *_equal_rows(found.columns, hashes)]


def _has_only_yes_and_no(cells: Cells) -> bool:
    """Returns whether a column only says who has something, such as a telephone."""
    return all(is_missing(text) or YES_OR_NO.fullmatch(text) for text in cells.texts)


def repeats_in_array(
    features: npt.NDArray[np.float64], names: Sequence[str], *, kept: Collection[str] = (), python: str = "data.keep"
) -> list[Finding]:
    """Returns the findings on an array, shape (n, d), that seems to have several rows of one person."""
    hashes = row_hashes(features.T)
    by_codes = _about_repeated_people(repeated_people.in_array(features, names, hashes), kept, python)
    return [*by_codes, *_equal_rows(features.T, hashes)]


def named_like_the_label(columns: Iterable[str], label: str) -> list[str]:
    """Returns a warning for each column whose name contains that of the label column."""
    advice = remedies.remedy(": remove it with --leave-out", python=": remove it from X")
    return [
        f"{name!r} contains the name of the label column; if it reveals the label, no label is protected" + advice
        for name in sorted(columns)
        if names_the_label(name, label)
    ]


def names_the_label(name: str, label: str) -> bool:
    """Returns whether a column's name contains that of the label.

    A short name is often the end of an unrelated word, as in ``workclass`` or ``skill``. So it counts only where a word
    begins, or after a prefix such as ``is``.
    """
    stem = re.sub(r"[\W_]", "", label.casefold())
    start = "" if len(stem) > _SHORT_NAME else rf"(?<![^\W\d_]){_PREFIX}?"
    pattern = start + r"[\W_]*".join(map(re.escape, stem))
    return len(stem) > 2 and any(re.search(pattern, text) for text in (words(name), name.casefold()))


def row_hashes(columns: Iterable[npt.NDArray[np.float64]]) -> npt.NDArray[np.uint64]:
    """Returns a 64-bit hash of each row. Two of 5 million different rows agree with a probability below 1e-6."""
    total = np.zeros(1, dtype=np.uint64)
    for values in columns:
        mixed = (total ^ (values + 0.0).view(np.uint64)) * np.uint64(0x9E3779B97F4A7C15)  # adding 0 makes -0 zero
        total = mixed ^ (mixed >> np.uint64(32))
    return total


def _equal_rows(columns: Iterable[npt.NDArray[np.float64]], hashes: npt.NDArray[np.uint64]) -> list[Finding]:
    same = equal_rows.count_unexplained(columns, hashes)
    text = (
        f"{same} row{'s have' if same > 1 else ' has'} {EQUAL_ROWS}: if they are about the same"
        " person, keep one of them, because each row releases a label"
    )
    return [Finding(text=text, kind=DISCLOSURE)] if same else []


@dataclass(frozen=True, slots=True, kw_only=True)
class Disclosures:
    """Sentences about features that give labels away. They depend on the labels, so they are for the screen only.

    Args:
        sentences: What each feature or column gives away, or several together, by their names.
        notes: At most one, for the strongest other column whose ranges give most labels. That is not a warning, because
            an honest measurement can do as well.
    """

    sentences: dict[tuple[str, ...], str]
    notes: list[str]


def disclosures(
    features: npt.NDArray[np.float64], names: tuple[str, ...], labels: npt.NDArray[np.integer]
) -> Disclosures:
    """Names features that give all labels away, or some. Reads labels, so its lines are for the local screen only.

    ``features`` has shape (n, d), and ``labels`` has the class index of each row.
    """
    if len(labels) < _MIN_ROWS:
        return Disclosures(sentences={}, notes=[])
    if len(labels) > _MOST_ROWS:  # every second row would miss a class if the classes alternate
        sample = np.sort(np.random.default_rng(0).choice(len(labels), _MOST_ROWS, replace=False))
        features, labels = features[sample], labels[sample]
    features = np.asfortranarray(features)  # all checks read whole columns
    commonest = np.bincount(labels).max() / len(labels)
    openings: dict[str, str] = {}  # the start of a sentence for each column
    partly: dict[str, str] = {}
    by_ranges = {ranges.name: ranges for ranges in telling_ranges(features, names, labels)}
    for name, column in zip(names, features.T, strict=True):
        counts = _counts(column, labels)
        accuracy = counts.max(axis=1).sum() / len(labels)
        if name in by_ranges and _is_definition(by_ranges[name]):
            openings[name] = f"{name!r} alone reveals the label of {_share_of_rows(by_ranges[name], len(labels))}"
        elif accuracy >= TELLS and accuracy - commonest > (1 - commonest) / 2:
            openings[name] = f"{name!r} alone reveals the label of {accuracy:.0%} of the rows"
        elif _marks_a_class(counts):
            openings[name] = f"{name!r} alone reveals which rows have one of the classes"
        elif revealed := revealed_by(name, column, labels):
            partly.setdefault(column_of(name), f"{name!r} alone reveals {revealed}")
    for whole, revealed, is_all in revealing_categories(features, names, labels):
        if whole in openings or _is_of_persons(whole):  # several rows of one person have one label, and reveal nothing
            continue
        if is_all:
            openings = {name: text for name, text in openings.items() if column_of(name) != whole}
        (openings if is_all else partly)[whole] = f"{whole!r} alone reveals {revealed}"
    named = {column_of(name) for name in openings}
    together: dict[str, tuple[str, ...]] = {}
    for checkboxes, revealed in revealing_checkboxes(features, names, labels):
        if not named.intersection(checkboxes):
            partly = {name: text for name, text in partly.items() if name not in checkboxes}
            together[", ".join(checkboxes)] = tuple(checkboxes)
            openings[", ".join(checkboxes)] = f"{', '.join(map(repr, checkboxes))} together reveal {revealed}"
    sentences = {together.get(name, (name,)): text for name, text in openings.items()}
    sentences |= {(name,): text for name, text in partly.items() if name not in named}
    others = [ranges for name, ranges in by_ranges.items() if name not in openings and column_of(name) not in partly]
    return Disclosures(
        sentences=sentences,
        notes=_note_on_strongest(others, len(labels)),
    )


def about_gaps(rows: Rows, findings: Iterable[Finding], labels: npt.NDArray[np.integer]) -> list[Finding]:
    """Extends the question about mostly empty columns by those whose gaps give labels away, as a date of death does.

    To keep such a column for its gaps also lets it be published, so the user must hear of that first.
    """
    names = tuple(name for one in findings if one.open and one.kind == "mostly empty" for name in one.answer[1::2])
    if not names:
        return []
    gaps = np.column_stack([missing_texts(cells)[cells.codes] for cells in map(rows.column, names)])
    revealing = [name for group in disclosures(gaps.astype(np.float64), names, labels).sentences for name in group]
    listed = quote_list(revealing, len(revealing))
    text = f"the gaps of {listed} give labels away, so keep such a column only if these labels may be public"
    answer = tuple(word for name in revealing for word in ("--leave-out", name))
    return [Finding(text=text, answer=answer, open=True, reads_labels=True, kind=DISCLOSURE)] if revealing else []


def about_many_values(rows: Rows, findings: Iterable[Finding], labels: npt.NDArray[np.integer]) -> list[Finding]:
    """Returns a note on each column that is left out for its many values, and gives labels away, as a diagnosis does.

    A poor verdict advises keeping such columns. That advice is saved, so it cannot spare the revealing ones.
    """
    notes = []
    for name in columns_to_keep(findings):
        revealed, _ = revealed_by_groups(rows.column(name).codes.astype(np.int64), labels)
        if revealed:
            text = f"{name!r} is left out; keep it only if labels may be public, because it reveals {revealed}"
            notes.append(Finding(text=text, reads_labels=True, kind=DISCLOSURE))
    return notes


def _is_definition(ranges: Ranges) -> bool:
    """Returns whether ranges are so exact that the label was probably defined by them."""
    if ranges.rows < _ROWS_FOR_AN_ERROR:
        return ranges.errors == 0
    return ranges.share >= TELLS and ranges.errors <= _WRONG_OF_GUESSING * ranges.errors_of_guessing


def _note_on_strongest(candidates: list[Ranges], rows: int) -> list[str]:
    """Names one column only, because related measurements are often about equally strong."""
    if not candidates:
        return []
    strongest = max(candidates, key=lambda ranges: ranges.rows - ranges.errors)
    return [
        f"ranges of {strongest.name!r} give the label of {_share_of_rows(strongest, rows)}: a good measurement can do"
        f" that, but features are public; if the label was derived from this column, {LEAVE_IT_OUT}"
    ]


def _share_of_rows(ranges: Ranges, rows: int) -> str:
    if ranges.rows < rows:
        return f"{ranges.share:.0%} of the rows in which it has a value"
    return f"{ranges.share:.0%} of the rows"


def _is_of_persons(name: str) -> bool:
    """Returns whether a column is named like the id of a person. That of a diagnosis or a product is a code."""
    return bool(
        re.search(rf"(^|_)({PERSON_WORDS}(_?(id|no|nr|number|name))?|u?subjid|pt_?id)$|^([pu]|uu|gu)?id$", words(name))
    )


def _counts(column: npt.NDArray[np.float64], labels: npt.NDArray[np.integer]) -> npt.NDArray[np.int64]:
    """Counts the rows of each class for each value or bin of a column. Returns shape (values or bins, classes)."""
    values, place = values_and_places(column)
    bins = min(_BINS, max(2, len(labels) // 20))
    classes = int(labels.max()) + 1
    if len(values) > max(bins, classes):
        place = np.searchsorted(np.quantile(column, np.arange(1, bins) / bins, method="lower"), column)
    counts = np.bincount(place.ravel() * classes + labels, minlength=(int(place.max()) + 1) * classes)
    return counts.reshape(-1, classes)


def _marks_a_class(counts: npt.NDArray[np.int64]) -> bool:
    """Returns whether a column of two values sets one class apart, as each one-hot column of the label does."""
    if len(counts) != 2:
        return False
    different = counts.sum(axis=1, keepdims=True) + counts.sum(axis=0) - 2 * counts  # the value or the class, not both
    alike = np.minimum(counts, counts.sum() - counts - different)  # the fewer of the rows with both, and with neither
    return bool(((alike >= _MIN_CLASS) & (different <= (1 - TELLS) * alike)).any())
