"""The model and the result of a run of private updates, in a form that may be shared.

Everything here follows from the released model, the public parameters and the public rows. So there is no baseline from
protected rows, and nothing that only the learner may know: no size of a cohort, no number of reports of a peer, and no
duration. The local guarantee is the limit that holds for every peer, not the value that some peer reached.
"""

import hashlib
import math
from dataclasses import asdict, dataclass
from functools import partial
from typing import Literal

import msgspec
import numpy as np

from p2p_labeldp.config import Config, Updates, config_hash
from p2p_labeldp.data.user_tables.findings import advice_to_keep
from p2p_labeldp.learning.calibration import Calibration
from p2p_labeldp.learning.label_sums import LabelSums
from p2p_labeldp.optional.updates import advice, guarantees
from p2p_labeldp.optional.updates.accounting.epsilon import PeerLedger, PlannedRounds, side_by_side
from p2p_labeldp.optional.updates.engines.interface import FederationTerms, TrainedModel, standardised
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.public_rows import PublicRows, Source
from p2p_labeldp.optional.updates.result import Central
from p2p_labeldp.results import held_out_counts, json_text
from p2p_labeldp.results.risk_figures import figures_of
from p2p_labeldp.results.saved_model import UPDATES_VERSION, SavedModel
from p2p_labeldp.results.statement import Engine
from p2p_labeldp.results.verdict import Usefulness, Verdict, rows_to_be_sure, verdict_of
from p2p_labeldp.results.versions import versions
from p2p_labeldp.user_io.brief_repr import brief_repr

CENTRAL_ADVERSARY = "anyone who sees the models but does not know which peers took part"
LOCAL_ADVERSARY = "the learner, which sees each report and its sender"


class LocalLimit(msgspec.Struct, frozen=True, kw_only=True):
    """Guarantee against the learner that holds for every peer, at delta 0, however often it was sampled."""

    epsilon: float
    """Largest total epsilon of a peer in this run."""
    epsilon_report: float
    """Epsilon of one report, for direction and length."""
    reports: int
    """Largest number of reports that the rounds and the budget allow."""
    budget: float | None
    """Largest total epsilon that a peer allows; null means no limit."""

    @classmethod
    def of(cls, epsilon_report: float, *, rounds: int, budget: float | None) -> LocalLimit:
        """Returns the limit for so many rounds with at most one report each."""
        affordable = PeerLedger(epsilon=epsilon_report, budget=budget).affordable
        reports = rounds if affordable is None else min(rounds, affordable)
        return cls(epsilon=reports * epsilon_report, epsilon_report=epsilon_report, reports=reports, budget=budget)


class SharedResult(msgspec.Struct, frozen=True, kw_only=True):
    """Content of ``result.json`` for private updates. In JSON, infinity is the string ``"inf"``.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import federate
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> settings = {"updates.rounds": 5, "updates.central_epsilon": 2}
        >>> result = federate(X[100:], y[100:], public=(X[:100], y[:100]), settings=settings).result
        >>> result.rounds, round(result.central.epsilon, 1)
        (5, 2.0)
    """

    pipeline: Literal["updates"]
    """Tells this result from that of a round of labels."""
    engine: Engine
    """How the rounds were run."""
    peers: int
    """Number of peers that could take part."""
    model: str
    """Name of the model."""
    dimension: int
    """Number of parameters."""
    rounds: int
    """Number of finished rounds."""
    complete: bool
    """Whether all rounds finished. The guarantees are those of all planned rounds in any case."""
    central: Central
    """Guarantee against anyone who sees the models but does not know which peers took part."""
    local: LocalLimit
    """Guarantee against the learner."""
    source: Source
    """Origin of the unprotected rows."""
    unprotected: int
    """Number of unprotected rows."""
    accuracy: float | None
    """Share of the unprotected rows whose label the model predicts; null if they have no labels."""
    verdict: Verdict | None
    """Whether the model is of use, by the unprotected rows; null if they have no labels."""
    notes: list[str]
    """How the columns of the unprotected rows were read."""
    parameters_digest: str
    """SHA-256 of the trained model's doubles. The same seed gives the same digest on every engine."""
    config_hash: str
    """SHA-256 of the configuration."""
    seed: int | None
    """Seed of all random choices. Anyone who knows it can compute every update, so only null protects the rows."""
    versions: dict[str, str]
    """Versions of the software."""
    plain_notes: dict[str, str] | None = None
    """The words of the report page for each of the ``notes`` that names an option; not in earlier results."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Finished:
    """A finished run: its ``result``, its ``model``, and the ``config`` and public ``parameters`` that it used."""

    result: SharedResult
    model: SavedModel
    config: Config
    parameters: FederationTerms

    def __repr__(self) -> str:
        return brief_repr(self)


def finished(
    config: Config,
    public: PublicRows,
    parameters: FederationTerms,
    model: TrainedModel,
    *,
    engine: Engine,
    seed: int | None,
) -> Finished:
    """Tests a trained model on the public rows, and computes its guarantees. It takes no protected row."""
    chosen = config.updates
    model_parameters = np.array(model.parameters)
    planned = PlannedRounds(
        population=parameters.population,
        sampling_rate=parameters.sampling_rate,
        rounds=parameters.rounds,
        projection=parameters.projection,
    )
    noise = side_by_side(planned, epsilon=chosen.central_epsilon, delta=chosen.delta, sigma=parameters.sigma)
    saved = _make_saved_model(model_parameters, public, parameters)
    verdict = _judge_on_public_rows(saved, public, parameters, chosen) if public.labels else None
    result = SharedResult(
        pipeline="updates",
        engine=engine,
        peers=parameters.population,
        model=parameters.model,
        dimension=len(model_parameters),
        rounds=len(model.cohorts),
        complete=model.complete,
        central=guarantees.central(planned, noise, chosen=chosen),
        local=LocalLimit.of(
            parameters.epsilon_direction + parameters.epsilon_magnitude, rounds=parameters.rounds, budget=chosen.budget
        ),
        source=public.source,
        unprotected=len(public.features),
        accuracy=None if verdict is None else verdict.accuracy,
        verdict=verdict,
        notes=list(public.notes),
        plain_notes=public.plain_notes,
        parameters_digest=hashlib.sha256(model_parameters.astype("<f8").tobytes()).hexdigest(),
        config_hash=config_hash(config),
        seed=seed,
        versions=versions(),
    )
    return Finished(result=result, model=saved, config=config, parameters=parameters)


def to_json(result: SharedResult, *, indent: int | None = None) -> str:
    """Returns the result as JSON, by default on one line."""
    return json_text.dumps(msgspec.to_builtins(result), indent=indent)


def _make_saved_model(model_parameters: Vector, public: PublicRows, parameters: FederationTerms) -> SavedModel:
    """Returns the model as arrays. With two classes, its scores are turned into risks by the public rows.

    That is needed because clipped gradients and few steps give scores that rank well but are not probabilities.
    """
    weights = model_parameters.reshape(-1, len(parameters.shift) + 1)
    classes = len(parameters.classes)
    if classes == 2:
        weights = np.vstack([0 * weights, weights])
    arrays = {
        "version": UPDATES_VERSION,
        "kind": "linear",
        "present": np.arange(classes),
        "weights": weights[:, :-1],
        "intercept": weights[:, -1],
        "mean": parameters.shift,
        "scale": parameters.scale,
        "longest": np.sqrt(len(parameters.shift)),
    }
    if classes == 2 and len(set(public.labels)) == 2:
        scores = standardised(public.features, parameters) @ weights[1, :-1] + weights[1, -1]
        sums = LabelSums.of_reports(np.arange(len(scores)), np.array(public.labels), 0.0)
        arrays |= {f"risk_{name}": value for name, value in asdict(Calibration.of(scores, sums)).items()}
    return SavedModel(reading=public.reading, arrays={name: np.asarray(value) for name, value in arrays.items()})


def _judge_on_public_rows(
    model: SavedModel, public: PublicRows, parameters: FederationTerms, chosen: Updates
) -> Verdict:
    labels = np.array(public.labels)
    scores = model.scores(np.array(public.features))
    label_space = public.reading.label_space
    count = partial(held_out_counts.count, model.predicted(scores), labels, classes=len(label_space), epsilon=math.inf)
    risk = None
    calibration = model.calibration
    if calibration is None:
        counts = count()
    else:  # it was fitted to these rows, so they cannot test it
        calibration = calibration.naming_the_event(parameters.classes)
        counts = count(scores=scores[:, calibration.case], case=calibration.case)
        case = parameters.classes[calibration.case]
        risk = figures_of(counts, case=case, threshold=calibration.threshold, calibrated=False)
    verdict = verdict_of(counts, label_space=label_space, flip=0, risk=risk, source=public.source)
    if verdict.usefulness is Usefulness.USEFUL:
        remedies = []
    elif (rows := rows_to_be_sure(verdict)) is not None:
        remedies = [f"the AUC may be good enough already; about {rows:,} unprotected rows would show whether it is"]
    else:
        remedies = [*advice_to_keep(public.columns_to_keep), *advice.for_a_useful_model(public, parameters, chosen)]
    return verdict.advising(remedies)
