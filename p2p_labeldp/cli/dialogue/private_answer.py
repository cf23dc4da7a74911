"""Asks for the person's consent, and then for the label.

Nothing that is shown depends on the label. What was typed in its place is never shown either, because a mistyped answer
is as private as the right one.
"""

from collections.abc import Sequence

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.cli.dialogue import class_keys
from p2p_labeldp.cli.dialogue.public_answers import PublicAnswer
from p2p_labeldp.cli.dialogue.quoting import quote_lines
from p2p_labeldp.cli.dialogue.terminal import Declined, Terminal
from p2p_labeldp.cli.dialogue.typed_choices import simplify
from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.reports.chances import about_guessing

_CONSENTS = ("yes", "y")


def ask_consent(terminal: Terminal, manifest: Manifest, public_answers: Sequence[PublicAnswer]) -> None:
    """Lists all that the organiser will or can learn, and raises ``Declined`` unless the person agrees."""
    epsilon = manifest.target_epsilon
    size = manifest.minimum_size
    staying = holding_minimum(size, manifest.tolerated_loss)
    assert epsilon is not None
    terminal.show()
    terminal.say(
        "The organiser will see whether and when you take part, your network address, your id, which is the same in"
        " all your rounds, and these answers:"
    )
    for answer in public_answers:
        terminal.show(answer.summary(terminal.columns))
    terminal.say("Your private answer will be one of these:")
    _list_classes(terminal, manifest.classes)
    terminal.say("If none of them fits you, choose any. Stopping for that reason could give your answer away.")
    terminal.say(
        f"Your answer is changed at random now and then, and hidden in a group of at least {size} people, of whom at"
        f" least {staying} must stay. That gives epsilon {epsilon:g} at delta 1/{size**2}: on average,"
        f" {about_guessing(epsilon, 1 / size**2)}. Some results reveal more."
    )
    # A closed round is not safe either, because the organiser can own the enrolment key.
    who = "Anyone may join, so the organiser alone" if manifest.enrolment_key is None else "Whoever enrols people"
    terminal.say(
        "But an organiser with one ally among the members can learn your private answer almost for certain."
        f" {who} can add one."
    )
    reply = simplify(terminal.ask("Type 'yes' to accept this (it is not your private answer yet): "))
    if not reply:
        raise Declined
    # If people took this prompt for the private question, those whose answer is "no" would visibly stay away.
    while reply not in _CONSENTS:
        terminal.say("This only asks whether you take part. Your private answer comes afterwards, and is hidden.")
        reply = terminal.ask_or_stop("Type 'yes' to take part, or press Enter to stop: ")


def ask_label(terminal: Terminal, classes: Sequence[str]) -> int:
    """Returns the index of the person's class. Its name is taken like its key, so that neither causes an error."""
    kind = "letter" if class_keys.assign_keys(classes)[0].isalpha() else "number"
    prompt = f"{kind.capitalize()} of your private answer (hidden): "
    _list_classes(terminal, classes)
    terminal.say(f"Type the answer itself, or the {kind} before it in this list.")
    while (label := class_keys.parse_label(terminal.ask_hidden(prompt), classes)) is None:
        terminal.say(f"Type the {kind} before your answer, and press Enter. You will not see it.")
    return label


def _list_classes(terminal: Terminal, classes: Sequence[str]) -> None:
    for key, name in zip(class_keys.assign_keys(classes), classes, strict=True):
        margin = f"  {key} = "
        for line in quote_lines(name, terminal.columns - len(margin)):
            terminal.show(margin + line)
            margin = " " * len(margin)
