"""The proof in ``legacy.sites.votes``, by enumeration of small cases."""

import itertools
import math
from collections import Counter

import pytest
from support.rounds.five_sites import KEYS, new_invitation

from p2p_labeldp.accounting import planning
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.legacy.sites import votes
from p2p_labeldp.optional.sites import messages

pytestmark = pytest.mark.usefixtures("site_surroundings")


@pytest.mark.parametrize("sites", range(3, 8))
def test_no_selection_of_the_same_votes_proves_both_decisions(sites):
    for cast in itertools.product((True, False), repeat=sites):
        shown = itertools.product((True, False), repeat=sites)
        assert len({votes.decision(itertools.compress(cast, some), sites) for some in shown} - {None}) == 1


@pytest.mark.parametrize(("signer", "round_id"), [("learner", bytes(32)), ("Graz", b"x" * 32)])
def test_only_votes_of_members_for_this_round_count(signer, round_id):
    vote = messages.sign(votes.Vote(round_id, False), KEYS[signer])
    with pytest.raises(MalformedMessage):
        votes.open_votes([vote], bytes(32), frozenset({KEYS["Graz"].peer_id}))


def views(flipped, pools, holding, *, again=False):
    """Distribution of all votes and reports. In attempt j, only the first ``pools[j]`` members answer.

    With ``again``, a round with reports is repeated too.
    """
    if not pools:
        return {(): 1.0}
    size, attempt, found = len(flipped), Counter(), Counter()
    for selected in itertools.product(range(size), repeat=size):
        holds = [member < pools[0] for member in selected]
        cast = tuple(one and sum(holds) >= holding for one in holds)
        sent = itertools.compress(selected, cast) if votes.decision(cast, size) else ()
        attempt[cast, tuple(flipped[member] for member in sent)] += size**-size
    later = views(flipped, pools[1:], holding, again=again)
    for (cast, reports), probability in attempt.items():
        for rest, share in (later if again or not reports else {(): 1.0}).items():
            found[cast, reports, *rest] += probability * share
    return found


def delta(size, holding, flip, pools, **options):
    """Exact delta at epsilon 1 for the label of member 0, with the worst labels of the others."""
    tables = list(itertools.product((0, 1), repeat=size))
    seen = {labels: Counter() for labels in tables}
    for flipped in tables:
        given = views(flipped, pools, holding, **options)
        for labels in tables:
            weight = math.prod(flip if a != b else 1 - flip for a, b in zip(labels, flipped, strict=True))
            for view, probability in given.items():
                seen[labels][view] += weight * probability
    return max(
        sum(max(p - math.e * seen[1 - labels[0], *labels[1:]][view], 0) for view, p in seen[labels].items())
        for labels in tables
    )


@pytest.mark.slow
@pytest.mark.parametrize(("size", "holding", "attempts"), [(3, 3, 3), (4, 4, 2), (4, 3, 2)])
def test_attempts_together_keep_the_guarantee_whichever_members_are_silent(size, holding, attempts):
    flip = new_invitation(
        released=True, start=f"{{ enough = 5, least = {size} }}", attempts=attempts, tolerated_loss=1 - holding / size
    ).flip_probability
    for pools in itertools.product(range(1, size + 1), repeat=attempts):
        assert delta(size, holding, flip, pools) <= 1 / size**2


def test_the_flip_probability_of_one_attempt_does_not_cover_three():
    flip = planning.plan_roster(4, 1.0, 0.25, rule="0.2.0").flip_probability
    assert delta(4, 3, flip, (4,)) <= 1 / 16 < delta(4, 3, flip, (2, 2, 4))


def test_repeating_a_round_with_reports_would_break_the_guarantee():
    flip = planning.least_roster_flip(4, 4, 1.0, 1 / 32, rule="0.2.0")
    assert delta(4, 4, flip, (4, 4), again=True) > 1 / 16
