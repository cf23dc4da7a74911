"""Says what ran in a sweep and what its reader must know, in the words that the terminal and the figure share."""

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from p2p_labeldp.sweeping.computing.setting_names import name_of
from p2p_labeldp.sweeping.means import PointMeans
from p2p_labeldp.sweeping.output import quantities
from p2p_labeldp.sweeping.output.quantities import GUARANTEES, values_of
from p2p_labeldp.sweeping.output.setting_labels import value_of
from p2p_labeldp.sweeping.record import SweepRecord, points_of
from p2p_labeldp.user_io.wording import rounded_up

NONE_STATED = "none stated"  # in place of the epsilon of a mechanism that claims none
_MOST_LISTED = 3  # values of one setting in a sentence


def title(sweep: SweepRecord) -> str:
    """Names the data and the number of peers."""
    peers = [count for point in points_of(sweep) for count in point.peers]
    return f"{sweep.data}: {_span(peers, 'data.peers')} peers"


def errors(sweep: SweepRecord) -> list[str]:
    """Returns the reason of each run that could not start."""
    return [error for point in points_of(sweep) for error in point.errors]


def failures(sweep: SweepRecord) -> str:
    """Returns a sentence about the runs that their data did not allow; empty if there are none."""
    reasons = errors(sweep)
    if not reasons:
        return ""
    return f"{len(reasons)} of {len(sweep.rows)} runs could not start, the first because of {reasons[0]}"


def cautions(sweep: SweepRecord) -> Iterator[str]:
    """Yields what a reader must know to compare the points."""
    points = points_of(sweep)
    if single := sum(point.single_cluster_runs for point in points):
        yield f"{single} of {len(sweep.rows)} rounds had a single cluster, where resampling learns nothing."
    exposed = {point.settings.get("mechanism.kind") or "these settings" for point in points if point.exposes_labels}
    if exposed:
        is_own = sweep.engine == "population" and has_unproved_points(sweep)  # nobody knows who sees its labels
        effect = "no local epsilon is claimed" if is_own else "some party can see true labels"
        yield f"With {' or '.join(sorted(exposed))}, {effect}."
    changing = sweep.changing_defaults.items()
    names = ("deadlines" if ".deadlines." in key else f"{name_of(key)} ({_span(ends, key)})" for key, ends in changing)
    if changing:
        yield f"Defaults that also change: {', '.join(dict.fromkeys(names))}."


def fits(sweep: SweepRecord) -> Iterator[str]:
    """Yields a sentence with the method of each mechanism, if several are compared."""
    mechanisms: dict[str, dict[str, None]] = {}
    for point in points_of(sweep):
        if point.learner_method is not None:
            mechanisms.setdefault(point.learner_method, {})[point.settings["mechanism.kind"] or "the default"] = None
    if mechanisms:
        listed = (f"{method} for {' and '.join(names)}" for method, names in mechanisms.items())
        yield f"Fitted with the method {', '.join(listed)}."


def where(varied: Mapping[str, Sequence[Any]], points: Sequence[Mapping[str, Any]]) -> str:
    """Begins a sentence about some points. It names the values that they have, and counts them if others have these.

    Each point has the values of the ``varied`` settings.
    """
    if len(points) == math.prod(map(len, varied.values())):
        return "At every point"
    conditions = []
    matching = 1
    for key, values in varied.items():
        at_points = {point[key] for point in points}
        present = [value for value in values if value in at_points]
        words = _in_short(key, present, values) if len(present) < len(values) else ""
        conditions += [f"{name_of(key)} {words}"] if words else []
        matching *= len(present if words else values)
    named = " and ".join(conditions)
    if matching == len(points):
        return f"At {named}"
    return f"At {len(points):,} of the {matching:,} points" + (f" with {named}" if named else "")


def _in_short(key: str, some: Sequence[Any], values: Sequence[Any]) -> str:
    """Names some of a setting's values, as a range if that is possible; empty if they are too many to list."""
    if len(some) > 2 and all(isinstance(value, int | float) for value in values):
        low, high = min(some), max(some)
        if sum(low <= value <= high for value in values) == len(some):
            return f"{value_of(key, low, values)} to {value_of(key, high, values)}"
    return " or ".join(value_of(key, value, values) for value in some) if len(some) <= _MOST_LISTED else ""


def _span(values: Sequence[Any], key: str) -> str:
    ends = [round(end, 3) if isinstance(end, float) else end for end in (min(values), max(values))]
    return " to ".join(dict.fromkeys(value_of(key, end, ends) for end in ends))


def guarantee(sweep: SweepRecord) -> Iterator[str]:
    """Yields the weakest guarantee of all runs."""
    points = [point for point in points_of(sweep) if not states_nothing(sweep, point)]
    if values_of(points, quantities.local_epsilon):
        epsilon, delta, local = (rounded_up(max(values_of(points, quantity))) for quantity in GUARANTEES)
        scope = "Against" if len(points) == len(points_of(sweep)) else "Where a guarantee is stated: against"
        yield f"{scope} the learner alone, epsilon is up to {epsilon} and delta up to {delta};"
        yield f"the local epsilon is up to {local}."


def states_nothing(sweep: SweepRecord, point: PointMeans) -> bool:
    """Returns whether a point has a user's mechanism that claims no epsilon."""
    is_own = sweep.engine == "population" and point.epsilon_proved is False
    return is_own and math.inf in values_of([point], GUARANTEES[0])


def has_unproved_points(sweep: SweepRecord) -> bool:
    return any(point.epsilon_proved is False for point in points_of(sweep))


def what_is_proved(sweep: SweepRecord) -> str:
    """Says what holds at the points whose epsilon is not proved."""
    is_claimed = sweep.engine == "population"  # it has no network, and only it runs a user's mechanism
    return "nothing is proved" if is_claimed else "only the local epsilon is proved"
