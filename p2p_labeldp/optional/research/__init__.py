"""Mechanisms, neural networks and bounds from the literature, which ``simulations/`` uses to reproduce its results.

The tests also use them as reference implementations. No command depends on this folder.

    projunit.py         privatises a direction after projecting it to fewer dimensions
    report_sum.py       samples the sum of many reports, for simulations of large models
    networks.py         the convolutional networks of these simulations, with JAX
    projected_sgd.py    private training in one pass over bounded features, for amplification by iteration
    bounds.py           published bounds, approximations, and slow calculations that check the fast ones
    label_formulas.py   output distributions of the mechanisms for labels
    methods.py          further figures of private updates, accounting and audits
"""
