"""Tells the user that a fit did not converge, once for a whole run.

A run can fit several models, and a comparison fits hundreds. So a solver that stops early does not warn by itself. It
calls ``report``, which marks the innermost ``watched`` block, and the code around that block puts the fact into its
result. Outside any such block, ``report`` issues a warning, so the fact is never lost.

Whether a fit converged depends on the labels that it was given. For reported labels this reveals nothing new, because
anyone can repeat the fit from the reports. A fit to true labels must be watched separately, and its outcome belongs
only where its accuracy may be shown.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass

from p2p_labeldp.errors import warn_caller

ABOUT_THE_MODEL = (
    "The fit of the model did not converge, so the model may be less accurate than it could be. Privacy is not"
    " affected.",
    "Try another model, such as random_forest, or leave out features that nearly repeat others. Fitting a model to the"
    " same reports again costs no privacy, but a new round releases the labels again.",
)
ABOUT_THE_BASELINE = (
    "The fit of the model without privacy did not converge, so its accuracy may be too low.",
    "Try another model, such as random_forest, to compare the two.",
)
NOT_CONVERGED = " ".join(ABOUT_THE_MODEL)
BASELINE_NOT_CONVERGED = " ".join(ABOUT_THE_BASELINE)


def in_some_trials(which: str) -> str:
    """Returns the warning of a command that fits many models. ``which`` names the affected lines of its table."""
    return (
        f"Some fits did not converge, so the accuracy may be too low for {which}. Try another model, such as"
        " random_forest, or leave out features that nearly repeat others."
    )


@dataclass(slots=True)
class Fits:
    """Outcome of the fits in a ``watched`` block. ``converged`` is false as soon as one of them did not converge."""

    converged: bool = True


_watching: ContextVar[Fits | None] = ContextVar("fits", default=None)  # each thread and task has its own


@contextmanager
def watched() -> Iterator[Fits]:
    """Records whether the fits inside the block converge. They then issue no warning, so the caller has to report."""
    token = _watching.set(fits := Fits())
    try:
        yield fits
    finally:
        _watching.reset(token)


def report(text: str = NOT_CONVERGED) -> None:
    """Marks the innermost ``watched`` block as not converged. Without one, issues ``text`` as a warning."""
    if (fits := _watching.get()) is not None:
        fits.converged = False
        return
    from sklearn.exceptions import ConvergenceWarning

    warn_caller([text], ConvergenceWarning)
