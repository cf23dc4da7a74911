"""Computes the rows of a comparison.

- ``methods``: the rows that are no mechanism of ``run``, which are DP-SGD and the best constant
- ``trials``, ``one_trial``: run the mechanisms; ``flip_likelihood`` has a strong fit for randomized response
- ``summary``: fills the rows of one epsilon from its trials
- ``difference``: bounds resampling's lead over randomized response
"""
