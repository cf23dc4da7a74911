"""The committed table of simulations/network_conditions.py supports its claims, and its baseline is plain push-pull."""

import pytest

import network_conditions as script
from lib import push_pull
from lib.frame import RESULTS, read_table

RING = [[(peer - 1) % 40, (peer + 1) % 40] for peer in range(40)]
CLUSTERS = [peer % 2 for peer in range(40)]


@pytest.fixture
def series():
    numbers = (script.LOSS, script.LEAVING, "tolerated_loss", "peers", "reported", "knew_cluster", "periods")
    found = {}
    for cells in read_table(RESULTS / "network_conditions.csv")[1]:
        found.setdefault(cells["series"], []).append({key: float(cells[key]) for key in numbers if cells[key]})
    return found


def test_the_committed_table_supports_every_claim_and_has_the_baseline(series):
    assert list(script.failures(series)) == []
    for name in (*script.DELAYS.values(), script.PUSH_PULL):
        assert tuple(row[script.LOSS] for row in series[name] if "periods" in row) == script.LOSSES


@pytest.mark.parametrize(
    ("column", "share", "said"),
    [("knew_cluster", 0.98, "98.0% know their cluster by gossip"), ("reported", 0.94, "94.0% report")],
)
def test_unfinished_gossip_or_missing_reports_fail_a_claim(series, column, share, said):
    for row in series["no delay"]:
        row[column] = share * row["peers"]
    assert list(script.failures(series)) == [f"{said} at a message loss of {x}, no delay" for x in (0.0, 0.1, 0.2)]


def test_each_share_that_leaves_is_checked_once_with_its_planned_loss(series):
    for row in series["leaving"]:
        row["reported"] = 0
    expected = [f"0.0% report if {share} leave, with the planned tolerated loss" for share in script.LEAVING_SHARES]
    assert list(script.failures(series)) == expected


@pytest.mark.slow
@pytest.mark.full_depth
def test_a_quick_run_of_a_smaller_round_writes_the_table_and_three_figures(monkeypatch, tmp_path):
    small = tmp_path / "small.toml"
    small.write_text('data = {name = "iris", peers = 20}\nclusters = {count = 1}\n', encoding="utf-8")
    monkeypatch.setattr(script, "DEMO", str(small))
    monkeypatch.setattr("sys.argv", ["network_conditions.py", "--quick", "--out", str(tmp_path)])
    script.main()  # the claims are for 455 peers
    rows = read_table(tmp_path / "network_conditions_quick.csv")[1]
    assert {row["series"] for row in rows} == {*script.DELAYS.values(), script.PUSH_PULL, "leaving"}
    assert len(list(tmp_path.glob("*_quick.svg"))) == 3


def test_push_pull_takes_longer_with_loss_and_stops_at_its_limit():
    flawless, lossy, cut_off = (
        push_pull.spread(RING, CLUSTERS, loss=loss, max_periods=200, seed=0) for loss in (0.0, 0.5, 1.0)
    )
    assert flawless.knew_cluster == lossy.knew_cluster == 40
    assert 1 < flawless.periods < lossy.periods / 2
    assert cut_off.knew_cluster == 0
