"""While many shards start, one more container counts them. Its script runs here with a ``sleep`` that takes no time."""

import os
import subprocess
from string import Template

import pytest
import yaml

from p2p_labeldp.cli.app import main

pytestmark = pytest.mark.skipif(os.name != "posix", reason="no POSIX shell")


def services(out, shards):
    arguments = ["by-hand", "--peers", "12", "--shards", str(shards), "--image", "ours", "--out", str(out)]
    assert main(["deploy", "compose", *arguments]) == 0
    return yaml.safe_load((out / "check.yaml").read_text())["services"]


@pytest.fixture(scope="module")
def start(tmp_path_factory):
    return services(tmp_path_factory.mktemp("round"), shards=12)["start"]


@pytest.fixture
def run(start, tmp_path):
    """Returns the lines of the script, while a shard starts every five seconds and the learner at the given one."""
    for mount in start["volumes"]:
        (tmp_path / mount.split(":")[1].removeprefix("/markers/")).touch()

    def run_script(*, learner_at):
        sleep = f"""sleep() {{
            now=$((now + 1))
            [ $now -gt 60 ] || [ $((now % 5)) != 0 ] || echo used > peers-$((now / 5 - 1))
            [ $now != {learner_at} ] || echo used > learner
        }}
        """
        script = Template(start["entrypoint"][-1]).substitute()
        done = subprocess.run(["sh", "-c", sleep + script], cwd=tmp_path, capture_output=True, text=True, check=True)
        return done.stdout.splitlines()

    return run_script


def test_it_counts_every_ten_seconds_until_the_learner_has_started(run):
    announcement, *counts = run(learner_at=75)
    assert "after the 12 shards" in announcement
    assert counts == [f"{started} of 12 shards have started" for started in (2, 4, 6, 8, 10, 12, 12)]
    assert run(learner_at=75) == [announcement]  # at the second `up`


def test_it_gives_up_two_minutes_after_the_last_shard_if_the_learner_fails(run):
    assert len(run(learner_at=-1)) == 1 + (60 + 120) // 10


def test_it_gets_only_the_markers(start):
    assert "secrets" not in start
    assert start["network_mode"] == "none"
    assert all(".used:" in mount and mount.endswith(":ro") for mount in start["volumes"])


def test_the_usual_number_of_shards_does_without_it(tmp_path):
    assert list(services(tmp_path, shards=8)) == ["check", "pause"]
