"""Concludes a local run, a real round or a study: trains and tests the model, and builds the ``Result``.

**A new figure of the result goes here.** Add its field to ``Result``, and compute it in ``conclude``. If only the
source of a round can know it, add it to ``OriginFields`` instead. The type checker then names each source that must
give it. ``CONTRIBUTING.md`` has the whole recipe.
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, TypedDict

import msgspec

from p2p_labeldp.config import Config, config_hash
from p2p_labeldp.data import far_values, user_tables
from p2p_labeldp.data.column_roles import ColumnRoles
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading
from p2p_labeldp.events import Accepted, Ended, Event
from p2p_labeldp.experiment import judging, shares, training
from p2p_labeldp.experiment.guarantees import Guarantees
from p2p_labeldp.experiment.judging import Judgement
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.run_round import RoundResult
from p2p_labeldp.learning import convergence
from p2p_labeldp.mechanisms import kinds, masked_counts
from p2p_labeldp.results import adversaries, feature_odds, gossip_spread, separation
from p2p_labeldp.results.result import Accuracy, NoisyReports, Result
from p2p_labeldp.results.turnout import Turnout
from p2p_labeldp.results.versions import versions

_Stopwatch = Callable[[], dict[str, float]]
_MIXING = (kinds.RESAMPLING, masked_counts.KIND.key)  # their output depends only on each cluster's classes
_WITHOUT_ROWS = Judgement(Accuracy(private=None, non_private=None, majority=None), None)


class TrainingPlan(NamedTuple):
    """What the learner knew before the round. A study has nothing ``prepared``, so no held-out rows and no gossip.

    ``untested`` is a reason not to read the held-out labels.
    """

    config: Config
    label_space: LabelSpace
    prepared: PreparedRun | None
    is_deployed: bool
    reading: TableReading | None
    untested: str = ""


class OriginFields(TypedDict):
    """The fields of ``Result`` that only the source of a round knows."""

    peers: int
    seed: int | None
    clock: str | None
    notes: list[str]
    plain_notes: dict[str, str] | None
    complete: bool
    turnout: Turnout | None
    open_to_all: bool | None
    question: str
    columns: ColumnRoles | None


def conclude(
    plan: TrainingPlan, played: RoundResult, guarantees: Guarantees, origin: OriginFields, seconds: _Stopwatch
) -> tuple[Result, Any]:
    """Returns the result of a round, and its model.

    It asks for the ``seconds`` before it adds noise to the held-out counts, whose time would hint at that noise.
    """
    config, label_space, prepared, is_deployed, reading, _ = plan
    noisy = played.noisy
    with convergence.watched() as fits:
        model = training.fit(prepared, noisy) if prepared else training.fit_study(config.learner, label_space, noisy)
    with convergence.watched() as baseline_fits:
        exact = training.accuracy_of(prepared, model) if prepared and origin["seed"] is not None else None
    mechanism = prepared.mechanism if prepared else None
    learner = training.describe_training(model, config.learner.model, noisy, mechanism, converged=fits.converged)
    if learner is not None and exact is not None and exact.non_private is not None:
        learner = msgspec.structs.replace(learner, baseline_converged=baseline_fits.converged)
    counts = shares.counts_of(config, played, guarantees, num_classes=len(label_space), prepared=prepared)
    columns = reading.columns if reading else feature_odds.plain_columns(noisy.names, noisy.features.shape[1])
    effects = (
        feature_odds.of_two_classes(noisy, counts, label_space.classes, columns) if len(label_space) == 2 else None
    )
    class_shares = shares.of_round(
        counts,
        noisy,
        guarantees,
        classes=label_space.classes,
        reading=reading,
        prepared=prepared,
        is_deployed=is_deployed,
    )
    last_report = _last_time(played, Accepted)
    times = seconds()
    accuracy, verdict = _judge(plan, model, noisy, guarantees, seed=origin["seed"])
    far = _far_values(noisy)
    if far:
        origin = origin.copy()
        origin["notes"] = [*origin["notes"], far_values.note(far)]
    result = Result(
        **origin,
        **guarantees,
        **class_shares,
        seconds=times,
        round_seconds=last_report,
        end_seconds=_last_time(played, Ended) if last_report is None and not plan.is_deployed else None,
        outcomes=played.outcomes,
        messages=played.messages,
        bytes=played.bytes,
        peer_processes=played.peer_processes,
        conditions=played.conditions,
        reports=noisy.reports() if config.output.reports and not is_deployed else None,
        accuracy=exact or accuracy,
        learner=learner,
        verdict=verdict,
        separation=_separation(plan, noisy, columns),
        effects=effects,
        far_values=far,
        gossip=_gossip(prepared, played, is_deployed=is_deployed) if prepared else None,
        unverified=prepared is not None and not prepared.split.verified,
        mechanism=adversaries.mechanism_code(config.mechanism.kind, config.exchange.kind),
        config_hash=config_hash(config),
        versions=versions(),
    )
    return result, model


def _far_values(noisy: NoisyReports) -> dict[str, int]:
    counts = far_values.bounds_of(noisy.features).are_far(noisy.features).sum(axis=0).tolist()
    return {noisy.names[place] if noisy.names else f"x{place}": count for place, count in enumerate(counts) if count}


def _separation(plan: TrainingPlan, noisy: NoisyReports, columns: Sequence[ColumnReading]) -> dict[str, float]:
    """Measures the people who have reported, because a real learner's own rows can be invented."""
    prepared = plan.prepared
    if prepared is not None and (prepared.kind.key not in _MIXING or prepared.split.name != user_tables.NAME):
        return {}
    return separation.of_columns(noisy.features, noisy.clusters, columns)


def _judge(
    plan: TrainingPlan, model: Any, noisy: NoisyReports, guarantees: Guarantees, *, seed: int | None
) -> Judgement:
    if plan.prepared is None:
        return _WITHOUT_ROWS
    if plan.untested:
        return judging.untested(plan.prepared, plan.untested)
    stated_flips = {cluster.id: cluster.flip_probability or 0.0 for cluster in guarantees["clusters"]}
    flips = (noisy.flips or {}) if plan.is_deployed else stated_flips
    epsilon = judging.epsilon_for(guarantees["views"], seed=seed)
    return judging.judge(plan.prepared, model, noisy, flips, epsilon=epsilon, is_deployed=plan.is_deployed)


def _last_time(played: RoundResult, kind: type[Event]) -> float | None:
    return max((event.at for event in played.events if isinstance(event, kind)), default=None)


def _gossip(prepared: PreparedRun, played: RoundResult, *, is_deployed: bool) -> gossip_spread.GossipResult | None:
    gossip = gossip_spread.of_events(played.events, fan_out=prepared.parameters.fan_out)
    if is_deployed and prepared.parameters.mail and gossip is not None and not gossip.knew_cluster:
        return None  # outbound-only peers do not gossip, so nothing has failed
    return gossip
