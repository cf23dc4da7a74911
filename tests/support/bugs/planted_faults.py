"""Resampling as a user would write it, and versions with one fault each. ``benchmarks/measuring.py`` uses them too."""

import numpy as np


class Correct:
    """Each subclass overrides one step. ``randomness`` and ``choices`` are in [0, 1), shape (rounds, members)."""

    classes, flip_probability = 2, 0.1

    def sample(self, labels, rng):
        randomness, choices = rng.random(labels.shape), rng.random(labels.shape)
        return self.reports(labels, randomness, self.mates(choices))

    def mates(self, choices):
        return (choices * choices.shape[1]).astype(int)

    def flips(self, randomness):
        return randomness < self.flip_probability

    def reports(self, labels, randomness, mates):
        return np.take_along_axis(labels ^ self.flips(randomness), mates, axis=1)


class FlipsTooSeldom(Correct):
    """The flip probability is 20 % too small."""

    def flips(self, randomness):
        return randomness < 0.8 * self.flip_probability


class FavouredMember(Correct):
    """The last member is selected twice as often."""

    def mates(self, choices):
        size = choices.shape[1]
        return np.minimum((choices * (size + 1)).astype(int), size - 1)


class SelectsItself(Correct):
    """A tenth of the selections go to the peer itself."""

    def mates(self, choices):
        return np.where(choices < 0.1, np.arange(choices.shape[1]), super().mates((choices - 0.1) / 0.9))


class FlipsForEachRequest(Correct):
    def reports(self, labels, randomness, mates):
        return np.take_along_axis(labels, mates, axis=1) ^ self.flips(randomness)


class PairsShareACoin(Correct):
    def flips(self, randomness):
        return np.repeat(super().flips(randomness[:, ::2]), 2, axis=1)


class SometimesTrue(Correct):
    """One round in 512 reports the true labels."""

    def sample(self, labels, rng):
        return np.where(rng.random((len(labels), 1)) < 1 / 512, labels, super().sample(labels, rng))
