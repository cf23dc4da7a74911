"""Runs the peers of one process on real connections. They only send requests, so none of them listens."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from p2p_labeldp.crypto.http_signatures import ClockSkew
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, LabelDPError, ProtocolError, cause
from p2p_labeldp.events import Ended, Event, Exchanged, Listening, Outcome, Reason, Rejected, Traffic
from p2p_labeldp.network.host import Host, Sink
from p2p_labeldp.network.http import HttpClient
from p2p_labeldp.network.manifest_request import fetch_manifest
from p2p_labeldp.network.peers import PATIENCE_SECONDS, Scout
from p2p_labeldp.network.shared_clock import NEVER_SECONDS, SharedClock
from p2p_labeldp.network.stop_signals import first_of
from p2p_labeldp.updates.engines.interface import ContributorSpec
from p2p_labeldp.updates.protocol.manifest import open_federation

NOWHERE = "not-listening", 1
"""Placeholder address of a peer that accepts no connections."""


async def run_contributors(
    specs: Sequence[ContributorSpec],
    sink: Sink,
    *,
    stopped: asyncio.Event,
    patience: float = PATIENCE_SECONDS,
    opened: asyncio.Event | None = None,
    clock: SharedClock | None = None,
) -> None:
    """Runs the peers of one process until each has its outcome.

    Args:
        sink: Called with events, except the very frequent ``Exchanged`` events.
        stopped: Ends the peers early.
        patience: Seconds to wait for the learner to open its run.
        opened: Set when the run is open. Without it, peers ask the learner again and again.
        clock: Simulated clock of a local run. Default: real time.
    """

    def forward(event: Event) -> None:
        if not isinstance(event, Exchanged):
            sink(event)

    scout = Scout(opened)
    patience = patience if clock is None else NEVER_SECONDS
    async with HttpClient(clock=clock) as client:
        working = asyncio.gather(*(_run(spec, client, forward, scout, patience, clock) for spec in specs))
        await first_of(working, stopped.wait())
        sent = client.traffic
        sink(Traffic(peer=specs[0].ordinal, messages=sent.messages_sent, bytes=sent.bytes_sent))


async def _run(
    spec: ContributorSpec, client: HttpClient, sink: Sink, scout: Scout, patience: float, clock: SharedClock | None
) -> None:
    keys = Keys(spec.coins().identity())
    learner, name = spec.learner, spec.ordinal
    host = Host(key=keys.signing_key, client=client, sink=sink, clock=clock)
    sink(Listening(peer=name))
    try:
        asking = fetch_manifest(client, keys.signing_key, learner, host=NOWHERE[0], port=NOWHERE[1], patience=patience)
        async with scout:
            reply = await asking
        opened = open_federation(reply.manifest, keys=keys, learner=learner.peer_id)
        host.start(spec.contributor(opened, keys=keys), elapsed=reply.elapsed)
        await host.finished()
    except ClockSkew:
        sink(Ended(peer=name, outcome=Outcome.FAILED, reason=Reason.CLOCK_SKEW))
    except (ProtocolError, ConfigurationError) as exc:  # an invalid manifest, or an unknown model
        sink(Rejected(peer=name, about=f"policy: manifest: {cause(exc)}"))
        sink(Ended(peer=name, outcome=Outcome.REFUSED, reason=Reason.POLICY))
    except LabelDPError as exc:
        sink(Rejected(peer=name, about=str(exc)))
        sink(Ended(peer=name, outcome=Outcome.UNREACHABLE))
    finally:
        await host.close()
