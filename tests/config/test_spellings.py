"""A setting takes the spellings that scripts write, and sections that are nested as in a file."""

import pytest

from p2p_labeldp import federate, load, simulate
from p2p_labeldp.api.arguments import dotted_settings
from p2p_labeldp.api.chosen_data import DataArguments
from p2p_labeldp.config.changes import parsed
from p2p_labeldp.config.origins import value_of
from p2p_labeldp.errors import ConfigurationError


@pytest.mark.parametrize(
    ("key", "spellings", "value"),
    [
        ("mechanism.target_epsilon", [".50", "00.5", "+.5", "5.e-1", ".5E0", '"5e-1"'], 0.5),
        ("exchange.deadlines.join", ["5.", "005"], 5.0),
        ("data.peers", ["050", "50.00", "50.", "5e+01", '"50"'], 50),
        ("output.reports", ["True", "TRUE", '"true"'], True),
        ("data.verify", ["False", "FALSE"], False),
        ("data.peers", ["None"], None),
        ("exchange.adversary", ["None"], None),
    ],
)
def test_numbers_and_truth_values_can_be_spelt_as_scripts_do(key, spellings, value):
    for text in spellings:
        found = value_of(load("breast-cancer", [f"{key}={text}"]), key)
        assert (found, type(found)) == (value, type(value)), text


@pytest.mark.parametrize("text", ["007", "7", "1.50", ".5", "1e3", "0x10", "True", "true", "None", "2024-01-31", "inf"])
def test_a_key_for_a_text_keeps_its_text(text):
    assert parsed(f"data.label={text}").value == text


@pytest.mark.parametrize("text", ["50.5", "5,0", "5 0", "٥٠", "True", ".", "1e999", "NaN", ""])
def test_what_is_no_whole_number_is_still_refused(text):
    with pytest.raises(ConfigurationError, match=r"data\.peers: .* given; it must be a whole number"):
        load("breast-cancer", [f"data.peers={text}"])


def test_nested_settings_are_the_dotted_ones():
    nested = {"data": {"peers": 40}, "exchange": {"deadlines": {"join": 5}}, "exchange.deadlines": {"report": 6}}
    dotted = {"data.peers": 40, "exchange.deadlines.join": 5, "exchange.deadlines.report": 6}
    assert dotted_settings(nested | {"network": {}, "policy": None}) == dotted


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"fan_out": 2}, r"^settings: 'fan_out' given; .* did you mean network\.fan_out\?"),
        ({"data": 40}, r"^settings: 'data' given; .* did you mean data\.csv\? The keys of \[data\] are name, csv"),
        ({"epsilon": 2}, r"^settings: 'epsilon' given; .* did you mean mechanism\.target_epsilon\?"),
        ({"seed": 2}, "^settings: 'seed' given; .* a simulation has the argument seed"),
        ({1: 2}, "^settings: '1' given"),
        ({"data": {"peers": 40}, "data.peers": 50}, r"^settings: 40 and 50 given for data\.peers"),
        ({"data": {"peers": {"a": 1}}}, r"^data\.peers: "),
        ({"data": {"pers": 40}}, r"did you mean data\.peers"),
        ({"mechanism": {"target_epsilon": -2}}, r"^epsilon: -2 given"),
    ],
)
def test_a_wrong_setting_is_named_by_its_dotted_key(settings, message):
    with pytest.raises(ConfigurationError, match=message):
        simulate(data="breast-cancer", settings=settings)


@pytest.mark.medium
def test_nested_settings_are_checked_against_the_other_arguments():
    with pytest.raises(ConfigurationError, match=r"updates\.central_epsilon"):
        federate(data="breast-cancer", epsilon=1.0, settings={"updates": {"central_epsilon": 2}})
    with pytest.raises(ConfigurationError, match=r"data\.name"):
        DataArguments(X=[[1.0]]).settings_beside({"data": {"name": "iris"}})
