"""Offers a deployed peer with given limits an honest round of each kind. The limits have their names in ``Policy``."""

from unittest import mock

from p2p_labeldp.api.optional import update_start
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.messages import GetRoster, RosterReply
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.summing.peer import SummingPeer
from support.rounds import hand_driven_round, hand_driven_updates
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import (
    CLASSES,
    MEMBERS,
    ROSTER_TIME,
    keys,
    open_round,
    peer_records,
    roster,
)

_RESAMPLING = open_round(study=False)
_MASKED_SUM = open_round(study=False, masking=Masking(colluding_share=0.2, one_group=True))
_IN_ORDER = sorted(MEMBERS, key=lambda number: keys(number).peer_id)


def in_resampling(limits, *, label=0, adversary="malicious"):
    """Returns a peer that has accepted its roster of resampling, or has refused the round."""
    return _offered(Peer, _RESAMPLING, roster(_IN_ORDER, opened=_RESAMPLING, adversary=adversary), limits, label)


def in_a_masked_sum(limits, *, label=0):
    """Returns a peer that has accepted its group of a masked sum, or has refused the round."""
    return _offered(SummingPeer, _MASKED_SUM, roster(_IN_ORDER, opened=_MASKED_SUM, adversary=None), limits, label)


def in_private_updates(limits):
    """Returns a peer that has started a run of updates, or has refused it. A refused option raises its error."""
    policy, budget = _policy_and_budget(limits)
    start = mock.Mock(
        policy=policy, label_budget=budget, listen=None, bind=None, contacts=(), another_roster=False, once=False
    )
    start.leave = False
    manifest = hand_driven_updates.manifest_with(classes=CLASSES)
    driver = Driver(hand_driven_updates.new_contributor(manifest=manifest, policy=update_start.limits_of(start)))
    driver.start()
    return driver


def _offered(machine, opened, envelope, limits, label):
    policy, budget = _policy_and_budget(limits)
    own = {"policy": policy, "ledger": Ledger(budget=budget), "label": label}
    driver = Driver(hand_driven_round.peer(kind=machine, opened=opened, is_local=False, ordinal=0, **own))
    driver.start()
    if not driver.machine.over:
        driver.push_records(*peer_records(MEMBERS[1:], opened=opened, ordinal=0))
        driver.run(ROSTER_TIME)
        driver.answer(driver.sent(GetRoster)[0], RosterReply(envelope), ROSTER_TIME)
    return driver


def _policy_and_budget(limits):
    of_policy = {name: value for name, value in limits.items() if name != "label_budget"}
    return Policy(**of_policy), limits.get("label_budget")
