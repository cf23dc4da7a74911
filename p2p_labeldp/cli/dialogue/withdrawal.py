"""``peer --leave`` without a file: takes the person out of their round, even if its learner has gone."""

from msgspec import structs

from p2p_labeldp.cli.dialogue import earlier_answers, own_folder, participation
from p2p_labeldp.cli.dialogue.organiser import parse_organiser
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.errors import ConfigurationError

_NOTHING_TO_LEAVE = "You are in no round, so there is nothing to leave."


def withdraw(terminal: Terminal, *, address: str | None, tls_authority: str | None) -> None:
    """Says whether the last answer was used, and leaves its round if that is unfinished and the person confirms it.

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
        setup = participation.build_setup(
            folder,
            Example(features=(), label=participation.UNUSED_LABEL, label_id=label_id),
            label_space=LabelSpace(classes=question.classes),
            learner=organiser.learner,
            round_id=past.joined.round_id,
        )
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
