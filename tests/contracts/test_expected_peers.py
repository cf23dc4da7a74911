"""Every way to name the peers of a real round refuses a number that would exhaust the memory."""

from pathlib import Path

import pytest

from p2p_labeldp import ConfigurationError, open_round
from p2p_labeldp.cli import main
from p2p_labeldp.defaults import MAX_EXPECTED_PEERS

pytestmark = pytest.mark.usefixtures("own_directory", "own_state")

TOO_MANY = MAX_EXPECTED_PEERS + 1
LEARNER = "learner rows.csv --classes no,yes"


@pytest.mark.medium
@pytest.mark.parametrize(
    "command",
    [
        f"{LEARNER} --peers {TOO_MANY}",
        f"{LEARNER} --set exchange.quorum={TOO_MANY}",
        f"{LEARNER} --peers {TOO_MANY} --set updates.rounds=2",
        "learner round.toml",
        f"manifest create by-hand --peers {TOO_MANY} --key k --out m",
        f"deploy compose by-hand --peers {TOO_MANY} --out d",
        f"deploy k8s by-hand --set exchange.quorum={TOO_MANY} --out d",
    ],
)
def test_a_command_names_the_limit(command, capsys):
    Path("rows.csv").write_text("age\n19\n24\n35\n")
    Path("round.toml").write_text(f'[data]\nname = "iris"\n[exchange]\nquorum = {TOO_MANY}\n')
    main(["keygen", "k"])
    assert main(command.split()) == 2
    assert f"to {MAX_EXPECTED_PEERS}" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize("settings", [{}, {"updates.rounds": 2}])
async def test_open_round_names_the_limit(settings):
    with pytest.raises(ConfigurationError, match=f"peers: .* to {MAX_EXPECTED_PEERS}"):
        async with open_round([[19], [24]], classes=[0, 1], peers=TOO_MANY, listen="127.0.0.1:0", settings=settings):
            pass


@pytest.mark.medium
def test_examples_counts_the_rows_before_it_names_its_files(capsys):
    assert main(["examples", "iris", "--peers", "1000000000", "--out", "e"]) == 2
    assert "the number of training rows" in " ".join(capsys.readouterr().err.split())
