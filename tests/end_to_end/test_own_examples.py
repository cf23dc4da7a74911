"""People fill in the example that the learner prints, and take part with the command that it prints."""

import asyncio
import csv
import json
import shlex
from contextlib import contextmanager
from pathlib import Path

import pandas as pd
import pytest
from support.commands.forked import Command
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.network import visits
from p2p_labeldp.results import saved_model

pytestmark = [pytest.mark.slow, pytest.mark.processes]
PEOPLE = [
    {"age": 63, "sex": "male", "pain": "typical", "pressure": None},
    {"age": 41, "sex": "female", "pain": "none", "pressure": "130 mmHg"},
    {"age": 104, "sex": "female", "pain": "other", "pressure": "140 mmHg"},
]
TABLE = "age,sex,pain,pressure\n" + "".join(
    f"{40 + i * i % 29},{('male', 'female')[i % 2]},{('typical', 'none', 'other')[i % 3]},"
    + (f"{120 + i * i % 23} mmHg\n" if i % 5 else "\n")
    for i in range(30)
)


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(visits, "FIRST_ANSWER_SECONDS", 300.0)  # the computer can be busy
    monkeypatch.setattr(visits, "MAX_VISIT_SECONDS", 300.0)
    for name in ("http_proxy", "HTTP_PROXY"):
        monkeypatch.delenv(name, raising=False)
    Path("features.csv").write_text(TABLE)
    for name in ("learner", 0, 1, 2):
        assert main(["keygen", f"{name}.key"]) == 0


@contextmanager
def learner(*settings):
    """Runs the command, and gives the example and the arguments of the command that it prints for the owners."""
    table = ["features.csv", "--label", "ill", "--classes", "no,yes", "--key", "learner.key", "--out", "results"]
    listening = "--listen", f"127.0.0.1:{free_ports(1)[0]}"
    with Command("learner", *table, *listening, *settings, logs=Path("logs").absolute()) as serving:
        up_to_the_command = serving.says(r"(?sm)\A.*?^ +[^\n]* peer my.json.*?\n")[0]
        said = [line.strip() for line in up_to_the_command.splitlines()]
        assert "'pain' is one of 'none', 'other', 'typical', or null if unknown or none of these." in said
        yield (
            next(line for line in said if line.startswith("{")),
            shlex.split(said[-1][said[-1].index("peer my.json") :]),
        )
        out = serving.output()
        assert serving.process.exitcode == 0, serving.said()
        assert "knew their whole cluster" not in out


def visit(command, number, features, *more):
    Path("my.json").write_text(json.dumps({"features": features, "label": "yes"}))
    return main(
        [f"{number}.key" if word == "my.key" else word for word in (*command, "--once", "--max-epsilon=1", *more)]
    )


def test_three_people_correct_their_mistakes_and_report_the_features_of_predict(capsys):
    settings = ["--set=exchange.quorum=3", "--set=exchange.mail=3600", "--set=clusters.minimum_size=3"]
    with learner(*settings) as (example, command):
        for features, words in [
            (json.loads(example)["features"], "FILL IN still stands for 'age'"),
            (PEOPLE[0] | {"age": 1963}, "'age' is 1963, but must be"),
            (PEOPLE[0] | {"weight": 80}, "no feature 'weight'"),
            (PEOPLE[2], "--keep age"),
        ]:
            assert visit(command, 0, features) == 2
            assert words in capsys.readouterr().err.splitlines()[-1]
        assert visit(command, 0, [63, 1, 3, 145]) == 5
        assert "does not fit this peer: 7 features instead of 4. Label free" in capsys.readouterr().err
        assert visit(command, 2, PEOPLE[2], "--keep", "age") == 6
        assert visit(command, 0, PEOPLE[0]) == 6
        assert visit(command, 0, PEOPLE[0] | {"age": 44}) == 6
        assert "keeps the features with which it joined" in capsys.readouterr().err
        waiting = [0, 1, 2]
        while waiting:
            statuses = [visit(command, i, dict(reversed(PEOPLE[i].items()))) for i in waiting]
            assert set(statuses) <= {0, 6, 7}
            waiting = [i for i, status in zip(waiting, statuses, strict=True) if status]
    pd.DataFrame(PEOPLE).to_csv("new.csv", index=False)
    reading = saved_model.load("results").reading
    with open("results/noisy.csv", newline="", encoding="utf-8") as file:
        reported = [[float(row[name]) for name in reading.features] for row in csv.DictReader(file)]
    assert sorted(reported) == sorted(reading.apply(user_tables.read("new.csv")).features.tolist())
    pd.DataFrame(PEOPLE).assign(ill="yes").to_csv("known.csv", index=False)
    for file, words in ("new.csv", "no label column 'ill'"), ("known.csv", "compared with the column 'ill'"):
        assert main(["predict", "results", file]) == 0
        assert words in capsys.readouterr().err


async def test_in_private_updates_a_value_that_does_not_fit_is_told_only_to_its_owner():
    rows = [PEOPLE[0], pd.DataFrame(PEOPLE).iloc[1], PEOPLE[2] | {"pain": "rare"}]
    with learner("--set=updates.rounds=1", "--set=data.peers=3") as (_, command):
        assert "--updates" in command
        common = {"classes": ["no", "yes"], "learner": command[-1], "updates": True, "max_local_epsilon": 18}
        with pytest.raises(ConfigurationError, match="lacks the feature 'sex'"):
            await take_part({"age": 63}, "no", key="0.key", **common)
        events = [[], [], []]
        with pytest.warns(UserWarning, match="does not fit") as caught:
            ends = await asyncio.gather(
                *(
                    take_part(row, "no", key=f"{i}.key", on_event=events[i].append, **common)
                    for i, row in enumerate(rows)
                )
            )
    assert [one.outcome for one in ends] == ["reported"] * 3
    assert [str(one.message).split()[0] for one in caught if "does not fit" in str(one.message)] == ["'age'", "'pain'"]
    assert {type(event) for event in events[2]} == {type(event) for event in events[0]}


@pytest.mark.parametrize("updates", [[], ["--set=updates.rounds=1", "--set=data.peers=3"]])
def test_a_learner_refuses_a_table_that_has_the_named_label(updates, capsys):
    assert main(["learner", "features.csv", "--classes", "no,yes", "--label", "Sex", *updates]) == 2
    assert "--label: the table has the column 'sex'" in capsys.readouterr().err
