"""Configuration section for private model updates."""

from __future__ import annotations

import typing
from typing import Annotated, Literal, TypeAlias

from p2p_labeldp.config.fields import OneOf, Real, Section, Text, Truth, Whole

MagnitudeKind: TypeAlias = Literal["absolute", "relative"]


class Updates(Section, frozen=True, kw_only=True):
    """Settings for rounds of private updates.

    N is the number of peers in the data. Each peer decides at random in each round whether it takes part.

    The defaults below are those for a built-in data set. For a user's table, ``rounds``, ``sampling_rate``,
    ``learning_rate`` and ``budget`` are chosen from its numbers of rows and features, unless they are given.
    """

    model: Annotated[str, Text()] = "logistic_regression"
    """Model to train. Default ``logistic_regression``, the only one that a configuration can name."""

    sampling_rate: Annotated[float, Real(above=0, at_most=1)] = 0.1
    """q, the probability that a peer takes part in a round, above 0 and at most 1. Default 0.1. Smaller rates need less
    noise for the same central guarantee, but fewer peers take part."""

    rounds: Annotated[int, Whole(at_least=1, at_most=10**6)] = 20
    """T, the number of rounds, at least 1. Default 20: on the default data, more rounds cost more noise than they
    gain."""

    epsilon_direction: Annotated[float, Real(at_least=1e-6, at_most=1e5)] = 4.0
    """Epsilon of a report's direction, 1e-6 to 1e5. Default 4, for the 31 parameters of the default data. Models with
    d parameters need about d/8 to learn well from few peers."""

    epsilon_magnitude: Annotated[float, Real(at_least=1e-6, at_most=1e5)] = 2.0
    """Epsilon of a report's norm, 1e-6 to 1e5. Default 2."""

    magnitude: Annotated[MagnitudeKind, OneOf(typing.get_args(MagnitudeKind))] = "absolute"
    """``absolute``: ScalarDP. ``relative``: ScalarRelDP, whose error is proportional to the norm. Default
    ``absolute``."""

    max_radius: Annotated[float, Real(at_least=1e-100, at_most=1e100)] = 1.0
    """Largest norm of an update, 1e-100 to 1e100. Longer updates are clipped. Default 1, for standardised features."""

    local_steps: Annotated[int, Whole(at_least=1, at_most=10_000)] = 1
    """Number of gradient steps that a peer takes on its own rows, at least 1. Default 1: the update is the gradient."""

    local_rate: Annotated[float, Real(above=0, at_most=1e100)] = 0.1
    """Step size of a peer's local gradient steps, above 0. It has no effect with a single step. Default 0.1."""

    learning_rate: Annotated[float, Real(above=0, at_most=1e100)] = 0.5
    """Step size of the learner along the noisy average, above 0. Default 0.5."""

    projection: Annotated[float | None, Real(above=0, at_most=1e100)] = None
    """rho, the norm to which the learner shrinks longer reports, above 0. Default: the largest norm that the mechanism
    can output, so that none is shrunk. A smaller value biases the average, and the command prints a warning with the
    share of shrunk reports."""

    central_epsilon: Annotated[float, Real(above=0)] = 2.0
    """Target of the central guarantee at ``delta``, above 0. It determines the noise. Default 2, about the paper's
    value."""

    delta: Annotated[float, Real(at_least=1e-12, below=1)] = 1e-9
    """Delta of the central guarantee, from 1e-12 and below 1. Default 1e-9, as in the paper."""

    sigma: Annotated[float | None, Real(at_least=0, at_most=1e100)] = None
    """Standard deviation of the noise on the average. It replaces the noise that the target needs, and the result then
    states the guarantees of both noise levels. 0 gives no privacy. Default: the noise for the target."""

    budget: Annotated[float | None, Real(above=0)] = None
    """Largest total local epsilon of a peer, above 0. When it is spent, the peer sends zeros, in messages that look the
    same. Default: no limit."""

    breach_distance: Annotated[float, Real(above=0, at_most=2)] = 0.5
    """Distance from the direction of a peer's update up to which a guess counts as a reconstruction, above 0 and at
    most 2. Default 0.5, an angle of 29 degrees. It affects only the value ``reconstruction`` of the JSON result, which
    is no guarantee of the run."""

    round_seconds: Annotated[float | None, Real(above=0, at_most=1e6)] = None
    """Longest time that a round waits for missing peers, in seconds, above 0. Default: chosen from the number of
    peers."""

    poll_seconds: Annotated[float | None, Real(at_least=0.001, at_most=86_400)] = None
    """Time between two requests of a peer for the next round, in seconds. Default: chosen from the number of peers."""

    masked: Annotated[bool, Truth()] = False
    """Whether peers add the noise themselves and sum under masks, so that the central guarantee holds against the
    learner too. Single updates are then not randomized. ``mechanism.tolerated_loss`` and ``mechanism.colluding_share``
    apply. Default false, because peer processes cannot run this."""

    public_table: Annotated[str | None, Text()] = None
    """Path of a table that needs no protection, with the columns of ``data.csv`` and their labels. Classes, categories,
    scales and the accuracy are then taken from it, and no row is held out. Default: held-out rows serve for this."""
