"""Words for a measured epsilon, shared by ``measure`` and ``audit``. A ``record`` has the keys of an audit's JSON."""

from collections.abc import Mapping
from typing import Any

from p2p_labeldp.auditing import many_classes
from p2p_labeldp.auditing.epsilon_estimates.estimate import FLIP_RATE, UMBRELLA_SAMPLING
from p2p_labeldp.results.rounding import digits_up, places_down, places_up

METHODS = {
    UMBRELLA_SAMPLING: "epsilon of the best attack found, by umbrella sampling; not a guarantee",
    FLIP_RATE: "this method measures a parameter, the peers' flip rate, and computes epsilon; not a guarantee",
}
BY_FLIP_RATE = "by flip rate"
"""Name of an estimate that is the formula at the flip rate of real peers. It is no attack, so it is not "measured"."""
POOL = "epsilon is that of this pool; a roster's guarantee covers all pools that it allows"


def interval(record: Mapping[str, Any]) -> str:
    """Returns the confidence interval of the estimate."""
    return between(record["epsilon_measured_low"], record["epsilon_measured_high"])


def between(low: float | None, high: float | None) -> str:
    """Returns the ends of an interval, rounded outwards."""
    return "none" if low is None or high is None else f"{places_down(low)} to {places_up(high)}"


def percent(confidence: float) -> str:
    """Formats a confidence."""
    return f"{100 * confidence:.10g} %"


def measured(record: Mapping[str, Any]) -> str:
    """Returns the estimate with its interval, or why there is none."""
    if record["epsilon_measured"] is None:
        return f"no interval: {record['no_interval']}"
    return f"{record['epsilon_measured']:.3f} ({percent(record['confidence'])} interval {interval(record)})"


def audit_lines(record: Mapping[str, Any]) -> dict[str, str]:
    """Returns the epsilons of an audit, each as a name and a line of text."""
    lines = {"pool": f"{record['pool']:,} of the members; {POOL}"} if record.get("pool") else {}
    if record.get("adversary"):
        lines["rounds"] = f"real peers, {record['adversary']} rule, {record['engine']} engine"
    elif record.get("engine") and record["conformance"] and not record.get("claim"):
        lines["rounds"] = "arrays in place of peers, population engine"
    lines[BY_FLIP_RATE if record.get("adversary") or record["method"] == FLIP_RATE else "measured"] = measured(record)
    if record["method"]:
        lines["method"] = METHODS[record["method"]]
    if record["epsilon"] is not None:
        claim = f", {record['claim']}" if record.get("claim") else ""
        computed = "at most" if record.get("attack") == many_classes.ATTACK else "exact"
        lines[computed if record["conformance"] and not claim else "stated"] = places_up(record["epsilon"]) + claim
    lines["proved"] = (
        f"epsilon is at least {places_down(record['epsilon_lower'])} at delta {digits_up(record['delta'])},"
        f" confidence {record['confidence']:g}; a lower bound, not a guarantee"
    )
    if finding := contradiction(record):
        return lines | {"finding": finding}
    is_learned = record["attack"] not in (None, many_classes.ATTACK) and not record["method"]
    return lines | ({"attack": record["attack"]} if is_learned else {})


def unconfirmed(stated: float, *, lower_bound: float) -> str:
    """Returns the finding of the verdict ``not refuted``."""
    return (
        f"the attack shows only that epsilon is at least {places_down(lower_bound)}. That neither refutes nor confirms"
        f" the stated {places_up(stated)}"
    )


def contradiction(record: Mapping[str, Any]) -> str | None:
    """Returns the ``refutation`` of an audit, if it has one."""
    return refutation(
        record["epsilon"],
        lower_bound=record["epsilon_lower"],
        interval_low=record["epsilon_measured_low"],
        confidence=record["confidence"],
        attack=record["attack"],
    )


def refutation(
    stated: float | None, *, lower_bound: float, interval_low: float | None, confidence: float, attack: str | None
) -> str | None:
    """Returns a sentence if the whole interval, or the lower bound, is above the stated epsilon."""
    lower = max(interval_low or 0.0, lower_bound)
    if stated is None or lower <= stated:
        return None
    finding = (
        f"the stated epsilon {places_up(stated)} does not hold: epsilon is at least {places_down(lower)},"
        f" with {percent(confidence)} confidence"
    )
    return f"{finding}. Attack: {attack}" if attack else finding
