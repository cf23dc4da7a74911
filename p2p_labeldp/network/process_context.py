"""The resources that the peers of one process share, and the steps that are the same for labels and updates."""

import asyncio
import logging
from collections.abc import Coroutine
from dataclasses import dataclass, field
from typing import Protocol

from msgspec import structs

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.data.user_tables.own_row import OtherNames
from p2p_labeldp.errors import ConfigurationError, LabelDPError, ProtocolError, cause
from p2p_labeldp.events import Ended, Listening, Outcome, Reason, Rejected
from p2p_labeldp.network import own_features
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.network.scout import Scout
from p2p_labeldp.protocol.manifest import KIND, UPDATES_KIND
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, ManifestReply
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.runtime.processes.bad_network import BadNetwork
from p2p_labeldp.runtime.sockets.computer_sleep import Stopwatch
from p2p_labeldp.runtime.sockets.host import Host, Sink
from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer
from p2p_labeldp.runtime.sockets.lossy_sender import LossySender
from p2p_labeldp.runtime.sockets.shared_clock import SharedClock
from p2p_labeldp.runtime.sockets.stop_signals import first_of
from p2p_labeldp.runtime.sockets.tls import Tls
from p2p_labeldp.user_io.objections import ObjectionText, OwnerOption, unfit

_log = logging.getLogger(__name__)

Ending = tuple[Outcome, Reason | None]  # of a peer that has not got into a round
_NOT_UPDATES = unfit(
    "the learner runs a round of labels, which would send the features; this peer agreed to updates only"
)
_NOT_LABELS = unfit(
    "the learner runs private updates, but this peer was started for labels; see ", OwnerOption("--updates")
)


class HostWatcher(Protocol):
    """Interface for monitoring: ``watch`` is called with the ``Host`` of each peer or learner in a process."""

    def watch(self, host: Host) -> None: ...


@dataclass(frozen=True, slots=True)
class PeerProcessContext:
    """What the peers of one process share. ``run_peers`` explains most of the fields."""

    client: HttpClient
    sender: HttpClient | LossySender
    network: BadNetwork | None
    sink: Sink
    stopped: asyncio.Event | None
    scout: Scout
    watcher: HostWatcher | None
    tls: Tls | None
    clock: SharedClock | None
    gateway: HttpServer | None
    manifest_timeout: float
    """Seconds for which a peer asks for the manifest by default."""
    peer_count: int = 1
    logged_warnings: set[str] = field(default_factory=set)

    def announce(self, setup: PeerSetup | PollingPeer, host: Host) -> None:
        """Registers the host for monitoring, and publishes that the peer has started."""
        if self.watcher is not None:
            self.watcher.watch(host)
        self.sink(Listening(peer=setup.name))

    def warn(self, setup: PeerSetup | PollingPeer, warning: str) -> None:
        """Gives the peer's owner a warning, unless it is empty. The peers of a shard share one, in the log."""
        if not warning:
            return
        if setup.given is not None:
            setup.given.warn(warning)
        else:
            self.log_once(warning)

    def log_once(self, warning: str) -> None:
        """Logs a warning, unless another peer of the process has logged the same one."""
        if warning not in self.logged_warnings:
            self.logged_warnings.add(warning)
            _log.warning("%s", warning)

    def refuse_manifest(self, setup: PeerSetup | PollingPeer, manifest: bytes, exc: LabelDPError) -> Ending:
        """Refuses a manifest that the peer cannot read. The learner sent it, because the response is signed."""
        if isinstance(setup, PollingPeer):
            other_kind = KIND
            about = _NOT_UPDATES
        else:
            other_kind = UPDATES_KIND
            about = _NOT_LABELS
        try:
            setup.keys.verify(other_kind, manifest, max_bytes=MAX_ENVELOPE_BYTES)
        except ProtocolError:
            about = unfit(f"manifest: {cause(exc)}")
        return self._refuse_round(setup, about)

    def _refuse_round(self, setup: PeerSetup | PollingPeer, about: ObjectionText) -> Ending:
        """Says why the peer refuses the round. Raises ``ConfigurationError`` instead if that would end one."""
        if isinstance(setup, PeerSetup) and setup.is_in_a_round:
            raise restart.conflict_error(about)
        self.sink(Rejected(peer=setup.name, about=about))
        return Outcome.REFUSED, Reason.POLICY

    async def resolve_features[Setup: (PeerSetup, PollingPeer)](
        self, setup: Setup, key: SigningKey, reply: ManifestReply
    ) -> tuple[Setup, ManifestReply] | Ended:
        """Resolves the features of the owner's row, and adds the time for this to ``reply``. Or it ends the peer."""
        given_row = setup.given
        if given_row is None:
            return setup, reply
        stopwatch = Stopwatch(asyncio.get_running_loop())
        is_secret = isinstance(setup, PollingPeer)
        resolving = own_features.resolve_features(
            given_row, setup, reply.manifest, client=self.client, key=key, is_secret=is_secret
        )
        try:
            features = await self.unless_stopped(resolving)
        except own_features.RoundIsOver:
            return Ended(peer=setup.name, outcome=Outcome.LATE)
        except OtherNames as exc:
            if not given_row.row.is_numeric:
                raise ConfigurationError(exc.message, field="features") from None
            outcome, reason = self._refuse_round(setup, unfit(exc.message))  # a row of numbers is no error
            return Ended(peer=setup.name, outcome=outcome, reason=reason)
        if features is None:
            return Ended(peer=setup.name, outcome=Outcome.ABSTAINED, reason=Reason.NOT_READY)
        elapsed = reply.elapsed + stopwatch.seconds()
        return setup.with_features(features), structs.replace(reply, elapsed=elapsed)

    async def unless_stopped[T](self, work: Coroutine[None, None, T]) -> T | None:
        """Returns the result of ``work``. If ``stopped`` is set first, cancels the work and returns None."""
        if self.stopped is None:
            return await work
        return await first_of(work, self.stopped.wait())
