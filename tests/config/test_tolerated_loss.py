"""The default tolerated loss depends on whether peers can leave, and never replaces a value that the user gave."""

import pytest

from p2p_labeldp import config
from p2p_labeldp.cli.options.data_source import TableOptions


def gives_tolerated_loss(file, overrides=()):
    return "mechanism.tolerated_loss" in TableOptions().subject(str(file), seed=0, overrides=overrides).resolved.given


@pytest.mark.parametrize(
    ("overrides", "deployed", "loss"),
    [
        ([], False, 0.05),
        (["exchange.adversary=malicious"], False, 0.05),
        (["conditions.message_loss=0.2"], False, 0.05),
        (["conditions.leaving=0.1"], False, 0.25),
        (["conditions.leaving=0.1", "mechanism.tolerated_loss=0.05"], False, 0.05),
        (["conditions.leaving=0.1", "mechanism.kind=masked_counts"], False, 0.05),
        ([], True, 0.25),
        (["exchange.adversary=curious"], True, 0.25),
        (["mechanism.tolerated_loss=0.05"], True, 0.05),
        (["mechanism.tolerated_loss=none"], True, 0.25),
        (["mechanism.kind=masked_counts"], True, 0.05),
    ],
)
def test_default_is_a_quarter_where_resampling_peers_can_leave(overrides, deployed, loss):
    chosen = config.load("breast-cancer", overrides, deployed=deployed)
    assert chosen.mechanism.tolerated_loss == loss
    assert f'"tolerated_loss":{loss}'.encode() in config.canonical_json(chosen)


def test_value_of_a_file_is_kept(tmp_path):
    file = tmp_path / "own.toml"
    file.write_text('[data]\nname = "iris"\n[mechanism]\ntolerated_loss = 0.05\n')
    assert config.load(file, deployed=True).mechanism.tolerated_loss == 0.05
    assert gives_tolerated_loss(file)
    assert not gives_tolerated_loss(file, ["mechanism.tolerated_loss=none"])


@pytest.mark.parametrize("name", ["breast-cancer", "by-hand", "digits", "digits-10", "iris", "wine"])
def test_bundled_configurations_leave_the_choice_to_the_default(name):
    assert not gives_tolerated_loss(name)
