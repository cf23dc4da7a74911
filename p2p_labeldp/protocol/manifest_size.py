"""How many clusters fit into a manifest.

A manifest has the centre of every cluster, and peers accept at most ``MAX_ENVELOPE_BYTES`` of it. Each number takes
nine bytes, so 384 features allow 257 clusters. Finding so many clusters takes a while, so ``check_count`` refuses more
beforehand. It knows only the least size of the other fields, and ``check_encoded`` decides the last few bytes.
"""

from collections.abc import Sequence

import msgspec

from p2p_labeldp.crypto.envelope import OVERHEAD_BYTES
from p2p_labeldp.errors import TOO_LARGE_FOR_PEERS, ConfigurationError
from p2p_labeldp.protocol.manifest import Manifest, encode_manifest
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES

_NUMBER_BYTES = 9
_MAX_OVERHEAD_PER_CENTRE = 6  # the length of its list of numbers, and the id of its cluster
_MAX_OTHER_BYTES = 700  # the signature, and all fields but the classes and the clustering's numbers


def max_clusters(features: int, classes: Sequence[str]) -> int:
    """Returns a number of clusters that fits into any manifest with these features and classes; it can be 0."""
    room = _free_bytes(features, classes) - _MAX_OTHER_BYTES
    return max(0, room // (_NUMBER_BYTES * features + _MAX_OVERHEAD_PER_CENTRE))


def smallest_size(peers: int, features: int, classes: Sequence[str]) -> int:
    """Returns the smallest size whose clusters fit into a manifest, if so many ``peers`` are divided evenly."""
    return peers // (max_clusters(features, classes) + 1) + 1


def check_count(count: int, features: int, classes: Sequence[str]) -> None:
    """Raises ``ConfigurationError`` if the centres of ``count`` clusters are certainly too large for a manifest."""
    if count * (_NUMBER_BYTES * features + (4 if features > 15 else 2)) > _free_bytes(features, classes):
        raise _too_many_clusters_error(count, features, classes)


def check_size(size: int, peers: int, features: int, classes: Sequence[str]) -> None:
    """Raises ``ConfigurationError`` if so many ``peers`` form too many clusters of this size for a manifest."""
    smallest = smallest_size(peers, features, classes)
    if size < smallest:
        advice = f"use a size of at least {smallest}, or fewer features" if smallest <= peers else "use fewer features"
        raise ConfigurationError(
            f"{size} given, but the centres of {peers // size:,} clusters with {features} features do not fit into the"
            f" manifest that peers receive; {advice}",
            field="clusters.size",
            code=TOO_LARGE_FOR_PEERS,
        )


def check_encoded(manifest: Manifest) -> None:
    """Raises ``ConfigurationError`` if peers would refuse the signed manifest for its size."""
    if len(encode_manifest(manifest)) + OVERHEAD_BYTES > MAX_ENVELOPE_BYTES:
        raise _too_many_clusters_error(
            len(manifest.clustering["centroids"]), len(manifest.clustering["mean"]), manifest.classes
        )


def _free_bytes(features: int, classes: Sequence[str]) -> int:
    """Returns the bytes that are left beside the classes, and the mean and scale of each feature."""
    return MAX_ENVELOPE_BYTES - len(msgspec.msgpack.encode(classes)) - 2 * _NUMBER_BYTES * features


def _too_many_clusters_error(count: int, features: int, classes: Sequence[str]) -> ConfigurationError:
    most = max_clusters(features, classes)
    advice = f"use at most {most} clusters, or fewer features" if most else "use fewer features"
    return ConfigurationError(
        f"{count} given, but the centres of so many clusters with {features} features do not fit into the manifest"
        f" that peers receive; {advice}",
        field="clusters.count",
        code=TOO_LARGE_FOR_PEERS,
    )
