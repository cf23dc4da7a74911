"""The label ledger makes sure that each label is released only once, for all learners and clusterings.

A label is spent when its flipped value is recorded, which happens as soon as the peer accepts its roster. This is
final, also if no member selects the peer. Otherwise, the peer could join the next round, which would reveal to the
learner that its label is in no report. The entries are the ``Flipped`` events themselves.

    the same label is requested in      result
    the same round and roster           the same flipped value again, for example after a restart
    another roster or round             refused, or the same flipped value again if the peer allows it
    ... at another flip probability     always refused: two different flips reveal more than one
    ... in another label space          always refused: it is the same secret under other class names

If a peer allows another roster, its guarantee becomes the local epsilon: no better bound is proved for two rosters
together.

A masked sum spends a label too (``Summed``). A sum and any other release of the same label exclude each other, unless
the peer has a budget for all of them together. A sum counts with its epsilon, a flipped label with its local epsilon.
A budget applies to the first release too, so the order of the releases does not matter.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from decimal import Decimal
from itertools import chain

from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.errors import LabelAlreadyReleased
from p2p_labeldp.events import Flipped
from p2p_labeldp.mechanisms.masked_counts import MAX_GROUP, Group, MaskedCounts
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.protocol.stored_events import Summed
from p2p_labeldp.user_io.objections import unfit


@dataclass(frozen=True, slots=True, kw_only=True)
class Spent:
    """Guarantee of several releases of one label together, at delta 0.

    Args:
        releases: Number of rosters in which the label was released.
        epsilon: Total against the learners of these rounds, with the members that each masked sum tolerates.
        local_epsilon: Total against every adversary.
    """

    releases: int
    epsilon: float
    local_epsilon: float


class Ledger:
    """Releases of one peer's labels.

    Args:
        releases: Releases before the last restart.
        another_roster: Whether the same flipped value may be released again in another roster.
        budget: Largest total epsilon of a label. None: a label that is in a masked sum has no other release.
    """

    def __init__(
        self, releases: Iterable[Flipped | Summed] = (), *, another_roster: bool = False, budget: float | None = None
    ) -> None:
        self._another_roster = another_roster
        self._budget = budget
        self._releases: dict[str, list[Flipped | Summed]] = {}
        for release in releases:
            self._releases.setdefault(release.label_id, []).append(release)

    @property
    def allows_another_roster(self) -> bool:
        """Whether a flipped value may be released again."""
        return self._another_roster

    @property
    def has_budget(self) -> bool:
        """Whether a label can be both flipped and in a masked sum."""
        return self._budget is not None

    def before(self, round_id: bytes) -> Ledger:
        """Returns the ledger as it was when the peer joined its last round, which has this id."""
        all_releases = chain.from_iterable(self._releases.values())
        earlier = [release for release in all_releases if release.round_id != round_id.hex()]
        return Ledger(earlier, another_roster=self._another_roster, budget=self._budget)

    def against_round(self, label_id: str, *, round_id: bytes, label_space: str) -> str | None:
        """Returns why the label cannot be released in this round, or None. ``label_space`` is a digest."""
        why = self._label_space_objection(label_id, label_space)
        if why is not None:
            return why
        if self._sum_releases(label_id) and self._budget is None:
            return f"label spent: {label_id[:64]!r} was released in a masked sum"
        if self._another_roster or all(release.round_id == round_id.hex() for release in self._flip_releases(label_id)):
            return None
        return f"label spent: {label_id[:64]!r} was released in another round"

    def against_roster(
        self, label_id: str, *, round_id: bytes, roster: bytes, flip_probability: float, num_classes: int | None = None
    ) -> str | None:
        """Returns why the label cannot be released in this roster, or None if it can.

        The budget needs the number of classes. Without ``num_classes``, only a first flip after a sum is checked.
        """
        place = (round_id.hex(), roster.hex())
        for earlier in self._flip_releases(label_id):
            if earlier.flip_probability != flip_probability:
                return (
                    f"label spent: {label_id[:64]!r} was released at flip probability {earlier.flip_probability!r},"
                    f" not {flip_probability!r}"
                )
            if (earlier.round_id, earlier.roster) != place and not self._another_roster:
                return f"label spent: {label_id[:64]!r} was released in another roster"
        sums = self._sum_releases(label_id)
        flips = self._flip_releases(label_id)
        if sums and not flips:
            num_classes = sums[0].num_classes
        elif num_classes is None or self._budget is None:
            return None
        added_epsilon = 0.0 if flips else local_epsilon(flip_probability, num_classes)
        return self._budget_objection(label_id, added_epsilon, num_classes)

    def against_sum(
        self, label_id: str, *, round_id: bytes, epsilon: float, label_space: str, num_classes: int
    ) -> str | None:
        """Returns why the label cannot be released in a new masked sum, or None if it can.

        A peer never joins the same round of sums again, with any label or budget. It could confirm a second list of
        summed members, which could let the learner unmask a vector.
        """
        all_sums = chain.from_iterable(map(self._sum_releases, self._releases))
        if any(release.round_id == round_id.hex() for release in all_sums):
            return "label spent: this peer was in a masked sum of the same round"
        return self._label_space_objection(label_id, label_space) or self._budget_objection(
            label_id, epsilon, num_classes
        )

    def spent(self, label_id: str, *, num_classes: int, flip_probability: float | None = None) -> Spent:
        """Returns the guarantee of all releases of the label. ``flip_probability`` adds one that is not recorded."""
        sums = self._sum_releases(label_id)
        flips = [release.flip_probability for release in self._flip_releases(label_id)]
        if flip_probability is not None:
            flips.append(flip_probability)
        # All rosters get the same flipped label, so only the first flip counts.
        flip_epsilons = [local_epsilon(flip, num_classes) for flip in flips[:1]]
        return Spent(
            releases=len(sums) + len(flips),
            epsilon=total(*flip_epsilons, *(release.epsilon for release in sums)),
            local_epsilon=total(*flip_epsilons, *map(_bound_local_epsilon, sums)),
        )

    def holds(self, label_id: str, *, round_id: bytes, roster: bytes) -> bool:
        """Whether the label was released in this roster."""
        place = (round_id.hex(), roster.hex())
        return any((release.round_id, release.roster) == place for release in self._flip_releases(label_id))

    def has_roster(self, roster: bytes) -> bool:
        """Whether any label of this peer was released in the roster with this digest."""
        return any(release.roster == roster.hex() for releases in self._releases.values() for release in releases)

    def elsewhere(self, label_id: str, *, round_id: bytes, roster: bytes) -> bool:
        """Whether the label was released in any other roster."""
        place = (round_id.hex(), roster.hex())
        return any((release.round_id, release.roster) != place for release in self._flip_releases(label_id))

    def rounds(self, label_id: str) -> set[str]:
        """Returns the ids (hex) of the rounds in which the label was released."""
        return {release.round_id for release in self._releases.get(label_id, [])}

    def rounds_with_flip(self, label_id: str) -> set[str]:
        """Like ``rounds``, without masked sums. A state file does not record which of them came first."""
        return {release.round_id for release in self._flip_releases(label_id)}

    def flipped(self, label_id: str) -> int | None:
        """Returns the released value of the label, which is used again instead of a new flip; None if there is none."""
        releases = self._flip_releases(label_id)
        return releases[0].flipped_label if releases else None

    def flip_probability(self, label_id: str) -> float | None:
        """Returns the flip probability at which the label was released; None if it has no flipped value."""
        releases = self._flip_releases(label_id)
        return releases[0].flip_probability if releases else None

    def is_within_budget(self, spent: Spent) -> bool:
        """Whether releases with this guarantee fit into the budget of a label, if there is one."""
        return self._budget is None or spent.epsilon <= self._budget

    def enter(self, release: Flipped | Summed) -> bool:
        """Records a release, which spends the label. Returns False if exactly this release is recorded already.

        Raises:
            LabelAlreadyReleased: The label must not be released again. Nothing is recorded.
        """
        if isinstance(release, Summed):
            return self._enter_sum(release)
        place = {"round_id": bytes.fromhex(release.round_id), "roster": bytes.fromhex(release.roster)}
        why = self._label_space_objection(release.label_id, release.label_space)
        if why is None:
            why = self.against_roster(
                release.label_id, flip_probability=release.flip_probability, num_classes=None, **place
            )
        if why is not None:
            raise LabelAlreadyReleased(why)
        if self.flipped(release.label_id) not in (None, release.flipped_label):
            raise LabelAlreadyReleased(f"label spent: {release.label_id[:64]!r} was released as another value")
        if self.holds(release.label_id, **place):
            return False
        self._releases.setdefault(release.label_id, []).append(release)
        return True

    def _enter_sum(self, release: Summed) -> bool:
        place = (release.round_id, release.roster)
        if any((earlier.round_id, earlier.roster) == place for earlier in self._sum_releases(release.label_id)):
            return False
        why = self.against_sum(
            release.label_id,
            round_id=bytes.fromhex(release.round_id),
            epsilon=release.epsilon,
            label_space=release.label_space,
            num_classes=release.num_classes,
        )
        if why is not None:
            raise LabelAlreadyReleased(why)
        self._releases.setdefault(release.label_id, []).append(release)
        return True

    def _budget_objection(self, label_id: str, epsilon: float, num_classes: int) -> str | None:
        spent = self.spent(label_id, num_classes=num_classes)
        if self._budget is None:
            return f"label spent: {label_id[:64]!r} was released in another round" if spent.releases else None
        in_all = total(spent.epsilon, epsilon)
        if in_all <= self._budget:
            return None
        problem = f"label budget: {label_id[:64]!r} would have epsilon {in_all:.6g} in all, above {self._budget:g}"
        return unfit(problem, topic="")

    def _label_space_objection(self, label_id: str, label_space: str) -> str | None:
        if all(release.label_space == label_space for release in self._releases.get(label_id, [])):
            return None
        return f"label spent: {label_id[:64]!r} was released in another label space"

    def _flip_releases(self, label_id: str) -> list[Flipped]:
        return [release for release in self._releases.get(label_id, []) if isinstance(release, Flipped)]

    def _sum_releases(self, label_id: str) -> list[Summed]:
        return [release for release in self._releases.get(label_id, []) if isinstance(release, Summed)]


def total(*epsilons: float) -> float:
    """Adds epsilons as the decimal numbers that they print as, so that 0.1 and 0.2 fit into a limit of 0.3."""
    return float(sum(Decimal(str(epsilon)) for epsilon in epsilons))


def _bound_local_epsilon(release: Summed) -> float:
    """Returns the local epsilon of a sum. If it is not recorded, returns the largest that any group could have had."""
    if release.local_epsilon is not None:
        return release.local_epsilon
    mechanism = MaskedCounts.calibrated(num_classes=release.num_classes, epsilon=release.epsilon)
    return masked_sums.local_epsilon(mechanism, Group(MAX_GROUP, tolerated_loss=0.0, colluding_share=0.0))
