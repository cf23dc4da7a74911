"""Short names for the hand-driven round under the rule of 0.2.0, for the tests in ``tests/legacy/``."""

from functools import partial

from p2p_labeldp.protocol.messages import Ask
from p2p_labeldp.protocol.roster import OpenedRoster
from support.rounds.hand_driven_exchange import exchange
from support.rounds.hand_driven_round import committed_peer, open_roster, roster
from support.rounds.rules import RULE_OF_0_2_0

legacy_roster = partial(roster, adversary=RULE_OF_0_2_0)
legacy_committed_peer = partial(committed_peer, adversary=RULE_OF_0_2_0)

LEGACY_ROSTER = open_roster(legacy_roster())


def label_request(member: int, accepted: OpenedRoster = LEGACY_ROSTER) -> Ask:
    """Returns the request that an honest member sends to the member that it has selected."""
    return exchange(member, roster=accepted).ask()
