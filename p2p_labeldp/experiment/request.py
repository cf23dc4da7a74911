"""A ``JobRequest`` has all that a user has asked of a job, as one object.

A command makes it from its options, and gives it to its Python function in place of the data. For a Python caller, the
function makes it from the arguments. All later steps read only the request, so they are the same for both.
"""

from dataclasses import dataclass, field, replace

from p2p_labeldp.config import Config, protection
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.findings import shown
from p2p_labeldp.experiment import configured_data
from p2p_labeldp.experiment.listener import JobListener


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class JobRequest:
    """The settings and the data of a job, and who hears of its work.

    Args:
        settings: The configuration with its origins, and the seed.
        table: A Python caller's rows, or a file's with the caller's groups. Otherwise the configuration names the data.
        removed_columns: The columns of the caller's frame that the ``table`` lacks, because they are left out.
        table_argument: The argument that has the data, if an open question about them is to name it.
        data_directory: Directory of the image data sets.
        configuration_name: The name or the path by which the user has chosen the configuration, if there is one.
        out: The directory of ``--out``, for a function that has no such argument.
        command_line: The command as it was typed, for a job that saves it.
        listener: Hears the notes and the progress.
        is_in_series: Whether this is one of many runs, whose settings and table were checked for all of them. Only its
            guarantee against the learner alone is then computed.
    """

    settings: Resolved
    table: UserTable | None = None
    removed_columns: tuple[str, ...] = ()
    table_argument: str | None = None
    data_directory: str | None = None
    configuration_name: str | None = None
    out: str | None = None
    command_line: str = ""
    listener: JobListener = field(default_factory=JobListener)
    is_in_series: bool = False

    @property
    def config(self) -> Config:
        """The configuration."""
        return self.settings.config

    @property
    def seed(self) -> int | None:
        """The seed of all random choices; None takes them from the operating system."""
        return self.settings.seed

    def with_config(self, config: Config) -> JobRequest:
        """Returns the request with a configuration in which the program has chosen some values."""
        return replace(self, settings=self.settings._replace(config=config))

    def check_keys(self, use: Use) -> None:
        """Refuses the given keys that have no effect in this use, or warns of them."""
        for warning in protection.check(self.settings, use):
            self.listener.warn(warning)
        for note in self.settings.notes:
            self.listener.notice(note)

    def check_table(self, prefix: str = "", *, releases: bool = True) -> None:
        """Reads the user's table, if there is one, and says what was found. An open question stops a private release.

        The ``prefix`` names one of several tables. A job that only looks at the table this time ``releases`` nothing.
        """
        if self.table is None and self.config.data.csv is None:
            return
        with self.listener.step("reading the table"):
            table = self.table or configured_data.own_table(self.config)
            assert table is not None
            findings = release_questions.of_table(table)
        if releases and self.settings.entry.releases and self.seed is None:
            release_questions.refuse(findings, field=self.table_argument)
        self.listener.table_is_read(self.settings, table, shown(findings), prefix)

    def split(self) -> Split:
        """Returns the training rows and the held-out rows."""
        return configured_data.split_of(
            self.config, seed=self.seed, table=self.table, data_directory=self.data_directory
        )
