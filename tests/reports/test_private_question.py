"""The result of a real round names its private question."""

import io

import pytest
from support.results.example_runs import changed, kept
from support.rounds.deployed_rounds import DeployedRound

from p2p_labeldp.reports.html import page
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results import result

pytestmark = pytest.mark.slow


def test_a_learner_saves_the_name_of_its_label(tmp_path):
    played = DeployedRound()
    played.play()
    saved = played.save(tmp_path / "out")
    assert result.from_json((saved / "result.json").read_bytes()).question == "y"


def test_the_terminal_and_the_page_show_the_question_as_text():
    done = changed(question="<b>[red]Cheated?\x1b[2J")
    screen = io.StringIO()
    layout.show(result_table.sections(done, title="round", verbose=True), screen)
    assert "The private question was '<b>[red]Cheated?\\x1b[2J'." in screen.getvalue()
    assert "&lt;b&gt;[red]Cheated?" in page.render([kept(done)], [""])
