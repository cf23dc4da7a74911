"""One run's result for the terminal, with the verdict first. Epsilons and deltas are rounded up."""

import math
import textwrap
from collections.abc import Sequence
from typing import IO

from rich.console import Console, Group, RenderableType
from rich.text import Text

from p2p_labeldp.reports import losses, privacy_answer, summary
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.reports.terminal.answers import aligned
from p2p_labeldp.results.result import ClusterResult, Result
from p2p_labeldp.results.turnout import count_stranded
from p2p_labeldp.results.verdict import Verdict
from p2p_labeldp.wording import counted

SEEDED = "seeded run: no privacy for these labels"
UNVERIFIED = "unverified: the data set differs from the published one"
SCOPE = "protects labels, not features"
MOST_CLUSTERS = 9  # that are listed; more would push the verdict off the screen
_WIDTH = 100  # of a paragraph
HELD_OUT = "accuracy is measured on held-out rows, whose labels are not protected"


def show(result: Result, *, title: str, file: IO[str]) -> None:
    """Prints a run's result to ``file``, with colours if that is a terminal."""
    Console(file=file, highlight=False, soft_wrap=True).print(render(result, title=title))


def render(result: Result, *, title: str) -> RenderableType:
    """Formats a run's result for the terminal: the verdict, accuracy, guarantees, clusters, and the round's size."""
    risks = aligned(summary.risk_lines(result), "<<")
    model = [*accuracy_lines(result), *summary.training(result)]
    sizes = [*_clusters(result.clusters), *_round(result, title)]
    blocks = (summary.shares(result), risks, model, _guarantees(result), sizes)
    details = [Text("\n".join(["", *lines])) for lines in blocks if lines]
    return Group(*_bad_network(result), *_verdict(result), *details)


def _bad_network(result: Result) -> list[Text]:
    """Returns what a simulated bad network did. It comes first, because that is what such a run is made for."""
    lines = losses.of_bad_network(result)
    if not lines:
        return []
    return [Text(lines[0], style="bold"), *map(Text, lines[1:]), Text()]


def _verdict(result: Result) -> list[Text]:
    """Returns whether the model is of use and how private it is, with every reason to doubt these answers."""
    doubts = {
        f"{SEEDED} (anyone who knows seed {result.seed} can compute every flip)": result.seed is not None,
        UNVERIFIED: result.unverified,
        "the round was stopped early, so some reports are missing": not result.complete,
    }
    return [
        *map(Text, summary.question(result)),
        Text(summary.usefulness(result), style="bold"),
        *(Text(doubt, style="bold red") for doubt, applies in doubts.items() if applies),
        *map(Text, privacy_answer.privacy(result)),
        *(Text(textwrap.fill(text, _WIDTH), style="yellow") for text in summary.unconverged(result)),
    ]


def accuracy_lines(result: Result) -> list[str]:
    """Returns the correct predictions among the held-out rows, the accuracy, and any advice."""
    accuracy = result.accuracy
    verdict = result.verdict
    if accuracy.private is None:
        return []
    line = f"accuracy {accuracy.private:.3f}"
    if verdict is not None:
        line += f" ({verdict.interval[0]:.3f} to {verdict.interval[1]:.3f} with 95 % confidence)"
    if accuracy.non_private is not None:
        line += f"; without privacy {accuracy.non_private:.3f}"
    lines = [line, HELD_OUT] if result.seed is None else [line]
    return lines if verdict is None else [*_classes(verdict), *lines, *(f"advice: {text}" for text in verdict.advice)]


def _classes(verdict: Verdict) -> list[str]:
    """Returns the correct predictions of each class, beside those of always predicting the most frequent class."""
    rows = [["held-out rows", "correct", f"always {verdict.commonest!r}"]]
    for one in verdict.classes:
        baseline = one.rows if one.label == verdict.commonest else 0
        name = one.label if one.label.isprintable() else repr(one.label)
        rows.append([name, f"{one.found} of {one.rows}", f"{baseline} of {one.rows}"])
    return aligned(rows, "<>>")


def _guarantees(result: Result) -> list[str]:
    if not result.views:
        return []
    rows = [["who learns what", "epsilon", "at delta", "method"]]
    for one in privacy_answer.protections(result):
        rows.append([one.adversary, places_up(one.guarantee.epsilon), digits_up(one.guarantee.delta), one.method])
    seed = "" if result.seed is None else " without a seed"
    worst = f", in the worst of {len(result.clusters):,} clusters" if len(result.clusters) > 1 else ""
    claims = privacy_answer.decided(result)
    rule = textwrap.wrap(" ".join([str(claims.rule or ""), *claims.caveats]), _WIDTH)
    admission = textwrap.wrap(" ".join([*claims.about_masks, *claims.admission]), _WIDTH)
    return [f"the guarantee{seed}{worst}; it {SCOPE}", *aligned(rows, "<>><"), *rule, *admission]


def _clusters(clusters: Sequence[ClusterResult]) -> list[str]:
    """Returns each cluster's guarantee. Of many clusters, only the smallest and the largest are listed."""
    if not clusters:
        return []
    listed = clusters
    notes = []
    if len(clusters) > MOST_CLUSTERS:
        by_size = sorted(clusters, key=lambda cluster: cluster.size)
        listed = [by_size[0], by_size[-1]]
        notes.append(f"the smallest and the largest of {len(clusters):,} clusters; result.json and --json have all")
    if any(math.isinf(cluster.local_epsilon) or math.isinf(cluster.epsilon) for cluster in clusters):
        notes.append("inf: unlimited, which means no privacy")
    rows = [["cluster", "members", "flip probability", "epsilon", "at delta", "local epsilon"]]
    for one in listed:
        flip = "-" if one.flip_probability is None else f"{one.flip_probability:.5g}"
        bounds = places_up(one.epsilon), digits_up(one.delta), places_up(one.local_epsilon)
        rows.append([str(one.id), str(one.size), flip, *bounds])
    return [*aligned(rows, ">>>>>>"), *notes]


def _round(result: Result, title: str) -> list[str]:
    outcomes = ", ".join(f"{count:,} {name}" for name, count in losses.outcomes(result).items())
    peers = result.peers + count_stranded(result.turnout)
    parts = [f"{title}: {peers:,} peers" + (f", {outcomes}" if outcomes else "")]
    if result.messages is not None:
        size = "" if result.bytes is None else f", {result.bytes / 1e6:,.1f} MB"
        parts.append(f"{result.messages:,} messages{size}")
    if "total" in result.seconds:
        parts.append(f"{result.seconds['total']:.1f} s")
    lines = ["; ".join(parts)]
    if result.groups:
        groups = counted(len(result.groups), "group")
        clusters = counted(len(result.sums), "cluster")
        lines.append(f"the peers added up their labels in {groups}; the noisy counts of {clusters} were unmasked")
    return [*lines, *summary.gossip(result), *losses.of_real_round(result)]
