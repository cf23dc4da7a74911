"""The steps of the dialogue, in their order.

Everything that can refuse the round comes first, so that nobody types in vain. The private answer comes last, after the
person has agreed. Until then the person's key has sent nothing, and the round in their state file is unchanged.
"""

import time
from dataclasses import dataclass, replace

from msgspec import structs

from p2p_labeldp.cli.app import INTERRUPTED
from p2p_labeldp.cli.dialogue import (
    earlier_answers,
    enrolment,
    limits,
    own_folder,
    participation,
    preview,
    private_answer,
    public_answers,
)
from p2p_labeldp.cli.dialogue.preview import OrganiserAddress, ask_organiser, parse_organiser
from p2p_labeldp.cli.dialogue.quoting import quote
from p2p_labeldp.cli.dialogue.terminal import DialogueDeclined, Terminal
from p2p_labeldp.cli.usage.peer import PeerOptions
from p2p_labeldp.data import copies
from p2p_labeldp.data.labels import NO_LABEL, Example, LabelSpace
from p2p_labeldp.data.user_tables import column_description
from p2p_labeldp.errors import ConfigurationError, MalformedMessage, PeerUnreachable
from p2p_labeldp.events import Outcome
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol.peer.checks.policy import disagreement
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.stored_events import Described
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.runtime.sockets.http.proxy import advice_for
from p2p_labeldp.user_io.objections import parts_of, spelt

_REASON_COLUMNS = 300
_NOTHING_TO_LEAVE = "You are in no round, so there is nothing to leave."


class _Refused(Exception):
    """The person cannot join this round. The text says why, in a full sentence."""


def main(options: PeerOptions) -> int:
    """Holds the dialogue in the terminal of this process. ``usage/peer.py`` has the options."""
    authority = options.serving.tls_authority
    with Terminal() as terminal:
        return run_dialogue(terminal, address=options.learner, tls_authority=authority, leave=options.leave)


def run_dialogue(terminal: Terminal, *, address: str | None, tls_authority: str | None, leave: bool = False) -> int:
    """Holds the whole dialogue, takes part in the round or leaves it, and returns the exit status."""
    try:
        if leave:
            _withdraw(terminal, address=address, tls_authority=tls_authority)
            return 0
        organiser = (
            ask_organiser(terminal, tls_authority) if address is None else parse_organiser(address, tls_authority)
        )
        shown = _fetch_preview(terminal, organiser)
        with own_folder.open_or_create() as folder:
            folder.keep_receipt()  # the last dialogue can have been killed before it did so
            setup = _Interview(terminal, folder, organiser, shown).prepare_peer()
            return participation.run(terminal, folder, setup, organiser.tls).value
    except _Refused as refusal:
        terminal.say(f"{refusal} Nothing was sent.")
        return Exit.REFUSED.value
    except DialogueDeclined:
        terminal.say("Stopped. Nothing was sent.")
        return Exit.REFUSED.value
    except KeyboardInterrupt, EOFError:
        terminal.show()
        terminal.say("Stopped. Run `p2p-labeldp peer` to start again.")
        return INTERRUPTED


def _fetch_preview(terminal: Terminal, organiser: OrganiserAddress) -> preview.Preview:
    def say_why(reason: str) -> None:
        terminal.say(f"No answer yet, so trying for a minute: {quote(reason, _REASON_COLUMNS)}")
        preview.mention_proxy(terminal, organiser.learner, organiser.tls)
        _recall_last_answer(terminal, organiser)

    try:
        return event_loop.run(preview.fetch(organiser.learner, organiser.tls, waiting=say_why))
    except PeerUnreachable as exc:
        problem = "the organiser's learner has no open round, or the address is wrong"
        learner = organiser.learner
        if advice := advice_for(learner.host, port=learner.port, secure=organiser.tls is not None):
            problem = f"no round was found at this address; {advice}"
        raise PeerUnreachable(problem) from exc


def _recall_last_answer(terminal: Terminal, organiser: OrganiserAddress) -> None:
    """Tells a person who returns to a silent learner what has become of their answer."""
    if not own_folder.exists():
        return
    with own_folder.open_or_create() as folder:
        past = folder.last_round()
        if past is None or past.joined.learner != organiser.learner.peer_id:
            return
        terminal.say(earlier_answers.describe_last_answer(folder, past))
        if past.ended is None and past.committed is None:
            terminal.say(f"Ctrl-C stops the waiting. {participation.TO_WITHDRAW}")


@dataclass(frozen=True, slots=True)
class _Interview:
    """Asks for all that the peer needs in the round that was ``shown``."""

    terminal: Terminal
    folder: own_folder.OwnFolder
    organiser: OrganiserAddress
    shown: preview.Preview

    def prepare_peer(self) -> PeerSetup:
        """Returns the peer that joins the round, or returns to it.

        Raises ``_Refused`` or ``DialogueDeclined`` otherwise.
        """
        past = self.folder.last_round()
        self._refuse_second_turn(past)
        if past is not None and past.is_of(self.shown.opened.round_id):
            return self._returning_peer(past.joined.label_id)
        return self._new_peer(past if past is not None and past.ended is None else None)

    def _refuse_second_turn(self, past: Past | None) -> None:
        """A key is in a round only once. A second person at this account must not think that they have reported."""
        round_id = self.shown.opened.round_id
        if past is not None and past.is_of(round_id):
            if past.ended is None:
                return
            what = "reported in" if past.outcome.outcome is Outcome.REPORTED else "been in"
        else:
            ledger = self.folder.store.ledger()
            if not any(
                round_id.hex() in ledger.rounds(spent) for spent in earlier_answers.spent_label_ids(self.folder)
            ):
                return
            what = "been in"
        raise _Refused(f"This account has {what} this round already. Each person needs an account of their own.")

    def _returning_peer(self, label_id: str) -> PeerSetup:
        """The person has agreed to this round before. A label that is flipped already is not asked for again."""
        opened = self.shown.opened
        stored = (event for event in self.folder.store.facts() if isinstance(event, Described))
        features = next((event.features for event in stored if event.round_id == opened.round_id), ())
        self.terminal.say(
            f"You have joined this round with {earlier_answers.describe_question(self.folder, label_id)}."
        )
        signed_enrolment = enrolment.obtain(self.terminal, self.folder, opened.manifest.enrolment_key)
        label = NO_LABEL
        if self.folder.is_released(label_id):
            self.terminal.say("Your earlier answer in this round is used again, so a changed answer has no effect.")
        else:
            self.terminal.say(f"Ctrl-C stops here. {participation.TO_WITHDRAW}")
            self.terminal.say("Your private answer is never stored and has not been used yet, so give it again:")
            label = private_answer.ask_label(self.terminal, opened.manifest.classes)
        return self._build_peer(Example(features=features, label=label, label_id=label_id), signed_enrolment)

    def _new_peer(self, unfinished: Past | None) -> PeerSetup:
        terminal = self.terminal
        folder = self.folder
        opened = self.shown.opened
        columns = self._columns_of_acceptable_round()
        limits.ask_to_loosen(terminal, opened.manifest)
        if unfinished is not None:
            self._ask_to_leave(unfinished)
        label_id = earlier_answers.choose_label_id(terminal, folder)
        signed_enrolment = enrolment.obtain(terminal, folder, opened.manifest.enrolment_key)
        has_one_cluster = copies.count_originals(opened.clustering) == 1
        answers = public_answers.ask_all(terminal, columns, has_one_cluster=has_one_cluster)
        name = earlier_answers.ask_name(terminal)
        private_answer.ask_consent(terminal, opened.manifest, answers)
        label = private_answer.ask_label(terminal, opened.manifest.classes)

        if unfinished is not None:
            self._leave(unfinished)
        features = tuple(feature for answer in answers for feature in answer.features)
        self._store_for_a_restart(label_id, name, features)
        return self._build_peer(Example(features=features, label=label, label_id=label_id), signed_enrolment)

    def _ask_to_leave(self, unfinished: Past) -> None:
        """Raises ``DialogueDeclined`` if the earlier round may still run, and the person wants to stay in it."""
        label_id = unfinished.joined.label_id
        question = earlier_answers.describe_question(self.folder, label_id)
        is_replaced = unfinished.is_replaced_by(self.shown.opened, self.folder.keys)
        if is_replaced or unfinished.gives_way_to(self.organiser.learner) or time.time() >= unfinished.joined.over_by:
            use = earlier_answers.describe_use(self.folder, label_id)
            self.terminal.say(f"The round of {question} is over, and this is another one. {use}")
            return
        self.terminal.say(f"You are still in the round of {question}, and can be in only one round at a time.")
        self.terminal.require("leave", "to leave that round for good, or press Enter to stop")

    def _columns_of_acceptable_round(self) -> column_description.Columns:
        opened = self.shown.opened
        if self.shown.is_late:
            raise _Refused("You are late: nobody can join this round any more.")
        if settings := limits.obstacles(opened.manifest):
            raise _Refused(f"This round cannot be answered here. Its learner needs {' '.join(settings)}.")
        try:
            columns = column_description.decode_and_validate(self.shown.description)
        except MalformedMessage as exc:
            raise _Refused("This round cannot be answered here, because it does not describe its questions.") from exc
        dimension = len(column_description.list_feature_names(columns))
        if objection := disagreement(
            opened, policy=limits.agreed_policy(opened.manifest), dimension=dimension, study=False
        ):
            raise _Refused(f"This round cannot be answered here: {spelt(parts_of(objection))}.")
        return columns

    def _leave(self, unfinished: Past) -> None:
        """Ends the earlier round. Its learner is told, unless that round is over or this one has taken its place."""
        label_id = unfinished.joined.label_id
        question = earlier_answers.read_questions(self.folder).get(label_id)
        earlier = self.organiser if question is None else parse_organiser(question.address, None)
        label_space = self.shown.opened.label_space if question is None else LabelSpace(classes=question.classes)
        setup = _setup_to_leave(self.folder, unfinished, label_space, earlier)
        learner = self.organiser.learner
        is_replaced = earlier.learner.peer_id == learner.peer_id or unfinished.gives_way_to(learner)
        may_still_wait = not is_replaced and not setup.is_over_at(time.time())
        for event in setup.leave_events():
            self.folder.store(event)
        if may_still_wait:
            self.terminal.say("Telling the earlier organiser that you have left.")
            if not participation.leave(setup, earlier.tls):
                self.terminal.say(participation.NOT_TOLD)

    def _store_for_a_restart(self, label_id: str, name: str, features: tuple[float, ...]) -> None:
        opened = self.shown.opened
        question = earlier_answers.Question(
            name=name,
            date=time.strftime("%Y-%m-%d"),
            address=self.organiser.text,
            classes=opened.manifest.classes,
        )
        earlier_answers.record(self.folder, label_id, question)
        peer = self.folder.keys.peer_id.hex()
        self.folder.store(
            Described(peer=peer, round_id=opened.round_id, columns=self.shown.description, features=features)
        )

    def _build_peer(self, example: Example, signed_enrolment: bytes) -> PeerSetup:
        opened = self.shown.opened
        setup = participation.build_setup(
            self.folder,
            example,
            label_space=opened.label_space,
            learner=self.organiser.learner,
            round_id=opened.round_id,
        )
        return replace(setup, policy=limits.agreed_policy(opened.manifest), enrolment=signed_enrolment)


def _withdraw(terminal: Terminal, *, address: str | None, tls_authority: str | None) -> None:
    """``peer --leave`` without a file: takes the person out of their round, even if its learner has gone.

    Says whether the last answer was used, and leaves its round if that is unfinished and the person confirms it.

    If the person has left already but the learner could not be told, the notice is repeated. An ``address`` replaces
    the stored one, for a learner that has moved.
    """
    with own_folder.open_or_create() as folder:
        past = folder.last_round()
        if past is None:
            terminal.say(_NOTHING_TO_LEAVE)
            return
        terminal.say(earlier_answers.describe_last_answer(folder, past))
        label_id = past.joined.label_id
        question = earlier_answers.read_questions(folder).get(label_id)
        has_ended = past.ended is not None
        if has_ended and (question is None or not question.is_notice_due):
            terminal.say(_NOTHING_TO_LEAVE)
            return
        if question is None:
            raise ConfigurationError("the address of your round is lost; to stay out of that round, do not continue it")
        organiser = parse_organiser(address or question.address, tls_authority)
        if not has_ended:
            terminal.require("leave", "to leave that round for good, or press Enter to stop")
        setup = _setup_to_leave(folder, past, LabelSpace(classes=question.classes), organiser)
        is_told = False
        try:
            is_told = participation.leave(setup, organiser.tls)
        finally:  # Ctrl-C can interrupt the notice
            is_notice_due = not is_told and not setup.is_in_a_round
            earlier_answers.record(folder, label_id, structs.replace(question, is_notice_due=is_notice_due))
        terminal.say(f"You have left the round. {earlier_answers.describe_use(folder, label_id)}")
        if is_told:
            terminal.say("The organiser has been told.")
        else:
            terminal.say(f"{participation.NOT_TOLD} To try again, run `p2p-labeldp peer --leave`.")


def _setup_to_leave(
    folder: own_folder.OwnFolder, past: Past, classes: LabelSpace, organiser: OrganiserAddress
) -> PeerSetup:
    example = Example(features=(), label=NO_LABEL, label_id=past.joined.label_id)
    round_id = past.joined.round_id
    return participation.build_setup(folder, example, label_space=classes, learner=organiser.learner, round_id=round_id)
