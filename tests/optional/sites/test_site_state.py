"""A site's key and progress reach the disk before it uses them, and the secrets of a round leave the disk with it."""

import stat
from pathlib import Path

import pytest
from support.features import WINDOWS
from support.rounds.five_sites import admitted_sites, new_invitation, raise_disk_full

from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Reason
from p2p_labeldp.optional.sites import site_state
from p2p_labeldp.protocol.stored_events import EnteredRound, GotSealedLabels, LeftRound
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.user_state import state_directory

DIRECTORY = Path("new site")
EXAMPLES = [Example(features=(50.0,), label=1)]


@pytest.fixture
def state():
    with site_state.opened(DIRECTORY, new_invitation(), EXAMPLES) as opened:
        yield opened


def test_a_new_directory_is_on_disk_with_its_key_and_progress(was_synced):
    with site_state.opened(DIRECTORY, new_invitation(), EXAMPLES):
        assert was_synced(DIRECTORY / "site.key")
        assert was_synced(DIRECTORY / "progress.json")
        if not WINDOWS:  # which cannot sync a folder, and has no file modes
            assert was_synced(DIRECTORY)
            assert was_synced(DIRECTORY.parent)
            assert stat.S_IMODE(DIRECTORY.stat().st_mode) == 0o700


def test_the_record_of_used_directories_reaches_the_disk(was_synced, monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    site_state.remember(DIRECTORY, new_invitation(), "Graz")
    [record] = state_directory().glob("site-*")
    assert was_synced(record)


def test_a_site_list_is_used_only_once_it_is_saved(state, monkeypatch):
    sites = admitted_sites(state.sites.invitation, ["Lyon"])
    with monkeypatch.context() as patch:
        patch.setattr(durable_files, "flush", raise_disk_full)
        with pytest.raises(OSError, match="can't be written"):
            state.take_list(sites.envelope)
    assert state.sites.number == 0
    assert state.progress.now.sites == b""
    state.take_list(sites.envelope)
    assert site_state.site_list(DIRECTORY, sites.invitation).entries == sites.entries


def test_a_directory_that_was_not_used_for_the_study_has_no_site_list():
    with pytest.raises(ConfigurationError, match="use the state directory with which `join` ran"):
        site_state.site_list(DIRECTORY, new_invitation())


def test_a_directory_cannot_be_opened_twice(state):
    second_opening = site_state.opened(DIRECTORY, state.sites.invitation, EXAMPLES)
    with pytest.raises(ConfigurationError, match="another `join` runs with it"), second_opening:
        pass


@pytest.mark.parametrize("is_void", [False, True])
def test_no_file_has_the_selections_or_sealed_labels_after_the_round(state, is_void):
    selections = b"whom the rows selected"
    sealed_labels = b"what another site answered"

    def secrets_on_disk():
        content = b"".join(file.read_bytes() for file in DIRECTORY.glob("site.state*"))
        return [secret for secret in (selections, sealed_labels) if secret in content]

    state.log(EnteredRound(peer="site", rosters=bytes(32), selected=selections))
    state.log(GotSealedLabels(peer="site", site=1, sealed_labels=sealed_labels))
    assert secrets_on_disk() == [selections, sealed_labels]
    state.log(LeftRound(peer="site", round_id=bytes(32), void=is_void, reported=0, reason=Reason.NO_POOL))
    assert secrets_on_disk() == []
