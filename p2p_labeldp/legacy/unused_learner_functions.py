"""Released functions of ``network.collector_host`` that the main code no longer uses.

They are not in ``unused_names``, because importing them loads the learner and its HTTP server.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from p2p_labeldp.network.collector_host import LINGER_SECONDS, LearnerSetup, run_learner, signed_manifest
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.sockets.stop_signals import Stopping


async def serve_until_told(terms: RoundParameters, *, stopping: Stopping, **setup: Any) -> Collected:
    """Like ``run_until_signal``, but takes the fields of ``LearnerSetup`` as keyword arguments."""
    return await run_until_signal(terms, LearnerSetup(**setup), stopping)


def signed_clustering(setup: LearnerSetup) -> dict[str, Any] | None:
    """Returns the clustering of ``signed_manifest``, if there is one."""
    manifest = signed_manifest(setup)
    return None if manifest is None else manifest.clustering


async def run_until_signal(terms: RoundParameters, setup: LearnerSetup, stopping: Stopping) -> Collected:
    """Runs one round as a deployed learner. After SIGTERM or SIGINT it returns the reports so far."""

    async def at_once() -> RoundParameters:
        return terms

    return await run_learner(at_once, replace(setup, linger=LINGER_SECONDS), stopping.event())


async def serve(terms: Callable[[], Awaitable[RoundParameters]], *, stopped: asyncio.Event, **setup: Any) -> Collected:
    """Like ``run_learner``, but takes the fields of ``LearnerSetup`` as keyword arguments."""
    return await run_learner(terms, LearnerSetup(**setup), stopped)
