"""Runs one peer of private updates on its host. It has no server, and polls its learner."""

from p2p_labeldp.crypto.http_signatures import ClockSkew
from p2p_labeldp.errors import ConfigurationError, LabelDPError, ProtocolError
from p2p_labeldp.events import Ended, Outcome, Reason, Rejected
from p2p_labeldp.network.manifest_wait import wait_for_update_run
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.network.process_context import Ending, PeerProcessContext
from p2p_labeldp.runtime.sockets.host import Host


async def run_update_peer(context: PeerProcessContext, setup: PollingPeer, host: Host) -> None:
    """Runs the peer until it has an outcome. The caller closes ``host``."""
    context.announce(setup, host)
    ending = await _send_updates(context, setup, host)
    if ending is not None:
        outcome, reason = ending
        context.sink(Ended(peer=setup.name, outcome=outcome, reason=reason))


async def _send_updates(context: PeerProcessContext, setup: PollingPeer, host: Host) -> Ending | None:
    """Takes part until the run ends. Returns the outcome if the peer does not get into a run."""
    try:
        reply = await context.unless_stopped(wait_for_update_run(context, setup))
        if reply is None:
            return Outcome.ABSTAINED, Reason.NOT_READY
        if objection := setup.objection_to_question(reply.manifest):
            context.sink(Rejected(peer=setup.name, about=objection))
            return Outcome.REFUSED, Reason.POLICY
        resolved = await context.resolve_features(setup, setup.keys.signing_key, reply)
        if isinstance(resolved, Ended):
            return resolved.outcome, resolved.reason
        setup, reply = resolved
    except ClockSkew:
        return Outcome.FAILED, Reason.CLOCK_SKEW
    except ConfigurationError:
        raise
    except LabelDPError as exc:
        context.sink(Rejected(peer=setup.name, about=str(exc)))
        return Outcome.UNREACHABLE, None

    try:
        machine = setup.machine(reply.manifest)
    except (ProtocolError, ConfigurationError) as exc:
        return context.refuse_manifest(setup, reply.manifest, exc)
    host.start(machine, elapsed=reply.elapsed)
    await context.unless_stopped(host.finished())
    if machine.over:
        setup.finished(machine)
    host.stop()
    return None
