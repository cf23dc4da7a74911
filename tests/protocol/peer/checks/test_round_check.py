"""A deployed peer stays out of a round if, and only if, it would refuse every roster there."""

import itertools
import math
import re

import pytest
from support.inputs.earlier_releases import release
from support.rounds import hand_driven_round
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import DEADLINES, OPENED, keys, open_roster, open_round, roster

from p2p_labeldp.events import Event, Outcome, Reason
from p2p_labeldp.protocol.manifest import Masking, nonce_for
from p2p_labeldp.protocol.messages import Message
from p2p_labeldp.protocol.peer.checks import round_check
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.limits import OF_OPTIONS
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.checks.roster_check import Approval
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.stored_events import Summed
from p2p_labeldp.protocol.summing.peer import SummingPeer
from p2p_labeldp.runtime.address import NOWHERE, Address

FLIP = 0.2  # its local epsilon is ln 4 = 1.386
TARGET = open_round(study=False)
FIXED = open_round(study=False, target_epsilon=None, flip_probability=FLIP)
OTHER_FLIP = open_round(study=False, target_epsilon=None, flip_probability=0.3)
NO_FLIP = open_round(study=False, target_epsilon=None, flip_probability=0.0)
MAIL = open_round(study=False, mail=10, nonce=nonce_for(80, bytes(16)))
SUM = open_round(study=False, masking=Masking(colluding_share=0.2, one_group=True))
FLIPPED = release(flip_probability=FLIP)
SUMMED = Summed(
    peer=1,
    label_id="1",
    round_id="bb",
    roster="aa",
    epsilon=1.0,
    label_space=OPENED.label_space.digest,
    num_classes=2,
    local_epsilon=2.0,
)


def new_peer(opened, earlier=(), *, label_budget=None, address=None, **limits):
    ledger = Ledger(earlier, another_roster=True, budget=label_budget)
    own = {"ledger": ledger, "policy": Policy(**limits)} | ({"address": address} if address else {})
    kind = Peer if opened.manifest.masking is None else SummingPeer
    return hand_driven_round.peer(kind=kind, opened=opened, is_local=False, ordinal=0, **own)


def started(peer, now=0.0):
    driver = Driver(peer)
    driver.start(now)
    return driver


def needed_limits(rejection):
    names = {limit.option: limit.name for limit in OF_OPTIONS} | {"--label-budget": "label_budget"}
    return {names[option]: float(value) for option, value in re.findall(r"(--[\w-]+) (\S+)", rejection)}


CERTAIN_REFUSALS = {
    "a second roster": (TARGET, [FLIPPED], {"epsilon": 1.0}, {"epsilon": 1.39}),
    "three limits at once": (
        TARGET,
        [FLIPPED],
        {"epsilon": 1.0, "local_epsilon": 1.0, "colluders": 1, "colluder_epsilon": 1.0},
        {"epsilon": 1.39, "local_epsilon": 1.39, "colluder_epsilon": 1.39},
    ),
    "a budget below the earlier flip": (TARGET, [FLIPPED], {"label_budget": 1.0}, {"label_budget": 1.39}),
    "a fixed flip": (FIXED, [], {"local_epsilon": 1.0}, {"local_epsilon": 1.39}),
    "a fixed flip after a sum": (FIXED, [SUMMED], {"label_budget": 9.0, "local_epsilon": 3.0}, {"local_epsilon": 3.39}),
    "a fixed flip above the budget": (FIXED, [SUMMED], {"label_budget": 2.0}, {"label_budget": 2.39}),
    "a delta that no roster has": (TARGET, [], {"delta": 0.0}, {"delta": 1e-8}),
    "a delta that needs too many members for relaying": (
        MAIL,
        [],
        {"delta": 1e-6, "address": Address(keys(1).peer_id, *NOWHERE)},
        {"delta": 1.57e-6},
    ),
    "the epsilon of a sum": (SUM, [], {"epsilon": 0.5}, {"epsilon": 1.0}),
    "colluders in a sum": (SUM, [], {"colluders": 1, "colluder_epsilon": 0.5}, {"colluder_epsilon": 1.0}),
}


@pytest.mark.parametrize("name", CERTAIN_REFUSALS)
def test_a_peer_stays_out_and_names_the_limits_with_which_it_joins(name):
    opened, earlier, limits, needed = CERTAIN_REFUSALS[name]
    peer = new_peer(opened, earlier, **limits)
    assert not peer.is_newcomer(0.0)
    driver = started(peer)
    assert driver.end == (Outcome.REFUSED, Reason.LABEL_SPENT if "label_budget" in needed else Reason.POLICY)
    assert driver.sent(Message) == []
    assert needed_limits(driver.rejections[0]) == needed
    assert not started(new_peer(opened, earlier, **(limits | needed))).machine.over


@pytest.mark.parametrize(
    ("opened", "earlier", "limits", "reason", "text"),
    [
        (OTHER_FLIP, [FLIPPED], {}, Reason.LABEL_SPENT, "released at flip probability 0.2, not 0.3"),
        (NO_FLIP, [], {"epsilon": 50.0}, Reason.POLICY, "the round flips no label; this round needs --max-epsilon inf"),
    ],
    ids=["another flip", "no flip"],
)
def test_no_finite_limit_is_named_where_none_would_help(opened, earlier, limits, reason, text):
    driver = started(new_peer(opened, earlier, **limits))
    assert driver.end == (Outcome.REFUSED, reason)
    assert text in driver.rejections[0]
    assert set(needed_limits(driver.rejections[0]).values()) <= {math.inf}


def accepts_some_roster(peer):
    """Asks the check of rosters about a few sizes, with the flips that the manifest allows."""
    opened = peer.opened
    fixed = opened.manifest.flip_probability
    is_sum = opened.manifest.masking is not None
    flips = [0.5] if is_sum else [FLIP, 0.5] if fixed is None else [fixed]
    sizes = range(3, 13) if is_sum else (3, 12)
    for size, flip in itertools.product(sizes, flips):
        envelope = roster(
            range(1, size + 1), opened=opened, adversary=None if is_sum else "malicious", flip_probability=flip
        )
        if isinstance(peer.roster_check.check_limits(open_roster(envelope, opened=opened)), Approval):
            return True
    return False


@pytest.mark.slow
@pytest.mark.parametrize(
    "opened", [TARGET, FIXED, OTHER_FLIP, NO_FLIP, SUM], ids=["target", "fixed", "other flip", "no flip", "sum"]
)
def test_a_peer_joins_exactly_if_the_check_of_rosters_would_accept_one(opened):
    """The limits are such that twelve members meet them if any number does."""
    against_members = [{}, {"colluders": 2, "colluder_epsilon": 1.3}, {"colluders": 2, "colluder_epsilon": 3.0}]
    cases = itertools.product(
        [[], [FLIPPED], [SUMMED], [FLIPPED, SUMMED]],
        [None, 1.3],
        [None, 1.3, 2.0, 4.5],
        [None, 2.2, 9.0],
        against_members,
    )
    for earlier, epsilon, local_epsilon, budget, colluders in cases:
        limits = {"epsilon": epsilon, "local_epsilon": local_epsilon, "label_budget": budget, **colluders}
        peer = new_peer(opened, earlier, **limits)
        if peer.spent_elsewhere() is None:
            assert peer.is_newcomer(0.0) == accepts_some_roster(peer), (earlier, limits)


def test_a_late_peer_is_not_told_to_loosen_its_limit():
    driver = started(new_peer(TARGET, [FLIPPED], epsilon=1.0), now=DEADLINES.join)
    assert driver.end == (Outcome.LATE, None)


def test_a_peer_that_an_earlier_version_let_join_resumes_its_round(monkeypatch):
    def deployed_peer(log=()):
        ledger = Ledger([FLIPPED], another_roster=True)
        return hand_driven_round.peer(
            opened=TARGET, log=log, is_local=False, ordinal=0, ledger=ledger, policy=Policy(epsilon=1.0)
        )

    with monkeypatch.context() as patch:
        patch.setattr(round_check, "against_resampling", lambda *_, **__: None)
        joined = started(deployed_peer())
    assert not started(deployed_peer(joined.persisted(Event)), now=1.0).machine.over
