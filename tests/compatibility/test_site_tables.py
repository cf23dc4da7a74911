"""A site that has entered a round finishes with its table as it was read then, even if this version reads it otherwise.

Graz is in a round with the ages 30, 50 and 70, each with the label 'yes'.
"""

from pathlib import Path

import pytest
from support.inputs.workbooks import Percent, hiding
from support.rounds.five_sites import new_invitation

from p2p_labeldp.cli import main
from p2p_labeldp.data.labels import Example
from p2p_labeldp.optional.sites import site_state
from p2p_labeldp.optional.sites.endings import Ending, Exit
from p2p_labeldp.optional.sites.messages import Opening

AGES = (30, 50, 70)


@pytest.fixture
def join(monkeypatch, site_surroundings, capsys):
    async def take_part(*_arguments, **_options):
        return Ending(Exit.REPORTED, "reported")

    def run(table):
        status = main(["join", "heart.invite", table, "--site", "Graz", "--state", "Graz", "--max-delta=0.2"])
        return status, capsys.readouterr().err

    monkeypatch.setattr("p2p_labeldp.optional.sites.site.take_part", take_part)
    examples = [Example(features=(float(age),), label=1) for age in AGES]
    invitation = new_invitation(max_rows=3)
    with site_state.opened(Path("Graz"), invitation, examples) as state:
        state.progress.change(opening=Opening(manifest=b"", rosters=(), reaches=()))
    return run


@pytest.mark.medium
def test_hidden_rows_stay_in_the_round(join):
    hiding(Path("t.xlsx"), [("age", "diagnosis"), *((age, "yes") for age in AGES)], rows=[2])
    status, screen = join("t.xlsx")
    assert (status, "as it was read then: with its hidden rows" in screen) == (0, True)


def test_moved_names_stay_moved_and_get_a_warning(join):
    Path("t.csv").write_text("age,weight,diagnosis,smoker\n" + "".join(f"61,{age},no,yes,\n" for age in AGES))
    status, screen = join("t.csv")
    assert (status, "each name has the values of the next column" in screen) == (0, True)


def test_moved_names_are_refused_if_the_labels_would_be_sent_as_a_feature(join):
    Path("t.csv").write_text("age,diagnosis,smoker\n" + "".join(f"61,{age},yes,\n" for age in AGES))
    assert join("t.csv")[0] == 2


@pytest.mark.medium
@pytest.mark.parametrize(
    "text",
    [
        "age,diagnosis\n30 d,yes\n50 y,yes\n70,yes\n",
        "age;diagnosis\n30.000;yes\n50.000;yes\n70.000;yes\n",
        "age,diagnosis,fitness\n30,yes,good\n50,yes,poor\n70,yes,good\n41,no,average\n",
    ],
    ids=["units", "decimal sign", "a person taken for totals"],
)
def test_a_table_that_is_now_read_otherwise_stays_in_the_round(join, text):
    Path("t.csv").write_text(text)
    assert join("t.csv")[0] == 0


def test_percent_cells_stay_fractions_in_the_round(join):
    hiding(Path("t.xlsx"), [("age", "diagnosis"), *((Percent(age), "yes") for age in AGES)])
    status, screen = join("t.xlsx")
    assert (status, "as it was read then" in screen) == (0, True)


def test_a_further_row_is_still_refused(join):
    Path("t.csv").write_text("age,diagnosis\n" + "".join(f"{age},yes\n" for age in (*AGES, 41)))
    assert join("t.csv")[0] == 2
