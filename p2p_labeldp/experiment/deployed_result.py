"""Trains on the reports that a deployed learner has collected, and states their guarantee.

The result has *views*, which are the guarantees against each adversary. Its *reading* is the schema by which table
rows become features, its *question* is the name of the label, and its *basis* has the inputs of the signed statement.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import msgspec

from p2p_labeldp.config import Config, config_hash
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.events import Event, Listed, Settled, Signed, Traffic
from p2p_labeldp.experiment import run_round, single_cluster, training
from p2p_labeldp.experiment.guarantees import guarantees_of
from p2p_labeldp.experiment.preparation import PreparedRun, minimum_size
from p2p_labeldp.experiment.public_round import reading_of
from p2p_labeldp.experiment.run_experiment import Run, versions
from p2p_labeldp.learning import convergence
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.results import adversaries, gossip_spread, round_guarantees, turnout
from p2p_labeldp.results.result import Accuracy, Result
from p2p_labeldp.results.statement import Engine, StatementInputs

if TYPE_CHECKING:
    from p2p_labeldp.runtime.sockets.http.client import TrafficCount


def trained(prepared: PreparedRun, collected: Collected, events: Sequence[Event], keys: Keys, began: float) -> Run:
    """Returns the run of a round that began at the monotonic time ``began``, with its model and guarantees."""
    all_members = turnout.of_events(events, complete=collected.complete, minimum_size=minimum_size(prepared.config))
    collected, events = _without_refused_rosters(collected, events, minimum_size(prepared.config))
    noisy = run_round.noisy_of(prepared, collected)
    with convergence.watched() as fits:
        model = training.fit(prepared, noisy)
        verdict = None
    name = prepared.config.learner.model
    if training.is_judged_by_auc(prepared):
        verdict = training.held_out_verdict(prepared, model, noisy, noisy.flips or {}, is_deployed=True)
    round_parameters = prepared.study.terms
    open_to_all = admission.is_open_to_all(round_parameters.enrolment_key, learner=keys.peer_id)
    traffic = [event for event in events if isinstance(event, Traffic)]
    gossip = gossip_spread.of_events(events, fan_out=round_parameters.fan_out)
    if round_parameters.mail and gossip is not None and not gossip.knew_cluster:
        gossip = None  # outbound-only peers do not gossip, so nothing has failed
    classes = prepared.split.label_space.classes
    shares = (
        single_cluster.estimate_shares(collected.rosters, noisy, events, classes) if prepared.config.resamples else []
    )
    result = _build_result(
        prepared.config,
        collected,
        events,
        **guarantees_of(prepared, collected.rosters, collected.counted, open_to_all=open_to_all),
        open_to_all=open_to_all,
        accuracy=training.accuracy_of(prepared, model),
        seconds={"total": time.monotonic() - began},
        messages=sum(event.messages for event in traffic),
        bytes=sum(event.bytes for event in traffic),
        complete=collected.complete,
        unverified=not prepared.split.verified,
        verdict=verdict,
        learner=training.describe_training(model, name, noisy, prepared.mechanism, converged=fits.converged),
        gossip=gossip,
        shares=shares,
        question=_label_name(reading_of(prepared)),
    )
    return Run(
        result=msgspec.structs.replace(result, turnout=all_members),
        facts=list(dict.fromkeys(events)),  # a restarted learner can publish the events of its rosters twice
        noisy=noisy,
        config=prepared.config,
        basis=_statement_inputs(collected, keys, len(prepared.split.label_space)),
        model=model,
        reading=reading_of(prepared),
        mechanism=prepared.mechanism,
    )


def _without_refused_rosters(
    collected: Collected, events: Sequence[Event], minimum: int
) -> tuple[Collected, list[Event]]:
    """Leaves out the rosters that nobody can have accepted. Their large deltas would become the round's guarantee.

    They go from the evidence and the events too, so that every version of ``verify`` finds the files consistent. The
    result's ``turnout`` still names them.
    """
    refused = turnout.refused_rosters(events, minimum)
    evidence = collected.evidence
    if evidence is not None:
        envelopes = tuple((cluster, envelope) for cluster, envelope in evidence.rosters if cluster not in refused)
        evidence = msgspec.structs.replace(evidence, rosters=envelopes)
    rosters = tuple(roster for roster in collected.rosters if roster.cluster not in refused)
    about_roster_or_pool = (Signed, Listed, Settled)
    kept = [event for event in events if not (isinstance(event, about_roster_or_pool) and event.cluster in refused)]
    return msgspec.structs.replace(collected, rosters=rosters, evidence=evidence), kept


def learn_from_sites(
    settings: Config,
    reading: TableReading,
    collected: Collected,
    events: Sequence[Event],
    *,
    keys: Keys,
    sent: TrafficCount,
    relay: bool,
    notes: list[str],
) -> Run:
    """Returns the run of a study's last round. It has no accuracy, because the learner has no true labels."""
    noisy = run_round.reports_of(collected, len(reading.features), reading.features)
    classes = reading.label_space
    clusters = round_guarantees.of_clusters(collected.rosters, settings, len(classes))
    views = round_guarantees.of_views(collected.rosters, clusters, settings, len(classes))
    name = settings.learner.model
    method = training.method_for_table(settings.learner, len(classes))  # the value of `learner.method`
    with convergence.watched() as fits:
        model = training.fit_reports(
            noisy, name, label_space=classes, risks=method == "risk", means=method == "means", with_many_classes=True
        )
    result = _build_result(
        settings,
        collected,
        events,
        clusters=clusters,
        views=adversaries.among_sites(views, relay=relay),
        rule=adversaries.stated_rule(clusters, settings),
        accuracy=Accuracy(private=None, non_private=None, majority=None),
        seconds={"total": max(event.at for event in events)},
        messages=sent.messages_sent,
        bytes=sent.bytes_sent,
        notes=notes,
        plain_notes={},
        shares=single_cluster.estimate_shares(collected.rosters, noisy, events, classes.classes),
        question=_label_name(reading),
        learner=training.describe_training(model, name, noisy, converged=fits.converged),
    )
    basis = _statement_inputs(collected, keys, len(classes))
    return Run(result=result, facts=events, noisy=noisy, config=settings, basis=basis, model=model, reading=reading)


def _label_name(reading: TableReading) -> str:
    """Returns the name of the label, unless it is the placeholder for a missing name."""
    return "" if reading.label == "label" else reading.label


def _build_result(config: Config, collected: Collected, events: Sequence[Event], **fields: Any) -> Result:
    """Returns a result with these further fields. Its outcomes are those that the learner's own events show."""
    participation = turnout.of_events(events, complete=collected.complete, minimum_size=minimum_size(config))
    members = sum(roster.size for roster in collected.rosters)
    has_pool = any(roster.adversary is not None for roster in collected.rosters)
    return Result(
        peers=members,
        outcomes=participation.outcomes if has_pool else turnout.with_earlier_key(participation.outcomes),
        turnout=participation,
        mechanism=adversaries.mechanism_code(config.mechanism.kind, config.exchange.kind),
        config_hash=config_hash(config),
        seed=None,
        versions=versions(),
        **fields,
    )


def _statement_inputs(collected: Collected, keys: Keys, classes: int) -> StatementInputs:
    return StatementInputs(
        engine=Engine.DEPLOYMENT, num_classes=classes, rosters=collected.rosters, evidence=collected.evidence, keys=keys
    )
