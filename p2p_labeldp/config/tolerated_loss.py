"""The default of ``mechanism.tolerated_loss``, which depends on whether peers can leave, and its largest useful value.

The peers of a local run all stay, so a small fraction is enough and needs the least noise. Real peers crash or lose
their network, and so do those of a run with ``conditions.leaving``. Resampling tolerates a quarter of them for only a
little more noise, because the members agree on the pool of those that remain. The other mechanisms keep the small
fraction.

A ``Config`` always holds a number. So the default is chosen when a configuration is read, where it is still known
whether the user gave one.
"""

from numbers import Real

from p2p_labeldp.config.sections import Config
from p2p_labeldp.defaults import LOSS_IF_ALL_STAY, LOSS_IF_PEERS_LEAVE
from p2p_labeldp.errors import warn_caller

MOST_IF_MALICIOUS = 0.5
"""Against a malicious learner, more than half of the members must stay to vote for the pool. A larger tolerated loss
plans the noise for smaller pools, but a cluster from which so many have left never gets its certificate."""
MAJORITY_IN_REAL_ROUNDS = (
    f"against the malicious learner of a real round, no tolerated loss above {MOST_IF_MALICIOUS} helps, because a"
    " majority must stay"
)
"""The limit of all advice to tolerate more in a simulation, whose learner is by default only curious."""
_WASTED_NOISE = (
    f"above {MOST_IF_MALICIOUS} adds noise in vain, because against a malicious learner more than half of the members"
    f" must stay to vote for their pool; use {MOST_IF_MALICIOUS} or less"
)


def default_for(config: Config, *, deployed: bool = False) -> float:
    """Returns the tolerated loss for a configuration that gives none. ``deployed`` means a round of real parties."""
    return LOSS_IF_PEERS_LEAVE if config.resamples and (deployed or config.conditions.leaving) else LOSS_IF_ALL_STAY


def wastes_noise(loss: object, adversary: str | None) -> bool:
    """Whether a tolerated loss is larger than a round against this adversary can use. An invalid value is not."""
    return adversary == "malicious" and isinstance(loss, Real) and MOST_IF_MALICIOUS < float(loss) < 1


def about_wasted_noise(config: Config, *, deployed: bool) -> list[str]:
    """Returns the warning for such a configuration. It names no value, so that a sweep gives it only once."""
    default_adversary = "malicious" if deployed or config.exchange.mail else "curious"
    is_due = wastes_noise(config.mechanism.tolerated_loss, config.exchange.adversary or default_adversary)
    return [f"a mechanism.tolerated_loss {_WASTED_NOISE}"] if is_due and config.resamples else []


def warn_of_wasted_noise(loss: object, adversary: str | None) -> None:
    """Gives that warning for the arguments of a function, or the options of a command, that has no configuration."""
    if wastes_noise(loss, adversary):
        warn_caller([f"a tolerated loss {_WASTED_NOISE}"], UserWarning)
