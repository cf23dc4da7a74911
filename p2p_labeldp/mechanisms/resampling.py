"""Resampling: every peer reports the flipped label of a member drawn uniformly from its cluster, possibly its own.

Together with randomized response this is Algorithm 2 of Esfandiari, Mirrokni, Syed, Vassilvitskii, "Label differential
privacy via clustering" (arXiv 2110.02159v1). Given the flipped labels, the outputs of a cluster are independent draws
from their histogram. So the outputs reveal no more than their own histogram.

The selected member's index is ``word * size >> 64`` for a uniform 64-bit word. Each index gets floor(2^64/size) words
or one more. In total variation, one draw is within size/2^64 of uniform, which the accounting of rosters adds to delta.
"""

from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import Words
from p2p_labeldp.mechanisms.kinds import Kind

MAX_SIZE = 1 << 32  # mate_indices multiplies 32-bit halves
INDEX_BIAS = 2.0**-64  # total variation distance from uniform, for each draw and member


def mate_index(word: int, size: int) -> int:
    """Returns the index, from 0, of the member whose flipped label is requested; it can be the peer itself.

    Args:
        word: 64 uniformly random bits that are used for nothing else.
        size: Members of the cluster, 1 to 2^32 - 1.
    """
    if not 1 <= size < MAX_SIZE:
        raise ConfigurationError(f"{size} given; it must be from 1 to 2^32 - 1", field="cluster size")
    return (word * size) >> 64


def mate_indices(words: Words, sizes: int | npt.NDArray[np.integer[Any]]) -> Words:
    """Selects members for many peers at once, with the same results as ``mate_index``.

    Args:
        words: One uniformly random uint64 for each peer, in any shape. The indices have the same shape.
        sizes: Cluster size: one for all peers, or one for each.
    """
    # NumPy has no integers of 128 bits, so each half of a word is multiplied separately.
    # All steps but two work in place, because a new array can cost more than the arithmetic.
    factors = np.asarray(sizes).astype(np.uint64)
    half_bits = np.uint64(32)
    low_products = words & np.uint64(0xFFFFFFFF)
    low_products *= factors  # below 2^64, since size < 2^32
    low_products >>= half_bits
    indices: Words = words >> half_bits
    indices *= factors
    indices += low_products
    indices >>= half_bits
    return indices


KIND = Kind(
    key="resampling",
    name="Algorithm 2",
    trusted="nobody",
    against="the learner alone",
    explanation="Each participant has one label and changes it with a small probability before it leaves their program."
    " Participants with similar features form a cluster. Each participant then forwards the changed label of one random"
    " member of the cluster, encrypted for the learner. The learner trains a model on these labels.",
    fits="no peer helps the learner; it tolerates peers that send false labels",
    by_peers=True,
    order=10,
)
