"""Merges the many notes that only say how columns are read, so that questions and warnings stand out."""

from collections.abc import Collection, Sequence

from p2p_labeldp.data.user_tables.findings import Finding, short
from p2p_labeldp.user_io.wording import counted

ROUTINE = (
    *("category", "codes", "dates", "decimal sign", "fractions", "gaps", "left out", "limit"),
    *("missing code", "mostly empty", "short forms", "spelling", "unit", "value labels", "words"),
)
"""Kinds of notes that only say how a column is read."""
_FEW_NOTES = 2
_MOST_NAMES = 3


def merged(findings: Sequence[Finding], kinds: Collection[str] = ROUTINE) -> list[Finding]:
    """Replaces the notes of these kinds by one, unless they are few. Questions and notes on labels stay whole."""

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
        names = ", ".join(repr(short(name, 30)) for name in left_out[:_MOST_NAMES])
        more = f" and {len(left_out) - _MOST_NAMES:,} more" if len(left_out) > _MOST_NAMES else ""
        clauses.append(f"left out {names}{more}")
    if others:
        clauses.append(f"{counted(others, 'more note' if clauses else 'note')} on how columns are read")
    # To repeat a run for its notes would release the labels again, whereas `look` releases nothing.
    summary = Finding(text=f"{'; '.join(clauses)}; `look --verbose` lists them", kind="merged")
    return [summary, *(finding for finding in findings if not is_routine(finding))]
