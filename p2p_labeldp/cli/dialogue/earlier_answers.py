"""Lets the person decide whether a question is new, and chooses its label id.

Each label id gets a flip of its own, and several flips of one answer average out. So nothing that the organiser sends
may choose the id: renaming a question would then get a second flip. The ids are numbers in turn, and the person gets
the next one only by saying that the question is new.

The ledger decides which ids are spent. The file of this module only adds what the ledger lacks, such as names.
"""

from itertools import count

import msgspec

from p2p_labeldp.cli.dialogue.own_folder import OwnFolder
from p2p_labeldp.cli.dialogue.quoting import quote
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present

_FILE = "questions.json"
_NAME_COLUMNS = 60


class Question(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A question that the person has agreed to answer.

    Args:
        name: The person's own name for it.
        date: The day of the answer, as YYYY-MM-DD.
        address: That of the learner, as it was typed. With ``classes``, it is needed to leave the round.
        is_notice_due: Whether the person has left the round, and its learner has not been told yet.
    """

    name: str
    date: str
    address: str
    classes: tuple[str, ...]
    is_notice_due: bool = False


def read_questions(folder: OwnFolder) -> dict[str, Question]:
    """Returns the questions by their label ids."""
    file = folder.path / _FILE
    if not is_present(file):
        return {}
    try:
        return msgspec.json.decode(file.read_bytes(), type=dict[str, Question])
    except (msgspec.DecodeError, UnicodeError) as exc:
        raise ConfigurationError(
            f"{str(file)!r} is damaged; remove it, which loses only your names for earlier questions"
        ) from exc


def record(folder: OwnFolder, label_id: str, question: Question) -> None:
    """Stores a question, in place of one whose label was never released."""
    durable_files.replace(folder.path / _FILE, msgspec.json.encode(read_questions(folder) | {label_id: question}))


def describe_question(folder: OwnFolder, label_id: str) -> str:
    """Returns the words by which the person recognises a question."""
    question = read_questions(folder).get(label_id)
    if question is None:
        return "a question whose name is lost"
    return f"{quote(question.name, _NAME_COLUMNS)} of {question.date}"


def spent_label_ids(folder: OwnFolder) -> list[str]:
    """Returns the ids of all earlier answers. One whose roster was accepted counts, even if it is not flipped yet."""
    past = folder.last_round()
    committed_id = past.joined.label_id if past is not None and past.committed is not None else None
    label_ids = []
    for label_id in map(_label_id, count(1)):
        if label_id != committed_id and not folder.is_released(label_id):
            break
        label_ids.append(label_id)
    return label_ids


def describe_use(folder: OwnFolder, label_id: str) -> str:
    """Returns the sentence that tells the person whether an answer is spent."""
    if label_id in spent_label_ids(folder):
        return "Your answer counts as given, so do not answer this question in another round."
    return "Your private answer has not been used."


def describe_last_answer(folder: OwnFolder, past: Past) -> str:
    """Returns sentences that name the question of the person's last round, and say whether its answer is spent."""
    label_id = past.joined.label_id
    return f"Your last round was that of {describe_question(folder, label_id)}. {describe_use(folder, label_id)}"


def choose_label_id(terminal: Terminal, folder: OwnFolder) -> str:
    """Returns an id that is not spent.

    If there are earlier answers, it raises ``DialogueDeclined`` unless this one is new.
    """
    label_ids = spent_label_ids(folder)
    if label_ids:
        terminal.say("You have answered these questions. An answer counts even if its round has failed.")
        for label_id in label_ids:
            terminal.show(f"  {describe_question(folder, label_id)}")
        terminal.say("Answering one of them again reveals more, also in other words or if the organiser asks you to.")
        terminal.require("new", "if this is a different question, or press Enter to stop")
    else:
        state = "This is your first use, so a key and a ledger were created" if folder.is_new else "No answer is stored"
        terminal.say(
            f"{state} in {str(folder.path)!r}. If you have answered this question before, here or elsewhere, stop with"
            " Ctrl-C, because a second answer reveals more."
        )
    return _label_id(len(label_ids) + 1)


def ask_name(terminal: Terminal) -> str:
    """Returns the person's own name for the question."""
    terminal.say("Name this question, so that you recognise it later. The name stays on this computer.")
    while not (name := terminal.ask("Your own name for this question (not your answer): ")):
        pass
    return name


def _label_id(number: int) -> str:
    return f"answer-{number}"
