"""Warns an owner whose answer was given for an earlier round than the one that it is about to enter.

A manifest does not contain the private question. A round with other classes or features does not fit the call that was
made for the earlier one, so the peer refuses it like any such round. But if the call fits, the peer cannot know whether
the round repeats the question, as in a series of short rounds, or asks the next one. Even another learner proves
nothing, because a learner without a key file has a new id in each round. So the peer warns, and joins.

The state file keeps the first round of each label id for this (``Offered``). Nothing here reads a label.
"""

from p2p_labeldp.events import SHORT_ID, Event
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.stored_events import Offered


def describe_change(setup: PeerSetup, opened: OpenedManifest) -> str:
    """Returns the warning for a peer that would use its label in the round of ``opened``; empty if it needs none."""
    if setup.store is None or setup.only_round is not None:  # the owner has answered in view of this very round
        return ""
    label_id = setup.example.label_id
    first = _first_offers(setup.store.facts()).get(label_id)
    if first is None or first.round_id == opened.round_id:
        return ""
    if setup.store.ledger().rounds_with_flip(label_id):  # ``earlier_flips`` has warned, and named the earlier round
        return ""
    if first.label_space not in ("", opened.label_space.digest):
        difference = ", which has other classes"
    elif first.learner not in (b"", opened.learner):
        difference = ", which has another learner"
    else:
        difference = ""
    return (
        f"the answer {label_id[:64]!r} was given for the round {first.round_id.hex()[:SHORT_ID]}, and is now used for"
        f" the round {opened.round_id.hex()[:SHORT_ID]}{difference}. This peer cannot tell whether both ask the same"
        " question. If they do not, take it out of this round, and give the answer to each question a label id of its"
        " own"
    )


def record(setup: PeerSetup, opened: OpenedManifest) -> None:
    """Stores the round of ``opened`` as the one that the peer's label was given for, unless it has an earlier one."""
    if setup.store is None or setup.only_round is not None:
        return
    log = setup.store.facts()
    own = Offered(
        peer=setup.name,
        label_id=setup.example.label_id,
        round_id=opened.round_id,
        learner=opened.learner,
        label_space=opened.label_space.digest,
    )
    for offer in ({own.label_id: own} | _first_offers(log)).values():
        if offer not in log:
            setup.store(offer)


def _first_offers(log: list[Event]) -> dict[str, Offered]:
    """Returns the first round of each label id. A file of version 0.14.0 or earlier has only the last joined round."""
    offers = {event.label_id: event for event in log if isinstance(event, Offered)}
    if (past := restart.read(log)) is not None:
        joined = past.joined
        offer = Offered(peer=joined.peer, label_id=joined.label_id, round_id=joined.round_id, learner=joined.learner)
        offers.setdefault(joined.label_id, offer)
    return offers
