"""No party takes a ledger or a key that it cannot see for a lost or a new one.

A broken link stands for a disk that is not mounted. A link to itself stands for every other error of the system, such
as a closed folder, which would not stop a test that runs as root.
"""

import asyncio
import json
from pathlib import Path

import pytest
from support.features import needs
from support.rounds.five_sites import new_invitation

from p2p_labeldp import take_part
from p2p_labeldp.cli import compose_stop, main
from p2p_labeldp.cli.dialogue import own_folder
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import key_state
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.optional.sites import site_state
from p2p_labeldp.user_io.user_state import state_directory

pytestmark = needs("symbolic links")
LEARNER = f"{'ab' * 32}@127.0.0.1:1"
CAUSE = "which is not there; mount its disk|can't be read: .*; check the path"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))


@pytest.fixture(params=["a broken link", "another error"])
def hide(request):
    """Returns a function that puts a link in the place of a path, through which nothing can be seen."""

    def replace_by_link(path):
        path = Path(path)
        if path.exists():
            path.rename(path.with_name("moved"))
        path.symlink_to("unmounted" if request.param == "a broken link" else path.name)

    return replace_by_link


def assert_refuses(call, link):
    with pytest.raises(ConfigurationError, match=CAUSE) as caught:
        call()
    assert not any(advice in str(caught.value) for advice in ("lost", "new-state", "keygen", "remove", "new key"))
    assert Path(link).is_symlink()
    assert not Path(link).exists()


def open_peer(**options):
    key_state.open_beside(Path("own.key"), peer_id="ab", state="disk/own.state", **options).close()


@pytest.mark.parametrize("new_state", [False, True])
@pytest.mark.parametrize("hidden", ["disk", "disk/own.state", "own.key.used"])
def test_a_peer_keeps_its_state_file_and_its_marker(hide, hidden, new_state):
    Path("disk").mkdir()
    open_peer()
    hide(hidden)
    assert_refuses(lambda: open_peer(new_state=new_state), hidden)


@pytest.mark.parametrize("hidden", ["keys", "keys/own.key"])
def test_no_new_key_is_made_or_advised(hide, hidden):
    Path("keys").mkdir()
    hide(hidden)
    assert_refuses(lambda: keys_of("keys/own.key"), hidden)
    arguments = {"classes": ["no", "yes"], "learner": LEARNER, "key": "keys/own.key"}
    assert_refuses(lambda: asyncio.run(take_part([1.0], "no", **arguments)), hidden)


def test_a_shard_names_the_cause(hide, capsys):
    peer = {"key": "5e" * 32, "port": 0, "example": {"features": [1.0], "label": "no"}}
    content = {"learner": LEARNER, "classes": ["no", "yes"], "host": "", "peers": [peer]}
    Path("shard.json").write_text(json.dumps(content))
    hide("state")
    assert main(["shard", "shard.json", "--state", "state"]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert "mount its disk" in line or "check the path" in line


def test_a_container_does_not_call_its_volume_gone(hide, monkeypatch):
    Path("used").write_text("used")
    monkeypatch.setenv(key_state.MARKER_VARIABLE, str(Path("used").absolute()))
    hide("disk")
    assert_refuses(open_peer, "disk")


def test_a_learner_in_compose_does_not_say_that_no_label_is_spent(hide):
    hide("learner.state")
    assert compose_stop._is_spent_in_file(Path("learner.state"), if_unreadable=True)


@pytest.mark.parametrize("hidden", ["", "answers", "answers/peer.key", "answers/peer.key.state"])
def test_the_dialogue_keeps_its_folder(hide, hidden):
    def open_folder():
        with own_folder.open_or_create():
            pass

    open_folder()
    link = state_directory() / hidden
    hide(link)
    assert_refuses(open_folder, link)


@pytest.mark.parametrize("hidden", ["site", "site/site.key", f"site/{site_state.PROGRESS}"])
def test_a_site_keeps_its_key_and_its_progress(hide, hidden):
    Path("site").mkdir()
    hide(hidden)
    assert_refuses(lambda: site_state.has_rows(Path("site"), []), hidden)


def test_a_site_takes_no_second_directory_while_it_cannot_see_its_record(hide):
    invited = new_invitation()
    site_state.remember(Path("first"), invited, "Graz")
    link = state_directory()
    hide(link)
    assert_refuses(lambda: site_state.refuse_second(Path("second"), invited, "Graz", []), link)
