"""How many members a peer probes, and what a learner can still gain by cutting peers off from their cluster.

A learner can set a peer's round clock wrong, or send it the roster late. The other members then refuse that peer's
request for a label, and the peer still answers itself: its report, if there is one, holds its own flipped label.
So a peer probes k other members, drawn uniformly and independently of the member it selected. It signs a ready record
only if all but a few reply, and it reports only if every probed member that is ready replied.

Derivation. A cluster has s members, of which h must hold an answer; d = s - h may be missing. The learner lets a peer
reach only m members, the peer itself included. f is the flip probability, K the number of classes, q = f/(K-1).

1. The probes are independent of the selected member. They let the peer report with probability g(m). This is a
   hypergeometric tail, which ignores up to d members that are not ready. So the peer reports the label of one given
   member with probability g(m)/s, and reports at all with probability a(m) = g(m) m/s.
2. The report reveals most about one of the m members if the others have another label. Its hockey-stick divergence is
   then

       x(m) = g(m)/s [1 - f - e^epsilon q - (m-1)(e^epsilon - 1) q]_+

   which is the sum over its outputs of [P(output) - e^epsilon P'(output)]_+. This is 0 once m is large enough.
3. The learner can cut off several peers. Each one that does not report is one of the d that may be missing. Before the
   (d+1)-th such failure, an expected (d+1) a/(1-a) of them report. So all of them together add at most

       X = (d+1) max over m of x(m) / (1 - a(m)).

4. The roster's own delta (``planning``) counts s requests for labels. A peer that is cut off is one request less. For
   d <= s/4 this lowers the roster's delta by more than ``RESERVE`` of 1/s^2, and if d = 0 one failure stops the round.

Only the part of X above the reserve is added to delta. This part is zero at epsilon <= 1 and a tolerated loss of .05,
where X is at most .02/s^2. Steps 1 to 3 are proved for the reports of the cut-off peers alone. Two claims are checked
numerically, not proved: step 4, and that the total delta covers these reports together with all others.
``tests/accounting/test_probes.py`` enumerates the exact distribution of all reports for many such arrangements.
"""

from __future__ import annotations

import math
from functools import lru_cache

import numpy as np
import numpy.typing as npt

FEW, MORE = 5, 7  # probes of a peer in a cluster of at most LARGE members, and in a larger one
LARGE = 190
USUAL_LOSS = 0.05  # share of members that may be missing; each further twentieth takes one more probe
RESERVE = 0.02  # share of 1/s^2; in all computed cases with X > 0, at least .046 was available
MAX_LOSS_FOR_RESERVE = 0.25
CELLS = 1024  # numbers of reachable members that are tried; in larger clusters each bounds a range of numbers

Floats = npt.NDArray[np.float64]


def number_of_probes(size: int, holding_minimum: int) -> int:
    """Returns how many other members a peer probes: 5, or 7 in clusters above 190 members, but at most ``size`` - 1.

    Args:
        size: Number of members in the roster, s.
        holding_minimum: Number of members that must get an answer. If it lets more than a twentieth of the members be
            missing, a peer sends more probes.
    """
    further = math.ceil(((size - holding_minimum) / size - USUAL_LOSS) / USUAL_LOSS - 1e-9)
    return min(size - 1, (FEW if size <= LARGE else MORE) + max(0, further))


def tolerated_silence(size: int, holding_minimum: int) -> int:
    """Returns how many probes can go unanswered: 1 + floor(probes * share of members allowed to be missing)."""
    return 1 + number_of_probes(size, holding_minimum) * (size - holding_minimum) // size


def pass_probability(size: int, holding_minimum: int, reachable: npt.ArrayLike) -> Floats:
    """Returns the probability that enough of a peer's probes are answered for the peer to report.

    The peer can reach only ``reachable`` members, itself included. This is g(m) in the module's derivation.
    """
    others = np.asarray(reachable, dtype=float) - 1
    not_ready = np.minimum(size - holding_minimum, size - 1 - others)
    probes = number_of_probes(size, holding_minimum)
    probability = np.zeros_like(others)
    for silent in range(min(tolerated_silence(size, holding_minimum), probes) + 1):
        ways = math.comb(probes, silent) * _falling(others, probes - silent) * _falling(not_ready, silent)
        probability += ways / _falling(np.float64(size - 1), probes)
    passed: Floats = np.minimum(probability, 1.0)
    return passed


def _falling(count: Floats | np.float64, factors: int) -> Floats:
    """Returns the falling factorial count (count - 1) ... with ``factors`` factors; 0 if count < factors."""
    product = np.ones_like(count, dtype=float)
    for taken in range(factors):
        product = product * np.maximum(count - taken, 0)
    return product


@lru_cache(maxsize=4096)
def cut_off_delta(
    size: int, holding_minimum: int, flip_probability: float, epsilon: float, num_classes: int = 2
) -> float:
    """Returns the delta to add to a roster's delta at ``epsilon``, because a learner can cut peers off; see the module.

    Args:
        size: Number of members in the roster, s.
        holding_minimum: Peers report only if at least this many members, h, got an answer to their label request.
        flip_probability: Probability f that a label is flipped.
        epsilon: Epsilon at which delta is evaluated, at least 0.
        num_classes: Number of classes, K.
    """
    missing = size - holding_minimum
    if missing <= 0:
        return 0.0
    other = flip_probability / (num_classes - 1)
    ratio = math.exp(min(epsilon, 700.0))
    members = np.unique(np.linspace(1, size - 1, min(size - 1, CELLS)).astype(int))
    last = np.append(members[1:] - 1, size - 1)  # end of each cell: g grows with m, and the leak of a report falls
    passes = pass_probability(size, holding_minimum, last)
    leak = np.maximum(1 - flip_probability - ratio * other - (members - 1) * (ratio - 1) * other, 0.0)
    reports = passes * last / size
    added = (missing + 1) * float(np.max(passes / size * leak / np.maximum(1 - reports, 1 / size)))
    reserve = RESERVE / size**2 if missing <= MAX_LOSS_FOR_RESERVE * size else 0.0
    return min(1.0, max(0.0, added - reserve))
