"""Finds the cluster size up to which a measurement shows no loss in the leading score.

The runs of all sizes have the same seeds, and so hold out the same rows. Hard rows lower the score of every size, so
sizes are compared by the differences of their runs. Each size is compared with the best smaller one. The smallest would
be a poor reference, because at a fixed epsilon it has the most flips, and can be the worst.

The reasons name the sizes that the clusters really had. A loss that is not shown may still exist, above all on a small
table, so they state how large it may be.
"""

from collections.abc import Sequence

from p2p_labeldp.measuring.output import captions, scores
from p2p_labeldp.measuring.output.scores import Mean, mean_of, real_size
from p2p_labeldp.measuring.row import Row, is_resampling
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.rounding import places_up
from p2p_labeldp.series.confidence_interval import half_width


def choose(rows: Sequence[Row]) -> tuple[Row, str]:
    """Returns the row of the size to suggest, and a clause with the reason. Without any score, that is empty."""
    ordered = sorted(set(rows), key=lambda row: row.cluster_size)
    score = scores.leading(ordered)
    reliable = [row for row in ordered if not row.runs_without_model]
    # Sizes that led to the same clusters are one choice, for which the largest of them stands.
    by_real_size = {real_size(row): row for row in reliable if mean_of(row, score).low is not None}
    modelled = [row for _, row in sorted(by_real_size.items())]
    useful = [row for row in modelled if _is_useful(row, score)]
    floor = captions.baseline(score)
    if not useful:  # the data favour no size, and the smallest would have the weakest delta
        possible = [row for row in modelled if not row.single_cluster_runs] or modelled or reliable or ordered
        return possible[len(possible) // 2], f"no size is shown to beat {floor}" if modelled else ""
    if len(useful) == 1:
        reason = "have a score to compare" if len(modelled) == 1 else f"are shown to beat {floor}"
        return useful[0], f"only clusters of {real_size(useful[0])} {reason}"
    # Models that guess vary so much that their loss is often not shown, which must not make them the choice.
    return _last_without_loss(modelled[modelled.index(useful[0]) : modelled.index(useful[-1]) + 1], score)


def _is_useful(row: Row, score: Score) -> bool:
    has_guessed = row.single_cluster_runs and is_resampling(row)  # other mechanisms can use one cluster
    mean = mean_of(row, score)
    return not has_guessed and (mean.low or 0) > (mean.without_knowledge or 0)


def _last_without_loss(rows: Sequence[Row], score: Score) -> tuple[Row, str]:
    accepted = [rows[0]]
    findings = []
    for row in rows[1:]:
        best = max((mean_of(smaller, score) for smaller in accepted), key=lambda mean: mean.value or 0)
        low, high = _interval_of_loss(best, mean_of(row, score), row.split_sizes)
        if low > 0:
            findings.append(f"those of {real_size(row)} clearly lose")
            break
        accepted.append(row)
        doubt = f"may lose up to {places_up(high)}" if high > 0 else "do better"
        findings = [f"those of {real_size(row)} {doubt}"]
    basis = "" if all(mean_of(row, score).of_runs for row in rows) else " (unpaired runs)"
    return accepted[-1], f"against smaller clusters{basis}, {', and '.join(findings)}"


def _interval_of_loss(smaller: Mean, larger: Mean, split_sizes: tuple[int, int] | None) -> tuple[float, float]:
    """Returns the 95 % interval of the score of the smaller size minus that of the larger one."""
    loss = (smaller.value or 0) - (larger.value or 0)
    if smaller.of_runs and larger.of_runs and split_sizes:
        differences = [one - other for one, other in zip(smaller.of_runs, larger.of_runs, strict=True)]
        trained_on, held_out = split_sizes
        # A score moves in steps, so a few differences can be equal by luck. Hence the share of one row is added.
        margin = half_width(differences, held_out=held_out, trained_on=trained_on) + 1 / held_out
    else:  # The spread of a difference is at most the sum of both spreads. If both are 0, the noise is unknown.
        margin = (_margin(smaller) + _margin(larger)) or 1.0
    return loss - margin, min(1.0, loss + margin)


def _margin(mean: Mean) -> float:
    """Returns the longer half of the interval, because the other may have been cut off at 0 or 1."""
    return max(abs((end or 0) - (mean.value or 0)) for end in (mean.low, mean.high))
