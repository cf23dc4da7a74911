"""The differences between the commands and Python functions in how they read settings.

Most of them exist only because they were released. A new option or argument is named nowhere here, and so it refuses
another value for its key. In a private release, ``protection`` overrules all this in favour of the value that protects
more.
"""

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

from p2p_labeldp.common_settings import EPSILON, PEERS, QUORUM
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE
from p2p_labeldp.config.uses import ENGINES, Pipeline
from p2p_labeldp.user_io.remedies import Reader, for_python, plainly


class EntryPoint(NamedTuple):
    """How a command or function reads its settings.

    Args:
        command: The command of its ``Use``. It is empty for ``load``, which does not know the use.
        pipeline: None if the settings decide it.
        deployed: Whether its parties are real ones.
        releases: Whether it releases labels or updates. Otherwise it promises no privacy.
        prepares_release: Whether a later call can release its configuration. It cannot know that call's seed, so it
            protects what the source gives as a private release does. Of two overrides, it takes the later one.
        is_command: Only a command takes the seed of a saved run, and gives bundled data the seed 0.
        reader: Chooses the words of a remedy that it can follow: options, arguments or keys.
        stronger: The options or arguments that replace a value of ``--set`` or ``settings``, with a warning.
        weaker: Those that such a value replaces, with a warning.
        defaults: The defaults of its arguments that replace the values of a file, with a warning.
        needs_target: Whether it cannot use a flip probability, so that its default epsilon replaces even a saved one.
        keys_for_labels: The keys that its options or arguments set in a round of labels, by their usual keys.
        engines: The engines that it takes by itself. A hint names the engine for a key that needs another one.
        engine: The engine that the user has named in their place.
    """

    command: str
    pipeline: Pipeline | None = "labels"
    deployed: bool = False
    releases: bool = True
    prepares_release: bool = False
    is_command: bool = False
    reader: Reader = for_python
    stronger: tuple[str, ...] = ()
    weaker: tuple[str, ...] = ()
    defaults: Mapping[str, Any] = MappingProxyType({})
    needs_target: bool = False
    keys_for_labels: Mapping[str, str] = MappingProxyType({})
    engines: tuple[str, ...] = ("population",)
    engine: str | None = None

    def on(self, engine: object) -> EntryPoint:
        """Returns the entry point with the user's engine. A wrong name is refused elsewhere."""
        return self._replace(engine=str(engine) if engine in ENGINES else None)

    def key_of_option(self, key: str) -> str:
        """Returns the key that an option or argument sets here, if it usually sets ``key``."""
        keys = _KEYS_FOR_UPDATES if self.pipeline == "updates" else self.keys_for_labels
        return keys.get(key, key)


PYTHON_DEFAULTS: Mapping[str, Any] = {
    "data.test_share": 0.2,
    "clusters.minimum_size": USUAL_MINIMUM_SIZE,
    "mechanism.target_epsilon": 1.0,
    "mechanism.tolerated_loss": None,  # it depends on other keys
    "learner.model": "logistic_regression",
}
_KEYS_FOR_UPDATES = {EPSILON.key: "updates.central_epsilon"}
_READING = ("--classes", "--leave-out", "--keep", "--separator", "--decimal", "--encoding", "--read", "--sheet")
_RUN = EntryPoint(
    "run",
    is_command=True,
    reader=str,
    stronger=("--epsilon", "--epsilons", "--clusters", "--mechanism", "--public-table"),
    weaker=("TABLE", "--csv", "--label", *_READING),
    engines=("processes",),
)
_OF_SWEEPS = ("population", "virtual")
_LEARNER = EntryPoint("learner", None, deployed=True, keys_for_labels={PEERS.key: QUORUM.key})
ENTRY_POINTS = {
    "run": _RUN,
    "sweep": _RUN._replace(releases=False, engines=_OF_SWEEPS),
    "compare": _RUN._replace(command="compare", releases=False),
    "measure": _RUN._replace(command="measure", releases=False, engines=("population",)),
    "audit": _RUN._replace(command="audit", releases=False, engines=("population",)),
    "federate": _RUN._replace(command="federate", pipeline="updates"),
    "learner": _RUN._replace(command="learner", pipeline=None, deployed=True, keys_for_labels=_LEARNER.keys_for_labels),
    "deploy": _RUN._replace(command="deploy", pipeline=None, deployed=True, stronger=(*_RUN.stronger, "--peers")),
    "load()": EntryPoint("", releases=False, prepares_release=True, stronger=("classes",)),
    "run()": EntryPoint("run", reader=plainly),
    "simulate()": EntryPoint("run", stronger=("label",), defaults=PYTHON_DEFAULTS),
    "sweep()": EntryPoint("run", releases=False, stronger=("label",), engines=_OF_SWEEPS),
    "compare()": EntryPoint(
        "compare", releases=False, stronger=("classes", "label"), defaults=PYTHON_DEFAULTS, needs_target=True
    ),
    "measure()": EntryPoint("measure", releases=False, stronger=("epsilon", "flip_probability", "mechanism", "label")),
    "audit()": EntryPoint("audit", releases=False),
    "federate()": EntryPoint("federate", "updates", stronger=("classes",), weaker=("data", "label")),
    "open_round()": _LEARNER._replace(weaker=("epsilon", "peers", "clusters", "adversary")),
}
