"""A deployment for Compose does not start again after a volume is lost. Folders stand in for the mounts."""

import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from string import Template

import pytest
import yaml
from support.commands.printed_output import next_commands, words_of
from support.features import has_mode

from p2p_labeldp.cli.app import main
from p2p_labeldp.deployment import guard_locks
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import key_state
from p2p_labeldp.user_io import durable_files

PARTIES = ("learner", "peers-0", "peers-1")
GUARDS = Path(".guards")  # hidden, because the check takes every other folder for a party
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
def start(deployment, tmp_path, monkeypatch):
    """Gives each party an empty marker and volume, and returns a function that opens its state as a new process."""
    monkeypatch.chdir(tmp_path)
    for party in PARTIES:
        Path(party, "state").mkdir(parents=True)
        shutil.copy(deployment / f"secrets/{party}.used", Path(party, "used"))
    shutil.copy(deployment / "round.toml", "learner/public")

    services = yaml.safe_load((deployment / "compose.yaml").read_text())["services"]

    def start_party(party, *, without=()):
        key_state._guard_volume.cache_clear()
        for name, value in services[party]["environment"].items():
            if name not in without:
                monkeypatch.setenv(name, value)
        monkeypatch.setenv(key_state.MARKER_VARIABLE, f"{party}/used")
        key_state.open_beside(Path(party, "state/key"), peer_id="ab").close()

    return start_party


def lose_volume(party):
    shutil.rmtree(Path(party, "state"))
    Path(party, "state").mkdir()


def lose_marker(party):
    """Does what Docker does to the mount of a deleted file."""
    Path(party, "used").unlink()
    Path(party, "used").mkdir()


def run(check, **options):
    def filled_in(text):
        return Template(text).substitute(COMPOSE_PROJECT_NAME="project")

    environment = os.environ | {name: filled_in(value) for name, value in check["environment"].items()}
    environment["GUARDS_FOLDER"] = str(GUARDS)
    GUARDS.mkdir(exist_ok=True)
    command = list(map(filled_in, check["entrypoint"]))
    return subprocess.run(command, capture_output=True, text=True, check=False, env=environment, **options)


def compose_commands(text):
    return [shlex.split(line)[2:] for line in re.findall(r"^ +docker compose (.*)$", text, re.MULTILINE)]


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
    assert f"{named} gone, and the keys were used before" in words_of(refusal.stderr)
    assert key_state.SECOND_ROUND in words_of(refusal.stderr)
    assert ("cp" in refusal.stderr.split()) == ("learner" not in lost)  # the result is in the learner's volume
    assert guard_locks.is_unguarded(GUARDS) == ("--no-deps" in refusal.stderr.split())  # which starts no guard


@needs_shell
def test_the_check_does_not_call_a_volume_gone_that_is_closed_to_it(start, check):
    for party in PARTIES:
        start(party)
    GUARDS.mkdir()
    for folder in (Path(), GUARDS):
        folder.chmod(0o777)
    Path("peers-1/state").chmod(0)
    try:
        checked = run(check, user=65533 if os.geteuid() == 0 else None)  # root could enter it all the same
    finally:
        Path("peers-1/state").chmod(0o700)
    assert (checked.returncode, checked.stderr) == (0, "")


@needs_shell
@pytest.mark.usefixtures("start")
def test_the_check_lets_the_learner_await_a_second_guard_but_the_first_guard_does_not(deployment, check):
    first = yaml.safe_load((deployment / "check.yaml").read_text())["services"][guard_locks.FIRST]
    assert run(first | {"entrypoint": first["entrypoint"][-3:]}).returncode == 0
    assert not (GUARDS / guard_locks.AWAITS_SECOND).exists()  # it could come after the second guard's start
    assert run(check).returncode == 0
    assert (GUARDS / guard_locks.AWAITS_SECOND).exists()


@needs_shell
def test_after_the_loss_of_a_shard_the_check_first_names_what_releases_nothing(deployment, start, check):
    for party in ("learner", "peers-0"):  # the other shard has not started yet
        start(party)
    lose_volume("peers-0")
    advice = run(check).stderr
    fetch, go_on, new_round = compose_commands(advice)
    assert fetch == ["cp", "learner:/state/result/.", f"{deployment}-result"]
    assert (go_on, new_round) == (["up", "--no-deps", "learner", "peers-1"], ["up"])
    (deploy,) = next_commands(advice)
    assert main(deploy) == 0
    assert Path(deploy[-1], "compose.yaml").exists()


@needs_shell
def test_without_its_marker_a_party_starts_only_with_its_old_volume(start, check, caplog):
    start("peers-0")
    lose_marker("peers-0")
    assert run(check).returncode == 0
    start("peers-0")
    assert "can release the labels again" in caplog.text
    lose_volume("peers-0")
    for _ in range(2):  # Compose starts it again
        with pytest.raises(ConfigurationError, match="nothing records whether the keys were used"):
            start("peers-0")
    assert not list(Path("peers-0/state").iterdir())
    refusal = run(check)
    assert refusal.returncode == 2
    assert "without secrets/peers-0.used" in words_of(refusal.stderr)


@needs_shell
@pytest.mark.parametrize("umask", [0o022, 0o077])
def test_a_copy_without_its_modes_is_refused_until_the_printed_commands_are_run(deployment, start, check, umask):
    copy = shutil.copytree(deployment, Path(".copy"))
    needed = [copy / "round.toml", *copy.glob("secrets/*")]
    modes = [file.stat().st_mode for file in needed]
    for file in needed:
        file.chmod(file.stat().st_mode & ~umask)
    for source, target in re.findall(r"\./(\S+):/parties/(\S+):ro", " ".join(check["volumes"])):
        Path(target).unlink()
        Path(target).hardlink_to(copy / source)

    check["environment"]["PARTY_USER"] = f"{os.getuid()}:54321"
    assert run(check).returncode == 0  # their owner needs no wider modes
    check["environment"]["PARTY_USER"] = "54321:54321"
    refusal = run(check)
    assert refusal.returncode == 2
    for command in re.findall(r"^ +(chmod .*)$", refusal.stderr, re.MULTILINE):
        subprocess.run(["sh", "-c", command], cwd=copy, check=True)
    assert [file.stat().st_mode for file in needed] == modes
    assert run(check).returncode == 0


@needs_shell
def test_after_the_first_start_the_parties_need_only_read_their_files(start, check):
    check["environment"]["PARTY_USER"] = "54321:54321"
    for party in PARTIES:
        start(party)
        Path(party, "used").chmod(0o644)
    assert run(check).returncode == 0
    Path("learner/public").chmod(0o600)
    assert "chmod 644" in run(check).stderr


def test_a_marker_that_fails_after_the_stamp_is_refused_at_every_start(start, monkeypatch):
    def fail_after_the_stamp(volume, _marker):
        (volume / key_state.STAMP).touch()
        raise PermissionError

    monkeypatch.setattr(key_state, "_mark_as_used", fail_after_the_stamp)
    for _ in range(2):
        with pytest.raises(ConfigurationError, match="chmod"):
            start("learner")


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


def test_an_earlier_deployment_only_gets_a_warning_if_its_marker_cannot_be_written(start, caplog):
    lose_marker("learner")
    start("learner", without=[key_state.MARKER_NEEDED_VARIABLE])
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
    assert document["services"]["peers-0"]["depends_on"] == {"check": {"condition": "service_completed_successfully"}}
    assert check["network_mode"] == "none"
    assert check.keys().isdisjoint({"secrets", "restart"})
