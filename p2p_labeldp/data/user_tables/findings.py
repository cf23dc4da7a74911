"""Remarks and questions about a table, with the option that settles each.

Whatever prints, warns or raises takes the findings from ``shown``, the one place that decides what a log may get.
"""

import dataclasses
import re
import shlex
import sys
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import label_details
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.remedies import Wording, Wordings, for_python, joined, remedy, worded, wordings_of
from p2p_labeldp.user_io.wording import counted, printable

FIELD = "data.csv"
DISCLOSURE = "disclosure"
"""Kind of the findings about a leak."""
LOST_BY_PANDAS = "pandas reads a class such as 'None' or 'NA' as missing, unless it gets keep_default_na=False"
SEVERAL_ROWS = "the guarantee is for one row, and weaker for a person with several; keep one row for each person"
"""End of the warning about several rows of one person. Saved results are searched for it, so it must not change."""
KEPT_AS_ASKED = "kept as the owner of the table asked, whatever that reveals"
"""End of the note on kept columns. Saved results are searched for it too."""
AS_ASKED = "as asked"
"""Why a column is left out if ``--leave-out`` names it."""
MOST_WORDS = 8  # categories that a summary names
ROUTINE = (
    *("category", "codes", "dates", "decimal sign", "fractions", "gaps", "left out", "limit", "lists"),
    *("missing code", "mostly empty", "short forms", "spelling", "unit", "value labels", "words"),
)
"""Kinds of notes that only say how a column is read."""
_NAMING_COLUMNS = ("--leave-out", "--keep")  # the values of other options can be labels
_FEW_NOTES = 2
_MOST_NAMES = 3
_MOST_TO_KEEP = 10  # columns in one piece of advice


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """A note or a question about a table, for its user.

    Args:
        text: The sentence. It names the column and, where one cell is meant, its value and line. It can be given as a
            ``Wording``, and is kept as a plain text.
        column: Name of the column; None if the whole table is meant.
        answer: Command-line arguments that would resolve it. ``look`` adds them to the command that it suggests.
        open: Whether it is a question that the user must answer before the table can be used.
        reads_labels: Whether the sentence depends on individual labels. If so, it is never saved or logged.
        field: Configuration key to name if the question is raised as an error.
        saved: The sentence for files, if ``text`` has a line number or quotes a cell. In a table that is sorted by its
            label, both can reveal labels.
        kind: What was found, such as ``gaps`` or ``several units``. It stays when the sentence is reworded.
        wordings: The words of its sentences for readers who have no options. They are filled in.
        can_be_kept: Whether the column is left out for its many values, and ``--keep`` may well give a better model.
        stops_release: Whether it is a question only before a private release. Otherwise it is shown as a note.
        offers_keep: Whether the sentence offers to keep its column, or the columns of its ``answer``.
        says_identifier: Whether the sentence says that the column identifies people, or may do so.
        has_advice: Whether the sentence says how the table can be changed, so that its column is used.
        why_left_out: For the kind ``left out``, the column and the reason, in the words for Python.
        logged: The sentence for a pipe, a warning or an exception, which can all end in a log. It names the columns,
            the kind of question and the way out, but no label, line or count.
    """

    text: str
    column: str | None = None
    answer: tuple[str, ...] = ()
    open: bool = False
    reads_labels: bool = False
    field: str = FIELD
    saved: str = ""
    kind: str = ""
    wordings: Wordings = dataclasses.field(default_factory=dict, compare=False, repr=False)
    can_be_kept: bool = False
    stops_release: bool = False
    offers_keep: bool = False
    says_identifier: bool = False
    has_advice: bool = False
    why_left_out: str = ""
    logged: str = ""

    def __post_init__(self) -> None:
        texts = {name: worded(getattr(self, name), self.wordings) for name in ("text", "saved", "logged")}
        object.__setattr__(self, "wordings", wordings_of(texts.values()))
        for name, text in texts.items():
            object.__setattr__(self, name, str(text))

    @property
    def wording(self) -> str:
        """The sentence with its words for each reader."""
        return worded(self.text, self.wordings)

    def after(self, prefix: str) -> Finding:
        """Returns the finding with words before its sentence, such as the name of one of two tables."""
        logged = self.logged and prefix + worded(self.logged, self.wordings)
        return dataclasses.replace(self, text=prefix + self.wording, logged=logged)


def shown(findings: Iterable[Finding]) -> list[Finding]:
    """Returns the findings as they may be printed, warned of or raised now; see ``label_details``.

    A log gets the ``logged`` sentence. A finding that has read labels and lacks one gives only its column and kind.
    If it is a mere note, it gives nothing, because a single label can decide whether it is there.
    """
    if label_details.are_shown():
        return list(findings)
    told: list[Finding] = []
    seen = set()
    for finding in findings:
        if not (finding.logged or finding.reads_labels):
            told.append(finding)
        elif finding.logged or finding.open or finding.stops_release or finding.kind == DISCLOSURE:
            logged = _for_log(finding)
            if logged.text not in seen:  # the number of equal sentences would count labels
                seen.add(logged.text)
                told.append(logged)
    return told


def _for_log(finding: Finding) -> Finding:
    names_columns = all(option in _NAMING_COLUMNS for option in finding.answer[::2])
    answer = finding.answer if names_columns or not finding.reads_labels else ()
    text = worded(finding.logged, finding.wordings)
    if not text:
        subject = "the table" if finding.column is None else repr(finding.column)
        problem = "may reveal labels" if finding.kind == DISCLOSURE else f"raises a question ({finding.kind})"
        text = f"{subject} {problem}" + remedy(f"; add {quoted(answer)}" if answer else "")
    if text != finding.text and not finding.open:  # an error points there once, for all its questions
        text += label_details.SEE_LOOK
    return dataclasses.replace(finding, text=text, logged=text, answer=answer)


def table_error(text: str) -> ConfigurationError:
    """Returns the error for a table that cannot be used. ``text`` gives the cause and the remedy."""
    return ConfigurationError(text, field=FIELD)


def as_key(name: str) -> Wording:
    """Returns an option that says how a file is read. In Python, it is a key of the section ``data``."""
    return Wording(f"--{name}", python=f"data.{name}")


def saved_notes(findings: Iterable[Finding]) -> tuple[str, ...]:
    """Returns the sentences that files may hold, sorted. They do not depend on labels or on the order of rows."""
    return tuple(sorted({finding.saved or finding.text for finding in findings if not finding.reads_labels}))


def about_several_rows(notes: Iterable[str]) -> list[str]:
    """Returns those of the notes that warn of several rows of one person."""
    return [note for note in notes if note.endswith(SEVERAL_ROWS)]


def about_limits(notes: Iterable[str]) -> list[str]:
    """Returns those of the notes that limit the guarantee. A learner without the table needs them for its result."""
    return [note for note in notes if note.endswith((SEVERAL_ROWS, KEPT_AS_ASKED))]


def worded_notes(notes: Iterable[str], findings: Iterable[Finding]) -> tuple[str, ...]:
    """Returns the ``saved_notes`` of these findings with their words for each reader."""
    wordings = {text: words for finding in findings for text, words in finding.wordings.items()}
    return tuple(worded(note, wordings) for note in notes)


def left_out_warnings(findings: Iterable[Finding]) -> list[str]:
    """Returns a warning for a Python caller, who sees no notes, if columns were left out without being asked for."""
    notes = [one.why_left_out for one in findings if one.why_left_out]
    return [f"the model does not use {counted(len(notes), 'column')}: " + "; ".join(notes)] if notes else []


def columns_to_keep(findings: Iterable[Finding]) -> tuple[str, ...]:
    """Returns the columns that are left out for their many values, and that ``--keep`` would use."""
    return tuple(finding.column for finding in findings if finding.can_be_kept and finding.column is not None)


def advice_to_keep(names: Sequence[str]) -> list[str]:
    """Returns the advice on these ``columns_to_keep`` for a poor model, if there are any.

    It does not offer ``--keep``, because it is saved, and so cannot say which of the columns give labels away.
    """
    if not names:
        return []
    first = names[:_MOST_TO_KEEP]
    more = f" and {len(names) - len(first):,} more" if names[len(first) :] else ""
    listed = ", ".join(map(repr, short_forms(first, 30))) + more
    subject = f"{listed} have too many values and are" if names[1:] else f"{listed} has too many values and is"
    where = Wording("`look` says", python="the warnings on the table say", plain="the notes on the table say")
    return [f"{subject} left out: " + where + " how to use the common ones, and what that would reveal"]


def unlabelled_warnings(findings: Iterable[Finding]) -> list[str]:
    """Returns a warning for a Python caller if the rows without a label can be a whole class."""
    doubts = {one.kind: one for one in findings if one.kind in ("no label", "lost class") and one.reads_labels}
    return [for_python(doubts[kind].wording) for kind in ("lost class", "no label") if kind in doubts][:1]


@dataclass(frozen=True, slots=True, kw_only=True)
class ColumnSummary:
    """How one column of a table is read. ``kind`` is ``number``, ``category``, ``list``, ``label`` or ``left out``.

    Categories, lists and the label have ``categories``, numbers have ``minimum`` and ``maximum``, and a column that is
    left out has a reason in ``why``. ``missing`` is the number of rows without a value.
    """

    name: str
    kind: str
    categories: tuple[str, ...] | None = None
    minimum: float | None = None
    maximum: float | None = None
    missing: int = 0
    why: str = ""

    def __str__(self) -> str:
        """Describes how the column is read, for example "number, 31 to 84; 2 missing"."""
        if self.kind == "left out":
            return f"left out: {self.why}"
        if self.kind == "number":
            text = f"number, {self.minimum:.6g} to {self.maximum:.6g}"
        else:
            words = short_forms(self.categories or (), 30)[:MOST_WORDS]
            listed = ("; " if any("," in word for word in words) else ", ").join(words)
            more = len(self.categories or ()) - MOST_WORDS
            text = f"{listed}{f' and {more} more' if more > 0 else ''}" or "to be settled"
        if self.kind == "label":
            return f"LABEL, protected: {text}"
        if self.kind == "list":
            return f"list of {text}; {self.missing} empty" if self.missing else f"list of {text}"
        return f"{text}; {self.missing} missing" if self.missing else text

    @property
    def can_be_label(self) -> bool:
        """Whether the column could be the label: it is categorical, or numeric with a range of at most 2."""
        if self.kind == "category":
            return True
        few = self.minimum is not None and self.maximum is not None and self.maximum - self.minimum <= 2
        return self.kind == "number" and few and float(self.minimum or 0).is_integer()


class ManyTextsSummary(ColumnSummary):
    """The summary of a column that is left out because it has too many different texts."""

    __slots__ = ()


class UnsettledTable(ConfigurationError):
    """The table cannot be used until the user answers the open questions among ``findings``.

    The message lists all of them, as far as they may be ``shown``. The ``findings`` keep their details.
    """

    def __init__(self, findings: Iterable[Finding]) -> None:
        self.findings = tuple(findings)
        self.questions = tuple(finding for finding in self.findings if finding.open)
        asked = shown(self.questions)
        if len(asked) == 1:
            super().__init__(asked[0].wording + self.where_details_are, field=asked[0].field)
        else:
            listed = joined("; ", (f"({i}) " + question.wording for i, question in enumerate(asked, 1)))
            super().__init__(f"{len(asked)} questions: " + listed + self.where_details_are, field=FIELD)

    @property
    def where_details_are(self) -> str:
        """The end of a message that may lack details; otherwise empty."""
        if label_details.are_shown() or not any(one.logged or one.reads_labels for one in self.questions):
            return ""
        in_python = "; the command `look` and this error's `findings` have the details"
        return Wording(label_details.SEE_LOOK, python=in_python, plain="")

    @property
    def answers(self) -> str:
        """Suggested options that answer the questions and may be ``shown``, quoted for a shell."""
        words = [word for finding in shown(self.questions) for word in finding.answer]
        options = dict.fromkeys(zip(words[::2], words[1::2], strict=True))  # two questions can have one answer
        return quoted(word for option in options for word in option)


def quoted(arguments: Iterable[str]) -> str:
    """Quotes arguments for a shell. Unprintable characters become escape sequences."""
    return " ".join(map(_quote_for_windows if sys.platform == "win32" else _quote_for_posix_shell, arguments))


def _quote_for_windows(argument: str) -> str:
    """Puts an argument in double quotes, which both cmd and PowerShell read.

    A character that is still special for one of them becomes an expression. PowerShell turns it back into the
    character. For cmd it is only text, so neither runs anything that a table contains.
    """
    if re.fullmatch(r"[\w./\\:=+-]+", argument):
        return argument
    text = re.sub(r'[$`"“”„]|%(?=\w)', lambda match: _expression(match[0]), argument)
    text = "".join(c if c.isprintable() else _expression(c) for c in text)
    return '"' + text + "\\" * (len(text) - len(text.rstrip("\\"))) + '"'  # else the last backslash takes the quote


def _expression(character: str) -> str:
    units = character.encode("utf-16-be", "surrogatepass").hex(" ", 2).split()
    return "".join(f"$([char]0x{unit})" for unit in units)


def _quote_for_posix_shell(argument: str) -> str:
    if printable(argument) == argument:
        return shlex.quote(argument)
    codes = {"\\": "\\\\", "'": "\\'"}
    return "$'" + "".join(codes.get(c, c if c.isprintable() else _escape(c)) for c in argument) + "'"


def _escape(character: str) -> str:
    code = ord(character)
    return f"\\u{code:04x}" if code <= 0xFFFF else f"\\U{code:08x}"


def merged(findings: Sequence[Finding], kinds: Collection[str] = ROUTINE) -> list[Finding]:
    """Replaces the notes of these kinds by one, unless they are few, so that questions and warnings stand out.

    Questions and notes on labels stay whole.
    """

    def is_routine(finding: Finding) -> bool:
        return finding.kind in kinds and not finding.open and not finding.reads_labels

    routine = [finding for finding in findings if is_routine(finding)]
    if len(routine) <= _FEW_NOTES:
        return list(findings)
    gaps = sum(finding.kind == "gaps" for finding in routine)
    left_out = [finding.column for finding in routine if finding.kind == "left out" and finding.column is not None]
    others = len(routine) - gaps - len(left_out)
    clauses = []
    if gaps:
        clauses.append(f"medians fill the gaps of {counted(gaps, 'column')}")
    if left_out:
        names = ", ".join(map(repr, short_forms(left_out[:_MOST_NAMES], 30)))
        more = f" and {len(left_out) - _MOST_NAMES:,} more" if len(left_out) > _MOST_NAMES else ""
        clauses.append(f"left out {names}{more}")
    if others:
        clauses.append(f"{counted(others, 'more note' if clauses else 'note')} on how columns are read")
    # To repeat a run for its notes would release the labels again, whereas `look` releases nothing.
    summary = Finding(text=f"{'; '.join(clauses)}; `look --verbose` lists them", kind="merged")
    return [summary, *(finding for finding in findings if not is_routine(finding))]
