"""Runs rounds of the population engine for an audit."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.auditing import Rounds
from p2p_labeldp.auditing.observations import UNSEEN
from p2p_labeldp.engines import population
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import randomized_response

MAX_ROUNDS = 10**8
"""Maximum number of rounds in one draw, so that their counts of 8 bytes each stay below a gigabyte."""

Array = npt.NDArray[np.integer[Any]]


def unwatched(rounds: int) -> None:
    """Default progress callback, which does nothing."""


@dataclass(slots=True, kw_only=True)
class PopulationSource:
    """Runs one cluster as often as an audit needs. Each call has its own round number, and so its own random choices.

    Within a call, repetition c uses the random numbers of peers c s to c s + s - 1, so repetitions are independent.
    The object is also an ``AuditedMechanism``, for umbrella sampling.

    Args:
        cluster_size: Number of members, s.
        exchange: ``resample``, or ``permute`` to test that an audit notices the wrong mechanism.
        first_round: Round number of the first draw, to keep apart sources that share a seed.
        drawn: Called after each batch of rounds with the number of rounds in it.
        classes: Number of classes. ``draw_ones`` needs two.
    """

    cluster_size: int
    flip_probability: float
    seed: int
    exchange: str = "resample"
    first_round: int = 0
    drawn: Callable[[int], None] = unwatched
    _draws: int = field(default=0, init=False)
    classes: int = 2
    takes_stacks: bool = field(default=True, init=False)

    def sample(self, labels: Array, rng: np.random.Generator) -> Array:
        """Returns the reports for labels of shape (rows, s), or (sets, rows, s) for data sets that share all draws."""
        return self._selected_and_reports(labels, rng)[1]

    def _selected_and_reports(self, labels: Array, rng: np.random.Generator) -> tuple[Array, Array]:
        flips, choices = (rng.integers(0, 2**64, size=labels.shape[-2:], dtype=np.uint64).ravel() for _ in range(2))
        _, selected, reports = population.flip_and_select(
            labels.reshape(*labels.shape[:-2], flips.size).astype(np.uint8, copy=False),
            lambda part: (flips[part], choices[part]),
            size=self.cluster_size,
            threshold=randomized_response.flip_threshold(self.flip_probability, self.classes),
            exchange=self.exchange,
            num_classes=self.classes,
        )
        return selected.reshape(labels.shape[-2:]), reports.reshape(labels.shape)

    def draw_ones(self, *, ones: int, rounds: int) -> Array:
        """Runs new rounds in which the first ``ones`` members have label 1. Returns the number of reports of label 1 in
        each round, shape (rounds,).

        Raises:
            ConfigurationError: ``ones`` or ``rounds`` out of range.
        """
        if not 0 <= ones <= self.cluster_size:
            raise ConfigurationError(f"{ones} given; it must be from 0 to {self.cluster_size}", field="ones")
        if not 1 <= rounds <= MAX_ROUNDS:
            raise ConfigurationError(f"{rounds} given; it must be from 1 to {MAX_ROUNDS}", field="rounds")
        counts = np.empty(rounds, dtype=np.int64)
        blocks = population.count_ones(
            (np.arange(self.cluster_size) < ones).astype(np.uint8),
            self.flip_probability,
            clusters=rounds,
            seed=self.seed,
            round_number=self._next_round(),
            exchange=self.exchange,
        )
        end = 0
        for block in blocks:
            counts[end : end + block.size] = block
            end += block.size
            self.drawn(block.size)
        return counts

    def draw_rounds(self, *, labels: Array) -> Rounds:
        """Runs one new round for each row of ``labels``, shape (rows, s), and returns flips, selections and reports."""
        if labels.ndim != 2 or labels.shape[1] != self.cluster_size:
            raise ConfigurationError(
                f"shape {labels.shape} given; (rows, {self.cluster_size}) is needed", field="labels"
            )
        rows, size = labels.shape
        result = population.play(
            labels.ravel(),
            np.repeat(np.arange(rows), size),
            [self.flip_probability] * rows,
            seed=self.seed,
            round_number=self._next_round(),
            exchange=self.exchange,
            num_classes=self.classes,
        )
        return Rounds(
            classes=self.classes,
            labels=labels,
            flipped=result.flipped.reshape(rows, size),
            mates=result.mates.reshape(rows, size) - np.arange(rows)[:, None] * size,
            reports=result.reports.reshape(rows, size),
        )

    def _next_round(self) -> int:
        self._draws += 1
        return self.first_round + self._draws - 1


@dataclass(slots=True)
class PoolSource:
    """Runs the rounds of ``roster`` with its first ``pool`` members as the pool: the ideal experiment of the proof.

    A member of the pool abstains if it has selected a member outside the pool. The object is also an
    ``AuditedMechanism``.
    """

    roster: PopulationSource
    pool: int
    classes: int = field(default=2, init=False)
    takes_stacks: bool = field(default=True, init=False)

    def sample(self, labels: Array, rng: np.random.Generator) -> Array:
        """Like ``PopulationSource.sample``, for the labels of the pool only. An abstention is ``UNSEEN``."""
        size = self.roster.cluster_size
        of_roster = np.zeros((*labels.shape[:-1], size), dtype=np.uint8)
        of_roster[..., : self.pool] = labels
        selected, reports = self.roster._selected_and_reports(of_roster, rng)
        return self._reports_seen_by_learner(selected - np.arange(len(selected))[:, None] * size, reports)

    def draw_rounds(self, *, labels: Array) -> Rounds:
        """Like ``PopulationSource.draw_rounds``, for the labels of the whole roster."""
        rounds = self.roster.draw_rounds(labels=labels)
        assert rounds.mates is not None
        assert rounds.reports is not None
        reports = np.full(rounds.shape, UNSEEN, dtype=np.int8)
        reports[:, : self.pool] = self._reports_seen_by_learner(rounds.mates, rounds.reports)
        return replace(rounds, reports=reports)

    def _reports_seen_by_learner(self, selected: Array, reports: Array) -> Array:
        return np.where(selected[:, : self.pool] < self.pool, reports[..., : self.pool].view(np.int8), np.int8(UNSEEN))
