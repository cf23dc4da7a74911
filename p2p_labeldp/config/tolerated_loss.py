"""The default of ``mechanism.tolerated_loss``, which depends on whether peers can leave.

The peers of a local run all stay, so a small fraction is enough and needs the least noise. Real peers crash or lose
their network, and so do those of a run with ``conditions.leaving``. Resampling tolerates a quarter of them for only a
little more noise, because the members agree on the pool of those that remain. The other mechanisms keep the small
fraction.

A ``Config`` always holds a number. So the default is chosen when a configuration is read, where it is still known
whether the user gave one.
"""

from p2p_labeldp.config.sections import Config, Mechanism

IF_ALL_STAY = Mechanism().tolerated_loss
"""Default of a local run. Up to version 0.2.0 it was the default of every round."""
IF_PEERS_LEAVE = 0.25


def default_for(config: Config, *, deployed: bool = False) -> float:
    """Returns the tolerated loss for a configuration that gives none. ``deployed`` means a round of real parties."""
    return IF_PEERS_LEAVE if config.resamples and (deployed or config.conditions.leaving) else IF_ALL_STAY
