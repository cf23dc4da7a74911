"""``join``: runs one site of a study."""

from __future__ import annotations

import sys
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.cli.optional.study_options import InvitationFile, Lines
from p2p_labeldp.cli.options import data_source
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.options.policy import MaxDelta, MaxEpsilon, MaxLocalEpsilon, TrustLearner
from p2p_labeldp.cli.options.serving import Bind, bind_of
from p2p_labeldp.errors import ConfigurationError, PrivacyError, renaming_field
from p2p_labeldp.optional.sites import codes

if TYPE_CHECKING:
    from p2p_labeldp.optional.sites.invitation import Invitation

HELP = """\
The command asks for the study code. Call the office for it, at a number that you already had. It then shows a site
code; read that out when the office calls back. Leave the command running: it waits for the other sites, for days if
necessary. After a restart, the same command continues. Labels leave only flipped and encrypted; the features that the
invitation lists go to the learner as they are.

Outgoing connections are enough if the study has a relay. HTTPS_PROXY is used.

\b
Exit status:
    0    reported
    1    local fault; repair it and run the same command
    2    invalid input
    3    no report; the labels are free, because they were not released
    4    no report; the labels are spent, so they count as released
    5    refused by this site's limits, ledger or checks
    143  stopped by a signal; the same command continues

Example:

\b
    p2p-labeldp join heart.invite patients.csv --site Graz
"""
_HIDDEN = "'hidden rows'"
_UNLABELLED = "'rows without a label'"
_UNTRUSTED = (
    ", if its learner breaks the protocol, because an earlier version wrote the invitation; ask the office for a new"
    " one, or add --trust-learner"
)


@grouped("reading", data_source.TableOptions, after={"max_colluder_epsilon": "sheet separator decimal encoding"})
def command(
    file: InvitationFile,
    table: Annotated[str, typer.Argument(metavar="TABLE", help="Table with one row for each person.")],
    site: Annotated[str, typer.Option(metavar="NAME", help="Name of this site in the invitation.")],
    code: Annotated[str | None, typer.Option("--code", metavar="CODE", help="Study code. Default: ask.")] = None,
    state: Annotated[
        str | None, typer.Option(metavar="DIR", help="Directory for key, ledgers and receipts. Default: TABLE.site.")
    ] = None,
    listen: Annotated[
        str | None, typer.Option(metavar="HOST:PORT", help="Open port for other sites. Default: use only relays.")
    ] = None,
    bind: Bind = None,
    max_epsilon: MaxEpsilon = None,
    max_local_epsilon: MaxLocalEpsilon = None,
    max_colluder_epsilon: Annotated[
        float | None, typer.Option(metavar="E", help="Largest epsilon against the learner with one site.")
    ] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print each line as a JSON object.")] = False,
    leave_out: Annotated[
        list[str] | None, typer.Option(metavar="ROWS", help=f"Leave out a workbook's {_HIDDEN}, or {_UNLABELLED}.")
    ] = None,
    keep: Annotated[str | None, typer.Option(metavar=_HIDDEN, help="Take part with these rows too.")] = None,
    trust_learner: TrustLearner = False,
    max_delta: MaxDelta = None,
    *,
    reading: data_source.TableOptions,
) -> int:
    import asyncio

    from p2p_labeldp.accounting.ranges import usual_delta
    from p2p_labeldp.network.exits import Exit
    from p2p_labeldp.optional.sites import flips, guarantee, invitation, site_state
    from p2p_labeldp.optional.sites.endings import Ending
    from p2p_labeldp.optional.sites.site import check_restart, take_part
    from p2p_labeldp.optional.sites.table import read_examples
    from p2p_labeldp.protocol.messages import Place
    from p2p_labeldp.protocol.peer.policy import check_delta
    from p2p_labeldp.reports.epsilon_scale import delta_warning
    from p2p_labeldp.runtime.address import parse_place
    from p2p_labeldp.runtime.sockets.stop_signals import Stopping
    from p2p_labeldp.wording import counted

    check_delta(max_delta, field="--max-delta")
    invited = invitation.read(file)
    lines = Lines(as_json=as_json)
    study = invited.study
    directory = Path(state or f"{table}.site")
    if site not in study.sites:
        raise ConfigurationError(
            f"{site!r} given; the sites of the invitation are {', '.join(study.sites)}", field="--site"
        )
    if listen is None and (bind is not None or not study.relays):
        raise ConfigurationError(
            "missing; HOST:PORT is needed with --bind, or if the study has no relay", field="--listen"
        )
    place = None if listen is None else Place(*parse_place(listen, field="--listen"))
    bound = bind_of(bind)
    if code is not None or not site_state.confirmed(directory, invited):
        _check_code(code, invited)
    choices = replace(
        reading.choices(),
        leave_out=_named_rows(leave_out, "--leave-out", _HIDDEN, _UNLABELLED),
        keep=_named_rows(keep, "--keep", _HIDDEN),
    )
    progress = site_state.progress_in(directory)
    used_flip = progress.flip_probability if progress.bound and progress.study == invited.digest else None
    invited = flips.within(invited, max_local_epsilon, max_colluder_epsilon, used=used_flip)
    used = partial(site_state.has_rows, directory) if progress.bound else None
    with renaming_field({**data_source.OF_A_TABLE, "data.csv": "TABLE"}):
        examples, notes = read_examples(table, study, choices, used=used)
    if not state:
        site_state.refuse_second(directory, invited, site, examples)
    lines.say(f'"{study.title}": {counted(len(examples), "row")} of {table}')
    lines.say(f"Private: {study.label}. Sent to the learner as they are: {', '.join(study.features)}.")
    for sentence in (*guarantee.sentences(invited), *notes):
        lines.say(sentence)
    delta = usual_delta(study.minimum_size)
    if warning := delta_warning(delta, "--max-delta "):
        lines.say(f"warning: {warning}")
    if trust_learner and (invited.adversary or max_epsilon is None):
        lines.say("warning: --trust-learner has an effect only with --max-epsilon and an earlier version's invitation")

    async def run() -> Ending:
        with site_state.opened(directory, invited, examples) as opened_state, renaming_field({"address": "--listen"}):
            name = check_restart(opened_state, name=site, place=place, say=lines.say)
            try:
                site_state.remember(directory, invited, name)
            except OSError as exc:
                if not state:
                    lines.say(f"warning: {exc}. If you rename the table, give --state {directory}")
            return await take_part(
                opened_state, name=name, place=place, bind=bound, say=lines.say, stopped=stopping.event()
            )

    try:
        _check_limit("--max-epsilon", max_epsilon, guarantee.epsilon(invited))
        if invited.adversary is None and not trust_learner:
            try:
                _check_limit("--max-epsilon", max_epsilon, invited.local_epsilon, _UNTRUSTED)
            except PrivacyError as exc:
                if not progress.bound or progress.checks_trust:
                    raise
                # legacy: the version that entered the round may not have had this check, and its command must go on
                lines.say(f"warning: {exc}. This site goes on, because an earlier version has entered its round")
        _check_limit("--max-local-epsilon", max_local_epsilon, invited.local_epsilon)
        _check_limit("--max-colluder-epsilon", max_colluder_epsilon, invited.local_epsilon)
        if max_delta is not None and delta > max_delta:
            raise PrivacyError(f"the study has delta {delta:.4g}, above --max-delta {max_delta:g}")
        with Stopping() as stopping:
            return lines.end(asyncio.run(run()))
    except PrivacyError as exc:
        refusal = f"refused: {exc}. Nothing was sent"
        has_unfinished_round = progress.opening is not None and progress.ending is None
        if has_unfinished_round:
            refusal += ". The site's unfinished round is kept, and continues with the options with which it began"
        return lines.end(Ending(Exit.REFUSED, refusal))


def _named_rows(given: str | list[str] | None, option: str, *allowed: str) -> tuple[str, ...]:
    names = (given,) if isinstance(given, str) else tuple(given or ())
    for name in names:
        if repr(name) not in allowed:
            needed = " or ".join(allowed)
            raise ConfigurationError(
                f"{name!r} given; it must be {needed}, as the study sets the columns", field=option
            )
    return names


def _check_code(given: str | None, invited: Invitation) -> None:
    """Checks that the user knows the invitation's code. Never prints it: the user must get it from the organiser."""
    if given is None:
        typer.echo(
            "Call the office at a number that you already had. Do not use a code that came with the file.", err=True
        )
        typer.echo("Study code: ", err=True, nl=False)
        given = sys.stdin.readline(100).strip()
    if codes.typed(given, field="--code") != codes.code_of(invited.digest):
        raise ConfigurationError(
            f"{given!r} is not the code of this file; if it is typed correctly, the file is forged: tell the office",
            field="--code",
        )


def _check_limit(option: str, limit: float | None, epsilon: float, remark: str = "") -> None:
    if limit is not None and not limit >= 0:
        raise ConfigurationError(f"{limit} given; 0 or more is needed", field=option)
    if limit is not None and epsilon > limit:
        raise PrivacyError(f"the study has epsilon {epsilon:.4g}, above {option} {limit:g}{remark}")
