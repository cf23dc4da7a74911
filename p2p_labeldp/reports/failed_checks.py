"""Says in plain words what each failed check of an audit has found. ``auditing.conformance`` defines the checks."""

from collections.abc import Iterable

_NOT_UNIFORM = "peers do not select a member uniformly"
_WRONG_COUNT = "the number of reports with each label does not fit the stated flip probability"
_SHARED = "the random choices of peers are not independent"

# If several checks fail, the one that comes first here is the most likely cause of the others.
FINDINGS = {
    "outputs": "the mechanism does not return one valid label for each member",
    "determinism": "the mechanism draws random numbers that do not come from its generator",
    "randomness": "the mechanism does not use its random generator",
    "channel": "the mechanism's channel is no table of probabilities",
    "mate_uniformity": _NOT_UNIFORM,
    "self_picks": "peers select themselves too often or too seldom",
    "distinct_mates": "too many or too few different members are selected",
    "one_flip_for_all": "a member does not give every peer the same flipped label",
    "flip_rate": "peers do not flip with the stated probability",
    "lies": "a flip does not choose uniformly among the other classes",
    "who_reports": "not exactly those members report that should",
    "seeded_selections": "a peer selected another member than its random number gives",
    "seeded_flips": "a report has another label than the selected member's flip should give",
    "dummy_calls": "dummy calls are missing or recognisable, or their answers hold a label or break the protocol",
    "shared_coins": _SHARED,
    "repeated_rounds": "the same selections occur in different rounds",
    "serial_mates": _SHARED,
    "serial_flips": _SHARED,
    "serial_ones": "the reports of a round depend on those of the round before",
    "flip_apart_from_mate": "a peer's selection depends on whether it flipped",
    "joint": "a peer's report depends on its own label more than resampling allows",
    "report_order": "some members report a label more often than others",
    "ones_given_flips": "the reports are no independent draws from the flipped labels",
    "pool_reports": "too many or too few members of the pool report",
    "ones_at_zero": _WRONG_COUNT,
    "ones_at_size": _WRONG_COUNT,
    "ones_between": _WRONG_COUNT,
    "pool_scores": _WRONG_COUNT,
    "attack_counts": _WRONG_COUNT,
    "conformance": (
        "the class is not resampling with its flip_probability; if it is meant to differ, give it an attribute epsilon"
    ),
    "channel_observed": "the released labels do not follow the mechanism's channel",
    "channel_epsilon": "the mechanism's channel does not have the stated epsilon",
    "epsilon": "the reports reveal more than the stated epsilon allows",
}
_UNNAMED = "the reports contradict the stated guarantee"  # rows of earlier versions do not name their checks


def main_finding(failed: Iterable[str]) -> str:
    """Returns what the most telling one of the failed checks has found."""
    names = set(failed)
    return next((finding for name, finding in FINDINGS.items() if name in names), _UNNAMED)


def findings(failed: Iterable[str]) -> list[str]:
    """Returns each finding once, followed by the names of its checks. The most telling one comes first."""
    names = set(failed)
    checks: dict[str, list[str]] = {}
    for name, finding in FINDINGS.items():
        if name in names:
            checks.setdefault(finding, []).append(name)
    return [f"{finding} ({', '.join(names)})" for finding, names in checks.items()] or [_UNNAMED]
