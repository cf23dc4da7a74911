"""Runs the mechanism under attack and its ``statistic``, and checks what they return."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.auditing.learned_attack.data_sets import DataSetPair
from p2p_labeldp.auditing.mechanism import AuditedMechanism, checked_sample, rows_in_a_call
from p2p_labeldp.auditing.observations import Array, Reals
from p2p_labeldp.errors import ConfigurationError

_FIELD = "mechanism.statistic"
_LARGEST = 1e30  # takes the place of infinity, which a ratio of likelihoods can have, and a classifier refuses


@dataclass(frozen=True, slots=True, kw_only=True)
class BlackBox:
    """A mechanism in clusters of one ``size``. Each call continues ``rng``, so no two calls share a round."""

    mechanism: AuditedMechanism
    size: int
    rng: np.random.Generator

    @property
    def classes(self) -> int:
        return int(self.mechanism.classes)

    @property
    def dtype(self) -> np.dtype[np.integer]:
        """The smallest type for labels and reports. A search keeps tens of millions of them."""
        return np.min_scalar_type(self.classes - 1)

    def reports(self, labels: Array) -> Array:
        """Runs a round for each row of ``labels``, in few calls, because a class may start processes in each."""
        reports = np.empty(labels.shape, dtype=self.dtype)
        rows = rows_in_a_call(self.size)
        for start in range(0, len(labels), rows):
            batch = slice(start, start + rows)
            reports[batch] = checked_sample(self.mechanism, labels[batch].astype(np.int64), self.rng)
        return reports

    def reports_of(self, pairs: Sequence[DataSetPair], rounds: int) -> Array:
        """Runs so many ``rounds`` on each data set. Returns the reports, shape (pairs, 2, rounds, size).

        The data sets take turns, so that whatever a class draws only once in a call affects them alike.
        """
        rows = np.concatenate([pair.rows for pair in pairs]).astype(self.dtype)
        reports = self.reports(np.tile(rows, (rounds, 1)))
        return reports.reshape(rounds, len(pairs), 2, self.size).transpose(1, 2, 0, 3)

    def statistics(self, reports: Array) -> Reals:
        """Returns the class's own statistics, shape (rounds, statistics). There are none without that method."""
        statistic = getattr(self.mechanism, "statistic", None)
        if statistic is None:
            return np.empty((len(reports), 0))
        if not callable(statistic):
            raise ConfigurationError(f"{statistic!r} given; it must be a method that takes the reports", field=_FIELD)
        values = np.asarray(statistic(reports.astype(np.int64)))
        if values.dtype.kind not in "biuf" or values.ndim not in (1, 2) or len(values) != len(reports):
            raise ConfigurationError(
                f"{values.dtype} of shape {values.shape} returned; a number or a row of numbers is needed for each of"
                f" the {len(reports)} rounds",
                field=_FIELD,
            )
        if np.isnan(values).any():
            raise ConfigurationError("nan returned; return a number for every round", field=_FIELD)
        return np.clip(values.astype(np.float64).reshape(len(reports), -1), -_LARGEST, _LARGEST)

    def check_statistics(self, reports: Array) -> None:
        """Refuses a statistic that depends on other rounds, such as their mean. Its bound would not be valid."""
        together = self.statistics(reports)
        apart = [self.statistics(part) for part in np.array_split(reports, 2)]
        if any(part.shape[1] != together.shape[1] for part in apart) or not np.allclose(together, np.vstack(apart)):
            raise ConfigurationError(
                "its value for a round depends on other rounds or on chance; compute it from that round's row alone",
                field=_FIELD,
            )
