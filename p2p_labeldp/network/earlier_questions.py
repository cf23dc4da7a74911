"""Keeps an answer out of the round of another question than the one that it was given for.

A peer cannot read the private question, and its owner's command is often repeated by a service or from habit. So the
state file keeps the first round that each label id has met (``Offered``), whatever then became of that round. A later
round gets the label only if the same learner has signed that it asks the same question (``protocol.question``). A run
of private updates counts as a round. Nothing here reads a label.
"""

from p2p_labeldp.events import SHORT_ID, Event, Name
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.stored_events import Offered
from p2p_labeldp.user_io.objections import OwnerOption, unfit


def offer_to(opened: OpenedManifest, *, peer: Name, label_id: str) -> Offered:
    """Returns the event which says that a label was given for the round of ``opened``."""
    return Offered(
        peer=peer,
        label_id=label_id,
        round_id=opened.round_id,
        learner=opened.learner,
        label_space=opened.label_space.digest,
        question=opened.manifest.question,
    )


def record(store: Store, offer: Offered) -> None:
    """Stores the round that a label was given for, unless it has an earlier one.

    Raises:
        ConfigurationError: The key has reported another label in this round, so this one is meant for a later round.
    """
    log = store.facts()
    if (past := restart.read(log)) is not None:
        past.check_second_label(offer.label_id, round_id=offer.round_id)
    for first in ({offer.label_id: offer} | _first_offers(log)).values():
        if first not in log:
            store(first)


def objection(store: Store, offer: Offered) -> str:
    """Returns why a label must stay out of the round of ``offer``; empty if it may enter."""
    first = _first_offers(store.facts()).get(offer.label_id)
    if first is None or first.has_question_of(offer):
        return ""
    return unfit(
        f"the answer {offer.label_id[:64]!r} was given for the round {first.round_id.hex()[:SHORT_ID]}, and this round"
        " does not say that it asks the same question. If you have not answered its question in any round, give your"
        " answer to it with a new ",
        OwnerOption("--label-id"),
    )


def _first_offers(log: list[Event]) -> dict[str, Offered]:
    """Returns the first round of each label id. A file of version 0.14.0 or earlier has only the last joined round."""
    offers = {event.label_id: event for event in log if isinstance(event, Offered)}
    if (past := restart.read(log)) is not None:
        joined = past.joined
        offer = Offered(peer=joined.peer, label_id=joined.label_id, round_id=joined.round_id, learner=joined.learner)
        offers.setdefault(joined.label_id, offer)
    return offers
