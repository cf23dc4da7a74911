"""A deployment for Compose does not start again after a volume is lost. Folders stand in for the mounts."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml
from support.features import has_mode

from p2p_labeldp.cli.app import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import key_state
from p2p_labeldp.user_io import durable_files

PARTIES = ("learner", "peers-0", "peers-1")
needs_shell = pytest.mark.skipif(os.name != "posix", reason="no POSIX shell")


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    out = tmp_path_factory.mktemp("deployment")
    arguments = ["by-hand", "--peers", "3", "--shards", "2", "--image", "ours", "--out", str(out)]
    assert main(["deploy", "compose", *arguments]) == 0
    return out


@pytest.fixture
def check(deployment):
    return yaml.safe_load((deployment / "check.yaml").read_text())["services"]["check"]


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Gives each party an empty marker and volume, and returns a function that opens its state as a new process."""
    monkeypatch.chdir(tmp_path)
    for party in PARTIES:
        Path(party, "state").mkdir(parents=True)
        Path(party, "used").touch()

    def start_party(party):
        key_state._guard_volume.cache_clear()
        monkeypatch.setenv(key_state.MARKER_VARIABLE, f"{party}/used")
        key_state.open_beside(Path(party, "state/key"), peer_id="ab").close()

    return start_party


def lose_volume(party):
    shutil.rmtree(Path(party, "state"))
    Path(party, "state").mkdir()


def run(check):
    command = [word.replace("$$", "$") for word in check["entrypoint"]]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_a_party_refuses_a_new_volume_at_every_start(start):
    start("peers-0")
    start("peers-0")
    lose_volume("peers-0")
    for _ in range(2):
        with pytest.raises(ConfigurationError, match="release the labels a second time"):
            start("peers-0")


@needs_shell
@pytest.mark.parametrize(
    ("lost", "named"), [(["learner"], "of learner is"), (["peers-1"], "of peers-1 is"), (PARTIES, "3 volumes are")]
)
def test_the_check_passes_until_a_used_volume_is_lost(start, check, lost, named):
    for party in PARTIES:
        assert run(check).returncode == 0
        start(party)
    assert run(check).returncode == 0
    for party in lost:
        lose_volume(party)
    refusal = run(check)
    assert refusal.returncode == 2
    assert f"{named} gone, {key_state.LOST_VOLUME}" in refusal.stderr.replace("\n", "")


@needs_shell
@pytest.mark.parametrize("writes", range(4))
def test_a_crash_in_the_first_start_does_not_block_the_next(start, check, monkeypatch, writes):
    allowed = list(range(writes))
    with monkeypatch.context() as crashing:
        crashing.setattr(durable_files, "flush", lambda _descriptor: allowed.pop())
        crashing.setattr(key_state, "Store", lambda *_arguments, **_options: [].pop())
        with pytest.raises(IndexError):
            start("learner")
    assert run(check).returncode == 0
    start("learner")
    assert Path("learner/used").read_bytes()


def test_a_marker_that_cannot_be_written_gets_a_warning(start, caplog):
    Path("learner/used").unlink()
    Path("learner/used").mkdir()  # root could write to a read-only file
    start("learner")
    assert "can release the labels again" in caplog.text


def test_each_party_mounts_only_its_own_marker_and_starts_after_the_check(deployment, check):
    document = yaml.safe_load((deployment / "compose.yaml").read_text())
    assert document["include"] == ["check.yaml"]
    for name, service in document["services"].items():
        mounted = [mount for mount in service["volumes"] if "secrets" in mount]
        assert mounted == [f"./secrets/{name}.used:{service['environment'][key_state.MARKER_VARIABLE]}"]
        assert has_mode(deployment / f"secrets/{name}.used", 0o666)
        assert f"{name}-state:/parties/{name}/state:ro" in check["volumes"]
        assert name == "peers-0" or "peers-0" in service["depends_on"]
        assert service["user"] != check["user"]
    assert document["services"]["peers-0"]["depends_on"] == {"pause": {"condition": "service_completed_successfully"}}
    pause = yaml.safe_load((deployment / "check.yaml").read_text())["services"]["pause"]
    assert pause["depends_on"] == {"check": {"condition": "service_completed_successfully"}}
    assert check["network_mode"] == "none"
    assert check.keys().isdisjoint({"secrets", "restart"})
