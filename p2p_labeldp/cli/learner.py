"""``learner``: runs the learner of a round whose peers are started separately, by their owners."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import asdict, replace
from functools import partial
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.cli.optional import study_options
from p2p_labeldp.cli.options import data_source, round_source
from p2p_labeldp.cli.options import exit_status as statuses
from p2p_labeldp.cli.options.dashboard import DashboardPlace, dashboard_at, stay_until_interrupted
from p2p_labeldp.cli.options.dashboard import say as say_aloud
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.options.round_source import LearnerState, NewState, RoundOptions, Used, learner_store
from p2p_labeldp.cli.options.serving import Serving, bind_of
from p2p_labeldp.cli.output import answers, next_commands
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network.options import keys_in

if TYPE_CHECKING:
    from p2p_labeldp.experiment.preparation import PreparedRun
    from p2p_labeldp.network.learner import LearnerSetup
    from p2p_labeldp.results.result import Result
    from p2p_labeldp.runtime.address import Address

HELP = """\
The labels come from the peers. The clusters are fitted to public features: those of a configuration's data set, or a
TABLE without labels. A table needs --classes, and --label names the label, so that `predict` can test the model. The
learner then prints what to send to every owner: an example to fill in, the allowed values, and the command of a peer.
If people can answer the round in the dialogue of `peer`, it also prints the address that they paste.

The reports are encrypted with a key that exists only for this round. With --manifest FILE the learner runs the round of
that manifest instead of a new one, and reads the round's key from FILE.round-key, which it then deletes. `manifest
create` writes both files; it needs the same configuration and key.

In a terminal the learner lists who has joined. With exchange.mail you can type start there, to go on without the rest.

The learner prints a line when the round has moved on. If too many members of a cluster are missing, it says for whom it
waits, saves the model of the other clusters in OUT/so-far, and waits for a day (exchange.patience). The result says
which members fell silent, which clusters were lost and what would have saved them, and how many labels may be spent.

With --key the learner saves its round in a state file. After a crash, start the same command again: the round goes on,
and no report that has a receipt is lost. SIGTERM ends the round early; its result is marked as not complete. A system
sends that signal before a reboot, so add --exit-status in a real round. SIGTERM and Ctrl-C then only interrupt the
round, and the same command continues it; SIGUSR1 still ends it. A round without reports then ends with status 3, or
with status 4 if labels are spent, which means that they count as released.

If the learner finds its own finished result in --out, it opens no new round. It tells returning peers that the round is
over, and then exits. With exchange.mail it also does so at the end of its round, if peers without a port are missing.

If the configuration or --set has a key of `updates`, the learner runs private updates, for peers with --updates. Its
TABLE then gives only columns and scales, data.peers is the number of peers, and --epsilon is the central epsilon.

With an invitation (NAME.invite) it is the learner of a study among organisations: it waits for the sites, and starts a
round when the invitation's start rule is met. If the sites vote that round void, which cancels it before any report is
sent, the learner starts another. A study needs --key and --out. After SIGTERM the same command continues.

Examples:

\b
    p2p-labeldp learner by-hand --listen 127.0.0.1:7800
    p2p-labeldp learner features.csv --label ill --classes no,yes --epsilon 1 --key learner.key --out results/round-1
    p2p-labeldp learner by-hand --dashboard
    p2p-labeldp manifest create by-hand --key learner.key --out round.manifest
    p2p-labeldp learner by-hand --key learner.key --manifest round.manifest
    p2p-labeldp learner updates --set data.peers=3 --key learner.key --out results/run-1
    p2p-labeldp learner heart.invite --key learner.key --out heart
"""


class _Serving(Serving):
    quiet: answers.Quiet


@grouped("table", RoundOptions, after={"context": round_source.ORDER, "end_command": "label cluster_size"})
@grouped(
    "serving",
    _Serving,
    after={"as_json": "operator", "dashboard": "bind tls_certificate tls_key tls_authority log_json quiet"},
)
def command(
    configuration: Annotated[
        str, typer.Argument(metavar="[NAME|PATH|TABLE]", help="Configuration, table of features, or invitation.")
    ] = round_source.DEFAULT,
    listen: Annotated[
        str,
        typer.Option(metavar="HOST:PORT", help="Address at which peers reach the learner. An invitation has its own."),
    ] = "127.0.0.1:7800",
    key: Annotated[
        str | None, typer.Option(metavar="FILE", help="Key file, made by keygen. Default: a new key.")
    ] = None,
    state: LearnerState = None,
    manifest: Annotated[
        str | None, typer.Option(metavar="FILE", help="Run the round of this manifest. Needs --key.")
    ] = None,
    used: Used = None,
    new_state: NewState = False,
    overrides: data_source.Overrides = None,
    out: Annotated[str | None, typer.Option(metavar="DIR", help="Save result and reports here.")] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as one JSON object.")] = False,
    dashboard: DashboardPlace = None,
    context: typer.Context = None,  # type: ignore[assignment]  # typer passes it; other callers need not
    exit_status: statuses.ExitStatus = False,
    end_command: statuses.EndCommand = None,
    *,
    table: RoundOptions,
    serving: Serving,
) -> None:
    open_store = partial(learner_store, state=state, used=used, new_state=new_state)
    if configuration.endswith(study_options.SUFFIX):
        from p2p_labeldp.cli.optional import study_learner

        unused = {"manifest": manifest, "set": overrides or None, "operator": serving.operator, "dashboard": dashboard}
        unused |= {**asdict(table), "tls_authority": serving.tls_authority, "end_command": end_command}
        answers.refuse_given(unused, "given, but a study does not use it; leave it out")
        given = None if context is None else context.get_parameter_source("listen")
        at = None if given is not None and given.name == "DEFAULT" else listen
        with statuses.locks_are_faults(exit_status):
            raise typer.Exit(study_learner.start(configuration, key, open_store, at, serving, out=out, as_json=as_json))

    say = serving.say
    source = round_source.CommandSource(configuration, overrides, table, say)
    chosen = source.plan(notes=say)

    from p2p_labeldp.cli import finished_learner
    from p2p_labeldp.cli.joining_console import JoiningConsole
    from p2p_labeldp.cli.optional import update_learner
    from p2p_labeldp.cli.options.manifest_file import proposal_in
    from p2p_labeldp.cli.typed_lines import typed_lines
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.experiment import learner_start
    from p2p_labeldp.experiment.deployed_learner import lead
    from p2p_labeldp.experiment.organiser import Organiser
    from p2p_labeldp.network.learner import Farewell, LearnerSetup, pending_manifest_envelope, signed_manifest
    from p2p_labeldp.optional.updates.public_run import PublicRun
    from p2p_labeldp.randomness import secure
    from p2p_labeldp.runtime.address import parse_place
    from p2p_labeldp.runtime.sockets import event_loop
    from p2p_labeldp.runtime.sockets.stop_signals import Stopping

    if isinstance(chosen, PublicRun):
        unused = {"manifest": manifest, "dashboard": dashboard}
        answers.refuse_given(unused, "given, but private updates do not use it; leave it out")
    host, port = parse_place(listen, field="--listen")
    if key is None and (state is not None or new_state):
        raise ConfigurationError(
            "given without --key; a state file belongs to a key, so add --key FILE", field="--state"
        )
    if key is None and manifest is not None:
        raise ConfigurationError("missing; --manifest needs the key that signed the manifest", field="--key")
    keys = Keys(secure().identity()) if key is None else keys_in(key)
    proposal = None if manifest is None else proposal_in(manifest)
    log = serving.open_log()
    with ExitStack() as shown, statuses.locks_are_faults(exit_status), Stopping() as stopping, ExitStack() as stack:
        store = None if key is None else stack.enter_context(closing(open_store(key)))
        setup = LearnerSetup(
            keys=keys,
            host=host,
            port=port,
            store=store,
            proposal=proposal,
            operator=serving.operator_place(),
            sink=log.hear if log else None,
            bind=bind_of(serving.bind),
            tls=serving.tls(),
        )
        if out is not None:
            finished_learner.end_if_over(out, source, chosen, setup, stopping, exit_status=exit_status)
        envelope = pending_manifest_envelope(setup)
        chosen = stack.enter_context(learner_start.with_signed_columns(source, chosen, envelope, keys))
        directory = stack.enter_context(learner_start.claim_directory(out, store))
        answer = say if log else say_aloud
        page = shown.enter_context(dashboard_at(dashboard, title=configuration, kind="learner", say=answer))
        what = "run" if isinstance(chosen, PublicRun) else "round"
        interruptible = exit_status and store is not None
        to_end = statuses.how_to_end(end_command, interruptible=interruptible)
        notice = statuses.signal_notice(exit_status=exit_status, has_key=store is not None, what=what, to_end=to_end)
        setup = replace(setup, watcher=page, announce=lambda _address: say(notice))
        has_owners = not round_source.is_planned_by_deploy(configuration, chosen)
        if isinstance(chosen, PublicRun):
            update_learner.lead(
                chosen,
                setup,
                stopping,
                say=say,
                out=directory,
                as_json=as_json,
                exit_status=exit_status,
                has_owners=has_owners,
            )
            return
        signed = signed_manifest(setup)
        prepared = learner_start.plan_or_resume(source, chosen, signed, say)
        warnings = source.early_warnings(prepared) if signed is None else []  # signed settings can no longer change
        # After a mere interruption, the same key would resume this round, and refuse other settings.
        if warnings and has_owners and store is not None:
            warnings[-1] += f". To change that, end this round before peers join ({to_end}), and use a new --out"
        notices = [*(f"warning: {warning}" for warning in warnings), notice]
        announce = partial(_announce, notices, prepared, setup, say, has_owners=has_owners)
        missing: list[Farewell] = []
        lead_round = partial(lead, prepared, say=say, progress=page, out=directory, how_to_end=to_end)
        with typed_lines() as terminal:
            organiser = Organiser(page)
            can_start = bool(prepared.deployed_terms.mail)
            console = JoiningConsole(organiser, terminal, page, can_start=can_start, answer=answer)
            setup = replace(setup, announce=announce, on_missing=missing.append, watcher=organiser)
            work = partial(lead_round, setup, joined_text=console.joined_text)
            done = event_loop.run(stopping.around(partial(console.beside, work), cancel=interruptible))
        if done is None:
            statuses.end_stopped(say)
        if page is not None:
            page.finished(done.result)
        _show(done.result, title=configuration, out=out, as_json=as_json)
        if store is not None:
            store.forget()
        stopping.expect_another()
        if missing and not stopping.asked:
            stack.close()  # others can now use the result
            sys.stdout.flush()
            finished_learner.answer(missing[0], stopping, say)
        shown.callback(stay_until_interrupted, page)  # after the state file is closed and Ctrl-C is no longer caught
    if exit_status:
        statuses.end_with(reports=len(done.noisy.labels), members=done.result.peers, say=say)


def _show(found: Result, *, title: str, out: str | None, as_json: bool) -> None:
    from p2p_labeldp.reports import summary
    from p2p_labeldp.reports.terminal import layout, result_table
    from p2p_labeldp.results import result

    if as_json:
        for text in summary.unconverged(found):
            typer.echo(text, err=True)
        typer.echo(result.to_json(found))
    else:
        sections = result_table.sections(found, verbose=True, title=title)  # no second run could show the details
        layout.show(sections if out is None else [*sections, next_commands.of_saved_run(out)])


def _announce(
    notices: list[str],
    prepared: PreparedRun,
    setup: LearnerSetup,
    say: Callable[[str], None],
    address: Address,
    *,
    has_owners: bool,
) -> None:
    """Says the ``notices`` and, for a user's table, how the owners take part in a round of labels."""
    from p2p_labeldp.cli.dialogue import offer
    from p2p_labeldp.cli.output import owner_instructions
    from p2p_labeldp.data import user_tables

    for notice in notices:
        say(notice)
    if has_owners and prepared.reading is not None and prepared.split.name == user_tables.NAME:
        parameters = prepared.deployed_terms
        options = owner_instructions.options_for_labels(parameters)
        is_enrolled = parameters.enrolment_key is not None
        for line in owner_instructions.lines(
            prepared.reading, address, options, is_enrolled=is_enrolled, has_tls=setup.tls is not None
        ):
            say(line)
        for line in offer.lines(parameters, prepared.reading.columns, address, has_tls=setup.tls is not None):
            say(line)
