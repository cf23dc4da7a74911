"""Released functions of ``network.learner`` that the main code no longer uses.

They are not in ``unused_names``, because importing them loads the learner and its HTTP server.
"""

from typing import Any

from p2p_labeldp.network.learner import LearnerSetup, run_until_signal, signed_manifest
from p2p_labeldp.network.stop_signals import Stopping
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.protocol.round_parameters import RoundParameters


async def serve_until_told(terms: RoundParameters, *, stopping: Stopping, **setup: Any) -> Collected:
    """Like ``run_until_signal``, but takes the fields of ``LearnerSetup`` as keyword arguments."""
    return await run_until_signal(terms, LearnerSetup(**setup), stopping)


def signed_clustering(setup: LearnerSetup) -> dict[str, Any] | None:
    """Returns the clustering of ``signed_manifest``, if there is one."""
    manifest = signed_manifest(setup)
    return None if manifest is None else manifest.clustering
