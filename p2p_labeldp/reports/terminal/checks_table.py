"""The answer of ``verify``: the verdict, and every check that its reader must see."""

from collections.abc import Sequence

from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Marked, Part, TextSection, Tone
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.statement.check_result import Check, CheckStatus
from p2p_labeldp.user_io.wording import counted

_PRINTED_NAMES = {
    "terms": "settings",
    "holding minima": "fewest members",
    "views": "adversaries",
    "facts": "events",
    "coins": "randomness",
}
"""Plain names of checks, by their names in ``--json``."""
_ROUTINE = frozenset({
    *("terms", "deltas", "holding minima", "flips", "epsilons", "config.json", "result.json", "facts", "sizes"),
    *("reports", "outcomes", "noisy.csv", "who asked whom", "receipts", "effects", "model", "files"),
})  # fmt: skip
"""Checks of which the short form gives only the name if they pass. The others state a guarantee or its conditions."""


def caveat_of(*, is_private: bool, epsilon: float | None, has_evidence: bool) -> str | None:
    """Returns why a statement gives little assurance even if it passes all checks; None if there is no such reason.

    Args:
        is_private: Whether the run had no seed, and its epsilon is finite.
        epsilon: The largest stated epsilon; None if no cluster took part.
        has_evidence: Whether the statement is signed, or was compared with the files of its run.
    """
    if not is_private:
        return "this run is not private"
    if epsilon is None:
        return "no cluster took part"
    if not has_evidence:
        return "anyone could have written this file"
    return "the guarantee is weak" if epsilon_scale.is_weak(epsilon) else None


def sections(checks: Sequence[Check], *, caveat: str | None, verbose: bool = False) -> list[TextSection]:
    """Returns the checks, followed by the verdict with its ``caveat``."""
    routine = [check for check in checks if check.status is CheckStatus.OK and check.name in _ROUTINE and not verbose]
    listed = [check for check in checks if check not in routine]
    if not verbose:
        listed.sort(key=lambda check: check.status is CheckStatus.FAILED)  # failures stand next to the verdict
    rows = [
        (_name(one), "FAILED" if one.status is CheckStatus.FAILED else one.status.value, one.text) for one in listed
    ]
    verdict: list[Part] = [_verdict(checks, caveat)]
    if routine:
        verdict.append(f"Also ok: {', '.join(map(_name, routine))}. --verbose says what each covers.")
    return [TextSection("", [layout.listing(rows)]), TextSection("Verdict", verdict)]


def _verdict(checks: Sequence[Check], caveat: str | None) -> Marked:
    if failed := [_name(check) for check in checks if check.status is CheckStatus.FAILED]:
        return Marked(Tone.BAD, "Do not rely on this guarantee.", f"These checks failed: {', '.join(failed)}.")
    passed = sum(check.status is CheckStatus.OK for check in checks)
    counts = f"{counted(passed, 'check')} passed, and {len(checks) - passed} could not be made."
    if caveat is None:
        return Marked(Tone.GOOD, "No check failed:", counts)
    return Marked(Tone.WARNING, f"No check failed, but {caveat}:", counts)


def _name(check: Check) -> str:
    return _PRINTED_NAMES.get(check.name, check.name)
