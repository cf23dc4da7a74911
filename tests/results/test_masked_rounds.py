"""Saved runs of masked sums: their statement, and what the learner saw."""

import json

import pytest
from support.commands.printed_output import last_of_each

from p2p_labeldp import config, experiment
from p2p_labeldp.reports import adversary_view, privacy_answer
from p2p_labeldp.results import run_directory
from p2p_labeldp.results.statement.verification import verify


def saved(path, *settings, engine="virtual", seed=0):
    small = ["mechanism.kind=masked_counts", "data.peers=24", "clusters.count=3", "clusters.minimum_size=3"]
    chosen = config.load("iris", last_of_each([*small, *settings]))
    done = experiment.run(chosen, engine=engine, seed=seed, warn=False)
    with run_directory.claimed(path) as directory:
        experiment.save_run(done, directory)
    return done.result


def failed(path):
    return [check.name for check in verify(path).checks if check.status == "failed"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("engine", "one_group"),
    [
        ("virtual", "true"),
        ("virtual", "false"),
        # At the usual depth, protocol/summing/test_rounds.py and api/test_groups.py compare the sums of processes.
        pytest.param("processes", "true", marks=[pytest.mark.processes, pytest.mark.full_depth]),
    ],
)
def test_peers_and_arrays_give_the_same_result_and_both_verify(tmp_path, engine, one_group):
    settings = [f"mechanism.one_group={one_group}", "exchange.deadlines.join=100", "exchange.deadlines.exchange=60"]
    peers, arrays = (saved(tmp_path / name, *settings, engine=name) for name in (engine, "population"))
    for field in ("sums", "clusters", "views", "accuracy", "outcomes"):
        assert getattr(peers, field) == getattr(arrays, field)
    assert len(peers.groups) == (1 if one_group == "true" else len(peers.clusters))
    assert failed(tmp_path / engine) == failed(tmp_path / "population") == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "field", "check"),
    [("sums", 0, "sums"), ("clusters", "local_epsilon", "sums"), ("groups", "size", "result.json")],
)
def test_a_changed_result_fails(tmp_path, key, field, check):
    saved(tmp_path, seed=None)
    assert not failed(tmp_path)
    result = json.loads((tmp_path / "result.json").read_text())
    result[key][0][field] -= 1
    (tmp_path / "result.json").write_text(json.dumps(result))
    assert failed(tmp_path) == [check]


@pytest.mark.medium
def test_only_the_learner_sees_sums_and_no_party_sees_a_label(tmp_path):
    result = saved(tmp_path)
    recorded, features = adversary_view.read_run(tmp_path)
    for party, sums in (("learner", result.sums), ("mates:1,2+observer", [])):
        lines = adversary_view.view(recorded, adversary_view.parse_adversary(party), features=features)
        assert [list(line["counts"]) for line in lines if line["saw"] == "sum"] == sums
        assert not any("label" in line for line in lines)


@pytest.mark.medium
def test_feature_sums_state_their_delta_and_verify(tmp_path):
    result = saved(tmp_path, "mechanism.kind=masked_feature_sums", "mechanism.delta=1e-4", engine="population")
    assert {view.delta for view in result.views} == {1e-4}
    assert not failed(tmp_path)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("setting", "engine", "said"),
    [
        (
            "mechanism.colluding_share=0",
            "virtual",
            "only if the number of malicious members in a group is 0",
        ),
        ("mechanism.colluders=5", "virtual", "is proved against the learner with up to 5 malicious members"),
        ("mechanism.kind=masked_feature_sums", "population", "It is not proved that the masks hide"),
    ],
)
def test_only_masked_counts_are_called_proved(tmp_path, setting, engine, said):
    [sentence] = privacy_answer.decided(saved(tmp_path, setting, engine=engine)).about_masks
    assert said in sentence


def test_a_group_that_peers_would_refuse_is_not_called_proved(tmp_path):
    result = saved(tmp_path, "mechanism.tolerated_loss=0.6", engine="population")
    assert result.views
    assert not privacy_answer.decided(result).about_masks
