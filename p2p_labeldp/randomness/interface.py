"""The random choices that a party can ask for. ``seeded`` and ``secret`` implement them."""

import random
from typing import Protocol

import numpy as np


class Randomness(Protocol):
    """Random choices of one peer. Each method names the only purpose that its value may be used for."""

    def flip_word(self, *, label_id: str, flip_probability: float) -> int:
        """Returns the 64 random bits that decide whether the label is flipped, and to which class.

        A deployed peer gets different bits for each flip probability. Two flips with the same bits but different
        probabilities could reveal the label.
        """

    def mate_word(self, *, label_id: str, round_id: bytes, roster: bytes) -> int:
        """Returns 64 bits that select the member whose flipped label is requested."""

    def gossip(self) -> random.Random:
        """Returns a generator that selects gossip partners and times."""

    def probes(self, *, round_id: bytes, roster: bytes) -> random.Random:
        """Returns the generator for the recipients and the order of dummy requests. It is the same after a restart."""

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
