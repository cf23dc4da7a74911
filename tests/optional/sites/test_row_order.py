"""No message of a site, and no invitation, shows the position of a row."""

import json
from pathlib import Path

import numpy as np
import pytest
from support.rounds.five_sites import START_WITH_THREE, THREE, LocalStudy, new_invitation, on_own_clock

from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import LabelAlreadyReleased, PrivacyWarning
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.store import read_receipt
from p2p_labeldp.optional.sites import site_state


def two_clusters(ages=(20, 21, 80, 81)):
    Path("public.csv").write_text("age,ward\n" + "".join(f"{age},A\n" for age in ages))
    return new_invitation(max_rows=4, clusters='{ count = 2, table = "public.csv" }')


def peers_of(study, *ages, label=0):
    with site_state.opened(Path("Graz"), study, [Example(features=(age,), label=label) for age in ages]) as state:
        return {row.keys.peer_id for row in state.rows}


@pytest.mark.medium
@on_own_clock
async def test_application_and_reports_are_in_the_order_of_the_ids():
    study = LocalStudy(ages=(10.0, 20.0, 30.0, 40.0), max_rows=4, start=START_WITH_THREE)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    reports = study.learner.round.collector.reports  # in the order of their arrival
    applied = [[peer for peer, _ in site.peers] for site in study.learner.lobby.sites.sites.values()]
    assert applied == [[peer for peer in reports if peer in site] for site in applied] == list(map(sorted, applied))
    for number, example in enumerate(study.examples, 1):
        assert (
            reports[bytes.fromhex(read_receipt(Path(f"Graz/row-{number}.state")).peer_id)].features == example.features
        )


@pytest.mark.medium
@pytest.mark.parametrize("changed", [(20, 80, 85, 90), (20, 80), (20,), (20, 25, 85), (85, 80, 20)], ids=str)
def test_two_applications_of_a_site_have_no_id_in_common(changed):
    study = two_clusters()
    assert not peers_of(study, 20, 80, 85) & peers_of(study, *changed)
    assert len(list(Path("Graz").glob("row-*"))) == len(changed)


def test_a_corrected_cell_keeps_the_application_if_the_row_stays_in_its_cluster():
    study = two_clusters()
    assert peers_of(study, 20, 80) == peers_of(study, 22, 80, label=1)


@pytest.mark.medium
@on_own_clock
async def test_an_older_copy_of_the_progress_does_not_let_a_changed_table_remove_spent_ledgers():
    study = LocalStudy(ages=(30.0, 60.0), max_rows=3, start=START_WITH_THREE)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    progress = Path("Graz/progress.json")
    progress.write_text(json.dumps(json.loads(progress.read_text()) | {"opening": None, "ending": None}))
    with pytest.raises(LabelAlreadyReleased, match="its label is spent"):
        peers_of(study.invitation, 30, 60, 90)
    assert read_receipt(Path("Graz/row-2.state")).receipt


def test_the_centres_of_an_invitation_do_not_depend_on_the_order_of_the_public_table():
    rng = np.random.default_rng(0)
    ages = rng.integers(0, 120, 40)
    assert len({two_clusters(rng.permutation(ages)).clustering.centroids.tobytes() for _ in range(6)}) == 1


def test_the_office_is_warned_if_a_centre_shows_one_row_of_its_table():
    with pytest.warns(PrivacyWarning, match="repeat the features of 1 row"):
        two_clusters(ages=(20, 21, 22, 81))
