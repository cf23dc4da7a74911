"""Estimates epsilon from observed rounds, with a confidence interval, for ``measure`` and ``audit``.

umbrella    for the population engine and users' mechanisms: umbrella sampling over their random draws
flip_rate   for real peers: their flip rate, and the epsilon that follows from it
estimate    the result of both methods
tape        records and replays random draws for ``umbrella``
"""
