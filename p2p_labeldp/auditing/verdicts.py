"""Decides the verdict of an audit, for the screen, Python and the files of both ``audit`` and ``measure``.

A lower bound can refute an epsilon, but never confirm it, because a better attack may exist. So an audit passes only
code whose rounds have the distribution of resampling, for which epsilon is proved. The tests see less of a
user's class than of our own code, so its epsilon must have been estimated too.
"""

import math
from collections.abc import Mapping
from typing import Any

from p2p_labeldp.auditing import caveats
from p2p_labeldp.auditing.epsilon_estimates.estimate import FLIP_RATE

FAIL = "fail"
UNCLEAR = "unclear"
NOT_REFUTED = "not refuted"
PASS = "pass"  # noqa: S105  a verdict, no password
_NARROW = 0.1  # an interval of this width is narrow enough even for an epsilon near 0


def decided(record: Mapping[str, Any], *, has_tests: bool) -> dict[str, Any]:
    """Returns the ``verdict``, and the ``caveat`` that says why it is unclear.

    Args:
        record: The fields of an audit or of a measured size. Its ``verdict`` need only say whether a check has failed,
            and its ``caveat`` whether the trials could have shown a fault.
        has_tests: Whether the rounds were tested for the distribution of resampling.
    """
    if record["verdict"] == FAIL:
        return {"verdict": FAIL, "caveat": None}
    if caveat := _caveat(record):
        return {"verdict": UNCLEAR, "caveat": caveat}
    lacks_estimate = record.get("claim") and record.get("epsilon_measured") is None
    return {"verdict": PASS if has_tests and not lacks_estimate else NOT_REFUTED, "caveat": None}


def _caveat(record: Mapping[str, Any]) -> str | None:
    stated = record["epsilon"]
    low, high = record.get("epsilon_measured_low"), record.get("epsilon_measured_high")
    if stated is None or math.isinf(stated):
        return caveats.NO_EPSILON
    if max(record["epsilon_lower"], low or 0.0) > stated:
        return caveats.ABOVE_STATED
    if record.get("caveat"):
        return str(record["caveat"])
    if low is None or high is None or high < stated or high - low < max(stated, _NARROW):
        return None
    return caveats.TOO_WIDE.format("trials" if record.get("method") == FLIP_RATE else "steps")  # also for NaN
