"""Released methods that the main code no longer calls.

``old_names.METHODS`` adds each one to the class of its ``self``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import msgspec

from p2p_labeldp.errors import ConfigurationError, ProtocolError, cause
from p2p_labeldp.legacy.label_requests import requests_of
from p2p_labeldp.protocol.messages import MAX_EAGER_BYTES
from p2p_labeldp.protocol.stored_events import ReadyWith
from p2p_labeldp.user_io.remedies import with_options

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from p2p_labeldp.config.conditions import Conditions
    from p2p_labeldp.events import Event, Name
    from p2p_labeldp.protocol.gossip.other_clusters import OtherClusters
    from p2p_labeldp.protocol.gossip.record_set import GossipSet
    from p2p_labeldp.protocol.learner.rosters.early_endings import EarlyEndings
    from p2p_labeldp.protocol.messages import Answer, Ask, Refusal
    from p2p_labeldp.protocol.peer.phase import Transition
    from p2p_labeldp.protocol.peer.resampling import Exchange
    from p2p_labeldp.protocol.peer.restart import Past
    from p2p_labeldp.protocol.peer.state import Participant
    from p2p_labeldp.protocol.peer.timeouts import RetryingMachine
    from p2p_labeldp.protocol.roster import OpenedRoster
    from p2p_labeldp.runtime.address import Address
    from p2p_labeldp.runtime.codec import Message
    from p2p_labeldp.runtime.retries import Try
    from p2p_labeldp.runtime.sockets.host import Host
    from p2p_labeldp.runtime.virtual.network import VirtualNetwork, VirtualParty

# Shortest and longest pause before a failed request is repeated, as shares of ``repeat_seconds``.
FASTEST_AGAIN, SLOWEST_AGAIN = 0.25, 0.75
EAGER_SHARE = 0.25  # a set with at most this share of the expected records is sent whole; others probably lack them


def address(self: Address) -> Address:
    """Returns this address unchanged. The addresses of a local run once had a type of their own."""
    return self


def add(
    self: VirtualNetwork,
    machine: VirtualParty,
    address: Address,
    *,
    store: Callable[[Event], None] | None = None,
    skew: float = 0.0,
    disk_seconds: float = 0.0,
) -> None:
    """Does the same as ``begin``."""
    from p2p_labeldp.runtime.virtual.network import VirtualNetwork

    VirtualNetwork.begin(self, machine, address, store=store, skew=skew, disk_seconds=disk_seconds)


def remove(self: VirtualNetwork, peer_id: bytes) -> None:
    """Does the same as ``kill``, but raises ``KeyError`` if the party has no process."""
    self.kill(self._processes[peer_id].address.peer_id)


def deliver(self: VirtualNetwork, to: bytes, message: Message, sender: bytes) -> Message | None:
    """Does the same as ``reached``, but raises ``KeyError`` if the receiver has no process."""
    return self.reached(self._processes[to].address.peer_id, message, sender)


def hasten(self: Host, alarm: str) -> None:
    """Makes a timer of the running state machine due now."""
    if self._machine is not None and self._fatal_error is None:
        self._machine.hasten_alarm(alarm, self.now)
        self._run_effects_and_set_timer()


def on_deliver(self: EarlyEndings, now: float) -> None:
    """Sends the roster or timetable again to members that did not reply or were not ready."""
    self.delivery._retries.on_beat(now)


def answer_by(self: RetryingMachine, now: float) -> float:
    """Returns when the ``patience`` for a call that is sent ``now`` ends."""
    return min(self.deadlines.exchange, now + self.retry_timeout)


def again(self: RetryingMachine, alarm: str, now: float, until: float) -> None:
    """Sets the timer that repeats a failed request, unless this would be after ``until``."""
    at = now + self.repeat_seconds * (FASTEST_AGAIN + (SLOWEST_AGAIN - FASTEST_AGAIN) * self.rng.random())
    if at < until:
        self.set_alarm(alarm, at)


def request(self: RetryingMachine, alarm: str, make: Callable[[], Try | None], now: float, until: float) -> None:
    """Sends the learner a request, and repeats it up to ``until``. ``Retries.add`` explains ``make``."""
    self.make_learner_retries(self, alarm, now, until).add(make, now)


def go(self: Participant, event: Transition) -> None:
    """Moves the peer to its next state."""
    self.phase.go(event)


def mistrust(self: Participant, exc: ProtocolError, now: float) -> None:
    """Records that an invalid message was rejected."""
    self.reject(cause(exc), now)


def name_of(self: Participant, peer_id: bytes) -> Name:
    """Returns the name by which events refer to a member."""
    return self.context.name_of(peer_id)


def place_of(self: Participant, accepted: OpenedRoster) -> dict[str, bytes]:
    """Returns the round's id and the roster's digest, as keyword arguments for the methods of ``Ledger``."""
    return {"round_id": self.opened.round_id, "roster": accepted.digest}


def is_first_contact(self: OtherClusters, one: Address) -> bool:
    """Whether this address is among the contacts in the peer's configuration."""
    return one in self._bootstrap_peers


spent = property(lambda exchange: exchange._flipped is not None, doc="Whether the label has been flipped.")


# -- the label requests of an exchange, which ``LabelRequests`` explains ----------------------------------------------


requests = property(requests_of)


def resume(
    self: Exchange,
    *,
    mate: bytes | None,
    box: bytes | None = None,
    given: Mapping[bytes, tuple[bytes, bytes]] | None = None,
) -> None:
    """Restores the selected member after a restart, if it was stored. ``LabelRequests`` explains the rest."""
    if mate is not None:
        self.select(mate)
    if box is not None or given:
        requests_of(self).resume(box, given or {})


def has_answered(self: Exchange, asker: bytes) -> bool:
    return requests_of(self).has_answered(asker)


def answer(self: Exchange, asker: bytes, ask: Ask) -> Answer | Refusal:
    return requests_of(self).answer(asker, ask)


def prepare(self: Exchange, asker: bytes) -> bytes | None:
    return requests_of(self).prepare(asker)


def ask(self: Exchange) -> Ask:
    return requests_of(self).ask()


def take(self: Exchange, answer: Answer) -> None:
    requests_of(self).take(answer)


def deadline(self: Exchange) -> None:
    requests_of(self).deadline()


# -- what else the rule of 0.2.0 asks of today's classes ---------------------------------------------------------------


def if_small(self: GossipSet[Any], of: int) -> tuple[bytes, ...]:
    """Returns all records if they are few enough to be sent with a digest, otherwise nothing.

    Args:
        of: Number of records expected when gossip ends. A set is sent whole only while it has a small share of this
            number, because other peers then probably lack its records.
    """
    if len(self._entries) > max(1, of * EAGER_SHARE):
        return ()
    envelopes = tuple(entry.envelope for entry in self)
    return envelopes if sum(map(len, envelopes)) <= MAX_EAGER_BYTES else ()


def silent_of(self: Past) -> tuple[bytes, ...] | None:
    """Called members that had not replied when the peer signed its ready record; None if it is not known."""
    return self.ready.silent if isinstance(self.ready, ReadyWith) else None


silent = property(silent_of)


def refuse(self: Conditions) -> None:
    """Raises an error that names the first key which is set."""
    for field in msgspec.structs.fields(self):
        if (value := getattr(self, field.name)) != field.default:
            needs = with_options("it needs {}; remove the key", "--engine virtual")
            raise ConfigurationError(f"{value:g} given, but " + needs, field=f"conditions.{field.name}")
