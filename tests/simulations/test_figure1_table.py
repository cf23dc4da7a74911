"""The committed table of simulations/figure1.py is complete, supports its claims, and agrees with the documents."""

import re
from pathlib import Path

import pytest

import figure1
from figure1 import CLUSTERS, LAST_PANEL, LEADS, Plan, Shape
from lib.figure1_curves import BOXES, CURVES
from lib.frame import RESULTS, read_table

PLAN = Plan()
DOCUMENT = Path(__file__).parents[2] / "docs/reference/benchmarks.md"


@pytest.fixture(scope="module")
def table():
    return read_table(RESULTS / "figure1.csv")


@pytest.fixture(scope="module")
def shape(table):
    return Shape(table[1])


def test_table_has_every_data_set_curve_epsilon_and_trial_once(table):
    _, rows = table
    usual = [
        (row["dataset"], row["curve"], float(row["epsilon"]), int(row["trial"]))
        for row in rows
        if row["curve"] != "none" and int(row["clusters"]) == CLUSTERS
    ]
    wanted = {(d, c, e, t) for d in PLAN.datasets for c in CURVES for e in PLAN.epsilons for t in range(PLAN.trials)}
    assert set(usual) == wanted
    assert len(usual) == len(wanted)


def test_last_panel_has_every_number_of_clusters(table):
    _, rows = table
    for dataset in PLAN.datasets:
        for curve in figure1.BY_CLUSTERS:
            seen = [
                (int(row["clusters"]), int(row["trial"]))
                for row in rows
                if (row["dataset"], row["curve"], float(row["epsilon"])) == (dataset, curve, LAST_PANEL)
            ]
            assert set(seen) == {(count, trial) for count in PLAN.counts for trial in range(PLAN.trials)}
            assert len(seen) == len(PLAN.counts) * PLAN.trials


def test_accuracies_are_divided_by_one_reference_per_data_set(table):
    _, rows = table
    references = {row["dataset"]: float(row["accuracy"]) for row in rows if row["curve"] == "none"}
    assert set(references) == set(PLAN.datasets)
    for row in rows:
        share = float(row["accuracy"]) / references[row["dataset"]]
        assert float(row["normalised_accuracy"]) == pytest.approx(share, abs=1e-3)


def test_header_has_the_settings_of_the_script_and_every_choice(table):
    header, _ = table
    for name, value in PLAN.settings().items():
        if name not in ("boxes", "seed", "version"):
            assert f"{name} = {value}" in header
    levels = {curve: ("inf",) if curve == "none" else [f"{level:g}" for level in PLAN.epsilons] for curve in BOXES}
    for dataset in PLAN.datasets:
        for curve, box in BOXES.items():
            for level in levels[curve]:
                [line] = [line for line in header if line.startswith(f"chosen {dataset} {curve} {level}: ")]
                assert all(f"{name} " in line for name in box)


def test_everything_takes_less_than_90_minutes_on_two_cores(table):
    [seconds] = re.findall(r", (\d+) s of CPU$", table[0][0])
    assert int(seconds) < 90 * 60  # on one core; two cores have twice as many seconds


def test_only_the_converted_data_set_is_unverified(shape):
    assert shape.unverified == ["cifar-10"]


@pytest.mark.parametrize(("dataset", "first", "second"), LEADS)
def test_order_of_the_curves_is_as_claimed_at_every_epsilon(shape, dataset, first, second):
    assert shape.signs(dataset, first, second) == LEADS[dataset, first, second]


def test_all_claims_hold_but_not_if_two_curves_are_exchanged(table, shape):
    assert list(figure1.failures(shape)) == []
    exchange = {"cluster_rr": "uniform_rr", "uniform_rr": "cluster_rr"}
    exchanged = [
        row | {"curve": exchange.get(row["curve"], row["curve"])}
        for row in table[1]
        if int(row["clusters"]) == CLUSTERS or row["curve"] not in exchange
    ]
    assert all(int(row["clusters"]) == CLUSTERS for row in exchanged if row["curve"] in exchange)
    with_few = [row for row in table[1] if row["curve"] == "cluster_rr" and int(row["clusters"]) != CLUSTERS]
    assert len(list(figure1.failures(Shape(exchanged + with_few)))) >= len(PLAN.datasets)


NAMES = {
    "resampling": "resampling",
    "ClusterRR (curator)": "cluster_rr",
    "UniformRR": "uniform_rr",
    "RRWithPrior, one stage (curator)": "one_stage",
    "RRWithPrior, two stages": "two_stage",
    "DP-SGD, by subsampling (trusted trainer)": "dp_sgd",
    "DP-SGD, by iteration (trusted trainer, secret order)": "iteration",
}


def test_documents_have_the_same_tables(shape):
    text = DOCUMENT.read_text(encoding="utf-8")
    for name, curve in NAMES.items():
        lines = re.findall(rf"^\| {re.escape(name)} \|(.*)\|$", text, flags=re.MULTILINE)
        for dataset, line in zip(PLAN.datasets, lines, strict=True):
            found = [f"{shape.mean(dataset, curve, level).mean:.2f}" for level in (0.5, 1.0, 2.0, 4.0)]
            assert [cell.strip() for cell in line.split("|")] == found, (name, dataset)
