"""What an owner gives a deployed peer, whether it takes part in a round of labels or in private updates."""

from dataclasses import dataclass, field
from pathlib import Path

from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.network.own_features import GivenRow
from p2p_labeldp.runtime.address import Address


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerInputs:
    """The example, the files and the learner of a deployed peer.

    Args:
        given: The row that the owner has given. If there is one, the features come from it.
        key: The key file.
        secret: Its content.
        enrolment: The name of the enrolment's file, or its content in the file of a shard.
        state: The state file. By default it is beside the key file.
        new_state: Accept another or a new state file, because the key's own is lost.
    """

    example: Example = field(repr=False)
    label_space: LabelSpace
    given: GivenRow | None = field(default=None, repr=False)
    learner: Address
    key: Path
    secret: bytes = field(repr=False)
    enrolment: str | bytes | None = None
    state: str | Path | None = None
    new_state: bool = False
