"""A real peer without options accepts only resampling with epsilon 1 at delta 1/400, and says what a round needs."""

import math
import random
import re
from collections import Counter

import numpy as np
import pytest
from scipy.stats import binom
from support.rounds import hand_driven_round, hand_driven_updates
from support.rounds.deployed_rounds import KEYS, SUM, DeployedRound
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import ROSTER_TIME, keys, open_round, peer_records, roster

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Flipped, Outcome
from p2p_labeldp.network.options import policy_of
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.updates import peer as update_peer
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.messages import GetRoster, RosterReply
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.stored_events import CommittedTo, JoinedAs, Summed
from p2p_labeldp.protocol.summing.peer import SummingPeer


def named_limits(refusal):
    """Returns the options at the end of a refusal as arguments of ``policy_of``."""
    options = re.findall(r"--([a-z-]+) ([^\s;]+)", refusal.partition("; this round needs ")[2])
    return {name.replace("-", "_"): value if name == "mechanism" else float(value) for name, value in options}


# -- any manifest and roster ------------------------------------------------------------------------------------------


def draw_round(rng):
    """Returns a manifest and a roster for it. The learner is honest, or flips more or less than it has planned."""
    fields = {
        "classes": tuple("abcd"[: rng.choice([2, 2, 3, 4])]),
        "tolerated_loss": rng.choice([0.0, 0.25, 0.6]),
        "target_epsilon": rng.choice([0.5, 1.0, 1.0, 1.05, 2.0, 8.0]),
    }
    kind = rng.choice(["target", "target", "fixed", "fixed", "sum"])
    if kind == "fixed":
        fields |= {"target_epsilon": None, "flip_probability": rng.choice([0.0, 0.01, 0.06, 0.1, 0.2, 0.3, 0.45])}
    elif kind == "sum":
        fields |= {"masking": Masking(colluding_share=0.05, one_group=True), "tolerated_loss": 0.0}
    opened = open_round(study=False, **fields)
    members = sorted(range(1, 1 + rng.choice([3, 5, 12])), key=lambda number: keys(number).peer_id)
    adversary = None if kind == "sum" else rng.choice(["malicious", "malicious", "curious"])
    changes = {}
    if kind == "target" and rng.random() < 0.3:
        changes["flip_probability"] = rng.choice([0.0, 0.02, 0.3])
    return opened, members, roster(members, opened=opened, adversary=adversary, **changes)


def offered(opened, members, envelope, **limits):
    kind = Peer if opened.manifest.masking is None else SummingPeer
    own = {"policy": policy_of(**limits), "label_space": LabelSpace(classes=opened.manifest.classes)}
    driver = Driver(hand_driven_round.peer(kind=kind, opened=opened, is_local=False, ordinal=0, **own))
    driver.start()
    if not driver.machine.over:
        driver.push_records(*peer_records([one for one in members if one != 1], opened=opened, ordinal=0))
        driver.run(ROSTER_TIME)
        driver.answer(driver.sent(GetRoster)[0], RosterReply(envelope), ROSTER_TIME)
    return driver


def delta_at_epsilon_1(signed, size, num_classes):
    """Returns the delta of a learner that chooses the pool, and counts the reports of one class. No accountant is used.

    Each member of the pool reports if it has selected one. With two classes, that count is all that the reports show.
    """
    is_kept, is_gained = 1 - signed.flip_probability, signed.flip_probability / (num_classes - 1)
    deltas = []
    for pool in range(signed.holding_minimum, size + 1):
        counts = np.arange(pool + 1)
        laws = [np.convolve(binom.pmf(counts, k, is_kept), binom.pmf(counts, pool - k, is_gained)) for k in counts]
        flipped = np.array(laws)[:, : pool + 1]  # a row for each number of true labels of that class
        seen = flipped @ binom.pmf(counts, counts[:, None, None], counts[:, None] / pool)
        weights = binom.pmf(counts, pool, pool / size)
        for one, other in ((seen[:, 1:], seen[:, :-1]), (seen[:, :-1], seen[:, 1:])):
            deltas.append((weights @ np.maximum(one - math.e * other, 0).sum(axis=2)).max())
    return max(deltas)


@pytest.mark.parametrize("seed", range(3))
def test_a_peer_without_options_refuses_with_its_label_free_or_has_epsilon_1_at_a_delta_of_1_in_400(seed):
    rng = random.Random(seed)
    seen = Counter()
    for _ in range(50):
        opened, members, envelope = draw_round(rng)
        driver = offered(opened, members, envelope)
        if driver.machine.state is not PeerState.EXCHANGING:
            assert driver.end.outcome is Outcome.REFUSED
            assert driver.label_is_untouched
            seen["refused"] += 1
            continue
        assert opened.manifest.masking is None
        signed, size = rosters.reopen(envelope, keys=keys(1)).roster, len(members)
        num_classes = len(opened.label_space)
        if signed.adversary == "malicious":
            assert delta_at_epsilon_1(signed, size, num_classes) <= (1 + 1e-6) / 400
        else:  # a malicious learner can find out the flipped label
            assert (1 - signed.flip_probability) * (num_classes - 1) <= math.e * signed.flip_probability
        seen["accepted"] += 1
    assert min(seen["accepted"], seen["refused"]) >= 5


def test_an_honest_round_is_accepted_with_the_limits_that_its_refusals_name_and_with_an_infinite_one():
    rng = random.Random(3)
    followed = 0
    for _ in range(50):
        opened, members, envelope = draw_round(rng)
        if offered(opened, members, envelope, max_epsilon=math.inf).machine.over:
            assert "too small for the target" in offered(opened, members, envelope, max_epsilon=math.inf).rejections[0]
            continue
        limits = {}
        for _step in ("the manifest", "the roster, which alone names the adversary"):
            for refusal in offered(opened, members, envelope, **limits).rejections:
                limits |= named_limits(refusal)
        assert offered(opened, members, envelope, **limits).machine.state is PeerState.EXCHANGING
        followed += bool(limits)
    assert followed >= 20


# -- when a default gives way -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, (1.0, None, "resampling")),
        ({"max_delta": 0.01, "minimum_size": 50, "trust_learner": True}, (1.0, None, "resampling")),
        ({"max_epsilon": 3.0}, (3.0, None, "resampling")),
        ({"colluders": 0, "max_colluder_epsilon": 2.0}, (1.0, None, "resampling")),
        ({"colluders": 1, "max_colluder_epsilon": 2.0}, (1.0, None, None)),
        ({"max_local_epsilon": 4.0}, (1.0, 4.0, None)),
        ({"mechanism": "masked_counts"}, (1.0, None, "masked_counts")),
        ({"max_epsilon": math.inf}, (None, None, None)),
        ({"max_epsilon": math.inf, "mechanism": "resampling"}, (None, None, "resampling")),
        ({"updates": True}, (6.0, 18.0, None)),
        ({"updates": True, "max_epsilon": 8.0}, (8.0, 18.0, None)),
        ({"updates": True, "max_local_epsilon": 30.0}, (6.0, 30.0, None)),
        ({"updates": True, "max_epsilon": math.inf}, (None, None, None)),
    ],
)
def test_a_default_of_epsilon_gives_way_only_to_the_same_limit(given, expected):
    policy = policy_of(**given)
    assert (policy.epsilon, policy.local_epsilon, policy.mechanism) == expected


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, 1 / 400),
        ({"max_local_epsilon": 7.0, "minimum_size": 2, "trust_learner": True}, 1 / 400),
        ({"colluders": 1, "max_colluder_epsilon": 2.0}, 1 / 400),
        ({"max_delta": 0.2}, 0.2),
        ({"max_epsilon": 1.0}, None),
        ({"max_epsilon": math.inf}, None),
    ],
)
def test_the_default_of_delta_holds_wherever_that_of_epsilon_does(given, expected):
    assert policy_of(**given).delta == expected


def honest_round(size, **fields):
    """Returns a round whose learner gives a roster only the flips of its target, as version 0.16.0 does."""
    opened = open_round(study=False, **fields)
    members = sorted(range(1, 1 + size), key=lambda number: keys(number).peer_id)
    return opened, members, roster(members, opened=opened, adversary="malicious")


@pytest.mark.parametrize("limits", [{"max_local_epsilon": 70.0}, {"colluders": 1, "max_colluder_epsilon": 70.0}])
@pytest.mark.parametrize("noise", [{"target_epsilon": 5.6}, {"target_epsilon": None, "flip_probability": 0.001}])
def test_a_further_limit_admits_no_larger_epsilon(noise, limits):
    driver = offered(*honest_round(20, **noise), **limits)
    assert driver.end.outcome is Outcome.REFUSED
    assert driver.label_is_untouched
    assert list(named_limits(driver.rejections[0])) == ["max_epsilon"]


def test_twenty_members_meet_the_default_of_delta_and_nineteen_need_more_flips():
    assert offered(*honest_round(20, target_epsilon=1.0)).machine.state is PeerState.EXCHANGING
    driver = offered(*honest_round(19, target_epsilon=1.0))
    assert driver.end.outcome is Outcome.REFUSED
    assert driver.label_is_untouched
    assert named_limits(driver.rejections[0]) == {"max_delta": 0.00278}


@pytest.mark.parametrize(
    ("direction", "needed"),
    [(4.0, {}), (6.1, {"max_epsilon": 8.1}), (20.0, {"max_epsilon": 22, "max_local_epsilon": 22})],
)
def test_a_peer_of_private_updates_accepts_a_run_with_the_limits_that_it_names(direction, needed):
    run = hand_driven_updates.verified_manifest(hand_driven_updates.manifest_with(epsilon_direction=direction))

    def refusal(**limits):
        return update_peer.policy_of(policy_of(updates=True, **limits)).against(run, study=True) or ""

    assert named_limits(refusal()) == needed
    assert not refusal(**needed)


# -- a round that the peer has joined without these defaults ----------------------------------------------------------


class PowerCut(BaseException):
    """Ends a round in the middle."""


def restarted(path, parameters, *, after, **limits):
    """Stops a peer without any limit when it has stored an event of the type ``after``, and creates it again."""

    def stop(_store, event):
        if isinstance(event, after):
            raise PowerCut

    played = DeployedRound(**parameters)
    with pytest.raises(PowerCut):
        played.play(path, policy=Policy(), stored=stop)
    store = Store(path, peer_id=KEYS[0].peer_id.hex())
    try:
        peer = played.peer(0, store=store, policy=policy_of(**limits))
    finally:
        store.close()
    peer.start(played.network.now)
    return peer


WEAK = {"target_epsilon": 3.0}
NO_FLIPS = {"target_epsilon": None, "flip_probability": 0.0}


@pytest.mark.parametrize(
    ("parameters", "after"),
    [
        ({}, JoinedAs),
        ({}, CommittedTo),  # its roster has too few flips for the default of delta
        (WEAK, CommittedTo),
        (WEAK, Flipped),
        (NO_FLIPS, Flipped),
        ({"adversary": "curious"}, Flipped),
        (SUM, Summed),
    ],
)
def test_a_peer_resumes_if_its_round_meets_the_defaults_or_its_label_is_spent(tmp_path, parameters, after):
    assert not restarted(tmp_path / "state", parameters, after=after).over


@pytest.mark.parametrize(
    ("parameters", "after", "needed"),
    [(WEAK, JoinedAs, {"max_epsilon": 3.0}), (SUM, CommittedTo, {"mechanism": "masked_counts"})],
)
def test_a_label_that_is_still_free_gets_the_defaults_and_its_round_is_kept(tmp_path, parameters, after, needed):
    with pytest.raises(ConfigurationError, match="The round is kept; start the peer with these options") as caught:
        restarted(tmp_path / "state", parameters, after=after)
    assert named_limits(caught.value.message.partition(". The")[0]) == needed
    assert not restarted(tmp_path / "other", parameters, after=after, **needed).over


def test_a_spent_label_goes_on_although_its_other_limit_no_longer_lifts_the_default(tmp_path):
    assert not restarted(tmp_path / "state", WEAK, after=CommittedTo, max_local_epsilon=30.0).over


def test_a_limit_that_is_given_holds_even_for_a_spent_label(tmp_path):
    with pytest.raises(ConfigurationError, match="epsilon above 1"):
        restarted(tmp_path / "state", WEAK, after=Flipped, max_epsilon=1.0)
