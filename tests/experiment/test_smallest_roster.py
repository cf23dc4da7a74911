"""Where chance decides the sizes, delta is stated and checked for a small roster, and not for the mean one."""

import re

import numpy as np
import pytest
from support.commands.printed_output import last_of_each

from p2p_labeldp import simulate
from p2p_labeldp.cli import main
from p2p_labeldp.config import from_mapping
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment import early_warnings, smallest_roster
from p2p_labeldp.experiment.preparation import smallest_roster_of
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.experiment.smallest_roster import RISK, SmallestRoster
from p2p_labeldp.protocol import roster

pytestmark = pytest.mark.medium

LOW_MINIMUM = "clusters.minimum_size=8"
ROUNDS = 4000


def configured(*settings):
    return from_mapping({"data": {"name": "iris"}, "mechanism": {"target_epsilon": 1.0}}, settings, deployed=True)


def answers(*counts):
    return np.repeat(np.eye(len(counts)), counts, axis=0)


def learner_for(rows, *settings):
    reading = public_round.numbers(rows.shape[1], LabelSpace(classes=("no", "yes")))
    return public_round.of_features(configured(*settings), rows, reading, suggest=False).prepared()


def assert_is_low_quantile(estimate, smallest_sizes):
    """Checks drawn rounds. With the 4,000 draws, it fails by chance less than once in 10,000."""
    assert estimate.is_by_chance
    assert np.mean(smallest_sizes < estimate.members) < RISK + 0.015
    assert np.mean(smallest_sizes < estimate.members + 4) > RISK


def test_the_estimate_for_copies_fails_in_about_one_of_twenty_rounds():
    prepared = learner_for(answers(1200, 1200), "clusters.size=50")
    drawn = np.random.default_rng(0).multinomial(1200, [1 / 24] * 24, size=(ROUNDS, 2))
    assert_is_low_quantile(smallest_roster_of(prepared), drawn.min(axis=(1, 2)))


def test_the_estimate_allows_for_the_error_of_a_sample():
    prepared = learner_for(answers(10, 30, 60), "clusters.count=3", "exchange.quorum=1000", LOW_MINIMUM)
    rng = np.random.default_rng(0)
    drawn = rng.multinomial(1000, rng.dirichlet([10, 30, 60], size=ROUNDS))
    assert_is_low_quantile(smallest_roster_of(prepared), drawn.min(axis=1))


def test_the_estimate_allows_for_a_quorum_below_the_peers():
    estimate = smallest_roster.of_rows(configured("exchange.quorum=300", LOW_MINIMUM), [100] * 10)
    drawn = np.random.default_rng(0).multivariate_hypergeometric([100] * 10, 300, size=ROUNDS)
    assert_is_low_quantile(estimate, drawn.min(axis=1))


@pytest.mark.parametrize(
    ("rows", "settings", "members"),
    [
        (answers(20, 35), ["clusters.count=2"], 20),
        (answers(20, 35), ["clusters.count=1", "exchange.quorum=25"], 25),
        (answers(21, 400), ["clusters.count=2", "exchange.mail=60"], 21),
    ],
)
def test_sizes_that_chance_does_not_decide_are_exact(rows, settings, members):
    assert smallest_roster_of(learner_for(rows, *settings, LOW_MINIMUM)) == SmallestRoster(members)


@pytest.mark.parametrize(
    ("rows", "settings", "remedy"),
    [
        (answers(1, 1, 1, 1), ["exchange.quorum=2000", "clusters.size=20", LOW_MINIMUM], "--cluster-size 30"),
        (answers(500, 500), ["clusters.size=30", LOW_MINIMUM], "larger clusters"),
        (answers(500, 500), ["clusters.size=14"], "--cluster-size 30"),
        (answers(25, 25), ["exchange.quorum=48", "clusters.count=2", LOW_MINIMUM], "larger clusters"),
    ],
)
def test_a_learner_warns_of_a_small_roster_and_its_remedy_ends_the_warning(rows, settings, remedy):
    prepared = learner_for(rows, *settings)
    assert prepared.sizes.min() >= 20
    [warning] = early_warnings.of_real_round(prepared)
    assert warning.startswith("delta will be up to about 1/")
    assert f"use --set clusters.minimum_size=20, and {remedy}" in warning

    size = ["clusters.size=30"] if "--cluster-size" in remedy else []
    remedied = last_of_each([*settings, *size, "clusters.minimum_size=20"])
    assert early_warnings.of_real_round(learner_for(rows, *remedied)) == []


def test_the_note_of_a_division_gives_an_estimate_as_such():
    note = learner_for(answers(1200, 1200), "clusters.count=2", "exchange.mail=60").division_note
    assert note.endswith("the smallest will probably have 30 members or more, for a delta of at most 1/900")


def test_invented_rows_promise_only_the_minimum_size():
    prepared = learner_for(answers(1, 1, 1, 1), "clusters.count=4", "exchange.quorum=4800", "exchange.mail=60")
    assert prepared.division_note.endswith("just the minimum of 20 members, for a delta of at most 1/400")


@pytest.mark.filterwarnings("ignore::UserWarning")
def test_the_note_of_a_simulation_has_the_delta_of_a_cluster_that_was_too_small_to_divide(monkeypatch, caplog):
    monkeypatch.setattr(roster, "MAX_CERTIFIABLE_SIZE", 150)
    settings = {"data.test_share": 0, "exchange.adversary": "malicious"}
    done = simulate(X=answers(200, 25), y=np.arange(225) % 2, clusters=2, epsilon=1.0, seed=0, settings=settings)
    assert max(cluster.delta for cluster in done.result.clusters) == 1 / 625
    assert "with a delta of about 1/625 in the smallest, which has 25 members" in caplog.text


@pytest.mark.filterwarnings("ignore::UserWarning", "error:delta will be")
@pytest.mark.parametrize("setting", [{"exchange.quorum": 30}, {"conditions.outage_share": 0.2, "exchange.mail": 60}])
def test_a_simulation_warns_if_not_all_peers_will_join(setting):
    settings = {"data.test_share": 0, "clusters.minimum_size": 8} | setting
    options = {"cluster_size": 20, "epsilon": 1.0, "seed": 0, "engine": "virtual", "settings": settings}
    with pytest.raises(UserWarning, match="delta will be up to about"):
        simulate(X=answers(20, 20), y=np.arange(40) % 2, **options)


@pytest.mark.slow
def test_the_even_copies_of_deploy_get_no_warning_unless_others_can_join(tmp_path, capsys):
    table = tmp_path / "survey.csv"
    table.write_text("band,ill\n" + "".join(f"b{row % 2},{row % 3 == 0}\n" for row in range(120)))
    options = ["--label", "ill", "--cluster-size", "20", "--shards", "2", "--set", "data.test_share=0"]
    assert main(["deploy", "compose", str(table), *options, "--set", LOW_MINIMUM, "--out", str(tmp_path / "r")]) == 0
    assert "delta will be" not in capsys.readouterr().err

    [file] = map(str, (tmp_path / "r").rglob("*.public.json"))
    [enrolment] = re.findall(r"policy.enrolment_key=\W*(\w+)", (tmp_path / "r/compose.yaml").read_text())
    closed = public_round.read(file, [f'policy.enrolment_key="{enrolment}"']).prepared()
    assert early_warnings.of_real_round(closed) == []
    assert smallest_roster_of(public_round.read(file).prepared()).is_by_chance
