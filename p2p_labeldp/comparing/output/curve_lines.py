"""The lines of a comparison at several epsilons, with their guarantees, as the terminal and the figure show them.

A ``record`` is what ``api.comparing.curves_result.plain`` returns.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from p2p_labeldp.comparing.output.printed_tables import CLAIMED
from p2p_labeldp.comparing.output.scores import BEST_FIT
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.user_io.wording import shortened

Record = Mapping[str, Any]
NO_PRIVACY = "none"
_LONGEST_NAME = 24


@dataclass(frozen=True, slots=True)
class Line:
    """One mechanism, with its points at the epsilons at which it could run. Its guarantee is the weakest of these."""

    key: str
    name: str
    points: Sequence[Record]

    @property
    def mechanism(self) -> str:
        """The name without the fit, which does not change the guarantee."""
        return self.name.removesuffix(BEST_FIT)

    @property
    def against(self) -> str:
        return str(self._weakest["against"])

    @property
    def trusted(self) -> str:
        return str(self._weakest["trusted"])

    @property
    def delta(self) -> float:
        return float(max(point["delta"] for point in self.points))

    @property
    def local_epsilons(self) -> tuple[float, float]:
        """The smallest and the largest local epsilon."""
        values = [point["local_epsilon"] for point in self.points]
        return min(values), max(values)

    @property
    def _weakest(self) -> Record:
        return max(self.points, key=lambda point: point["local_epsilon"])


def drawn_lines(record: Record) -> list[Line]:
    """Returns the mechanisms of the figure, except one that could run at no epsilon."""
    lines = []
    for key in record["drawn"]:
        if points := [point for point in record["points"] if point["key"] == key and not point["left_out"]]:
            mark = CLAIMED if key == kinds.OWN else ""  # a long name must not lose it
            name = points[0]["name"].removesuffix(mark)
            lines.append(Line(key, shortened(name, _LONGEST_NAME - len(mark)) + mark, points))
    return lines


def about_learner(record: Record) -> str:
    """Says what the epsilon of resampling assumes."""
    if record["adversary"] == "malicious":
        return "Resampling allows for a learner that breaks the protocol."
    return "Resampling assumes that the learner follows the protocol."


def reference(record: Record, key: str, metric: str) -> float:
    """Returns the score of ``NO_PRIVACY`` or ``CONSTANT``, which is the same at every epsilon."""
    return float(next(point[metric] for point in record["points"] if point["key"] == key))
