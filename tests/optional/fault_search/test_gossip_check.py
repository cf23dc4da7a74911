"""The search notices gossip that does not finish, although the learner's records would save the round."""

from dataclasses import replace

import pytest
from msgspec import structs

from p2p_labeldp.optional.fault_search import gossip_check, scenario, scenario_run, search
from p2p_labeldp.protocol.gossip.exchanges import Exchanges
from p2p_labeldp.protocol.gossip.other_clusters import OtherClusters
from p2p_labeldp.runtime.virtual.faults import Crash, Partition

UNFINISHED = "gossip did not finish"


def violations(*faults):
    drawn = scenario.draw(0, "none", early_endings=True, adversary="curious")
    local = replace(drawn.study, terms=structs.replace(drawn.study.terms, fan_out=1))
    local = gossip_check.with_long_join(local)
    return scenario_run.play(replace(drawn, study=local, faults=faults)).broken


def cut_off(peer, *, seconds):
    """Separates a peer from all other peers, but not from the learner."""
    others = tuple(other for other in range(len(scenario.draw(0, "none").study)) if other != peer)
    return Partition(start=0.0, seconds=seconds, sources=(peer,), targets=others, one_way=False)


@pytest.fixture
def gives_up_after_a_timeout(monkeypatch):
    """Plants a bug that a flawless network does not show: after one timeout, a peer starts no further merge."""
    merge, send, timed_out = Exchanges.merge, Exchanges.send, set()

    def watched_send(self, to, message, now, then=lambda *_: None):
        def on_result(reply, reason, now):
            if reason == "timeout":
                timed_out.add(self)
            then(reply, reason, now)

        return send(self, to, message, now, on_result)

    monkeypatch.setattr(Exchanges, "send", watched_send)
    monkeypatch.setattr(Exchanges, "merge", lambda self, *args, **more: self in timed_out or merge(self, *args, **more))


@pytest.mark.slow
@pytest.mark.usefixtures("gives_up_after_a_timeout")
@pytest.mark.parametrize("early", [False, True])
def test_the_search_finds_a_peer_that_gives_up_after_a_lost_message(early):
    [failure] = search.search(0, search.ScenarioKind(preset="network", early_endings=early), 200, enough=1).failures
    assert all(line.startswith(UNFINISHED) for line in failure.broken)
    assert failure.faults


@pytest.mark.slow
def test_gossip_need_not_finish_during_a_partition_or_with_a_peer_that_is_gone():
    assert violations(cut_off(0, seconds=100.0)) == []
    assert violations(Crash(party=0, effect=12, about="", before=True, away=None, moved=False)) == []


def found_in_pauses(seed, *, early):
    """Returns the kinds of violations in one scenario of the preset ``pauses``."""
    broken = search.play(search.draw(seed, "pauses", mechanism="resampling", early_endings=early)).broken
    return {line.partition(":")[0] for line in broken}


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "early"), [(49, False), (267, True)], ids=["left", "restarted"])
def test_peers_without_bootstrap_peers_meet_although_the_first_members_that_they_got_fail(seed, early, monkeypatch):
    assert not found_in_pauses(seed, early=early)
    monkeypatch.setattr(OtherClusters, "return_to_bootstrap_peers", lambda _self: None)
    assert found_in_pauses(seed, early=early) == {UNFINISHED}


@pytest.mark.slow
def test_gossip_need_not_finish_if_both_ends_of_a_bootstrap_link_move(monkeypatch):
    assert not found_in_pauses(53, early=True)
    monkeypatch.setattr(gossip_check.GossipCheck, "_loses_a_bootstrap_link", lambda _self: False)
    assert found_in_pauses(53, early=True) == {UNFINISHED}


@pytest.mark.slow
def test_gossip_need_not_join_two_parts_if_the_peers_between_them_are_away(monkeypatch):
    assert not found_in_pauses(269, early=True)
    monkeypatch.setattr(gossip_check.GossipCheck, "_cut_off_from", lambda _self, _member: set())
    assert found_in_pauses(269, early=True) == {UNFINISHED}
