"""The settings that have a word of their own. It is the same word in every command and in every Python function.

Any key can be set with ``--set`` or ``settings=``. These few are needed so often that a user expects an option, and
guesses its name from another command. The options, the arguments, and the errors that name them all come from here.
"""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class CommonSetting:
    """A setting: its ``name`` as an argument, the ``key`` that it sets, and a longer name that means the same."""

    name: str
    key: str
    long_name: str | None = None

    @property
    def names(self) -> tuple[str, ...]:
        """Its names as an argument."""
        return (self.name,) if self.long_name is None else (self.name, self.long_name)

    @property
    def option(self) -> str:
        """Its name on the command line."""
        return self.options[0]

    @property
    def options(self) -> list[str]:
        """All its names on the command line."""
        return ["--" + name.replace("_", "-") for name in self.names]


PEERS = CommonSetting("peers", "data.peers")
QUORUM = CommonSetting("peers", "exchange.quorum")
"""A real learner has no rows that become peers, so there the same word is the number of peers that it waits for."""
CLUSTERS = CommonSetting("clusters", "clusters.count")
CLUSTER_SIZE = CommonSetting("cluster_size", "clusters.size")
GROUPS = CommonSetting("groups", "data.groups")
"""Only a simulation can be given its clusters, so this is not among the ``SETTINGS`` of every command."""
EPSILON = CommonSetting("epsilon", "mechanism.target_epsilon")
FLIP = CommonSetting("flip", "mechanism.flip_probability", long_name="flip_probability")
ADVERSARY = CommonSetting("adversary", "exchange.adversary")
MODEL = CommonSetting("model", "learner.model")
LOSS = CommonSetting("loss", "conditions.message_loss", long_name="message_loss")

SETTINGS: tuple[CommonSetting, ...] = (PEERS, CLUSTERS, CLUSTER_SIZE, EPSILON, FLIP, ADVERSARY, MODEL, LOSS)
