"""Mechanisms that privatise vectors.

- ``separated``: privatises direction and length of an update separately
- ``privunit``, ``privunit_gaussian``, ``privunit_infinity``, ``projunit``: mechanisms for the direction
- ``scalar``: mechanisms for the length
- ``noisy_average``: average of a round's reports with Gaussian noise
- ``report_sum``: samples the sum of many reports, for simulations of large models
"""
