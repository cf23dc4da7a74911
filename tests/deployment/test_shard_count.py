"""Without ``--shards``, ``deploy k8s`` chooses a number of shards whose Secrets fit."""

from pathlib import Path

import pytest
import yaml

from p2p_labeldp.cli.app import main
from p2p_labeldp.deployment import kubernetes

pytestmark = pytest.mark.slow

LIMIT = 60_000
LONG_NAME = "ill" * 60
UPDATES = ("--set=updates.central_epsilon=2", "--set=data.test_share=0.2", f"--classes={LONG_NAME},well")


@pytest.fixture
def secret_sizes(tmp_path, monkeypatch):
    """Returns a function that deploys a table of 400 rows, and returns the size of each shard's Secret."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(kubernetes, "SECRET_BYTES", LIMIT)

    def deploy(*arguments, every_ill=2, divisor=7):
        lines = ["a,b,y"]
        for i in range(400):
            lines.append(f"{i % 19 / divisor},{i % 23 / divisor},{'well' if i % every_ill else LONG_NAME}")
        out = Path(f"round-{every_ill}-{divisor}")
        out.with_suffix(".csv").write_text("\n".join(lines))
        assert main(["deploy", "k8s", f"{out}.csv", "--label=y", *arguments, f"--out={out}"]) == 0
        objects = yaml.safe_load_all((out / "peers.yaml").read_text())
        return [len(text.encode()) for one in objects for text in one.get("stringData", {}).values()]

    return deploy


@pytest.mark.parametrize("topology", ["kind=seeds", "kind=star", "degree=12"])
def test_there_are_enough_shards_but_not_many_more(secret_sizes, topology):
    sizes = secret_sizes("--clusters=2", f"--set=topology.{topology}")
    assert 8 < len(sizes) < 40
    assert LIMIT / 3 < max(sizes) <= LIMIT


def test_the_number_of_shards_does_not_show_how_common_a_long_label_is(secret_sizes):
    assert len(secret_sizes("--clusters=2", every_ill=2)) == len(secret_sizes("--clusters=2", every_ill=10)) > 8


def test_in_private_updates_it_does_not_show_how_long_the_features_are(secret_sizes):
    assert len(secret_sizes(*UPDATES, divisor=1)) == len(secret_sizes(*UPDATES, divisor=7)) > 8
