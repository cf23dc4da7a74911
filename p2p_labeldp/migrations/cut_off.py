"""How many members a peer probes, and what a learner can still gain by cutting peers off from their cluster.

A learner can set a peer's round clock wrong, or send it the roster late. The other members then refuse that peer's
request for a label, and the peer still answers itself: its report, if there is one, holds its own flipped label.
So a peer probes other members, and its calls do not show which of them is the label request.

A cluster has s members, of which h must hold an answer; d = s - h may be missing. Let k be ``number_of_probes``, but at
most s - 2, and t be ``tolerated_silence``. The peer selects one of all s members. If it selects itself, it sends a
dummy request to a uniformly chosen other member instead, the *stand-in*. It probes a uniform set of k of the remaining
s - 2 members. It reports only if the selected member answered and is ready, no silent member is ready, and at most t
probed members are silent or not ready.

Derivation. The learner lets a peer reach only m ready members, the peer itself included. Of the others, u = min(d, s-m)
are not ready. f is the flip probability, K the number of classes, q = f/(K-1).

1. Let G(a, b) be the probability that the k probes all go to a + b given members, and at most t to the b. The peer
   reports the label of a given other one of the m members with probability

       o = G(m-2, u) / s.

   If it selects itself, the stand-in is one of the m - 1 others, or one of the u, or silent and ready. So the peer
   reports its own label with probability

       w = [(m-1) G(m-2, u) + u G(m-1, u-1)] / ((s-1) s).

   A peer of version 0.1.0 draws its probes from all s - 1 others, whichever member it selects. For such a peer
   o = w = ``pass_probability`` / s. Both kinds of peers can be in one round, so each m counts with the larger x below.
2. The report reveals most about one of the m members if the others have another label. Let y be the probability that
   it has this member's flipped label, and z that it has another one's: (y, z) is (w, (m-1) o) for the peer itself, and
   (o, (m-2) o + w) for another member. The report's hockey-stick divergence is then

       x(m) = [y (1 - f - e^epsilon q) - z (e^epsilon - 1) q]_+

   which is the sum over its outputs of [P(output) - e^epsilon P'(output)]_+. This is 0 once m is large enough.
3. The learner can cut off several peers. Each one reaches at most m + d members, and is ready and holds an answer with
   probability at most a(m). Otherwise it is one of the d that may be missing. The (d+1)-th such failure stops the
   round, and is expected after (d+1)/(1-a) peers. So all of them together add at most

       X = (d+1) max over m of x(m) / (1 - a(m)).

4. The roster's own delta (``planning``) counts s requests for labels. A peer that is cut off is one request less. For
   d <= s/4 this lowers the delta of missing members by more than ``RESERVE`` of 1/s^2, and if d = 0 one failure stops
   the round.

The delta of missing members is raised by the part of X above the reserve, that of late members by all of X. At
epsilon <= 1 and a tolerated loss of 0.05, X is at most 0.02/s^2.

Steps 1 to 3 are proved for the reports of the cut-off peers alone.
Three claims are checked numerically, not proved: that a smaller u gains nothing, step 4, and that the
total delta covers these reports together with all others. ``tests/accounting/test_probes.py`` enumerates the draws, and
the exact distribution of all reports for many such arrangements.
"""

import math
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.mechanisms.log_odds import factor_of

FEW, MORE = 5, 7  # probes of a peer in a cluster of at most LARGE members, and in a larger one
LARGE = 190
USUAL_LOSS = 0.05  # share of members that may be missing; each further twentieth takes one more probe
RESERVE = 0.02  # share of 1/s^2; in all computed cases with X > 0, at least 0.046 was available
MAX_LOSS_FOR_RESERVE = 0.25
CELLS = 1024  # numbers of reachable members that are tried; in larger clusters each bounds a range of numbers


def number_of_probes(size: int, holding_minimum: int) -> int:
    """Returns how many other members a peer probes: 5, or 7 in clusters above 190 members, but at most ``size`` - 1.

    If ``holding_minimum`` lets more than a twentieth of the members be missing, a peer sends more probes.
    """
    further = math.ceil(((size - holding_minimum) / size - USUAL_LOSS) / USUAL_LOSS - 1e-9)
    return min(size - 1, (FEW if size <= LARGE else MORE) + max(0, further))


def tolerated_silence(size: int, holding_minimum: int) -> int:
    """Returns how many probes can go unanswered: 1 + floor(probes * share of members allowed to be missing)."""
    return 1 + number_of_probes(size, holding_minimum) * (size - holding_minimum) // size


def pass_probability(size: int, holding_minimum: int, reachable: npt.ArrayLike) -> Floats:
    """Returns the probability that a peer's probes let it report, if it draws them from all other members.

    The peer can reach only ``reachable`` members, itself included. Peers of version 0.1.0 draw in this way.
    """
    others = np.asarray(reachable, dtype=float) - 1
    not_ready = np.minimum(size - holding_minimum, size - 1 - others)
    probes, silence = number_of_probes(size, holding_minimum), tolerated_silence(size, holding_minimum)
    return _passes(probes, silence, size - 1, others, not_ready)


def _passes(probes: int, silence: int, drawn_from: int, replying: Floats, silent: Floats) -> Floats:
    """Returns the probability that all probes go to ``replying`` or ``silent`` members, and at most t to the latter."""
    probability = np.zeros_like(replying)
    for failed in range(min(silence, probes) + 1):
        ways = math.comb(probes, failed) * _falling(replying, probes - failed) * _falling(silent, failed)
        probability += ways / _falling(np.float64(drawn_from), probes)
    passed: Floats = np.minimum(probability, 1.0)
    return passed


def _falling(count: Floats | np.float64, factors: int) -> Floats:
    """Returns the falling factorial count (count - 1) ... with ``factors`` factors; 0 if count < factors."""
    product = np.ones_like(count, dtype=float)
    for taken in range(factors):
        product = product * np.maximum(count - taken, 0)
    return product


def _draw(size: int, holding_minimum: int) -> tuple[int, int]:
    """Returns k and t of the derivation."""
    return min(number_of_probes(size, holding_minimum), size - 2), tolerated_silence(size, holding_minimum)


def _label_weights(size: int, holding_minimum: int, reachable: Floats) -> tuple[Floats, Floats]:
    """Returns (w, o) of step 1: the probability of reporting the own label, and that of a given other member."""
    draw, not_ready = _draw(size, holding_minimum), np.minimum(size - holding_minimum, size - reachable)
    first_replies = (reachable > 1) * _passes(*draw, size - 2, reachable - 2, not_ready)
    first_not_ready = _passes(*draw, size - 2, reachable - 1, not_ready - 1)
    own = ((reachable - 1) * first_replies + not_ready * first_not_ready) / (size - 1)
    return own / size, first_replies / size


@dataclass(frozen=True, slots=True, eq=False)
class _Cells:
    """Terms of the derivation that do not depend on the flip probability. Each entry covers a range of m.

    Args:
        reports: Upper bound on y and lower bound on z/y, for a peer of version 0.1.0, the own label and another one.
        holds: Upper bound on a(m).
        earlier_holds: a(m) of version 0.1.0, which counted every peer without a report as missing.
    """

    reports: tuple[tuple[Floats, Floats], ...]
    holds: Floats
    earlier_holds: Floats


@lru_cache(maxsize=512)  # a search asks about many flip probabilities of each roster
def _cells(size: int, holding_minimum: int) -> _Cells:
    first = np.unique(np.linspace(1, size - 1, min(size - 1, CELLS)).astype(int)).astype(float)
    last = np.append(first[1:] - 1, size - 1)  # w, o and a grow with m
    passes = pass_probability(size, holding_minimum, last)
    own, other = _label_weights(size, holding_minimum, last)
    least_other = _label_weights(size, holding_minimum, first)[1]
    missing = size - holding_minimum
    least_own = (np.minimum(first + missing, size) - 1) / (size - 1)  # w/o is no less, as G(m-1, u-1) >= G(m-2, u)
    reports = (
        (passes / size, first - 1),
        (own, (first - 1) * least_other / np.maximum(own, 1e-300)),
        (other, np.maximum(first - 2, 0) + least_own),
    )
    reached = np.minimum(last + missing, size)
    # Probes pass at least as often if they can also go to a selected member that answers.
    holds = reached / size * _passes(*_draw(size, holding_minimum), size - 1, reached - 1, size - reached)
    return _Cells(reports, holds, passes * last / size)


@lru_cache(maxsize=4096)
def cut_off_delta(
    size: int,
    holding_minimum: int,
    flip_probability: float,
    epsilon: float,
    num_classes: int = 2,
    *,
    case: Case = Case.MISSING,
) -> float:
    """Returns what a learner that cuts peers off adds to the delta of ``case``; see the module."""
    missing = size - holding_minimum
    if missing <= 0:
        return 0.0
    other = flip_probability / (num_classes - 1)
    ratio = factor_of(epsilon)
    cells = _cells(size, holding_minimum)
    reports, holds = (cells.reports[:1], cells.earlier_holds) if case is Case.EARLIER else (cells.reports, cells.holds)
    alone, hidden = 1 - flip_probability - ratio * other, (ratio - 1) * other
    with np.errstate(over="ignore"):  # at a huge epsilon; the leak is then 0
        leak = np.max([weight * np.maximum(alone - others * hidden, 0.0) for weight, others in reports], axis=0)
    added = (missing + 1) * float(np.max(leak / np.maximum(1 - holds, 1 / size)))
    reserve = RESERVE / size**2 if case is not Case.LATE and missing <= MAX_LOSS_FOR_RESERVE * size else 0.0
    return min(1.0, max(0.0, added - reserve))
