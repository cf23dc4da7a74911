"""What each job does with its settings. A command and its Python function have the same row."""

from typing import NamedTuple

from p2p_labeldp.common_settings import EPSILON, PEERS, QUORUM
from p2p_labeldp.config.uses import ENGINES, Pipeline
from p2p_labeldp.user_io.remedies import Reader, for_python


class EntryPoint(NamedTuple):
    """A job, as a command or a function asks for it. Nothing here changes which value wins.

    Args:
        command: The command of its ``Use``. It is empty for ``load``, which does not know the use.
        pipeline: None if the settings decide it.
        deployed: Whether its parties are real ones.
        releases: Whether it can release labels or updates. Otherwise it promises no privacy.
        is_command: Only a command has a seed that nobody typed: that of a saved run, or 0 for bundled data.
        reader: Chooses the words of a remedy that its user can follow: options, arguments or keys.
        engines: The engines that it takes by itself. A hint names the engine for a key that needs another one.
        engine: The engine that the user has named in their place.
    """

    command: str
    pipeline: Pipeline | None = "labels"
    deployed: bool = False
    releases: bool = True
    is_command: bool = False
    reader: Reader = for_python
    engines: tuple[str, ...] = ("population",)
    engine: str | None = None

    def as_command(self) -> EntryPoint:
        """Returns the same job for a user who types a command."""
        has_processes = self.command == "compare" or self.releases
        return self._replace(is_command=True, reader=str, engines=("processes",) if has_processes else self.engines)

    def on(self, engine: object) -> EntryPoint:
        """Returns the entry point with the user's engine. A wrong name is refused elsewhere."""
        return self._replace(engine=str(engine) if engine in ENGINES else None)

    def key_of_option(self, key: str) -> str:
        """Returns the key that an option or argument sets here, if it usually sets ``key``."""
        if self.pipeline == "updates":
            return "updates.central_epsilon" if key == EPSILON.key else key
        return QUORUM.key if self.command == "learner" and key == PEERS.key else key


ENTRY_POINTS = {
    "run": EntryPoint("run"),
    "sweep": EntryPoint("run", releases=False, engines=("population", "virtual")),
    "compare": EntryPoint("compare", releases=False),
    "measure": EntryPoint("measure", releases=False),
    "audit": EntryPoint("audit", releases=False),
    "federate": EntryPoint("federate", "updates"),
    "learner": EntryPoint("learner", None, deployed=True),
    "deploy": EntryPoint("deploy", None, deployed=True),
    "load": EntryPoint(""),  # it cannot know whether a seed will follow, so it counts as a release
}
