"""Finds out whether a learner reads its table as it did when it signed its round.

A manifest names no columns. It has the mean of each feature, which shows how the table was read.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, ProtocolError
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.experiment.real_round.public_round import PublicRound, prepare_deployed
from p2p_labeldp.protocol.manifest import open_manifest


def have_changed(planned: Any, envelope: bytes, keys: Keys) -> bool:
    """Returns whether a plan has a table, and other columns than the manifest in ``envelope``."""
    if isinstance(planned, Config) and planned.data.csv is None:
        return False
    try:
        return not are_the_same(planned, envelope, keys)
    except (ConfigurationError, ProtocolError):  # the learner then refuses the round, and says why
        return False


def are_the_same(planned: Any, envelope: bytes, keys: Keys) -> bool:
    """Returns whether a plan has the means of the manifest in ``envelope``.

    ``planned`` can also be the ``PublicRun`` of private updates, which this layer cannot import.

    Raises:
        ConfigurationError: The round cannot be prepared.
        ProtocolError: The manifest is not this learner's, or is of the other pipeline.
    """
    if not isinstance(planned, Config | PublicRound):
        return _are_close(planned.public.shift, planned.signed_means(envelope, keys))
    signed = open_manifest(envelope, keys=keys, learner=keys.peer_id).manifest
    public = public_round.of(prepare_deployed(planned)) if isinstance(planned, Config) else planned
    return _are_close(public.clustering["mean"], signed.clustering["mean"])


def _are_close(means: Sequence[float], signed_means: Sequence[float]) -> bool:
    """Returns whether the means are equal, apart from the rounding of another computer."""
    return len(means) == len(signed_means) and np.allclose(means, signed_means, rtol=1e-9, atol=1e-12)
