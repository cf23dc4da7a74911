"""The usual mistakes get a remedy that fits the command, and that leads to no second refusal."""

import re
from pathlib import Path

import pytest
from support.commands.printed_output import replacing

from p2p_labeldp import ConfigurationError
from p2p_labeldp.cli import main
from p2p_labeldp.network import key_state


@pytest.fixture(autouse=True)
def _in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("command", "remedy"),
    [
        ("run --latency=0.1", "did you mean --set conditions.delay=VALUE"),
        ("deploy compose --loss 0.1", "No such option: --loss; see"),
        ("run --num-clients 5", "did you mean --peers"),
        ("run t.csv --target ill", "did you mean --label"),
        ("run --shiny", "No such option: --shiny; see"),
        ("learner --host x", "did you mean --listen"),
        ("train", "use `run`"),
        ("compare --repeats 10", "did you mean --trials"),
        ("learner --quorum 60", "did you mean --set exchange.quorum=VALUE"),
        ("deploy compose --minimum-size 60", "did you mean --set clusters.minimum_size=VALUE"),
        ("run --epsilom 1", "--epsilon"),
    ],
)
def test_an_unknown_option_gets_the_setting_that_was_meant(capsys, command, remedy):
    assert main(command.split()) == 2
    assert remedy in capsys.readouterr().err


@pytest.mark.parametrize("command", ["deploy compose --out round", "learner"])
@pytest.mark.parametrize(
    ("setting", "remedy"),
    [
        ("mechanism.kind=uniform_rr", "each person can randomize their own answer in any survey tool"),
        ("mechanism.kind=cluster_rr", "`p2p-labeldp run --engine population`"),
        ("exchange.kind=permute", "`p2p-labeldp run --engine population`"),
    ],
)
def test_what_peers_cannot_run_is_refused_with_another_way(capsys, command, setting, remedy):
    assert main([*command.split(), "--set", setting]) == 2
    assert capsys.readouterr().err.strip().endswith(remedy)


@pytest.mark.slow
@pytest.mark.parametrize("cause", ["--peers 20", "--peers 40", "--clusters 1"])
def test_a_single_cluster_is_named_first_and_the_advice_gives_several(capsys, cause):
    command = f"run --engine population --epsilon 8 {cause}".split()
    assert main(command) == 0
    printed = capsys.readouterr().out
    assert re.search("\nModel .* with a single cluster:", printed)
    [advice] = re.findall("  - (.*)", printed.partition("What would help:")[2])
    assert main(replacing(command, advice.partition(": ")[2].split())) == 0
    assert "single cluster" not in capsys.readouterr().out


def test_a_command_without_options_for_tables_advises_to_change_the_table(capsys):
    rows = [f"{'pending' if row == 7 else row % 37 + 0.5},{'ab'[row % 2]}" for row in range(100)]
    Path("table.csv").write_text("\n".join(["weight,ill", *rows]))
    assert main(["examples", "--csv", "table.csv", "--label", "ill"]) == 2
    assert "make the change in a copy of the table" in capsys.readouterr().err


@pytest.mark.parametrize("source", [["--csv", "a--keep.csv", "--label", "ill"], ["mnist"], ["iris", "--peers", "999"]])
def test_other_errors_do_not_advise_to_change_the_table(source, capsys, monkeypatch):
    monkeypatch.setenv("P2P_LABELDP_DATA", "empty")
    assert main(["examples", *source]) == 2
    assert "copy of the table" not in capsys.readouterr().err


def test_a_caller_without_new_state_is_told_to_use_a_new_key():
    key_state.open_beside(Path("a.key"), peer_id="ab" * 32).close()
    Path("a.key.state").unlink()
    with (
        pytest.raises(ConfigurationError, match="if it is lost, use a new key, and"),
        key_state.override_lost_state_remedy(),
    ):
        key_state.open_beside(Path("a.key"), peer_id="ab" * 32)


@pytest.mark.slow
def test_a_learner_has_no_limit_on_local_processes():
    rows = [f"{row % 37 + 0.5},{'ab'[row % 2]}" for row in range(2000)]
    Path("table.csv").write_text("\n".join(["weight,ill", *rows]))
    Path("round.toml").write_text('[data]\ncsv = "table.csv"\nlabel = "ill"')
    assert main(["keygen", "a.key"]) == 0
    assert main(["manifest", "create", "round.toml", "--key", "a.key", "--out", "round.manifest"]) == 0


@pytest.mark.slow
def test_advice_on_another_mechanism_names_the_settings_that_it_would_refuse(capsys):
    command = ["run", "--engine=virtual", "--set=data.peers=60", "--epsilon=0.1"]
    settings = {"exchange.adversary": "malicious", "conditions.message_loss": 0.1}
    assert main([*command, "--verbose", *(f"--set={key}={value}" for key, value in settings.items())]) == 0
    advised = re.findall(r"  - (--mechanism .*) \(without (.*?)\) fits", capsys.readouterr().out)
    assert len(advised) >= 3
    for options, removed in advised:
        kept = [f"--set={key}={value}" for key, value in settings.items() if key not in removed]
        assert main(replacing(command, [*options.split(), *kept])) == 0
