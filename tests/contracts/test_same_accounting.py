"""The commands ``plan`` and ``account`` give the numbers of their functions, or both refuse the request."""

import contextlib
import io
import json
import math
from dataclasses import asdict

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

import p2p_labeldp
from p2p_labeldp.cli import main
from p2p_labeldp.errors import LabelDPError

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore:a tolerated loss above")]
SEEDED = settings(max_examples=80, derandomize=True, database=None, deadline=None)

OF_BOTH = {
    "delta": [0.0, 0.01, 0.3],
    "num_classes": [2, 3],
    "colluders": [0, 1, 2],
    "tolerated_loss": [0.0, 0.25, 0.6],
    "adversary": ["curious", "malicious"],
}
WRONG_FOR_BOTH = {
    "cluster_size": [0, 1, 10**7 + 1],
    "delta": [-0.1, 1.0, math.nan],
    "num_classes": [1, 257],
    "colluders": [-1, 8],
    "tolerated_loss": [-0.1, 1.0],
    "adversary": ["evil"],
}


def requests(*, required, optional, wrong):
    """Draws a request from these values of each argument. One in four gets one of the ``wrong`` values."""

    def drawn(values):
        return {name: st.sampled_from(choices) for name, choices in values.items()}

    usual = st.fixed_dictionaries(drawn({"cluster_size": [3, 5, 8], **required}), optional=drawn(OF_BOTH | optional))
    mistakes = [{name: value} for name, values in (WRONG_FOR_BOTH | wrong).items() for value in values]
    return st.builds(dict.__or__, usual, st.sampled_from([{}] * 3 * len(mistakes) + mistakes))


def of_command(command, asked):
    """Returns what the command prints with ``--json``, or None if it refuses."""
    words = [command, "--json"]
    for name, value in asked.items():
        option = "--" + name.removeprefix("num_").replace("_", "-")
        words.append(option if value is True else f"{option}={value}")
    with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()):
        status = main(words)
    assert status in (0, 2)
    return None if status else json.loads(out.getvalue().replace('"inf"', "Infinity"))


def of_function(function, asked):
    try:
        return function(**asked)
    except LabelDPError:
        return None


@SEEDED
@given(
    requests(
        required={"epsilon": [0.5, 1.0, 4.0]},
        optional={"local_epsilon": [0.3, 3.0]},
        wrong={"epsilon": [0.0, math.inf], "local_epsilon": [0.0, math.nan]},
    )
)
@example({"cluster_size": 51, "epsilon": 1.0, "tolerated_loss": 0.25})
@example({"cluster_size": 10**7 + 1, "epsilon": 1.0})
def test_plan(asked):
    printed = of_command("plan", asked)
    planned = of_function(p2p_labeldp.plan, asked)
    assert (printed is None) == (planned is None)
    if planned is not None:
        assert (printed["flip"], printed["epsilon"]) == (planned.flip_probability, planned.epsilon)
        assert (printed["binding"], printed.get("holding_minimum")) == (planned.binding, planned.holding_minimum)
        assert printed.get("adversary") == planned.rule.adversary


@SEEDED
@given(
    requests(
        required={"flip": [0.1, 0.3, 0.0, 0.5]},
        optional={},
        wrong={"flip": [-0.1, 1e-310, 0.7, math.nan]},
    )
    | requests(
        required={"flip": [0.1, 0.3]},
        optional={"exchange": ["resample", "permute"], "reports": [3, 8], "rounds": [1, 2], "fresh": [True]},
        wrong={"exchange": ["gossip"], "reports": [0, 10**8 + 1], "rounds": [0]},
    )
)
@example({"cluster_size": 50, "flip": 0.1, "tolerated_loss": 0.25})
@example({"cluster_size": 5, "flip": 0.1, "colluders": 5})
@example({"cluster_size": 5, "flip": 1e-310})
@example({"cluster_size": 101, "flip": 0.1, "num_classes": 3})
@example({"cluster_size": 5, "flip": 0.1, "rounds": 2, "fresh": True})
def test_account(asked):
    printed = of_command("account", asked)
    found = of_function(p2p_labeldp.account, asked)
    assert (printed is None) == (found is None)
    if found is not None:
        assert (printed["epsilon"], printed["delta"]) == (found.epsilon, found.delta)
        assert printed["views"] == [
            asdict(guarantee) | {"epsilon_at_learner_delta": compared.epsilon}
            for guarantee, compared in zip(found.guarantees, found.at_learner_delta, strict=True)
        ]
        assert printed.get("adversary") == found.rule.adversary
