"""A key that was used before does not start without its state file."""

import json
from pathlib import Path

import pytest
from support.inputs.stored_events import ME, OTHER, release

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import key_state
from p2p_labeldp.network.key_state import open_beside
from p2p_labeldp.network.store import Store


@pytest.fixture
def key(tmp_path):
    file = tmp_path / "alice.key"
    file.write_text("00" * 32)
    return file


def use(key, **options):
    """Runs the key's peer once. Returns the flipped label that its ledger had before, or None."""
    one = open_beside(key, **{"peer_id": ME, **options})
    before = one.ledger().flipped("label")
    one(release())
    one.close()
    return before


def lose(key, *suffixes):
    for suffix in suffixes or (".state",):
        Path(f"{key}{suffix}").unlink()


def test_a_key_opens_its_state_file_again(key):
    assert use(key) is None
    assert use(key) == 1
    assert {path.name for path in key.parent.iterdir()} == {"alice.key", "alice.key.state", "alice.key.used"}


def test_a_used_key_without_its_state_file_needs_new_state(key):
    use(key)
    lose(key)
    for _ in range(2):
        with pytest.raises(
            ConfigurationError, match=r"^--state: .*is missing, but the key was used before.*--new-state"
        ):
            use(key)
    assert not Path(f"{key}.state").exists()
    assert use(key, new_state=True) is None
    assert use(key) == 1


def test_without_the_check_of_the_used_file_the_same_start_succeeds(key, monkeypatch):
    use(key)
    lose(key)
    monkeypatch.setattr(key_state, "_read_state_id", lambda *_: None)
    assert use(key) is None


def test_a_used_key_with_another_state_file_needs_new_state(key, tmp_path):
    use(key)
    Store(tmp_path / "elsewhere", peer_id=ME).close()
    with pytest.raises(ConfigurationError, match="is not the state file that this key was used with"):
        use(key, state=tmp_path / "elsewhere")
    assert use(key) == 1
    assert use(key, state=tmp_path / "elsewhere", new_state=True) is None
    with pytest.raises(ConfigurationError, match="is not the state file that this key was used with"):
        use(key)


def test_a_moved_state_file_can_be_given_by_path(key, tmp_path):
    use(key)
    Path(f"{key}.state").rename(tmp_path / "moved")
    assert use(key, state=tmp_path / "moved") == 1


def test_a_key_whose_first_start_crashed_before_writing_its_used_file_starts_again(key):
    use(key)
    lose(key, ".used")
    assert use(key) == 1
    assert json.loads(Path(f"{key}.used").read_text())["peer"] == ME


def test_the_loss_of_both_the_state_file_and_the_used_file_is_not_detected(key):
    use(key)
    lose(key, ".state", ".used")
    assert use(key) is None


def test_an_older_copy_of_the_state_file_is_not_detected(key):
    open_beside(key, peer_id=ME).close()
    old = Path(f"{key}.state").read_bytes()
    use(key)
    Path(f"{key}.state").write_bytes(old)
    assert use(key) is None


@pytest.mark.parametrize("content", ["", "{}", "[]", "null", '{"peer": 1}', "\xff"])
def test_an_unreadable_used_file_is_an_error(key, content):
    Path(f"{key}.used").write_text(content, encoding="latin-1")
    with pytest.raises(ConfigurationError, match="can't be read; it records which state file belongs to the key"):
        use(key)


def test_the_used_file_of_another_key_is_refused(key):
    use(key)
    with pytest.raises(ConfigurationError, match="belongs to another key"):
        use(key, peer_id=OTHER)


def test_the_used_file_can_be_in_another_folder_than_a_read_only_key(tmp_path):
    key, state, used = tmp_path / "key", tmp_path / "state", tmp_path / "marks"
    open_beside(key, peer_id="ab", state=state, used=used).close()
    assert used.exists()
    assert not (tmp_path / "key.used").exists()
    state.unlink()
    with pytest.raises(ConfigurationError, match="is missing, but the key was used before"):
        open_beside(key, peer_id="ab", state=state, used=used)
