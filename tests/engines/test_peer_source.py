"""An audit gets the requested rounds of real peers, with the data that their events show."""

import json

import numpy as np
import pytest
from support.commands.printed_output import replacing

from p2p_labeldp.auditing.audit import audit_of_rounds, none_one_or_all
from p2p_labeldp.auditing.conformance import ConformanceVerdict
from p2p_labeldp.cli import main
from p2p_labeldp.cli.output.progress import LongStep
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Asked


def source(**more):
    return NetworkSource(
        **{"engine": "virtual", "cluster_size": 8, "flip_probability": 0.1, "seed": 3, "peers": 64} | more
    )


@pytest.mark.medium
def test_rows_are_the_clusters_of_whole_rounds_in_order():
    begun = []
    peers = source(playing=lambda number, of: begun.append((number, of)))
    assert peers.clusters == 8
    assert [peers.whole_rounds(trials) for trials in (1, 8, 9)] == [8, 8, 16]
    labels = none_one_or_all(16, 8)
    shown = peers.draw_rounds(labels=labels)
    assert begun == [(1, 2), (2, 2)]
    assert np.array_equal(shown.labels, labels)
    assert (shown.clusters, shown.flipped) == (8, None)
    assert (shown.mates >= 0).all()
    assert (shown.reports >= 0).all()


@pytest.mark.slow
def test_a_seed_repeats_its_rounds_and_another_seed_size_or_round_has_other_randomness():
    labels = np.zeros((16, 8), dtype=np.uint8)
    shown = source().draw_rounds(labels=labels)
    assert np.array_equal(source().draw_rounds(labels=labels).mates, shown.mates)
    assert not np.array_equal(source(seed=4).draw_rounds(labels=labels).mates, shown.mates)
    assert not np.array_equal(shown.mates[:8], shown.mates[8:])
    assert source()._seed(0) != source(cluster_size=9)._seed(0)


@pytest.mark.slow
def test_rounds_of_state_machines_conform_and_missing_self_selection_is_detected(monkeypatch):
    """Fails by chance with probability 1e-9."""
    peers = source(peers=128)
    labels = none_one_or_all(peers.whole_rounds(64), 8)
    play, rounds = virtual.play, {}
    monkeypatch.setattr(virtual, "play", lambda local, **hooks: rounds.setdefault(local.seed, play(local, **hooks)))
    assert audit_of_rounds(peers.draw_rounds(labels=labels), flip_probability=0.1).verdict is ConformanceVerdict.PASS

    def without_oneself(local, **hooks):
        played = rounds[local.seed]
        events = [
            event.__class__(peer=event.peer, mate=event.peer // 8 * 8 + (event.peer + 1) % 8)
            if isinstance(event, Asked) and event.mate == event.peer
            else event
            for event in played.events
        ]
        object.__setattr__(played, "events", events)
        return played

    monkeypatch.setattr(virtual, "play", without_oneself)
    found = audit_of_rounds(peers.draw_rounds(labels=labels), flip_probability=0.1)
    assert "self_picks" in found.conformance.failed


@pytest.mark.slow
def test_a_wrong_flip_probability_is_detected():
    """The audit sees about 160 flipped labels in 16 clusters of 16."""
    peers = source(cluster_size=16, peers=128, flip_probability=0.1)
    shown = peers.draw_rounds(labels=none_one_or_all(16, 16))
    assert audit_of_rounds(shown, flip_probability=0.1).verdict is ConformanceVerdict.PASS
    assert "flip_rate" in audit_of_rounds(shown, flip_probability=0.4).conformance.failed


@pytest.mark.medium
def test_the_bound_counts_whole_rounds_of_the_two_neighbours():
    shown = source().draw_rounds(labels=none_one_or_all(16, 8))
    assert (
        audit_of_rounds(shown, flip_probability=0.1).trials == 11
    )  # 6 with no ones, 5 with a single one, 5 with only ones
    shown.reports[0, 0] = -1
    assert audit_of_rounds(shown, flip_probability=0.1).trials == 10
    shown.reports[1::3, 0] = -1
    with pytest.raises(ConfigurationError, match="no round in which 1 members have label 1 and all 8 reported"):
        audit_of_rounds(shown, flip_probability=0.1)


@pytest.mark.slow
def test_many_rounds_give_a_lower_bound():
    shown = source(cluster_size=2, peers=200, flip_probability=0.01).draw_rounds(labels=none_one_or_all(200, 2))
    found = audit_of_rounds(shown, flip_probability=0.01, delta=0.01)
    assert found.verdict is ConformanceVerdict.PASS
    assert 0.5 < found.bound.epsilon_lower < 4.6


@pytest.mark.parametrize(
    ("more", "field"),
    [
        ({"engine": "population"}, "engine"),
        ({"cluster_size": 1}, "cluster_size"),
        ({"cluster_size": 10_001}, "cluster_size"),
        ({"peers": 1}, "peers"),
        ({"peers": 10_001}, "peers"),
    ],
)
def test_an_impossible_source_is_refused_when_created(more, field):
    with pytest.raises(ConfigurationError, match=f"^{field}: "):
        source(**more)


def test_labels_that_fill_no_round_are_refused():
    for shape in ((7, 8), (8, 7)):
        with pytest.raises(ConfigurationError, match="labels"):
            source().draw_rounds(labels=np.zeros(shape, dtype=np.uint8))


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_the_commands_take_the_virtual_engine(capsys, tmp_path, monkeypatch):
    shown = []
    monkeypatch.setattr(LongStep, "update", lambda _step, text, _share=None: shown.append(text))
    asked = ["--engine", "virtual", "--peers", "32", "--json"]
    assert main(["audit", "--cluster-size", "8", "--flip", "0.1", "--trials", "10", *asked]) == 0
    assert json.loads(capsys.readouterr().out)["failed"] == []
    assert [text for text in shown if text.startswith("round ")] == [f"round {number} of 3" for number in (1, 2, 3)]
    command = ["measure", "--set", "mechanism.flip_probability=0.1", "--set", "data.peers=6", *asked]
    command += ["--sizes", "8,16", "--trials", "3", "--out", str(tmp_path)]
    assert main(command) == 0
    rows = json.loads(capsys.readouterr().out)["rows"]
    assert [(row["engine"], row["peers"], row["trials"], row["counted"]) for row in rows] == [
        *(("virtual", 32, 4, 3), ("virtual", 32, 4, 3)),
    ]
    assert [row["failed"] for row in rows] == [None, None]
    assert main(command) == 0
    assert "8, 16 measured already" in capsys.readouterr().err
    assert main(replacing(command, ["--peers", "24", "--sizes", "8"])) == 0
    assert "measured already" not in capsys.readouterr().err


def test_processes_are_measured_one_round_at_a_time(capsys, tmp_path):
    command = ["measure", "--engine", "processes", "--sizes", "8", "--out", str(tmp_path / "new"), "--jobs", "2"]
    assert main(command) == 2
    assert capsys.readouterr().err.startswith("p2p-labeldp: --jobs: --engine processes runs one round at a time")
    assert not (tmp_path / "new").exists()


@pytest.mark.processes
def test_real_processes_show_the_rounds_of_the_virtual_ones():
    labels = none_one_or_all(3, 8)
    real = source(engine="processes", peers=24).draw_rounds(labels=labels)
    same = source(engine="virtual", peers=24).draw_rounds(labels=labels)
    assert np.array_equal(real.mates, same.mates)
    assert np.array_equal(real.reports, same.reports)
    assert audit_of_rounds(real, flip_probability=0.1).verdict is ConformanceVerdict.PASS
