"""The organiser of a round with mail ends joining before the quorum is there."""

from typing import NamedTuple

import msgspec
import pytest
from support.rounds.mail_round import HOUR, MailRound, SparseRound
from support.rounds.recorded_round import THE_LEARNER
from support.rounds.round_setup import LEARNER

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Outcome
from p2p_labeldp.experiment.real_round import ignored_settings

pytestmark = pytest.mark.slow


class Presence(NamedTuple):
    present: list[int]
    silent: list[int]


def start_early(played):
    """Does what the organiser's command to start does."""
    played.network.act(LEARNER.peer_id, played.learner.early_start.start)


def presence(played):
    """Returns which peers the learner shows as present and as silent."""
    ids = played.learner.early_start.presence(played.network.now)
    return Presence(
        present=sorted(played.numbers[peer_id] for peer_id in ids.present),
        silent=sorted(played.numbers[peer_id] for peer_id in ids.silent),
    )


@pytest.mark.parametrize("quorum", [0, 6])
def test_those_who_have_joined_report_and_a_later_peer_keeps_its_label(quorum):
    played = MailRound(6, quorum=quorum)
    played.play(10, peers=range(5))
    start_early(played)
    played.play(30, peers=[5])
    assert sorted(played.reports) == [0, 1, 2, 3, 4]
    assert played.learner.complete
    assert played.outcome(5) is Outcome.LATE
    assert not played.has_spent_label(5)


def test_a_peer_whose_window_was_closed_is_silent_and_delays_nobody():
    played = MailRound(6).play(10, peers=range(5))
    played.kill(0)
    played.wait(15)
    assert presence(played) == Presence(present=[0, 1, 2, 3, 4], silent=[0])
    start_early(played)
    played.wait(30)
    assert sorted(played.reports) == [1, 2, 3, 4]
    played.play(10, peers=[0])
    assert played.outcome(0) is Outcome.LATE
    assert not played.has_spent_label(0)


def test_a_closed_peer_with_time_to_return_stays_in_the_roster():
    played = MailRound(6, mail=HOUR).play(10, peers=range(5))
    played.kill(0, 1)
    played.wait(15)
    assert presence(played) == Presence(present=[0, 1, 2, 3, 4], silent=[])
    start_early(played)
    played.wait(HOUR / 2)
    played.play(300, peers=[0, 1])
    assert sorted(played.reports) == [0, 1, 2, 3, 4]


def test_a_peer_that_polls_ever_more_slowly_is_never_silent():
    played = MailRound(2, quorum=3).play(2)
    for _ in range(300):
        played.wait(1)
        assert presence(played) == Presence(present=[0, 1], silent=[])


def test_a_visitor_is_silent_only_after_the_time_that_it_was_told():
    played = MailRound(3, quorum=4, mail=HOUR, join=4.0 * HOUR).visit(0, 1, 2, 0)
    played.wait(HOUR - 100)
    assert presence(played) == Presence(present=[0, 1, 2], silent=[])
    played.visit(1)
    played.wait(200)
    assert presence(played) == Presence(present=[1], silent=[0, 2])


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
        start_early(played)
    played.play(150, peers=range(coming, 6))
    assert len(played.reports) == 6


def test_members_with_a_port_take_the_early_rosters_of_several_clusters():
    played = MailRound(8, without_port=4, clusters=2, quorum=12)
    played.play(10)
    start_early(played)
    played.wait(40)
    assert len(played.reports) == 8


def test_a_start_counts_on_merging_but_not_on_a_single_merged_roster():
    played = SparseRound("00113344").play(10, peers=range(6))
    with pytest.raises(ConfigurationError, match="merging them would leave a single roster"):
        start_early(played)
    played.play(10, peers=[6, 7])
    start_early(played)
    played.restart_learner()
    played.wait(60)
    assert len(played.reports) == 8


def test_a_restart_names_the_adversary_only_once_the_rosters_have_another():
    played = MailRound(3, without_port=0, mail=0)
    changed = msgspec.structs.replace(played.terms, adversary="curious")

    def warnings(parameters):
        return ignored_settings.about_ignored_settings(
            parameters, played.opened.manifest, played.stores[THE_LEARNER].facts(), LEARNER
        )

    assert not warnings(changed)
    played.play(30)
    assert not warnings(played.terms)
    assert warnings(changed) == [
        "exchange.adversary=curious is ignored, because the rosters were signed with malicious"
    ]
