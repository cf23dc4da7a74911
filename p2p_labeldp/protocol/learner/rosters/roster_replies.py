"""What the members have answered to their rosters. The round's result says by this why reports are missing."""

import msgspec

from p2p_labeldp.events import Name


class RosterReplies(msgspec.Struct, frozen=True, kw_only=True):
    """What the learner knows about the members without a report, beyond its events. No run saves these names.

    Args:
        accepted: Those that have confirmed their roster. Only a member with an open port is asked to.
        withdrawn: Those that have said that they take no further part. That message has no reason, so it is the same
            for a refused roster and for an owner who stops the peer.
        turned_away: Those whose last request for the roster the learner has declined, because they would have spent
            their labels in vain.
    """

    accepted: frozenset[Name] = frozenset()
    withdrawn: frozenset[Name] = frozenset()
    turned_away: frozenset[Name] = frozenset()
