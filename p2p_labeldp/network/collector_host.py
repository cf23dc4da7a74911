"""Runs a learner's ``Collector`` on the network: opens or resumes a round, and returns the collected reports.

The real learner, which is in ``experiment.real_round``, and the learner of a local run both use ``run_learner``.
"""

import asyncio
import hashlib
import os
import random
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from functools import partial

import msgspec

from p2p_labeldp.crypto.http_signatures import ALLOWED_SKEW_SECONDS
from p2p_labeldp.crypto.identity import SEED_BYTES
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.defaults import MAX_LEARNER_CONNECTIONS
from p2p_labeldp.errors import ConfigurationError, ProtocolError, cause, warn_caller
from p2p_labeldp.events import Event, Traffic
from p2p_labeldp.network import changed_settings, doubtful_date, own_features, stored_question
from p2p_labeldp.network.monitoring import operating
from p2p_labeldp.network.process_context import HostWatcher
from p2p_labeldp.network.round_metrics import RoundStatus
from p2p_labeldp.network.store import Store
from p2p_labeldp.network.stored_question import RoundQuestion
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.round_over import MissingVisitors, RoundOver
from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.protocol.parties import collector_for
from p2p_labeldp.protocol.round_outcome import Collected, collected, evidence_of
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.protocol.stored_events import Closed, OpenedWith, RunClosed, RunOpened
from p2p_labeldp.protocol.wire import CODEC
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.processes.bad_network import BadNetwork
from p2p_labeldp.runtime.sockets.host import Host, Sink
from p2p_labeldp.runtime.sockets.http import ClientLimits, HttpClient, Rate, ServerLimits
from p2p_labeldp.runtime.sockets.http.client import SPARE_CONNECTIONS
from p2p_labeldp.runtime.sockets.lossy_sender import open_sender
from p2p_labeldp.runtime.sockets.shared_clock import SharedClock
from p2p_labeldp.runtime.sockets.stop_signals import first_of
from p2p_labeldp.runtime.sockets.tls import Tls
from p2p_labeldp.user_io.wording import duration

CHECK_SECONDS = 0.2  # between checks whether all reports have arrived
LINGER_SECONDS = 5.0  # after the last report, for peers that did not get their receipt and send the report again
_LOSSY_LINGER_SECONDS = 25.0  # the same once a receipt was lost; a peer retries after 3 s, 10 s, and then every 3.3 s
_DISMISSAL_SECONDS = 2.0  # to tell waiting peers that the round is over; a stopped container has ten seconds in all
MAX_CONNECTIONS = MAX_LEARNER_CONNECTIONS
TOTAL_RATE = Rate(per_second=400.0, burst=16_000.0)  # enough for a cluster of 10,000; the nonces fit into their cache


@dataclass(frozen=True, slots=True, kw_only=True)
class Proposal:
    """A round whose manifest was signed before the learner started.

    Args:
        envelope: The signed manifest.
        secret: Reads the secret of the round's key, 32 bytes. With it, all flipped labels of the round can be opened.
        begun: Called when the learner has stored the secret, so that the file with it can be deleted.
    """

    envelope: bytes
    secret: Callable[[], bytes]
    begun: Callable[[], None]


@dataclass(frozen=True, slots=True, kw_only=True)
class LearnerSetup:
    """Everything a learner needs to run a round: keys, addresses, stored state and listeners.

    Args:
        keys: The learner's keys. Each round also has its own new key, which is erased after the round.
        host: Host at which peers reach the learner.
        port: Port to listen on; 0 for any free port.
        bind: Address to listen on. By default this is ``host``.
        store: State file of the learner. Without it, a restarted learner cannot resume its round.
        key_file: Path of the key to which ``store`` belongs, for those who look for the round.
        proposal: Manifest that was signed before. Default: the learner signs a new one and opens the round now.
        linger: Seconds to wait after the last report, so that peers can ask for lost receipts. Default: until the end
            of the round. Once a peer has had to do that, any value above 0 counts as at least 25.
        operator: Host and port at which to serve health checks and metrics. By default they are not served.
        watcher: Gets the ``Host`` that runs the learner, for monitoring.
        announce: Called with the learner's address when it listens. A ``store`` has its round by then.
        sink: Gets all public events.
        retold: Gets a replay of the public events before the last restart, if the learner resumes a round.
        clock: Simulated clock of a local run. Default: real time.
        keep_connections: On the simulated clock, keep the connection to each peer open.
        gateways: Where to connect for peers that share a listener.
        question: What the peers are asked. It is stored with the round, and peers get its columns, by which they
            convert or check their own values.
        on_missing: Called at the end of a round if some outbound-only peers have not yet been told that it is over.
        network: Simulated bad network of a local run.
        least_flip: Smallest flip probability of a roster, which the learner has promised to the owners.
        on_all_reports: Called before the learner lingers, if all members have reported. It gets what ``run_learner``
            will return, and the events that ``sink`` gets only at the end.
        round_status: Returns how far the round is, for the metrics at ``operator``.
    """

    keys: Keys
    host: str
    port: int
    bind: str | None = None
    tls: Tls | None = None
    store: Store | None = None
    key_file: str = ""
    proposal: Proposal | None = None
    linger: float | None = None
    operator: tuple[str, int] | None = None
    watcher: HostWatcher | None = None
    announce: Callable[[Address], None] | None = None
    sink: Sink | None = None
    retold: Sink | None = None
    clock: SharedClock | None = None
    keep_connections: bool = False
    gateways: Mapping[tuple[str, int], tuple[str, int]] | None = None
    question: RoundQuestion | None = None
    on_missing: Callable[[Farewell], None] | None = None
    network: BadNetwork | None = None
    least_flip: float = 0.0
    on_all_reports: Callable[[Collected, list[Event]], None] | None = None
    round_status: Callable[[], RoundStatus | None] | None = None


@dataclass(frozen=True, slots=True)
class Farewell:
    """Tells returning peers that their round is over, for at most ``longest`` seconds. ``opened_at`` is Unix time."""

    machine: RoundOver
    setup: LearnerSetup
    opened_at: float
    longest: float

    @property
    def seconds(self) -> float:
        """How long it would listen from now on; 0 or less if no peer can still be waiting."""
        return min(self.longest, self.machine.until - self._seconds_since_opening)

    @property
    def _seconds_since_opening(self) -> float:
        return max(time.time() - self.opened_at, 0.0)

    async def answer(self, stopped: asyncio.Event) -> None:
        """Listens until all missing peers have asked, until its time is over, or until ``stopped``."""
        setup = replace(self.setup, store=None, sink=None, watcher=None, round_status=None)
        async with open_host(setup) as (host, _announce):
            host.start(self.machine, elapsed=self._seconds_since_opening)
            await first_of(host.finished(), asyncio.sleep(self.seconds), stopped.wait())


async def run_learner(
    terms: Callable[[], Awaitable[RoundParameters]], setup: LearnerSetup, stopped: asyncio.Event
) -> Collected:
    """Runs a round until its end or until ``stopped``. If the store has an unfinished round, the learner resumes it.

    ``terms`` returns the parameters of the round. It is awaited when the learner listens. Until it returns, peers have
    to ask again.

    Raises:
        ConfigurationError: The unfinished round or the proposal has other parameters, or the proposal is too old.
        OSError: The state file can't be written.
    """
    log = [] if setup.store is None else setup.store.facts()
    async with open_host(setup) as (host, announce):
        if setup.store is None:  # the launcher of a local run sends the parameters only when it has the address
            announce()
        parameters = await terms()
        if setup.clock is not None and not parameters.is_local:
            raise ConfigurationError("only a local run can use the simulated clock", field="network.clock")
        if setup.network is not None and not parameters.is_local:
            raise ConfigurationError("only a local run can use a simulated network", field="conditions")
        collector, elapsed = _restore_collector(parameters, setup, log)
        manifest = collector.opened.manifest
        if setup.store is not None:
            announce()
            elapsed = max(elapsed, time.time() - manifest.opened)  # the instructions for owners can take a while

        stored_at = max((event.at for event in log), default=0.0)
        if setup.store is not None and log and doubtful_date.needs_clock_confirmation(manifest, stored_at):
            copy, _ = _restore_collector(parameters, setup, log)
            elapsed, collector.listened = await doubtful_date.wait_for_clock_confirmation(
                host, copy, stored_at, stopped, store=setup.store
            )

        visitors = MissingVisitors(collector)
        host.on_reply = visitors
        host.start(collector, elapsed=elapsed)
        if setup.retold is not None:
            for event in collector.retell(log):
                setup.retold(event)
        await _wait_for_end_of_round(host, collector, stopped, setup)
        host.stop()
        if setup.network is not None:  # peers that have missed the end still ask; the launcher knows when all are done
            await stopped.wait()
        elif manifest.grace_period:
            await host.wait_for_open_requests(_DISMISSAL_SECONDS)

    if setup.on_missing is not None:
        round_over = visitors.round_over(setup.keys)
        if round_over is not None:
            setup.on_missing(Farewell(round_over, setup, opened_at=manifest.opened, longest=manifest.mail))
    return msgspec.structs.replace(collected(collector), evidence=evidence_of(collector))


@asynccontextmanager
async def open_host(
    setup: LearnerSetup, *, store: Sink | None = None
) -> AsyncIterator[tuple[Host, Callable[[], None]]]:
    """Yields a listening host for a learner of labels or updates, and a function that announces its address.

    ``store`` replaces that of the setup.
    """
    keys = setup.keys
    tls = setup.tls
    async with (
        operating(setup.operator, setup.sink or (lambda _event: None)) as (monitor, sink),
        HttpClient(
            ClientLimits(spare_connections=SPARE_CONNECTIONS),
            tls=None if tls is None else tls.client,
            clock=setup.clock,
            keep_all=setup.keep_connections,
            gateways=setup.gateways,
        ) as client,
        open_sender(setup.network, client, setup.clock, process="learner") as sender,
    ):
        host = Host(
            key=keys.signing_key,
            client=sender,
            sink=sink,
            store=store or setup.store,
            limits=ServerLimits(max_connections=MAX_CONNECTIONS, total_rate=TOTAL_RATE),
            clock=setup.clock,
            codec=CODEC,
        )
        host.fixed_replies |= own_features.replies(None if setup.question is None else setup.question.columns)
        if monitor is not None and setup.round_status is not None:
            monitor.metrics.add_round(setup.round_status)
        try:
            port = await host.listen(setup.bind or setup.host, setup.port, tls=tls)
            for watcher in monitor, setup.watcher:
                if watcher is not None:
                    watcher.watch(host)
            yield host, partial(_announce, setup, host, port)
        finally:
            await host.close()
        sink(_traffic_of(host))


def _announce(setup: LearnerSetup, host: Host, port: int) -> None:
    if setup.announce is not None:
        setup.announce(Address(setup.keys.peer_id, setup.host, port))
        if warning := host.server.loopback_warning():
            warn_caller([warning], UserWarning)


def _traffic_of(host: Host) -> Traffic:
    assert isinstance(host.real_client, HttpClient)
    requests, replies = host.real_client.traffic, host.server.traffic
    messages = requests.messages_sent + replies.messages_sent
    return Traffic(peer="learner", messages=messages, bytes=requests.bytes_sent + replies.bytes_sent)


async def _wait_for_end_of_round(host: Host, collector: Collector, stopped: asyncio.Event, setup: LearnerSetup) -> None:
    """Returns when the round is over or stopped, or ``setup.linger`` seconds after the last report.

    No peer acknowledges its receipt. So if one has been lost, a learner that lingers at all stays for further retries.
    """

    async def wait_until_complete(extra_seconds: float) -> None:
        while not collector.complete:  # noqa: ASYNC110  a state machine sets no events
            await asyncio.sleep(CHECK_SECONDS)
        members = sum(len(roster.members) for roster in collector.rosters.values())
        is_final = len(collector.reports) == members  # a missing member could still return and report
        if is_final and setup.on_all_reports is not None and not (host.broken or collector.over):
            host.act(collector.survey.close)
            final = msgspec.structs.replace(collected(collector), complete=True, evidence=evidence_of(collector))
            setup.on_all_reports(final, [*collector.summarize_clusters(host.now), _traffic_of(host)])
        await asyncio.sleep(extra_seconds)
        if extra_seconds and collector.has_repeated_a_receipt:
            await asyncio.sleep(max(_LOSSY_LINGER_SECONDS - extra_seconds, 0.0))

    if setup.linger is None:
        await first_of(host.finished(), stopped.wait())
    else:
        await first_of(host.finished(), stopped.wait(), wait_until_complete(setup.linger))
    if host.broken:  # raise instead of returning a result, which would erase the state that a restart needs
        await host.finished()


def _restore_collector(parameters: RoundParameters, setup: LearnerSetup, log: list[Event]) -> tuple[Collector, float]:
    """Returns the state machine of a new, proposed or unfinished round, and the seconds since the round opened.

    After a restart only the wall clock shows how old the round is. If that clock was set back, the time of the latest
    stored event counts.
    """
    keys = setup.keys
    proposal = setup.proposal
    if any(isinstance(event, RunOpened | RunClosed) for event in log):  # a new round would erase it
        raise ConfigurationError(
            "the state file holds a run of private updates; continue that run with its own configuration first",
            field="--state",
        )

    secret, envelope = _stored_secret_and_manifest(log)
    if envelope is None:
        secret, envelope = _open_round(parameters, setup)
    elif proposal is not None and envelope != proposal.envelope:
        raise ConfigurationError(
            "the state file holds another unfinished round; continue that round with its own manifest first",
            field="--state",
        )
    opened = manifests.open_manifest(envelope, keys=keys, learner=keys.peer_id)
    if log:
        check_same_parameters(parameters, opened.manifest)
    stored_question.keep(setup.store, setup.question)

    elapsed = max(time.time() - opened.manifest.opened, 0.0, *(event.at for event in log))
    context = LearnerRoundContext(
        envelope=envelope,
        opened=opened,
        keys=keys,
        adversary=parameters.adversary,
        fan_out=parameters.fan_out,
        ends_joining=parameters.ends_joining,
        flawless_network=parameters.flawless_network,
        least_flip=setup.least_flip,
    )
    collector = collector_for(opened)(context, round_keys=Keys(secret), rng=random.SystemRandom(), log=log)
    return collector, elapsed


def _open_round(parameters: RoundParameters, setup: LearnerSetup) -> tuple[bytes, bytes]:
    """Opens a new or proposed round. Returns the secret of its key, and its signed manifest."""
    proposal = setup.proposal
    if proposal is None:
        secret = os.urandom(SEED_BYTES)
        manifest = parameters.manifest(round_key=Keys(secret).sealing_public, opened=time.time())
        envelope = manifests.sign(manifest, setup.keys)
    else:
        check_proposal(proposal, terms=parameters, keys=setup.keys)
        envelope = proposal.envelope
        secret = proposal.secret()

    # The secret is stored before any peer gets the manifest. Otherwise a crash could make its reports unreadable.
    if setup.store is not None:
        setup.store(OpenedWith(peer="learner", manifest=envelope, round_secret=secret))
    if proposal is not None:
        proposal.begun()
    return secret, envelope


def in_a_round(store: Store | None) -> bool:
    """Whether the state file holds an unfinished round, which the learner will resume."""
    return store is not None and _stored_manifest(store.facts()) is not None


def stored_round(store: Store) -> str | None:
    """Returns the id (hex) of the round or of the run of private updates in the state file; None if it has neither."""
    envelope = _manifest_of_round_or_run(store.facts())
    return None if envelope is None else hashlib.sha256(envelope).hexdigest()


def _manifest_of_round_or_run(log: list[Event]) -> bytes | None:
    run_manifests = (event.manifest for event in log if isinstance(event, RunOpened | RunClosed))
    return next(run_manifests, None) or _stored_manifest(log)


def pending_manifest_envelope(setup: LearnerSetup) -> bytes | None:
    """Returns the unchecked manifest of the unfinished round or run, or else that of the proposed round, or None."""
    envelope = None if setup.store is None else _manifest_of_round_or_run(setup.store.facts())
    if envelope is None and setup.proposal is not None:
        return setup.proposal.envelope
    return envelope


def signed_manifest(setup: LearnerSetup) -> Manifest | None:
    """Returns the manifest of the unfinished or proposed round; None if this learner has signed neither."""
    envelope = None if setup.store is None else _stored_manifest(setup.store.facts())
    if envelope is None and setup.proposal is not None:
        envelope = setup.proposal.envelope
    try:
        return manifests.open_manifest(envelope or b"", keys=setup.keys, learner=setup.keys.peer_id).manifest
    except ProtocolError:
        return None


def check_proposal(proposal: Proposal, *, terms: RoundParameters, keys: Keys) -> Manifest:
    """Checks that this learner can open the proposed round now, and returns its manifest.

    Raises:
        ConfigurationError: The manifest has another signer or other parameters, is too old, or its key is missing.
    """
    try:
        manifest = manifests.open_manifest(proposal.envelope, keys=keys, learner=keys.peer_id).manifest
    except ProtocolError as exc:
        raise ConfigurationError(f"this learner did not sign the manifest: {cause(exc)}", field="--manifest") from exc
    if differing_fields := changed_settings.differing_fields(terms, manifest):
        changes = changed_settings.listed(changed_settings.of_round(terms, manifest))
        raise ConfigurationError(
            f"differs from the configuration in {', '.join(differing_fields)}; {changes};"
            " use the configuration that the manifest was created from",
            field="--manifest",
        )
    if manifest.round_key != Keys(proposal.secret()).sealing_public:
        raise ConfigurationError("the round key next to the manifest belongs to another round", field="--manifest")

    elapsed = time.time() - manifest.opened
    join_seconds = manifest.newcomers_until
    if elapsed < -ALLOWED_SKEW_SECONDS:
        raise ConfigurationError(
            f"dated {duration(round(-elapsed))} in the future; correct the clocks and create a new manifest",
            field="--manifest",
        )
    if elapsed >= join_seconds:
        raise ConfigurationError(
            f"created {duration(round(elapsed))} ago, but peers must join within {duration(round(join_seconds))};"
            " create a new manifest; delete the round key next to the old manifest",
            field="--manifest",
        )
    return manifest


def _stored_secret_and_manifest(log: list[Event]) -> tuple[bytes, bytes | None]:
    """Returns the secret of the round's key and the manifest from the log. After the round, the secret is all zeros."""
    for event in log:
        if isinstance(event, Closed):
            return bytes(SEED_BYTES), event.manifest
    for event in log:
        if isinstance(event, OpenedWith):
            return event.round_secret, event.manifest
    return b"", None


def _stored_manifest(log: list[Event]) -> bytes | None:
    _secret, envelope = _stored_secret_and_manifest(log)
    return envelope


def check_same_parameters(parameters: RoundParameters, manifest: Manifest) -> None:
    """Raises ``ConfigurationError`` if the stored round with this ``manifest`` has other ``parameters``."""
    if changed_settings.differing_fields(parameters, manifest):
        raise changed_settings.refusal(changed_settings.of_round(parameters, manifest), "round")
    parameters.manifest(round_key=manifest.round_key, opened=manifest.opened)  # checks the adversary, which it lacks
