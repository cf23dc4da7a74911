"""Exact distributions of flipped and reported labels.

T is the number of reports with label 1. A and B, in code ``zero`` and ``one``, are its distributions if the victim's
*flipped* label is 0 and 1. P0 and P1 are those if its *true* label is 0 and 1 (see ``cluster``).

- ``binomial``: binomial probabilities; ``hockey_stick``: the delta between two distributions, and its inverse
- ``flipped_ones``: the number of ones after flipping; ``reported_ones``: the distribution of T
- ``exact_loss``: the privacy of one cluster; ``branch_and_bound`` finds its worst labels if there are too many cases
- ``fair_bits``: a closed-form bound on delta, for where the exact value takes too long
- ``lower_tail``: the lower tail of T, for any number of members
- ``roster_blocks``: decides for many rosters at once whether they meet their targets. It sums the deltas of
  ``block_divergences`` over the numbers of reports in ``pool_reports``
- ``worst_pools``: the delta of one such roster with an agreed pool, at many epsilons; ``open_pools``: without one
- ``bit_draws``: tables for the bounds with more than two classes
"""
