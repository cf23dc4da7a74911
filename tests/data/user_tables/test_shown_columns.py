"""``look`` shows exactly the columns and classes that its suggested command publishes."""

import json
import shlex

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.cli import main

ROWS = 120
SYMPTOMS = np.array(["cough", "fever", "rash", "pain", "nausea"])


def ticks(random, is_ill=None):
    """Returns check boxes with many combinations. With ``is_ill``, the first box is ticked by exactly the ill."""
    ticked = random.random((ROWS, len(SYMPTOMS))) < 0.5
    ticked[:, 0] = ticked[:, 0] if is_ill is None else is_ill
    return [";".join(SYMPTOMS[row]) for row in ticked]


def possible_columns(random, is_ill, has_label):
    """Returns columns that raise a question, or that are read differently after the answer about another one."""
    number = np.arange(ROWS)

    def among(others, text, share):
        return np.where(random.random(ROWS) < share, text, np.asarray(others).astype(str))

    return {
        "often empty": among(random.normal(size=ROWS).round(2), "", 0.6),
        "empty without a label": np.where(has_label, among(random.integers(0, 50, ROWS), "", 0.2), ""),
        "kit": np.where(has_label, 1000 + np.cumsum(has_label), 1001),  # an identifier among the rows with a label
        "ward": np.where(has_label, random.choice(list("ABCDEF"), ROWS), [f"clinic {row}" for row in number]),
        "site": np.where(has_label, "north", "south"),
        "weight": among(random.integers(50, 110, ROWS), "999", 0.1),
        "days": among(random.integers(0, 30, ROWS), "999", 0.5),
        "visits": among(random.integers(0, 40, ROWS), "refused", 0.1),
        "doors": random.choice(["2", "3", "4", "5more"], ROWS),
        "dose": [f"{row % 30} {'mg' if row % 4 else 'ml'}" for row in number],
        "treated": np.where(is_ill, "yes", "no"),
        "phone": random.integers(5_550_000, 5_559_999, ROWS),
        "symptoms": ticks(random),
        "complaints": ticks(random, is_ill),
    }


def generated_table(seed):
    random = np.random.default_rng(seed)
    is_ill = random.random(ROWS) < 0.5
    has_label = random.random(ROWS) >= random.choice([0, 0.15, 0.15, 0.4])
    labels = np.where(has_label, np.where(is_ill, "ill", "well"), "").astype(object)
    labels[0] = random.choice([labels[0], labels[0], "gout", "il"])
    columns = possible_columns(random, is_ill, has_label)
    chosen = {name: cells for name, cells in columns.items() if random.random() < 0.4}
    return pd.DataFrame({"bmi": random.normal(26, 4, ROWS).round(2), **chosen, "state": labels})


def shown_and_published(table, directory, capsys):
    table.to_csv(directory / "t.csv", index=False)
    assert main(["look", "t.csv", "--label", "state", "--leave-out", "rows without a label", "--json"]) == 0
    look = json.loads(capsys.readouterr().out)
    assert main(shlex.split(look["command"])[1:]) == 0
    assert "has no effect" not in capsys.readouterr().err
    return look["columns"], json.loads((directory / "t-result/columns.json").read_text())


@pytest.mark.medium
@pytest.mark.parametrize("seed", range(30))
def test_the_command_publishes_what_look_has_shown(tmp_path, monkeypatch, capsys, seed):
    monkeypatch.chdir(tmp_path)
    (*shown, label), saved = shown_and_published(generated_table(seed), tmp_path, capsys)
    used = {column["name"]: column for column in shown if column["kind"] != "left out"}
    assert (list(used), label["categories"]) == ([column["name"] for column in saved["columns"]], saved["classes"])
    for published in saved["columns"]:
        column = used[published["name"]]
        assert (column["kind"] == "number") == (published["kind"] == "number")
        assert [column["minimum"], column["maximum"]] == published.get("range", [None, None])


@pytest.mark.medium
def test_the_command_keeps_check_boxes_unless_they_reveal_the_label(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    random = np.random.default_rng(0)
    is_ill = random.random(ROWS) < 0.5
    boxes = {"symptoms": ticks(random), "complaints": ticks(random, is_ill)}
    table = pd.DataFrame({"bmi": random.normal(26, 4, ROWS).round(2), **boxes, "state": is_ill})
    _, saved = shown_and_published(table, tmp_path, capsys)
    assert [column["name"] for column in saved["columns"]] == ["bmi", "symptoms"]
