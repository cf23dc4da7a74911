"""``doctor``: how many peers this machine can run, or whether it can take part in a study."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from p2p_labeldp.engines.processes.capacity import Capacity
    from p2p_labeldp.engines.processes.machine_limits import MachineLimits

HELP = """Show how many peers this machine can run.

Each peer counts as one process. Memory and processes are those that are free now on this machine, or in the container
or control group (version 1 or 2) of this process. Cores set no limit: with more peers a round only takes longer.

With an invitation it tests the clock and the connections to learner and relays instead. This does not join the study.

Example:

\b
    p2p-labeldp doctor
    p2p-labeldp doctor --peers 1000   # exit status 1 if they don't fit
    p2p-labeldp doctor heart.invite   # exit status 1 if a test fails
"""

NOT_ENOUGH = 1


def command(
    peers: Annotated[int | None, typer.Option(metavar="N", help="Check whether N peers can run.", min=1)] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print everything as one JSON object.")] = False,
    file: Annotated[str | None, typer.Argument(metavar="[INVITATION]", help="File that `invite` wrote.")] = None,
    state: Annotated[
        str | None, typer.Option(metavar="DIR", help="State of `join`: also list the codes of the sites that it knows.")
    ] = None,
) -> int:
    """Runs ``p2p-labeldp doctor``, which ``HELP`` describes."""
    if file is not None:
        return _study(file, state, as_json=as_json)
    if state is not None:
        raise ConfigurationError("given without an invitation; add the invitation file to the command", field="--state")

    from dataclasses import asdict

    from p2p_labeldp.engines.processes import capacity, machine_limits

    limits = machine_limits.read()
    fits = capacity.of(limits)
    enough = peers is None or peers <= fits.peers
    if as_json:
        typer.echo(json.dumps({"limits": asdict(limits), "capacity": asdict(fits), "enough": enough}))
    else:
        typer.echo("\n".join(_lines(limits, fits)))
    if not enough:
        typer.echo(
            f"p2p-labeldp: {peers:,} peers can't run here: the limit on {fits.bound_by} allows {fits.peers:,}", err=True
        )
    return 0 if enough else NOT_ENOUGH


def _study(file: str, state: str | None, *, as_json: bool) -> int:
    import asyncio
    from pathlib import Path

    from p2p_labeldp.cli import study_doctor
    from p2p_labeldp.cli.output.answers import printable
    from p2p_labeldp.sites import invitation, site_state

    invited = invitation.read(file)
    listed = [] if state is None else study_doctor.admitted(site_state.site_list(Path(state), invited))
    checks = asyncio.run(study_doctor.checks(invited)) + listed
    if as_json:
        typer.echo(json.dumps({"checks": [{"check": name, "ok": ok, "text": text} for name, ok, text in checks]}))
    else:
        for name, ok, text in checks:
            typer.echo(printable(f"{name:<9} {'ok' if ok else 'FAILED':<7} {text}"))
    return 0 if all(ok for _, ok, _ in checks) else NOT_ENOUGH


def _lines(limits: MachineLimits, fits: Capacity) -> list[str]:
    from p2p_labeldp.crypto.http_signatures import ALLOWED_SKEW_SECONDS

    def peers(resource: str) -> str:
        return f"for {fits.by[resource]:,} peers" if resource in fits.by else "no limit"

    error = limits.clock_error_seconds
    clock = "not synchronised" if error is None else f"accurate to {error:.3g} s"
    memory = "unknown" if limits.memory is None else f"{limits.memory / 1e9:.2f} GB left"
    processes = "unknown" if limits.processes is None else f"{limits.processes:,} left"
    return [
        f"memory       {memory} ({limits.memory_of}): {peers('memory')}",
        f"processes    {processes} ({limits.processes_of}): {peers('processes')}",
        f"descriptors  {limits.descriptors:,} a process: {peers('descriptors')}",
        f"addresses    {limits.addresses:,} on loopback: {peers('addresses')}",
        f"clock        {clock}; a peer whose clock is more than {ALLOWED_SKEW_SECONDS:g} s off cannot take part",
        f"cores        {limits.cores:g}",
        f"largest      {fits.peers:,} peers, limited by {fits.bound_by}; a round takes {fits.round_seconds:.0f} s",
    ]
