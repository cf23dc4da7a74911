"""Released constants, types and functions that the main code no longer uses.

``old_names.DEFINITIONS`` says in which module a program finds each of them.
"""

import re
from typing import Any, Literal, Protocol, TypeVar

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.accounting.views import guarantee_against_learner
from p2p_labeldp.errors import check_integer, check_number
from p2p_labeldp.mechanisms import kinds, staged_rr
from p2p_labeldp.user_io.wording import counted

MANY, TRIED_ROWS, PIPE_WAIT_SECONDS = 1000, 20_000, 0.1  # have no effect
ROUND_OPTIONS = "classes epsilon clusters leave_out keep read sheet separator decimal encoding"
NOT_ON_WINDOWS = "'processes' does not run on Windows; use --engine virtual, which gives the same result, or WSL"
OPEN_FILES = 1 << 20  # maximum open files of a process, unless fs.nr_open was raised
MechanismKind: Any = Literal[tuple(kinds.table())]
AS_IN_RUN = {
    "configuration": "csv label classes leave_out keep separator decimal encoding clusters epsilon",
    "quiet": "read sheet",
    "verbose": "cluster_size",
}
"""Places of the ``TableOptions`` in `run` and `compare`, for ``grouped``."""
T = TypeVar("T")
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
    return guarantee_against_learner(plan, 0.0).method


def without_options(text: str) -> str:
    """Removes the end of a note that suggests options, for a command or function that does not have them."""
    return re.sub(r"(?:; | \(| Then )[^;(?]*?--(?:read|keep|leave-out)\b.*", "", text)


def in_python(text: str) -> str:
    """Rewrites a message for Python users: replaces command-line options by the matching arguments."""
    from p2p_labeldp.api.arguments import ARGUMENTS  # imports the configuration, which no other name here needs

    text = re.sub(r"--set ([\w.]+\w)", lambda key: ARGUMENTS.get(key[1], key[1]), text)
    text = re.sub(r"--engine (processes|virtual|population)", r"engine='\1'", text)
    text = re.sub(r"\(--keep .* if it is not one", "(an array as X keeps it, if it is not one", text)
    leave_out = r"--leave-out removes it|remove it with --leave-out|(?<=in, or )--leave-out .*"
    text = without_options(re.sub(leave_out, "remove it from X", text)).replace("--flip ", "--flip_probability ")
    return re.sub(r"--(\w+)", r"\1=", text)


def number_of(number: int, noun: str) -> str:
    """Returns text such as ``1 cluster`` or ``2 clusters``."""
    return counted(number, noun)


def check_system() -> None:
    """Does nothing, because the engine runs on every system. Earlier releases refused Windows here."""
