"""``shard``: runs several peers of one round in one process, for example in a container."""

from __future__ import annotations

from contextlib import AbstractContextManager, ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.cli.options import exit_status as statuses
from p2p_labeldp.cli.options.policy import policy_of, warn_without_limit
from p2p_labeldp.cli.options.tls import Bind, TlsAuthority, TlsCertificate, TlsKey, bind_of, tls_of
from p2p_labeldp.cli.output.logs import JsonLines, LogJson, OperatorPlace
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network.options import SECRET_BYTES, address_of

if TYPE_CHECKING:
    from p2p_labeldp.deployment.shard import Member, Shard
    from p2p_labeldp.events import Ended
    from p2p_labeldp.network.peer_setup import PeerSetup
    from p2p_labeldp.protocol.peer.policy import Policy

HELP = """Run several peers of one round in one process.

FILE is a JSON file written by `deploy`. It has learner (ID@HOST:PORT), classes, host, limits (the options of `peer`)
and peers, each with key, port, example and contacts. It contains secrets, so only its owner should be able to read it.
Each peer has its own state file in --state. Without a limit on epsilon the learner chooses how much is revealed, and
this command warns.

With --exit-status, the status is 0 when every peer has an outcome. After SIGTERM the same command continues.

All peers share one process. Anyone who can read its memory can read all their labels.

Example:

\b
    p2p-labeldp deploy compose by-hand --peers 3 --shards 1 --out trial
    p2p-labeldp shard trial/secrets/shard-0.json --state trial/state
"""


def command(
    file: Annotated[str, typer.Argument(metavar="FILE", help="Settings file of the peers.")],
    state: Annotated[str, typer.Option(metavar="DIR", help="Directory for the state files; created if missing.")],
    as_json: Annotated[bool, typer.Option("--json", help="Print each outcome as one JSON object.")] = False,
    operator: OperatorPlace = None,
    bind: Bind = None,
    tls_certificate: TlsCertificate = None,
    tls_key: TlsKey = None,
    tls_authority: TlsAuthority = None,
    log_json: LogJson = False,
    quiet: Annotated[bool, typer.Option("--quiet", help="Show no progress; warnings stay.")] = False,
    exit_status: statuses.ExitStatus = False,
) -> None:
    """Runs ``p2p-labeldp shard``, which ``HELP`` describes."""
    from msgspec.structs import asdict

    from p2p_labeldp.cli.output.peer_guarantee import Announcer
    from p2p_labeldp.cli.peer import take_part, tell_outcome
    from p2p_labeldp.deployment.shard import read
    from p2p_labeldp.engines.processes.parent_death import raise_descriptor_limit
    from p2p_labeldp.events import Outcome
    from p2p_labeldp.network.stop_signals import Stopping
    from p2p_labeldp.protocol.address import parse_place

    shard = read(file)
    policy = policy_of(**asdict(shard.limits))
    place = None if operator is None else parse_place(operator, field="--operator")
    tls = tls_of(tls_certificate, tls_key, tls_authority)
    raise_descriptor_limit()
    lines, on_event = JsonLines(), None
    say = lines.say if log_json else (lambda _line: None) if quiet else partial(typer.echo, err=True)
    if log_json:
        lines.attach()
    if log_json or not quiet:
        on_event = Announcer(say, lines.hear if log_json else None)
    with statuses.locks_are_faults(exit_status), Stopping() as stopping, ExitStack() as stack:
        setups = [_party(shard, member, Path(state), policy=policy, bind=bind_of(bind)) for member in shard.peers]
        waiting = {party.name: party for party in map(stack.enter_context, setups)}
        if not log_json:
            say(f"{len(waiting)} peers at {shard.host}")
        warn_without_limit(policy, option="limits.max_epsilon in FILE (--max-epsilon of `peer`)", log_json=log_json)

        def ended(outcome: Ended) -> None:
            del waiting[outcome.peer]
            tell_outcome(outcome, as_json=as_json)

        for last in [party.last_outcome() for party in waiting.values() if exit_status]:
            if last is not None and last.outcome is Outcome.REPORTED:  # its learner may be gone by now
                ended(last)
        if parties := list(waiting.values()):
            take_part(
                parties, tell=on_event, ended=ended, stopping=stopping, operator=place, tls=tls, resumable=exit_status
            )
    if exit_status and waiting:
        statuses.end_stopped(say)


def _party(
    shard: Shard, member: Member, state: Path, *, policy: Policy, bind: str | None
) -> AbstractContextManager[PeerSetup]:
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.data.labels import Example, LabelSpace
    from p2p_labeldp.network import deployed_peers
    from p2p_labeldp.protocol.address import parse_place
    from p2p_labeldp.randomness import Secret

    label_space = LabelSpace(classes=tuple(shard.classes))
    if member.example.label not in label_space.classes:
        raise ConfigurationError(
            f"the label of a peer is not a class of this round; it must be one of {', '.join(label_space.classes)}",
            field="FILE",
        )
    place, secret = parse_place(f"{shard.host}:{member.port}", field="FILE"), _secret(member.key)
    try:
        state.mkdir(parents=True, exist_ok=True)
    except OSError as exc:
        raise ConfigurationError(f"{str(state)!r} can't be written to: {exc.strerror}", field="--state") from exc
    label = label_space.classes.index(member.example.label)
    return deployed_peers.opened(
        Example(features=tuple(member.example.features), label=label, label_id=member.label_id),
        label_space,
        secret=secret,
        key=state / Keys(Secret(secret).identity()).peer_id.hex(),
        place=place,
        learner=address_of(shard.learner, "FILE"),
        contacts=[address_of(text, "FILE") for text in member.contacts],
        policy=policy,
        bind=bind,
    )


def _secret(text: str) -> bytes:
    try:
        secret = bytes.fromhex(text)
    except ValueError:
        secret = b""
    if len(secret) != SECRET_BYTES:
        raise ConfigurationError("the key of a peer is invalid; 64 hexadecimal digits are needed", field="FILE")
    return secret
