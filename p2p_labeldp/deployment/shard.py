"""Settings and secrets of one container of peers, as a JSON file."""

from __future__ import annotations

import json
from pathlib import Path

import msgspec

from p2p_labeldp.errors import ConfigurationError


class ShardLimits(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Privacy limits of each peer in a container. The fields match the options of the command ``peer``."""

    max_epsilon: float | None = None
    max_local_epsilon: float | None = None
    colluders: int | None = None
    max_colluder_epsilon: float | None = None
    minimum_size: int = 3


class ShardContent(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Features and label of one peer, in the format that the command ``peer`` reads."""

    features: list[float]
    label: str


class Member(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Settings of one peer in a container. ``key`` is its secret, in hex."""

    key: str
    port: int
    example: ShardContent
    contacts: list[str] = []
    label_id: str = "label"


class Shard(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Settings of one container of peers: the learner's address, the classes, its host name, its peers and limits."""

    learner: str
    classes: list[str]
    host: str
    peers: list[Member]
    limits: ShardLimits = ShardLimits()


def read(file: str) -> Shard:
    """Reads the settings of one container of peers from a JSON file.

    Raises:
        ConfigurationError: The file cannot be read or is not a shard. The message never quotes its secrets.
    """
    try:
        shard = msgspec.json.decode(Path(file).read_bytes(), type=Shard)
    except OSError as exc:
        raise ConfigurationError(f"{file!r} cannot be read: {exc.strerror}", field="FILE") from exc
    except (ValueError, RecursionError):
        raise ConfigurationError(f"{file!r} is not a shard; `p2p-labeldp deploy` writes them", field="FILE") from None
    if not shard.peers:
        raise ConfigurationError(f"{file!r} lists no peers; at least 1 is needed", field="FILE")
    return shard


def read_content(file: str, *, field: str) -> ShardContent:
    """Reads the JSON file of one example. Errors name the option ``field``, and never the label."""
    try:
        data = Path(file).read_bytes()  # Windows editors and PowerShell write a byte order mark, or UTF-16
        return msgspec.json.decode(data.decode(json.detect_encoding(data)), type=ShardContent)
    except OSError as exc:
        raise ConfigurationError(f"{file!r} can't be read: {exc.strerror}", field=field) from exc
    except (ValueError, RecursionError):  # msgspec's errors are ValueErrors
        raise ConfigurationError(
            f'{file!r} is not an example; it must be {{"features": [numbers], "label": "class"}}', field=field
        ) from None
