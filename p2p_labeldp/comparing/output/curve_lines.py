"""The lines of a comparison at several epsilons, with their guarantees, as the terminal and the figure show them."""

from collections.abc import Sequence
from dataclasses import dataclass

from p2p_labeldp.comparing.output.scores import mean_of
from p2p_labeldp.comparing.record import CurvesRecord
from p2p_labeldp.comparing.row import BEST_FIT, CLAIMED, CurvePoint
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.user_io.wording import shortened

NO_PRIVACY = "none"
_LONGEST_NAME = 24


@dataclass(frozen=True, slots=True)
class CurveLine:
    """One mechanism, with its points at the epsilons at which it could run. Its guarantee is the weakest of these."""

    key: str
    name: str
    points: Sequence[CurvePoint]

    @property
    def mechanism(self) -> str:
        """The name without the fit, which does not change the guarantee."""
        return self.name.removesuffix(BEST_FIT)

    @property
    def methods(self) -> str:
        """The method of its models; empty if they have none. It can differ between the epsilons."""
        return " or ".join(dict.fromkeys(point.method for point in self.points if point.method))

    @property
    def name_with_fit(self) -> str:
        return f"{self.name}, {self.methods}" if self.methods else self.name

    @property
    def against(self) -> str:
        return str(self._weakest.against)

    @property
    def trusted(self) -> str:
        return str(self._weakest.trusted)

    @property
    def delta(self) -> float:
        return max(map(delta_of, self.points))

    @property
    def local_epsilons(self) -> tuple[float, float]:
        """The smallest and the largest local epsilon."""
        values = [local_epsilon_of(point) for point in self.points]
        return min(values), max(values)

    @property
    def _weakest(self) -> CurvePoint:
        return max(self.points, key=local_epsilon_of)


def delta_of(point: CurvePoint) -> float:
    """Returns the delta of a point at which the mechanism could run."""
    assert point.delta is not None
    return point.delta


def local_epsilon_of(point: CurvePoint) -> float:
    """Returns the local epsilon of such a point."""
    assert point.local_epsilon is not None
    return point.local_epsilon


def drawn_lines(curves: CurvesRecord) -> list[CurveLine]:
    """Returns the mechanisms of the figure, except one that could run at no epsilon."""
    lines = []
    for key in curves.drawn:
        if points := [point for point in curves.points if point.key == key and not point.left_out]:
            mark = CLAIMED if key == kinds.OWN else ""  # a long name must not lose it
            name = points[0].name.removesuffix(mark)
            lines.append(CurveLine(key, shortened(name, _LONGEST_NAME - len(mark)) + mark, points))
    return lines


def about_learner(curves: CurvesRecord) -> str:
    """Says what the epsilon of resampling assumes."""
    if curves.adversary == "malicious":
        return "Resampling allows for a learner that breaks the protocol."
    return "Resampling assumes that the learner follows the protocol."


def reference(curves: CurvesRecord, key: str, score: Score) -> float:
    """Returns the score of ``NO_PRIVACY`` or ``CONSTANT``, which is the same at every epsilon."""
    return next(mean_of(point, score) for point in curves.points if point.key == key)
