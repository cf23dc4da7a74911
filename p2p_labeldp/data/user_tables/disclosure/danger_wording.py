"""Words the dangers that the ``gate`` has found as questions with their answers, or as notes once they are answered."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from p2p_labeldp.data.user_tables.choices import DIFFERENT_PEOPLE, REPEATED_PEOPLE
from p2p_labeldp.data.user_tables.columns.decisions import MAX_MISSING
from p2p_labeldp.data.user_tables.columns.missing_codes import MISSING_CODE, FarCode
from p2p_labeldp.data.user_tables.disclosure.gate import ABOUT_LABELS, Danger, DangerKind
from p2p_labeldp.data.user_tables.disclosure.singling_out import PERSONAL
from p2p_labeldp.data.user_tables.findings import DISCLOSURE, SEVERAL_ROWS, Finding, quoted
from p2p_labeldp.user_io.remedies import Wording, remedy

_MOST_QUESTIONS = 5  # about revealing columns; the further ones share a question
_UNPROTECTED = "features are public, so these labels are not protected"
_INVENTED = (
    "the features then show the labels at the ends of these lines; remove the invented rows, and oversample only after"
    " the release"
)


def about(dangers: Iterable[Danger], kept: Collection[str | None], *, python: str = "data.keep") -> list[Finding]:
    """Returns a question for each danger of the public columns, or a note if ``kept`` has the answer.

    ``python`` is what a caller gives answers in: a key of the settings, or the argument ``keep``.
    """
    answers = _Answers(kept, python)
    public = [danger for danger in dangers if danger.is_public]
    revealing = [danger for danger in public if danger.kind in ABOUT_LABELS]
    public = [one for one in public if one.kind not in ABOUT_LABELS and not any(name in kept for name in one.without)]
    findings = list(answers.about_contradiction())
    for danger in public:
        if danger.kind is DangerKind.SINGLES_OUT:
            findings.append(answers.about_columns(danger, f"{danger.text}, and features are public"))
        elif danger.kind is DangerKind.HOLDS_CLASSES:
            findings.append(answers.about_columns(danger, danger.text))
        elif danger.code is not None:
            findings += answers.about_code(danger, danger.code)
        elif danger.kind is DangerKind.INVENTED_ROWS:
            findings.append(replace(_finding(danger, f"{danger.text}: {_INVENTED}"), stops_release=True))
        else:
            findings += answers.about_rows(danger, among=public)
    for are_kept in (False, True):
        listed = [one for one in revealing if all(name in kept for name in one.columns) == are_kept]
        if len(listed) > _MOST_QUESTIONS + 1:
            further = tuple(name for one in listed[_MOST_QUESTIONS:] for name in one.columns)
            text = f"each of {', '.join(map(repr, further))} also reveals labels"
            listed[_MOST_QUESTIONS:] = [Danger(DangerKind.REVEALS_LABELS, further, text)]
        findings += map(answers.about_labels, listed)
    return findings


def _finding(danger: Danger, text: str, advice: str = "") -> Finding:
    """No sentence of the gate has a label, a line or a count of labels, so a log gets all of it."""
    whole = text + advice
    saved = text if advice else ""
    return Finding(text=whole, logged=whole, saved=saved, kind=DISCLOSURE, reads_labels=danger.reads_labels)


def beside_offers(findings: Iterable[Finding], dangers: Iterable[Danger]) -> list[Finding]:
    """Returns the reader's ``findings``, and after each one that offers ``--keep``, the dangers of that answer.

    To keep a column answers every question about it, so the user must hear of them first. No advice or suggested
    command keeps a column that may identify people.
    """
    of_offered = [danger for danger in dangers if not danger.is_public]
    result = []
    for finding in findings:
        own = [danger for danger in of_offered if danger.columns[0] in offered_by(finding)]
        if finding.says_identifier:
            own = [danger for danger in own if danger.reads_labels]
        is_suggested = finding.answer[:1] == ("--keep",)
        if any(not danger.reads_labels for danger in own):
            finding = replace(finding, can_be_kept=False, answer=() if is_suggested else finding.answer)
        result.append(finding)
        result += [
            replace(
                _finding(danger, f"{danger.text}; keep it only if that may be public"),
                column=danger.columns[0],
                answer=("--leave-out", danger.columns[0]) if finding.open else (),
                open=finding.open,
            )
            for danger in own
        ]
    return result


def offered_by(finding: Finding) -> tuple[str, ...]:
    """Returns the columns that a finding of the reader offers to keep."""
    if not finding.offers_keep:
        return ()
    return finding.answer[1::2] if finding.column is None else (finding.column,)


@dataclass(frozen=True, slots=True)
class _Answers:
    """Words the questions, given the answers in ``kept``. A Python caller gives these in ``python``."""

    kept: Collection[str | None]
    python: str

    def _in_python(self, names: Sequence[str]) -> str:
        return f"keep={list(names)!r}" if self.python == "keep" else f"settings={ {self.python: list(names)}!r}"

    def _keeping(self, *names: str) -> Wording:
        return Wording(quoted(word for name in names for word in ("--keep", name)), python=self._in_python(names))

    def about_contradiction(self) -> Iterator[Finding]:
        """Yields a question if both answers about people are given."""
        if REPEATED_PEOPLE in self.kept and DIFFERENT_PEOPLE in self.kept:
            text = f"{REPEATED_PEOPLE!r} and {DIFFERENT_PEOPLE!r} are both kept, and contradict each other"
            advice = f"; give only {REPEATED_PEOPLE!r} if anybody has more than one row"
            yield Finding(text=text + advice, kind=DISCLOSURE, stops_release=True)

    def about_labels(self, danger: Danger) -> Finding:
        """Returns the question about columns that give labels away."""
        if danger.kind is not DangerKind.STANDS_OUT or danger.columns[0] in self.kept:
            return self.about_columns(danger, f"{danger.text}: {_UNPROTECTED}")
        leave_out = ("--leave-out", *danger.columns)
        asked = ". Was it known before the outcome, and may it be public? If so, "
        advice = remedy(
            f"{asked}add {quoted(['--keep', *danger.columns])}, and otherwise {quoted(leave_out)}",
            python=f"{asked}give {self._in_python(danger.columns)}, and otherwise remove it from the features",
        )
        question = _finding(danger, f"{danger.text}, as an honest test often does", advice)
        return replace(question, column=danger.columns[0], answer=leave_out, stops_release=True)

    def about_columns(self, danger: Danger, text: str) -> Finding:
        """Returns the question whether the columns of a danger may be public."""
        if not (names := [name for name in danger.columns if name not in self.kept]):
            return replace(_finding(danger, text), column=danger.columns[0])
        leave_out, keep = (tuple(word for name in names for word in (one, name)) for one in ("--leave-out", "--keep"))
        it, its = ("them", "their") if names[1:] else ("it", "its")
        advice = remedy(
            f"; add {quoted(leave_out)}, or {quoted(keep)} if {its} values may be public",
            python=f"; remove {it} from the features, or give {self._in_python(names)} if {its} values may be public",
        )
        return replace(_finding(danger, text, advice), column=names[0], answer=leave_out, stops_release=True)

    def about_rows(self, danger: Danger, *, among: Sequence[Danger]) -> Iterator[Finding]:
        """Yields the question about several rows of one person, and that about publishing their code.

        Neither answers the other: to leave the code out removes no row, and to keep it says nothing about people.
        """
        if REPEATED_PEOPLE in self.kept:  # the saved note gives the rating "per row", so it must not depend on labels
            if not danger.reads_labels:
                yield _finding(danger, f"{danger.text}: {SEVERAL_ROWS}")
        elif DIFFERENT_PEOPLE in self.kept:
            if not danger.reads_labels:
                yield _finding(danger, f"{danger.text}; the owner of the table says that these are different people")
        elif danger.kind is DangerKind.EQUAL_ROWS:
            advice = "if they are about the same person, keep one of them, because each row releases a label"
            yield _finding(danger, f"{danger.text}: {advice}")
        elif danger.kind is DangerKind.HOUSEHOLDS:
            otherwise = remedy("; if they are one person, say so with " + self._keeping(REPEATED_PEOPLE))
            yield _finding(danger, f"{danger.text}; they count as different people", otherwise)
        else:
            advice = ", or accept that with " + self._keeping(REPEATED_PEOPLE)
            advice += "; if they are different people, say so with " + self._keeping(DIFFERENT_PEOPLE)
            if self.python == "keep":
                advice += ", or give their ids in peers="
            yield replace(_finding(danger, f"{danger.text}: {SEVERAL_ROWS}", remedy(advice)), stops_release=True)
        is_asked = any(one.kind is DangerKind.SINGLES_OUT and one.columns == danger.columns for one in among)
        if danger.is_feature and not is_asked:
            how = "may identify a household" if danger.kind is DangerKind.HOUSEHOLDS else PERSONAL
            yield self.about_columns(danger, f"{danger.columns[0]!r} {how}, and features are public")

    def about_code(self, danger: Danger, code: FarCode) -> Iterator[Finding]:
        """Yields the question whether a number such as 999 is real, or a note if such a number often is."""
        [name] = danger.columns
        note = Finding(text=danger.text, column=name, kind=MISSING_CODE)
        if not code.is_in_cells:
            advice = (
                f" Then replace it, for example by the median; if it is a real value, name {name!r} in {self.python}"
            )
            if code.is_likely and name not in self.kept:
                yield replace(note, text=note.text + remedy(advice, python=advice), saved=note.text, stops_release=True)
            return
        as_missing, as_it_is = (("--read", f"{name}:{code.text}={meant}") for meant in ("", code.text))
        needs_keep = code.gaps > MAX_MISSING  # so that option says nothing about the code
        if not code.is_likely or (name in self.kept and not needs_keep):
            yield replace(note, text=note.text + remedy(f" Then {quoted(as_missing)}"))
            return
        real = (
            f"give the table as a file, with {as_it_is[1]!r} in data.read"
            if needs_keep
            else f"name {name!r} in data.keep"
        )
        question = note.text + remedy(
            f" Then {quoted(as_missing)}, or {quoted(as_it_is)} if it is a real value",
            python=f" Then replace it by an empty value; if it is a real value, {real}",
        )
        yield replace(note, text=question, saved=note.text, answer=as_missing, stops_release=True)
