"""Builds the report page of one or several runs: one HTML file without scripts that loads nothing and can be printed.

The page only has totals, sizes and times (see ``saved_run``). So it can be shown to anyone who may know that the round
took place. Its first lines are in ``templates/first_lines.html``.
"""

from collections.abc import Sequence

from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports import privacy_answer, result_warnings, run_differences, summary
from p2p_labeldp.reports.html import figures, markup, sections
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.result import Accuracy
from p2p_labeldp.results.saved_run import SavedRun

TRUSTED = {key: kind.trusted for key, kind in kinds.table().items()} | {
    "permute": "nobody; a shuffler has the changed labels",
}
"""The party that sees the true labels, by mechanism."""


def render(runs: Sequence[SavedRun], measured: Sequence[str]) -> str:
    """Returns the HTML report of the runs. ``measured`` has, for each run, the HTML of its measurement or nothing."""
    title = "Label privacy report: " + ", ".join(run.name for run in runs)
    parts = [comparison(runs)] if len(runs) > 1 else []
    for number, (run, measurement) in enumerate(zip(runs, measured, strict=True), start=1):
        parts.append(sections.section(run, f"r{number}", measurement, headed=len(runs) > 1))
    return markup.filled("report.html", title=title, sections=parts)


def comparison(runs: Sequence[SavedRun]) -> str:
    """Returns a table with one column for each run, and a figure of their scores."""
    guarantees: dict[str, list[str]] = {}  # by the name of the adversary, since one view can mean several
    for column, run in enumerate(runs):
        claims = privacy_answer.decided(run.result)
        for one in privacy_answer.protections(run.result):
            stated = f"{markup.epsilon(one.guarantee.epsilon)} at δ {markup.delta(one.guarantee.delta)}"
            stated += f" ({run.result.claim})" if run.result.claim else ""
            stated += ", not proved" if claims.lacks_proof(one.guarantee) else ""
            guarantees.setdefault(one.adversary, ["-"] * len(runs))[column] = stated
    sizes = [[cluster.size for cluster in run.result.clusters] for run in runs]
    aucs = [dict(summary.risk_lines(run.result)).get("AUC", "-") for run in runs]
    rows = [
        *run_differences.rows(runs),
        ("Model", *("-" if run.result.verdict is None else run.result.verdict.usefulness.value for run in runs)),
        *([("AUC", *aucs)] if set(aucs) != {"-"} else []),
        ("Accuracy", *(_format_accuracy(run.result.accuracy) for run in runs)),
        ("Known seed (not private)", *("no" if run.result.seed is None else "yes" for run in runs)),
        *((f"ε, {adversary}", *stated) for adversary, stated in guarantees.items()),
        ("Data", *(run.data for run in runs)),
        ("Mechanism", *(run.mechanism.replace("_", " ") for run in runs)),
        ("Trusted with true labels", *(TRUSTED.get(run.mechanism, "not known") for run in runs)),
        ("Participants", *(f"{run.result.peers:,}" for run in runs)),
        ("Clusters", *(f"{len(of):,}" for of in sizes)),
        ("Smallest cluster", *(f"{min(of):,}" if of else "-" for of in sizes)),
        ("Label changed", *(sections.flips(run.result.clusters).split(",")[0] for run in runs)),
        ("Warnings", *(str(sum(bool(one.remedy) for one in result_warnings.due(run.result))) for run in runs)),
    ]
    return markup.filled("comparison.html", runs=runs, rows=rows, figure=_score_figure(runs))


def _score_figure(runs: Sequence[SavedRun]) -> str:
    """Draws the AUC if it judges all tested models, and otherwise each accuracy that does not mislead."""
    tested = [(run.name, run.result) for run in runs if run.result.accuracy.private is not None]
    if all(summary.leading(result) is Score.AUC for _, result in tested):
        draw = figures.aucs
        dots = [figures.auc_dot(name, one.verdict.risk) for name, one in tested if one.verdict and one.verdict.risk]
    else:
        draw = figures.accuracies
        shown = [(name, one.accuracy) for name, one in tested if not summary.has_misleading_accuracy(one)]
        dots = [
            figures.dot(name, one.private, one.held_out, one.interval) for name, one in shown if one.private is not None
        ]
    return draw(dots) if len(dots) >= figures.FEWEST_NUMBERS else ""  # the table has them too


def _format_accuracy(accuracy: Accuracy) -> str:
    if accuracy.private is None:
        return "-"
    return figures.dot("", accuracy.private, accuracy.held_out, accuracy.interval).text
