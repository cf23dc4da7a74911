"""Each piece of advice that a simulation prints after losses helps, if it is followed as it is written.

All rounds have a seed, so no test can fail by chance. The advice for exact losses is followed in ``test_conditions``.
"""

import re

import pytest
from msgspec.structs import replace
from support import depth

from p2p_labeldp import config, experiment, measure
from p2p_labeldp.experiment import early_warnings, loss_remedy
from p2p_labeldp.reports import losses, result_warnings
from p2p_labeldp.results import result as results
from p2p_labeldp.user_io.remedies import plainly

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("coarse_accountant")]

SMALL = {"data.peers": 20, "clusters.count": 1, "clusters.minimum_size": 10, "learner.model": "naive_bayes"}
NO_PORT = {"conditions.without_port": 1}
MALICIOUS = {"exchange.adversary": "malicious"}
MASKED = {"mechanism.kind": "masked_counts"}
REAL_VALUE = "a real round has mechanism.tolerated_loss=0.25, not 0.05"


def outages(share, seconds):
    return {"conditions.outage_share": share, "conditions.outage_seconds": seconds}


def configured(settings):
    return config.load("breast-cancer", [f"{key}={value}" for key, value in (SMALL | settings).items()])


def played(settings, seed=0, engine="virtual"):
    return experiment.run(configured(settings), engine=engine, seed=seed, warn=False).result


def advice(result):
    return " ".join(losses.of_lost_clusters(result))


def settings_in(text):
    return dict(re.findall(r"(\w+\.\w+)=([\w.]*\w)", text))


def advised_settings(result):
    return settings_in(re.search(r"[^;]* would probably save reports", advice(result))[0])


CASES = {
    "short mail": (NO_PORT | outages(0.67, 600) | {"exchange.mail": 300}, "mail"),
    "short mail, ample patience": (
        NO_PORT | outages(0.67, 600) | {"exchange.mail": 300, "exchange.patience": 60_000},
        "mail",
    ),
    "patience too short for more mail": (
        NO_PORT | outages(0.67, 60) | {"exchange.mail": 30, "exchange.patience": 240},
        "mail patience",
    ),
    "ports and outages of minutes": (outages(0.67, 200), "mail"),
    "ports and long outages": (outages(0.67, 600) | MALICIOUS, "mail"),
    "ports and rarely online": (outages(0.85, 10), "mail patience"),
    "a curious learner was asked for": (outages(0.5, 600) | {"exchange.adversary": "curious"}, "mail adversary"),
    "ample mail, short patience": (
        outages(0.9, 60) | {"exchange.mail": 360, "exchange.patience": 2880},
        "patience",
    ),
    "heavy loss": ({"conditions.message_loss": 0.8} | MALICIOUS, "patience"),
    "heavy loss without ports": (NO_PORT | {"conditions.message_loss": 0.8, "exchange.mail": 120}, "mail"),
    "delay without patience": ({"conditions.delay": 10, "exchange.patience": 0} | MALICIOUS, "patience"),
    "masked sum in outages": (outages(0.67, 600) | MASKED, "patience"),
    "leavers on a slow network": (
        {"conditions.delay": 1, "conditions.leaving": 0.3, "mechanism.tolerated_loss": 0.05},
        "tolerated_loss",
    ),
    "leavers of a masked sum": ({"conditions.delay": 1, "conditions.leaving": 0.2} | MASKED, "tolerated_loss"),
    "leavers in outages": (
        NO_PORT
        | outages(0.33, 60)
        | {"exchange.mail": 30, "conditions.leaving": 0.25, "mechanism.tolerated_loss": 0.05},
        "tolerated_loss mail",
    ),
}


@pytest.mark.parametrize("seed", depth.cases([0, 1, 2], usual=[0]))
@pytest.mark.parametrize("case", CASES)
def test_the_advised_settings_save_reports(case, seed):
    settings, keys = CASES[case]
    first = played(settings, seed)
    advised = advised_settings(first)
    assert [key.partition(".")[2] for key in advised] == keys.split()
    again = played(settings | advised, seed).conditions
    assert again.reports > first.conditions.reports
    assert not again.lost_clusters
    assert "would have saved" not in advice(first)


def test_the_tolerated_loss_of_a_real_round_is_named_also_if_no_cluster_is_lost():
    settings = outages(0.67, 10)
    result = played(settings)
    assert (result.conditions.lost_clusters, result.conditions.reports < 20) == ([], True)
    assert advice(result).endswith(REAL_VALUE)
    real = config.load("breast-cancer", deployed=True).mechanism.tolerated_loss
    assert settings_in(REAL_VALUE) == {"mechanism.tolerated_loss": str(real)}
    assert "a real round has" not in advice(played(settings | settings_in(REAL_VALUE)))


def test_no_wait_is_advised_for_reports_that_leavers_have_cost():
    settings = outages(0.1, 10) | {"conditions.leaving": 0.15, "exchange.mail": 60}
    first, longer = (played(settings | changes, seed=1).conditions for changes in ({}, {"exchange.mail": 600}))
    assert first.missing
    assert (first.remedy, first.reports) == ({}, longer.reports)


def test_nothing_is_advised_if_all_report():
    result = played(NO_PORT | outages(0.1, 10) | {"exchange.mail": 60})
    assert (result.conditions.reports, advice(result)) == (20, "")


def test_a_masked_sum_is_not_told_the_tolerated_loss_of_resampling():
    assert "a real round" not in advice(played({"conditions.leaving": 0.2} | MASKED))


@pytest.mark.parametrize(
    "settings",
    [
        {"conditions.message_loss": 0.99},
        {"conditions.delay": 1, "policy.epsilon": 0.1},
        NO_PORT | outages(0.8, 60) | {"exchange.mail": 30, "exchange.quorum": 3},
    ],
)
def test_no_longer_wait_is_advised_where_it_would_not_help(settings):
    result = played(settings)
    assert advice(result).removesuffix(f"; {REAL_VALUE}") == "lost clusters: 1 (id 0)"
    assert played(settings | {"exchange.patience": 86_400}).conditions.reports == 0


def test_no_setting_is_advised_if_most_peers_leave_a_malicious_learner():
    result = played({"conditions.delay": 1, "conditions.leaving": 0.7} | MALICIOUS)
    assert advice(result).endswith("(id 0); against a malicious learner, more than half of each cluster must stay")


def test_larger_clusters_keep_the_majority_that_small_ones_lose_by_chance():
    settings = {"data.peers": 400, "clusters.count": "none", "conditions.leaving": 0.4} | MALICIOUS
    small = played(settings | {"clusters.size": 10}, engine="population")
    larger_clusters = advice(small).partition("; try larger clusters with ")[2]
    large = played(settings | {"clusters.size": 200} | settings_in(larger_clusters), engine="population")
    assert (large.conditions.lost_clusters, large.conditions.reports > small.conditions.reports) == ([], True)


def test_larger_clusters_are_not_advised_for_a_masked_sum_that_most_peers_leave():
    assert advice(played({"conditions.leaving": 0.7} | MASKED)).endswith("no tolerated loss would have saved them all")


def test_a_tolerated_loss_well_above_the_leavers_saves_the_clusters_of_the_early_warning():
    settings = {"data.peers": 400, "clusters.count": 4, "conditions.leaving": 0.3}
    warnings = early_warnings.of_simulation(experiment.prepare(configured(settings), engine="population", seed=0))
    assert any("raise mechanism.tolerated_loss well above that share" in warning for warning in warnings)
    assert played(settings, engine="population").conditions.lost_clusters
    assert not played(settings | {"mechanism.tolerated_loss": 0.5}, engine="population").conditions.lost_clusters


def test_a_measurement_gets_its_models_without_the_tolerated_loss_that_it_advises_to_leave_out():
    arguments = {"data": "breast-cancer", "cluster_size": 40, "trials": 200, "steps": 0, "seed": 0, "jobs": 1}
    strict = measure(**arguments, settings={"conditions.leaving": 0.3, "mechanism.tolerated_loss": 0.05})
    assert "raise mechanism.tolerated_loss, or leave it out" in " ".join(repr(strict).split())
    planned = measure(**arguments, settings={"conditions.leaving": 0.3})
    assert planned.rows[0].runs_without_model == 0 < strict.rows[0].runs_without_model


def test_the_advice_is_saved_and_has_words_for_the_report_page():
    result = played(CASES["patience too short for more mail"][0])
    assert results.from_json(results.to_json(result)).conditions == result.conditions
    [line] = losses.of_lost_clusters(result, plainly)
    assert "600 s for each absent member" in line
    assert "=" not in line

    earlier = replace(result.conditions, remedy={}, tolerated_loss=None, lost_clusters=[0], tolerated_loss_needed=None)
    assert advice(replace(result, conditions=earlier)) == "lost clusters: 1 (id 0)"


def test_the_remedies_of_several_runs_are_valid_together():
    together = loss_remedy.for_all([{"exchange.mail": 120, "exchange.patience": 86_400}, {"exchange.mail": 259_200}])
    assert configured(together).exchange.mail == 259_200


@pytest.mark.parametrize(("conditions", "option"), [({}, "--cluster-size 20"), (outages(0.67, 600), "")])
def test_a_cluster_size_is_not_advised_for_rosters_that_outages_have_made_small(conditions, option):
    result = played({"data.peers": 60, "clusters.count": 4, "exchange.mail": 300} | NO_PORT | conditions)
    [caution] = [one for one in result_warnings.due(result) if one.code == "small-clusters"]
    assert caution.option == option
