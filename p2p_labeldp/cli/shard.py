"""``shard``: runs several peers of one round in one process, for example in a container."""

from __future__ import annotations

from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from p2p_labeldp.cli.options import exit_status as statuses
from p2p_labeldp.cli.options.garbage_collection import rare_collections
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.options.policy import TrustLearner, warn, warn_without_limit
from p2p_labeldp.cli.options.serving import Serving
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.deployment.shard import Member, Shard, ShardLimits, read
from p2p_labeldp.errors import ConfigurationError, refusing_path, renaming_field
from p2p_labeldp.events import Ended, Outcome
from p2p_labeldp.network.options import address_of, bind_of, bytes_of, parse_learner_address, policy_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from p2p_labeldp.network.peer_setup import PeerSetup
    from p2p_labeldp.optional.updates.peer import UpdatePeer
    from p2p_labeldp.protocol.peer.policy import Policy

    _OpenPeer = Callable[..., AbstractContextManager[PeerSetup | UpdatePeer]]
    """Opens a member's state file, given the arguments that the functions ``opened`` of both pipelines share."""

HELP = """\
FILE is a JSON file written by `deploy`. It has learner (ID@HOST:PORT), classes, host, limits (the options of `peer`)
and peers, each with key, port, example, contacts and enrolment. It contains secrets, so only its owner should be able
to read it. Each peer has its own state file in --state. Without a limit on epsilon the learner chooses how much is
revealed, and this command warns.

With "updates": true in FILE, the peers take part in private updates and in nothing else, as with `peer --updates`.

After a crash, a reboot or SIGTERM, the same command continues the round. SIGUSR1 makes the peers leave it, and so does
Ctrl-C without --exit-status. With that option, the status is 0 only when every peer has an outcome.

A peer with the port 0 and no contacts needs no open port, as with `peer` without --listen. If all are such peers,
--once makes one visit for each. The status is then 6 or 7 if any must come back, and 7 if one of those has spent its
label.

All peers share one process. Anyone who can read its memory can read all their labels.

Example:

\b
    p2p-labeldp deploy compose by-hand --peers 3 --shards 1 --out trial
    p2p-labeldp shard trial/secrets/shard-0.json --state trial/state
"""


@grouped("serving", Serving, after="as_json")
@rare_collections()
def command(
    file: Annotated[str, typer.Argument(metavar="FILE", help="Settings file of the peers.")],
    state: Annotated[str, typer.Option(metavar="DIR", help="Directory for the state files; created if missing.")],
    as_json: Annotated[bool, typer.Option("--json", help="Print each outcome as one JSON object.")] = False,
    exit_status: statuses.ExitStatus = False,
    trust_learner: TrustLearner = False,
    once: statuses.Once = False,
    *,
    serving: Serving,
) -> None:
    from msgspec.structs import asdict, replace

    from p2p_labeldp.cli.output.peer_guarantee import Announcer
    from p2p_labeldp.cli.output.visits import Returns
    from p2p_labeldp.cli.peer import take_part, tell_outcome
    from p2p_labeldp.network import key_state
    from p2p_labeldp.runtime.processes.parent_death import raise_descriptor_limit
    from p2p_labeldp.runtime.sockets.stop_signals import Stopping

    shard = read(file)
    limits = asdict(replace(shard.limits, trust_learner=True) if trust_learner else shard.limits)
    policy = policy_of(**limits)
    place = serving.operator_place()
    has_port = any(one.port for one in shard.peers)
    tls = serving.peer_tls(has_port=has_port, is_secure=parse_learner_address(shard.learner, "FILE")[1])
    if once and has_port:
        raise ConfigurationError("it needs peers without a port; give each the port 0 in FILE", field="--once")
    bind = bind_of(serving.bind)
    raise_descriptor_limit()
    log = serving.open_log()

    def say(line: str) -> None:
        serving.say(_with_keys_of_file(line))

    on_event = None
    if log is not None:
        on_event = Announcer(say, log.hear)
    elif not serving.quiet:
        on_event = Announcer(say, None)
    returns = Returns(on_event)
    spent = set()
    with statuses.locks_are_faults(exit_status or once), Stopping() as stopping, ExitStack() as stack:
        open_peer = (
            _for_updates(shard, policy, serving, once) if shard.updates else _for_labels(shard, policy, bind, once)
        )
        setups = [_party(shard, member, Path(state), open_peer) for member in shard.peers]
        with key_state.override_lost_state_remedy():
            waiting = {party.name: party for party in map(stack.enter_context, setups)}
        if log is None:
            serving.say(
                f"{len(waiting)} peers " + (f"at {shard.host}" if has_port or shard.updates else "without an open port")
            )
        if not shard.updates:
            option = "limits.max_epsilon in FILE (--max-epsilon of `peer`)"
            warn_without_limit(policy, option=option, log_json=bool(log))

        def ended(outcome: Ended) -> None:
            party = waiting.pop(outcome.peer)
            if outcome.outcome is Outcome.WAITING and party.spent:
                spent.add(outcome.peer)
            tell_outcome(outcome, as_json=as_json, further=returns.fields(outcome.peer, spent=outcome.peer in spent))

        for party in list(waiting.values()) if exit_status else ():
            last = None if party.has_changed_learner else party.last_outcome()
            if last is not None and (last.outcome is Outcome.REPORTED or party.spent):  # its learner may be gone by now
                ended(last)
        if repeated := len(setups) - len(waiting):
            serving.say(f"{repeated} of {len(setups)} peers had already finished; their stored outcomes are repeated")
        if parties := list(waiting.values()):
            take_part(
                parties, tell=returns, ended=ended, stopping=stopping, operator=place, tls=tls, resumable=exit_status
            )
    if returns.explained is not None and returns.has_fault and (exit_status or once):
        raise OSError(f"{returns.explained.cause}. {statuses.AFTER_A_FAULT}")
    if returns:
        status, line = returns.ending(spent=bool(spent), stopped=stopping.asked)
        serving.say(line)
        raise typer.Exit(status.value if exit_status or once else 0)
    if exit_status and waiting:
        statuses.end_stopped(serving.say)
    if stopping.interrupted:
        serving.say(statuses.INTERRUPTED)
    elif stopping.asked and not shard.updates:
        serving.say("stopped by a signal: the peers that had accepted a roster have left their round for good")


def _with_keys_of_file(line: str) -> str:
    """Replaces the limits of ``peer`` in a line by their keys in a shard's file."""
    for key in ShardLimits.__struct_fields__:
        line = line.replace(f"--{key.replace('_', '-')} ", f"FILE's limits.{key} ")
    return line


def _for_labels(shard: Shard, policy: Policy, bind: str | None, once: bool) -> _OpenPeer:
    from p2p_labeldp.network import deployed_peers
    from p2p_labeldp.runtime.address import parse_place

    has_port = any(member.port for member in shard.peers)

    def open_peer(member: Member, **common: Any) -> AbstractContextManager[PeerSetup]:
        place = parse_place(f"{shard.host}:{member.port}", field="FILE") if member.port else None
        contacts = [address_of(text, "FILE") for text in member.contacts]
        if contacts and not member.port:
            raise ConfigurationError(
                "a peer with the port 0 talks only to the learner; remove its contacts", field="FILE"
            )
        own: dict[str, Any] = {
            "place": place,
            "contacts": contacts,
            "bind": bind if member.port or not has_port else None,
        }
        return deployed_peers.opened(**common | own, policy=policy, once=once)

    return open_peer


def _for_updates(shard: Shard, policy: Policy, serving: Serving, once: bool) -> _OpenPeer:
    from p2p_labeldp.cli.optional.update_peer import announcer
    from p2p_labeldp.optional.updates import peer

    peer.refuse_visits(once)
    contacts = any(member.contacts or member.port for member in shard.peers)
    with renaming_field({"--listen": "FILE: port or contacts"}):
        limits = peer.policy_of(policy, bind=serving.bind, listen=contacts)
    announce = announcer(serving.say, budget=limits.budget)
    if limits.budget is None:
        warn(peer.NO_TOTAL_LIMIT.format("limits.max_local_epsilon in FILE"), serving.log_json)

    def open_peer(_member: Member, **common: Any) -> AbstractContextManager[UpdatePeer]:
        return peer.opened(**common, policy=limits, on_run=announce)

    return open_peer


def _party(
    shard: Shard, member: Member, state: Path, open_peer: _OpenPeer
) -> AbstractContextManager[PeerSetup | UpdatePeer]:
    from p2p_labeldp import durable_files
    from p2p_labeldp.cli.peer import example_of
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.randomness import Secret

    label_space = LabelSpace(classes=tuple(shard.classes))
    example = example_of(member.example, label_space, label_id=member.label_id, whose="of a peer", field="FILE")
    secret = bytes_of(member.key)
    if secret is None:
        raise ConfigurationError("the key of a peer is invalid; 64 hexadecimal digits are needed", field="FILE")
    try:
        enrolment = bytes.fromhex(member.enrolment) if member.enrolment else None
    except ValueError:
        raise ConfigurationError("the enrolment of a peer is not hexadecimal", field="FILE") from None
    with refusing_path(state, "written to", field="--state"):
        durable_files.create_directory(state)
    return open_peer(
        member,
        example=example,
        label_space=label_space,
        secret=secret,
        enrolment=enrolment,
        key=state / Keys(Secret(secret).identity()).peer_id.hex(),
        learner=parse_learner_address(shard.learner, "FILE")[0],
    )
