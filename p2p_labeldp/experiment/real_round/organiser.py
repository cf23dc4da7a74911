"""What the organiser of a real round sees and can do while peers join, for the command and for ``open_round``.

The organiser is the person who runs the learner.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import SHORT_ID
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.rosters.early_start import EarlyStartControl, Presence
from p2p_labeldp.user_io.wording import counted

if TYPE_CHECKING:
    from p2p_labeldp.network.process_context import HostWatcher
    from p2p_labeldp.runtime.sockets.host import Host

_MIN_ID_DIGITS = 4  # hex digits; people look for their own id in a list, and read it out
_MAX_LISTED = 50


class OrganiserControl:
    """Watches the host of a learner, and passes it on to ``watcher``. Use it in the thread of the learner's loop."""

    def __init__(self, watcher: HostWatcher | None = None) -> None:
        self._watcher = watcher
        self._host: Host | None = None

    def watch(self, host: Host) -> None:
        """Takes the host that runs the learner."""
        self._host = host
        if self._watcher is not None:
            self._watcher.watch(host)

    @property
    def _early_start(self) -> EarlyStartControl | None:
        machine = None if self._host is None else self._host.machine
        return machine.early_start if isinstance(machine, Collector) else None

    @property
    def _now(self) -> float:
        assert self._host is not None
        return self._host.now

    @property
    def is_joining_over(self) -> bool:
        """Whether the learner admits no further peers."""
        return self._early_start is not None and not self._early_start.is_joining()

    def presence(self) -> Presence:
        """Returns who has joined."""
        return Presence() if self._early_start is None else self._early_start.presence(self._now)

    def costs_of_start(self) -> list[str]:
        """Returns a sentence for each kind of peer that has joined, but could not report if the round started now.

        Raises:
            ConfigurationError: The round cannot start now.
        """
        early_start = self._open_round()
        if self.is_joining_over:
            return []
        early_start.check(self._now)
        presence = self.presence()
        costs = []
        if presence.silent:
            names = short_ids(presence.silent, among=presence)
            costs.append(f"the round goes on without {counted(len(presence.silent), 'peer')} that fell silent: {names}")
        if stranded := presence.starting - sum(early_start.grouping(self._now).usable_sizes):
            costs.append(f"{counted(stranded, 'peer')} cannot report, because their clusters are too small")
        return costs

    def start(self) -> None:
        """Ends joining, unless it is over already.

        Raises:
            ConfigurationError: The round cannot start now.
        """
        early_start = self._open_round()
        assert self._host is not None
        self._host.act(early_start.start)

    def _open_round(self) -> EarlyStartControl:
        if self._early_start is None:
            raise ConfigurationError("no round of labels is open, so there is nothing to start")
        return self._early_start


def describe(presence: Presence) -> str:
    """Returns a text such as ``3 of 12 joined: 2cfa 81eb e906; away: 81eb; fallen silent: 07d1``."""
    text = f"{counted(len(presence.present), 'peer', separators=True)} joined"
    if presence.expected:
        text = f"{len(presence.present):,} of {presence.expected:,} joined"
    if presence.present:
        text += f": {short_ids(presence.present, among=presence)}"
    if presence.away:
        text += f"; away: {short_ids(presence.away, among=presence)}"
    if presence.silent:
        text += f"; fallen silent: {short_ids(presence.silent, among=presence)}"
    return text


def short_ids(peer_ids: Sequence[bytes], *, among: Presence) -> str:
    """Returns the beginnings of these ids in alphabetical order, long enough to tell all joined peers apart."""
    length = _distinguishing_length({*among.present, *among.silent})
    names = sorted(peer_id.hex()[:length] for peer_id in peer_ids)
    if len(names) > _MAX_LISTED:
        names[_MAX_LISTED:] = [f"and {len(names) - _MAX_LISTED:,} more"]
    return " ".join(names)


def _distinguishing_length(peer_ids: Collection[bytes]) -> int:
    for length in range(_MIN_ID_DIGITS, SHORT_ID):
        if len({peer_id.hex()[:length] for peer_id in peer_ids}) == len(peer_ids):
            return length
    return SHORT_ID
