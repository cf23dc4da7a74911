"""``learner``: runs the learner of a round whose peers are started separately, by their owners."""

from __future__ import annotations

import sys
from contextlib import ExitStack, closing
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.cli.options import study
from p2p_labeldp.cli.options.dashboard import DashboardPlace, dashboard_at
from p2p_labeldp.cli.options.dashboard import say as say_aloud
from p2p_labeldp.cli.options.tls import Bind, TlsAuthority, TlsCertificate, TlsKey, bind_of, tls_of
from p2p_labeldp.cli.output import next_commands
from p2p_labeldp.cli.output.logs import JsonLines, LogJson, OperatorPlace
from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from p2p_labeldp.network.store import Store

HELP = """Open one round and train on its reports.

The clusters are fitted to the features of the configured data set, which are public. The labels come from the peers.

The reports are encrypted with a key that exists only for this round. With --manifest FILE the learner runs the round of
that manifest instead of a new one, and reads the round's key from FILE.round-key, which it then deletes. `manifest
create` writes both files; it needs the same configuration and key.

With --key the learner saves its round in a state file. After a crash, start the same command again: the round goes on,
and no report that has a receipt is lost. SIGTERM ends the round early; its result is marked as not complete.

With an invitation (NAME.invite) it is the learner of a study among organisations: it keeps the lobby, starts by the
invitation's rule and repeats void rounds. That needs --key and --out. After SIGTERM the same command continues.

Examples:

\b
    p2p-labeldp learner by-hand --listen 127.0.0.1:7800
    p2p-labeldp learner by-hand --listen 127.0.0.1:7800 --key learner.key --out results/round-1
    p2p-labeldp learner by-hand --dashboard
    p2p-labeldp manifest create by-hand --key learner.key --out round.manifest
    p2p-labeldp learner by-hand --key learner.key --manifest round.manifest
    p2p-labeldp learner heart.invite --key learner.key --out heart
"""


def command(
    configuration: Annotated[
        str, typer.Argument(metavar="[NAME|PATH]", help="Configuration of the round, or an invitation.")
    ] = "by-hand",
    listen: Annotated[
        str,
        typer.Option(metavar="HOST:PORT", help="Address at which peers reach the learner. An invitation has its own."),
    ] = "127.0.0.1:7800",
    key: Annotated[
        str | None, typer.Option(metavar="FILE", help="Key file, made by keygen. Default: a new key.")
    ] = None,
    state: Annotated[
        str | None,
        typer.Option(
            metavar="FILE",
            help="State file from which a restarted learner resumes its round. Default: KEY.state next to the key;"
            " none without --key.",
        ),
    ] = None,
    manifest: Annotated[
        str | None, typer.Option(metavar="FILE", help="Run the round of this manifest. Needs --key.")
    ] = None,
    used: Annotated[
        str | None,
        typer.Option(
            metavar="FILE",
            help="File that records which state file belongs to the key. Default: KEY.used next to the key.",
        ),
    ] = None,
    new_state: Annotated[
        bool, typer.Option("--new-state", help="Create a new state file if the key's old one is lost.")
    ] = False,
    overrides: Annotated[
        list[str] | None, typer.Option("--set", metavar="SECTION.KEY=VALUE", help="Replace a value.")
    ] = None,
    out: Annotated[str | None, typer.Option(metavar="DIR", help="Save result and reports here.")] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as one JSON object.")] = False,
    operator: OperatorPlace = None,
    dashboard: DashboardPlace = None,
    bind: Bind = None,
    tls_certificate: TlsCertificate = None,
    tls_key: TlsKey = None,
    tls_authority: TlsAuthority = None,
    log_json: LogJson = False,
    quiet: Annotated[bool, typer.Option("--quiet", help="Show no progress.")] = False,
    context: typer.Context = None,  # type: ignore[assignment]  # typer passes it; other callers need not
) -> None:
    """Runs ``p2p-labeldp learner``, which ``HELP`` describes."""
    if configuration.endswith(study.SUFFIX):
        from p2p_labeldp.cli import study_learner
        from p2p_labeldp.sites import invitation

        unused = {"--manifest": manifest, "--set": overrides, "--operator": operator, "--dashboard": dashboard}
        for option, value in (unused | {"--tls-authority": tls_authority}).items():
            if value:
                raise ConfigurationError("given, but a study does not use it; leave it out", field=option)
        if key is None or out is None:
            raise ConfigurationError(
                "missing; a study needs --key FILE and --out DIR", field="--out" if key else "--key"
            )
        invited, shown = invitation.read(configuration), study.Lines(as_json=as_json or log_json, quiet=quiet)
        keys = study.keys_in(key, role="learner", ids=[invited.learner])
        source = None if context is None else context.get_parameter_source("listen")
        given = None if source is not None and source.name == "DEFAULT" else listen
        host, port, tls = study.listener(invited.study.learner, given, tls_certificate, tls_key)
        with closing(_store(key, state, used, new_state=new_state)) as store:
            at = bind_of(bind) or host, port, tls
            raise typer.Exit(shown.end(study_learner.run(invited, keys=keys, store=store, at=at, out=out, lines=shown)))

    from p2p_labeldp import config

    chosen = config.load(configuration, overrides or [])

    from p2p_labeldp import experiment
    from p2p_labeldp.cli.manifest import proposal_in
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.experiment.deployed_learner import learn
    from p2p_labeldp.network.learner import LearnerSetup
    from p2p_labeldp.network.stop_signals import Stopping
    from p2p_labeldp.protocol.address import parse_place
    from p2p_labeldp.randomness import secure
    from p2p_labeldp.reports.terminal import result_table
    from p2p_labeldp.results import result, run_directory

    host, port = parse_place(listen, field="--listen")
    if key is None and (state is not None or new_state):
        raise ConfigurationError(
            "given without --key; a state file belongs to a key, so add --key FILE", field="--state"
        )
    if key is None and manifest is not None:
        raise ConfigurationError("missing; --manifest needs the key that signed the manifest", field="--key")
    keys = Keys(secure().identity()) if key is None else study.keys_in(key)
    proposal = None if manifest is None else proposal_in(manifest)

    lines = JsonLines()
    if log_json:
        lines.attach()

    def say(line: str) -> None:
        if not quiet:
            print(line, file=sys.stderr, flush=True)

    with ExitStack() as stack:
        stopping = stack.enter_context(Stopping())
        directory = None if out is None else stack.enter_context(run_directory.claimed(out))
        kept = None
        if key is not None:
            kept = _store(key, state, used, new_state=new_state)
            stack.callback(kept.close)
        page = stack.enter_context(
            dashboard_at(dashboard, title=configuration, kind="learner", say=lines.say if log_json else say_aloud)
        )
        setup = LearnerSetup(
            keys=keys,
            host=host,
            port=port,
            store=kept,
            proposal=proposal,
            operator=None if operator is None else parse_place(operator, field="--operator"),
            sink=lines.hear if log_json else None,
            watcher=page,
            bind=bind_of(bind),
            tls=tls_of(tls_certificate, tls_key, tls_authority),
        )
        done = learn(chosen, setup, say=lines.say if log_json else say, stopping=stopping, progress=page)
        if page is not None:
            page.finished(done.result)
        if directory is not None:
            experiment.keep(done, directory)
        if as_json:
            typer.echo(result.to_json(done.result))
        else:
            result_table.show(done.result, title=f"{configuration}, with peers of their own", file=sys.stdout)
            if out is not None:
                typer.echo(next_commands.for_saved_run(out))
        if kept is not None:
            kept.forget()


def _store(key: str, state: str | None, used: str | None, *, new_state: bool) -> Store:
    from p2p_labeldp.cli.keygen import keys_of
    from p2p_labeldp.network import store

    return store.open_beside(
        Path(key),
        peer_id=keys_of(key)[1],
        state=None if state is None else Path(state),
        used=None if used is None else Path(used),
        new_state=new_state,
    )
