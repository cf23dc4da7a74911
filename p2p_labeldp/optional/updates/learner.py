"""Runs the learner of private updates on a host: opens a run, or continues the one in its state file.

The learner process of a local run and a deployed learner both use ``served``.
"""

import asyncio
import os
import time
from collections.abc import Callable

from p2p_labeldp.crypto.identity import SEED_BYTES
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, MalformedMessage, ProtocolError, cause
from p2p_labeldp.events import Event
from p2p_labeldp.network import changed_settings, stored_question
from p2p_labeldp.network.collector_host import LearnerSetup
from p2p_labeldp.optional.updates import signed_run
from p2p_labeldp.optional.updates.engines.interface import PUBLIC_SEED, FederationTerms, model_of
from p2p_labeldp.optional.updates.protocol.aggregator import Aggregator
from p2p_labeldp.optional.updates.protocol.manifest import open_federation, open_round, sign_manifest
from p2p_labeldp.protocol.stored_events import Checkpoint, RunClosed, RunOpened
from p2p_labeldp.randomness import RoundRandomness
from p2p_labeldp.runtime.sockets.host import Host, Sink
from p2p_labeldp.runtime.sockets.stop_signals import first_of

LINGER_SECONDS = 0.5  # so that the last replies are sent


async def served(
    parameters: FederationTerms,
    setup: LearnerSetup,
    *,
    choices: RoundRandomness,
    host: Host,
    stopped: asyncio.Event,
    join_seconds: float = 0.0,
    patience: float = 0.0,
    on_start: Callable[[Aggregator], None] | None = None,
) -> Aggregator:
    """Opens a run, or continues an interrupted one, and serves it until every peer has the model or ``stopped`` is set.

    Args:
        setup: Has the keys, the state file, and the question, which is stored with the run.
        choices: Source of the noise.
        host: Host that is already listening.
        stopped: Ends the run early. The model is then that of the last finished round.
        join_seconds: As for ``Aggregator``.
        patience: As for ``Aggregator``.
        on_start: Gets the state machine when the run is stored, and before it answers any peer.

    Raises:
        ConfigurationError: The saved run has other parameters, or its state is damaged.
    """
    store = setup.store
    log = [] if store is None else store.facts()
    aggregator, elapsed = _create_or_restore_aggregator(
        parameters, keys=setup.keys, choices=choices, log=log, store=store, join_seconds=join_seconds, patience=patience
    )
    stored_question.keep(store, setup.question)
    if on_start is not None:
        on_start(aggregator)
        elapsed = max(elapsed, time.time() - aggregator.opened.manifest.opened)  # it can take a while
    host.start(aggregator, elapsed=elapsed)
    await first_of(host.finished(), stopped.wait())
    if host.broken is not None:  # it broke while it was being stopped
        raise OSError(host.broken)
    if not stopped.is_set():
        until = host.now + LINGER_SECONDS
        await first_of(host.released(lambda: max(until, aggregator.needed_until)), stopped.wait())
    host.stop()
    return aggregator


def saved_run(log: list[Event]) -> RunClosed | RunOpened | None:
    """Returns the event with the manifest of the run in a learner's log; None if the log is empty.

    Raises:
        ConfigurationError: The log is that of a round of labels, which a new run would erase.
    """
    saved = [event for event in log if isinstance(event, RunOpened | RunClosed)]
    if log and not saved:
        raise ConfigurationError(
            "the state file holds a round of labels; continue that round with its own configuration first",
            field="--state",
        )
    return saved[-1] if saved else None


def _create_or_restore_aggregator(
    parameters: FederationTerms,
    *,
    keys: Keys,
    choices: RoundRandomness,
    log: list[Event],
    store: Sink | None,
    join_seconds: float = 0.0,
    patience: float = 0.0,
) -> tuple[Aggregator, float]:
    """Returns the state machine of a new run or of the saved one, and the seconds since it was opened."""
    saved = saved_run(log)
    if saved is None:
        secret = os.urandom(SEED_BYTES)
        manifest = parameters.manifest(run_key=Keys(secret).sealing_public, opened=time.time())
        saved = RunOpened(peer="learner", manifest=sign_manifest(manifest, keys), run_secret=secret)
        if store is not None:
            store(saved)
    run_keys = Keys(saved.run_secret if isinstance(saved, RunOpened) else bytes(SEED_BYTES))  # a closed run has no key
    try:
        opened = open_federation(saved.manifest, keys=keys, learner=keys.peer_id)
        if isinstance(saved, RunOpened) and run_keys.sealing_public != opened.manifest.run_key:
            raise MalformedMessage("the saved key belongs to another run")
        for event in log:
            if isinstance(event, Checkpoint):
                current = open_round(event.opening, of=opened, keys=keys)
                if current.number != len(event.cohorts):
                    raise MalformedMessage("the saved cohorts belong to another round")
    except ProtocolError as exc:  # the saved state differs from what was written
        raise ConfigurationError(
            f"damaged: {cause(exc)}; use a new state file to start another run",
            field="--state",
        ) from exc
    manifest = opened.manifest
    if parameters.manifest(run_key=manifest.run_key, opened=manifest.opened, nonce=manifest.nonce) != manifest:
        raise changed_settings.refusal(signed_run.changes(parameters, manifest), "run")
    aggregator = Aggregator(
        envelope=saved.manifest,
        opened=opened,
        initial=model_of(manifest).initial(PUBLIC_SEED),
        keys=keys,
        run_keys=run_keys,
        randomness=choices,
        log=log,
        join_seconds=join_seconds,
        patience=patience,
    )
    return aggregator, max(time.time() - manifest.opened, 0.0, *(event.at for event in log))
