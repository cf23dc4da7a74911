"""Mechanisms that privatise vectors.

- ``separated``: privatises direction and length of an update separately
- ``privunit``, ``privunit_gaussian``, ``privunit_infinity``: mechanisms for the direction
- ``scalar``: mechanisms for the length
- ``noisy_average``: average of a round's reports with Gaussian noise

Anyone who knows the state of the generator ``rng`` can compute the true value from an output. NumPy's PCG64 and Philox
can be reconstructed from their output, and one release shows enough of it, so they are for seeded runs only. A
deployment needs a generator that is keyed by a secret of the operating system (``keyed_stream``).
"""
