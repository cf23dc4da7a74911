"""The listener of a command. It prints the notes of a job on stderr, and shows its progress."""

from collections.abc import Sequence
from contextlib import AbstractContextManager

from p2p_labeldp.cli.output import progress, table_notes
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data.user_tables import Finding, UserTable
from p2p_labeldp.experiment.listener import JobListener, JobStep


class Screen(JobListener):
    """Prints what a job says. ``quiet`` leaves out what needs no action, and ``verbose`` shortens nothing."""

    def __init__(self, *, quiet: bool, verbose: bool) -> None:
        self.quiet = quiet
        self.verbose = verbose
        self._said: set[str] = set()

    def notice(self, text: str) -> None:
        if text not in self._said:  # a round that falls back to another engine is prepared twice
            self._said.add(text)
            table_notes.note(text)

    def advise(self, text: str) -> None:
        self.note(text)

    def note(self, text: str) -> None:
        if not self.quiet:
            self.notice(text)

    def step(self, text: str) -> AbstractContextManager[JobStep]:
        return progress.long_step(text, say=not self.quiet)

    def fits_did_not_converge(self, text: str) -> None:
        pass  # the answer says it

    def reading_table(self, prefix: str = "") -> AbstractContextManager[None]:
        return table_notes.asking(prefix)

    def table_is_read(self, settings: Resolved, table: UserTable, findings: Sequence[Finding], prefix: str) -> None:
        brief = not self.verbose
        if settings.entry.releases and brief:
            findings = list(table_notes.beside_columns(table, findings))
        table_notes.print_findings(findings, prefix, local=not self.quiet, brief=brief)
