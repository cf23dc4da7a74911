"""What ``compare`` prints for one epsilon. A notebook shows the same sections, and Python prints the same verdict."""

from collections.abc import Iterator

from p2p_labeldp.comparing.output import printed_tables, scores, verdict
from p2p_labeldp.comparing.record import READS, ComparisonRecord, leading
from p2p_labeldp.comparing.row import name_of
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports.chances import FALSE_ALARMS, found_in_100
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Bullets, Marked, Part, TextSection
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.rounding import digits_up

_BY_AUC = "compare by the AUC, because finding a rare class can lower the accuracy"


def sections(comparison: ComparisonRecord, *, title: str, verbose: bool = False) -> list[TextSection]:
    """Returns each mechanism's scores with the adversary of its epsilon, and the verdict. ``title`` names the data."""
    answer, *reasons = (verdict.in_full(comparison) if verbose else verdict.in_short(comparison)).splitlines()
    judged: list[Part] = [Marked(verdict.tone(comparison), answer, " ".join(reasons))]
    if comparison.unconverged:
        judged.append(layout.warning(comparison.unconverged))
    tables = _all_scores(comparison, title) if verbose else _main_scores(comparison)
    return [TextSection("Scores", tables), TextSection("Verdict", judged)]


def for_notebook(comparison: ComparisonRecord) -> str:
    """Returns the sections as HTML."""
    return html_of(sections(comparison, title="these data"))


def for_python(comparison: ComparisonRecord) -> str:
    """Returns the verdict, and where the figures are."""
    rows = comparison.rows
    lines = [verdict.in_full(comparison)]
    if deployable := [name_of(row) for row in rows if row.deployable]:
        lines.append(f"can be deployed: {', '.join(deployable)}")
    lines.append(f"{len(rows)} mechanisms at epsilon {comparison.epsilon:g}, {comparison.trials} trials; see frame()")
    return "\n".join(lines)


def about_real_peers(comparison: ComparisonRecord) -> str:
    """Names the mechanisms that a real round can use."""
    deployable = " and ".join(name_of(row) for row in scores.proved_rows(comparison) if row.deployable)
    return f"Real peers can run only {deployable}."


def _main_scores(comparison: ComparisonRecord) -> list[Part]:
    trials = scores.trials_behind(comparison, leading(comparison))
    delta = digits_up(max(row.delta for row in scores.proved_rows(comparison)))
    return [
        f"Means of {trials} at epsilon {comparison.epsilon:g} and delta up to {delta}. They use"
        " the true labels, so they are not private, nor is a choice based on them.",
        printed_tables.main_scores(comparison),
        "The local epsilon holds whatever all others do. By default, resampling assumes that the learner follows the"
        f" protocol. The features are public. {about_real_peers(comparison)}",
        *([Bullets(notes)] if (notes := list(_exceptions(comparison))) else []),
    ]


def _all_scores(comparison: ComparisonRecord, title: str) -> list[Part]:
    smallest_size, largest_size = comparison.cluster_sizes
    notes = [printed_tables.CENTRAL, *_about_auc(comparison), *_notes(comparison), *_exceptions(comparison)]
    return [
        f"{title}: {comparison.trials} trials, each with {comparison.held_out:,} other rows held out and"
        f" {comparison.trained_on:,} to train on, {len(comparison.classes)} classes, clusters of"
        f" {smallest_size} to {largest_size}; model: {comparison.model.replace('_', ' ')}",
        printed_tables.all_scores(comparison),
        "",
        printed_tables.trust(comparison),
        Bullets([*notes, "the features are public"]),
        layout.warning(READS),
    ]


def _about_auc(comparison: ComparisonRecord) -> Iterator[str]:
    if scores.has_misleading_accuracy(comparison):
        yield _BY_AUC
    if comparison.auc_trials not in (None, comparison.trials):
        trials = scores.trials_behind(comparison, Score.AUC)
        yield f"the AUC is the mean of {trials}; the held-out rows of the others lack a class"


def _notes(comparison: ComparisonRecord) -> Iterator[str]:
    """Yields what all proved guarantees mean, and then what is special about single mechanisms."""
    proved = scores.proved_rows(comparison)
    found = max(found_in_100(row.epsilon, row.delta) for row in proved)
    yield f"these parties detect a label with at most {found} % true positives at {FALSE_ALARMS} % false positives"
    for row in proved:
        if row.neighbours != proved[0].neighbours:
            yield f"{name_of(row)} covers tables that {row.neighbours}"


def _exceptions(comparison: ComparisonRecord) -> Iterator[str]:
    """Yields what a user's own mechanism claims, and why mechanisms are missing."""
    for row in comparison.rows:
        if row.key == kinds.OWN:
            yield f"{name_of(row)}: {row.guarantee}; it releases {row.releases}"
    for reason in comparison.left_out:
        yield f"left out: {reason}"
