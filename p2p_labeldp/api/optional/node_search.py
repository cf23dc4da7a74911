"""``search_faults``: deterministic simulation of a user's nodes with fault injection. It shrinks failing cases."""

import copy
import reprlib
import traceback
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np

from p2p_labeldp.errors import ConfigurationError, check_integer, check_number
from p2p_labeldp.optional.fault_search import node_faults
from p2p_labeldp.optional.fault_search.shrinking import needed_faults
from p2p_labeldp.optional.nodes.node_checks import Callback
from p2p_labeldp.optional.nodes.virtual_nodes import DRAWN_FAULTS
from p2p_labeldp.randomness import MAX_SEED, Stream, node_generator
from p2p_labeldp.user_io.plain_values import plain_arguments

type Faults = list[dict[str, Any]]
type _Trial = Callable[[int, Faults], object]

# Removing a fault changes the timing of all that follows. A failure that needs luck can therefore seem to need dozens
# of faults, while another seed shows the same failure with two. So a long list makes the search look at further seeds.
_FEW_FAULTS = 4
_FURTHER_FAILURES = 8


@plain_arguments
def search_faults(
    trial: Callable[[int, list[dict[str, Any]]], object],
    *,
    nodes: int,
    seconds: float,
    seeds: Iterable[int] = range(100),
) -> None:
    """Calls ``trial(seed, faults)`` with random faults for each seed, until it fails.

    Your function passes both arguments on to ``run_nodes``, and checks the run with ``assert``. After a failure, it is
    called again with fewer faults, to find those that the failure needs. So it must start afresh in every call. If more
    than four faults remain, the search tries further seeds for a simpler case of the same failure.

    Args:
        trial: Runs your nodes once, and raises an exception or returns False if they did something wrong.
            ``pytest.fail`` counts too.
        nodes: The number of nodes.
        seconds: All crashes, stops and partitions end before this time. Loss and delay last for the whole run.
        seeds: The seeds to try. Each always gives the same faults.

    Raises:
        ConfigurationError: An argument is not allowed.
        Exception: The first exception of ``trial``, or one of the same type and line that needs fewer faults. Its note
            has the seed and these faults.

    Example:
        >>> from p2p_labeldp import Message, Node, run_nodes, search_faults
        >>> class Payment(Message, tag=True):
        ...     amount: int
        >>> class Account(Node):
        ...     messages, result = Payment, 0
        ...     def on_start(self, now):
        ...         self.request(1 - self.index, Payment(10), now)
        ...     def on_message(self, message, sender, now):
        ...         self.result += message.amount
        >>> def trial(seed, faults):
        ...     received = run_nodes(Account, [0, 0], seconds=5, seed=seed, faults=faults)
        ...     assert max(received.values()) <= 10, "paid twice"
        >>> try:
        ...     search_faults(trial, nodes=2, seconds=5)
        ... except AssertionError as error:
        ...     print(error, error.__notes__[-1][:23], sep="\\n")
        paid twice
        To repeat it, use seed=
    """
    Callback("trial", "seed", "faults").check(trial)
    nodes = check_integer(nodes, "nodes", least=1)
    seconds = check_number(seconds, "seconds", above=0)
    failures = _failures(trial, nodes, seconds, seeds)
    if (first := next(failures, None)) is None:
        return
    if (best := first.repeated(trial, first.faults)) is None:
        remedy = "pass both to run_nodes, keep nothing between calls, and take random numbers only from rng"
        first.error.add_note(f"It did not happen again with the same seed and faults; {remedy}.")
        first.error.add_note(f"It happened with seed={first.seed}, faults={first.faults}")
        raise first.error
    best = best.reduced(trial)
    alike = (failure for failure in failures if failure.origin == first.origin)
    for _ in range(_FURTHER_FAILURES):
        if len(best.faults) <= _FEW_FAULTS or (other := next(alike, None)) is None:
            break
        best = min(best, other.reduced(trial), key=lambda failure: len(failure.faults))
    best.error.add_note(f"To repeat it, use seed={best.seed}, faults={best.faults}")
    raise best.error


@dataclass(frozen=True, slots=True)
class _Failure:
    """An error of the user's function, and the arguments that caused it."""

    error: BaseException
    seed: int
    faults: Faults

    @classmethod
    def of(cls, trial: _Trial, seed: int, faults: Faults) -> _Failure | None:
        """Calls the function, and returns its failure if it has one."""
        try:
            returned = trial(seed, copy.deepcopy(faults))
            if isinstance(returned, bool | np.bool_) and not returned:
                raise AssertionError("the trial returned False")
        except BaseException as exc:
            # `pytest.fail` raises no Exception, so that the code under test cannot catch it.
            if isinstance(exc, Exception) or type(exc).__name__ == "Failed":
                return cls(exc, seed, faults)
            exc.add_note(f"It happened with seed={seed}, faults={faults}")  # Ctrl-C, an exit or a skipped test
            raise
        return None

    @property
    def origin(self) -> object:
        """The type of the error, and the line that raised it. Another line stands for another mistake."""
        *_, (frame, line) = (  # test frameworks mark the frames of their own, in which every failure is raised
            (frame, line)
            for frame, line in traceback.walk_tb(self.error.__traceback__)
            if "__tracebackhide__" not in frame.f_locals and "__unittest" not in frame.f_globals
        )
        return type(self.error), frame.f_code.co_filename, line

    def repeated(self, trial: _Trial, faults: Faults) -> _Failure | None:
        """Returns the same failure with other faults, or None if it does not happen with them."""
        again = self.of(trial, self.seed, faults)
        return again if again is not None and again.origin == self.origin else None

    def reduced(self, trial: _Trial) -> _Failure:
        """Returns the same failure with only the faults that it needs."""
        smallest = self

        def fails(kept: list[int]) -> bool:
            nonlocal smallest
            again = self.repeated(trial, [self.faults[index] for index in kept])
            smallest = again or smallest
            return again is not None

        needed_faults(len(self.faults), fails)
        return smallest


def _failures(trial: _Trial, nodes: int, seconds: float, seeds: Iterable[int]) -> Iterator[_Failure]:
    tried = False
    for seed in seeds if isinstance(seeds, Iterable) else ():
        seed = check_integer(seed, "seeds", least=0, most=MAX_SEED)
        tried = True
        faults = node_faults.draw(node_generator(seed, Stream.FAULTS, DRAWN_FAULTS), nodes, seconds)
        if (failure := _Failure.of(trial, seed, faults)) is not None:
            yield failure
    if not tried:
        raise ConfigurationError(f"{reprlib.repr(seeds)} given; list the seeds, as in range(1000)", field="seeds")
