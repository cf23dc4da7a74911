"""A sentence has the right words for each reader, and no option reaches a reader who cannot give it."""

import ast
import copy
import dataclasses
import pickle
import re
from pathlib import Path

import msgspec
import numpy as np
import pandas as pd
import pytest
import yaml

import p2p_labeldp
from p2p_labeldp import ConfigurationError, experiment, load, simulate
from p2p_labeldp.cli.app import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables.columns import feature_columns
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.migrations import stored_sentences
from p2p_labeldp.protocol.peer.checks.limits import LIMITS
from p2p_labeldp.reports import losses, privacy_answer
from p2p_labeldp.results import verdict
from p2p_labeldp.user_io.remedies import Wording, for_python, plainly, remedy, with_options

PACKAGE = Path(p2p_labeldp.__file__).parent
ONLY_FOR_COMMANDS = (
    *(
        "cli/",
        "deployment/",
        "migrations/",
        "optional/sites/",
        "optional/fault_search/",
        "reports/",
        "results/statement/",
    ),
    *("data/user_tables/", "optional/updates/attack_summary.py", "optional/updates/table_comparison.py"),
    *("optional/updates/update_plan.py", "optional/updates/updates_summary.py", "optional/updates/updates_table.py"),
)
"""Code that no Python function reaches. ``data/user_tables`` puts its options together, so its notes are tested."""
UNMARKED = {
    # Advice for the commands `audit` and `deploy`.
    "config/scopes.py": ["--flip", "--shards"],
    # Only a command takes a saved seed, and the resolver knows whether a command has called it.
    "config/repeats.py": ["--seed", "--csv", "--seed"],
    "config/conflicts.py": ["--set", "--set"],
    "experiment/repeat_check.py": ["--csv", "--seed"],
    # Part of the whole command `data fetch`, for which Python has no function.
    "data/datasets/local_files.py": ["--data-dir"],
    # Advice that a result stores as the commands print it.
    "results/verdict.py": ["--mechanism", "--engine"],
    "optional/updates/advice.py": ["--public-table"],
    "optional/updates/table_split.py": ["--public-table"],
    # What a learner tells its operator about the commands of the peers.
    "experiment/real_round/tolerated_colluders.py": ["--colluders", "--max-colluder-epsilon"],
    "optional/updates/deployed_learner.py": ["--max-epsilon", "--max-local-epsilon", "--updates"],
    # The help of the options of limits, and the refusals of `join`.
    "protocol/peer/checks/limits.py": [limit.option for limit in LIMITS],
}


def test_the_parts_of_a_sentence_keep_their_words_when_they_are_joined_copied_and_sent():
    text = "'--x' is lost; " + with_options("use {} or {}", "--new-state", "--engine virtual") + remedy(" (--keep)")
    for same in (text, copy.deepcopy(text), pickle.loads(pickle.dumps(ConfigurationError(text))).wording):
        assert same == "'--x' is lost; use --new-state or --engine virtual (--keep)"
        assert for_python(same) == "'--x' is lost; use new_state or engine='virtual'"
        assert plainly(same) == "'--x' is lost; use --new-state or --engine virtual"


def test_an_error_keeps_its_words_and_code_under_another_field():
    with pytest.raises(ConfigurationError) as caught, renaming_field({"a": "b"}):
        raise ConfigurationError(Wording("--x", python="x"), field="a", code="cause")
    assert (str(caught.value), for_python(caught.value.wording), caught.value.code) == ("b: --x", "x", "cause")


def unmarked_options(source):
    """Returns the sentences that name an option outside of a ``Wording``. Quoted commands are right for everyone."""
    tree, marked = ast.parse(source), set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and ast.unparse(node.func) in ("Wording", "with_options", "remedy"):
            marked.update(ast.walk(node))
        elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            marked.add(node.value)
    texts = [one.value for one in ast.walk(tree) if isinstance(one, ast.Constant) and one not in marked]
    sentences = [re.sub("`.*?`", "", text) for text in texts if isinstance(text, str) and " " in text]
    return [option for text in sentences for option in re.findall(r"(?<![\w-])--[a-z][\w-]+", text)]


@pytest.mark.medium
def test_every_sentence_that_can_reach_python_marks_its_options():
    assert unmarked_options('raise ConfigurationError(f"{x} given; use --engine virtual")') == ["--engine"]
    files = {path.relative_to(PACKAGE).as_posix(): path for path in PACKAGE.rglob("*.py")}
    found = {
        name: options
        for name, path in files.items()
        if not name.startswith(ONLY_FOR_COMMANDS) and (options := unmarked_options(path.read_text(encoding="utf-8")))
    }
    assert {name: options for name, options in found.items() if set(options) - set(UNMARKED.get(name, ()))} == {}


def untidy_table(rows=400):
    rng = np.random.default_rng(0)
    return pd.DataFrame(
        {
            "id": np.arange(rows) + 1000,
            "a--b": np.where(np.arange(rows) % 50, rng.integers(20, 80, rows), 999),
            "crp": ["<5" if row % 40 == 0 else f"{rng.uniform(5, 90):.1f}" for row in range(rows)],
            "ward": ["nroth" if row == 7 else rng.choice(["north", "south"]) for row in range(rows)],
            "street": rng.choice(["a", "b", "c"], rows),
            "visit": rng.integers(44000, 44300, rows),
            "ill_before": rng.integers(0, 2, rows),
            "ill": rng.choice(["no", "yes"], rows),
        }
    )


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_notes_in_python_name_no_option_and_keep_the_names_of_columns():
    table = untidy_table()
    notes = "\n".join(simulate(X=table.drop(columns="ill"), y=table["ill"], seed=0).result.notes)
    assert re.findall(r"\S*--\S*", notes) == ["'a--b':", "'a--b'"]  # its code 999, which is also a far value
    assert "name them with classes=" in notes


@pytest.mark.slow
def test_programs_get_plain_texts_that_every_encoder_takes(tmp_path):
    file = tmp_path / "table.csv"
    untidy_table().to_csv(file, index=False)
    table, rows = user_tables.load(file, label="ill"), user_tables.read(file)
    features = feature_columns.features(rows, label="ill", choices=user_tables.Choices())
    config = load("iris", [f"data.csv='{file}'", "data.label=ill", "clusters.count=2"])
    lossy = simulate(data="iris", engine="virtual", seed=1, conditions={"leaving": 0.9}, tolerated_loss=0.0).result
    with pytest.raises(ConfigurationError) as caught:
        experiment.prepare(load("iris", ["conditions.message_loss=0.1"]), engine="population", seed=1)
    texts = {
        "notes": table.notes,
        "findings": [dataclasses.asdict(one) for one in table.findings],
        "features": features.notes,
        "warnings": [one.text for one in release_questions.of_table(table)],
        "prepared": experiment.prepare(config, engine="population", seed=1).notes,
        "message": caught.value.message,
        "advice": verdict.mechanisms_by_trust(),
        "losses": losses.of_bad_network(lossy),
        "proof": str(privacy_answer.OUTSIDE_PROOF),
    }
    assert all(texts.values())
    assert yaml.safe_load(yaml.safe_dump(texts)) == msgspec.json.decode(msgspec.json.encode(texts))
    assert msgspec.msgpack.decode(msgspec.msgpack.encode(table.findings), type=tuple[user_tables.Finding, ...])


def test_a_finding_keeps_the_other_words_only_of_the_texts_that_it_has():
    finding = user_tables.Finding(text="line 7" + remedy("; --keep"), saved="a line" + remedy("; --keep"))
    hidden = dataclasses.replace(finding, text=finding.saved)
    assert (plainly(finding.wording), plainly(hidden.wording)) == ("line 7", "a line")
    assert b"7" not in msgspec.json.encode(hidden)


def test_python_is_asked_every_question_about_a_table():
    table = untidy_table()[["crp", "visit", "ill"]].astype(str)
    table.loc[3, ["crp", "visit"]] = "haemolytic", "postponed"
    with pytest.raises(ConfigurationError, match=r"2 questions: .*'haemolytic'.*'postponed'") as caught:
        simulate(X=table.drop(columns="ill"), y=table["ill"], seed=0)
    assert "--" not in str(caught.value)


@pytest.mark.slow
def test_the_page_of_a_new_run_has_no_option_and_needs_no_pattern(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delattr(stored_sentences, "for_lay_readers")
    monkeypatch.delattr(stored_sentences, "method_code")
    untidy_table().to_csv("table.csv", index=False)
    assert main(["run", "table.csv", "--label", "ill", "--engine", "population", "--seed", "0", "--out", "run"]) == 0
    assert main(["report", "run", "--out", "page.html"]) == 0
    assert "(--keep id if it is not one)" in Path("run/result.json").read_text()
    page = Path("page.html").read_text(encoding="utf-8").partition("<main>")[2]
    assert re.findall(r"(?<!\w)--[a-z]+", page) == []
    assert "an identifier</li>" in page
    assert "the mechanism “masked counts” fits if" in page
