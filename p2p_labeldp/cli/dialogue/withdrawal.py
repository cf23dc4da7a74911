"""``peer --leave`` without a file: takes the person out of their round, even if its learner has gone."""

from p2p_labeldp.cli.dialogue import earlier_answers, own_folder, participation
from p2p_labeldp.cli.dialogue.organiser import parse_organiser
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.errors import ConfigurationError


def withdraw(terminal: Terminal, *, address: str | None, tls_authority: str | None) -> None:
    """Says whether the last answer was used, and leaves its round if that is unfinished and the person confirms it.

    An ``address`` replaces the stored one, for a learner that has moved.
    """
    with own_folder.open_or_create() as folder:
        past = folder.last_round()
        if past is not None:
            terminal.say(earlier_answers.describe_last_answer(folder, past))
        if past is None or past.ended is not None:
            terminal.say("You are in no round, so there is nothing to leave.")
            return
        label_id = past.joined.label_id
        question = earlier_answers.read_questions(folder).get(label_id)
        if question is None:
            raise ConfigurationError("the address of your round is lost; to stay out of that round, do not continue it")
        organiser = parse_organiser(address or question.address, tls_authority)
        terminal.require("leave", "to leave that round for good, or press Enter to stop")
        setup = participation.build_setup(
            folder,
            Example(features=(), label=participation.UNUSED_LABEL, label_id=label_id),
            label_space=LabelSpace(classes=question.classes),
            learner=organiser.learner,
            round_id=past.joined.round_id,
        )
        participation.leave(setup, organiser.tls)
        terminal.say(f"You have left the round. {earlier_answers.describe_use(folder, label_id)}")
