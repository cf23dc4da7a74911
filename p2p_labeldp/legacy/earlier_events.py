"""Events of the rule of 0.2.0 that programs expect in ``facts.jsonl`` of a seeded run."""

from p2p_labeldp.events import Event, Name, Ready, Tallied


def at_the_pool(peer: Name, now: float, *, pool: bytes, holding: bool) -> tuple[Event, ...]:
    """Returns the events of a peer that takes its pool. ``holding`` says whether its selected member has answered.

    The pool stands for both sets of ``Tallied``, because it is the set of members that the peer counts.
    """
    return Ready(peer=peer, at=now, holding=holding), Tallied(peer=peer, at=now, ready=pool, holding=pool)
