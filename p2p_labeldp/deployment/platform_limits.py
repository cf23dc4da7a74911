"""The limits of Compose, Kubernetes and one computer, and the checks that a deployment stays within them."""

from ipaddress import IPv4Network

from p2p_labeldp.defaults import MAX_EXPECTED_PEERS
from p2p_labeldp.deployment import needs
from p2p_labeldp.deployment.containers import FIRST_PORT
from p2p_labeldp.errors import ConfigurationError, check_integer

BRIDGE_PORTS = 1023  # ports of a Linux bridge: BR_MAX_PORTS - 1
COMPOSE_CONTAINERS = 100  # with more containers, Compose stalls
INDEXES = 100_000  # most shards in Kubernetes, which is designed for 150,000 pods of all its users together
SECRET_BYTES = 1 << 20  # maximum size of a Kubernetes Secret, and of a ConfigMap


def check_sizes(*, peers: int, shards: int) -> None:
    """Refuses too few or too many peers, an empty shard, or more peers in a shard than it has ports for."""
    if peers < 2:
        raise ConfigurationError(f"{peers} given; at least 2 are needed", field="--peers")
    check_integer(peers, "--peers", least=2, most=MAX_EXPECTED_PEERS)
    if not 1 <= shards <= peers:
        raise ConfigurationError(
            f"{shards} given; it must be from 1 to {peers}, because each shard needs a peer", field="--shards"
        )
    largest = -(-peers // shards)
    most = 65_535 - FIRST_PORT
    if largest > most:
        raise ConfigurationError(
            f"{shards} given, so one container would have {largest} peers; it has ports for {most}. Use"
            f" {-(-peers // most)} or more shards",
            field="--shards",
        )


def check_machine(
    *, peers: int, shards: int, memory_mib: int | None, subnet: IPv4Network | None, updates: bool = False
) -> None:
    """Refuses more containers than one computer's bridge, subnet, Compose or memory allows.

    The available memory and the subnet are not checked if they are None.
    """
    containers = shards + 1
    if containers > BRIDGE_PORTS:
        raise ConfigurationError(
            f"{shards} given; it must be at most {BRIDGE_PORTS - 1}, because a network bridge has {BRIDGE_PORTS} "
            "ports and the learner needs one",
            field="--shards",
        )
    if subnet is not None and containers > subnet.num_addresses - 3:  # network, broadcast, gateway
        raise ConfigurationError(
            f"{subnet} given; it has {max(subnet.num_addresses - 3, 0)} free addresses, and {containers} are needed",
            field="--subnet",
        )
    if containers > COMPOSE_CONTAINERS:
        raise ConfigurationError(
            f"{shards} given; it must be at most {COMPOSE_CONTAINERS - 1}, because Compose stalls with more than "
            f"{COMPOSE_CONTAINERS} containers and one is the learner. Put more peers into each container, or use "
            "Kubernetes",
            field="--shards",
        )
    needed = needs.total_mib(peers=peers, shards=shards, updates=updates)
    if memory_mib is not None and needed > memory_mib:
        raise ConfigurationError(
            f"{shards} given; {containers} containers need {needed} MiB, and {memory_mib} MiB are available. Put more "
            "peers into each container, or give the memory of a larger computer with --memory",
            field="--shards",
        )
