"""Settings and secrets of one container of peers, as a JSON file."""

import math
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Literal

import msgspec

from p2p_labeldp.deployment import example_file
from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.protocol.peer.checks.limits import OF_OPTIONS, fields_of

type HostsBySize = Callable[[int, int | None], Sequence[str]]
"""Returns the host names of the shards. It gets the most bytes that one peer can take in a shard's file, and the number
of shards with which the round outlasts the loss of one, or None if their number makes no difference."""

LONGEST_NUMBER = -2.2250738585072014e-308
"""No number takes more bytes in a file."""
_CONTACT_BYTES = 100  # an id of 64 digits, a host name and a port
_MEMBER_BYTES = 500  # the key, the port, the enrolment and the names of all fields
_HEADER_BYTES = 32_000  # the learner's address, the host, the limits, and the names of even a thousand classes


_LimitKeys: Any = msgspec.defstruct("_LimitKeys", fields_of(OF_OPTIONS), frozen=True, kw_only=True)


class ShardLimits(_LimitKeys, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):  # type: ignore[misc, call-arg]
    """Privacy limits of each peer in a container. ``protocol.peer.checks.limits`` declares the fields."""

    max_epsilon: float | Literal["inf"] | None = None  # JSON has no infinite number

    def as_arguments(self) -> dict[str, Any]:
        """Returns the limits as ``take_part`` would get them."""
        return msgspec.structs.asdict(self) | ({"max_epsilon": math.inf} if self.max_epsilon == "inf" else {})


class ShardContent(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Features and label of one peer, in the format that the command ``peer`` reads. None is a spent label."""

    features: list[float]
    label: str | None


class ShardPeer(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Settings of one peer in a container. ``key`` is its secret, in hex.

    With an ``enrolment``, in hex, the peer takes part only in rounds that need enrolments by the same key. An
    outbound-only peer, such as one of private updates, has the port 0 and no contacts.
    """

    key: str
    port: int
    example: ShardContent
    contacts: list[str] = []
    label_id: str = "label"
    enrolment: str | msgspec.UnsetType = msgspec.UNSET


class Shard(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Settings of one container of peers: the learner's address, the classes, its host name, its peers and limits.

    With ``updates``, the peers take part in private updates, and never in a round of labels.
    """

    learner: str
    classes: list[str]
    host: str
    peers: list[ShardPeer]
    limits: ShardLimits = ShardLimits()
    updates: bool | msgspec.UnsetType = msgspec.UNSET


def encoded(shard: msgspec.Struct) -> str:
    """Returns the settings of one container of peers as a line of JSON."""
    return msgspec.json.encode(shard).decode() + "\n"


def member_bytes(features: Sequence[Sequence[float]], *, classes: Sequence[str], contacts: int) -> int:
    """Returns the most bytes that a peer with one of these rows of features takes in a shard's file.

    The number of shards follows from this and is public, so it must not depend on the labels. Every peer is therefore
    counted with the longest name of a class.
    """
    longest_row = max(len(msgspec.json.encode(row)) for row in features)
    longest_label = max(len(msgspec.json.encode(name)) for name in classes)
    return _MEMBER_BYTES + longest_row + longest_label + contacts * _CONTACT_BYTES


def count_that_fits(peers: int, *, member_bytes: int, file_bytes: int) -> int:
    """Returns a number of shards whose files have at most ``file_bytes``, unless a single peer is too large."""
    peers_per_shard = max((file_bytes - _HEADER_BYTES) // member_bytes, 1)
    return math.ceil(peers / peers_per_shard)


def read(file: str) -> Shard:
    """Reads the settings of one container of peers from a JSON file. Errors never quote its secrets."""
    with refusing_path(file, "read", field="FILE"):
        data = Path(file).read_bytes()
    try:
        shard = msgspec.json.decode(data, type=Shard)
    except ValueError, RecursionError:
        raise ConfigurationError(f"{file!r} is not a shard; `p2p-labeldp deploy` writes them", field="FILE") from None
    if not shard.peers:
        raise ConfigurationError(f"{file!r} lists no peers; at least 1 is needed", field="FILE")
    if shard.limits.max_epsilon is None and shard.limits.mechanism == "resampling":
        from p2p_labeldp.migrations import shard_files  # migration: a deployment without flips had no limit

        if shard_files.accepts_any_epsilon(data):
            return msgspec.structs.replace(shard, limits=msgspec.structs.replace(shard.limits, max_epsilon="inf"))
    return shard


def read_content(file: str, *, field: str) -> ShardContent:
    """Reads the JSON file of one example. Errors name the option ``field``, and never the label."""
    features, label = example_file.read(file, field=field)
    if isinstance(features, dict):
        problem = f"{file!r} has its features by name, which only `peer` reads; give a list, as `examples` writes it"
        raise ConfigurationError(problem, field=field)
    return ShardContent(features=features, label=label)
