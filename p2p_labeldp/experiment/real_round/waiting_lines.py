"""Tells the operator why the rosters wait, and what waiting clusters will do if their missing members stay away.

Ending a round loses the reports that have not arrived, although their labels are spent. So the lines name the command
that ends it only if no cluster can report any more without missing members. In Compose, the command that brings these
back comes first.
"""

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field

from p2p_labeldp.protocol.learner.agreement.outlook import Outlook, Prospect
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.discovery.postponement import DelayCause, RosterDelay
from p2p_labeldp.user_io import operator_commands
from p2p_labeldp.user_io.wording import clock_time, counted, duration

_MAX_NAMED = 10  # clusters in a line; more are only counted
_NOTABLE_SECONDS = 60.0  # by which an announced time must move to be announced again
_WHY_ROSTERS_WAIT = {
    DelayCause.OUTAGE: "they may have been unable to reach the learner",
    DelayCause.SILENCE: "a roster with them would lose reports if they stay away",
    DelayCause.SIZE: "a cluster is too small without them",
    DelayCause.QUORUM: "the quorum is not there without them",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Forecast:
    """What the waiting clusters of a round will do. Times are in seconds since the round opened.

    Args:
        outlooks: The outlook of each waiting cluster.
        can_others_report: Whether reports may still come although the missing members stay away.
        has_reports: Whether the learner has accepted any report.
        limit: Time at which the round ends in any case.
        needs_visit: Whether a cluster goes on only when a member connects, as in a round with relaying.
    """

    outlooks: Mapping[int, Outlook] = field(default_factory=dict)
    can_others_report: bool = True
    has_reports: bool = False
    limit: float = math.inf
    needs_visit: bool = False

    @classmethod
    def of(cls, collector: Collector, clusters: Iterable[int], now: float) -> Forecast:
        """Returns the forecast for these waiting clusters."""
        manifest = collector.opened.manifest
        outlooks = {}
        for cluster in clusters:
            outlook = collector.foresee(cluster, now)
            comes_too_late = outlook.prospect is Prospect.GOES_ON and outlook.at >= manifest.limit
            outlooks[cluster] = Outlook(Prospect.STUCK, manifest.limit) if comes_too_late else outlook
        lost = {cluster for cluster, one in outlooks.items() if one.prospect in (Prospect.STUCK, Prospect.GIVES_UP)}
        return cls(
            outlooks=outlooks,
            can_others_report=bool(collector.open_clusters - lost),
            has_reports=bool(collector.reports),
            limit=manifest.limit,
            needs_visit=bool(manifest.mail),
        )

    def differs_from(self, earlier: Forecast) -> bool:
        """Whether the operator who has read ``earlier`` should get these lines too."""
        for cluster, outlook in self.outlooks.items():
            before = earlier.outlooks.get(cluster)
            if before is None or before.prospect is not outlook.prospect:
                return True
            if outlook.prospect is Prospect.GOES_ON and abs(outlook.at - before.at) > _NOTABLE_SECONDS:
                return True
        return bool(self._clusters(Prospect.STUCK)) and self.can_others_report != earlier.can_others_report

    def lines(self, now: float, *, how_to_end: str) -> Iterator[str]:
        """Yields one line for all clusters with the same prospect."""
        if clusters := self._clusters(Prospect.GOES_ON):
            yield f"{_named(clusters)} will go on without the missing members {self._when(clusters, now)}"
        if clusters := self._clusters(Prospect.GIVES_UP):
            yield (
                f"{_named(clusters)} will end without reports {in_about(self._latest(clusters) - now)}, because too"
                " many members have refused their roster, have left or were not ready"
            )
        if clusters := self._clusters(Prospect.UNCLEAR):
            yield (
                f"within {duration(self._latest(clusters) - now)} it will be clear whether {_named(clusters)} can go on"
                " without the missing members"
            )
        if clusters := self._clusters(Prospect.STUCK):
            yield (
                f"{_named(clusters)} cannot go on without the missing members, and will wait for them at most until"
                f" {clock_time(self.limit - now)}; {self._advice(how_to_end)}"
            )

    def summary(self, now: float) -> str:
        """Returns a few words for the recurring line of progress; none if no cluster is known to go on or be stuck."""
        if clusters := self._clusters(Prospect.GOES_ON):
            return f"{_named(clusters, at_most=1)} will go on {in_about(self._latest(clusters) - now)}"
        if clusters := self._clusters(Prospect.STUCK):
            return f"{_named(clusters, at_most=1)} cannot go on; time left: {duration(self.limit - now)}"
        return ""

    @property
    def goes_on_at(self) -> float | None:
        """The time by which the clusters that can do so have gone on without their missing members."""
        clusters = self._clusters(Prospect.GOES_ON)
        return self._latest(clusters) if clusters else None

    def _clusters(self, prospect: Prospect) -> list[int]:
        return [cluster for cluster, outlook in self.outlooks.items() if outlook.prospect is prospect]

    def _latest(self, clusters: list[int]) -> float:
        return max(self.outlooks[cluster].at for cluster in clusters)

    def _when(self, clusters: list[int], now: float) -> str:
        seconds = max(self._latest(clusters) - now, 0.0)
        if self.needs_visit:
            return f"if the others keep connecting, but not before {clock_time(seconds)}"
        return f"{in_about(seconds)}, at {clock_time(seconds)}"

    def _advice(self, how_to_end: str) -> str:
        up = operator_commands.compose_up()
        about_up = f"to start the missing shards, run `{up}`; if they cannot return, " if up else ""
        if self.can_others_report:
            return f"{about_up}let the round run, because other clusters may still report"
        result = "with the reports so far" if self.has_reports else "without any report, although labels may be spent"
        if up:
            return f"{about_up}{how_to_end} to end the round {result}"
        return f"to end the round {result}, {how_to_end}"


def describe_delay(delay: RosterDelay, now: float) -> str:
    """Says for whom the rosters wait, why, and until when."""
    peers = counted(delay.peers, "missing peer", separators=True)
    return (
        f"the rosters wait for {peers} until {clock_time(delay.until - now)}, because {_WHY_ROSTERS_WAIT[delay.cause]}"
    )


def is_new_delay(delay: RosterDelay, earlier: RosterDelay | None) -> bool:
    """Whether the operator who has read about ``earlier`` should read about this delay too."""
    return earlier is None or delay.cause is not earlier.cause or delay.until > earlier.until + _NOTABLE_SECONDS


def in_about(seconds: float) -> str:
    """Returns words such as "in about 15 min". The learner acts at its next alarm, so a time can have just passed."""
    return f"in about {duration(seconds)}" if seconds >= 1 else "in a moment"


def _named(clusters: list[int], *, at_most: int = _MAX_NAMED) -> str:
    if len(clusters) > at_most:
        return counted(len(clusters), "cluster", separators=True)
    return f"cluster{'s' if clusters[1:] else ''} {', '.join(map(str, clusters))}"
