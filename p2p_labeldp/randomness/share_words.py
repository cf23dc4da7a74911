"""The random words from which peers draw their noise shares in secure aggregation (masked sums)."""

import os
from collections.abc import Iterator

import numpy as np
import numpy.typing as npt

from p2p_labeldp.randomness import keyed_stream, streams
from p2p_labeldp.randomness.interface import Randomness
from p2p_labeldp.randomness.secret import Secret
from p2p_labeldp.randomness.seeded import Replay
from p2p_labeldp.randomness.streams import WORDS_PER_PEER, Stream, words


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
        generator = streams.philox(
            self._seed, Stream.UNDECIDED + self._round, (self._first + peer << 64) + (index << 32)
        )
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


def own_share_words(choices: Randomness, *, label_id: str, round_id: bytes, roster: bytes) -> ShareWords:
    """Returns the source of random bits for one peer's noise share. In this source the peer has the number 0.

    A deployed peer uses new noise for each roster. Otherwise the noise would cancel in the difference of two sums.
    """
    if isinstance(choices, Replay):
        return ShareWords(choices.seed, choices.round_number, first=choices.ordinal)
    return _KeyedShareWords(Secret(choices.identity())._mac("noise share", label_id.encode(), round_id, roster))
