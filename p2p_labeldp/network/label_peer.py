"""Runs one peer of the label protocol on its host, from the manifest request to the outcome."""

import asyncio
import hashlib
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace

from msgspec import structs

from p2p_labeldp.crypto.http_signatures import ClockSkew
from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import ConfigurationError, LabelDPError, PrivacyError, ProtocolError
from p2p_labeldp.events import Ended, Event, Explained, Outcome, Reason, Rejected, RosterDue, exported
from p2p_labeldp.network import earlier_questions, leaving, next_round, reachability, visits
from p2p_labeldp.network.manifest_wait import wait_for_round
from p2p_labeldp.network.peer_causes import explain_outcome
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.network.process_context import Ending, PeerProcessContext
from p2p_labeldp.protocol.manifest import OpenedManifest, open_manifest, shared_copy
from p2p_labeldp.protocol.messages import ManifestReply
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.stored_events import Offered
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.computer_sleep import Stopwatch
from p2p_labeldp.runtime.sockets.host import Host

_RETIRED_ROSTER = "its round has the protocol of version 0.2.0, which this version does not run"
FINISH_SECONDS = 1.0  # for the last receipt, after SIGTERM; the whole process has three seconds to end
SILENT_SECONDS = 60.0  # a restart takes less


@dataclass(frozen=True, slots=True)
class _Repeat:
    """The peer has missed its round, and goes on to the one with this id, which asks the same question."""

    round_id: bytes


async def run_label_peer(
    context: PeerProcessContext, setup: PeerSetup, key: SigningKey, host: Host, visit: visits.VisitWatcher
) -> None:
    """Runs the peer until it has an outcome, or pauses as ``visits`` describes. The caller closes ``host``."""
    setup.check_learner(time.time())
    if setup.leave:
        await leaving.leave(setup, context.client, key, context.sink)
        return
    if setup.has_port:
        setup = await _listen(context, setup, host)
    context.announce(setup, host)
    if not setup.has_port and not setup.is_local:
        await _run_without_port(context, setup, key, host, visit)
        return
    ending = await _take_part(context, setup, key, host)
    if ending is not None and not _end_expired_round(context, setup):  # its unfinished round can be over by now
        _store_and_publish(context, setup, setup.gives_up(*ending))


async def _listen(context: PeerProcessContext, setup: PeerSetup, host: Host) -> PeerSetup:
    """Starts the peer's server. Returns the setup with its port, which the system may have chosen."""
    if context.gateway is not None:
        host.server.start_behind(context.gateway, setup.host, setup.port)
        return setup
    port = await host.listen(setup.bind or setup.host, setup.port, tls=context.tls)
    context.warn(setup, host.server.loopback_warning())
    return replace(setup, port=setup.port or port)


async def _run_without_port(
    context: PeerProcessContext, setup: PeerSetup, key: SigningKey, host: Host, visit: visits.VisitWatcher
) -> None:
    """Runs a deployed outbound-only peer. Only its cluster or the round's time limit can end its round."""
    unstoppable = replace(context, sink=visit, stopped=None)
    host.on_result = LearnerSilence(setup.learner, setup.on_silence or context.scout.log_silence).note_request
    failure: Ended | None = None

    async def take_part() -> None:
        nonlocal failure
        ending = await _take_part(unstoppable, setup, key, host)
        if ending is None:
            return
        outcome, reason = ending
        if reason is Reason.CLOCK_SKEW or not _end_expired_round(unstoppable, setup):
            failure = Ended(peer=setup.name, outcome=outcome, reason=reason)

    time_limit = None
    if setup.once:
        time_limit = visits.MAX_VISIT_SECONDS + visits.SECONDS_PER_PEER * (context.peer_count - 1)
    try:
        in_time = await visit.run(take_part(), stopped=context.stopped, seconds=time_limit)
    except asyncio.CancelledError:
        if not visit.has_outcome and setup.is_in_a_round:
            visit.pause(host)
        raise
    if not visit.has_outcome:
        visit.conclude(setup, host, failure, in_time=in_time, proxy_advice=context.scout.proxy_advice)


async def _take_part(context: PeerProcessContext, setup: PeerSetup, key: SigningKey, host: Host) -> Ending | None:
    """Runs the peer's round, and any repeat of one that it has missed. Returns the outcome if it gets into no round."""
    while isinstance(end := await _try_open_round(context, setup, key, host), _Repeat):
        await host.reset()
        if setup.only_round is not None:
            setup = replace(setup, only_round=end.round_id)
    return end


async def _try_open_round(
    context: PeerProcessContext, setup: PeerSetup, key: SigningKey, host: Host
) -> Ending | _Repeat | None:
    """Asks the learner which round is open, and runs that round to its end."""
    if setup.has_retired_roster:  # neither the learner nor the clock could change its outcome
        _end_expired_round(context, setup)
        return None
    try:
        reply = await context.unless_stopped(wait_for_round(context, setup, key))
        if reply is None:
            return Outcome.ABSTAINED, Reason.NOT_READY
        round_id = hashlib.sha256(reply.manifest).digest()
        label_id = setup.example.label_id
        may_move_on = not (setup.has_joined(round_id) or setup.has_roster)
        if not may_move_on and _end_expired_round(context, setup):  # the learner's reply shows that the clock is right
            return None
        reply = structs.replace(reply, manifest=shared_copy(reply.manifest))
        try:
            opened = open_manifest(reply.manifest, keys=setup.keys, learner=setup.learner.peer_id)
        except ProtocolError as exc:
            if _end_expired_round(context, setup):
                return None
            if setup.store is not None:  # the answer was meant for that round all the same
                earlier_questions.record(setup.store, Offered(peer=setup.name, label_id=label_id, round_id=round_id))
            return context.refuse_manifest(setup, reply.manifest, exc)
        _end_earlier_round(context, setup, opened)
        if _refuses_question(context, setup, earlier_questions.offer_to(opened, peer=setup.name, label_id=label_id)):
            return None
        resolved = await context.resolve_features(setup, key, reply)
        if isinstance(resolved, Ended):
            return resolved.outcome, resolved.reason
        setup, reply = resolved
        return await _run_round(context, setup, key, host, opened, reply)
    except ConfigurationError, PrivacyError:
        raise
    except ClockSkew as skew:  # either clock can be the wrong one, so both must be beyond the round's limit
        if setup.is_over_at(skew.theirs) and _end_expired_round(context, setup):
            return None
        return Outcome.FAILED, Reason.CLOCK_SKEW
    except LabelDPError as exc:  # the learner cannot be reached
        setup.check_label(time.time())
        host.last_failure = str(exc.__cause__ or exc)
        return Outcome.UNREACHABLE, None


async def _run_round(
    context: PeerProcessContext,
    setup: PeerSetup,
    key: SigningKey,
    host: Host,
    opened: OpenedManifest,
    reply: ManifestReply,
) -> Ending | _Repeat | None:
    """The part of ``_try_open_round`` after the peer has read the manifest and resolved its features."""
    manifest = opened.manifest
    peer = setup.peer(opened, fan_out=reply.fan_out)
    elapsed = context.scout.elapsed(reply, manifest)
    is_deployed = not setup.is_local
    if is_deployed and setup.has_port and peer.is_newcomer(elapsed):
        stopwatch = Stopwatch(asyncio.get_running_loop())
        ending = await _check_reachability(
            context, setup, key, host, timeout_seconds=manifest.newcomers_until - elapsed
        )
        if ending is not None:
            return ending
        elapsed += stopwatch.seconds()

    sink = host.sink
    host.sink = held = next_round.HeldOutcome(peer, sink)
    try:
        await _run_machine(context, setup, host, peer, elapsed=elapsed)
        if held.ended is None:
            return None
        repeat_id = await context.unless_stopped(next_round.find_repeat(context, setup, key, opened, held))
        if repeat_id is None:
            return None
        held.ended = None
        return _Repeat(repeat_id)
    finally:  # also if the peer is cancelled, because its outcome is on disk
        host.sink = sink
        held.publish()


async def _run_machine(
    context: PeerProcessContext, setup: PeerSetup, host: Host, peer: Peer, *, elapsed: float
) -> None:
    """Runs the state machine until it has an outcome, or the peer is stopped."""
    manifest = peer.opened.manifest
    host.start(peer, elapsed=elapsed)
    if not setup.is_local and manifest.mail and peer.rule is None and not peer.over:
        context.sink(RosterDue(peer=setup.name, at=elapsed, seconds=manifest.last_roster_at - elapsed))
    await context.unless_stopped(host.finished())

    if peer.waits_for_its_receipt:  # only if it was stopped: a finished peer has erased its report
        with suppress(TimeoutError):
            await asyncio.wait_for(host.finished(), FINISH_SECONDS)
    host.stop()
    if peer.has_left:
        await host.wait_for_open_requests(FINISH_SECONDS)


async def _check_reachability(
    context: PeerProcessContext, setup: PeerSetup, key: SigningKey, host: Host, *, timeout_seconds: float
) -> Ending | None:
    """Asks the learner to connect back to the peer. Returns the peer's outcome if it must not join."""
    address = Address(key.peer_id, setup.host, setup.port)
    check = reachability.is_reached(
        host, context.client, key, own=address, learner=setup.learner, patience=timeout_seconds
    )
    is_reached = await context.unless_stopped(check)
    if is_reached is None:
        return Outcome.ABSTAINED, Reason.NOT_READY
    if not is_reached:
        context.sink(Rejected(peer=setup.name, about=reachability.not_reached(address)))
        return Outcome.UNREACHABLE, Reason.NOT_CALLED
    return None


def _refuses_question(context: PeerProcessContext, setup: PeerSetup, offer: Offered) -> bool:
    """Notes the first round of a label. Ends the peer if that had another question, and returns whether it did."""
    if setup.store is None or setup.only_round is not None:  # a person has typed this answer in view of this round
        return False
    earlier_questions.record(setup.store, offer)
    if setup.spent:  # the ledger refuses another round, unless the owner has allowed one
        return False
    if setup.has_joined(offer.round_id) and not setup.has_changed_label:  # its cluster may be waiting for it
        return False
    objection = earlier_questions.objection(setup.store, offer)
    if objection:
        context.sink(Rejected(peer=setup.name, about=objection))
        _store_and_publish(context, setup, setup.gives_up(Outcome.REFUSED, Reason.POLICY))
    return bool(objection)


def _end_earlier_round(context: PeerProcessContext, setup: PeerSetup, opened: OpenedManifest) -> None:
    """Ends the peer's unfinished round if that is over, so that it does not block the round of ``opened``."""
    events = setup.make_way_for(opened, time.time())
    if not events:
        return
    _store_and_publish(context, setup, events)
    assert setup.store is not None
    label_id = setup.last_label_id or ""
    use = "counts as released" if setup.store.ledger().rounds(label_id) else "was not released"
    context.log_once(f"the unfinished round of {label_id[:64]!r} is over, and that label {use}")


def _end_expired_round(context: PeerProcessContext, setup: PeerSetup) -> bool:
    """Ends the round in which the peer crashed, if that round is over. Returns whether it did."""
    events = setup.left_behind(time.time())
    if not events:
        return False
    crash = crash_event(setup)
    why = _RETIRED_ROSTER if setup.has_retired_roster else explain_outcome(crash)
    if setup.lacks_receipt:
        events.append(Explained(peer=setup.name, cause=f"{why}; the learner may have its report"))
    elif setup.has_retired_roster:
        events.append(Explained(peer=setup.name, cause=why))
    _store_and_publish(context, setup, [*events, crash])
    return True


def _store_and_publish(context: PeerProcessContext, setup: PeerSetup, events: list[Event]) -> None:
    """Final events must be on disk first, or a restart could publish another outcome."""
    for event in events:
        if setup.store is not None:
            setup.store(event)
        public_event = exported(event)
        if public_event is not None:
            context.sink(public_event)


def crash_event(setup: PeerSetup | PollingPeer) -> Ended:
    """Returns the final event of a peer that has crashed, or cannot store its state."""
    return Ended(peer=setup.name, outcome=Outcome.FAILED, reason=Reason.CRASHED)


class LearnerSilence:
    """Notices that the learner of an outbound-only peer has stopped answering.

    Such a peer keeps asking until the round's time limit, which can be a day away, because a learner that restarts is
    silent too. Its owner should learn of the silence much sooner. The peer polls the learner whatever its label and its
    selection are, so the notice shows neither.

    Calls ``on_change(True)`` when all requests to the learner have failed for a minute, and later with False.
    """

    def __init__(self, learner: Address, on_change: Callable[[bool], None]) -> None:
        self._learner_id = learner.peer_id
        self._on_change = on_change
        self._failing_since: float | None = None
        self._is_silent = False

    def note_request(self, to: Address, is_answered: bool, now: float) -> None:
        """Takes the end of a request. Only failures count, so a peer that has nothing to ask reports no silence."""
        if to.peer_id != self._learner_id:
            return
        if is_answered:
            self._failing_since = None
        elif self._failing_since is None:
            self._failing_since = now
        is_silent = self._failing_since is not None and now - self._failing_since >= SILENT_SECONDS
        if is_silent != self._is_silent:
            self._is_silent = is_silent
            self._on_change(is_silent)
