"""Mechanisms that randomize labels, and exact noise. A mechanism is a function of values and randomness without side
effects. ``kinds`` has the table of all mechanisms.

For peers, Algorithm 2 of the paper: ``randomized_response``, then ``resampling``.

For all labels at once, with the interface ``LabelMechanism`` in ``interface``:

- ``uniform_rr``: replaces each label, with some probability, by a uniform draw
- ``cluster_rr``: redraws labels from the noisy distribution of their cluster (Algorithm 1)
- ``rr_with_prior``, ``staged_rr``: randomized response among likely labels, and two ways to estimate which are likely
- ``masked_counts``, ``masked_feature_sums``: noisy sums that peers add up under masks, with ``noise_shares``
- ``no_privacy``: releases labels unchanged, as a baseline

Parts of several mechanisms:

- ``discrete_laplace``, ``rounded_gaussian``: exact noise for integers
- ``group_totals``: the number of ones in each cluster, as reports or noisy counts estimate it
- ``noise_grid``: releases real numbers with exact Gaussian noise
- ``probability_floor``, ``redraw``, ``log_odds``: distributions, channels and rare events
"""
