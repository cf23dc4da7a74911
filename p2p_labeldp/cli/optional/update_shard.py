"""``shard`` with a FILE that asks for private updates."""

from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from pathlib import Path

from p2p_labeldp.cli.optional.update_peer import announcer
from p2p_labeldp.cli.shard import ShardKind, inputs_of
from p2p_labeldp.cli.usage.shard import ShardOptions
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.optional.updates import peer


class UpdateShard(ShardKind):
    """The peers of a run of private updates."""

    def peers(self, options: ShardOptions) -> list[AbstractContextManager[peer.UpdatePeer]]:
        shard, serving = options.shard, options.serving
        peer.refuse_visits(options.once)
        has_port_or_contacts = any(member.contacts or member.port for member in shard.peers)
        with renaming_field({"--listen": "FILE: port or contacts"}):
            limits = peer.policy_of(options.policy, bind=serving.bind, listen=has_port_or_contacts)
        announce = announcer(serving.say, budget=limits.budget)
        state = Path(options.state)
        return [peer.opened(inputs_of(shard, member, state), policy=limits, on_run=announce) for member in shard.peers]

    def announce(self, options: ShardOptions, count: int) -> None:
        if not options.serving.log_json:
            options.serving.say(f"{count} peers at {options.shard.host}")

    def warnings(self, peers: list[peer.UpdatePeer]) -> Iterable[str]:
        return ()

    def is_spent(self, update_peer: peer.UpdatePeer, /) -> bool:
        return update_peer.has_answered  # its spent epsilon would show whether it was sampled

    def after_signal(self, say: Callable[[str], None]) -> None:
        """Says nothing, because these peers have no roster to leave."""
