"""The ledger of private updates makes sure that a peer contributes once to each round and stays within its budget.

A contribution is recorded before it is sent, and a repeated request gets the same sealed bytes. The epsilons add up
over all rounds and runs that use the same data.

    a learner requests a contribution to     result
    a round that the peer has answered       the same sealed contribution
    ... but with another model               refused: the learner would get two independent updates of one round
    a round before the last answered one     refused: a learner only goes forward
    a new round, within the budget           an update, if the peer's random choice is to take part
    a new round, beyond the budget           a contribution without an update, which looks the same when sealed

These decisions do not depend on the peer's data.
"""

import math
from collections.abc import Iterable

import msgspec

from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, PrivacyError
from p2p_labeldp.protocol.stored_events import ContributedAs


class UpdateLedger:
    """Contributions of one peer to private updates.

    Args:
        entries: Contributions before the last restart. Only the last one of a run needs its sealed bytes.
        budget: Largest total epsilon; None for no limit.
    """

    def __init__(self, entries: Iterable[ContributedAs] = (), *, budget: float | None = None) -> None:
        check_limit(budget, "budget")
        self.budget = budget
        self._entries = {(entry.run_id, entry.round): entry for entry in entries}

    def find(self, run_id: bytes, number: int) -> ContributedAs | None:
        """Returns the contribution to a round, or None."""
        return self._entries.get((run_id, number))

    def entries(self, run_id: bytes) -> list[ContributedAs]:
        """Returns the contributions to a run."""
        return [entry for entry in self._entries.values() if entry.run_id == run_id]

    def last(self, run_id: bytes) -> int:
        """Returns the number of the last answered round of a run; -1 if there is none."""
        return max((number for run, number in self._entries if run == run_id), default=-1)

    def spent(self, data_id: str) -> float:
        """Returns the total epsilon spent on the data."""
        return math.fsum(entry.epsilon for entry in self._entries.values() if entry.data_id == data_id)

    def affords(self, data_id: str, epsilon: float) -> bool:
        """Whether one more update with this epsilon stays within the budget.

        The comparison tolerates rounding errors, so that a budget of t times epsilon always allows t updates.
        """
        return self.budget is None or self.spent(data_id) + epsilon <= self.budget * (1.0 + 1e-12)

    def enter(self, entry: ContributedAs) -> bool:
        """Records a contribution before it is sent. Returns False if it is recorded already.

        Raises:
            PrivacyError: There is another contribution to this round, or one for another model.
            BudgetExhausted: The contribution would exceed the budget.
        """
        earlier = self.find(entry.run_id, entry.round)
        if earlier is not None:
            if (earlier.round_id, earlier.box) != (entry.round_id, entry.box):
                raise PrivacyError(f"round {entry.round} was answered before; a second update would reveal more")
            return False
        if entry.epsilon > 0 and not self.affords(entry.data_id, entry.epsilon):
            raise BudgetExhausted(
                f"epsilon {self.spent(entry.data_id):g} of {self.budget:g} is spent; {entry.epsilon:g} more would "
                "exceed this budget"
            )
        for key, stored in self._entries.items():
            if stored.run_id == entry.run_id and stored.box:
                self._entries[key] = msgspec.structs.replace(stored, box=b"")
        self._entries[entry.run_id, entry.round] = entry
        return True


def check_limit(limit: float | None, field: str) -> None:
    """Raises ``ConfigurationError`` for a limit that is not a finite number above 0."""
    if limit is not None and (isinstance(limit, bool) or not 0 < limit < math.inf):
        raise ConfigurationError(f"{limit} given; a finite number above 0 is needed", field=field)
