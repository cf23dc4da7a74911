"""A pipe, a warning and an exception get no label, no line and no count. A terminal and ``look`` get them."""

import contextlib
import io
import itertools
import re
import shlex
import tempfile
import traceback
import warnings

import numpy as np
import pandas as pd
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.commands.screens import Screen

from p2p_labeldp import LabelDPClassifier, LabelDPError, release_labels, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data.user_tables import Finding, UnsettledTable
from p2p_labeldp.data.user_tables.findings import DISCLOSURE, shown

pytestmark = pytest.mark.usefixtures("own_directory", "without_figure_files")

ROWS = 120
CLASSES = ["negative", "positive"]
UNIQUE = ["zebra", "postive", "POSITIVE", "pos", "Null"]  # rare, mistyped, in capitals, shortened, and no label
OPTIONS = ["", "--classes negative,positive", "--classes negative,positive,(other)"]
TABLE = "--csv t.csv --label ill"
RUN = f"run {TABLE} --engine population --clusters 1"


def patients(changes=()):
    random = np.random.default_rng(0)
    table = pd.DataFrame({"age": random.integers(20, 90, ROWS), "bmi": random.normal(26, 4, ROWS).round(1)})
    table["ill"] = random.choice(CLASSES, ROWS)
    for row, label in dict(changes).items():
        table.loc[row, "ill"] = label
    return table


def piped(table, line):
    """Returns all that a command writes to stdout and stderr."""
    table.to_csv("t.csv", index=False)
    with io.StringIO() as pipe, contextlib.redirect_stdout(pipe), contextlib.redirect_stderr(pipe):
        main(shlex.split(line))
        return pipe.getvalue()


def logged(call):
    """Returns the warnings of a call, and its result or the whole chain of its errors."""
    with warnings.catch_warnings(record=True, action="always") as caught:
        try:
            outcome = repr(call())
        except LabelDPError as error:
            outcome = "".join(traceback.format_exception(error, limit=0))
    return "\n".join([outcome, *(str(warning.message) for warning in caught)])


def assert_hides(text, log):
    assert not re.search(rf"\b{text}\b|\b(line|row|index) \d", log)


@pytest.mark.medium
@given(st.integers(0, ROWS - 1), st.sampled_from(UNIQUE), st.sampled_from(OPTIONS), st.sampled_from(["", "--json"]))
@settings(max_examples=12)
def test_a_unique_label_and_its_line_reach_no_pipe(row, text, classes, form):
    with tempfile.TemporaryDirectory(dir=".") as out:
        log = piped(patients({row: text}), f"{RUN} --verbose {classes} {form} --out {out} --set data.test_share=0")
    assert re.search("'ill'|label: ill", log)
    assert_hides(text, log)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        f"run {TABLE} --suggest --json",
        f"compare {TABLE} --verbose",
        f"sweep {TABLE} --vary epsilon=1,2 --engine population --out out",
        f"measure {TABLE} --sizes 20 --trials 100 --out out",
        f"deploy compose {TABLE} --out out",
        f"examples {TABLE} --out out",
        "manifest create t.toml --key learner.key --out out.json",
    ],
)
@pytest.mark.parametrize("text", UNIQUE[:2])
def test_no_other_command_shows_them(tmp_path, line, text):
    (tmp_path / "t.toml").write_text('[data]\ncsv = "t.csv"\nlabel = "ill"\n')
    log = piped(patients({56: text}), line)
    assert "'ill'" in log
    assert_hides(text, log)


@pytest.mark.medium
@pytest.mark.parametrize(("text", "classes"), list(itertools.product(UNIQUE, [None, CLASSES])))
def test_no_warning_or_exception_has_them(text, classes):
    table = patients({56: text})
    X, y = table.drop(columns="ill"), table["ill"]
    assert_hides(text, logged(lambda: simulate(X, y, classes=classes, engine="population", clusters=1)))
    assert_hides(text, logged(lambda: release_labels(X, y, classes=classes)))
    assert_hides(text, logged(lambda: LabelDPClassifier(classes=classes).fit(X, y)))


def test_the_score_of_a_result_names_no_unknown_label():
    table = patients()
    result = simulate(table, label="ill", engine="population", clusters=1, seed=0)
    log = logged(lambda: result.score(table.drop(columns="ill"), patients({56: "zebra"})["ill"]))
    assert "not all labels are among" in log
    assert_hides("zebra", log)


def test_a_refusal_names_the_column_and_the_kind_and_points_to_look():
    assert piped(patients({56: "postive"}), RUN) == (
        "p2p-labeldp: --label: a label in 'ill' looks like a typing error; correct it, or name the classes with"
        " --classes; `look` shows the details\n"
    )


def test_a_refusal_does_not_count_the_odd_labels():
    assert piped(patients({56: "postive"}), RUN) == piped(patients({3: "negatve", 9: "positve", 10: "positve"}), RUN)


def test_a_run_does_not_say_whether_anybody_counts_as_other():
    line = f"run {TABLE} --suggest --verbose {OPTIONS[2]}"
    assert piped(patients({56: "zebra"}), line) == piped(patients(), line)


def test_several_questions_offer_only_the_answers_without_a_label():
    table = patients({56: "postive"}).astype({"bmi": object})
    table.loc[70, "bmi"] = "refused"
    log = piped(table, RUN)
    assert log.endswith("suggested answers: --read bmi:refused=; `look` shows the details\n")
    assert_hides("postive", log)


def test_a_terminal_and_look_and_the_findings_of_an_error_have_the_details(monkeypatch):
    table, details = patients({56: "postive"}), "label 'postive' occurs once, in "
    assert f"{details}line 58" in piped(table, "look t.csv --label ill")
    with pytest.raises(LabelDPError) as caught:
        simulate(table, label="ill")
    assert [finding.text.startswith(f"{details}index 56") for finding in caught.value.findings] == [True]
    screen = Screen(monkeypatch, columns=200)
    main(shlex.split(RUN))
    assert f"{details}line 58" in screen.getvalue()
    assert_hides("postive", logged(lambda: simulate(table, label="ill")))  # a program can log it from a terminal too


@pytest.mark.parametrize("kind", ["new kind", DISCLOSURE])
def test_a_finding_without_a_sentence_for_logs_gives_only_its_column(kind):
    secret = {"text": "'zebra' in line 7", "column": "ill", "kind": kind, "reads_labels": True}
    error = UnsettledTable([Finding(**secret, answer=("--read", "ill:zebra="), open=True)])
    assert "'ill'" in str(error)
    assert_hides("zebra", f"{error} {error.answers} {shown([Finding(**secret)])}")
