"""Words the notes and questions about the label column, each for a terminal and for a log."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import numpy as np

from p2p_labeldp.data.class_lists import HOW_TO_NAME_A_COMMA, as_list
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns import spellings
from p2p_labeldp.data.user_tables.columns.column_readings import OTHER
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.remedies import Wording, remedy

FEW = 10  # with three or more classes, a class with fewer rows gets a note
MIN_NAMED = 5  # a class with fewer rows is named in a release only if the user names it
_MOST_LISTED = 5  # labels in one sentence
FIELD = "data.label"
CLASSES = "data.classes"
CLASS_NAMES = "class names"
"""Kind of the questions about classes whose spelling or type a single label could change."""
CLASSES_OPTION = Wording("--classes", python="classes=")


@dataclass(frozen=True, slots=True)
class LabelQuestions:
    """Creates the notes and questions about a label column. ``meant`` has its texts after the ``replacements``."""

    name: str
    cells: Cells
    meant: list[str]
    place_of_row: Callable[[int], str]
    replacements: dict[str, str]

    def place(self, text: str) -> str:
        """Returns the location, such as "line 7", of the first cell with this text."""
        return self.place_of_row(int(np.argmax(self.cells.codes == self.meant.index(text))))

    def read(self, text: str, reading: str) -> tuple[str, str]:
        """Returns the ``--read`` arguments that replace ``text`` by ``reading``."""
        return "--read", f"{self.name}:{text}={reading}"

    def note(
        self, kind: str, text: str, *answer: str, logged: str = "", open: bool = False, field: str = FIELD
    ) -> Finding:
        """Returns a note or question that depends on single labels."""
        sentences = Finding(text=text, logged=logged, reads_labels=True)
        return replace(sentences, column=self.name, answer=answer, open=open, field=field, kind=kind)

    def unknown(self, counts: dict[str, int], classes: Sequence[str]) -> Finding:
        """Returns a question about labels that are not among the given classes. ``counts`` has their rows."""
        label = next((text for text in counts if counts[text] >= MIN_NAMED), min(counts))
        problem = f" in column {self.name!r} is not one of {', '.join(classes)}; correct it, or add it"
        as_other = remedy(f"; or count it as {OTHER} with {quoted(with_other(classes))}")
        text = repr(label[:40]) + problem
        answer = self.read(label, "")
        if counts[label] < MIN_NAMED:
            answer = with_other(classes)
            text += as_other
        if "," in label:
            text += remedy(f"; in --classes, {HOW_TO_NAME_A_COMMA}")
        return self.note(
            "unknown class", text, *answer, logged="a label" + problem + as_other, open=True, field=CLASSES
        )

    def as_other(self, texts: Sequence[str]) -> Finding:
        """Returns a note on the labels that count as ``OTHER``, among which the user would see a forgotten class."""
        verb = "count" if texts[1:] else "counts"
        return self.note("other class", f"in {self.name!r}, {listed_labels(texts)} {verb} as the class {OTHER}")

    def too_rare(self, counts: dict[str, int], answer: Sequence[str]) -> Finding:
        """Returns the question about classes whose names would be about a few people. ``counts`` has their rows."""
        label, *more = counts
        subject = f"labels {listed_labels(list(counts))} have fewer than {MIN_NAMED} rows each"
        text = subject if more else f"label {label!r} has fewer than {MIN_NAMED} rows"
        it = "them" if more else "it"
        text += ", and the names of classes are public" + remedy(f"; {quoted(answer)} hides {it}" if answer else "")
        text += f"; you can merge {it} with another class in the table, or name all classes with " + CLASSES_OPTION
        logged = f"a class of {self.name!r} has fewer than {MIN_NAMED} rows, and the names of classes are public; name"
        logged += " the classes with " + CLASSES_OPTION + f", where {OTHER} stands for all that you do not name"
        return replace(self.note("rare class", text, *answer, logged=logged, field=CLASSES), stops_release=True)

    def close_spellings(self, rivals: Sequence[str], answer: Sequence[str]) -> Finding:
        """Returns the question about a class whose name a single label could change."""
        problem = " about equally often, so a single label could decide its public name"
        advice = "; name the classes with " + CLASSES_OPTION
        text = f"a class of {self.name!r} is spelled {listed_labels(rivals)}" + problem
        text += remedy(f"; add {quoted(answer)}", python=advice.python)
        logged = f"a class of {self.name!r} is spelled in several ways" + problem + advice
        return replace(self.note(CLASS_NAMES, text, *answer, logged=logged, field=CLASSES), stops_release=True)

    def one_or_two(self, text: str, other: str) -> Finding:
        """Returns a question on whether two labels that differ only in upper and lower case mean the same class."""
        answer = self.read(text, other)
        question = f"column {self.name!r} has the classes {other!r} and {text!r}; if they are the same class"
        question += ", " + Wording(f"add {quoted(answer)}", python="write them alike") + "; if not, rename one"
        logged = f"two classes of {self.name!r} differ only in case; write them alike, or rename one"
        return self.note("spelling", question, *answer, logged=logged, open=True)

    def mistyped(self, text: str, meant: str, rows: int) -> Finding:
        """Returns a question about a label that looks like a typing error or abbreviation of the class ``meant``."""
        answer = self.read(text, meant)
        often = f"once, in {self.place(text)}" if rows == 1 else f"in {rows} rows, first in {self.place(text)}"
        options = f"{quoted(answer)}, or {quoted(self.read(text, text))} if it is a class"
        if rows < MIN_NAMED:
            options += ", which publishes its name; " + CLASSES_OPTION + f" with {OTHER} hides it"
        # Only the user can answer for other pairs.
        sure = spellings.is_slip(text, meant) or spellings.abbreviated([text, meant])
        asked = f"label {text!r} occurs {often}; did you mean {meant!r}?" + remedy(f" Then {options}")
        logged = f"a label in {self.name!r} looks like a typing error; correct it, or name the classes with "
        return self.note("typing error", asked, *(answer if sure else ()), logged=logged + CLASSES_OPTION, open=True)

    def rare(self, text: str) -> Finding:
        """Returns a note that a class has few rows, with the options that merge or remove it."""
        merge = quoted(self.read(text, "OTHER"))
        drop = quoted(self.read(text, ""))
        cost = f"label {text!r} has fewer than {FEW} rows: every further class needs more noise for all labels"
        return self.note("rare class", cost + remedy(f"; {merge} merges it into class OTHER, {drop} leaves it out"))


def with_other(classes: Sequence[str]) -> tuple[str, str]:
    return "--classes", as_list(dict.fromkeys([*classes, OTHER]))


def listed_labels(texts: Sequence[str]) -> str:
    more = f" and {len(texts) - _MOST_LISTED:,} more" if texts[_MOST_LISTED:] else ""
    return ", ".join(map(repr, short_forms(texts[:_MOST_LISTED], 40))) + more
