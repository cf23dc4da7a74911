"""All that the output needs of a measurement."""

from dataclasses import dataclass, field

from p2p_labeldp.measuring.row import Row


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class MeasureRecord:
    """The fields of ``MeasureResult``, whose docstring explains them."""

    rows: tuple[Row, ...]
    data: str = field(default="", compare=False)
    fixed_epsilon: float | None = field(default=None, compare=False)
