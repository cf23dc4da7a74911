"""Configuration section for private model updates."""

import typing
from typing import Annotated, Literal

from p2p_labeldp.config.fields import OneOf, Real, Section, Text, Truth, Whole

MagnitudeKind = Literal["absolute", "relative"]


class Updates(Section, frozen=True, kw_only=True):
    """Settings for the training that docs/optional/updates.md describes.

    The defaults below are those for a built-in data set. For your own table, the defaults of ``rounds``,
    ``sampling_rate``, ``learning_rate`` and ``budget`` are chosen from its numbers of rows and features.
    """

    model: Annotated[str, Text()] = "logistic_regression"
    """Model to train. Logistic regression is the only one that a configuration can name."""

    sampling_rate: Annotated[float, Real(above=0, at_most=1)] = 0.1
    """Probability that a peer takes part in a round, called q in the paper. A smaller rate needs less noise for the
    same central epsilon, but gives fewer reports to average."""

    rounds: Annotated[int, Whole(at_least=1, at_most=10**6)] = 20
    """Number of rounds, called T in the paper. On the breast cancer data, extra rounds do not help, because they
    require more noise."""

    epsilon_direction: Annotated[float, Real(at_least=1e-6, at_most=1e5)] = 4.0
    """Local epsilon that a report spends on the direction of its update. If there are few peers, set this key to about
    d/8 for a model with d parameters. The default suits the model for the breast cancer data, which has 31
    parameters."""

    epsilon_magnitude: Annotated[float, Real(at_least=1e-6, at_most=1e5)] = 2.0
    """Local epsilon that a report spends on the length of its update. The epsilon of a whole report is the sum of this
    value and ``epsilon_direction``."""

    magnitude: Annotated[MagnitudeKind, OneOf(typing.get_args(MagnitudeKind))] = "absolute"
    """How the length of an update is randomized. With ``absolute`` (the mechanism ScalarDP), the error is about the
    same for all lengths. With ``relative`` (ScalarRelDP), the error is proportional to the length."""

    max_radius: Annotated[float, Real(at_least=1e-100, at_most=1e100)] = 1.0
    """Largest Euclidean length of an update. A peer scales a longer update down to this length before it randomizes it.
    The default suits standardised features."""

    local_steps: Annotated[int, Whole(at_least=1, at_most=10_000)] = 1
    """Number of gradient steps that a peer takes on its own data to compute an update. With the default of one step,
    the update is simply the gradient."""

    local_rate: Annotated[float, Real(above=0, at_most=1e100)] = 0.1
    """Step size of a peer's own gradient steps."""

    learning_rate: Annotated[float, Real(above=0, at_most=1e100)] = 0.5
    """Step size with which the learner moves the model along the noisy average of the reports."""

    projection: Annotated[float | None, Real(above=0, at_most=1e100)] = None
    """Limit on the Euclidean length of a report (rho in the paper). The learner scales a longer report down to this
    length. The default is the largest length that a report can have, so that none is changed. A smaller value needs
    less noise, but biases the average. The command then prints a warning with the fraction of reports that were scaled
    down."""

    central_epsilon: Annotated[float, Real(above=0)] = 2.0
    """Target epsilon against anyone who sees the model of every round, but no reports. Its delta is ``updates.delta``.
    The learner's noise is computed from these two numbers. The default is close to the value that the paper uses."""

    delta: Annotated[float, Real(at_least=1e-12, below=1)] = 1e-9
    """The delta that belongs to ``central_epsilon``. The default is that of the paper."""

    sigma: Annotated[float | None, Real(at_least=0, at_most=1e100)] = None
    """Standard deviation of the noise that the learner adds to the average. By default it is computed from
    ``central_epsilon``. If you set this key, the result states the guarantee that your noise gives. It also states how
    much noise ``central_epsilon`` would have needed. A value of 0 gives no central guarantee. If you give both for a
    private release, a noise that is too small for ``central_epsilon`` is an error."""

    budget: Annotated[float | None, Real(above=0)] = None
    """Largest local epsilon that a peer spends on all its reports together. With your own table, the default budget
    pays for 1.5 × ``sampling_rate`` × ``rounds`` reports, rounded up. With a built-in data set, there is no limit by
    default. But the built-in configuration ``updates``, which ``federate`` runs if you name no data, sets a budget of
    18."""

    breach_distance: Annotated[float, Real(above=0, at_most=2)] = 0.5
    """A guess counts as a reconstruction of an update if it is within this distance of the update's true direction.
    This key affects only the value ``reconstruction`` in the JSON result, which is not a guarantee of the run."""

    round_seconds: Annotated[float | None, Real(above=0, at_most=1e6)] = None
    """Longest time that a round waits for missing peers, in seconds. The default is 60 s plus 0.3 s for each peer. Such
    a long wait does little harm, because a peer that has left delays only one round. The time must be at least twice
    ``poll_seconds``, or peers would miss rounds."""

    poll_seconds: Annotated[float | None, Real(at_least=0.001, at_most=86_400)] = None
    """Seconds that a peer waits on average before it asks the learner again for the next round. With real processes the
    default grows with the number of peers, so that their requests do not overload the learner."""

    masked: Annotated[bool, Truth()] = False
    """Whether the peers add the noise themselves and hide their updates by secure aggregation; see
    docs/optional/updates-in-depth.md#updates-under-masks. ``mechanism.tolerated_loss`` and
    ``mechanism.colluding_share`` say how many peers may be missing or malicious. This mode is off by default, because
    it runs only on the engines ``population`` and ``virtual``."""

    public_table: Annotated[str | None, Text()] = None
    """Path of a table that needs no protection. It gives the categories and scales, so that no row is held out; see
    docs/optional/updates.md#which-rows-are-protected."""
