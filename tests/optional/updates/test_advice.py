"""The advice after a poor model names its cause, and offers more rows or a larger epsilon only if they would help."""

import json
import re

import numpy as np
import pytest
from support import depth

from p2p_labeldp import config, federate
from p2p_labeldp.cli import main
from p2p_labeldp.optional.updates import run_parameters, table_settings
from p2p_labeldp.optional.updates.advice import for_a_useful_model
from p2p_labeldp.optional.updates.public_rows import PublicRows

pytestmark = pytest.mark.slow

X = np.random.default_rng(0).normal(size=(2300, 3))
Y = (X[:, 0] + 0.3 * np.random.default_rng(1).normal(size=len(X)) > 0).astype(int)
QUICK = {"updates.rounds": 3, "updates.sampling_rate": 1}


def advice(settings):
    """Returns the advice that follows if a run of 2,000 peers with these settings gives a poor model."""
    public = PublicRows.of_arrays(X[:300], Y[:300], classes=["0", "1"])
    changes = [f"{key}={value}" for key, value in (QUICK | settings).items()]
    chosen = table_settings.chosen(config.from_mapping({"data": {"name": "any"}}, changes), rows=2000, public=public)
    parameters = run_parameters.parameters_for(chosen, public, peers=2000)
    return " ".join(for_a_useful_model(public, parameters, chosen.updates))


def offers_more(text):
    return "protected rows reach" in text or "it takes updates.central_epsilon" in text


def test_labels_that_are_coded_otherwise_are_named_as_a_likely_cause():
    protected = slice(300, depth.choose(usual=1100, full=2300))
    model = federate(X=X[protected], y=1 - Y[protected], public=(X[:300], Y[:300]), settings=QUICK, seed=1)
    [said] = model.result.verdict.advice
    assert "worse than expected" in said
    assert "coded" in said
    assert not offers_more(said)
    assert "`look TABLE --public-table FILE`" in said
    for shown in (repr(model), model._repr_html_(), model.notes[-1]):
        assert "value_counts()" in shown
        assert "look" not in shown


def test_a_budget_without_any_report_is_named():
    said = advice({"updates.budget": 3})
    assert said.startswith("updates.budget=3 allows no report")
    assert not offers_more(said)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        pytest.param("sampling_rate", 0.0002, marks=pytest.mark.full_depth),  # its noise needs a search of seconds
        ("max_radius", 500),
        ("projection", 1e4),
        ("epsilon_direction", 0.001),
    ],
)
def test_a_harmful_setting_is_named(key, value):
    said = advice({f"updates.{key}": value})
    assert f"updates.{key}={value:g}" in said
    assert not offers_more(said)


def test_on_a_built_in_data_set_no_default_is_blamed(tmp_path):
    """Its defaults differ from those of a table of that size, and it has no budget."""
    command = "federate breast-cancer --peers 60 --set updates.max_radius=500 --engine population --quiet --out"
    assert main([*command.split(), str(tmp_path / "run")]) == 0
    result = json.loads((tmp_path / "run" / "result.json").read_text(encoding="utf-8"))
    said = " ".join(result["verdict"]["advice"])
    assert re.findall(r"updates\.[a-z_]+=[\d.]+", said) == ["updates.max_radius=500"]


def test_a_run_with_much_noise_is_told_its_setting_and_the_rows_that_it_would_take():
    said = advice({"updates.sigma": 1.5})
    assert "updates.sigma=1.5" in said
    assert "protected rows reach" in said
