"""Table of one run's result. Epsilons and deltas are rounded up."""

from __future__ import annotations

import math
from typing import IO

from rich.console import Console, Group, RenderableType
from rich.table import Table
from rich.text import Text

from p2p_labeldp.reports.rounding import places_up
from p2p_labeldp.reports.terminal.answers import columns, small
from p2p_labeldp.results.ordered_views import ordered
from p2p_labeldp.results.result import ClusterResult, Result, ViewResult
from p2p_labeldp.results.verdict import Verdict

STUDY = "seeded run: no privacy for these labels"
UNVERIFIED = "unverified: the data set differs from the published one"
SCOPE = "protects labels, not features"
MOST_CLUSTERS = 20  # that are listed; more would push the verdict off the screen
HELD_OUT = "accuracy is measured on held-out rows, whose labels are not protected"
VIEWS = {
    "learner": "learner alone",
    "learner+1": "learner with 1 member",
    "learner+site": "learner with a site",
    "learner+relay": "learner with a relay",
    "learner+all": "learner with everyone",
    "mates": "members alone",
    "curator": "the curator",
}


def show(result: Result, *, title: str, file: IO[str]) -> None:
    """Prints a run's result to ``file``, with colours if that is a terminal."""
    Console(file=file, highlight=False, soft_wrap=True).print(render(result, title=title))


def render(result: Result, *, title: str) -> RenderableType:
    """Formats a run's result for the terminal. The guarantees come last, so that they stay on the screen."""
    parts: list[RenderableType] = [Text(title, style="bold")]
    if result.study:
        parts.append(Text(f"{STUDY} (anyone who knows seed {result.seed} can compute every flip)", style="bold red"))
    if result.unverified:
        parts.append(Text(UNVERIFIED, style="bold red"))
    parts += [Text(), _summary(result), Text()]
    if result.verdict is not None:
        parts += [_verdict(result.verdict), Text()]
    parts += [_views(ordered(result.views)), Text()]
    if not result.study and result.accuracy.private is not None:
        parts.append(Text(HELD_OUT))
    parts += [Text(SCOPE, style="bold"), _clusters(result.clusters[:MOST_CLUSTERS])]
    if len(result.clusters) > MOST_CLUSTERS:
        parts.append(Text(f"and {len(result.clusters) - MOST_CLUSTERS} more clusters; result.json and --json have all"))
    if any(math.isinf(cluster.epsilon) for cluster in result.clusters):
        parts.append(Text("inf: no privacy at this flip probability", style="bold red"))
    return Group(*parts)


def _summary(result: Result) -> Text:
    accuracy = result.accuracy
    models = {"private": accuracy.private, "non-private": accuracy.non_private, "majority": accuracy.majority}
    rows = {
        "peers": str(result.peers),
        "outcomes": ", ".join(f"{count} {name}" for name, count in result.outcomes.items()),
        "accuracy": ", ".join(
            f"{name} {_share(value)}" for name, value in models.items() if value is not None or name == "private"
        ),
        "seconds": ", ".join(f"{name} {seconds:.1f}" for name, seconds in result.seconds.items()),
    }
    if result.groups:
        clusters = f"{len(result.sums)} cluster{'s' * (len(result.sums) != 1)}"
        rows["groups"] = f"{len(result.groups)}; the noisy counts of {clusters} were unmasked"
    if result.messages is not None:
        size = "" if result.bytes is None else f", {result.bytes / 1e6:,.1f} MB"
        rows["messages"] = f"{result.messages:,}{size}"
    return Text("\n".join(f"{name:<10}{value}" for name, value in rows.items()))


def _verdict(verdict: Verdict) -> Text:
    """Formats whether the model is useful, with its correct predictions per class and the majority baseline's."""
    always = f"always {verdict.commonest}"
    rows = [("held-out rows", "found", always)]
    for counts in verdict.classes:
        baseline = counts.rows if counts.label == verdict.commonest else 0
        rows.append((counts.label, f"{counts.found} of {counts.rows}", f"{baseline} of {counts.rows}"))
    width = max(len(name) for name, *_ in rows)
    lines = [f"{name:<{width}}  {found:>16}  {other:>16}" for name, found, other in rows]
    low, high = verdict.interval
    places = 0 if high - low >= 0.02 else 1
    lines.append(f"accuracy between {100 * low:.{places}f} and {100 * high:.{places}f} % (95 % confidence)")
    lines.append(verdict.sentence)
    lines += [f"  {advice}" for advice in verdict.advice]
    return Text("\n".join(lines))


def _views(views: list[ViewResult]) -> Text:
    """Returns the weakest guarantee against each adversary, as plain text: a Rich table would truncate cells."""
    rows = [("who learns what", "epsilon", "at delta", "method")]
    for view in views:
        who = VIEWS.get(view.view, f"learner with {view.view.removeprefix('learner+')} members")
        rows.append((who, places_up(view.epsilon), small(view.delta), view.method))
    width = max(21, *(len(who) for who, *_ in rows))
    return Text(
        "\n".join(f"{who:<{width}}  {epsilon:>7}  {delta:>8}  {method}" for who, epsilon, delta, method in rows)
    )


def _clusters(clusters: list[ClusterResult]) -> Table:
    """Returns a table of each cluster's guarantee. Epsilon and local epsilon get equal emphasis, since both matter."""
    table = columns("cluster", "size", "flip", "epsilon", "at delta", "local epsilon")
    for cluster in clusters:
        table.add_row(
            str(cluster.id),
            str(cluster.size),
            "-" if cluster.flip_probability is None else f"{cluster.flip_probability:.5g}",
            places_up(cluster.epsilon),
            small(cluster.delta),
            places_up(cluster.local_epsilon),
        )
    return table


def _share(value: float | None) -> str:
    return "none" if value is None else f"{value:.3f}"
