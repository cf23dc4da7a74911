"""Result of a run: accuracy, and the central and local guarantees.

Scripts use the names of the fields. In JSON, infinity is the string ``"inf"``.
"""

import msgspec

from p2p_labeldp.results import json_text


class Accuracy(msgspec.Struct, frozen=True, kw_only=True):
    """Share of held-out rows whose label a model predicts."""

    private: float
    """Accuracy of the model that the rounds trained."""
    non_private: float
    """Accuracy after these rounds with clipped updates and no noise. The difference is what privacy costs."""
    majority: float
    """Accuracy of always predicting the most frequent class of the held-out rows."""
    held_out: int
    """Number of held-out rows."""


class Central(msgspec.Struct, frozen=True, kw_only=True):
    """Guarantee against an adversary that sees the models but not who took part. ``epsilon`` compares a run with one
    in which a peer sends no report."""

    epsilon: float
    """Upper bound on epsilon at ``delta``; infinite without noise."""
    delta: float
    """Delta for which ``epsilon`` holds."""
    method: str
    """Accountant that found the bound."""
    sigma: float
    """Standard deviation of the noise on each coordinate of the average."""
    noise_multiplier: float
    """Standard deviation of the noise on the sum, divided by the clipping norm: sigma q N / rho."""
    target_epsilon: float
    """Target for epsilon."""
    honest_sigma: float
    """Standard deviation that the target requires."""
    reduced: bool
    """Whether less noise was added than the target requires. If so, ``epsilon`` holds but misses the target."""
    epsilon_changed_row: float | None = None
    """Upper bound on epsilon at ``delta`` if a peer's row is changed instead; null with masks or before 0.4.0."""


class Local(msgspec.Struct, frozen=True, kw_only=True):
    """Guarantee against the learner, which sees whose report is whose, for the peer that reported most often."""

    epsilon: float
    """Total epsilon of the peer that reported most often."""
    epsilon_report: float
    """Epsilon of one report, for direction and length."""
    participations: int
    """Largest number of reports of one peer."""
    participations_mean: float
    """Mean number of reports of all peers."""
    budget: float | None
    """Largest total epsilon that a peer allows; null means no limit."""


class Reconstruction(msgspec.Struct, frozen=True, kw_only=True):
    """Bound on guessing a uniformly distributed direction from as many reports as the most frequent peer sent.

    It is not a guarantee of the run. Updates of real data point in few directions, and can be guessed far more often.
    """

    breach_distance: float
    """Largest distance of a successful guess."""
    success: float
    """Upper bound on the probability of success, for a uniform prior."""
    prior: float
    """Probability of success before any report."""
    epsilon_report: float
    """Epsilon of one report."""
    participations: int
    """Number of reports."""
    note: str = "no guarantee of this run: it assumes uniform directions, which real updates do not have"
    """Warning for readers of the JSON."""


class Masks(msgspec.Struct, frozen=True, kw_only=True):
    """Guarantees of masked updates against a learner that colludes with peers. The central guarantee holds with up to
    ``colluders`` such peers."""

    colluders: int
    """Number of peers that may be malicious and help the learner."""
    minimum: int
    """Smallest number of peers in a sum."""
    share_variance: int
    """Variance of a peer's noise, for updates of norm 1024."""
    epsilon_with_all: float
    """Epsilon, at the same delta, if more than ``colluders`` peers collude. It relies on a peer's own noise only."""


class FederatedResult(msgspec.Struct, frozen=True, kw_only=True):
    """Result of one run."""

    engine: str
    """Engine that ran the rounds."""
    peers: int
    """Number of peers."""
    model: str
    """Name of the model."""
    dimension: int
    """Number of parameters."""
    rounds: int
    """Number of finished rounds."""
    cohorts: list[int]
    """Number of updates in each round. Only the learner may know it."""
    projection: float
    """rho, the norm to which reports are clipped."""
    shrunk_share: float
    """Worst-case probability that a report is clipped to the norm ``projection``."""
    accuracy: Accuracy
    """Accuracy of the models."""
    central: Central
    """Central guarantee."""
    local: Local | None
    """Local guarantee; null under masks, where the learner sees no single update."""
    reconstruction: Reconstruction | None
    """Bound for uniform directions, which is not a guarantee of this run; null under masks."""
    parameters_digest: str
    """SHA-256 of the trained model's doubles. The same seed gives the same digest on every engine."""
    seconds: float
    """Duration of the rounds: real time, except on the virtual engine."""
    messages: int | None
    """Number of sent messages; null for an engine without messages."""
    bytes: int | None
    """Bytes sent over a network; null for an engine without a network."""
    config_hash: str
    """SHA-256 of the configuration."""
    seed: int
    """Seed of all random choices. Anyone who knows it can compute every update."""
    complete: bool = True
    """Whether all rounds finished."""
    masks: Masks | None = None
    """Guarantees against colluding peers. Set only with ``updates.masked``, and otherwise left out of the JSON."""
    clock: str | None = None
    """``simulated`` or ``real`` on the engine ``processes``, and otherwise left out of the JSON."""


def to_json(result: FederatedResult) -> str:
    """Returns the result as one line of JSON."""
    fields = msgspec.to_builtins(result)
    for name in ("masks", "clock"):
        if fields[name] is None:
            del fields[name]
    return json_text.dumps(fields)
