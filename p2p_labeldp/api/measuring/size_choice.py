"""Finds the cluster size up to which a measurement shows no loss of accuracy.

The runs of all sizes have the same seeds, and so hold out the same rows. Hard rows lower the accuracy of every size, so
sizes are compared by the differences of their runs. Each size is compared with the most accurate smaller one. The
smallest would be a poor reference, because at a fixed epsilon it has the most flips, and can be the worst.
"""

from collections.abc import Sequence

from p2p_labeldp.api.comparing.confidence_interval import half_width
from p2p_labeldp.api.measuring.row import Row
from p2p_labeldp.results.rounding import places_up


def choose(rows: Sequence[Row]) -> tuple[Row, str]:
    """Returns the row of the size to suggest, and a clause with the reason. Without any accuracy, that is empty."""
    ordered = sorted(set(rows), key=lambda row: row.cluster_size)
    modelled = [row for row in ordered if row.accuracy_low is not None]
    useful = [row for row in modelled if _is_useful(row)]
    if not useful:  # the data favour no size, and the smallest would have the weakest delta
        possible = [row for row in modelled if not row.single_cluster_runs] or modelled or ordered
        hint = ", but an AUC is above chance" if any((row.auc_low or 0) > 0.5 for row in modelled) else ""
        reason = f"no size is shown to beat the best constant{hint}" if modelled else ""
        return possible[len(possible) // 2], reason
    if len(useful) == 1:
        reason = "has an accuracy" if len(modelled) == 1 else "is shown to beat the best constant"
        return useful[0], f"only size {useful[0].cluster_size} {reason}, so no sizes are compared"
    # Models that guess vary so much that their loss is often not shown, which must not make them the choice.
    return _last_without_loss(modelled[modelled.index(useful[0]) : modelled.index(useful[-1]) + 1])


def _is_useful(row: Row) -> bool:
    has_guessed = row.single_cluster_runs and row.flip_probability is not None  # other mechanisms can use one cluster
    return not has_guessed and (row.accuracy_low or 0) > (row.accuracy_majority or 0)


def _last_without_loss(rows: Sequence[Row]) -> tuple[Row, str]:
    accepted = [rows[0]]
    missed = 0.0
    for row in rows[1:]:
        best = max(accepted, key=lambda smaller: smaller.accuracy or 0)
        low, high = _interval_of_loss(best, row)
        if low > 0 and len(accepted) == 1:
            loss = f"up to {places_up(high)}"
            return best, f"size {row.cluster_size} is already less accurate than size {best.cluster_size}, by {loss}"
        if low > 0:
            break
        accepted.append(row)
        missed = max(missed, high)
    basis = "" if all(row.accuracy_runs for row in rows) else " by the saved, unpaired intervals"
    finding = f"from size {rows[0].cluster_size} up to {accepted[-1].cluster_size}, no loss of accuracy is shown{basis}"
    doubt = f", but one of {places_up(missed)} could have been missed" if missed else ""
    return accepted[-1], finding + doubt


def _interval_of_loss(smaller: Row, larger: Row) -> tuple[float, float]:
    """Returns the 95 % interval of the accuracy of the smaller size minus that of the larger one."""
    loss = (smaller.accuracy or 0) - (larger.accuracy or 0)
    if smaller.accuracy_runs and larger.accuracy_runs and larger.split_sizes:
        differences = [one - other for one, other in zip(smaller.accuracy_runs, larger.accuracy_runs, strict=True)]
        trained_on, held_out = larger.split_sizes
        # An accuracy moves in steps of one row, so a few differences can be equal by luck. Hence one step is added.
        margin = half_width(differences, held_out=held_out, trained_on=trained_on) + 1 / held_out
    else:  # The spread of a difference is at most the sum of both spreads. If both are 0, the noise is unknown.
        margin = (_margin(smaller) + _margin(larger)) or 1.0
    return loss - margin, min(1.0, loss + margin)


def _margin(row: Row) -> float:
    """Returns the longer half of the accuracy's interval, because the other may have been cut off at 0 or 1."""
    return max(abs((end or 0) - (row.accuracy or 0)) for end in (row.accuracy_low, row.accuracy_high))
