"""The section ``[conditions]``: what goes wrong on the network of a simulated round."""

from typing import Annotated

from p2p_labeldp.config.fields import Real, Section, Whole
from p2p_labeldp.errors import ConfigurationError


class Conditions(Section, frozen=True, kw_only=True):
    """Simulated faults of the network, on the engines ``processes`` and ``virtual``. With resampling, ``leaving``
    also works on ``population``. By default there are no faults. Where they would have no effect, these keys are an
    error."""

    message_loss: Annotated[float, Real(at_least=0, below=1, unit="probability")] = 0.0
    """Probability that a message is lost. The probability applies to each request and to each reply."""

    delay: Annotated[float, Real(at_least=0, at_most=10, unit="seconds")] = 0.0
    """Mean delay that is added to each message, in seconds. The delays are exponentially distributed."""

    leaving: Annotated[float, Real(at_least=0, below=1, unit="probability")] = 0.0
    """Probability that a peer leaves the round for good. The peer leaves at the worst moment for the others, just after
    it has accepted the list of its cluster's members. In the audit of ``measure``, exactly this fraction of each
    cluster leaves."""

    outage_share: Annotated[float, Real(at_least=0, below=1, unit="share of the time")] = 0.0
    """Fraction of the time for which each peer is offline. During an outage the peer keeps running, but all messages
    from it and to it are lost. The learner has no outages."""

    outage_seconds: Annotated[float, Real(at_least=0.001, at_most=86400, unit="seconds")] = 10.0
    """Mean length of an outage, in seconds. The lengths are exponentially distributed. The default is roughly how long
    a device takes to switch networks."""

    regions: Annotated[int, Whole(at_least=1, at_most=1000, unit="number of regions")] = 1
    """Number of regions. The peers are divided evenly among them, regardless of their clusters, and the learner is in
    the first region."""

    region_delay: Annotated[float, Real(at_least=0, at_most=10, unit="seconds")] = 0.0
    """Seconds that are added to each message between two regions. This needs at least two ``regions``."""

    without_port: Annotated[float, Real(at_least=0, at_most=1, unit="share of the peers")] = 0.0
    """Fraction of the peers that are outbound-only, as behind NAT, so that the learner relays their requests. These
    peers are spread evenly over the rows, regardless of their clusters."""

    def __post_init__(self) -> None:
        super().__post_init__()
        if self.region_delay and self.regions == 1:
            raise ConfigurationError(
                f"{self.region_delay:g} given, but there is only one region; set conditions.regions to 2 or more",
                field="conditions.region_delay",
            )

    @property
    def affect_messages(self) -> bool:
        """Whether messages are lost or delayed."""
        return bool(self.message_loss or self.delay or self.outage_share or self.region_delay)

    @property
    def affect_round(self) -> bool:
        """Whether anything goes wrong: messages are lost or delayed, or peers leave."""
        return self.affect_messages or bool(self.leaving)

    def has_port(self, peer: int) -> bool:
        """Whether the peer with this index accepts inbound connections."""
        return int((peer + 1) * self.without_port + 1e-9) == int(peer * self.without_port + 1e-9)
