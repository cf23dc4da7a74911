"""A real learner counts why reports are missing, and these counts do not show whom anybody selected."""

import json
from pathlib import Path

import pytest
from support.results.example_runs import changed, kept
from support.rounds.one_cluster import IDS, LAST, NEXT, SELF, SIZE, Cluster, crash_after_roster
from support.rounds.recorded_round import THE_LEARNER
from support.rounds.rules import ADVERSARIES
from support.rounds.waiting_round import DAY, WaitingRound

from p2p_labeldp.protocol.messages import Call, GetPool, Report
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.round_outcome import collected
from p2p_labeldp.reports import losses
from p2p_labeldp.reports.dashboard.page import closing_of
from p2p_labeldp.reports.html import page
from p2p_labeldp.results import result, turnout
from p2p_labeldp.results.missing_reports import Missing
from p2p_labeldp.user_io.remedies import for_python

pytestmark = pytest.mark.medium
BOTH_ADVERSARIES = pytest.mark.parametrize("adversary", ADVERSARIES)
STRICT = Policy(delta=1e-4)  # a larger roster could meet it, so the peer joins before it refuses


def turnout_of(played, **options):
    """Ends the round, and returns what its learner knows."""
    learner = played.learner
    played.network.close(played.ids[THE_LEARNER])
    found = turnout.of_events(played.network.events, replies=collected(learner).replies, **options)
    assert sum(found.missing.values()) == SIZE - len(learner.reports)
    return found


def drop(played, kind, *, sender, to=None):
    def tap(sender_id, to_id, message):
        is_lost = isinstance(message, kind) and sender_id == IDS[sender] and (to is None or to_id == IDS[to])
        return None if is_lost else message

    played.network.taps.append(tap)
    return played


@pytest.mark.parametrize("adversary", ADVERSARIES)
@pytest.mark.parametrize("patience", [0, DAY])
def test_refusals_are_no_silence(adversary, patience):
    played = Cluster(adversary, policies=dict.fromkeys(range(SIZE), STRICT), quorum=SIZE, patience=patience)
    found = turnout_of(played.play(until=60))
    assert found.missing[Missing.REFUSED] >= 3  # the others may be turned away, because there can be no pool
    assert found.missing.keys() <= {Missing.REFUSED, Missing.TURNED_AWAY}
    assert found.outcomes == {"silent": SIZE}  # the released meaning
    assert found.labels_at_risk == SIZE


@BOTH_ADVERSARIES
@pytest.mark.parametrize("selections", [SELF, [1, 2, 3, 4, 5, 0, 0, 6]])
def test_members_outside_the_pool_have_their_cause_whatever_they_selected(adversary, selections):
    faults = {"policies": {6: STRICT}, "crash": crash_after_roster(LAST)}
    played = Cluster(adversary, selections=selections, quorum=SIZE, patience=DAY, **faults).play(until=600)
    played.start(THE_LEARNER)  # a restart forgets no refusal
    assert turnout_of(played).missing == {"refused": 1, "silent": 1}


@BOTH_ADVERSARIES
@pytest.mark.parametrize("selections", [SELF, NEXT])
def test_a_cluster_without_a_pool_shows_no_selection(adversary, selections):
    played = Cluster(adversary, selections=selections, crash=crash_after_roster(5, 6, 7)).play()
    assert turnout_of(played).missing == {"no_pool": 5, "silent": 3}


@BOTH_ADVERSARIES
def test_a_peer_that_selected_a_lost_member_looks_like_one_that_lost_a_call(adversary):
    selected_it = Cluster(adversary, selections=[LAST, *SELF[1:]], crash=crash_after_roster(LAST))
    lost_a_call = Cluster(adversary, selections=[1, *SELF[1:]], crash=crash_after_roster(LAST))
    found = turnout_of(drop(lost_a_call, Call, sender=0, to=1).play())
    assert found == turnout_of(selected_it.play())
    assert found.missing == {"not_in_pool": 1, "silent": 1}


@BOTH_ADVERSARIES
@pytest.mark.parametrize("selected", [1, 5])
def test_an_unanswered_call_is_counted_without_its_recipient(adversary, selected):
    played = drop(Cluster(adversary, selections=[selected, *SELF[1:]]), Call, sender=0, to=selected)
    found = turnout_of(played.play())
    assert (found.missing, found.unreached) == ({"unanswered": 1}, [])
    assert losses.in_brief(changed(turnout=found))[0] == "The others: 1 abstained after an unanswered call."


@BOTH_ADVERSARIES
@pytest.mark.parametrize("selected", [1, LAST])
def test_a_stopped_member_of_the_pool_does_not_show_whether_it_would_have_abstained(adversary, selected):
    played = Cluster(adversary, selections=[selected, *SELF[1:]], policies={LAST: STRICT}, quorum=SIZE, patience=DAY)
    drop(played, Report, sender=0).play(until=300)
    played.network.close(IDS[0])
    played.play(until=301)
    assert (IDS[0].hex() in collected(played.learner).replies.withdrawn) == (selected == LAST)
    assert turnout_of(played).missing == {"refused": 1, "not_delivered": 1}
    assert turnout_of(played, complete=False).missing == {"refused": 1, "unknown": 1}


def test_a_member_that_has_accepted_its_roster_has_not_refused_it():
    played = drop(WaitingRound(adversary="curious"), GetPool, sender=0)
    played.start(*range(SIZE))
    while len(played.spent_peers) < SIZE:
        played.wait(1)
    played.leave(0)
    played.wait(600)
    assert turnout_of(played).missing == {"not_in_pool": 1, "left": 1}


def test_a_member_that_is_turned_away_is_not_silent():
    played = WaitingRound()
    played.start(0)
    played.wait(5)
    played.kill(0)
    played.start(*range(1, SIZE))
    played.wait(600)
    played.start(0)
    played.wait(60)
    assert turnout_of(played).missing == {"not_in_pool": 1, "turned_away": 1}


@pytest.mark.slow
def test_every_reader_gets_every_cause_and_the_limits():
    missing = dict.fromkeys(Missing, 1)
    done = changed(
        turnout=turnout.Turnout(labels_at_risk=9, outcomes={"silent": 10}, silent=[], lost_clusters=[], missing=missing)
    )
    html = page.render([kept(done)], [""])
    summary = str(closing_of(done)["summary"])
    assert all(words in html and words in summary for words in losses.describe_others(done))
    assert json.loads(result.to_json(done))["turnout"]["missing"] == missing
    assert "--max-local-epsilon" in losses.of_refusals(done)[0]
    assert "max_local_epsilon" in losses.of_refusals(done, for_python)[0]
    assert "limits on epsilon or delta" in html
    assert "may be spent: 9, but a peer that refuses" in summary


def test_a_result_without_causes_still_counts_its_outcomes():
    saved = json.loads((Path(__file__).parents[1] / "compatibility/stored-0.12.0/signed/result.json").read_bytes())
    saved["turnout"]["outcomes"] |= {"abstained": 1, "silent": 2}
    assert losses.describe_others(result.from_json(json.dumps(saved).encode())) == ["1 abstained", "2 silent"]
