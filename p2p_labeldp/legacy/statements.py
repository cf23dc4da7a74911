"""What ``verify`` accepts in the signed statements (``guarantee.json``) of earlier versions.

A signed file cannot be upgraded, so an old statement has to pass as it was written. Version 0.1.0 left late members out
of its formula (``accounting.roster_cases``), so its epsilons can be too small. Its statements are checked by that
formula, and the corrected epsilons are printed beside the stated ones.
"""

from collections.abc import Mapping

EARLIER = 1.06  # version 0.1.0 stated up to 6 % more than necessary for a learner with colluders: still true
EARLIER_UNSIGNED = {
    "virtual": "played on an in-memory network whose keys are no secret, by somebody who held every label",
    "population": "played as arrays, with no learner and no keys, by somebody who held every label",
}
"""Why the statements of these engines are unsigned, in the words of earlier versions."""
_WITHOUT_LATE_MEMBERS = "0.1.0"


def leaves_late_members_out(versions: Mapping[str, str]) -> bool:
    """Whether a statement that names these versions of packages has the epsilons of the earlier formula."""
    return versions.get("p2p_labeldp") == _WITHOUT_LATE_MEMBERS


def is_slightly_weaker(stated: float, calculated: float) -> bool:
    """Whether a stated epsilon is at least the calculated one, and at most ``EARLIER`` times as large."""
    return calculated <= stated <= EARLIER * calculated


def above_target(target: float) -> str:
    """Returns the remark on a round that misses its target because version 0.1.0 signed its rosters."""
    return f"; above the target {target:g}, because the flips are those of version {_WITHOUT_LATE_MEMBERS}"


def corrected(epsilon: float) -> str:
    """Returns the remark with the true epsilon of a statement of version 0.1.0."""
    return f"; corrected: {epsilon:.6g}, because version {_WITHOUT_LATE_MEMBERS} left late members out"
