"""What ``account`` and ``measure`` return: results that a notebook shows as tables."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import msgspec

from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.api.accountant import Accountant, conditions_of_rounds
from p2p_labeldp.api.frames import Tabular
from p2p_labeldp.api.measuring import Row, printed_tables, result_files, short_answer
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.reports.terminal.layout import TextSection


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class AccountResult(Tabular):
    """Result of ``account``: the guarantees of one cluster. ``frame()`` has a row for each adversary.

    Args:
        guarantees: One for each adversary, the learner alone first.
        accountant: An accountant that holds these releases, to which further releases can be added.
        rule: The ``Rule`` under which the guarantees hold.

    Example:
        >>> from p2p_labeldp import account
        >>> found = account(cluster_size=25, flip_probability=0.1, adversary="malicious")
        >>> [guarantee.view for guarantee in found.guarantees]
        ['learner', 'learner+1', 'learner+all', 'mates']
    """

    guarantees: tuple[Guarantee, ...]
    accountant: Accountant | None = None
    rule: Rule = Rule.ALL_ANSWER

    @property
    def epsilon(self) -> float:
        """Epsilon against the learner alone."""
        return self.guarantees[0].epsilon

    @property
    def delta(self) -> float:
        """Delta of the guarantee against the learner alone."""
        return self.guarantees[0].delta

    def _rows(self) -> list[dict[str, Any]]:
        shown = ("view", "epsilon", "delta", "method")
        return [{key: getattr(guarantee, key) for key in shown} | {"rule": self.rule} for guarantee in self.guarantees]

    def __repr__(self) -> str:
        others = ", ".join(guarantee.view for guarantee in self.guarantees[1:])
        conditions = conditions_of_rounds(self.accountant.parts) if self.accountant else ""
        return (
            f"epsilon {places_up(self.epsilon)} at delta {digits_up(self.delta)} against the learner{conditions}\n"
            f"frame() and guarantees also have: {others}"
        )


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class MeasureResult(Tabular):
    """Result of ``measure``. Printing it shows a table, and ``frame()`` has a row for each cluster size.

    Args:
        rows: One for each size, in the order of the sizes that were given.

    Example:
        >>> from p2p_labeldp import measure
        >>> found = measure(data="breast-cancer", sizes=[64], trials=500, steps=0)
        >>> len(found.rows), found.rows[0].verdict
        (1, 'pass')
    """

    rows: tuple[Row, ...]

    def _rows(self) -> list[dict[str, Any]]:
        records = map(msgspec.structs.asdict, self.rows)
        return [{key: value for key, value in record.items() if key != "table"} for record in records]

    def figure(self) -> Any:
        """Returns the Matplotlib figure that the command ``measure`` saves."""
        return result_files.figure(self.rows)

    @property
    def _resamples(self) -> bool:
        return self.rows[0].flip_probability is not None

    def _repr_html_(self) -> str:
        more = TextSection("Next", ["frame() has all columns, print() all notes, and figure() draws the result."])
        return html_of([*short_answer.sections(self.rows, resamples=self._resamples), more])

    def __repr__(self) -> str:
        return printed_tables.text(self.rows, resamples=self._resamples)
