"""A real learner tells from its own events who fell silent, why a cluster was lost, and what would have saved it."""

import msgspec
import pytest
from support.results.example_runs import changed, kept

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.events import Accepted, Listed, Settled, Signed
from p2p_labeldp.reports import losses
from p2p_labeldp.reports.dashboard.page import closing_of
from p2p_labeldp.reports.html import page
from p2p_labeldp.results import result, turnout
from p2p_labeldp.results.turnout import Cause
from p2p_labeldp.user_io.remedies import plainly

SIZE, MINIMUM = 20, 15


def first(count):
    return ((1 << count) - 1).to_bytes(3, "little")


def cluster(number=0, *, reports=0, finished=0, present=SIZE, agreed=False, best_pool=0, adversary="malicious"):
    """Yields the learner's events about a roster. Each number counts its first members."""
    names = [f"{number}-{place:02}" for place in range(SIZE)]
    roster = {"size": SIZE, "flip_probability": 0.1, "delta": 1 / SIZE**2, "holding_minimum": MINIMUM}
    yield Signed(peer="learner", cluster=number, adversary=adversary, **roster)
    yield from (Listed(peer=name, cluster=number) for name in names)
    yield from (Accepted(peer=name, cluster=number, label=0) for name in names[:reports])
    if adversary is not None:
        bitmaps = {"present": first(present), "finished": first(finished)}
        yield Settled(peer="learner", cluster=number, agreed=agreed, best_pool=best_pool, **bitmaps)


def test_members_that_abstain_are_not_silent():
    found = turnout.of_events([*cluster(reports=14, finished=17, present=18, agreed=True, best_pool=18)] * 2)
    assert found.outcomes == {"reported": 14, "abstained": 3, "silent": 3}
    assert (found.labels_at_risk, found.silent, found.lost_clusters) == (SIZE, ["0-17", "0-18", "0-19"], [])


def test_members_that_waited_for_a_pool_are_not_silent():
    assert turnout.of_events(cluster(present=13, best_pool=13)).outcomes == {"abstained": 13, "silent": 7}


@pytest.mark.parametrize(
    ("events", "complete"), [(cluster(reports=2, adversary=None), True), (cluster(reports=2, finished=2), False)]
)
def test_nobody_is_blamed_if_the_learner_cannot_know(events, complete):
    assert turnout.of_events(events, complete=complete).outcomes == {"reported": 2, "unknown": 18}


@pytest.mark.parametrize(
    ("state", "options", "cause", "needed"),
    [
        ({"present": 13, "best_pool": 13}, {}, Cause.TOO_FEW_PRESENT, 0.35),
        ({"present": 10}, {}, Cause.TOO_FEW_PRESENT, None),
        ({"best_pool": 14}, {}, Cause.NOT_REACHED, 0.3),
        ({"best_pool": 15}, {}, Cause.NOT_ENDORSED, None),
        ({"best_pool": 20, "agreed": True}, {}, Cause.NOT_REPORTED, None),
        ({"best_pool": 14}, {"complete": False}, Cause.STOPPED, None),
        ({"present": 0}, {"minimum_size": SIZE + 1}, Cause.TOO_SMALL, None),
        ({"adversary": None}, {}, Cause.UNKNOWN, None),
    ],
)
def test_a_lost_cluster_has_its_cause_and_the_least_tolerated_loss(state, options, cause, needed):
    found = turnout.of_events(cluster(**state), **options)
    [lost] = found.lost_clusters
    assert (lost.cause, lost.tolerated_loss_needed) == (cause, needed)
    assert losses.of_real_round(changed(turnout=found))[-1].startswith("1 cluster is lost (id 0): ")
    if needed is not None:
        assert holding_minimum(SIZE, needed) <= state["best_pool"] < holding_minimum(SIZE, needed - 0.01)


@pytest.mark.slow
@pytest.mark.parametrize(("adversary", "needed"), [("curious", 0.6), ("malicious", None)])
def test_no_tolerated_loss_above_a_half_is_advised_against_a_malicious_learner(adversary, needed):
    [lost] = turnout.of_events(cluster(best_pool=8, adversary=adversary)).lost_clusters
    assert (lost.cause, lost.tolerated_loss_needed) == (Cause.NOT_REACHED, needed)


def test_result_page_and_dashboard_say_the_same_and_only_the_result_names_members():
    events = [
        *cluster(0, reports=20, finished=20, agreed=True, best_pool=20),
        *cluster(1, present=14, best_pool=14),
        *cluster(2, present=13, best_pool=13),
        *cluster(3, present=5),
    ]
    done = changed(turnout=turnout.of_events(events))
    said = losses.of_real_round(done)
    assert said == [
        "labels that may be spent: 80, one for each member of a roster, reported or not",
        "32 abstained for lack of a pool (no_pool)",
        "28 fell silent (silent)",
        "members that neither reported nor abstained: 28; result.json and --json have their ids",
        "2 clusters are lost (ids 1, 2): too few members took part;"
        " mechanism.tolerated_loss=0.35 would have saved them",
        "1 cluster is lost (id 3): too few members took part; no tolerated loss would have been enough",
    ]
    assert result.from_json(result.to_json(done)) == done
    assert "1-19" in msgspec.to_builtins(done)["turnout"]["silent"]
    html = page.render([kept(done)], [""])
    assert all(line in html for line in losses.of_real_round(done, plainly))
    assert all(line in str(closing_of(done)["details"]) for line in said)
    assert all(line in str(closing_of(done)["summary"]) for line in said[-2:])
    assert "1-19" not in html
