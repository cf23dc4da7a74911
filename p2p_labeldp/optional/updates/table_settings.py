"""Chooses the settings of private updates for a table, from its numbers of rows and features.

These numbers are public. Trying several settings and keeping the most accurate would spend the privacy budget once for
each setting, so accuracy plays no part. No rule changes the central epsilon or that of a report.

The learner's steps add up to a total length that grows with the number of peers, because more peers give a more exact
average, which can be followed further before its noise outweighs the gain. A single step must stay short, or the
descent oscillates, so large tables get more rounds. Each peer expects to report twice, however many rounds there are.
"""

import math
from collections.abc import Collection

import msgspec

from p2p_labeldp.config import Config, Updates
from p2p_labeldp.optional.updates.public_rows import PublicRows

NAMES = ("rounds", "sampling_rate", "learning_rate", "budget")
"""The keys of ``updates`` that are chosen."""
_PEERS_FOR_UNIT_STEP = 300
_NARROW = 50  # parameters; with more, the learner's noise on each grows with the root of their number
_LONGEST_STEP = 2.0
_ROUNDS = (20, 50, 100, 200)
_EXPECTED_REPORTS = 2.0
_ALLOWED_REPORTS = 1.5  # times the expected number; the budget then stops about a tenth of the reports


def chosen(config: Config, *, rows: int, public: PublicRows, given: Collection[str] = ()) -> Config:
    """Returns the configuration with the settings for so many protected ``rows``.

    A key of ``updates`` keeps its value if it is among the ``given`` ones, or differs from its default.
    """
    updates = for_size(config.updates, rows=rows, dimension=dimension_of(public), given=given)
    return msgspec.structs.replace(config, updates=updates)


def dimension_of(public: PublicRows) -> int:
    """Returns the number of the model's parameters."""
    classes = len(public.reading.classes)
    return (len(public.shift) + 1) * (1 if classes == 2 else classes)


def for_size(values: Updates, *, rows: int, dimension: int, given: Collection[str] = ()) -> Updates:
    """Like ``chosen``, for the section ``updates`` and a model with ``dimension`` parameters."""

    def unless_given(name: str, value: float) -> Updates:
        is_given = name in given or getattr(values, name) != getattr(Updates(), name)
        return values if is_given else msgspec.structs.replace(values, **{name: value})

    enough = (rounds for rounds in _ROUNDS if rounds * _LONGEST_STEP >= _total_step(rows, dimension))
    values = unless_given("rounds", next(enough, _ROUNDS[-1]))
    values = unless_given("sampling_rate", min(1.0, _EXPECTED_REPORTS / values.rounds))
    values = unless_given("learning_rate", learning_rate(values, rows=rows, dimension=dimension))
    reports = math.ceil(round(_ALLOWED_REPORTS * values.sampling_rate * values.rounds, 6)) or 1
    return unless_given("budget", reports * (values.epsilon_direction + values.epsilon_magnitude))


def learning_rate(values: Updates, *, rows: int, dimension: int) -> float:
    """Returns the learner's step for so many rows and parameters, with two digits."""
    step = min(_LONGEST_STEP, _total_step(rows, dimension) / values.rounds) / max(1.0, values.max_radius)
    return float(f"{step:.2g}")


def _total_step(rows: int, dimension: int) -> float:
    return rows / _PEERS_FOR_UNIT_STEP / math.sqrt(max(1.0, dimension / _NARROW))
