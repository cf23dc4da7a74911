"""Runs one round with peers of other owners, and trains a model on their reports."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from p2p_labeldp.config import Config, config_hash
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Accepted, Event, Outcome, SumEnded, Traffic
from p2p_labeldp.experiment import preparation as preparing
from p2p_labeldp.experiment import run_round as playing
from p2p_labeldp.experiment import training as learning
from p2p_labeldp.experiment.guarantees import guarantees_of
from p2p_labeldp.experiment.run_round import Progress, Silence
from p2p_labeldp.experiment.running import Run, versions
from p2p_labeldp.network import event_loop as loops
from p2p_labeldp.network.stop_signals import Stopping
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.randomness import Secret
from p2p_labeldp.results.result import Accuracy, Result
from p2p_labeldp.results.statement import Basis, Engine

if TYPE_CHECKING:
    from p2p_labeldp.network.learner import Proposal
    from p2p_labeldp.network.peers import HostWatcher
    from p2p_labeldp.network.tls import Tls


def learn_from_peers(
    config: Config,
    *,
    coins: Secret,
    host: str,
    port: int,
    say: Callable[[str], None],
    stopping: Stopping,
    store: Store | None = None,
    proposal: Proposal | None = None,
    operator: tuple[str, int] | None = None,
    on_fact: Callable[[Event], None] | None = None,
    progress: Progress | None = None,
    watcher: HostWatcher | None = None,
    bind: str | None = None,
    tls: Tls | None = None,
) -> Run:
    """Opens one round as the learner of a deployment, waits for its end, and trains on what was reported.

    Args:
        config: Terms of the round; the clustering is fitted to the public features of its data set, whose labels only
            measure the model.
        coins: The learner's secret.
        host: Where to listen.
        port: Where to listen.
        say: Receives lines of progress.
        stopping: Ends the round early.
        store: State file of the learner; an unfinished round in it is resumed. The caller erases the round after it has
            saved the result.
        proposal: A manifest that this learner signed before; its deadlines count from then. By default a new round
            opens now.
        operator: Address for the operator's requests, if any.
        on_fact: Receives each event, in place of ``say``.
        progress: Receives the progress too. The number of peers is unknown and given as 0.
        watcher: Receives the host, for monitoring.
        bind: Address to listen on, where it is not ``host``, by which peers know it.
        tls: Serves and calls by TLS, if given.

    Raises:
        ConfigurationError: Something is impossible; no round was opened.
    """
    from p2p_labeldp.network import learner as learner_process

    began, told = time.monotonic(), progress or Silence()
    prepared = preparing.prepare(config, engine="processes", seed=preparing.PUBLIC_SEED)
    terms = prepared.deployed_terms
    keys = Keys(coins.identity())
    opened_at: float | None = None
    taken_up = learner_process.in_a_round(store)
    if proposal is not None and not taken_up:
        opened_at = learner_process.check_proposal(proposal, terms=terms, keys=keys).opened  # before it listens
    heard: list[Event] = []

    def hear(fact: Event) -> None:
        heard.append(fact)
        told.happened(fact)
        if on_fact is not None:
            on_fact(fact)
        elif isinstance(fact, Accepted):
            say(f"{fact.at:6.1f} s  accepted a report for cluster {fact.cluster}")
        elif isinstance(fact, SumEnded) and fact.failure is not None:
            say(f"{fact.at:6.1f} s  group {fact.group} has no sum: {fact.failure}")

    def announce(address: Address) -> None:
        left = terms.deadlines.join - (0.0 if opened_at is None else time.time() - opened_at)
        what = "it goes on with the round that it was in" if taken_up else f"peers can join for {left:.0f} s"
        say(f"the learner is {address!s}; {what}")
        say(f"classes: {','.join(terms.classes)}")
        if terms.quorum and terms.enrolment_key is None:
            say(f"joining can end with {terms.quorum} peers, and anyone can be one of them; enrolments prevent that")

    told.playing(peers=0, clusters=len(prepared.sizes), engine="processes", pace=prepared.pace)
    collected = loops.run(
        learner_process.serve_until_told(
            terms,
            stopping=stopping,
            keys=keys,
            host=host,
            port=port,
            sink=hear,
            announce=announce,
            store=store,
            proposal=proposal,
            operator=operator,
            watcher=watcher,
            bind=bind,
            tls=tls,
            retold=heard.append,
        ),
        parties=1,
    )
    told.learning()
    noisy = playing.noisy_of(prepared, collected)
    members = sum(roster.size for roster in collected.rosters)
    counts = {Outcome.REPORTED.value: len(noisy.labels), Outcome.UNREACHABLE.value: members - len(noisy.labels)}
    traffic = [fact for fact in heard if isinstance(fact, Traffic)]
    model = learning.fit(prepared, noisy)
    result = Result(
        peers=members,
        outcomes={name: count for name, count in counts.items() if count},
        **guarantees_of(prepared, collected.rosters, collected.counted),
        accuracy=Accuracy(
            private=None if model is None else learning.measured(prepared, model),
            non_private=None,
            majority=None,
            held_out=len(prepared.split.test_labels),
        ),
        seconds={"total": time.monotonic() - began},
        messages=sum(fact.messages for fact in traffic),
        bytes=sum(fact.bytes for fact in traffic),
        config_hash=config_hash(config),
        seed=None,
        versions=versions(),
        complete=collected.complete,
        unverified=not prepared.split.verified,
        reports=None,
    )
    basis = Basis(
        engine=Engine.DEPLOYMENT,
        num_classes=len(prepared.split.label_space),
        rosters=collected.rosters,
        evidence=collected.evidence,
        keys=keys,
    )
    # A restarted learner can publish the events of its rosters twice.
    return Run(result=result, facts=list(dict.fromkeys(heard)), noisy=noisy, config=config, basis=basis)
