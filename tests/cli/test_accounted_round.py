"""With ``--adversary`` or ``--tolerated-loss``, ``plan`` and ``account`` describe a round with an agreed pool."""

import pytest
from support.commands.printed_output import complaint, printed

from p2p_labeldp.cli import main
from p2p_labeldp.results.adversaries import rule_of

PLAN = ["plan", "--cluster-size", "50", "--epsilon", "1"]
ACCOUNT = ["account", "resampling", "--cluster-size", "50"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("given", "adversary", "loss", "flip"),
    [
        ("--adversary curious", "curious", 0.05, 0.036049),
        ("--adversary malicious", "malicious", 0.25, 0.040867),
        ("--tolerated-loss 0.25", "curious", 0.25, 0.040867),
        ("--adversary malicious --tolerated-loss 0.05", "malicious", 0.05, 0.036049),
    ],
)
def test_account_confirms_the_plan_and_both_name_their_adversary(capsys, given, adversary, loss, flip):
    plan = printed(capsys, *PLAN, *given.split())
    assert (plan["adversary"], plan["tolerated_loss"], plan["flip"]) == (adversary, loss, flip)
    account = [*ACCOUNT, "--flip", str(flip), "--epsilon", "1", *given.split()]
    record = printed(capsys, *account)
    assert (record["adversary"], record["holding_minimum"]) == (adversary, plan["holding_minimum"])
    assert record["epsilon"] == pytest.approx(1, abs=1e-3)
    assert 0.999 / 50**2 < record["profile"][0]["delta"] <= 1 / 50**2
    for command in ([*PLAN, *given.split()], account):
        assert main([*command, "--verbose"]) == 0
        text = " ".join(capsys.readouterr().out.split())
        assert f"delta {rule_of(adversary).learner} 1.000" in text
        assert str(rule_of(adversary)) in text


@pytest.mark.parametrize("command", [PLAN, [*ACCOUNT, "--flip", "0.1", "--colluders", "0"]])
def test_without_these_options_the_output_says_that_all_members_take_part(capsys, command):
    assert main(command) == 0
    assert "proved for a cluster in which all members take part" in capsys.readouterr().out


@pytest.mark.medium
@pytest.mark.parametrize(
    ("command", "line"),
    [
        ([*PLAN, "--adversary", "evil"], "--adversary: evil given; it must be curious or malicious"),
        (["plan", "--flip", "0.1", "--epsilon", "1", "--adversary", "curious"], "--flip: can be combined only"),
        ([*ACCOUNT, "--flip", "0.1", "--adversary", "evil"], "--adversary: evil given"),
        ([*ACCOUNT, "--flip", "0.1", "--tolerated-loss", "1"], "--tolerated-loss: 1.0 given"),
        *(
            ([*ACCOUNT, "--flip", "0.1", "--adversary", "curious", *other.split()], "a tolerated loss or an adversary")
            for other in ("--rounds 2", "--rounds 2 --fresh", "--reports 10", "--exchange permute")
        ),
    ],
)
def test_bad_input_is_one_line(capsys, command, line):
    assert complaint(capsys, *command).startswith(line)
