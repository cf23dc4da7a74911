"""Settings that the learner chooses before a round opens."""

import os
from typing import Any

import msgspec

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.protocol import manifest_size, question
from p2p_labeldp.protocol.admission import Admission
from p2p_labeldp.protocol.manifest import Deadlines, Manifest, Masking, nonce_for

MAX_JOIN_SECONDS = 7200.0  # less than the grace period, because no label is spent yet


class RoundParameters(msgspec.Struct, frozen=True, kw_only=True):
    """Parameters of a round, before it has a key and an opening time.

    The fields are those of ``Manifest``, except for two. Only the rosters name ``adversary``. By default it is
    ``curious`` in a local run and ``malicious`` in a deployment. Masked sums have none.

    ``fan_out`` is not in the manifest either. It is the number of a peer's gossip partners in each period. With 0, the
    learner does not wait for gossip, and sends the members' records with the rosters.

    With ``ends_joining``, the learner stops waiting for the expected number of peers once nobody has joined for a long
    time. With ``flawless_network``, it knows that the clock is simulated and that no message is lost or slow, so it can
    send the timetable with the rosters. These two are not in the manifest either.
    """

    classes: tuple[str, ...]
    clustering: dict[str, object]
    target_epsilon: float | None
    flip_probability: float | None
    tolerated_loss: float
    minimum_size: int
    deadlines: Deadlines
    gossip_period: float
    study: bool
    enrolment_key: bytes | None = None
    quorum: int = 0
    masking: Masking | None = None
    adversary: Adversary | None = None
    fan_out: int = 1
    patience: int = 0
    ends_joining: bool = False
    flawless_network: bool = False
    mail: int = 0
    question: bytes = b""  # the tag of ``protocol.question``; empty if the question has no name

    def __post_init__(self) -> None:
        if self.masking is not None:
            msgspec.structs.force_setattr(self, "adversary", None)
        elif self.adversary is None:
            msgspec.structs.force_setattr(self, "adversary", "curious" if self.is_local else "malicious")

    @property
    def is_local(self) -> bool:
        """Whether the round is a local run, and not a deployment."""
        return self.study

    @property
    def grace_period(self) -> int:
        """Seconds by which the round can outlast its deadlines. Pickled runs have it in the field ``patience``."""
        return self.patience

    def manifest_fields(self) -> dict[str, Any]:
        """Returns the values that the manifest has too."""
        fields = msgspec.structs.asdict(self)
        unpublished = ["adversary", "fan_out", "ends_joining", "flawless_network"]
        if not self.question:  # the manifest has random bytes in its place
            unpublished.append("question")
        return {name: value for name, value in fields.items() if name not in unpublished}

    def with_grace_period(self, seconds: int, *, keep_join: bool) -> RoundParameters:
        """Returns these parameters with a grace period of so many seconds.

        A round with a quorum then waits longer for its peers too, unless the user has set the length of joining
        (``keep_join``). That costs no time if all peers come. With ``mail``, joining lasts at least so long that a peer
        which connects only now and then can join.
        """
        if not seconds or keep_join or not (self.quorum or self.mail):
            return msgspec.structs.replace(self, patience=seconds)
        if self.quorum:
            join_seconds = max(min(seconds, MAX_JOIN_SECONDS), 2 * self.mail)
        else:
            join_seconds = self.deadlines.join + self.mail
        later = self.slowed(1.0, joining=max(join_seconds / self.deadlines.join, 1.0))
        ends = {phase: round(end, 6) for phase, end in msgspec.structs.asdict(later.deadlines).items()}
        return msgspec.structs.replace(
            self, deadlines=Deadlines(**ends), patience=seconds, ends_joining=bool(self.quorum)
        )

    def slowed(self, factor: float, *, joining: float = 1.0) -> RoundParameters:
        """Returns these parameters with every phase ``factor`` times as long, for a busy computer.

        The gossip period stays, because peers wait longer by themselves when exchanges take long.
        The join phase is longer by a further factor, ``joining``.
        """
        extra_join_seconds = (joining - 1) * factor * self.deadlines.join
        ends = {
            phase: factor * end + extra_join_seconds for phase, end in msgspec.structs.asdict(self.deadlines).items()
        }
        return msgspec.structs.replace(self, deadlines=Deadlines(**ends))

    def manifest(self, *, round_key: bytes, opened: float) -> Manifest:
        """Creates the manifest of a round that opens at ``opened``, Unix seconds."""
        if self.mail and self.adversary != "malicious":
            raise ConfigurationError(f"{self.mail} given; it needs the adversary malicious", field="exchange.mail")
        fields = self.manifest_fields()
        nonce = question.with_tag(nonce_for(fields.pop("patience"), os.urandom(16)), fields.pop("question", b""))
        manifest = Manifest(
            **fields,
            round_key=round_key,
            opened=opened,
            nonce=nonce,
            admission=Admission.OPEN if self.enrolment_key is None else Admission.ALLOWLIST,
        )
        manifest_size.check_encoded(manifest)
        return manifest
