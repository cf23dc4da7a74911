"""K-ary randomized response: a peer keeps its label with probability 1 - f, otherwise another label replaces it.

The decision is one 64-bit word, compared as an integer. Of the 2^64 words, ``width = ceil(f 2^64 / (K - 1))`` belong to
each of the K - 1 other labels, and the remaining words keep the label. Therefore

- the actual flip probability is at least f and exceeds it by less than (K - 1)/2^64;
- all other labels are exactly equally likely;
- for K = 2 a word flips the label if ``word < ceil(f 2^64)``, as in the paper's binary mechanism.

``channel[i, j]`` = P(output j | input i) is 1 - f on the diagonal and f/(K - 1) elsewhere. Against an adversary that
sees the output, the mechanism is ln((1 - f)(K - 1)/f)-label differentially private (Warner 1965; Kairouz, Oh, Viswanath
2014).
"""

import math

import numpy as np

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import Labels, Words

WORDS = 1 << 64
MIN_CLASSES = 2
MAX_CLASSES = 256


def check_classes(num_classes: int) -> int:
    """Returns ``num_classes`` if it is 2 to 256."""
    if isinstance(num_classes, bool) or num_classes not in range(MIN_CLASSES, MAX_CLASSES + 1):
        raise ConfigurationError(
            f"{num_classes} given; it must be an integer from {MIN_CLASSES} to {MAX_CLASSES}", field="num_classes"
        )
    return int(num_classes)


def largest_flip(num_classes: int = 2) -> float:
    """Returns the flip probability (K - 1)/K, at which the output is independent of the label, for K classes.

    Above it, the true label would be the least likely output.
    """
    other_labels = check_classes(num_classes) - 1
    return other_labels / num_classes


def check_flip_probability(flip_probability: float, num_classes: int = 2) -> float:
    """Returns ``flip_probability`` as a float if it is in [0, (K - 1)/K]."""
    largest = largest_flip(num_classes)
    if isinstance(flip_probability, bool) or not 0 <= flip_probability <= largest:  # NaN compares false
        raise ConfigurationError(
            f"{flip_probability} given; it must be from 0 to {largest:.6g} with {num_classes} classes",
            field="flip_probability",
        )
    return float(flip_probability)


def flip_threshold(flip_probability: float, num_classes: int = 2) -> int:
    """Returns the threshold below which a random 64-bit integer flips the label.

    It is the smallest multiple of ``num_classes`` - 1 that is at least ``flip_probability`` * 2^64, computed exactly.
    """
    probability = check_flip_probability(flip_probability, num_classes)
    numerator, denominator = probability.as_integer_ratio()
    other_labels = num_classes - 1
    words_per_label = -(-numerator * WORDS // (denominator * other_labels))  # rounds up
    return words_per_label * other_labels


def flip(label: int, word: int, threshold: int, num_classes: int = 2) -> int:
    """Applies randomized response to one label, using the random integer ``word``.

    Args:
        label: True label, 0 to ``num_classes`` - 1.
        word: 64 uniformly random bits that are used for nothing else.
        threshold: From ``flip_threshold`` with the same ``num_classes``.

    Returns:
        ``label`` if ``word >= threshold``. The smaller values of ``word`` are split evenly among the other labels.
    """
    if not 0 <= label < num_classes:
        raise ConfigurationError(f"{label} given; it must be from 0 to {num_classes - 1}", field="label")
    if word >= threshold:
        return label
    words_per_label = threshold // (num_classes - 1)
    other_label = word // words_per_label
    return other_label + (other_label >= label)  # skips the true label, without a branch that depends on it


def flip_all(labels: Labels, words: Words, threshold: int, num_classes: int = 2) -> Labels:
    """Flips the labels of many peers at once, with the same results as ``flip``.

    Args:
        labels: True labels, of any shape and integer type. The result has the same shape and type.
        words: One uniformly random uint64 for each label.
    """
    if threshold == 0:
        return labels.copy()
    is_flipped = words < np.uint64(threshold)
    if num_classes == 2:
        return labels ^ is_flipped.astype(labels.dtype)
    words_per_label = np.uint64(threshold // (num_classes - 1))
    other_labels = (words // words_per_label).astype(np.int64)
    other_labels += other_labels >= labels  # skips the true label
    return np.where(is_flipped, other_labels, labels).astype(labels.dtype)


def local_epsilon(flip_probability: float, num_classes: int = 2) -> float:
    """Returns ln((1 - f)(K - 1)/f), the epsilon against an adversary that knows which flipped label is whose.

    Epsilon is infinite at f = 0 and zero at f = (K - 1)/K.
    """
    probability = check_flip_probability(flip_probability, num_classes)
    if probability == 0:
        return math.inf
    epsilon = math.log1p(-probability) - math.log(probability) + math.log(num_classes - 1)
    return max(0.0, epsilon)
