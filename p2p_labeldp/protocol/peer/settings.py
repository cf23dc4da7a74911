"""What a peer brings to any round: its keys, its example, its addresses and its limits."""

from dataclasses import dataclass

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Name
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.randomness import Randomness
from p2p_labeldp.runtime.address import Address, has_port


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerSettings:
    """The settings of one peer. They include its label, so its parts get only the ``context``.

    Args:
        coins: Source of the peer's random choices.
        example: Features and label. The label is only sent flipped and sealed.
        label_space: The classes that the round must have. They are compared with the manifest's before the label is
            used.
        host: Host at which other peers reach it. An outbound-only peer has the host and port of ``NOWHERE``.
        port: Port at which it listens and is reached; 0 for any free port, until it listens.
        contacts: Addresses of its bootstrap peers, which it asks first to find its cluster.
        ordinal: Its index in a local run; 0 in a deployment.
        is_local: True if it joins only local runs, False if it joins only real rounds.
        sequence: Sequence number of its peer record, larger than at any earlier start with the same key.
        policy: Its privacy limits. Default: those of ``Policy``, which then requires ``label_space`` and ``learner``.
        enrolment: Enrolment signed for this peer; empty for open rounds.
        once: Whether an outbound-only peer connects only briefly, for one *visit*. It then publishes ``Away`` as soon
            as it has done all that is possible for the moment, and its host can drop it.
        is_attended: Whether a person waits for this outbound-only peer. It then polls the learner every few seconds,
            without backoff.
        copy: The cluster that a local run has dealt it, if that is one of several copies.
    """

    keys: KeyRing
    coins: Randomness
    example: Example
    label_space: LabelSpace
    host: str
    port: int
    learner: Address
    contacts: tuple[Address, ...]
    ordinal: int = 0
    is_local: bool = False
    sequence: int = 0
    policy: Policy | None = None
    enrolment: bytes = b""
    once: bool = False
    is_attended: bool = False
    copy: int | None = None

    @property
    def name(self) -> Name:
        """The peer's name in events: its index in a local run, otherwise its id."""
        return self.ordinal if self.is_local else self.keys.peer_id.hex()

    @property
    def has_port(self) -> bool:
        """Whether the peer accepts connections."""
        return has_port(self.host)
