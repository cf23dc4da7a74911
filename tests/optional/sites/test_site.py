"""Between rounds, a site keeps to the study's attempts and to its admitted address, and says if labels are spent."""

from pathlib import Path

import pytest
from support.rounds.five_sites import HOST, SECRETS, admitted_sites, new_invitation

from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ConfigurationError, LabelAlreadyReleased
from p2p_labeldp.events import Flipped, Reason
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.optional.sites import site_state
from p2p_labeldp.optional.sites.messages import Opening
from p2p_labeldp.optional.sites.site import Site, check_restart
from p2p_labeldp.optional.sites.site_lobby import SiteLobby
from p2p_labeldp.protocol.messages import Place
from p2p_labeldp.protocol.stored_events import LeftRound

ADMITTED_PLACE = Place(HOST, 7801)  # nothing listens or calls there
SOME_ROUND = Opening(manifest=b"", rosters=(), reaches=())


@pytest.fixture
def state():
    """The state of Graz in a study with two attempts and no relay."""
    invitation = new_invitation(attempts=2, relays="[]")
    Path("Graz").mkdir()
    Path("Graz/site.key").write_text(SECRETS["Graz"].hex())
    with site_state.opened(Path("Graz"), invitation, [Example(features=(50.0,), label=1)]) as opened:
        opened.sites = admitted_sites(invitation, ["Graz"], place=ADMITTED_PLACE)
        yield opened


@pytest.fixture
def site(state, monkeypatch):
    async def find_no_round(_lobby):
        return "the lobby has closed"

    monkeypatch.setattr(SiteLobby, "wait", find_no_round)
    [application] = state.sites.sites.values()
    return Site(state, application, learner=None, relays=[], client=None, say=print)


def record_round(state, number, *, void):
    """Stores that the site has released its label in a round, and has left that round."""
    [row] = state.rows
    round_id = number.to_bytes(32)
    release = Flipped(
        peer="row",
        label_id=row.example.label_id,
        flip_probability=0.25,
        flipped_label=1,
        round_id=round_id.hex(),
        roster=round_id.hex(),
        label_space="classes",
    )
    row.store(release)
    state.log(LeftRound(peer="site", round_id=round_id, void=void, reported=0, reason=Reason.NO_POOL))


async def test_a_site_returns_to_the_lobby_only_while_it_has_an_attempt_left(site, state):
    record_round(state, 1, void=True)
    ending = await site.run()
    assert ending.status is Exit.FREE
    assert "Labels free for another round of this study only" in ending.line
    record_round(state, 2, void=True)
    ending = await site.run()
    assert ending.status is Exit.SPENT
    assert "the most that the study allows" in ending.line


async def test_a_site_does_not_return_to_the_lobby_after_a_round_that_is_not_void(site, state):
    record_round(state, 1, void=False)
    with pytest.raises(LabelAlreadyReleased, match="cannot join another round"):
        await site.run()
    assert site.labels() == "1 of 1 label spent"


async def test_an_unfinished_round_binds_the_labels_and_the_address(site, state):
    state.progress.change(opening=SOME_ROUND)
    assert site.labels() == "The labels remain bound to the current round"
    assert check_restart(state, name="Graz", place=ADMITTED_PLACE, say=print) == "Graz"
    with pytest.raises(ConfigurationError, match="The round is kept; give that address"):
        check_restart(state, name="Graz", place=None, say=print)
