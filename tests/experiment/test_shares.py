"""A round states the share of each class, says whose it is, and divides it by the columns that no cluster mixes."""

import json
from dataclasses import replace

import msgspec
import numpy as np
import pandas as pd
import pytest
from support.commands.printed_output import words_of

from p2p_labeldp import experiment, load, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, NumberColumn
from p2p_labeldp.events import Pooled, Settled
from p2p_labeldp.experiment import planned_margin, shares, unmixed_columns
from p2p_labeldp.experiment.run_round import RoundResult
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.reports import shares as share_texts
from p2p_labeldp.results.class_shares import ClassShare, ShareSurvey
from p2p_labeldp.results.result import ClusterResult, NoisyReports
from p2p_labeldp.results.share_intervals import ReportCounts, noise_reach

pytestmark = pytest.mark.usefixtures("coarse_accountant")

BANDS = np.repeat(["<b>old</b>", "middle", "young"], 30)
ANSWERS = np.where(np.arange(90) % 30 < np.repeat([24, 15, 3], 30), "yes", "no")
MIXED = np.arange(90.0).reshape(-1, 1) % 2
ROSTER_OF_TWELVE = {"size": 12, "flip_probability": 0.0, "epsilon": 1, "delta": 0, "local_epsilon": 1}


def of_real_round(clusters, labels, events, features=None):
    """Returns the shares of a round with three rosters of twelve, which flip no label."""
    clusters = np.array(clusters)
    features = np.array(clusters if features is None else features, dtype=float)[:, None]
    noisy = NoisyReports(peers=range(len(labels)), clusters=clusters, features=features, labels=np.array(labels))
    played = RoundResult(events=events, outcomes={}, rosters=[], noisy=noisy, seconds={})
    guarantees = {"clusters": [ClusterResult(id=cluster, **ROSTER_OF_TWELVE) for cluster in (1, 4, 7)]}
    config = load("breast-cancer")
    counts = shares.counts_of(config, played, guarantees, num_classes=2, prepared=None)
    return shares.of_round(counts, noisy, guarantees, classes="ny", reading=None, prepared=None, is_deployed=True)


def pooled(cluster, size):
    return Pooled(peer="learner", cluster=cluster, pool=(2**size - 1).to_bytes(2, "little"))


def settled(cluster, size):
    return Settled(peer="learner", cluster=cluster, present=b"", finished=b"", agreed=True, best_pool=size)


@pytest.mark.parametrize("event", [pooled, settled], ids=["people", "sites"])
def test_a_cluster_counts_by_its_pool_unless_it_has_no_report(event):
    found = of_real_round([1] * 8 + [7] * 2, [0] * 8 + [1] * 2, [event(7, 11), event(4, 10), event(1, 9)])
    assert found["pools"] == [9, 0, 11]
    assert found["shares"][1].share == pytest.approx(11 / 20)
    assert not found["shares_by_value"]  # two reports do not show the values of eleven members


def test_one_reporting_cluster_has_the_exact_interval_of_its_pool():
    found = of_real_round([4] * 6, [0, 0, 1, 1, 1, 1], [pooled(1, 12), pooled(4, 9)])
    assert found["shares"][1].interval == ShareSurvey(members=9, reports=6, flip_probability=0, num_classes=2).interval(
        4
    )


def test_one_report_with_another_value_rules_a_column_out():
    clusters = np.repeat([1, 4, 7], 12)
    labels = np.repeat([0, 1, 1], 12)
    features = np.repeat([5, 5, 2], 12)
    by_value = of_real_round(clusters, labels, [], features)["shares_by_value"]
    assert [(one.value, one.members, one.shares[1].share) for one in by_value] == [("2", 12, 1), ("5", 24, 0.5)]
    features[3] = 2
    assert not of_real_round(clusters, labels, [], features)["shares_by_value"]


@pytest.mark.parametrize(("value_of_abstainer", "expected"), [(5, ["2", "5"]), (2, [])], ids=["same", "other"])
def test_a_simulation_rules_a_column_out_if_a_member_without_a_report_mixes_it(value_of_abstainer, expected):
    """All 24 members are in their pools, and only the first abstains, so the reports alone show no mixed cluster."""
    config = load("iris", ["data.peers=24", "clusters.count=1"])
    clusters = np.repeat([0, 1], 12)
    features = np.array([value_of_abstainer, *[5] * 11, *[2] * 12], dtype=float)[:, None]
    prepared = experiment.prepare(config, engine="population", seed=0)
    prepared = replace(prepared, split=replace(prepared.split, train_features=features), clusters=clusters)
    noisy = NoisyReports(peers=range(1, 24), clusters=clusters[1:], features=features[1:], labels=clusters[1:])
    played = RoundResult(events=[], outcomes={}, rosters=[], noisy=noisy, seconds={}, pool_sizes=[12, 12])
    guarantees = {"clusters": [ClusterResult(id=cluster, **ROSTER_OF_TWELVE) for cluster in (0, 1)]}
    counts = shares.counts_of(config, played, guarantees, num_classes=2, prepared=prepared)
    found = shares.of_round(counts, noisy, guarantees, classes="ny", reading=None, prepared=prepared, is_deployed=False)
    assert [one.value for one in found["shares_by_value"]] == expected


def test_a_late_row_can_mix_a_feature():
    features = np.zeros((50_000, 2))
    features[-2, 0] = 1
    assert unmixed_columns.unmixed_features(features, np.zeros(50_000, dtype=int)).tolist() == [False, True]


def test_a_missing_answer_is_a_value_of_its_own():
    columns = [NumberColumn(name="age", marked=True), CategoryColumn(name="sex", categories=("f", "m"))]
    examples = np.array([[30, 1, 0.5], [30, 0, 1], [9, 0, 0]])
    found = unmixed_columns.values_of(columns, examples, np.ones(3, dtype=bool))
    assert [[name for name, _ in values] for _, values in found] == [
        ["9", "30", "(missing)"],
        ["f", "m", "(none of these)"],
    ]


@pytest.mark.medium
@pytest.mark.parametrize(
    "arguments",
    [
        {"mechanism": "masked_counts", "epsilon": 30},
        {"mechanism": "uniform_rr", "epsilon": 30},
        {"settings": {"exchange.kind": "permute"}, "flip": 1e-9},
    ],
)
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_groups_have_their_true_shares_without_noise(arguments):
    done = simulate(MIXED, ANSWERS, groups=BANDS, test_size=0, seed=0, **arguments)
    found = {(one.column, one.value): one.shares[1].share for one in done.result.shares_by_value}
    assert found == pytest.approx({(None, "0"): 0.8, (None, "1"): 0.5, (None, "2"): 0.1})
    assert done.result.shares[1].share == pytest.approx(42 / 90)
    assert "<td>2</td><td>yes</td>" in done._repr_html_()


class OwnFlips(UniformRR):
    """Could release anything."""


@pytest.mark.medium
@pytest.mark.parametrize("mechanism", ["cluster_rr", OwnFlips.calibrated(num_classes=2, epsilon=1)])
def test_a_mechanism_with_an_unknown_bias_has_no_shares(mechanism):
    assert not simulate(data="breast-cancer", peers=60, mechanism=mechanism, seed=0).result.shares


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        ["conditions.leaving=0.15"],
        ["conditions.leaving=0.15", "exchange.adversary=malicious"],
        ["mechanism.kind=masked_counts"],
        ["mechanism.kind=masked_counts", "mechanism.one_group=false"],
    ],
)
def test_the_engines_state_the_same_shares(settings):
    config = load("breast-cancer", ["data.peers=60", *settings])
    arrays, peers = (experiment.run(config, engine=engine, seed=0).result for engine in ("population", "virtual"))
    assert arrays.shares
    assert (arrays.shares, arrays.pools) == (peers.shares, peers.pools)


@pytest.mark.medium
def test_masked_counts_allow_for_the_noise_of_all_members():
    settings = {"mechanism.tolerated_loss": 0.3, "mechanism.colluding_share": 0.2}
    done = simulate(MIXED, ANSWERS, groups=BANDS, mechanism="masked_counts", settings=settings, test_size=0, seed=0)
    lower, upper = done.result.shares[1].interval
    assert 90 * (upper - lower) / 2 == pytest.approx(noise_reach(3 * 2, 1, 90))  # half of the members would be enough


@pytest.mark.slow
def test_a_survey_shows_its_shares_everywhere_and_its_files_give_them_again(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    pd.DataFrame({"band": BANDS, "answer": ANSWERS}).to_csv("t.csv", index=False)
    options = "--engine population --seed 0 --clusters 3 --set data.test_share=0 --set conditions.leaving=0.1"
    assert not main(f"run t.csv --label answer {options} --out out --verbose".split())
    said = words_of(capsys.readouterr().out)
    result = json.loads((tmp_path / "out/result.json").read_bytes())
    whose = f"only among {90 - result['conditions']['left']} of the 90 peers"
    assert whose in said
    assert "band class peers share 95 % interval" in said
    assert {one["value"] for one in result["shares_by_value"]} == set(BANDS)

    assert not main(["report", "out", "--out", "page.html"])
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert [text in page for text in ("Shares by band", f"{whose}; the others can", "<b>old")] == [True, True, False]

    reports = pd.read_csv("out/noisy.csv")
    counts = ReportCounts(
        counts=pd.crosstab(reports.cluster, reports.label).to_numpy(),
        members=np.array(result["pools"]),
        flips=np.array([cluster["flip_probability"] for cluster in result["clusters"]]),
    )
    assert counts.shares(["no", "yes"]) == msgspec.convert(result["shares"], list[ClassShare])


@pytest.mark.medium
@pytest.mark.parametrize(
    ("values", "line"),
    [
        ({"no": 0.2, "yes": 0.8}, "Peers' share of 'yes': 80.0 % (78.9 to 81.1 % with 95 % confidence)."),
        ({"a": 0.2, "b": 0.5, "c": 0.3}, "Peers' shares: 'b' 50 %, 'c' 30 %, 'a' 20 % (95 % margin: 2 points)."),
        (dict.fromkeys(map(str, range(50)), 0.02), "Peers' shares: '0' 2 %, '1' 2 %, 48 more (95 % margin: 2 points)."),
    ],
)
def test_the_answer_has_one_line_for_any_number_of_classes(values, line):
    result = simulate(data="breast-cancer", peers=60, seed=0).result
    stated = [ClassShare(label=name, share=at, interval=(at - 0.0101, at + 0.0101)) for name, at in values.items()]
    assert share_texts.in_brief(msgspec.structs.replace(result, shares=stated)) == [line]


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["exchange.adversary=malicious", "mechanism.kind=masked_counts"])
def test_the_announced_margin_is_that_of_the_result(setting):
    config = load("breast-cancer", [setting])
    lower, upper = experiment.run(config, engine="population", seed=0).result.shares[0].interval
    prepared = experiment.prepare(config, engine="virtual", seed=0)
    expected = f"within about {round(50 * (upper - lower))} percentage points if 455 peers report"
    assert planned_margin.announcement(prepared).note.endswith(expected)
    crowd = replace(prepared, config=load("breast-cancer", [setting, "exchange.quorum=50000"]))
    assert planned_margin.announcement(crowd).note.endswith("1 percentage point if 50,000 peers report")


@pytest.mark.medium
@pytest.mark.parametrize(("clusters", "has_both"), [(6, True), (3, False)])
def test_two_questions_get_shares_if_each_combination_of_answers_has_a_cluster(clusters, has_both):
    table = pd.DataFrame({"band": np.tile(BANDS, 2), "home": np.repeat(["town", "village"], 90)})
    result = simulate(table, np.tile(ANSWERS, 2), clusters=clusters, test_size=0, seed=0).result
    assert ({one.column for one in result.shares_by_value} == {"band", "home"}) is has_both
