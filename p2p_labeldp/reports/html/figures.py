"""Figures of the report page, each with a description for screen readers.

A chart of one or two numbers shows less than a sentence does, so such a figure is only a paragraph.
"""

import math
from collections.abc import Iterable, Sequence

from p2p_labeldp.mechanisms.kinds import RESAMPLING
from p2p_labeldp.reports import feature_effects
from p2p_labeldp.reports.html import markup, svg_charts
from p2p_labeldp.reports.html.svg_charts import ChartRow, Series
from p2p_labeldp.results import effect_lists, privacy_curves
from p2p_labeldp.results.adversaries import within_local_epsilon
from p2p_labeldp.results.effects import Effects
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.privacy_curves import Profile
from p2p_labeldp.results.result import Accuracy
from p2p_labeldp.results.risk_figures import RiskFigures, share_interval
from p2p_labeldp.results.rounding import places_up
from p2p_labeldp.results.saved_run import Phase, SavedRun
from p2p_labeldp.user_io.wording import in_quotes, measured_time, printable, unit_for

CONFIDENCE = 0.95
MOST_COLUMNS = 400
"""Maximum number of bars. With more clusters, evenly spaced ones are drawn."""
FEWEST_NUMBERS = 3
SIZE = "members of the cluster"
CORRECT = "share of held-out rows with a correct prediction"
RANKED = "AUC on held-out rows (1 is perfect)"


def timeline(phases: Sequence[Phase], *, key: str, simulated: bool) -> str:
    """Draws the phases of a round over time."""
    total = phases[-1].end
    unit = unit_for(total)
    took = measured_time(total, is_simulated=simulated)
    lines = [
        ChartRow(
            name=phase.name,
            detail=f"from {phase.begin / unit.seconds:.1f} to {phase.end / unit.seconds:.1f} {unit.symbol}",
            start=phase.begin / unit.seconds,
            value=phase.end / unit.seconds,
            text=measured_time(phase.end - phase.begin, short=True),
        )
        for phase in phases
    ]
    clock = " A simulated clock stands still while the participants compute, so real times differ." if simulated else ""
    if len(phases) < FEWEST_NUMBERS:
        description = "; ".join(f"{line.name} {line.detail}" for line in lines)
        return markup.part("paragraph", f"The round took {took}: {description}.{clock}")
    axis_name = f"simulated {unit.name}" if simulated else unit.name
    chart = svg_charts.rows(lines, most=total / unit.seconds)
    heads = "phase", f"{axis_name} since the round opened", "duration"
    caption = f"The phases of the round, which took {took}.{clock}"
    return markup.figure_of_rows(
        chart, key=f"{key}-timeline", title="Phases of the round", heads=heads, caption=caption
    )


def odds_ratios(effects: Effects, *, key: str) -> str:
    """Draws each stated odds ratio beside its whole name and its number. A table below has the other features."""
    lines, others = [], []
    for one in effects.features:
        name = printable(one.feature, hidden=" ")
        if one.odds_ratio is None:
            others.append((name, one.reason))
        else:
            compared = printable(feature_effects.comparison(one, effect_lists.whole_name(one)), hidden=" ")
            text = feature_effects.in_words(one)
            lines.append(ChartRow(name=name, detail=compared, value=one.odds_ratio, interval=one.interval, text=text))
    heads = "feature", "logarithmic scale", "odds ratio (95 % interval)"
    caption = feature_effects.meaning(effects)
    chart = svg_charts.ratios(lines)
    drawn = markup.figure_of_rows(chart, key=f"{key}-effects", title="Odds ratios", heads=heads, caption=caption)
    if not others:
        return drawn
    return drawn + markup.part("table", "Not estimated, and possibly large", ("Feature", "Reason"), others)


def sizes(ascending: Sequence[int], *, key: str) -> str:
    """Draws the sizes of the clusters."""
    count = len(ascending)
    distinct = [f"{size:,}" for size in sorted(set(ascending))]
    if len(distinct) < FEWEST_NUMBERS:
        return markup.part("paragraph", f"Each cluster has {' or '.join(distinct)} members.")
    middle = ascending[count // 2]
    bars = min(count, MOST_COLUMNS)
    drawn = [ascending[number * count // bars] for number in range(bars)]
    description = f"{count:,} clusters. The smallest has {ascending[0]:,} members, the median one {middle:,}, and the"
    description += f" largest {ascending[-1]:,}."
    chart = svg_charts.columns(drawn, x_label="clusters, smallest first", y_label="members")
    return markup.figure(chart, key=f"{key}-sizes", title="Sizes of the clusters", said=description)


def by_size(run: SavedRun, *, key: str) -> str:
    """Draws epsilon by cluster size."""
    clusters = within_local_epsilon(run.result.clusters)
    alone = [(cluster.size, cluster.epsilon) for cluster in clusters]
    everyone = [(cluster.size, cluster.local_epsilon) for cluster in clusters]
    series = [Series(name="learner alone", style="learner", points=alone, line=False)]
    if any(math.isfinite(value) for _, value in everyone):
        series.append(Series(name="local epsilon", style="local", points=everyone, line=False))
    curve = privacy_curves.by_size(run)
    ranges = _range("Against the learner alone, epsilon", alone)
    ranges += f" {_range('The local epsilon', everyone)}" if len(series) > 1 else ""
    distinct = {markup.epsilon(value) for one in series for _, value in one.points}
    if not curve and len(distinct) < FEWEST_NUMBERS:
        return markup.part("paragraph", ranges)
    description = f"Epsilon of each cluster against its size. {ranges}"
    if curve:
        series.append(Series(name="same flip probability, other sizes", style="other", points=curve))
        description += (
            " The curve shows the effect of the size: epsilon against the learner alone for the flip probability of the"
            " worst cluster, if all members answer."
        )
    chart = svg_charts.curves(series, x_log=True, x_label=SIZE, y_label="epsilon")
    return markup.figure(chart, key=f"{key}-by-size", title="Epsilon against cluster size", said=description)


def profile(run: SavedRun, found: Profile, *, key: str) -> str:
    """Plots delta against epsilon for the least private cluster. Returns an empty text if no curve is known."""
    if not found.learner and not found.local:
        return ""
    cluster = found.cluster
    series = [Series(name="stated guarantee", style="measured", points=[(cluster.epsilon, cluster.delta)], line=False)]
    if found.learner:
        series.insert(0, Series(name="learner alone", style="learner", points=_visible(found.learner)))
    if found.local:
        series.append(Series(name="own flip only", style="local", points=_visible(found.local)))
    description = f"Each ε has its own δ. Cluster {cluster.id} ({cluster.size:,} members) has the weakest guarantee:"
    description += (
        f" ε = {markup.epsilon(cluster.epsilon)} with δ = {markup.delta(cluster.delta)}. Lower curves are better."
    )
    if found.learner and not found.losses and run.mechanism == RESAMPLING:
        description += " The curve assumes that all members answer; the stated guarantee also holds if some do not."
    if found.bound:
        description += " The curve is a proven upper bound; the true values may be lower."
    chart = svg_charts.curves(series, y_log=True, x_label="epsilon", y_label="delta")
    title = "Delta against epsilon in the worst cluster"
    return markup.figure(chart, key=f"{key}-profile", title=title, said=description)


def accuracy(lines: Sequence[ChartRow], *, intervals: bool, key: str) -> str:
    """Draws the accuracy of a run's model and of its baselines."""
    bars = f" The ranges are {CONFIDENCE:.0%} confidence intervals." if intervals else ""
    return _dots(lines, key=f"{key}-accuracy", title="Accuracy on held-out rows", caption="Accuracy: {}." + bars)


def accuracies(lines: Sequence[ChartRow]) -> str:
    """Draws the accuracies of several runs' models."""
    caption = "Accuracy of the models trained on reports: {}."
    return _dots(lines, key="compared", title="Accuracy of the runs", caption=caption)


def auc(scores: Accuracy, risk: RiskFigures, *, key: str) -> str:
    """Draws the AUC of a run's model and of its baselines. Only a seeded run has one without privacy."""
    baselines = {"without privacy": scores.auc_non_private, Score.AUC.baseline_name: Score.AUC.without_knowledge(None)}
    lines = [auc_dot("this model", risk)]
    for name, value in baselines.items():
        if value is not None:  # rounded like the model's AUC, which could otherwise seem to be the higher one
            lines.append(ChartRow(name=name, value=round(value, 2), text=f"{value:.2f}"))
    return _dots(lines, key=f"{key}-auc", title="AUC on held-out rows", caption="AUC: {}.", label=RANKED)


def aucs(lines: Sequence[ChartRow]) -> str:
    """Draws the AUC of several runs' models."""
    caption = "AUC of the models trained on reports: {}. Guessing gets 0.5."
    return _dots(lines, key="compared", title="AUC of the runs", caption=caption, label=RANKED)


def auc_dot(name: str, risk: RiskFigures) -> ChartRow:
    """Returns a chart entry for an AUC with its confidence interval."""
    return ChartRow(name=name, value=risk.auc.value, text=str(risk.auc), interval=(risk.auc.low, risk.auc.high))


def _dots(lines: Sequence[ChartRow], *, key: str, title: str, caption: str, label: str = CORRECT) -> str:
    """Draws scores. Their names and values replace ``{}`` in the caption."""
    description = "; ".join(f"{line.name} {line.text}" for line in lines)
    if len(lines) < FEWEST_NUMBERS:
        return markup.part("paragraph", caption.format(description))
    drawn = svg_charts.rows(lines, most=1.0, dots=True)
    heads = "predicted by", label, "value"
    return markup.figure_of_rows(drawn, key=key, title=title, heads=heads, caption=caption.format(description))


def calibration(risk: RiskFigures, *, key: str) -> str:
    """Plots the observed share of cases against the predicted risk, in percent."""
    points = [(100 * group.risk, 100 * group.cases / group.rows) for group in risk.groups]
    description = "; ".join(f"predicted {x:.2g} %, observed {y:.1f} %" for x, y in points)
    fewest, most_rows = min(group.rows for group in risk.groups), max(group.rows for group in risk.groups)
    sizes = f"about {most_rows:,}" if most_rows <= fewest + 1 else f"{fewest:,} to {most_rows:,}"
    groups = f"groups of {sizes} rows with similar risks" if points[1:] else "all held-out rows"
    subject = f"Calibration: the share of {in_quotes(risk.case)} in {groups}"
    if len(points) < FEWEST_NUMBERS:
        return markup.part("paragraph", f"{subject} ({description}).")
    bars = [
        (100 * one.risk, *(100 * end for end in one.interval or share_interval(one.cases, one.rows)))
        for one in risk.groups
    ]
    most = svg_charts.ROOM * points[-1][0]
    series = [
        Series(name="held-out rows", style="learner", points=points, line=False, bars=bars),
        Series(name="observed = predicted", style="other", points=[(0, 0), (most, most)]),
    ]
    chart = svg_charts.curves(series, x_label="predicted risk, %", y_label="observed share, %")
    title = "Observed against predicted risk"
    caption = f"{subject}. Lines are {CONFIDENCE:.0%} confidence intervals. Good risks are near the dotted line."
    return markup.figure(chart, key=f"{key}-calibration", title=title, said=description, caption=caption)


def dot(name: str, share: float, rows: int | None, noisy_interval: tuple[float, float] | None = None) -> ChartRow:
    """Returns a chart entry for a proportion, with a confidence interval if the sample size ``rows`` is known.

    A proportion from noisy counts brings its own interval.
    """
    if not rows:
        return ChartRow(name=name, value=share, text=f"{share:.3f}")
    low, high = noisy_interval or interval(share, rows)
    return ChartRow(
        name=name, value=share, text=f"{share:.3f} ({low:.3f}{markup.HYPHEN}{high:.3f})", interval=(low, high)
    )


def interval(share: float, rows: int) -> tuple[float, float]:
    """Returns the confidence interval of a proportion among ``rows`` independent samples, as the verdict has it."""
    return share_interval(round(share * rows), rows)


def _visible(curve: Iterable[tuple[float, float]]) -> list[tuple[float, float]]:
    """Leaves out tiny deltas, which would only stretch the axis."""
    return [(epsilon, delta) for epsilon, delta in curve if delta >= 1e-9]


def _range(who: str, points: Sequence[tuple[float, float]]) -> str:
    values = [value for _, value in points if math.isfinite(value)]
    low, high = places_up(min(values, default=math.inf)), places_up(max(values, default=math.inf))
    return f"{who} is {high}." if low == high else f"{who} is between {low} and {high}."
