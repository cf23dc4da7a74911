"""All random numbers: ``secure()`` for deployed peers, ``replay(seed, ordinal)`` for seeded runs.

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
    TIMING             word 0: when the report is sent within its window                no
    GOSSIP             seed of the generator that selects gossip partners               no
    FAULTS             faults that the virtual network injects                          no
    DATA               number 0: train/test split; 1: clustering; 2: training           yes
    TOPOLOGY           number 0: graph of first contacts                                no
    ATTACK             number 0: data and releases of a simulated attack                no
    CURATOR            number 0: seed of a curator's mechanism for all labels;          no
                       1: noise of a model that a curator trains
    PROBES             seed of the generator that chooses which members to probe        no

A peer has four words. A fifth would be the first word of the next peer, so requesting it raises an error. In the stream
SHARES, a peer has as many words as it needs, rounded up to a multiple of four.

A local run without a seed takes all random choices from the operating system and cannot be repeated.

Deployed peers use HMAC-SHA256 with a secret from the operating system. The same purpose gives the same value, so a
second instance of a peer, or a peer that lost its state, repeats its random choices instead of making new ones. The
masks and the noise of a masked sum also need a secret of that round, which the peer erases afterwards. Against a
malicious learner, a peer's selection is drawn afresh and stored (``unforeseeable``).
"""

from __future__ import annotations

import hashlib
import hmac
import os
import random
import struct
from collections.abc import Iterator
from enum import IntEnum
from functools import lru_cache
from typing import Any, Protocol

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, LocalProtocolError
from p2p_labeldp.randomness import keyed_stream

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
    return int(_words_of(seed, stream, ordinal)[index])


def _words_of(seed: int, stream: int, ordinal: int) -> npt.NDArray[np.uint64]:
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
    generator = np.random.Generator(_philox(seed, stream, start))
    raw = generator.integers(0, MAX_SEED, size=WORDS_PER_PEER * count, dtype=np.uint64, endpoint=True)
    return raw.reshape(count, WORDS_PER_PEER)


def generator_seed(seed: int, stream: Stream, ordinal: int = 0) -> int:
    """Returns a 32-bit seed for a library's own generator, such as scikit-learn's ``random_state``."""
    return word(seed, stream, ordinal, 0) >> 32


def study_word(seed: int | None, stream: int, ordinal: int, index: int = 0) -> int:
    """Returns 64 random bits: derived from ``seed`` as in ``word``, or from the operating system if it is None."""
    return int.from_bytes(os.urandom(8), "big") if seed is None else word(seed, stream, ordinal, index)


def _philox(seed: int, stream: int, ordinal: int) -> np.random.Philox:
    return np.random.Philox(key=np.array([seed, stream], dtype=np.uint64), counter=ordinal)


class Randomness(Protocol):
    """Random choices of one peer. Each method names the only purpose that its value may be used for."""

    def flip_word(self, *, label_id: str, flip_probability: float) -> int:
        """Returns the 64 random bits that decide whether the label is flipped, and to which class.

        A deployed peer gets different bits for each flip probability. Two flips with the same bits but different
        probabilities could reveal the label.
        """

    def mate_word(self, *, label_id: str, round_id: bytes, roster: bytes) -> int:
        """Returns 64 bits that select the member whose flipped label is requested."""

    def report_delay(self) -> float:
        """Returns a number in [0, 1): when the report is sent within its window."""

    def gossip(self) -> random.Random:
        """Returns a generator that selects gossip partners and times."""

    def identity(self) -> bytes:
        """Returns 32 secret bytes, from which the peer's keys derive."""


class RoundRandomness(Protocol):
    """Random choices in rounds of updates.

    Each method takes a round's id and its number. Deployed parties derive their choices from the id, which depends on
    the model that was sent. Seeded runs use the number.
    """

    def sampling_word(self, *, round_id: bytes, number: int) -> int:
        """Returns 64 bits that decide whether a peer takes part."""

    def update_generator(self, *, round_id: bytes, number: int) -> np.random.Generator:
        """Returns the generator for privatising an update: the same for the same round, and a different one for each
        other round."""

    def noise_generator(self, *, round_id: bytes, number: int, reports: bytes) -> np.random.Generator:
        """Returns the generator for the learner's noise. Different sums of reports, named by the digest ``reports``,
        get different noise."""


class Replay:
    """Random choices of peer ``ordinal`` in a seeded run. Anyone who knows the seed can compute them."""

    def __init__(self, seed: int, ordinal: int, round_number: int = 0) -> None:
        self.seed = check_seed(seed)
        self.ordinal = ordinal
        self.round_number = round_number

    def flip_word(self, *, label_id: str, flip_probability: float) -> int:
        return word(self.seed, Stream.LABELS + self.round_number, self.ordinal, FLIP_WORD)

    def mate_word(self, *, label_id: str, round_id: bytes, roster: bytes) -> int:
        return word(self.seed, Stream.LABELS + self.round_number, self.ordinal, MATE_WORD)

    def sampling_word(self, *, round_id: bytes, number: int) -> int:
        return word(self.seed, Stream.UPDATES + number, self.ordinal, SAMPLING_WORD)

    def update_generator(self, *, round_id: bytes, number: int) -> np.random.Generator:
        key = _words_of(self.seed, Stream.UPDATES + number, self.ordinal)[1:3]
        return np.random.Generator(np.random.Philox(key=key))

    def noise_generator(self, *, round_id: bytes, number: int, reports: bytes) -> np.random.Generator:
        return np.random.Generator(_philox(self.seed, Stream.CENTRAL + number, 0))

    def probes(self, *, round_id: bytes, roster: bytes) -> random.Random:
        return random.Random(word(self.seed, Stream.PROBES, self.ordinal, 0))  # noqa: S311  a seeded run is replayable

    def report_delay(self) -> float:
        return word(self.seed, Stream.TIMING, self.ordinal, 0) / 2**64

    def gossip(self) -> random.Random:
        return random.Random(word(self.seed, Stream.GOSSIP, self.ordinal, 0))  # noqa: S311  a seeded run is replayable

    def identity(self) -> bytes:
        return _words_of(self.seed, Stream.IDENTITY, self.ordinal).tobytes()


class Secret:
    """Random choices of a deployed peer: HMAC-SHA256 with 32 secret bytes, one message for each purpose.

    The ``secret`` comes from the operating system, and is stored with the peer's key.
    """

    def __init__(self, secret: bytes) -> None:
        if len(secret) != 32:
            raise ConfigurationError(f"{len(secret)} bytes given; 32 are needed", field="secret")
        self._secret = secret

    def to_hex(self) -> str:
        """Returns the secret as text for the key file."""
        return self._secret.hex()

    def _mac(self, purpose: str, *parts: bytes) -> bytes:
        message = hmac.new(self._secret, digestmod=hashlib.sha256)
        # Each part is preceded by its length, so that different lists give different messages.
        for part in (b"p2p-labeldp coin", purpose.encode(), *parts):
            message.update(len(part).to_bytes(4, "big"))
            message.update(part)
        return message.digest()

    def flip_word(self, *, label_id: str, flip_probability: float) -> int:
        mac = self._mac("flip", label_id.encode(), struct.pack(">d", flip_probability))
        return int.from_bytes(mac[:8], "big")

    def mate_word(self, *, label_id: str, round_id: bytes, roster: bytes) -> int:
        return int.from_bytes(self._mac("mate", label_id.encode(), round_id, roster)[:8], "big")

    def sampling_word(self, *, round_id: bytes, number: int) -> int:
        return int.from_bytes(self._mac("sampling", round_id)[:8], "big")

    def update_generator(self, *, round_id: bytes, number: int) -> np.random.Generator:
        return keyed_stream.generator(self._mac("update", round_id))

    def noise_generator(self, *, round_id: bytes, number: int, reports: bytes) -> np.random.Generator:
        return keyed_stream.generator(self._mac("central noise", round_id, reports))

    def probes(self, *, round_id: bytes, roster: bytes) -> random.Random:
        return random.Random(self._mac("probes", round_id, roster))  # noqa: S311  # a few draws of a 256-bit secret

    def report_delay(self) -> float:
        return random.SystemRandom().random()

    def gossip(self) -> random.Random:
        return random.SystemRandom()

    def identity(self) -> bytes:
        return self._mac("identity")


def replay(seed: int, ordinal: int, round_number: int = 0) -> Replay:
    """Returns the random choices of one peer in a seeded run."""
    return Replay(seed, ordinal, round_number)


def probes(choices: Randomness, *, round_id: bytes, roster: bytes) -> random.Random:
    """Returns the generator that chooses which members a peer probes: the same one after a restart.

    An implementation of ``Randomness`` for version 0.1 has no method ``probes``, so its gossip generator is used.
    """
    method = getattr(choices, "probes", None)
    generator: random.Random = choices.gossip() if method is None else method(round_id=round_id, roster=roster)
    return generator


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


def secure() -> Secret:
    """Returns a new source of randomness for a deployed peer, keyed by a secret from the operating system."""
    return Secret(os.urandom(32))


def unforeseeable(choices: Randomness) -> Randomness:
    """Returns random choices that not even their owner can compute in advance. The caller must store what it draws.

    Those of a seeded run, and a program's own implementation of ``Randomness``, stay as they are.
    """
    return secure() if type(choices) is Secret else choices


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


class ShareWords:
    """Source of the uniform 64-bit words from which all peers draw their noise shares in one round of masked sums.

    Args:
        seed: Seed of the run; None takes words from the operating system.
        round_number: Number of the round. Each round has its own words.
        first: Offset that is added to the peer numbers given to ``of`` and ``further``.
    """

    def __init__(self, seed: int | None, round_number: int = 0, first: int = 0) -> None:
        self._seed = seed
        self._round = round_number
        self._first = first

    def of(self, start: int, count: int, width: int) -> npt.NDArray[np.uint64]:
        """Returns ``width`` words for each of the peers ``start`` to ``start + count - 1``, shape (count, width)."""
        if self._seed is None:
            return self._secret(count * width).reshape(count, width)
        blocks = -(-width // WORDS_PER_PEER)
        drawn = words(self._seed, Stream.SHARES + self._round, (self._first + start) * blocks, count * blocks)
        return drawn.reshape(count, blocks * WORDS_PER_PEER)[:, :width]

    def further(self, peer: int, index: int) -> Iterator[int]:
        """Yields extra random 64-bit words, for when a peer's word ``index`` is not enough to decide a noise value."""
        if self._seed is None:
            while True:
                yield int(self._secret(1)[0])
        generator = _philox(self._seed, Stream.UNDECIDED + self._round, (self._first + peer << 64) + (index << 32))
        while True:
            yield int(generator.random_raw())

    def _secret(self, count: int) -> npt.NDArray[np.uint64]:
        return np.frombuffer(os.urandom(8 * count), dtype=np.uint64)


class _KeyedShareWords(ShareWords):
    def __init__(self, key: bytes) -> None:
        super().__init__(None)
        self._generator = keyed_stream.generator(key)

    def _secret(self, count: int) -> npt.NDArray[np.uint64]:
        return keyed_stream.random_words(self._generator, count)


def new_round_secret(choices: Randomness) -> bytes:
    """Returns a secret for one masked sum. It is empty in a seeded run, where the seed decides everything."""
    return b"" if isinstance(choices, Replay) else os.urandom(32)


def within_round(choices: Randomness, round_secret: bytes) -> Randomness:
    """Returns random choices that can be repeated only with both ``choices`` and ``round_secret``.

    With an empty secret, these are ``choices`` themselves: in a seeded run, and in a round that version 0.1.0 began.
    """
    return Secret(Secret(choices.identity())._mac("round", round_secret)) if round_secret else choices


def own_share_words(choices: Randomness, *, label_id: str, round_id: bytes, roster: bytes) -> ShareWords:
    """Returns the source of random bits for one peer's noise share. In this source the peer has the number 0.

    A deployed peer uses new noise for each roster. Otherwise the noise would cancel in the difference of two sums.
    """
    if isinstance(choices, Replay):
        return ShareWords(choices.seed, choices.round_number, first=choices.ordinal)
    return _KeyedShareWords(Secret(choices.identity())._mac("noise share", label_id.encode(), round_id, roster))


def numpy_generator(seed: int, stream: Stream, ordinal: int = 0) -> Any:
    """Returns a NumPy generator that derives from a run's seed and the purpose ``stream``, for bulk draws."""
    return np.random.Generator(_philox(seed, stream, ordinal))
