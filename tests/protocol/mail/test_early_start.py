"""The organiser of a round with mail ends joining before the quorum is there."""

import msgspec
import pytest
from support.rounds.mail_round import HOUR, MailRound, SparseRound
from support.rounds.round_setup import LEARNER

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Ended, Flipped, Outcome
from p2p_labeldp.experiment import ignored_settings

pytestmark = pytest.mark.slow


def start(played):
    played.network.act(played.ids[None], played.learner.early_start.start)
    return played


def presence(played):
    seen = played.learner.early_start.presence(played.network.now)
    return [sorted(played.numbers[peer_id] for peer_id in ids) for ids in (seen.present, seen.silent)]


@pytest.mark.parametrize("quorum", [0, 6])
def test_those_who_have_joined_report_and_a_later_peer_keeps_its_label(quorum):
    played = start(MailRound(6, quorum=quorum).play(10, peers=range(5)))
    played.play(30, peers=[5])
    assert sorted(played.reports) == [0, 1, 2, 3, 4]
    assert played.learner.complete
    assert played.events_of(5, Ended)[-1].outcome is Outcome.LATE
    assert not played.events_of(5, Flipped)


def test_a_peer_whose_window_was_closed_is_silent_and_delays_nobody():
    played = MailRound(6).play(10, peers=range(5))
    played.network.kill(played.ids[0])
    assert presence(played.wait(15)) == [[1, 2, 3, 4], [0]]
    assert sorted(start(played).wait(30).reports) == [1, 2, 3, 4]
    assert played.play(10, peers=[0]).events_of(0, Ended)[-1].outcome is Outcome.LATE
    assert not played.events_of(0, Flipped)


def test_a_peer_that_polls_ever_more_slowly_is_never_silent():
    played = MailRound(2, quorum=3).play(2)
    assert all(presence(played.wait(1)) == [[0, 1], []] for _ in range(300))


def test_a_visitor_is_silent_only_after_the_time_that_it_was_told():
    played = MailRound(3, quorum=4, mail=HOUR, join=4.0 * HOUR).visit(0, 1, 2, 0)
    assert presence(played.wait(HOUR - 100)) == [[0, 1, 2], []]
    assert presence(played.visit(1).wait(200)) == [[1], [0, 2]]


@pytest.mark.parametrize(
    ("terms", "coming", "refusal"),
    [
        ({}, 2, "too early to start with 2 peers: a roster needs 3 members"),
        ({"without_port": 3}, 4, "1 peer with an open port would refuse"),
        ({"without_port": 5, "clusters": 2, "quorum": 0}, 6, "1 peer with an open port would refuse"),
        ({"without_port": 0, "mail": 0}, 4, "only a round with exchange.mail"),
    ],
)
def test_a_start_that_would_harm_the_round_is_refused_and_changes_nothing(terms, coming, refusal):
    played = MailRound(6, join=60.0, **terms).play(10, peers=range(coming))
    with pytest.raises(ConfigurationError, match=refusal):
        start(played)
    assert len(played.play(150, peers=range(coming, 6)).reports) == 6


def test_members_with_a_port_take_the_early_rosters_of_several_clusters():
    played = start(MailRound(8, 4, clusters=2, quorum=12).play(10))
    assert len(played.wait(40).reports) == 8


def test_a_start_counts_on_merging_but_not_on_a_single_merged_roster():
    played = SparseRound("00113344").play(10, peers=range(6))
    with pytest.raises(ConfigurationError, match="merging them would leave a single roster"):
        start(played)
    start(played.play(10, peers=[6, 7])).restart_learner()
    assert len(played.wait(60).reports) == 8


def test_a_restart_names_the_adversary_only_once_the_rosters_have_another():
    played = MailRound(3, 0, mail=0)
    changed = msgspec.structs.replace(played.terms, adversary="curious")

    def warnings(given):
        return ignored_settings.warnings(given, played.opened.manifest, played.stores[None].facts(), LEARNER)

    assert not warnings(changed)
    played.play(30)
    assert not warnings(played.terms)
    assert warnings(changed) == [
        "exchange.adversary=curious is ignored, because the rosters were signed with malicious"
    ]
