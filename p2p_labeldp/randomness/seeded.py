"""The random choices of one party in a seeded run, read from the words of ``streams``."""

import random

import numpy as np

from p2p_labeldp.randomness import streams
from p2p_labeldp.randomness.streams import FLIP_WORD, MATE_WORD, SAMPLING_WORD, Stream, check_seed, word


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
        key = streams.peer_words(self.seed, Stream.UPDATES + number, self.ordinal)[1:3]
        return np.random.Generator(np.random.Philox(key=key))

    def noise_generator(self, *, round_id: bytes, number: int, reports: bytes) -> np.random.Generator:
        return np.random.Generator(streams.philox(self.seed, Stream.CENTRAL + number, 0))

    def probes(self, *, round_id: bytes, roster: bytes) -> random.Random:
        return random.Random(word(self.seed, Stream.PROBES, self.ordinal, 0))  # noqa: S311  a seeded run is replayable

    def gossip(self) -> random.Random:
        return random.Random(word(self.seed, Stream.GOSSIP, self.ordinal, 0))  # noqa: S311  a seeded run is replayable

    def identity(self) -> bytes:
        return streams.peer_words(self.seed, Stream.IDENTITY, self.ordinal).tobytes()


def replay(seed: int, ordinal: int, round_number: int = 0) -> Replay:
    """Returns the random choices of one peer in a seeded run."""
    return Replay(seed, ordinal, round_number)
