"""The start of a deployed peer, which the command ``peer`` and ``take_part`` share. It prints nothing."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.network import deployed_peers, options
from p2p_labeldp.network.own_features import GivenRow
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.runtime.address import Address

if TYPE_CHECKING:
    from p2p_labeldp.optional.updates.peer import UpdatePeer
    from p2p_labeldp.optional.updates.protocol.manifest import OpenedFederation
    from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerStart:
    """What an owner asks of a peer. The fields are the options of the command ``peer``; see ``deployed_peers.opened``.

    ``secret`` reads the file ``key``. It is called after the checks here, because it may create a missing key.
    """

    example: Example
    label_space: LabelSpace
    given: GivenRow
    learner: Address
    policy: Policy
    key: Path
    secret: Callable[[], bytes]
    enrolment: str | None
    state: str | Path | None
    new_state: bool
    listen: str | None
    bind: str | None
    contacts: Sequence[str]
    label_budget: float | None
    another_roster: bool
    once: bool
    leave: bool

    def for_labels(self, parse_place: Callable[[str], tuple[str, int]]) -> AbstractContextManager[PeerSetup]:
        """Sets up a peer for a round of labels. ``parse_place`` splits ``listen`` into host and port."""
        return deployed_peers.opened(
            place=None if self.listen is None else parse_place(self.listen),
            contacts=[options.address_of(text, "--contact") for text in self.contacts],
            bind=options.bind_of(self.bind),
            policy=self.policy,
            another_roster=self.another_roster,
            label_budget=self.label_budget,
            once=self.once,
            leave=self.leave,
            **self._of_every_peer(),
        )

    def limits_for_updates(self) -> UpdatePolicy:
        """Returns the limits as they apply to private updates, and refuses the options that only labels have."""
        from p2p_labeldp.optional.updates import peer  # needs SciPy, which a small peer lacks

        peer.refuse_visits(self.once, leave=self.leave)
        unused = {"listen": self.listen, "bind": self.bind, "contact": self.contacts, "label_budget": self.label_budget}
        return peer.policy_of(self.policy, **unused, another_roster=self.another_roster)

    def for_updates(
        self, limits: UpdatePolicy, on_run: Callable[[OpenedFederation], None]
    ) -> AbstractContextManager[UpdatePeer]:
        """Sets up a peer for private updates. ``on_run`` gets the run when the peer has accepted it."""
        from p2p_labeldp.optional.updates import peer

        return peer.opened(policy=limits, on_run=on_run, **self._of_every_peer())

    def _of_every_peer(self) -> dict[str, Any]:
        row = {"example": self.example, "label_space": self.label_space, "given": self.given}
        files = {"key": self.key, "enrolment": self.enrolment, "state": self.state, "new_state": self.new_state}
        return {**row, **files, "learner": self.learner, "secret": self.secret()}
