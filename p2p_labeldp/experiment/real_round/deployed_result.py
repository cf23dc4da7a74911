"""Brings what a deployed learner or a study has collected to ``conclusion``, and returns the run to save.

A run's *reading* is the schema by which table rows become features, and its *basis* has the inputs of the signed
statement. The *views* of its result are the guarantees against each adversary.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import TYPE_CHECKING

import msgspec

from p2p_labeldp.config import Config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.column_roles import ColumnRoles
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.findings import about_limits
from p2p_labeldp.events import Event, Listed, Settled, Signed, Traffic
from p2p_labeldp.experiment import run_round
from p2p_labeldp.experiment.conclusion import OriginFields, TrainingPlan, conclude
from p2p_labeldp.experiment.guarantees import Guarantees, guarantees_of
from p2p_labeldp.experiment.preparation import PreparedRun, minimum_size
from p2p_labeldp.experiment.real_round.public_round import reading_of
from p2p_labeldp.experiment.run_experiment import Run
from p2p_labeldp.experiment.run_round import RoundResult
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.results import adversaries, round_guarantees, turnout
from p2p_labeldp.results.result import NoisyReports
from p2p_labeldp.results.statement import Engine, StatementInputs

if TYPE_CHECKING:
    from p2p_labeldp.runtime.sockets.http.client import TrafficCount


def trained(
    prepared: PreparedRun,
    collected: Collected,
    events: Sequence[Event],
    keys: Keys,
    began: float,
    *,
    untested: str = "",
) -> Run:
    """Returns the run of a round that began at the monotonic time ``began``, with its model and guarantees.

    ``untested`` is a reason not to test the model on the held-out rows.
    """
    config = prepared.config
    all_members = turnout.of_events(
        events, complete=collected.complete, minimum_size=minimum_size(config), replies=collected.replies
    )
    collected, events = _without_refused_rosters(collected, events, minimum_size(config))
    open_to_all = admission.is_open_to_all(prepared.parameters.enrolment_key, learner=keys.peer_id)
    traffic = [event for event in events if isinstance(event, Traffic)]
    sent = (sum(event.messages for event in traffic), sum(event.bytes for event in traffic)) if traffic else None
    played = _as_played(config, collected, events, run_round.noisy_of(prepared, collected), sent)
    guarantees = guarantees_of(prepared, collected.rosters, collected.counted, open_to_all=open_to_all)
    notes = about_limits(prepared.notes)
    origin = OriginFields(
        peers=sum(roster.size for roster in collected.rosters),
        seed=None,
        clock=None,
        notes=notes,
        plain_notes={} if notes else None,  # these notes name no option
        complete=collected.complete,
        turnout=all_members,
        open_to_all=open_to_all,
        question=_label_name(reading_of(prepared)),
        columns=prepared.columns,
    )
    plan = TrainingPlan(
        config, prepared.split.label_space, prepared, is_deployed=True, reading=prepared.reading, untested=untested
    )
    result, model = conclude(plan, played, guarantees, origin, lambda: {"total": time.monotonic() - began})
    return Run(
        result=result,
        facts=list(dict.fromkeys(events)),  # a restarted learner can publish the events of its rosters twice
        noisy=played.noisy,
        config=config,
        basis=_statement_inputs(collected, keys, len(plan.label_space)),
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
    sent: TrafficCount | None,
    relay: bool,
    notes: list[str],
) -> Run:
    """Returns the run of a study's last round. It has no accuracy, because the learner has no true labels."""
    noisy = run_round.reports_of(collected, len(reading.features), reading.features)
    classes = reading.label_space
    clusters = round_guarantees.of_clusters(collected.rosters, settings, len(classes))
    views = round_guarantees.of_views(collected.rosters, clusters, settings, len(classes))
    views = adversaries.among_sites(views, relay=relay)
    views = adversaries.with_epsilons_at_learner_delta(views)
    rule = adversaries.stated_rule(clusters, settings)
    guarantees = Guarantees(clusters=clusters, views=views, groups=[], sums=[], rule=rule)
    traffic = None if sent is None else (sent.messages_sent, sent.bytes_sent)
    played = _as_played(settings, collected, events, noisy, traffic)
    origin = OriginFields(
        peers=sum(roster.size for roster in collected.rosters),
        seed=None,
        clock=None,
        notes=notes,
        plain_notes={},
        complete=True,
        turnout=turnout.of_events(events, complete=collected.complete, minimum_size=minimum_size(settings)),
        open_to_all=None,
        question=_label_name(reading),
        columns=ColumnRoles.of(reading),
    )
    plan = TrainingPlan(settings, classes, prepared=None, is_deployed=True, reading=reading)
    result, model = conclude(plan, played, guarantees, origin, lambda: {"total": max(event.at for event in events)})
    basis = _statement_inputs(collected, keys, len(classes))
    return Run(result=result, facts=events, noisy=noisy, config=settings, basis=basis, model=model, reading=reading)


def _as_played(
    config: Config, collected: Collected, events: Sequence[Event], noisy: NoisyReports, sent: tuple[int, int] | None
) -> RoundResult:
    """Returns the round as the learner's own events show it. ``sent`` has its messages and bytes, if they are known."""
    outcomes = turnout.of_events(events, complete=collected.complete, minimum_size=minimum_size(config)).outcomes
    rosters = list(collected.rosters)
    if all(roster.adversary is None for roster in rosters):  # no cluster had a pool
        outcomes = turnout.unknown_as_unreachable(outcomes)
    messages, size = sent or (None, None)
    return RoundResult(
        events=events, outcomes=outcomes, rosters=rosters, noisy=noisy, seconds={}, messages=messages, bytes=size
    )


def _label_name(reading: TableReading) -> str:
    """Returns the name of the label, unless it is the placeholder for a missing name."""
    return "" if reading.label == "label" else reading.label


def _statement_inputs(collected: Collected, keys: Keys, classes: int) -> StatementInputs:
    return StatementInputs(
        engine=Engine.DEPLOYMENT, num_classes=classes, rosters=collected.rosters, evidence=collected.evidence, keys=keys
    )
