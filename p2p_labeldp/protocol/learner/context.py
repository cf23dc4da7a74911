"""What every part of the learner may read: its round, its keys, and the choices that the manifest does not have."""

from dataclasses import dataclass

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.events import Adversary
from p2p_labeldp.protocol.manifest import OpenedManifest


@dataclass(frozen=True, slots=True, kw_only=True)
class LearnerRoundContext:
    """The key that opens reports is not in here, because the learner must be able to drop it at the end of the round.

    Args:
        envelope: The signed manifest.
        opened: Its content.
        keys: The learner's keys, which sign rosters and receipts.
        adversary: The adversary that the rosters name; None for masked sums.
        fan_out: Number of gossip partners in each period, which it tells the peers. With 0 it does not wait for gossip.
        ends_joining: Whether it stops waiting for the expected number of peers once nobody has joined for a long time.
        flawless_network: Whether the clock is simulated, and no message is lost or slow.
        least_flip: Smallest flip probability of a roster, which the learner has promised to the owners.
    """

    envelope: bytes
    opened: OpenedManifest
    keys: KeyRing
    adversary: Adversary | None
    fan_out: int = 0
    ends_joining: bool = False
    flawless_network: bool = False
    least_flip: float = 0.0
