"""The answer of the command ``audit``, from the keys of its JSON. Measured lower bounds are rounded down."""

from collections.abc import Mapping, Sequence
from typing import Any

from p2p_labeldp.auditing import verdicts
from p2p_labeldp.reports import failed_checks, measurements
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Marked, Part, TextSection, TextTable, Tone
from p2p_labeldp.user_io.wording import counted


def audited(
    record: Mapping[str, Any], *, failed: Sequence[str], threshold: float, about: str = "", verbose: bool = False
) -> list[TextSection]:
    """Returns the answer of ``audit``. ``failed`` names the failed checks, the smallest p-value first.

    ``about`` says what was audited. A failure comes first.
    """
    figures = measurements.audit_lines(record)
    finding = figures.pop("finding", None)
    p_values = {name: p_value for name, p_value in record["conformance"].items() if verbose or name in failed}
    clauses = {name: broken for name, broken in record.get("contract", {}).items() if verbose or broken}
    checks: list[Part] = []
    if p_values:
        checks.append(f"A check fails if its p-value is below {threshold:.3g}.")
        checks.append(TextTable([(name, f"{p_value:.3g}") for name, p_value in p_values.items()], ("check", "p-value")))
    if clauses:
        checks.append(layout.listing((name, broken or "holds") for name, broken in clauses.items()))
    sections = [
        TextSection("Epsilon", [*([about] if about else []), layout.listing(figures.items())]),
        TextSection("Checks", checks),
    ]
    verdict = [*_audit_verdict(record, failed), *([layout.warning(f"{finding}.")] if finding else [])]
    if record["verdict"] == "fail":
        return [TextSection("Verdict", verdict), *sections]
    return [*sections, TextSection("Verdict", verdict)]


def _audit_verdict(record: Mapping[str, Any], failed: Sequence[str]) -> list[Part]:
    if record["verdict"] == "fail":
        main, *others = failed_checks.findings(failed)
        return [Marked(Tone.BAD, "Failed:", f"{main}."), *([layout.Bullets(others)] if others else [])]
    if record["verdict"] == verdicts.UNCLEAR:
        return [Marked(Tone.WARNING, "Unclear:", f"no check failed, but {record['caveat']}.")]
    if record["verdict"] == verdicts.NOT_REFUTED:
        finding = measurements.unconfirmed(record["epsilon"], lower_bound=record["epsilon_lower"])
        return [Marked(Tone.WARNING, "Not refuted:", f"{finding}.")]
    count = len(record["conformance"]) + len(record.get("contract", ()))
    text = f"{counted(count, 'check')} found no fault in the reports."
    if record.get("small_clusters"):
        text += f" Rare cases were checked in {record['small_clusters']} further clusters of four."
    return [Marked(Tone.GOOD, "Passed:", text)]
