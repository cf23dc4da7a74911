"""Tables, pages and views of rounds under the rule of the agreed pool, which have other events and other claims."""

import io

import pytest
from support.results.example_runs import changed, cluster, kept, view

from p2p_labeldp.events import (
    Accepted,
    Asked,
    Committed,
    Exchanged,
    Joined,
    Listed,
    Opened,
    Pooled,
    Reported,
    Settled,
    Signed,
    Took,
)
from p2p_labeldp.reports import adversary_view
from p2p_labeldp.reports.dashboard.board import Board, RoundSecrecy
from p2p_labeldp.reports.dashboard.page import closing_of
from p2p_labeldp.reports.html import page
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results.adversaries import RULES
from p2p_labeldp.results.saved_run import add_up

SELECTED = (1, 2, 2, 0)
POOL = bytes([0b0111])


def round_events(adversary):
    """Yields the events of four members, of which the last is not in the pool."""
    yield Opened(peer="learner", id="aa", deadlines=(10.0, 20.0, 30.0, 40.0))
    roster = {"size": 4, "flip_probability": 0.2, "delta": 1 / 16, "holding_minimum": 3}
    yield Signed(peer="learner", at=10.0, cluster=0, adversary=adversary, **roster)
    for peer, selected in enumerate(SELECTED):
        yield Joined(peer=peer, at=1.0, cluster=0, id=f"0{peer}")
        yield Listed(peer=peer, at=10.0, cluster=0)
        yield Exchanged(peer=peer, at=10.0, to="aa", about="GetRoster", sent=10, received=10)
        yield Committed(peer=peer, at=10.0, cluster=0, size=4)
        yield Asked(peer=peer, at=11.0, mate=selected)
    yield Pooled(peer="learner", at=12.0, cluster=0, pool=POOL)
    for peer in range(3):
        yield Took(peer=peer, at=13.0, pool=POOL)
        yield Reported(peer=peer, at=14.0)
        yield Accepted(peer=peer, at=14.0, cluster=0, label=0)
    yield Settled(peer="learner", at=40.0, cluster=0, present=POOL, finished=POOL, agreed=True, best_pool=3)


def texts_of(*adversaries):
    """Returns the terminal's table, the report page and the dashboard's result for clusters with these rules."""
    clusters = [cluster(id=number, size=101, adversary=adversary) for number, adversary in enumerate(adversaries)]
    result = changed(clusters=clusters, views=[view("learner", 0.3, 1e-4), view("mates", 0.0)])
    file = io.StringIO()
    layout.show(result_table.sections(result, title="", verbose=True), file)
    return [
        " ".join(text.split()) for text in (file.getvalue(), page.render([kept(result)], [""]), str(closing_of(result)))
    ]


@pytest.mark.parametrize("adversary", RULES)
def test_every_output_names_the_adversary_and_says_what_is_proved(adversary):
    rule = RULES[adversary]
    for text in texts_of(adversary, adversary):
        assert all(part in text for part in (rule.name, rule.learner, rule.holds, rule.proof))
        assert "weakest rule" not in text


def test_one_cluster_with_older_peers_weakens_the_claim_of_the_round():
    for text in texts_of("malicious", None, "malicious"):
        assert RULES[None].holds in text
        assert "that of cluster 1," in text
        assert "even if it breaks" not in text


def seen(adversary, party, saw):
    features = dict.fromkeys(range(3), (0.0,))
    lines = adversary_view.view([*round_events(adversary)], adversary_view.parse_adversary(party), features=features)
    return [line for line in lines if line["saw"] == saw]


def test_a_member_sees_who_requested_its_label_although_no_event_says_so():
    origins = {line["peer"]: line.get("origin") for line in seen("malicious", "learner+mates:1", "report")}
    assert origins == {0: 1, 1: 2, 2: None}


def test_an_observer_sees_the_selections_only_if_peers_call_nobody_else():
    assert [(line["asker"], line["mate"]) for line in seen("curious", "observer", "ask")] == [(0, 1), (1, 2), (3, 0)]
    assert seen("malicious", "observer", "ask") == seen("curious", "learner", "ask") == []


def test_learner_and_members_see_the_pool():
    assert [line["members"] for line in seen("curious", "learner+mates:0,3", "pool")] == [[0, 1, 2]] * 2
    assert seen("curious", "learner", "settled")[0]["finished"] == [0, 1, 2]
    assert seen("curious", "learner", "roster")[0]["adversary"] == "curious"
    assert seen("curious", "observer", "pool") == []


def test_the_dashboard_counts_pools():
    board = Board(title="", kind=RoundSecrecy.STUDY)
    board.playing(peers=4, clusters=1, ends=(10.0, 20.0, 30.0, 40.0), simulated=True)
    for event in round_events("malicious"):
        board.hear(event, 0.0)
    cells = board.since(0, 0.0).cells
    assert cells["has_pools"]
    assert (cells["steps"]["pooled"], cells["cluster/0"]["pool"]) == (3, 3)
    assert [cells[f"peer/{peer}"][3] for peer in range(4)] == [True, True, True, False]


def test_the_timeline_has_no_closing_phase():
    assert [phase.name for phase in add_up(round_events("curious")).phases] == ["join", "exchange and pools", "reports"]


def test_a_round_without_reports_has_a_timeline_too():
    signed = Signed(peer="learner", at=15.0, cluster=0, size=3, flip_probability=0.1, delta=0.1, holding_minimum=3)
    settled = Settled(peer="learner", at=40.0, cluster=0, present=b"", finished=b"", agreed=False, best_pool=0)
    phases = [(phase.name, phase.begin, phase.end) for phase in add_up([signed, settled]).phases]
    assert phases == [("join", 0, 15), ("without any report", 15, 40)]
