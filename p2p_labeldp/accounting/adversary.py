"""The two learners that a round with an agreed pool can protect against.

A curious learner follows the protocol, and a malicious one need not. Without colluders, the delta is the same
for both, but rounds against them have different defaults.
"""

from p2p_labeldp.config.tolerated_loss import IF_ALL_STAY, IF_PEERS_LEAVE
from p2p_labeldp.errors import ConfigurationError

_TOLERATED_LOSS = {"curious": IF_ALL_STAY, "malicious": IF_PEERS_LEAVE}


def tolerated_loss_against(adversary: str | None, tolerated_loss: float | None) -> float | None:
    """Returns ``tolerated_loss`` if it is given, otherwise the default of a round against ``adversary``, if any.

    Raises:
        ConfigurationError: No adversary has this name.
    """
    if adversary is None:
        return tolerated_loss
    if not isinstance(adversary, str) or adversary not in _TOLERATED_LOSS:
        raise ConfigurationError(f"{adversary} given; it must be curious or malicious", field="adversary")
    return _TOLERATED_LOSS[adversary] if tolerated_loss is None else tolerated_loss
