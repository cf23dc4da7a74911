"""Tells the operator of a round of masked counts how many peers must come, and how many may leave.

A group that misses either number gets no sum at all. Both follow from three settings and some rounding, so the operator
could hardly foresee them, and the default tolerated loss is made for simulations, in which nobody leaves.
"""

from fractions import Fraction

from p2p_labeldp.experiment.real_round.tolerated_colluders import possible_groups
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.protocol.round_parameters import RoundParameters

_EXPECTED_DROPOUT = Fraction(1, 5)  # fraction of real peers that a round should be able to lose
_ADVISED_LOSS = 0.25
_FEWER_MEMBERS_REMEDY = "lower mechanism.colluders, mechanism.colluding_share or mechanism.tolerated_loss"


def announcement(parameters: RoundParameters) -> str:
    """Returns the line with both numbers for a round of masked counts."""
    groups = _dependable_groups(parameters)
    if not groups:
        return "no number of peers is enough for a sum"
    expected = _expected_group(parameters, groups)
    place = "" if _is_one_group(parameters) else " in each cluster"
    return (
        f"at least {groups[0].size} peers must come{place}, and at most {groups[-1].size} can take part;"
        f" {expected.size - expected.minimum} of {expected.size} may leave"
    )


def advice(parameters: RoundParameters) -> list[str]:
    """Returns what to change if a round of masked counts is likely to end without a sum."""
    groups = _dependable_groups(parameters)
    if not groups:
        return [f"the peers will refuse every group; {_FEWER_MEMBERS_REMEDY}"]
    lines = []
    if 0 < parameters.quorum < groups[0].size:
        lines.append(
            f"joining can end with {parameters.quorum} peers, but a sum needs {groups[0].size}; raise exchange.quorum,"
            f" or {_FEWER_MEMBERS_REMEDY}"
        )
    expected = _expected_group(parameters, groups)
    leavers = expected.size - expected.minimum
    if leavers < _EXPECTED_DROPOUT * expected.size:
        example = f", for example to {_ADVISED_LOSS:g}" if parameters.tolerated_loss < _ADVISED_LOSS else ""
        lines.append(
            f"nobody is counted if {leavers + 1} of {expected.size} peers leave, and real peers often do; raise"
            f" mechanism.tolerated_loss{example}"
        )
    return lines


def _is_one_group(parameters: RoundParameters) -> bool:
    return parameters.masking is not None and parameters.masking.one_group


def _dependable_groups(parameters: RoundParameters) -> list[Group]:
    """Returns the possible groups after the last gap in their sizes. Below it, one more peer could spoil the sum."""
    groups = possible_groups(parameters)
    after_gaps = (index for index in range(1, len(groups)) if groups[index].size > groups[index - 1].size + 1)
    return groups[max(after_gaps, default=0) :]


def _expected_group(parameters: RoundParameters, groups: list[Group]) -> Group:
    """Returns the group that is nearest to the quorum if all peers form one group, and otherwise the smallest."""
    size = parameters.quorum if _is_one_group(parameters) else 0
    return min(groups, key=lambda group: abs(group.size - size))
