"""Chooses the number of shards of a deployment if ``--shards`` is not given, and checks it against the platform."""

from collections.abc import Callable
from dataclasses import dataclass

from p2p_labeldp.deployment import needs, shard
from p2p_labeldp.errors import ConfigurationError

_FEW = 31  # so many shards fit the ARP cache of one computer


@dataclass(frozen=True, slots=True, kw_only=True)
class Platform:
    """What a plan must know about Compose or Kubernetes.

    Args:
        learner: Host name of the learner.
        shard_host: Returns the host name of the shard with an index.
        check: Refuses numbers of peers and shards that the platform cannot run. Its third argument says whether they
            run private updates.
        warns: Takes the same arguments, and returns whether ``deploy`` would warn of so many shards.
        file_bytes: Limit for the file of a shard or of the learner, if there is one.
        shards_return: Whether a shard that is missing can be expected to come back by itself.
    """

    learner: str
    shard_host: Callable[[int], str]
    check: Callable[[int, int, bool], None]
    warns: Callable[[int, int, bool], bool] = lambda _peers, _shards, _updates: False
    file_bytes: int | None = None
    shards_return: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class ShardCount:
    """The user's choice of shards on a platform. ``one_for_each_peer`` is the default if ``--peers`` is given."""

    platform: Platform
    given: int | None
    one_for_each_peer: bool

    def hosts(self, *, peers: int, updates: bool) -> shard.HostsBySize:
        """Checks the number of shards, and returns a function that names their hosts.

        Unless the number is given, that function raises it until the round outlasts the loss of a shard, if a few more
        are enough for that, and until each shard's file fits. It is called once the clusters and the size of an example
        are known, so that they need not be made twice.
        """
        wanted = self._default(peers, updates) if self.given is None else self.given
        self._check(peers, wanted, updates)
        file_bytes = self.platform.file_bytes

        def hosts_by_size(member_bytes: int, needed: int | None) -> list[str]:
            count = wanted
            if self.given is None and needed and count < needed <= _FEW and self._runs_well(peers, needed, updates):
                count = needed
            if self.given is None and file_bytes is not None:
                count = max(count, shard.count_that_fits(peers, member_bytes=member_bytes, file_bytes=file_bytes))
            return [self.platform.shard_host(index) for index in range(count)]

        return hosts_by_size

    def _default(self, peers: int, updates: bool) -> int:
        if self.one_for_each_peer and self._runs_well(peers, peers, updates):
            return peers
        return min(peers, needs.SHARDS)

    def _runs_well(self, peers: int, shards: int, updates: bool) -> bool:
        """Whether ``deploy`` would neither refuse so many shards, nor warn that they are too many."""
        try:
            self._check(peers, shards, updates)
        except ConfigurationError:
            return False
        return not self.platform.warns(peers, shards, updates)

    def note(self, *, peers: int, shards: int) -> str | None:
        """Returns the note for a deployment with many containers that the user has not asked for, or None."""
        if self.given is not None or shards != peers or shards <= _FEW:
            return None
        return f"each of the {peers:,} peers gets a container of its own; --shards {needs.SHARDS} needs far less memory"

    def _check(self, peers: int, shards: int, updates: bool) -> None:
        from p2p_labeldp.deployment.platform_limits import check_sizes

        check_sizes(peers=peers, shards=shards)
        self.platform.check(peers, shards, updates)
