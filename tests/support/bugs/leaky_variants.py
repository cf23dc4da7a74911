"""Mechanisms whose worst case is hidden in different places. ``benchmarks/learned_attack.py`` uses them too.

Unless a docstring says otherwise, a label is flipped with probability 0.1, so that the local epsilon is 2.197.
"""

import functools

import networkx as nx
import numpy as np

FLIP = 0.1


def flipped(labels, rng, flip=FLIP, classes=2):
    shifts = 1 if classes == 2 else rng.integers(1, classes, size=labels.shape)
    return np.where(rng.random(labels.shape) < flip, (labels + shifts) % classes, labels)


def resampled(labels, rng):
    return np.take_along_axis(labels, rng.integers(0, labels.shape[1], size=labels.shape), axis=1)


def odd_member(size):
    """Returns a member that is neither the first, the last nor the middle one."""
    return 5 * size // 7


@functools.cache
def graph_choices(size):
    graph = nx.random_regular_graph(4, size, seed=1)
    return np.array([[peer, *graph[peer]] for peer in range(size)])


class Response:
    """Randomized response."""

    classes = 2

    def sample(self, labels, rng):
        return flipped(labels, rng, classes=self.classes)


class Resampling(Response):
    def sample(self, labels, rng):
        return resampled(super().sample(labels, rng), rng)


class Shuffled(Response):
    def sample(self, labels, rng):
        return rng.permuted(super().sample(labels, rng), axis=1)


class GraphNeighbours(Response):
    """A peer selects itself or one of four neighbours in a graph."""

    def sample(self, labels, rng):
        size = labels.shape[1]
        selected = graph_choices(size)[np.arange(size), rng.integers(0, 5, size=labels.shape)]
        return np.take_along_axis(super().sample(labels, rng), selected, axis=1)


class Majority(Response):
    """A peer reports the majority of five members."""

    def sample(self, labels, rng):
        noisy = super().sample(labels, rng)
        return (sum(resampled(noisy, rng) for _ in range(5)) >= 3).astype(np.int64)


class OneFlipsLess(Response):
    """One member flips with probability 0.04, so its epsilon is 3.178."""

    def sample(self, labels, rng):
        size = labels.shape[1]
        return flipped(labels, rng, np.where(np.arange(size) == odd_member(size), 0.04, FLIP))


class OneIsCopied(Response):
    """Resampling, but member 1 always selects the same member, whose epsilon is thus the local one."""

    def sample(self, labels, rng):
        noisy = super().sample(labels, rng)
        reports = resampled(noisy, rng)
        reports[:, 1] = noisy[:, odd_member(labels.shape[1])]
        return reports


class OneIsQuiet(Response):
    """One member hardly affects the reports, but reports 1 with probability 0.1 or 0.002. Its epsilon is 3.912."""

    def sample(self, labels, rng):
        member = odd_member(labels.shape[1])
        reports = super().sample(labels, rng)
        reports[:, member] = rng.random(len(labels)) < np.where(labels[:, member], 0.1, 0.002)
        return reports


class OneIsFavouredAndShuffled(Response):
    """A tenth of all selections go to one member, which shows only in the number of ones."""

    def sample(self, labels, rng):
        noisy = super().sample(labels, rng)
        favoured = noisy[:, [odd_member(labels.shape[1])]]
        return rng.permuted(np.where(rng.random(labels.shape) < 0.1, favoured, resampled(noisy, rng)), axis=1)


class LeaksForAPattern(Response):
    """One member does not flip if the first four have the labels 1, 0, 1, 1. Epsilon is infinite."""

    def sample(self, labels, rng):
        member = odd_member(labels.shape[1])
        reports = super().sample(labels, rng)
        matches = (labels[:, :4] == [1, 0, 1, 1]).all(axis=1)
        reports[matches, member] = labels[matches, member]
        return reports


class LeaksAtOneCount(Response):
    """Resampling, but if a third of the labels are 1, they are shuffled without flips. Epsilon is infinite."""

    def sample(self, labels, rng):
        matches = labels.sum(axis=1, keepdims=True) == labels.shape[1] // 3
        return np.where(matches, rng.permuted(labels, axis=1), resampled(super().sample(labels, rng), rng))


class LeaksAmongOnes(Response):
    """Resampling, but one member reports its true label if all others have label 1. Epsilon is large."""

    def sample(self, labels, rng):
        member = odd_member(labels.shape[1])
        reports = resampled(super().sample(labels, rng), rng)
        matches = np.delete(labels, member, axis=1).all(axis=1)
        reports[matches, member] = labels[matches, member]
        return reports


class GraphOfFiveClasses(GraphNeighbours):
    """The local epsilon is 3.584."""

    classes = 5


class ShuffledThreeClasses(Shuffled):
    """The local epsilon is 2.890."""

    classes = 3


class OneClassOfOneMember(Response):
    """Four classes and the local epsilon 1.504, but one member's label 2 seldom becomes 3. Its epsilon is 4.094."""

    classes = 4

    def sample(self, labels, rng):
        member = odd_member(labels.shape[1])
        reports = flipped(labels, rng, 0.4, self.classes)
        is_undone = (labels[:, member] == 2) & (reports[:, member] == 3) & (rng.random(len(labels)) < 0.925)
        reports[is_undone, member] = 2
        return reports


class HidesInAParity:
    """Each report is a fair coin, but their sum modulo 2 is one member's flipped label."""

    classes = 2

    def sample(self, labels, rng):
        reports = rng.integers(0, 2, size=labels.shape)
        reports[:, 0] = (reports[:, 1:].sum(axis=1) + flipped(labels, rng)[:, odd_member(labels.shape[1])]) % 2
        return reports


class HidesInAPartialParity:
    """The same for every second report, which no attack finds without the class's ``statistic``."""

    classes = 2

    def sample(self, labels, rng):
        reports = rng.integers(0, 2, size=labels.shape)
        reports[:, 0] = (reports[:, 2::2].sum(axis=1) + flipped(labels, rng)[:, odd_member(labels.shape[1])]) % 2
        return reports


class NamesItsParity(HidesInAPartialParity):
    def statistic(self, reports):
        return reports[:, ::2].sum(axis=1) % 2


class Halves:
    """Members select within their half of the cluster. It claims epsilon 1, but with 64 members that is 1.267."""

    classes, epsilon, flip = 2, 1.0, 0.033

    def delta(self, size):
        return 1 / size**2

    def sample(self, labels, rng):
        half = labels.shape[1] // 2
        selected = np.arange(2 * half) // half * half + rng.integers(0, half, labels.shape)
        return np.take_along_axis(flipped(labels, rng, self.flip), selected, axis=1)
