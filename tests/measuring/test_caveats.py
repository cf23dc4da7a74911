"""An audit or a measurement that could not have found a fault is not praised."""

import csv
import json
import math
import warnings

import msgspec
import numpy as np
import pytest
from support.bugs import planted_faults
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp.auditing import caveats
from p2p_labeldp.cli import main
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Accepted
from p2p_labeldp.measuring.output import figures, printed_answer, result_files
from p2p_labeldp.measuring.result import MeasureResult
from p2p_labeldp.measuring.row import plain, with_verdict
from p2p_labeldp.reports.terminal import layout

NO_MODELS = {"sizes": [8], "settings": {"data.peers": 6}, "steps": 0}


class Unchanged:
    classes = 2

    def sample(self, labels, rng):
        return labels.copy()


class StatesNan(Unchanged):
    epsilon = math.nan


class NeverFlips(Unchanged):
    flip_probability = 0.1

    def sample(self, labels, rng):
        return np.take_along_axis(labels, rng.integers(0, labels.shape[1], labels.shape), axis=1)


class ReleasesTrueLabels:
    epsilon = 1.0

    def release(self, labels, clusters, *, count, rng):
        return labels


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "caveat"),
    [
        ("--trials 2", caveats.FEW_FLIPS),
        ("--trials 2 --classes 3", caveats.FEW_FLIPS),
        ("--trials 100 --pool 1", caveats.FEW_FLIPS),
        ("--trials 2 --engine virtual --peers 8", caveats.FEW_FLIPS),
        ("--trials 500 --flip 0", caveats.NO_EPSILON),
        ("--trials 50 --mechanism none", caveats.NO_EPSILON),
        ("--trials 2 --mechanism masked_counts", caveats.FEW_TRIALS),
        ("--trials 500 --flip 1e-9 --steps 20000", caveats.MAY_BE_INFINITE),
    ],
)
def test_an_empty_audit_keeps_its_status_but_says_that_it_is_unclear(capsys, options, caveat):
    steps = [] if "--steps" in options else ["--steps", "0"]
    command = ["audit", "--cluster-size", "8", "--quiet", *steps, *options.split()]
    assert main(command) == 0
    assert words_of(capsys.readouterr().out).endswith(f"Verdict Unclear: no check failed, but {caveat}.")
    assert main([*command, "--json"]) == 0
    record = json.loads(capsys.readouterr().out)
    assert (record["verdict"], record["caveat"]) == ("unclear", caveat)


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore:no check failed")
@pytest.mark.parametrize("mechanism", [NeverFlips, ReleasesTrueLabels])
@pytest.mark.parametrize("size", [2, 16])
def test_code_without_privacy_fails_or_has_a_caveat_at_any_number_of_trials(mechanism, size):
    trials = [round(2 * 1.4**step) for step in range(18)]
    audits = [p2p_labeldp.audit(cluster_size=size, mechanism=mechanism, trials=count, steps=0) for count in trials]
    assert (audits[0].verdict, audits[-1].verdict) == ("unclear", "fail")
    assert all((found.verdict == "fail") != bool(found.caveat) for found in audits)


def test_python_warns_of_a_mechanism_that_states_no_epsilon():
    with pytest.warns(UserWarning, match="no check failed, but there is no finite epsilon"):
        found = p2p_labeldp.audit(cluster_size=2, mechanism=Unchanged, trials=100)
    assert f"Unclear: no check failed, but {caveats.NO_EPSILON}" in words_of(repr(found))


@pytest.mark.slow
def test_a_measurement_above_the_stated_epsilon_is_no_clear_pass():
    with warnings.catch_warnings(record=True, action="always") as warned:
        found = p2p_labeldp.audit(cluster_size=64, mechanism=planted_faults.SometimesTrue, trials=20_000)
    assert (found.verdict, found.caveat, len(warned)) == ("unclear", caveats.ABOVE_STATED, 1)


@pytest.mark.medium
def test_a_stated_epsilon_of_nan_is_refused():
    with pytest.raises(ConfigurationError, match="epsilon: nan given"):
        p2p_labeldp.measure(mechanism=StatesNan, trials=100, **NO_MODELS)


@pytest.mark.medium
def test_real_peers_without_any_report_fail_on_a_perfect_network_and_are_refused_on_a_bad_one(monkeypatch):
    run_round = NetworkSource._run_round
    monkeypatch.setattr(
        NetworkSource, "_run_round", lambda *given: [one for one in run_round(*given) if not isinstance(one, Accepted)]
    )
    asked = {"engine": "virtual", "cluster_size": 8, "peers": 32, "trials": 4, "flip_probability": 0.5}
    assert p2p_labeldp.audit(**asked).failed == ("who_reports",)
    with pytest.raises(ConfigurationError, match="no peer reported in 4 trials"):
        p2p_labeldp.audit(**asked, conditions={"delay": 0.01})


@pytest.fixture(scope="module")
def row():
    return p2p_labeldp.measure(trials=500, flip_probability=0.1, **NO_MODELS).rows[0]


def verdict_on(*rows):
    return words_of(layout.as_text([printed_answer.verdict(rows)])).removeprefix("Verdict ")


def changed(row, **fields):
    return with_verdict(msgspec.structs.replace(row, **fields))


def with_interval(row, low, high):
    return changed(row, epsilon_measured=low, epsilon_measured_low=low, epsilon_measured_high=high)


@pytest.mark.medium
def test_a_measurement_agrees_only_if_every_size_has_a_narrow_interval(row):
    narrow = with_interval(row, 0.8, 0.9)
    assert verdict_on(narrow).startswith("Agrees: ")
    assert verdict_on(narrow, row).startswith("Passed: ")
    for low, high in (0.0, math.inf), (0.1, 3.0):
        assert verdict_on(narrow, with_interval(row, low, high)).startswith("Unclear: ")
        assert verdict_on(with_interval(row, 0.1, 0.2), with_interval(row, low, high)).startswith("Unclear: ")
    assert not verdict_on(with_interval(row, math.nan, math.nan)).startswith(("Agrees", "Passed"))


@pytest.mark.medium
@pytest.mark.usefixtures("without_figure_files")
def test_the_screen_json_and_the_saved_table_have_the_same_verdict(row, tmp_path):
    pytest.importorskip("pandas")
    narrow = with_interval(row, 0.8, 0.9)
    cases = [
        (narrow, "Agrees", "pass"),
        (with_interval(row, 0.1, 0.2), "Passed", "pass"),
        (changed(narrow, caveat=caveats.FEW_FLIPS), "Unclear", "unclear"),
        (with_interval(row, 0.1, 3.0), "Unclear", "unclear"),
        (with_interval(row, 0.9, 1.0), "Unclear", "unclear"),
        (changed(row, least_p_value=None), "Not refuted", "not refuted"),
        (changed(with_interval(row, 0.1, 3.0), verdict="fail", failed="epsilon"), "Failed", "fail"),
    ]
    for one, on_screen, in_table in cases:
        assert verdict_on(one).startswith(on_screen)
        assert plain(one)["verdict"] == in_table
        result_files.write([one], tmp_path)
        with (tmp_path / "measure.csv").open(encoding="utf-8-sig") as file:
            assert [saved["verdict"] for saved in csv.DictReader(file)] == [in_table]
        assert list(MeasureResult(rows=(one,)).frame()["verdict"]) == [in_table]


@pytest.mark.medium
def test_an_empty_measurement_is_unclear_in_its_answer_its_table_and_its_figures():
    found = p2p_labeldp.measure(trials=2, flip_probability=0.1, **NO_MODELS)
    assert verdict_on(*found.rows).startswith(f"Unclear: no check failed at size 8, but {caveats.FEW_FLIPS}.")
    assert "unclear" in repr(found).split()
    assert "pass" not in repr(found).split()
    assert figures.overview(found.rows).get_suptitle().startswith("The audit is unclear at size 8.")


@pytest.mark.medium
def test_the_dummy_calls_do_not_pass_if_there_were_none():
    """With this seed no peer selects itself, so the curious rule needs no dummy call."""
    rounds = {"engine": "virtual", "adversary": "curious", "peers": 48, "trials": 3, "seed": 50}
    with pytest.warns(UserWarning, match="no dummy call"):
        found = p2p_labeldp.audit(cluster_size=16, flip=0.4, **rounds)
    assert found.caveat == caveats.NOTHING_SEEN
    assert "dummy_calls" not in found.conformance


@pytest.mark.slow
def test_small_clusters_without_a_report_do_not_count_as_checked(monkeypatch):
    run_round = NetworkSource._run_round

    def lose_their_reports(source, *given):
        events = run_round(source, *given)
        return [event for event in events if source.cluster_size == 8 or not isinstance(event, Accepted)]

    monkeypatch.setattr(NetworkSource, "_run_round", lose_their_reports)
    with pytest.warns(UserWarning, match="rare cases were not checked"):
        found = p2p_labeldp.audit(cluster_size=8, flip=0.25, engine="virtual", peers=48, loss=0.01)
    assert found.caveat == caveats.NO_RARE_CASES
