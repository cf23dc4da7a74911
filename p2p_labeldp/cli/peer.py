"""``peer``: runs one peer of one round, with its own key and example."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp import events
from p2p_labeldp.cli.options.exit_status import Once, locks_are_faults
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.options.policy import NUMBERS, EnrolmentKey, Limits, label_space_of, warn, warn_without_limit
from p2p_labeldp.cli.options.serving import Serving
from p2p_labeldp.cli.running_peers import take_part as take_part  # programs import it from here
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.deployment import example_file
from p2p_labeldp.deployment.example_file import class_named
from p2p_labeldp.deployment.shard import ShardContent, read_content
from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.network.options import keys_of, parse_learner_address
from p2p_labeldp.network.peer_causes import objection_in
from p2p_labeldp.wording import clock_time

if TYPE_CHECKING:
    from p2p_labeldp.api.peer_start import PeerStart
    from p2p_labeldp.data.user_tables.own_row import OwnRow
    from p2p_labeldp.network.exits import Exit

HELP = """\
In a terminal and without EXAMPLE, the command asks for the learner's address and for your answers. It keeps your key
and ledger itself, and has its own limits: epsilon 1, among at least 8 members. It then takes no options but --learner,
--tls-authority and --leave. Everything below is for a peer with a file, which needs --key, --classes and --learner.

EXAMPLE is a JSON file: {"features": {"age": 63, "sex": "male", "pressure": null}, "label": "no"}. The values are
written as in the learner's table, and null means unknown. A value that does not fit stops the peer before it joins.
The features can also be a list of numbers, which are used as they are.

The label leaves this process only encrypted for the learner. The learner sets the probability of a flip, or the amount
of noise, and can set it to none.

So give a limit, such as --max-epsilon 1. The peer computes the guarantee of the round itself and takes no part if a
limit is exceeded. Without a limit it warns, and accepts even a round that reveals its true label. When it accepts a
roster, it prints each epsilon and whom it holds against.

The learner chooses the rule of each roster. Only a roster against a malicious learner has its epsilon if the learner
breaks the protocol. For a curious roster, or a learner of version 0.2.0, the limits therefore apply to the local
epsilon, unless you give --trust-learner. Without --enrolment, anyone may join the peer's round, also members that the
learner makes up. Only --max-local-epsilon holds against them.

The state file records that the label was released: each label is released only once, to whatever learner. The state
file belongs to the key, and this command does not start with a key whose state file is missing. It also holds the
peer's round: after a crash, a reboot or SIGTERM, start the same command again, and the peer continues. Ctrl-C and
SIGUSR1 make it leave the round. If it has accepted a roster by then, it leaves for good, and its label is spent.

Without --listen the peer needs no open port, if the learner allows that with exchange.mail. It then sends requests only
to the learner, through HTTPS_PROXY if that is set. Give the learner as ID@https://HOST if the system's authorities know
its certificate. Stopping such a peer never ends its round. With --once it need not stay online either: it does what can
be done now, and says by when it must come back. The exit status is then 6 while the label is free, and 7 once it is
spent. A round takes up to six such visits, or eight if members leave. To give up, add --leave.

With --updates the peer takes part in private updates instead, and in nothing else: its features stay private too. It
only calls the learner, so it needs no --listen and no open port. --max-epsilon then limits one report, and
--max-local-epsilon the total of all its reports, in all runs. A value that does not fit then counts as unknown and only
causes a warning, because the learner would see the peer stop.

Example:

\b
    p2p-labeldp peer
    p2p-labeldp keygen alice.key
    p2p-labeldp peer alice.json --key alice.key --classes malignant,benign \\
        --listen 127.0.0.1:7801 --learner ID@127.0.0.1:7800 --max-epsilon 1
    p2p-labeldp peer bob.json --key bob.key --classes malignant,benign \\
        --listen 127.0.0.1:7802 --learner ID@127.0.0.1:7800 --max-epsilon 1 \\
        --contact ALICES_ID@127.0.0.1:7801
    p2p-labeldp peer dora.json --key dora.key --classes malignant,benign \\
        --learner ID@https://learner.example --max-epsilon 1 --once
    p2p-labeldp peer carol.json --key carol.key --classes malignant,benign \\
        --updates --learner ID@127.0.0.1:7800 --max-epsilon 6 --max-local-epsilon 18
"""
_SEE_HELP = "; see p2p-labeldp peer --help"
_LEARNER_ID = re.compile("[0-9a-fA-F]{64}@")


@grouped("limits", Limits, after={"contact": NUMBERS, "exit_status": "trust_learner", "updates": "max_delta mechanism"})
@grouped("serving", Serving, after="as_json")
def command(
    example: Annotated[
        str | None,
        typer.Argument(metavar="[EXAMPLE]", help="JSON file with features and label. Default: ask for them."),
    ] = None,
    key: Annotated[str | None, typer.Option(metavar="FILE", help="Key file, made by keygen.")] = None,
    classes: Annotated[str | None, typer.Option(metavar="A,B", help="Classes this peer expects, in order.")] = None,
    listen: Annotated[
        str | None,
        typer.Option(
            metavar="HOST:PORT",
            help="Address at which others reach this peer. Without it, the peer needs no open port.",
        ),
    ] = None,
    learner: Annotated[
        str | None,
        typer.Option(metavar="ID@HOST:PORT", help="The learner this peer expects. ID@https://HOST uses TLS."),
    ] = None,
    contact: Annotated[
        list[str] | None, typer.Option(metavar="ID@HOST:PORT", help="Peer to contact first; may be repeated.")
    ] = None,
    enrolment: Annotated[
        str | None,
        typer.Option(
            metavar="FILE",
            help="This peer's enrolment, made by enrol. Rounds must use the key that signed it, or --enrolment-key.",
        ),
    ] = None,
    enrolment_key: EnrolmentKey = None,
    state: Annotated[
        str | None,
        typer.Option(
            metavar="FILE",
            help="State file with the released labels and the round. Default: KEY.state next to the key.",
        ),
    ] = None,
    new_state: Annotated[
        bool,
        typer.Option(
            "--new-state",
            help="Create a new state file if the key's old one is lost. The label can then be released a second time.",
        ),
    ] = False,
    label_id: Annotated[
        str,
        typer.Option(
            metavar="NAME",
            help="Name of the example; must not reveal its label. Each key releases the label of one name once.",
        ),
    ] = "label",
    another_roster: Annotated[
        bool,
        typer.Option(
            "--another-roster",
            help="Release the same flipped label again, in another cluster. Then only the local epsilon holds.",
        ),
    ] = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print the outcome as one JSON object.")] = False,
    label_budget: Annotated[
        float | None,
        typer.Option(
            metavar="E",
            help="Largest total epsilon of the label, where a flip counts with its local epsilon. Allows masked sums"
            " in addition to other releases.",
        ),
    ] = None,
    exit_status: Annotated[
        bool, typer.Option("--exit-status", help="Without a report, exit with a status as `join` does instead of 0.")
    ] = False,
    updates: Annotated[
        bool, typer.Option("--updates", help="Take part in private updates, and never in a round of labels.")
    ] = False,
    once: Once = False,
    keep: Annotated[
        list[str] | None,
        typer.Option(metavar="COLUMN", help="Accept this column's number even if it is unusual; may be repeated."),
    ] = None,
    leave: Annotated[
        bool, typer.Option("--leave", help="Leave the round for good, erase its secrets, and tell the learner.")
    ] = False,
    context: typer.Context = None,  # type: ignore[assignment]  # typer passes it; other callers need not
    *,
    limits: Limits,
    serving: Serving,
) -> int:
    if example is None:
        return _hold_dialogue(context, learner=learner, tls_authority=serving.tls_authority, leave=leave)
    if key is None and _LEARNER_ID.search(example):
        raise ConfigurationError(
            "an address is given; type only `p2p-labeldp peer`, press Enter, and paste it when the dialogue asks",
            field="EXAMPLE",
        )
    key = _require_option(key, "--key")
    classes = _require_option(classes, "--classes")
    learner = _require_option(learner, "--learner")

    from p2p_labeldp.api.peer_start import PeerStart
    from p2p_labeldp.network.own_features import GivenRow

    if label_budget is not None:
        check_number(label_budget, "--label-budget", above=0)
    label_space = label_space_of(classes)
    own_example, row = _example_and_row(example, label_space, label_id=label_id, keep=keep or ())
    policy = limits.policy(enrolment_key)
    place = serving.operator_place()
    its_learner, is_secure = parse_learner_address(learner, "--learner")
    tls = serving.peer_tls(has_port=listen is not None, is_secure=is_secure)
    secret, _ = keys_of(key)
    start = PeerStart(
        example=own_example,
        label_space=label_space,
        given=GivenRow(row, lambda text: serving.say(f"warning: {text}")),
        learner=its_learner,
        policy=policy,
        key=Path(key),
        secret=lambda: secret,
        enrolment=enrolment,
        state=state,
        new_state=new_state,
        listen=listen,
        bind=serving.bind,
        contacts=contact or [],
        label_budget=label_budget,
        another_roster=another_roster,
        once=once,
        leave=leave,
    )
    run = partial(take_part, operator=place, tls=tls)
    with locks_are_faults(exit_status or once):
        status = (_send_updates if updates else _release_label)(start, run, serving, as_json=as_json)
    return int(status) if exit_status or once else 0


def _release_label(start: PeerStart, run: Callable[..., None], serving: Serving, *, as_json: bool) -> Exit:
    """Runs a peer in a round of labels to its outcome."""
    from p2p_labeldp.cli.output import peer_ending
    from p2p_labeldp.cli.output.peer_guarantee import Announcer
    from p2p_labeldp.cli.output.visits import Returns
    from p2p_labeldp.runtime.address import parse_place
    from p2p_labeldp.runtime.sockets.stop_signals import Stopping

    opened = start.for_labels(partial(parse_place, field="--listen"))
    as_text = not (serving.quiet or serving.log_json)
    on_event = None
    if log := serving.open_log():
        on_event = Announcer(log.say, log.hear)
    elif as_text:
        on_event = Announcer(lambda line: typer.echo(f"{'':10}{line}", err=True), _say)
    endings: list[events.Ended] = []
    objections = _Objections(on_event)
    returns = Returns(objections)

    def outcome(ended: events.Ended) -> None:
        endings.append(ended)
        tell_outcome(ended, as_json=as_json, further=returns.fields(ended.peer, spent=bool(returns) and party.spent))

    with opened as party, Stopping() as stopping:
        if as_text:
            where = f"@{start.listen}" if start.listen else ", without an open port"
            typer.echo(f"this peer is {party.name}{where}", err=True)
        if not start.leave:
            warn_without_limit(start.policy, budget=start.label_budget, log_json=serving.log_json)
        run([party], tell=returns, ended=outcome, stopping=stopping)
        spent = party.spent

    ended = endings[0] if endings else None
    has_left = start.leave and returns.explained is not None
    status, line = peer_ending.of(
        ended,
        spent=spent,
        stopped=stopping.asked and not has_left,
        interrupted=stopping.interrupted and not has_left,
        objection=objections.last,
        explained=returns.explained,
    )
    if returns and not returns.has_fault:
        status, line = returns.ending(spent=spent, stopped=stopping.asked)
    if (status or returns.explained) and as_text:
        typer.echo(line, err=True)
    elif status and (stopping.asked or returns or returns.has_fault):  # the outcome does not say whether to come back
        serving.say(line)
    return status


def _hold_dialogue(
    context: typer.Context | None, *, learner: str | None, tls_authority: str | None, leave: bool
) -> int:
    from p2p_labeldp.cli.dialogue import options, terminal

    if context is None or not terminal.is_available():
        raise ConfigurationError(
            "Missing argument 'EXAMPLE'; only in a terminal can the command ask instead (in Git Bash, type"
            f" `winpty p2p-labeldp peer`, or use PowerShell){_SEE_HELP}"
        )
    options.refuse_others(context)

    from p2p_labeldp.cli.dialogue import conversation

    with terminal.Terminal() as own_terminal:
        return conversation.run_dialogue(own_terminal, address=learner, tls_authority=tls_authority, leave=leave)


def _require_option(value: str | None, option: str) -> str:
    """Returns an option that a peer with a file needs. The error has the words of typer for a required option."""
    if value is None:
        raise ConfigurationError(f"Missing option '{option}'{_SEE_HELP}")
    return value


class _Objections:
    """Passes on events, and remembers the ``last`` reason for which the round did not fit the peer."""

    def __init__(self, tell: Callable[[events.Event], None] | None) -> None:
        self._tell = tell
        self.last = ""

    def __call__(self, event: events.Event) -> None:
        self.last = objection_in(event) or self.last
        if self._tell is not None:
            self._tell(event)


def _send_updates(start: PeerStart, run: Callable[..., None], serving: Serving, *, as_json: bool) -> Exit:
    """Runs a peer of private updates to its outcome."""
    from p2p_labeldp.cli.optional import update_peer as output
    from p2p_labeldp.cli.output.visits import Returns
    from p2p_labeldp.optional.updates.peer import NO_TOTAL_LIMIT
    from p2p_labeldp.runtime.sockets.stop_signals import Stopping

    policy = start.limits_for_updates()
    log = serving.open_log()
    as_text = not (serving.quiet or serving.log_json)
    objections = _Objections(log.hear if log else _say if as_text else None)
    returns = Returns(objections)
    endings: list[events.Ended] = []
    announce = output.announcer(serving.say, budget=policy.budget)
    with start.for_updates(policy, announce) as party, Stopping() as stopping:
        serving.say(f"this peer is {party.name}")
        if policy.budget is None:
            warn(NO_TOTAL_LIMIT.format("--max-local-epsilon"), serving.log_json)
        run([party], tell=returns, ended=endings.append, stopping=stopping)
        spent = party.spent if sys.stderr.isatty() else None  # anything else may be a log
        status, line = output.ending(
            endings[0],
            spent=spent,
            answered=party.has_answered,
            budget=policy.budget,
            stopped=stopping.asked,
            objection=objections.last,
            explained=returns.explained,
        )
    tell_outcome(endings[0], as_json=as_json)
    if as_text:
        typer.echo(line, err=True)
    return status


def tell_outcome(outcome: events.Ended, *, as_json: bool, further: Mapping[str, object] | None = None) -> None:
    """Prints how the round ended for a peer, as a sentence or as JSON with any ``further`` keys."""
    fields = {"peer": outcome.peer, "outcome": outcome.outcome.value, "reason": outcome.reason, **(further or {})}
    sentence = str(outcome.outcome) + (f" ({outcome.reason})" if outcome.reason else "")
    print(json.dumps(fields) if as_json else sentence, flush=True)


def _say(event: events.Event) -> None:
    match event:
        case events.Joined():
            text = f"joined cluster {event.cluster}"
        case events.Patient():
            text = f"if parties are missing, this round waits for them at most until {clock_time(event.seconds)}"
        case events.RosterDue():
            text = f"this peer accepts a roster only until {clock_time(event.seconds)}, so that there is time to finish"
        case events.Gathered():
            text = f"{event.records} members known"
        case events.Committed():
            text = f"accepted the roster: {event.size} members"
        case events.Asked():
            text = "requested a member's flipped label"
        case events.Took():
            text = f"received the pool: {int.from_bytes(event.pool).bit_count()} members"
        case events.Reported():
            text = "reported"
        case events.Contributed():
            text = f"answered round {event.round + 1}"
        case events.Rejected():
            text = f"refused: {event.about}"
        case _:
            return
    typer.echo(f"{event.at:6.1f} s  {text}", err=True)


def _example_and_row(
    file: str, label_space: LabelSpace, *, label_id: str, keep: Sequence[str]
) -> tuple[Example, OwnRow]:
    """Reads the owner's file. The features of the example are settled later, from the row."""
    from p2p_labeldp.data.user_tables.own_row import OwnRow

    features, label = example_file.read(file, field="EXAMPLE")
    if isinstance(features, dict):
        row = OwnRow.of(features.values(), features, is_raw=True, keep=keep)
    else:
        row = OwnRow.of(features, keep=keep)
    content = ShardContent(features=list(row.numbers), label=label)
    return example_of(content, label_space, label_id=label_id, whose=f"in {file!r}", field="EXAMPLE"), row


def read_example(file: str, label_space: LabelSpace, *, label_id: str) -> Example:
    """Reads one example with a list of features from a JSON file. Errors never contain the label.

    ``label_id`` names the example. The path is not used as its name, because one file can have several paths.
    """
    content = read_content(file, field="EXAMPLE")
    return example_of(content, label_space, label_id=label_id, whose=f"in {file!r}", field="EXAMPLE")


def example_of(content: ShardContent, label_space: LabelSpace, *, label_id: str, whose: str, field: str) -> Example:
    """Returns the example of a file's content. An error says ``whose`` label is wrong, and never the label."""
    if (label := class_named(content.label, label_space.classes)) is None:
        raise ConfigurationError(
            f"the label {whose} is not a class of this round; it must be one of {', '.join(label_space.classes)}",
            field=field,
        )
    return Example(features=tuple(content.features), label=label_space.classes.index(label), label_id=label_id)
