"""What each job does with its settings. A command and its Python function have the same row."""

from typing import NamedTuple

from p2p_labeldp.common_settings import EPSILON, PEERS, QUORUM
from p2p_labeldp.config import uses
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.config.uses import Pipeline, Uses
from p2p_labeldp.user_io.remedies import Reader, for_python


class EntryPoint(NamedTuple):
    """A job, as a command or a function asks for it. Nothing here changes which value wins.

    Args:
        command: The command of its ``Use``. It is empty for ``load``, which does not know the use.
        pipeline: None if the settings decide it.
        deployed: Whether its parties are real ones.
        releases: Whether it can release labels or updates. Otherwise it promises no privacy.
        reader: Chooses the words of a remedy that its user can follow: options, arguments or keys.
    """

    command: str
    pipeline: Pipeline | None = "labels"
    deployed: bool = False
    releases: bool = True
    reader: Reader = for_python

    def as_command(self) -> EntryPoint:
        """Returns the same job for a user who types a command."""
        return self._replace(reader=str)

    @property
    def is_command(self) -> bool:
        """Only a command has a seed that nobody typed: that of a saved run, or 0 for bundled data."""
        return self.reader is str

    @property
    def uses(self) -> Uses:
        """Its uses on all engines. They are those of a round of labels if the pipeline is open."""
        return uses.of(self.command, pipeline=self.pipeline or "labels") if self.command else frozenset(uses.ALL)

    @property
    def read_keys(self) -> list[str]:
        """The keys that the job reads in one of its uses."""
        return [key for key, scope in SCOPES.items() if self.uses & scope.uses and self.key_of_option(key) == key]

    def key_of_option(self, key: str) -> str:
        """Returns the key that an option or argument sets here, if it usually sets ``key``."""
        if self.pipeline == "updates":
            return "updates.central_epsilon" if key == EPSILON.key else key
        return QUORUM.key if self.command == "learner" and key == PEERS.key else key


ENTRY_POINTS = {
    "run": EntryPoint("run"),
    "sweep": EntryPoint("run", releases=False),
    "compare": EntryPoint("compare", releases=False),
    "measure": EntryPoint("measure", releases=False),
    "audit": EntryPoint("audit", releases=False),
    "federate": EntryPoint("federate", "updates"),
    "learner": EntryPoint("learner", None, deployed=True),
    "deploy": EntryPoint("deploy", None, deployed=True),
    "load": EntryPoint(""),  # it cannot know whether a seed will follow, so it counts as a release
}
