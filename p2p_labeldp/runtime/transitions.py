"""The state of a state machine, which changes only as its table of transitions allows.

An illegal transition is a bug, and its cause usually lies in an earlier step. So its error names the last steps.
"""

from collections.abc import Mapping
from enum import Enum

from p2p_labeldp.errors import LocalProtocolError

REMEMBERED_STEPS = 8  # more than a round of labels takes; private updates repeat theirs in every round


class PhaseTracker[State: Enum, Cause: str]:
    """The current state, and the last steps that led to it.

    Args:
        first: The state at the start.
        table: The next state for each state and cause. A missing key means that the transition is illegal.
    """

    def __init__(self, first: State, table: Mapping[tuple[State, str], State]) -> None:
        self.state = first
        self._table = table
        self._steps: tuple[tuple[State, Cause], ...] = ()

    def go(self, cause: Cause) -> None:
        """Moves to the next state. An error can be logged, so ``cause`` must be a fixed text, and never hold data.

        Raises:
            LocalProtocolError: The table has no such transition. Nothing has changed.
        """
        step = self.state, cause
        if step not in self._table:
            path = "".join(f"{state.name} -({earlier})-> " for state, earlier in self._steps) + self.state.name
            raise LocalProtocolError(f"'{cause}' is not allowed in the state {self.state.name}; last phases: {path}")
        self.state = self._table[step]
        self._steps = (*self._steps, step)[-REMEMBERED_STEPS:]
