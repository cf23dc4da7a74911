"""Real peers are measured under the rule that is deployed, with enough trials, and a failure cannot be overlooked."""

import csv
import json

import msgspec
import pytest
from support.bugs import faulty_peers
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.engines import peer_source
from p2p_labeldp.events import Accepted
from p2p_labeldp.measuring.computing import peer_plan, saved_rows
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.output import captions, figures, result_files
from p2p_labeldp.measuring.result import MeasureResult
from p2p_labeldp.measuring.row import from_line

SMALL = {"cluster_size": 8, "flip_probability": 0.25, "engine": "virtual", "peers": 48}
MEASURE = ["measure", "--set", "data.peers=6", "--set", "mechanism.flip_probability=0.25", "--engine", "virtual"]
MEASURE += ["--peers", "48", "--sizes", "8"]


def settings(*overrides, flip=0.1, engine="virtual", **more):
    chosen = config.load("breast-cancer", [f"mechanism.flip_probability={flip}", *overrides])
    return MeasureSettings(config=chosen, engine=engine, **more)


@pytest.mark.parametrize(
    ("engine", "overrides", "rules"),
    [
        ("virtual", [], {8: "malicious", 256: "malicious", 257: "curious"}),
        ("processes", [], {128: "malicious", 129: "curious"}),
        ("virtual", ["exchange.adversary=curious"], {8: "curious"}),
        ("virtual", ["exchange.adversary=malicious"], {512: "malicious"}),
        ("virtual", ["conditions.leaving=0.25"], {8: "malicious"}),
        ("virtual", ["conditions.leaving=0.5"], {8: "curious"}),
        ("population", [], {8: None}),
    ],
)
def test_the_default_rule_is_the_deployed_one_where_it_can_run_and_a_given_rule_stays(engine, overrides, rules):
    chosen = settings(*overrides, engine=engine)
    assert {size: chosen.adversary_at(chosen.check_size(size)) for size in rules} == rules


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "check"),
    [
        ("FlipsTooSeldom", "seeded_flips"),
        ("FavouredMember", "seeded_selections"),
        ("SelectsItself", "seeded_selections"),
        ("FlipsForEachRequest", "seeded_flips"),
        ("PairsShareACoin", "seeded_flips"),
        ("NeverSelectsItself", "seeded_selections"),
        ("KeepsEveryOne", "seeded_flips"),
        ("ReportsTheFirstAnswer", "seeded_flips"),
    ],
)
def test_a_fault_of_the_malicious_rule_alone_is_found_by_default(fault, check):
    """The seed is fixed. Over all seeds, 12 clusters miss the first fault with probability 0.04, and others less."""
    with faulty_peers.planted(fault):
        found = p2p_labeldp.audit(**SMALL, trials=12)
    assert (found.verdict, found.adversary) == ("fail", "malicious")
    assert check in found.failed
    assert repr(found).startswith("Verdict  Failed: ")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:no check failed, but the interval is too wide")
def test_the_curious_rule_does_not_show_such_a_fault_and_correct_peers_give_the_same_numbers_under_both():
    with faulty_peers.planted("SelectsTheFirst"):
        curious = p2p_labeldp.audit(**SMALL, adversary="curious")
    malicious = p2p_labeldp.audit(**SMALL)
    assert (curious.failed, curious.adversary, curious.engine) == ((), "curious", "virtual")
    assert (malicious.conformance, malicious.epsilon_measured) == (curious.conformance, curious.epsilon_measured)
    assert "rounds real peers, malicious rule, virtual engine by flip rate " in words_of(repr(malicious))


@pytest.mark.slow
def test_a_failed_measurement_says_so_first_and_in_its_files(capsys, tmp_path, monkeypatch):
    monkeypatch.setattr("p2p_labeldp.reports.plots.FORMATS", ("svg",))  # the only format that is read below
    command = [*MEASURE, "--out", str(tmp_path)]
    with faulty_peers.planted("SelectsTheFirst"):
        assert main(command) == 1
    finding = "at size 8: peers do not select a member uniformly"
    printed = words_of(capsys.readouterr().out)
    assert printed.startswith(f"Verdict Failed {finding}. Do not rely on the epsilon below")
    assert "Real peers ran the malicious rule on the virtual engine." in printed
    assert "local epsilon" not in printed
    with (tmp_path / "measure.csv").open(newline="") as file:
        (cells,) = csv.DictReader(file)
    assert (cells["engine"], cells["adversary"]) == ("virtual", "malicious")
    assert {"mate_uniformity", "seeded_selections"} <= set(cells["failed"].split())
    for name in ("measure.svg", "measure-overview.svg"):
        drawn = (tmp_path / name).read_text(encoding="utf-8")
        assert all(text in drawn for text in (f"FAILED {finding}", "check failed", "malicious rule on the virtual"))
    result = MeasureResult(rows=(from_line((tmp_path / "measure.jsonl").read_bytes()),))
    assert repr(result).startswith(f"Failed {finding}.")


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_the_exit_status_is_1_after_a_failure_unless_that_is_turned_off(capsys, tmp_path):
    with faulty_peers.planted("SelectsTheFirst"):
        assert main([*MEASURE, "--out", str(tmp_path / "faulty"), "--json", "--quiet"]) == 1
    printed = capsys.readouterr()
    assert json.loads(printed.out)["rows"][0]["verdict"] == "fail"
    assert printed.err.startswith("warning: the measurement failed at size 8: ")
    assert main([*MEASURE, "--out", str(tmp_path / "faulty"), "--json", "--no-exit-status"]) == 0
    assert main([*MEASURE, "--out", str(tmp_path / "faulty"), "--verbose"]) == 1
    assert "Verdict  Failed at size 8" in capsys.readouterr().out.splitlines()[1]
    assert main([*MEASURE, "--out", str(tmp_path / "correct")]) == 0
    assert "size delta exact by flip rate 99 % interval" in words_of(capsys.readouterr().out)


@pytest.fixture(scope="module")
def row():
    asked = {"flip_probability": 0.25, "engine": "virtual", "peers": 48, "settings": {"data.peers": 6}}
    return p2p_labeldp.measure(sizes=[8], **asked).rows[0]


@pytest.mark.slow
@pytest.mark.parametrize(("rule", "is_reused"), [("malicious", True), ("curious", False), (None, False)])
def test_a_saved_row_of_another_rule_is_measured_again(row, tmp_path, rule, is_reused):
    chosen = settings("data.peers=6", flip=0.25, peers=48)
    with saved_rows.opened(tmp_path) as saved:
        saved.append(msgspec.structs.replace(row, adversary=rule))
        assert bool(saved.answers(chosen)) == is_reused


@pytest.mark.slow
def test_sizes_under_the_curious_rule_are_named_with_the_reason(row):
    large = msgspec.structs.replace(row, cluster_size=512, adversary="curious")
    assert list(captions.what_ran([row, large])) == [
        "real peers ran the malicious rule on the virtual engine",
        "size 512 ran the curious rule, to save time above 256 members",
    ]
    texts = [text.get_text() for text in figures.detailed([row, large]).legends[0].get_texts()]
    assert "by flip rate, 99 % interval" in texts
    assert "Size 512 ran the curious rule." in figures.overview([row, large]).get_suptitle()


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_replacing_the_table_of_another_measurement_is_not_silent(row, tmp_path):
    result_files.write([row], tmp_path)
    result_files.write([row, msgspec.structs.replace(row, cluster_size=16)], tmp_path)  # loses nothing
    with pytest.warns(
        UserWarning, match="no longer show 2 rows of an earlier measurement with the flip probability 0.25"
    ):
        result_files.write([msgspec.structs.replace(row, flip_probability=0.2)], tmp_path)


def test_default_trials_are_enough_for_an_interval_and_are_otherwise_those_of_one_round():
    few_peers = settings(engine="processes", peers=48)
    assert [few_peers.trials_at(size) for size in (8, 16, 48)] == [18, 9, 3]
    assert [settings().trials_at(size) for size in (8, 32, 128, 512)] == [32, 8, 4, 3]
    assert settings(flip=0).trials_at(8) == 32


@pytest.mark.parametrize(
    ("more", "size", "expected"),
    [
        ({"trials": 4, "peers": 32}, 8, "at size 8, the trials may show too few flips .*; 15 trials would be enough"),
        ({"flip": 1e-5}, 8, r"at size 8, the trials may show too few flips .*; \d{6} trials would be enough"),
        ({}, 1001, r"will take about \d+ minutes? on one core$"),
        ({}, 5000, r"will take about \d+ minutes on one core, and need at least 6 GB of memory"),
    ],
)
def test_too_few_trials_and_long_rounds_are_announced_before_any_round(monkeypatch, more, size, expected):
    monkeypatch.setattr(peer_source.NetworkSource, "draw_rounds", lambda self, labels: pytest.fail("a round began"))
    arguments = {"flip_probability": more.get("flip", 0.1), "engine": "virtual"}
    arguments |= {name: value for name, value in more.items() if name != "flip"}
    with pytest.raises(UserWarning, match=expected):  # the tests turn warnings into errors
        p2p_labeldp.audit(cluster_size=size, **arguments)
    with pytest.raises(UserWarning, match=expected):
        p2p_labeldp.measure(sizes=[size], **arguments)


def test_many_trials_run_in_small_rounds_only_on_the_virtual_engine():
    assert peer_plan.default_peers("virtual", 2000) == peer_plan.FEW_PEERS
    assert {peer_plan.default_peers(*case) for case in (("virtual", None), ("virtual", 96), ("processes", 2000))} == {
        256
    }


def without_reports(monkeypatch, is_lost):
    """Removes some accepted reports from the events of every round."""
    run_round = peer_source.NetworkSource._run_round

    def run(self, labels, *more):
        events = run_round(self, labels, *more)
        return [event for event in events if not (isinstance(event, Accepted) and is_lost(event.peer, labels))]

    monkeypatch.setattr(peer_source.NetworkSource, "_run_round", run)


@pytest.mark.slow
def test_a_peer_that_is_silent_about_its_label_fails_on_a_perfect_network(monkeypatch):
    without_reports(monkeypatch, lambda peer, labels: labels[peer] == 1)
    assert p2p_labeldp.audit(**SMALL).failed == ("who_reports",)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:no check failed, but the interval is too wide")
def test_on_a_bad_network_an_audit_has_an_answer_although_no_cluster_is_complete(monkeypatch):
    without_reports(monkeypatch, lambda peer, labels: peer % 8 == 0)
    found = p2p_labeldp.audit(**SMALL, conditions={"delay": 0.01})
    assert (found.failed, found.epsilon_lower) == ((), 0.0)
    assert found.epsilon_measured_low < found.epsilon < found.epsilon_measured_high
