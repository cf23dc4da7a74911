"""A row releases its label again only after a void round, and then with the same flip."""

import pytest
from support.rounds.hand_driven_sites import NO_SITES, HandDrivenSite, new_round

from p2p_labeldp.events import Flipped
from p2p_labeldp.protocol.messages import SiteReceipts, SiteReports

SECOND_ROUND = new_round(1).signed()


def assert_refuses(site, reason):
    assert reason in site.machine.objection
    assert site.machine.over
    assert not site.effects


@pytest.fixture
def site_after_a_void_round():
    site = HandDrivenSite(label=0, flips=True)
    site.show(NO_SITES, voters=(1, 2, 3))
    return site


def test_after_a_void_round_the_rows_release_the_same_flipped_labels(site_after_a_void_round):
    site = site_after_a_void_round
    site.start(SECOND_ROUND, label=0, flips=False)
    assert [release.flipped_label for release in site.stored(Flipped)] == [1, 1]


@pytest.mark.parametrize("flip_probability", [0.24, 0.26])
def test_a_further_round_with_another_flip_probability_is_refused(site_after_a_void_round, flip_probability):
    site = site_after_a_void_round
    site.start(new_round(1, flip_probability=flip_probability).signed())
    assert_refuses(site, "flipped its labels with probability 0.25")


def test_a_round_with_a_certificate_is_the_last_even_if_all_rows_abstained(site_after_a_void_round):
    site = site_after_a_void_round
    site.start(SECOND_ROUND)
    site.clear()
    [request] = site.sent(SiteReports)
    site.answer(request, SiteReceipts(()))
    site.start(new_round(2).signed())
    assert_refuses(site, "has exchanged labels in another round")


def test_a_round_that_ends_without_a_decision_is_not_void():
    site = HandDrivenSite()
    site.machine.close(site.now)
    assert not site.machine.outcome.void


def test_the_ledgers_refuse_a_further_round_if_the_site_has_lost_its_log():
    site = HandDrivenSite()
    del site.files[site.id.hex()]
    site.start(SECOND_ROUND)
    assert_refuses(site, "has exchanged labels in another round")


def test_a_roster_for_another_state_file_is_refused():
    assert_refuses(HandDrivenSite(state_id=b"new file"), "made for another state")


@pytest.mark.parametrize("adversary", ["curious", None])
def test_a_roster_that_trusts_the_learner_is_refused(adversary):
    rosters = new_round(adversary=adversary).signed()
    assert_refuses(HandDrivenSite(rosters=rosters), "made for another state")


def test_a_restart_does_not_release_the_labels_again():
    site = HandDrivenSite()
    site.start()
    assert site.machine.objection is None
    assert not site.stored(Flipped)
