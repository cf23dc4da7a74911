"""How the user of a job hears what it has to say while it works.

A ``JobListener`` is a Python caller, who gets warnings and sees no progress. A command has a subclass, which prints
notes and draws a bar. A listener only hears: nothing that it does changes the settings or the result. A job
with more to tell has a subclass beside its function, such as ``MeasureListener``.

Some sentences on a table depend on the true labels, so no result stores them. The listener gets them only as far as
they may be ``shown``.
"""

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Protocol

from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data.user_tables import Finding, UserTable, second_header
from p2p_labeldp.data.user_tables.findings import DISCLOSURE, left_out_warnings, shown, unlabelled_warnings
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.experiment import logged_notes
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.run_round import NoProgress, Progress
from p2p_labeldp.learning import convergence


class JobStep(Protocol):
    """A part of the work that can take long."""

    def update(self, text: str, share: float | None = None) -> None:
        """Says how far it is, with a count in the ``text``. ``share`` is the part that is done, from 0 to 1."""


class _UnseenStep:
    def update(self, text: str, share: float | None = None) -> None: ...


class JobListener:
    """Hears the notes and the progress of a job."""

    is_watching = False
    """Whether the user watches the round on the dashboard, which needs real processes."""

    def warn(self, text: str) -> None:
        """Hears of something that the user should change, such as a setting without an effect."""
        warn_caller([text], UserWarning)

    def notice(self, text: str) -> None:
        """Hears of a decision that the user must not overlook, such as another engine or a hidden column."""
        self.warn(text)

    def advise(self, text: str) -> None:
        """Hears of a setting that would probably suit the data better."""
        self.warn(text)

    def note(self, text: str) -> None:
        """Hears a fact about the round that needs no action."""
        logged_notes.log(text)

    def step(self, text: str) -> AbstractContextManager[JobStep]:
        """Hears that the work in the block can take long."""
        return nullcontext(_UnseenStep())

    def fits_did_not_converge(self, text: str) -> None:
        """Hears of models that have not converged. The result says so too."""
        convergence.report(text)

    def reading_table(self, prefix: str = "") -> AbstractContextManager[None]:
        """Hears that an open question about a table can end the block. The ``prefix`` names one of several tables."""
        return nullcontext()

    def table_is_read(self, settings: Resolved, table: UserTable, findings: Sequence[Finding], prefix: str) -> None:
        """Hears how a user's table is read, and what it reveals. The ``prefix`` names one of several tables."""
        sentences = [
            *(finding.wording for finding in findings if finding.stops_release),
            *second_header.warnings_among(findings),
            *left_out_warnings(findings),
            *(one.wording for one in shown(table.findings) if one.kind == DISCLOSURE),  # the dangers of keeping them
            *unlabelled_warnings(findings),
        ]
        for sentence in sentences:
            self.warn(prefix + sentence)

    def round(self) -> AbstractContextManager[Progress]:
        """Hears that the block prepares and plays a round of labels. Yields what gets its progress."""
        return nullcontext(NoProgress())

    def round_is_prepared(self, prepared: PreparedRun, *, has_suggested_clusters: bool) -> None:
        """Hears of the peers and their clusters, before any label is used."""


class DeafListener(JobListener):
    """A Python caller who has turned the warnings off."""

    def warn(self, text: str) -> None:
        pass
