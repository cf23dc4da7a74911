"""Engine ``population``: computes a round for all peers at once with NumPy arrays, without messages.

``play`` accepts any clusters and returns every flip and selection. Tests compare the other engines with it, and
``population_pools`` finds out from it who reports if peers leave.
``count_ones`` needs equal, contiguous clusters and returns only each cluster's number of reports with label 1, which is
all that the learner can distinguish. Its memory is constant, so it is used for audits and for 10^7 peers and more.

Peers have the indices 0 .. n - 1. Peer i uses the same 64-bit random numbers, or words, as in any other engine
(``randomness.bulk_label_words``): word 0 decides its flip, and word 1 selects a member of its cluster, sorted by index.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache, partial
from itertools import groupby
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.errors import ConfigurationError, check_choice
from p2p_labeldp.events import Accepted, Answered, Asked, Ended, Event, Outcome
from p2p_labeldp.mechanisms import randomized_response, resampling
from p2p_labeldp.randomness import FLIP_WORD, MATE_WORD

EXCHANGES = ("resample", "permute")
CHUNK = 1 << 14
"""Number of peers whose random words are drawn at once. Their 512 KiB fit into a core's second-level cache, and the
start of the generator (9 us) hardly counts."""

Labels = npt.NDArray[np.integer[Any]]
_Words = npt.NDArray[np.uint64]


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Round:
    """A computed round, as arrays of shape (n,) in the order of the peers.

    Args:
        clusters: Cluster of each peer, int64.
        flipped: Flipped label of each peer, uint8.
        mates: Index of the member that each peer selected, possibly itself, int64.
        reports: Reported label, which is the flipped label of the selected member, uint8.
    """

    clusters: npt.NDArray[np.int64]
    flipped: npt.NDArray[np.uint8]
    mates: npt.NDArray[np.int64]
    reports: npt.NDArray[np.uint8]

    def events(self) -> Iterator[Event]:
        """Returns a label request, its answer, an accepted report and an outcome for each peer, all at time 0."""
        columns = zip(self.mates.tolist(), self.clusters.tolist(), self.reports.tolist(), strict=True)
        for peer, (member, cluster, label) in enumerate(columns):
            yield Asked(peer=peer, mate=member)
            yield Answered(peer=member, asker=peer)
            yield Accepted(peer=peer, cluster=cluster, label=label)
            yield Ended(peer=peer, outcome=Outcome.REPORTED)


def play(
    labels: Labels,
    clusters: npt.NDArray[np.integer[Any]],
    flip_probabilities: Sequence[float],
    *,
    seed: int | None,
    round_number: int = 0,
    exchange: str = "resample",
    num_classes: int = 2,
) -> Round:
    """Computes one round in which every peer answers and reports.

    Args:
        labels: True labels, shape (n,), 0 .. num_classes - 1.
        clusters: Cluster of each peer, shape (n,), ids 0 .. C - 1 in any order.
        flip_probabilities: Flip probability of each cluster, length C.
        seed: Seed of all random choices; None for randomness of the operating system.
        round_number: Number of the round. Different rounds have different random choices.
        exchange: ``resample`` (Algorithm 2), or ``permute`` for a uniformly random permutation in each cluster, as by a
            trusted shuffler. The permutation sorts the members by a 64-bit random number each. Ties, which have a
            probability below s^2/2^65, are sorted by index.

    Raises:
        ConfigurationError: The arrays do not fit each other, or a label, id or flip probability is out of range.
    """
    check_choice(exchange, "exchange.kind", EXCHANGES)
    _check_randomness(seed, round_number)
    true_labels = _check_labels(labels, num_classes)
    cluster_ids = np.asarray(clusters)
    if true_labels.ndim != 1 or cluster_ids.shape != true_labels.shape:
        raise ConfigurationError(
            f"shapes {true_labels.shape} and {cluster_ids.shape} given; labels and clusters must both have shape (n,)",
            field="clusters",
        )
    sizes = _cluster_sizes(cluster_ids, len(flip_probabilities))
    words = randomness.bulk_label_words(seed, 0, len(true_labels), round_number)
    narrow_ids = cluster_ids.astype(np.min_scalar_type(len(sizes)))  # NumPy sorts up to 16 bits in linear time
    by_cluster = np.argsort(narrow_ids, kind="stable")  # stable: members stay sorted by ordinal
    flipped = np.empty(len(true_labels), dtype=np.uint8)
    selected = np.empty(len(true_labels), dtype=np.int64)
    end = 0
    for (size, flip), equal_clusters in groupby(zip(sizes.tolist(), flip_probabilities, strict=True)):
        threshold = randomized_response.flip_threshold(flip, num_classes)
        members = by_cluster[end : end + size * len(list(equal_clusters))]
        end += len(members)
        if not size:
            continue
        flipped[members], chosen, _ = flip_and_select(
            true_labels[members],
            partial(_words_of, words[members]),
            size=size,
            threshold=threshold,
            exchange=exchange,
            num_classes=num_classes,
        )
        selected[members] = members[chosen]
    return Round(clusters=cluster_ids.astype(np.int64), flipped=flipped, mates=selected, reports=flipped[selected])


def count_ones(
    labels: Labels,
    flip_probability: float,
    *,
    clusters: int,
    seed: int,
    round_number: int = 0,
    exchange: str = "resample",
    first_cluster: int = 0,
) -> Iterator[npt.NDArray[np.int64]]:
    """Computes one round of equal-sized clusters with binary labels. Yields, for each cluster, the number of reports
    that have label 1.

    Cluster c contains the peers c s .. c s + s - 1. So the results are exactly those of ``play`` with
    ``clusters = repeat(range(C), s)``. The round is computed in blocks of whole clusters. The memory does not depend on
    the number of clusters: it is one chunk of random numbers, and 10 bytes per peer of a block.

    Args:
        labels: True labels, shape (clusters, s), or (s,) if all clusters have the same labels, as in an audit. Can be a
            memory map.
        exchange: As for ``play``. A permutation does not change the counts.
        first_cluster: Number of the first cluster, to compute a part of a larger population.

    Yields:
        Counts of consecutive clusters, shape (clusters in the block,), int64.

    Raises:
        ConfigurationError: As ``play``, before the first block is computed.
    """
    check_choice(exchange, "exchange.kind", EXCHANGES)
    for name, value, least in (("clusters", clusters, 1), ("first_cluster", first_cluster, 0)):
        if value < least:
            raise ConfigurationError(f"{value} given; at least {least} is needed", field=name)
    _check_randomness(seed, round_number)
    true = _check_labels(labels, 2)
    if true.ndim not in (1, 2) or not true.shape[-1] or (true.ndim == 2 and len(true) != clusters):
        raise ConfigurationError(
            f"shape {true.shape} given; (s,) or ({clusters}, s) with s >= 1 is needed", field="labels"
        )
    threshold = randomized_response.flip_threshold(flip_probability)
    size = true.shape[-1]
    per_block = max(1, CHUNK // size)
    tiled = np.tile(true, per_block) if true.ndim == 1 else None
    # Kept until the next draw. Otherwise the allocator returns each block's memory to the system, at half the speed.
    drawn: _Words

    def words(first: int, part: slice) -> tuple[_Words, _Words]:
        nonlocal drawn
        drawn = randomness.bulk_label_words(seed, first + part.start, part.stop - part.start, round_number)
        return _words_of(drawn, slice(None))

    def count(start: int) -> npt.NDArray[np.int64]:
        block = min(per_block, clusters - start)
        rows = tiled[: block * size] if tiled is not None else true[start : start + block].reshape(-1)
        own = partial(words, (first_cluster + start) * size)
        reports = flip_and_select(rows, own, size=size, threshold=threshold, exchange=exchange)[2]
        counts: npt.NDArray[np.int32] = np.einsum("cs->c", reports.reshape(block, size).astype(np.int32))
        return counts.astype(np.int64)  # einsum is faster than `sum` for many short rows

    return (count(start) for start in range(0, clusters, per_block))


def flip_and_select(
    labels: npt.NDArray[np.uint8],
    words: Callable[[slice], tuple[_Words, _Words]],
    *,
    size: int,
    threshold: int,
    exchange: str = "resample",
    num_classes: int = 2,
) -> tuple[npt.NDArray[np.uint8], npt.NDArray[np.int64], npt.NDArray[np.uint8]]:
    """Returns the flipped labels, selected members and reports of consecutive clusters of one size.

    This is the whole mechanism. Runs, audits and umbrella sampling all call it, so they test the same code.

    Args:
        labels: True labels, shape (n,), or (sets, n) for several data sets that share all random choices.
        words: Returns the words that decide the flips and the selections of a slice of at most ``CHUNK`` peers.
        size: Number of members of each cluster.
        threshold: From ``flip_threshold``.
    """
    peers = labels.shape[-1]
    flipped = np.empty_like(labels)
    chosen = np.empty(peers, dtype=np.uint64)
    for start in range(0, peers, CHUNK):
        part = slice(start, min(start + CHUNK, peers))
        flip_words, choice_words = words(part)
        flipped[..., part] = randomized_response.flip_all(labels[..., part], flip_words, threshold, num_classes)
        chosen[part] = resampling.mate_indices(choice_words, size) if exchange == "resample" else choice_words
    if exchange == "resample":
        selected = chosen.view(np.int64)
    else:
        selected = chosen.reshape(-1, size).argsort(kind="stable").ravel()
    if peers > size:
        selected += _first_members(peers, size)
    return flipped, selected, flipped.take(selected, axis=-1)


@lru_cache(maxsize=1)
def _first_members(peers: int, size: int) -> npt.NDArray[np.int32]:
    return np.repeat(np.arange(0, peers, size, dtype=np.int32), size)


def _words_of(words: _Words, part: slice) -> tuple[_Words, _Words]:
    return words[part, FLIP_WORD], words[part, MATE_WORD]


def _check_randomness(seed: int | None, round_number: int) -> None:
    if seed is not None:
        randomness.check_seed(seed)
    if not 0 <= round_number < 1 << 32:
        raise ConfigurationError(f"{round_number} given; it must be from 0 to 2^32 - 1", field="round_number")


def _check_labels(labels: Labels, num_classes: int) -> npt.NDArray[np.uint8]:
    array = np.asarray(labels)
    randomized_response.check_classes(num_classes)
    if array.dtype.kind not in "iu" or (array.size and not 0 <= array.min() <= array.max() < num_classes):
        raise ConfigurationError(f"each label must be an integer from 0 to {num_classes - 1}", field="labels")
    return array.astype(np.uint8, copy=False)


def _cluster_sizes(clusters: npt.NDArray[np.integer[Any]], count: int) -> npt.NDArray[np.intp]:
    if clusters.dtype.kind not in "iu" or (clusters.size and not 0 <= clusters.min() <= clusters.max() < count):
        raise ConfigurationError(
            f"ids 0 to {count - 1} are needed, because {count} flip probabilities are given", field="clusters"
        )
    return np.bincount(clusters, minlength=count)
