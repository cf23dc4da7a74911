"""The protection against a stronger adversary is never rated better than that against a weaker one."""

from pathlib import Path

import pytest
from msgspec.structs import replace
from support.commands.printed_output import words_of

from p2p_labeldp import load, run
from p2p_labeldp.cli import main
from p2p_labeldp.optional.updates import statement, updates_summary
from p2p_labeldp.reports import privacy_answer
from p2p_labeldp.reports.terminal import privacy_section
from p2p_labeldp.results.adversaries import NAMES


@pytest.mark.parametrize(
    ("own", "local", "shown"),
    [
        ("weak", "moderate", "moderate*"),
        ("moderate", "strong", "strong*"),
        ("none", "weak", "weak*"),
        ("strong", "weak", "strong"),
        ("weak", "weak", "weak"),
        ("not proved", "strong", "not proved"),
        ("weak", "not proved", "weak"),
    ],
)
def test_a_row_takes_only_a_proved_rating_of_a_stronger_adversary(own, local, shown):
    ratings = {"learner": own, "learner+all": local, "mates": "strong"}
    table, *remarks = privacy_section.rated_table([(NAMES[view], "1", "0", word) for view, word in ratings.items()])
    assert [row[-1] for row in table.rows] == [shown, local, "strong"]
    assert bool(remarks) == shown.endswith("*")


@pytest.mark.medium
@pytest.mark.parametrize(
    "command",
    [
        "run --peers 12 --cluster-size 4 --engine population --verbose",
        "account resampling --cluster-size 4 --flip 0.1",
        "plan --cluster-size 4 --epsilon 1",
    ],
)
def test_commands_rate_a_tiny_cluster_by_its_local_epsilon(capsys, command):
    assert main(command.split()) == 0
    assert "6.25e-2 moderate*" in words_of(capsys.readouterr().out)


@pytest.mark.medium
def test_the_page_rates_a_tiny_cluster_by_its_local_epsilon():
    config = load("breast-cancer", ["data.peers=12", "clusters.size=4"])
    result = run(config, engine="population", seed=0, warn=False).result
    _seeded, rated, second = privacy_answer.statements(result)
    assert second.claim.endswith("against the learner alone, if it follows the protocol")
    assert rated.claim.endswith("moderate, whatever all others do")


def test_the_page_of_private_updates_rates_the_models_at_least_as_well_as_the_reports():
    saved = statement.result_in(str(Path(__file__).parents[1] / "compatibility" / "stored-0.10.0" / "updates"))
    central = replace(saved.central, epsilon=4.0, epsilon_changed_row=8.0)
    result = replace(saved, central=central, local=replace(saved.local, epsilon=2.0))
    *_, models, reports = updates_summary.statements(result)
    assert "moderate against anyone" in models.claim
    assert "moderate against" in reports.claim
