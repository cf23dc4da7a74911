"""Released constants, types and functions that the main code no longer uses.

``old_names.DEFINITIONS`` says in which module a program finds each of them.
"""

from typing import Protocol

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.accounting.views import against_learner
from p2p_labeldp.errors import check_integer, check_number
from p2p_labeldp.mechanisms import staged_rr

MANY, TRIED_ROWS = 1000, 20_000  # have no effect
OPEN_FILES = 1 << 20  # maximum open files of a process, unless fs.nr_open was raised
Prior = npt.NDArray[np.float64]
STAGED = {
    kind.key: lambda num_classes, epsilon, create=kind.create: create(num_classes=num_classes, epsilon=epsilon)
    for kind in (staged_rr.TWO_STAGE, staged_rr.ONE_STAGE)
}
"""Creates RRWithPrior from the number of classes and epsilon."""


class Destination(Protocol):
    """Attributes of an ``Address``. Programs use this type in annotations and as a base class."""

    @property
    def peer_id(self) -> bytes: ...
    @property
    def host(self) -> str: ...
    @property
    def port(self) -> int: ...


def whole(field: str, value: int, *, least: int, most: int | None = None) -> int:
    """Calls ``check_integer``."""
    return check_integer(value, field, least=least, most=most)


def real(field: str, value: float, possible: str, *, least: float, most: float) -> float:
    """Calls ``check_number`` and ignores ``possible``."""
    return check_number(value, field, least=least, most=most)


def roster_method(plan: RosterPlan) -> str:
    """Returns the ``method`` text of a roster's guarantee against the learner alone."""
    return against_learner(plan, 0.0).method
