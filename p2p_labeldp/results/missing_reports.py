"""Why a real learner has no report of a member. ``turnout`` counts these causes.

A result is shared, so no cause may show whom a member selected. Under both threat models, the first thing that the
learner sees of a selection is whether a member of the final pool reports or abstains (``protocol.pool``). The outcomes
have that already, and the guarantee allows for it. The causes add nothing to it:

* ``cluster_too_small`` and ``turned_away`` are the learner's own decisions.
* ``refused``, ``left``, ``silent`` and ``no_pool`` are for members outside a final pool, which cannot report whatever
  they selected. Their polls show nothing either: against a malicious learner a peer calls all members, and against a
  curious one it says only whether it was ready.
* ``not_in_pool`` and ``unanswered`` differ only in the size of the pool, so all abstentions of a cluster have the same
  cause. Against a malicious learner, the polls would also show who had not reached the pool. But the remaining
  members would then be those that selected somebody outside it. Against a curious learner, ``unanswered`` can be about
  the selected member, but that may be any member, because the pool has them all.
* ``not_delivered`` is for every member of a final pool that did not finish, even if it said that it leaves. A stopped
  peer says so unless it has sent a report, so its notice would show that it was about to abstain. For the same reason
  such a member is always ``unknown`` in a round that was stopped early.
"""

from collections.abc import Iterator, Mapping
from enum import StrEnum

from p2p_labeldp.events import Name, Outcome, Settled, members_in
from p2p_labeldp.protocol.learner.rosters.roster_replies import RosterReplies


class Missing(StrEnum):
    """Why a member's report is missing. A cause that a simulated peer has too has the value of its ``Reason``."""

    CLUSTER_TOO_SMALL = "cluster_too_small"
    """Its roster was below the minimum size, so it abstained. Its label is not spent."""
    NO_POOL = "no_pool"
    """It abstained, because its cluster agreed on no pool."""
    NOT_IN_POOL = "not_in_pool"
    """It abstained, and the pool lacks members. It or its selected member is among those, or a call failed."""
    UNANSWERED = "unanswered"
    """It abstained although the pool has all members, so one of its calls was not answered in time. Here and in
    ``not_in_pool``, a report that the learner cannot read counts too."""
    REFUSED = "refused"
    """It said that it takes no part, before the learner saw it use its roster. It refused that, or was stopped."""
    TURNED_AWAY = "turned_away"
    """The learner withheld the roster, because the cluster had gone on or could no longer report."""
    LEFT = "left"
    """It accepted its roster, and then said that it leaves."""
    NOT_DELIVERED = "not_delivered"
    """It was in the agreed pool, but neither a report nor an abstention arrived."""
    SILENT = "silent"
    """It stopped contacting the learner without a notice."""
    UNKNOWN = "unknown"
    """The round was stopped early, or is of a kind whose members do not tell the learner."""


def causes_in_cluster(
    outcomes: Mapping[Name, str], *, settled: Settled | None, pool: bytes, replies: RosterReplies
) -> Iterator[Missing]:
    """Yields a cause for each member without a report, in a roster that is large enough.

    Args:
        outcomes: The outcome of each member, in the order of the roster.
        settled: The cluster's last event, if its members agree on pools.
        pool: Bitmap of the pool that the learner fixed; empty if there is none.
        replies: What the members have answered to their rosters.
    """
    present = set(members_in(settled.present, outcomes)) if settled else set()
    pooled = set(members_in(pool, outcomes))
    is_agreed = settled is not None and settled.agreed
    for member, outcome in outcomes.items():
        if outcome == Outcome.REPORTED:
            continue
        has_roster = member in present or member in pooled or member in replies.accepted
        if outcome == Outcome.ABSTAINED:
            yield _cause_of_abstentions(settled, size=len(outcomes))
        elif is_agreed and member in pooled:
            yield Missing.NOT_DELIVERED if outcome == Missing.SILENT else Missing.UNKNOWN
        elif member in replies.withdrawn:
            yield Missing.LEFT if has_roster else Missing.REFUSED
        elif member in replies.turned_away and not has_roster:
            yield Missing.TURNED_AWAY
        else:
            yield Missing(outcome)


def _cause_of_abstentions(settled: Settled | None, *, size: int) -> Missing:
    if settled is None or not settled.agreed:
        return Missing.NO_POOL
    return Missing.UNANSWERED if settled.best_pool == size else Missing.NOT_IN_POOL
