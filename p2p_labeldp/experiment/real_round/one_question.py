"""Lets a learner's key serve only one question.

A peer whose owner has answered too late, or while offline, keeps asking at the learner's address, which has the id of
the key. That peer has never seen a manifest, so it cannot tell the next question from its own, and would spend its
label there. Only the learner can prevent that. So its state file keeps the manifest of the key's first round, and every
later round must have the same tag (``protocol.question``).
"""

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import kept_round
from p2p_labeldp.network.collector_host import stored_round
from p2p_labeldp.network.store import Store
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.user_io.remedies import remedy

_RISK = "a late answer to that could be spent on this one"
_NEW_KEY = "Give each question a new key" + remedy(", which `p2p-labeldp keygen` makes", python=" file")


def check(store: Store | None, *, learner: bytes, question: bytes, out: RunDirectory | None = None) -> None:
    """Refuses a new round if its key has served another question. A round that ``store`` holds may always go on.

    Args:
        question: The tag of the new round; empty if its question has no name.
        out: The directory of its result.

    Raises:
        ConfigurationError: The key has served another question, or an unnamed or unknown one.
    """
    if store is None or not store.has_served() or stored_round(store) is not None:
        return
    if not question:
        raise ConfigurationError(
            f"this key has served a question already, and {_RISK}. "
            + _NEW_KEY
            + ". To ask one question in several rounds, name it with exchange.question from the first round on",
            field="--key",
        )
    if (first := store.first_manifest()) is not None:
        served = {kept_round.question_in(first, learner)}
    else:
        from p2p_labeldp.migrations import learner_keys  # migration: versions up to 0.16.0 kept no first manifest

        served = learner_keys.questions_beside(None if out is None else out.path, learner)
    if not served:
        raise ConfigurationError(
            f"this key has been used, its state file does not say for which question, and {_RISK}. "
            + _NEW_KEY
            + f". If you know that it has asked only this question, delete {str(store.path)!r}, which holds no round,"
            " and the key's file .used",
            field="--key",
        )
    if served != {question}:
        raise ConfigurationError(
            f"this key has served another or an unnamed question, and {_RISK}. "
            + _NEW_KEY
            + ". A repeat needs the exchange.question, the label's name and the classes of the key's first round",
            field="--key",
        )
