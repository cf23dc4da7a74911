"""An interrupted round goes on only with its own question, whoever starts its learner, and each difference is named."""

import asyncio
import json
from contextlib import closing, suppress
from pathlib import Path

import msgspec
import pandas as pd
import pytest
from support.commands.ended_learner import NO_REPORT, end_at_once
from support.commands.printed_output import replacing
from support.network.free_ports import free_ports
from support.rounds.stored_rounds import INTERRUPTED, run_interrupted_learner

from p2p_labeldp import ConfigurationError, open_round
from p2p_labeldp.cli import main
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, NumberColumn
from p2p_labeldp.experiment import configured_data
from p2p_labeldp.network import stored_question
from p2p_labeldp.network.store import Store
from p2p_labeldp.network.stored_question import RoundQuestion

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

AGE, SEX = NumberColumn(name="age", unit=""), CategoryColumn(name="sex", categories=("f", "m"))
SMOKES = RoundQuestion(label="smokes", classes=("no", "yes"), name=None, columns=(AGE, SEX))
FRAME = pd.DataFrame({"age": [20 + i * 7 % 23 for i in range(40)], "sex": ["f", "m"] * 20})
COMMAND = ["features.csv", "--classes=no,yes", "--label=smokes", "--out=out"]
KINDS = {
    "labels": [],
    "masked counts": ["--set=mechanism.kind=masked_counts"],
    "updates": ["--set=updates.rounds=1", "--set=data.peers=3"],
}


@pytest.fixture(autouse=True)
def _folder(own_directory):
    FRAME.to_csv("features.csv", index=False)


@pytest.fixture
def store():
    with closing(Store(Path("state"), peer_id="ab")) as opened:
        yield opened


@pytest.fixture
def learner(capsys):
    """Runs the command until its round is open, and returns its status and messages."""
    main(["keygen", "k"])

    def run(arguments):
        with configured_data.forgetting_tables():
            return run_interrupted_learner(" ".join(arguments), key="k"), " ".join(capsys.readouterr().err.split())

    return run


@pytest.mark.parametrize(
    ("change", "named"),
    [
        ({"label": "drinks"}, "--label is drinks, but was signed as smokes"),
        ({"label": "label"}, "--label is not set, but was signed as smokes"),
        ({"classes": ("yes", "no")}, "data.classes is yes,no, but was signed as no,yes"),
        ({"name": "exam"}, "exchange.question is exam, but was signed as not set"),
        ({"columns": (AGE,)}, "the column 'sex' is not used, but was signed as used"),
        ({"columns": (SEX, AGE)}, "the order of the columns is 'sex', 'age', but was signed as 'age', 'sex'"),
        (
            {"columns": (NumberColumn(name="age", unit="days"), SEX)},
            "the column 'age' is a number in 'days', but was signed as a number",
        ),
        (
            {"columns": (AGE, CategoryColumn(name="sex", categories=("d", "m")))},
            "the column 'sex' is one of 'd', 'm', but was signed as one of 'f', 'm'",
        ),
    ],
)
def test_each_difference_is_named_and_the_first_question_stays(store, change, named):
    other = msgspec.structs.replace(SMOKES, **change)
    stored_question.keep(store, SMOKES)
    stored_question.keep(store, other)
    with pytest.raises(ConfigurationError, match=f"parameters: {named}; go back"):
        stored_question.check(store, other)
    stored_question.check(store, SMOKES)


def test_thousands_of_other_columns_give_a_short_message(store):
    stored_question.keep(store, SMOKES)
    columns = (AGE, SEX, *(NumberColumn(name=f"x{number}") for number in range(5000)))
    with pytest.raises(ConfigurationError, match="the column 'x7', 4992 further columns; go back"):
        stored_question.check(store, msgspec.structs.replace(SMOKES, columns=columns))


def test_a_name_that_is_not_unicode_is_kept(store):
    question = msgspec.structs.replace(SMOKES, label="\udcff", columns=(NumberColumn(name="\udcfe"),))
    stored_question.keep(store, question)
    stored_question.check(store, question)
    assert stored_question.columns_in(store) == question.columns


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_the_command_refuses_each_other_question_and_then_goes_on(learner, kind):
    command = [*COMMAND, *KINDS[kind], "--set=exchange.question=exam"]
    assert learner(command)[0] == INTERRUPTED
    FRAME.rename(columns={"age": "weight"}).to_csv("renamed.csv", index=False)
    FRAME.replace("f", "d").to_csv("recoded.csv", index=False)
    for named, other in {
        "--label is drinks": replacing(command, ["--label=drinks", "--out=drinking"]),
        "exchange.question is not set": command[:-1],
        "the column 'weight' is used": ["renamed.csv", *command[1:]],
        "the column 'sex' is one of 'd', 'm'": ["recoded.csv", *command[1:]],
    }.items():
        status, said = learner(other)
        assert (status, named in said, "the learner is" in said) == (2, True, False), said
    assert "it resumes" in learner(command)[1]


@pytest.mark.medium
def test_the_file_of_a_deployment_cannot_change_the_question(learner):
    FRAME.assign(smokes=["no", "no", "yes", "yes"] * 10).to_csv("table.csv", index=False)
    assert main(["deploy", "compose", "table.csv", "--label=smokes", "--shards=1", "--out=deployed"]) == 0
    [file] = Path("deployed").rglob("*.public.json")
    assert learner([str(file)])[0] == INTERRUPTED
    public = json.loads(file.read_text())
    public["reading"]["label"] = "drinks"
    Path("other.public.json").write_text(json.dumps(public))
    assert "--label is drinks, but was signed as smokes" in learner(["other.public.json"])[1]


@pytest.mark.medium
def test_a_chosen_key_keeps_its_question_until_after_the_result(own_state, monkeypatch, capsys):
    monkeypatch.setattr("p2p_labeldp.cli.finished_learner.LISTENING_SECONDS", 0.0)
    command = ["learner", *COMMAND, f"--listen=127.0.0.1:{free_ports(1)[0]}"]
    end_at_once(monkeypatch)
    with monkeypatch.context() as patch:  # the round is closed, but not saved
        patch.setattr("p2p_labeldp.experiment.real_round.deployed_result.trained", None)
        assert main(command) == 1
    assert main(replacing(command, ["--label=drinks"])) == 2
    assert "--label is drinks" in capsys.readouterr().err
    assert main(command) == NO_REPORT
    assert main(replacing(command, ["--label=drinks"])) == 2


@pytest.mark.medium
@pytest.mark.parametrize("table", [FRAME, FRAME[["age"]]], ids=["texts", "numbers"])
@pytest.mark.parametrize("kind", [{}, {"updates.rounds": 1}], ids=["labels", "updates"])
def test_open_round_refuses_another_question_and_then_goes_on(table, kind, recwarn):
    async def interrupted(features, settings):
        with suppress(InterruptedError):
            async with open_round(features, classes=[0, 1], peers=40, key="k", listen="127.0.0.1:0", settings=settings):
                raise InterruptedError

    asyncio.run(interrupted(table, kind))
    with pytest.raises(ConfigurationError, match="the column 'weight' is used"):
        asyncio.run(interrupted(table.rename(columns={"age": "weight"}), kind))
    with pytest.raises(ConfigurationError, match=r"exchange\.question is exam, but was signed as not set"):
        asyncio.run(interrupted(table, kind | {"exchange.question": "exam"}))
    asyncio.run(interrupted(table, kind))
    assert not any("keeps the columns" in str(warning.message) for warning in recwarn)
