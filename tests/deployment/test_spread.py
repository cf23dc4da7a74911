"""Each cluster is spread evenly over the shards, so that a round can lose one of them."""

import json
import re

import numpy as np
import pytest
from support.commands.printed_output import last_of_each

from p2p_labeldp import experiment
from p2p_labeldp.cli.app import main
from p2p_labeldp.config import load
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.deployment import plan
from p2p_labeldp.deployment.shard import ShardContent
from p2p_labeldp.deployment.shard_losses import ShardLosses
from p2p_labeldp.protocol.manifest import Masking

PEERS = 200
SETTINGS = ["clusters.count=4", "mechanism.target_epsilon=none", "mechanism.flip_probability=0.1"]


@pytest.fixture(scope="module")
def prepared():
    chosen = load("breast-cancer", [*SETTINGS, f"data.peers={PEERS}"], deployed=True)
    return experiment.prepare(chosen, engine="processes", seed=None)


def planned(prepared, examples=None):
    hosts = [f"host-{i}" for i in range(8)]
    hosting = plan.Hosting(hosts=hosts, learner="l", cores=1)
    return plan.make(prepared.config, hosting, peers=PEERS, examples=examples, settings=[])


def clusters_by_port(prepared, made):
    """Returns the cluster of each peer, with one row for each shard."""
    clustering = Clustering.from_payload(prepared.study.terms.clustering)
    by_port = [sorted(shard.peers, key=lambda peer: peer.port) for shard in made.shards]
    return np.array([clustering.assign([peer.example.features for peer in peers]) for peers in by_port])


@pytest.mark.medium
@pytest.mark.parametrize("own_examples", [False, True])
def test_the_shards_have_the_same_number_of_each_clusters_members_up_to_one(prepared, own_examples):
    rows = prepared.study.features[np.arange(PEERS) // 2]  # their clusters differ from those of the configured rows
    examples = [ShardContent(features=row.tolist(), label=prepared.study.terms.classes[0]) for row in rows]
    made = planned(prepared, examples if own_examples else None)
    counts = np.array([np.bincount(row, minlength=len(prepared.sizes)) for row in clusters_by_port(prepared, made)])
    assert len(made.cluster_sizes) > 1
    assert tuple(sorted(counts.sum(axis=0))) == made.cluster_sizes
    assert np.ptp(counts, axis=0).max() <= 1


@pytest.mark.medium
def test_the_place_of_an_example_is_random_and_does_not_depend_on_labels(prepared, monkeypatch):
    def places(labels):
        names = [prepared.study.terms.classes[label] for label in labels]
        rows = prepared.study.features.tolist()
        made = planned(prepared, [ShardContent(features=r, label=n) for r, n in zip(rows, names, strict=True)])
        return [(shard.host, peer.port, peer.example.features) for shard in made.shards for peer in shard.peers]

    labels = prepared.study.labels
    assert places(labels) != places(labels)  # equal with a probability below 1/50!
    monkeypatch.setattr(plan.random, "SystemRandom", lambda: plan.random.Random(0))
    assert places(labels) == places(1 - labels) == places(0 * labels)


def deploy(tmp_path, *arguments):
    settings = [f"--set={setting}" for setting in last_of_each([*SETTINGS, "clusters.count=1"])]
    return main(["deploy", "k8s", "breast-cancer", "--peers=25", "--out", str(tmp_path / "out"), *settings, *arguments])


@pytest.mark.medium
@pytest.mark.parametrize(
    ("shards", "loss", "note"),
    [
        (4, 0.25, "up to 28% of a cluster.* is 0.25.*; use --shards 5 or more, or raise the tolerated loss"),
        (5, 0.25, None),
        (25, 0.03, "up to 4% of a cluster.* is 0.03.*; raise the tolerated loss"),
    ],
)
def test_too_few_shards_for_the_tolerated_loss_are_named_in_one_line(tmp_path, capsys, shards, loss, note):
    assert deploy(tmp_path, f"--shards={shards}", f"--set=mechanism.tolerated_loss={loss}") == 0
    lines = [line for line in capsys.readouterr().err.splitlines() if "one shard holds" in line]
    assert [bool(re.search(note, line)) for line in lines] == ([True] if note else [])


@pytest.mark.medium
@pytest.mark.parametrize(("shards", "spare", "nodes"), [(5, 1, 5), (8, 1, 8), (12, 2, 6), (25, 6, 5)])
def test_kubernetes_says_how_many_shards_may_share_a_node(tmp_path, capsys, shards, spare, nodes):
    """The cluster can lose 6 of its 25 members, and two of eight shards have up to 7."""
    assert deploy(tmp_path, f"--shards={shards}", "--set=mechanism.tolerated_loss=0.25") == 0
    assert re.search(f"at most {spare} shards? may run on each, which takes {nodes} nodes", capsys.readouterr().err)


@pytest.mark.medium
@pytest.mark.parametrize(("adversary", "spare"), [("malicious", 3), ("curious", 5)])
def test_spare_shards_leave_a_majority_where_the_pool_needs_votes(tmp_path, capsys, adversary, spare):
    """Four of eight shards have up to 13 of the 25 members."""
    settings = ["--set=mechanism.tolerated_loss=0.75", f"--set=exchange.adversary={adversary}"]
    assert deploy(tmp_path, "--shards=8", *settings) == 0
    assert f"can do without {spare} of its 8 shards" in capsys.readouterr().err


@pytest.mark.medium
@pytest.mark.parametrize(("shards", "loss"), [(8, "0.4"), (3, "0.4"), (5, "0.4")])
def test_three_nodes_are_enough_with_the_tolerated_loss_that_is_named(tmp_path, capsys, shards, loss):
    assert deploy(tmp_path / "first", f"--shards={shards}") == 0
    assert f"3 nodes are enough with --set mechanism.tolerated_loss={loss}\n" in capsys.readouterr().err
    assert deploy(tmp_path / "second", f"--shards={shards}", f"--set=mechanism.tolerated_loss={loss}") == 0
    assert "which takes 3 nodes\n" in capsys.readouterr().err


@pytest.mark.medium
def test_no_tolerated_loss_is_advised_for_a_shard_with_half_of_the_votes(tmp_path, capsys):
    assert deploy(tmp_path, "--shards=2") == 0
    said = capsys.readouterr().err
    assert "; use --shards 5 or more\n" in said
    assert "3 nodes" not in said


@pytest.mark.parametrize(("colluders", "loss"), [(2, 0.4), (10, None)])
def test_no_tolerated_loss_is_advised_that_the_peers_of_a_masked_sum_would_refuse(colluders, loss):
    """All 40 peers are one group, of which 22 or 26 must confirm the sum. Three shards have 15 of them."""
    masking = Masking(colluding_share=0.0, one_group=True, colluders=colluders)
    losses = ShardLosses(shards=8, cluster_sizes=(19, 21), tolerated_loss=0.05, needs_majority=False, masking=masking)
    assert losses.tolerated_loss_for(3) == loss


def test_an_example_that_has_no_cluster_is_refused(tmp_path, capsys):
    for i in range(25):
        (tmp_path / f"{i}.json").write_text(json.dumps({"features": [1e200] * 30, "label": "benign"}))
    assert deploy(tmp_path, "--examples", str(tmp_path)) == 2
    assert "--examples: a value is" in capsys.readouterr().err
