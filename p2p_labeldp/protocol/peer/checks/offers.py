"""What a peer knows of a round when it holds that round against its ``limits``.

The learner sees a refusal, so an offer has only public parameters, and never a label. A peer trusts no epsilon that
the learner states, so it computes its own from these parameters.
"""

from dataclasses import dataclass

from p2p_labeldp.accounting import masked_sums, planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.events import Adversary
from p2p_labeldp.mechanisms import randomized_response
from p2p_labeldp.mechanisms.masked_counts import Group, MaskedCounts


@dataclass(frozen=True, slots=True, kw_only=True)
class OfferedRoster:
    """A roster of resampling. ``Policy.against_roster`` explains the fields."""

    size: int
    holding_minimum: int
    flip_probability: float
    num_classes: int
    again: bool
    adversary: Adversary

    @property
    def delta(self) -> float:
        """The delta at which the epsilons against the learner hold."""
        return planning.roster_delta(self.size)

    @property
    def local_epsilon(self) -> float:
        """The epsilon that the peer's own flip gives."""
        return randomized_response.local_epsilon(self.flip_probability, self.num_classes)

    def meets(self, epsilon: float, *, colluders: int, delta: float | None = None) -> bool:
        """Whether the roster has this epsilon against its adversary with so many members, by default at its delta."""
        return planning.roster_fits(
            self.size,
            self.holding_minimum,
            self.flip_probability,
            epsilon,
            self.delta if delta is None else delta,
            colluders=colluders,
            num_classes=self.num_classes,
            rule=Rule.of(self.adversary),
        )

    def least_limit(self, *, colluders: int) -> float:
        """Returns the smallest epsilon that the roster ``meets``, as exactly as a refusal prints it."""
        parameters = self.size, self.holding_minimum, self.flip_probability, self.delta, colluders
        epsilon = planning.roster_epsilon(*parameters, num_classes=self.num_classes, rule=Rule.of(self.adversary))
        nearest = float(f"{epsilon:.3g}")  # the search ends slightly above a round target such as 2
        return nearest if nearest < epsilon and self.meets(nearest, colluders=colluders) else epsilon


@dataclass(frozen=True, slots=True, kw_only=True)
class OfferedSum:
    """A masked sum: its noise, and the group of ``group.size`` members who share that noise."""

    mechanism: MaskedCounts
    group: Group

    @property
    def local_epsilon(self) -> float:
        """The epsilon that the peer's own share of the noise gives."""
        return masked_sums.local_epsilon(self.mechanism, self.group)


@dataclass(frozen=True, slots=True, kw_only=True)
class OfferedStudy:
    """The guarantee of a study among sites, which ``cli.optional.join`` reads from the invitation.

    Args:
        epsilon: Against the learner alone.
        local_epsilon: Against everybody, from the flip alone.
        delta: That of the smallest cluster that the study allows.
    """

    epsilon: float
    local_epsilon: float
    delta: float
