"""Runs one round as the learner of independently operated peers, and trains a model on their reports."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from p2p_labeldp.config import Config, config_hash
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Accepted, Event, Outcome, SumEnded, Traffic
from p2p_labeldp.experiment import config_checks, preparation, run_round, training
from p2p_labeldp.experiment.guarantees import guarantees_of
from p2p_labeldp.experiment.run_round import Progress, Silence
from p2p_labeldp.experiment.running import Run, versions
from p2p_labeldp.network import event_loop
from p2p_labeldp.network.stop_signals import Stopping
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.randomness import Secret
from p2p_labeldp.results.result import Result
from p2p_labeldp.results.statement import Basis, Engine

if TYPE_CHECKING:
    from p2p_labeldp.network.learner import LearnerSetup


def learn(
    config: Config, setup: LearnerSetup, *, say: Callable[[str], None], stopping: Stopping, progress: Progress | None
) -> Run:
    """Opens one round as the learner of a deployment, waits for its end, and trains on what was reported.

    Args:
        config: Parameters of the round. The clustering is fitted to the public features of its data set, whose labels
            are used only to evaluate the model.
        setup: The learner's keys, address and state file. If it has a ``sink``, events go there instead of to ``say``.
            After saving the result, the caller must erase the round from the state file.
        say: Receives lines of progress.
        stopping: Ends the round early.
        progress: Is notified of each stage and event. The number of peers is unknown and given as 0.

    Raises:
        ConfigurationError: The configuration or the state file does not allow a round; none was opened.
    """
    from p2p_labeldp.network import learner

    began, progress = time.monotonic(), progress or Silence()
    prepared = _prepared(config, learner.signed_clustering(setup), say)
    terms = prepared.deployed_terms
    keys, proposal = setup.keys, setup.proposal
    opened_at: float | None = None
    resumed = learner.in_a_round(setup.store)
    if not resumed:
        config_checks.deployable(config)
    if proposal is not None and not resumed:
        opened_at = learner.check_proposal(proposal, terms=terms, keys=keys).opened  # before it listens
    events: list[Event] = []

    def on_event(event: Event) -> None:
        events.append(event)
        progress.happened(event)
        if setup.sink is not None:
            setup.sink(event)
        elif isinstance(event, Accepted):
            say(f"{event.at:6.1f} s  accepted a report for cluster {event.cluster}")
        elif isinstance(event, SumEnded) and event.failure is not None:
            say(f"{event.at:6.1f} s  group {event.group} has no sum: {event.failure}")

    def announce(address: Address) -> None:
        left = terms.deadlines.join - (0.0 if opened_at is None else time.time() - opened_at)
        what = "it resumes its interrupted round" if resumed else f"peers can join for {left:.0f} s"
        say(f"the learner is {address!s}; {what}")
        say(f"classes: {','.join(terms.classes)}")
        if terms.quorum and terms.enrolment_key is None:
            say(f"joining can end with {terms.quorum} peers, and anyone can be one of them; enrolments prevent that")

    progress.playing(
        peers=0, clusters=len(prepared.sizes), engine="processes", pace=replace(prepared.pace, clock="real")
    )
    listening = replace(setup, sink=on_event, announce=announce, retold=events.append)
    collected = event_loop.run(learner.run_until_signal(terms, listening, stopping))
    progress.learning()
    noisy = run_round.noisy_of(prepared, collected)
    members = sum(roster.size for roster in collected.rosters)
    counts = {Outcome.REPORTED.value: len(noisy.labels), Outcome.UNREACHABLE.value: members - len(noisy.labels)}
    traffic = [event for event in events if isinstance(event, Traffic)]
    model = training.fit(prepared, noisy)
    result = Result(
        peers=members,
        outcomes={name: count for name, count in counts.items() if count},
        **guarantees_of(prepared, collected.rosters, collected.counted),
        accuracy=training.accuracy_of(prepared, model),
        seconds={"total": time.monotonic() - began},
        messages=sum(event.messages for event in traffic),
        bytes=sum(event.bytes for event in traffic),
        config_hash=config_hash(config),
        seed=None,
        versions=versions(),
        complete=collected.complete,
        unverified=not prepared.split.verified,
    )
    basis = Basis(
        engine=Engine.DEPLOYMENT,
        num_classes=len(prepared.split.label_space),
        rosters=collected.rosters,
        evidence=collected.evidence,
        keys=keys,
    )
    # A restarted learner can publish the events of its rosters twice.
    return Run(result=result, facts=list(dict.fromkeys(events)), noisy=noisy, config=config, basis=basis)


def _prepared(config: Config, signed: dict[str, Any] | None, say: Callable[[str], None]) -> preparation.Prepared:
    """Prepares the round. If version 0.1.0 has signed its clusters, the table keeps the split of that version."""
    prepared = preparation.prepare(config, engine="processes", seed=None)
    if config.data.csv is None or signed in (None, prepared.study.terms.clustering):
        return prepared
    earlier = preparation.prepare(config, engine="processes", seed=preparation.PUBLIC_SEED)
    if earlier.study.terms.clustering != signed:
        return prepared  # the learner refuses the round, and says why
    say(
        f"warning: version 0.1.0 began this round, so its clusters and held-out rows depend on the order of the rows in"
        f" {config.data.csv!r}; if that order follows the labels, it can show them"
    )
    return replace(earlier, study=replace(earlier.study, seed=None))


def learn_from_peers(
    config: Config,
    *,
    coins: Secret,
    say: Callable[[str], None],
    stopping: Stopping,
    on_fact: Callable[[Event], None] | None = None,
    progress: Progress | None = None,
    **setup: Any,
) -> Run:
    """Runs one round as the learner of a deployment, like ``learn``, with the fields of its setup as keywords.

    Args:
        config: Parameters of the round.
        coins: The learner's secret.
        say: Receives lines of progress.
        stopping: Ends the round early.
        on_fact: Receives each event, in place of ``say``.
        progress: Is notified of each stage and event.
        setup: ``host``, ``port`` and further fields of ``LearnerSetup``.
    """
    from p2p_labeldp.network.learner import LearnerSetup

    learner = LearnerSetup(keys=Keys(coins.identity()), sink=on_fact, **setup)
    return learn(config, learner, say=say, stopping=stopping, progress=progress)
