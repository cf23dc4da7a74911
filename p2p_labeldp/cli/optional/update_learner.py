"""The part of `learner` that runs private updates, after the options are read and the state file is open."""

import hashlib
from collections.abc import Callable
from functools import partial
from pathlib import Path

import typer

from p2p_labeldp.cli import compose_stop
from p2p_labeldp.cli.options import exit_status as statuses
from p2p_labeldp.cli.output import after_round, last_screen, owner_instructions, owner_limits
from p2p_labeldp.cli.usage.learner import LearnerOptions
from p2p_labeldp.data import datasets
from p2p_labeldp.network.collector_host import LearnerSetup
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.updates import deployed_learner, learner, saved_run, shared_result, statement, updates_table
from p2p_labeldp.optional.updates.engines.interface import FederationTerms
from p2p_labeldp.optional.updates.public_run import PublicRun
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.runtime.sockets.stop_signals import Stopping


def lead(
    run: PublicRun, setup: LearnerSetup, stopping: Stopping, out: RunDirectory | None, options: LearnerOptions
) -> None:
    """Prints how owners take part, runs all rounds, prints the result, and then erases the run from the state file."""
    say = options.serving.say
    if out is None:
        say("warning: without --out, the model is not saved")

    def invite(address: Address, parameters: FederationTerms) -> None:
        report_epsilon, total_epsilon = deployed_learner.local_epsilons(parameters)
        joining = owner_instructions.Joining(
            reading=run.public.reading,
            learner=address,
            limits=owner_limits.of_updates(report_epsilon=report_epsilon, total_epsilon=total_epsilon),
            data_set=run.config.data.name if run.config.data.name in datasets.known() else None,
            peers=parameters.population,
            needs_enrolment=parameters.enrolment_key is not None,
            has_tls=setup.tls is not None,
            is_updates=True,
        )
        for line in owner_instructions.lines(joining):
            say(line)

    has_owners = options.source.has_owners(run)
    work = partial(deployed_learner.lead, run, setup, say=say, out=out, invite=invite if has_owners else None)
    until_signal = stopping.around(work, cancel=options.is_interruptible)
    ended = event_loop.run(compose_stop.with_reminder(until_signal, setup.store, options.out))
    if ended is None:
        compose_stop.end_if_in_compose(setup.store)
        statuses.end_stopped(say)
    done, _, peers = ended
    if options.as_json:
        typer.echo(shared_result.to_json(done.result))
    else:
        verbose_answer = updates_table.of_shared(done.result, verbose=True)
        last_screen.show(updates_table.of_shared(done.result), verbose_answer, options.out)
    if setup.store is not None:
        setup.store.forget()
    if options.exit_status and not peers:
        raise typer.Exit(Exit.FREE.value)


def end_if_saved(
    out: str, *, learner: bytes, store: Store, say: Callable[[str], None], first: Callable[[], None] = lambda: None
) -> None:
    """Ends a learner that starts again after it has saved its result in ``out``. It calls ``first`` before it exits."""
    if saved_run.is_signed_by(out, learner) and _holds_no_other_run(store, Path(out)):
        store.forget()  # the learner can have been stopped before it erased the run
        after_round.say_already_over("run", out, say)
        first()
        raise typer.Exit(Exit.REPORTED.value)


def _holds_no_other_run(store: Store, out: Path) -> bool:
    saved = learner.saved_run(store.facts())
    return saved is None or hashlib.sha256(saved.manifest).hexdigest() == statement.verify(out).statement.run
