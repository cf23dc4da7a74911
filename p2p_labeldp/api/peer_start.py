"""The start of a deployed peer, which the command ``peer`` and ``take_part`` share. It prints nothing."""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.network import deployed_peers, options
from p2p_labeldp.network.own_features import GivenRow
from p2p_labeldp.network.peer_inputs import PeerInputs
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.runtime.address import Address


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
        place = None if self.listen is None else parse_place(self.listen)
        contacts = [options.address_of(text, "--contact") for text in self.contacts]
        bind = options.bind_of(self.bind)
        return deployed_peers.opened(
            self.inputs(),  # only now, because a wrong option must not leave a new key behind
            place=place,
            contacts=contacts,
            bind=bind,
            policy=self.policy,
            another_roster=self.another_roster,
            label_budget=self.label_budget,
            once=self.once,
            leave=self.leave,
        )

    def inputs(self) -> PeerInputs:
        """Returns what a peer takes in every kind of round. This reads or creates its key."""
        return PeerInputs(
            example=self.example,
            label_space=self.label_space,
            given=self.given,
            learner=self.learner,
            key=self.key,
            secret=self.secret(),
            enrolment=self.enrolment,
            state=self.state,
            new_state=self.new_state,
        )
