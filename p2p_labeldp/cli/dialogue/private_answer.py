"""Asks for the person's consent, and then for the label.

Nothing that is shown depends on the label. What was typed in its place is never shown either, because a mistyped answer
is as private as the right one.

Each class gets a short key to type, because names can be long or look alike.
The private answer is hidden and final, so nobody can notice a misunderstanding. A key must therefore be nothing that a
person could type for another class:

    classes                  keys
    0, 1, 2, 3 or more       0, 1, 2, 3    each begins with a number of its own
    no, yes                  1, 2          none has a number, apart from that of its own place
    none, 1-2, 3-5           a, b, c       any others; a letter that begins a class is skipped
"""

import math
import re
from collections.abc import Sequence
from itertools import count, islice, product

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.cli.dialogue.public_answers import PublicAnswer
from p2p_labeldp.cli.dialogue.quoting import quote_lines
from p2p_labeldp.cli.dialogue.terminal import DialogueDeclined, Terminal
from p2p_labeldp.cli.dialogue.typed_choices import match_choice, simplify, split_words
from p2p_labeldp.errors import ConfigurationError, PrivacyError
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.protocol.roster import plan_for
from p2p_labeldp.reports.chances import about_guessing, about_local

_MAX_PLANNED_SIZE = 100  # the organiser chooses the size, and the flips of a large group take long to plan
_CONSENTS = ("yes", "y")
_WHOLE_NUMBER = re.compile(r"(?P<sign>[-+]?) ?(?P<digits>\d{1,9})(?:[.,]0)?(?P<rest>\D*)")
_OR_MORE = re.compile(r"^\+|\b(or more|oder mehr|ou plus|o mas|o piu|ou mais|of meer)\b")
_LETTERS = "abcdefghkmpqrtuvwxz"  # the others look like digits, or are typed for yes and no
# With "never, once, twice", a person would type 1 for the second class. The words are simplified, and are English,
# Roman, German, French, Spanish, Italian, Portuguese, Dutch, Polish and Russian.
_NUMBER_WORDS = {
    "0": "zero null cero",
    "1": "one once first eins einmal uno eenmaal jeden один однажды",
    "2": "two twice second ii zwei zweimal deux dos dois duas twee tweemaal dwa два дважды",
    "3": "three third iii drei dreimal trois tre drie trzy три",
    "4": "four fourth iv vier quatre cuatro quattro quatro",
    "5": "five fifth funf cinq cinco cinque",
}
_NUMBER_OF_WORD = {word: number for number, words in _NUMBER_WORDS.items() for word in words.split()}
# An article means one only alone, or as in "une fois". In "un peu" it does not.
_ARTICLE_AS_ONE = re.compile(r"\b(un[ae]?|uma?|ein(e[nrs]?)?|een)($| (fois|vez|volta|mal|keer)\b)")


def ask_consent(terminal: Terminal, manifest: Manifest, public_answers: Sequence[PublicAnswer]) -> None:
    """Lists all that the organiser will or can learn, and raises ``DialogueDeclined`` unless the person agrees."""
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
    terminal.say(f"But the organiser may have one ally among the members. {who} can add one. {_about_ally(manifest)}")
    reply = simplify(terminal.ask("Type 'yes' to accept this (it is not your private answer yet): "))
    if not reply:
        raise DialogueDeclined
    # If people took this prompt for the private question, those whose answer is "no" would visibly stay away.
    while reply not in _CONSENTS:
        terminal.say("This only asks whether you take part. Your private answer comes afterwards, and is hidden.")
        reply = terminal.ask_or_stop("Type 'yes' to take part, or press Enter to stop: ")


def _about_ally(manifest: Manifest) -> str:
    """Says what a guess can achieve with an ally. The flips follow the size of the group, which is still open."""
    size = manifest.minimum_size
    unlimited = f"Then {about_local(math.inf)}."
    if size > _MAX_PLANNED_SIZE:
        return unlimited
    try:
        flip = plan_for(size, manifest, rule=Rule.MALICIOUS).flip_probability
    except ConfigurationError, PrivacyError:  # no group of this size meets the target
        return unlimited
    epsilon = local_epsilon(flip, len(manifest.classes))
    return (
        f"Then {about_local(epsilon)} in a group of {size}. The organiser can form larger groups, in which the guess"
        " can be almost certain."
    )


def ask_label(terminal: Terminal, classes: Sequence[str]) -> int:
    """Returns the index of the person's class. Its name is taken like its key, so that neither causes an error."""
    kind = "letter" if assign_keys(classes)[0].isalpha() else "number"
    prompt = f"{kind.capitalize()} of your private answer (hidden): "
    _list_classes(terminal, classes)
    terminal.say(f"Type the answer itself, or the {kind} before it in this list.")
    while (label := parse_label(terminal.ask_hidden(prompt), classes)) is None:
        terminal.say(f"Type the {kind} before your answer, and press Enter. You will not see it.")
    return label


def _list_classes(terminal: Terminal, classes: Sequence[str]) -> None:
    for key, name in zip(assign_keys(classes), classes, strict=True):
        margin = f"  {key} = "
        for line in quote_lines(name, terminal.columns - len(margin)):
            terminal.show(margin + line)
            margin = " " * len(margin)


def assign_keys(classes: Sequence[str]) -> list[str]:
    """Returns a different key for each class."""
    own_numbers = [_split_number(name)[0] for name in classes]
    if all(own_numbers) and len(set(own_numbers)) == len(classes):
        return own_numbers
    places = [str(place) for place in range(1, len(classes) + 1)]
    if all(map(_matches_position, classes, places, strict=True)):
        return places
    return _free_letters(classes)


def parse_label(typed: str, classes: Sequence[str]) -> int | None:
    """Returns the index of the class whose key or name was typed, or None. "5 - good" is also named by 5 and good."""
    number, rest = _split_number(typed)
    wanted = simplify(typed)
    if number and not rest and not wanted.endswith("-"):  # "2-" can be a slip for -2
        wanted = number
    keys = assign_keys(classes)
    if wanted in keys:
        return keys.index(wanted)
    if (name := match_choice(typed, classes)) is not None:
        return classes.index(name)
    labels = [label for label, name in enumerate(classes) if wanted in _split_number(name)]
    if wanted and len(labels) == 1:
        return labels[0]
    return _find_open_ended_class(wanted, classes)


def _find_open_ended_class(digit: str, classes: Sequence[str]) -> int | None:
    """Returns the index of "3 or more" for the digit 5, because an error would tell a neighbour of a large count.

    Longer numbers are not taken, since a person who sees no echo may press a key twice.
    """
    numbers, rests = zip(*map(_split_number, classes), strict=True)
    open_labels = [label for label, rest in enumerate(rests) if _OR_MORE.search(rest)]
    if not re.fullmatch(r"\d", digit) or not all(numbers) or len(open_labels) != 1:
        return None
    [label] = open_labels
    largest = max(map(int, numbers))
    return label if int(numbers[label]) == largest < int(digit) else None


def _split_number(name: str) -> tuple[str, str]:
    """Returns the whole number that begins a name, and the rest. Both are empty unless that is its only number."""
    match = _WHOLE_NUMBER.fullmatch(simplify(name))
    if match is None:
        return "", ""
    return str(int(match["sign"] + match["digits"])), match["rest"].strip(" -=:.()")


def _matches_position(name: str, place: str) -> bool:
    """Returns whether a name has no number, or begins with that of its place and has no other."""
    if any(character.isnumeric() for character in simplify(name)):
        return _split_number(name)[0] == place
    if place != "1" and _ARTICLE_AS_ONE.search(simplify(name)):
        return False
    return all(_NUMBER_OF_WORD.get(word, place) == place for word in split_words(name))


def _free_letters(classes: Sequence[str]) -> list[str]:
    """Returns letters, and then groups of them, that neither begin a class nor are one of its words."""
    taken = {word for name in classes for word in split_words(name)}
    taken |= {simplify(name)[:1] for name in classes}
    candidates = ("".join(letters) for length in count(1) for letters in product(_LETTERS, repeat=length))
    free = (key for key in candidates if key not in taken)
    return list(islice(free, len(classes)))
