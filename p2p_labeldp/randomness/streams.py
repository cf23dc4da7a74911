"""The streams of random words of a seeded run, and the generators that derive from them.

In a seeded run every random choice comes from a 64-bit integer (*word*) of a counter-based generator (Philox). Its key
is (seed, stream) and its counter is the peer's number, so a peer draws alone exactly what the population engine draws
in bulk for all peers:

    stream             what it decides                                                  same in all engines
    LABELS + round     word 0: flip; word 1: selected member; 2, 3: unused              yes
    UPDATES + round    word 0: participation; 1, 2: key for privatising; 3: unused      yes
    CENTRAL + round    number 0: the learner's noise on the average of the round        yes
    SHARES + round     the peer's shares of the noise of masked sums                    yes
    UNDECIDED + round  extra words where a word of SHARES is not precise enough         yes
    IDENTITY           all four words are the peer's secret key                         no
    TIMING             word 1: when the peer starts on the virtual network              no
    GOSSIP             seed of the generator that selects gossip partners               no
    FAULTS             faults that the virtual network injects                          no
    DATA               number 0: train/test split; 1: clustering; 2: training           yes
    TOPOLOGY           number 0: graph of bootstrap peers                               no
    ATTACK             number 0: data and releases of a simulated attack                no
    CURATOR            number 0: seed of a curator's mechanism for all labels;          no
                       1: noise of a model that a curator trains
    PROBES             seed of the generator that chooses which members to probe        no
    COPIES             word 0: the order in which equal rows are dealt to clusters      yes

A peer has four words. A fifth would be the first word of the next peer, so requesting it raises an error. In the stream
SHARES, a peer has as many words as it needs, rounded up to a multiple of four.
"""

import os
import random
from enum import IntEnum
from functools import lru_cache
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, LocalProtocolError

WORDS_PER_PEER = 4
FLIP_WORD = 0
MATE_WORD = 1
SAMPLING_WORD = 0
MAX_SEED = 2**64 - 1
PEERS_A_BLOCK = 256  # peers whose words are drawn together
KEPT_BLOCKS = 256  # blocks of 8 KiB in the cache: three streams of 20,000 peers


class Stream(IntEnum):
    """Purpose of a stream of random words, used as the second half of its Philox key. The module lists the streams."""

    IDENTITY = 1
    TIMING = 2
    GOSSIP = 3
    FAULTS = 4
    DATA = 5
    TOPOLOGY = 6
    ATTACK = 7
    CURATOR = 8
    PROBES = 9
    COPIES = 10
    LABELS = 1 << 32  # + round
    UPDATES = 1 << 33  # + round
    CENTRAL = 1 << 34  # + round
    SHARES = 1 << 35  # + round
    UNDECIDED = 1 << 36  # + round


def check_seed(seed: int) -> int:
    """Returns ``seed`` if it is between 0 and 2^64 - 1."""
    if not 0 <= seed <= MAX_SEED:
        raise ConfigurationError(f"{seed} given; it must be from 0 to 2^64 - 1", field="seed")
    return seed


def word(seed: int, stream: int, ordinal: int, index: int) -> int:
    """Returns one of the four random 64-bit words of peer ``ordinal``."""
    if not 0 <= index < WORDS_PER_PEER:
        raise LocalProtocolError(f"random word {index} was requested, but each peer has only {WORDS_PER_PEER}")
    return int(peer_words(seed, stream, ordinal)[index])


def peer_words(seed: int, stream: int, ordinal: int) -> npt.NDArray[np.uint64]:
    """Returns all random 64-bit words of one peer, shape (4,)."""
    of_peer: npt.NDArray[np.uint64] = _block(seed, stream, ordinal // PEERS_A_BLOCK)[ordinal % PEERS_A_BLOCK]
    return of_peer


@lru_cache(maxsize=KEPT_BLOCKS)
def _block(seed: int, stream: int, number: int) -> npt.NDArray[np.uint64]:
    """Draws the random words of 256 peers at once. This is as fast as for one peer, because setup takes most time."""
    return words(seed, stream, number * PEERS_A_BLOCK, PEERS_A_BLOCK)


def words(seed: int, stream: int, start: int, count: int) -> npt.NDArray[np.uint64]:
    """Returns the random 64-bit words of peers ``start`` to ``start + count - 1``, shape (count, 4).

    ``integers`` over the full range returns the raw words, four times as fast as ``random_raw``.
    """
    generator = np.random.Generator(philox(seed, stream, start))
    raw = generator.integers(0, MAX_SEED, size=WORDS_PER_PEER * count, dtype=np.uint64, endpoint=True)
    return raw.reshape(count, WORDS_PER_PEER)


def generator_seed(seed: int, stream: Stream, ordinal: int = 0) -> int:
    """Returns a 32-bit seed for a library's own generator, such as scikit-learn's ``random_state``."""
    return word(seed, stream, ordinal, 0) >> 32


def draw_word(seed: int | None, stream: int, ordinal: int, index: int = 0) -> int:
    """Returns 64 random bits: derived from ``seed`` as in ``word``, or from the operating system if it is None."""
    return int.from_bytes(os.urandom(8), "big") if seed is None else word(seed, stream, ordinal, index)


def philox(seed: int, stream: int, ordinal: int) -> np.random.Philox:
    """Returns the bit generator of a stream, positioned at the first word of peer ``ordinal``."""
    return np.random.Philox(key=np.array([seed, stream], dtype=np.uint64), counter=ordinal)


def bulk_label_words(seed: int | None, start: int, count: int, round_number: int = 0) -> npt.NDArray[np.uint64]:
    """Returns the random 64-bit words that decide the flip and the selected member, for ``count`` peers from ``start``
    on. Peer i gets the same words as from ``replay(seed, i, round_number)``.

    Without a seed, the words are fresh ones from the operating system.
    """
    if seed is None:
        return np.frombuffer(os.urandom(8 * WORDS_PER_PEER * count), dtype=np.uint64).reshape(count, WORDS_PER_PEER)
    return words(seed, Stream.LABELS + round_number, start, count)


def bulk_sampling_words(seed: int, start: int, count: int, number: int) -> npt.NDArray[np.uint64]:
    """Returns the random 64-bit words that decide whether peers ``start`` to ``start + count - 1`` take part in round
    ``number`` of a seeded run, shape (count,)."""
    return words(seed, Stream.UPDATES + number, start, count)[:, SAMPLING_WORD]


def numpy_generator(seed: int, stream: Stream, ordinal: int = 0) -> Any:
    """Returns a NumPy generator that derives from a run's seed and the purpose ``stream``, for bulk draws."""
    return np.random.Generator(philox(seed, stream, ordinal))


def node_generator(seed: int | None, stream: Stream, number: int) -> random.Random:
    """Returns a generator for a seeded run of a user's nodes; without a seed, that of the operating system."""
    if seed is None:
        return random.SystemRandom()
    return random.Random(word(seed, stream, number, 0))  # noqa: S311  a seeded run is replayable


def curator(seed: int | None) -> random.Random:
    """Returns the generator for a trusted curator's mechanism: seeded, or the operating system's without a seed."""
    if seed is None:
        return random.SystemRandom()
    return random.Random(word(check_seed(seed), Stream.CURATOR, 0, 0))  # noqa: S311  a seeded run is replayable
