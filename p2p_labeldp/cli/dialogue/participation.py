"""Runs the person's peer in the round that they were shown, and tells them how it goes."""

import time
from dataclasses import replace

from p2p_labeldp import events
from p2p_labeldp.cli.dialogue.earlier_answers import describe_use
from p2p_labeldp.cli.dialogue.own_folder import OwnFolder
from p2p_labeldp.cli.dialogue.preview import mention_proxy
from p2p_labeldp.cli.dialogue.quoting import quote
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.cli.running_peers import take_part
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.peer_causes import explain_outcome, objection_in, objection_parts
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.randomness import secure
from p2p_labeldp.reports.chances import about_guessing
from p2p_labeldp.runtime.address import MERGEABLE, Address
from p2p_labeldp.runtime.sockets.stop_signals import Stopping
from p2p_labeldp.runtime.sockets.tls import Tls
from p2p_labeldp.user_io.objections import needed_options
from p2p_labeldp.user_io.wording import rounded_up

_SHORT_ID_DIGITS = 4  # as in the learner's list of those who have joined
_CAUSE_COLUMNS = 300
_TO_CONTINUE = "To continue, run `p2p-labeldp peer` again with the same address."
TO_WITHDRAW = "To withdraw, run `p2p-labeldp peer --leave`."
NOT_TOLD = "The organiser could not be told, so the others may wait for you."
_TOO_FEW_FLIPS = (
    "Your group is so small that it needs more noise than the organiser has given it. Ask the organiser to update"
    " p2p-labeldp, or to form groups of at least 20."
)
_ORDINARY_ENDINGS: dict[events.Outcome | events.Reason, str] = {
    events.Outcome.LATE: "The round has gone on without you, or is over.",
    events.Reason.CLUSTER_TOO_SMALL: "Too few people have joined your group, so it does not report.",
    events.Reason.NO_POOL: "Your group could not report, because too many people were away or the round ended early.",
    events.Reason.NOT_IN_POOL: "You have nothing to report, because you or a member that you needed were away. That is"
    " usual when somebody leaves.",
}


def build_setup(
    folder: OwnFolder, example: Example, *, label_space: LabelSpace, learner: Address, round_id: bytes
) -> PeerSetup:
    """Returns the person's peer, still without limits and enrolment.

    A peer with a file derives its flip from its key. Here the key and the flipped label in the ledger would then give
    the private answer, which is stored nowhere. So the flip comes from a secret that exists only in this process.
    """
    host, port = MERGEABLE
    return PeerSetup(
        keys=folder.keys,
        coins=secure(),
        example=example,
        label_space=label_space,
        host=host,
        port=port,
        learner=learner,
        contacts=(),
        sequence=time.time_ns() // 1_000_000,  # only has to grow with every start
        store=folder.store,
        is_attended=True,
        only_round=round_id,
    )


def leave(setup: PeerSetup, tls: Tls | None) -> bool:
    """Leaves the peer's round for good, and tries for a few seconds to tell its learner. Returns whether it could."""
    heard: list[events.Event] = []
    leaver = replace(setup, leave=True)
    with Stopping() as stopping:
        take_part([leaver], tell=heard.append, ended=lambda _: None, stopping=stopping, operator=None, tls=tls)
    if stopping.asked:
        raise KeyboardInterrupt
    return not any(isinstance(event, events.Explained) and event.is_unannounced for event in heard)


def run(terminal: Terminal, folder: OwnFolder, setup: PeerSetup, tls: Tls | None) -> Exit:
    """Takes part until the round has ended for this peer, or until a signal, which only interrupts it."""
    progress = _Progress(terminal)
    outcomes: list[events.Ended] = []

    def tell_of_silence(is_silent: bool) -> None:
        """The peer keeps asking, because a learner that restarts is silent too."""
        if not is_silent:
            terminal.say("The organiser answers again. Keep this window open.")
            return
        terminal.say(
            "The organiser does not answer, so the round is probably over."
            f" {describe_use(folder, setup.example.label_id)} Press Ctrl-C to stop, or wait if the round goes on."
        )
        mention_proxy(terminal, setup.learner, tls)
        if setup.is_in_a_round and not setup.spent:
            terminal.say(TO_WITHDRAW)

    setup = replace(setup, on_no_manifest=lambda _reason: tell_of_silence(True), on_silence=tell_of_silence)
    if setup.is_in_a_round:
        terminal.say(f"Continuing as {_short_id(setup.name)}. Keep this window open.")
    with Stopping() as stopping:
        take_part([setup], tell=progress, ended=outcomes.append, stopping=stopping, operator=None, tls=tls)
    if outcomes[0].outcome is events.Outcome.REPORTED:
        terminal.say(progress.report_sentence())
        terminal.say("You can close this window. Your receipt, for `p2p-labeldp verify --receipt`, is in:")
        terminal.show(f"  {folder.keep_receipt()}")
        terminal.say("Never send anybody another file of that folder, because it can give your answers away.")
        return Exit.REPORTED
    answer = describe_use(folder, setup.example.label_id)
    next_steps = f"{_TO_CONTINUE} {TO_WITHDRAW}" if setup.is_in_a_round and not setup.spent else _TO_CONTINUE
    if stopping.asked:
        terminal.show()
        terminal.say(f"Stopped. {answer} {next_steps}")
        return Exit.STOPPED
    terminal.say(progress.why_no_report(outcomes[0]))
    if setup.is_in_a_round:
        terminal.say(f"Interrupted. {answer} {next_steps}")
        return Exit.FAULT
    terminal.say(f"You have no receipt. {answer}")
    return Exit.SPENT if setup.spent else Exit.FREE


class _Progress:
    """Hears the peer's public events, none of which depends on the label, and tells the person of the main steps."""

    def __init__(self, terminal: Terminal) -> None:
        self._terminal = terminal
        self._guarantee: events.Guaranteed | None = None
        self.objection = ""
        self._needed: set[str] = set()
        self.explained: events.Explained | None = None

    def __call__(self, event: events.Event) -> None:
        self.objection = objection_in(event) or self.objection
        self._needed |= needed_options(objection_parts(event))
        match event:
            case events.Joined():
                self._terminal.say(f"Joined as {_short_id(event.peer)}. Keep this window open until the round is over.")
                self._terminal.say("Until it starts, Ctrl-C keeps your answer unused.")
            case events.Guaranteed():
                self._guarantee = event
                self._terminal.say(f"The round has started with {event.size} members. Your answer now counts as given.")
            case events.Explained():
                self.explained = event

    def why_no_report(self, ended: events.Ended) -> str:
        """Returns the reason. Only a fault is called one, because people would otherwise try again."""
        if ordinary := _ORDINARY_ENDINGS.get(ended.reason or ended.outcome):
            return ordinary
        if ended.reason is events.Reason.POLICY and "--max-delta" in self._needed:  # the dialogue has no such option
            return _TOO_FEW_FLIPS
        cause = quote(explain_outcome(ended, self.objection, self.explained), _CAUSE_COLUMNS)
        return f"Something went wrong. These details may quote the organiser: {cause}"

    def report_sentence(self) -> str:
        """Returns the text for a peer that has reported, with the guarantee that it has calculated for its roster."""
        guarantee = self._guarantee
        if guarantee is None:
            return "Reported."
        return (
            f"Reported among {guarantee.size}: epsilon {guarantee.epsilon:g} at delta 1/{1 / guarantee.delta:.0f},"
            f" local epsilon {rounded_up(guarantee.local_epsilon)}. The local epsilon holds even against an"
            f" organiser with allies: from this round, {about_guessing(guarantee.local_epsilon, 0.0)}."
        )


def _short_id(name: events.Name) -> str:
    return str(name)[:_SHORT_ID_DIGITS]
