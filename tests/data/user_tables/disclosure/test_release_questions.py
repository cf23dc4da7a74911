"""Every way to release from a table stops at the same questions, and takes the same answers."""

import asyncio
import json
import pickle
import shlex
import signal
from contextlib import suppress
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.inputs.table_formats import revealed
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, load, open_round, run, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import PrivacyError
from p2p_labeldp.runtime.sockets.host import Host

pytestmark = pytest.mark.medium

RANDOM = np.random.default_rng(0)
ROWS = 120
TIDY = pd.DataFrame({"age": RANDOM.integers(20, 80, ROWS), "crp": RANDOM.gamma(2, 3, ROWS).round(3)})
TIDY["ill"] = np.where(RANDOM.random(ROWS) < TIDY["age"] / 100, "yes", "no")
IS_ILL = TIDY["ill"] == "yes"
LEAKS = {
    "code": TIDY.assign(code=np.where(IS_ILL, "E11", "Z00")),
    "dose": TIDY.assign(dose=IS_ILL * RANDOM.choice([10, 20, 40], ROWS)),
    "phone": TIDY.assign(phone=RANDOM.integers(10**9, 10**10, ROWS)),
    "entry": TIDY.assign(entry=RANDOM.permutation(ROWS + 9)[:ROWS]),
    "several rows": TIDY.assign(patient_id=[f"P{row // 4}" for row in range(ROWS)]),
}
TABLE = ["t.csv", "--label=ill"]
RUN = ["run", *TABLE, "--engine=population"]
CONFIGURED = ["t.toml", "--key=k"]
STOPPED = 143
KEPT = "Kept columns can give labels or people away"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("t.toml").write_text("[data]\ncsv = 't.csv'\nlabel = 'ill'\n")
    main(["keygen", "k"])


def save(frame):
    frame.to_csv("t.csv", index=False)


@pytest.fixture
def told(capsys, monkeypatch):
    """Returns the status and the screen of a command. A learner is interrupted as soon as its round is open."""
    start = Host.start
    monkeypatch.setattr(Host, "start", lambda *a, **k: (start(*a, **k), signal.raise_signal(signal.SIGTERM)))

    def command(*words):
        capsys.readouterr()
        listen = [f"--listen=127.0.0.1:{free_ports(1)[0]}"] if words[0] == "learner" else []
        return main([*words, *listen]), " ".join(" ".join(capsys.readouterr()).split())

    return command


@pytest.mark.parametrize("leak", LEAKS)
@pytest.mark.parametrize(
    "command",
    [
        RUN,
        [*RUN, "--quiet", "--json"],
        ["run", "t.toml"],
        ["deploy", "compose", *TABLE],
        ["deploy", "k8s", *TABLE, "--image=example/image:1"],
        ["examples", *TABLE],
        ["learner", *CONFIGURED],
        ["manifest", "create", *CONFIGURED],
    ],
    ids=" ".join,
)
def test_every_command_stops_before_it_writes(told, command, leak):
    save(LEAKS[leak])
    status, screen = told(*command, "--out=out")
    assert (status, f"--keep {shlex.quote(leak)}" in screen) == (2, True)
    assert not list(Path().glob("out*"))


@pytest.mark.parametrize("leak", LEAKS)
@pytest.mark.filterwarnings("ignore")
def test_every_function_stops(leak):
    frame = LEAKS[leak]
    save(frame)
    table = user_tables.load("t.csv", label="ill")
    for call in (
        lambda: simulate(frame, label="ill"),
        lambda: simulate(frame.drop(columns="ill"), frame["ill"]),
        lambda: simulate("t.csv", label="ill"),
        lambda: run(load("t.toml"), engine="population", seed=None, warn=False),
        lambda: run(load("iris"), table=table, engine="population", seed=None),
    ):
        with pytest.raises(PrivacyError, match=f"'{leak}") as caught:
            call()
        assert isinstance(caught.value, ConfigurationError)
        assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)


@pytest.mark.slow
@pytest.mark.parametrize("leak", LEAKS)
@pytest.mark.filterwarnings(
    "error::p2p_labeldp.errors.PrivacyWarning",
    "ignore:the model does not use|.*keep it only",
    "error:.*(no effect|is kept as)",
)
def test_keeping_is_the_answer_in_python(leak):
    save(LEAKS[leak])
    assert simulate(LEAKS[leak], label="ill", clusters=1, settings={"data.keep": [leak]}).result.peers
    config = load("t.toml", [f"data.keep=['{leak}']", "clusters.count=1"])
    assert run(
        config, table=user_tables.load("t.csv", label="ill"), engine="population", seed=None, warn=False
    ).result.peers


def test_the_columns_of_an_array_are_kept_by_their_places():
    X = np.c_[TIDY["crp"], IS_ILL]
    with pytest.raises(PrivacyError, match=r"settings=\{'data.keep': \['x1'\]\}"):
        simulate(X, IS_ILL)
    assert simulate(X, IS_ILL, clusters=1, settings={"data.keep": ["x1"]}).result.peers


@pytest.mark.slow
@pytest.mark.parametrize("command", [[*RUN, "--seed=0"], [*RUN, "--suggest"]], ids=" ".join)
def test_what_releases_nothing_only_names_the_column(told, command):
    save(LEAKS["code"])
    status, screen = told(*command)
    assert (status, "alone reveals almost every label" in screen) == (0, True)


@pytest.mark.slow
def test_compare_suggests_no_run_that_would_stop(told):
    save(LEAKS["code"])
    status, screen = told("compare", *TABLE, "--trials=2")
    assert status == 0
    assert screen.partition("A private run would stop")[2].count("--leave-out code")
    assert "p2p-labeldp run" not in screen


@pytest.mark.slow
def test_the_repeat_of_a_trial_is_asked_if_it_is_private(told):
    save(LEAKS["code"])
    assert told(*RUN, "--seed=0", "--out=trial")[0] == 0
    assert told("run", "trial")[0] == 0
    assert told(*RUN, "--keep=code", "--out=private")[0] == 0
    assert told("run", "private")[0] == 0
    save(LEAKS["code"].assign(crp=LEAKS["dose"]["dose"]))
    assert told("run", "private")[0] == 2


@pytest.mark.slow
def test_the_command_of_look_runs_without_a_further_question(told, capsys):
    boxes = {f"cause___{number}": IS_ILL & (TIDY["age"] % 2 == number) for number in (0, 1)}
    save(TIDY.assign(**{name: LEAKS[name][name] for name in ("code", "dose", "phone", "entry")}, **boxes))
    assert main(["look", *TABLE, "--json"]) == 0
    command = json.loads(capsys.readouterr().out.splitlines()[-1])["command"]
    assert told(*shlex.split(command)[1:])[0] == 0
    assert list(pd.read_csv("t-result/noisy.csv")) == ["age", "crp", "cluster", "label"]


def test_leaving_out_the_code_of_a_person_removes_no_row(told):
    frame = LEAKS["several rows"]
    save(frame)
    assert told(*RUN, "--leave-out=patient_id")[0] == 2
    with pytest.raises(PrivacyError, match="'patient_id' repeats"):
        simulate(frame, label="ill", settings={"data.leave_out": ["patient_id"]})
    screen = told("look", *TABLE)[1]
    assert "keep one row for each person" in screen
    assert "p2p-labeldp run" not in screen


def test_accepting_several_rows_does_not_publish_the_code():
    save(LEAKS["several rows"])
    table = user_tables.load("t.csv", label="ill", choices=Choices(keep=("several rows",)))
    release_questions.check_table(table, seed=None)
    assert table.names == ("age", "crp")


@pytest.mark.parametrize("has_value", [IS_ILL, TIDY["crp"] > 5], ids=["revealing", "harmless"])
def test_the_advice_to_keep_a_column_with_gaps_says_if_they_reveal_labels(told, has_value):
    frame = TIDY.assign(cause=np.where(has_value, RANDOM.choice(["fall", "stroke"], ROWS), ""))
    save(frame)
    with pytest.raises(ConfigurationError) as caught:
        simulate(frame, label="ill")
    for said in (told("look", *TABLE)[1], told(*RUN)[1], str(caught.value)):
        assert ("'cause' alone reveals" in said) == (has_value is IS_ILL)
    assert "--leave-out cause --epsilon" in told("look", *TABLE)[1]


@pytest.mark.parametrize("pattern", ["*", "co*"])
def test_a_pattern_answers_no_question(told, pattern):
    save(LEAKS["code"])
    assert told(*RUN, f"--keep={pattern}")[0] == 2


@pytest.mark.slow
def test_the_files_name_a_kept_column_but_not_what_it_reveals(told):
    notes = []
    for out, frame in (("revealing", LEAKS["code"]), ("harmless", TIDY.assign(code=["E11", "Z00"] * (ROWS // 2)))):
        save(frame)
        status, screen = told(*RUN, "--keep=code", f"--out={out}")
        assert (status, KEPT in screen, "alone reveals" in screen) == (0, True, out == "revealing")
        assert told("report", out)[0] == 0
        page = Path(out, "report.html").read_text(encoding="utf-8")
        assert page.index(KEPT) < page.index("The protection is")
        assert not any(b"alone reveals" in file.read_bytes() for file in Path(out).iterdir())
        notes.append(json.loads(Path(out, "result.json").read_text(encoding="utf-8"))["notes"])
    assert notes[0] == notes[1]


@pytest.mark.slow
def test_a_deployment_passes_the_kept_columns_to_its_learner(told):
    save(LEAKS["code"])
    assert told("deploy", "compose", *TABLE, "--keep=code", "--out=out")[0] == 0
    [file] = Path("out").glob("*.public.json")
    [note] = json.loads(file.read_text(encoding="utf-8"))["notes"]
    assert note.startswith("'code' is kept")


def test_alternating_classes_do_not_hide_a_column_in_a_large_table():
    labels = np.arange(100_000) % 2
    assert revealed(labels[:, None].astype(float), ["copy"], labels)


PUBLIC = {"ill": TIDY, "phone": LEAKS["phone"].drop(columns="ill")}


@pytest.mark.parametrize("column", PUBLIC)
def test_the_table_of_a_learner_gets_the_questions(told, column):
    save(PUBLIC[column])
    learner = ["learner", "t.csv", "--classes=no,yes", "--key=k", "--out=out"]
    assert told(*learner)[0] == 2
    assert told(*learner, f"--keep={column}")[0] == STOPPED


@pytest.mark.parametrize("source", [["t.csv", "--classes=no,yes", "--key=k"], CONFIGURED], ids=" ".join)
def test_a_round_that_has_begun_is_not_asked(told, monkeypatch, source):
    save(LEAKS["phone"])
    with monkeypatch.context() as earlier_version:
        earlier_version.setattr(release_questions, "refuse", lambda *_, **__: None)
        assert told("learner", *source, "--out=out")[0] == STOPPED
    status, screen = told("learner", *source, "--out=out")
    assert (status, "'phone' may" in screen) == (STOPPED, True)


@pytest.mark.parametrize("column", PUBLIC)
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_open_round_asks_only_before_a_new_round(column):
    async def interrupted(**settings):
        arguments = {"classes": ["no", "yes"], "epsilon": 1.0, "key": "k", "listen": "127.0.0.1:0"}
        with suppress(TimeoutError):
            async with open_round(PUBLIC[column], settings=settings, **arguments) as opened:
                await asyncio.wait_for(opened.result(), 0.05)

    with pytest.raises(PrivacyError, match=repr(column)):
        asyncio.run(interrupted())
    asyncio.run(interrupted(**{"data.keep": [column]}))
    with pytest.warns(UserWarning, match=repr(column)):
        asyncio.run(interrupted())


def test_several_questions_are_called_questions_and_belong_to_the_table(told):
    save(LEAKS["code"].assign(ill=TIDY["ill"].mask(TIDY.index == 7, "kuru"), phone=LEAKS["phone"]["phone"]))
    status, screen = told(*RUN)
    assert (status, "note:" in screen) == (2, False)
    assert "question: 'phone' may identify" in screen
    assert "p2p-labeldp: TABLE: 3 questions above are open" in screen


@pytest.mark.parametrize("values", [np.where(IS_ILL, "E11", "Z00"), TIDY["crp"].mask(IS_ILL & (TIDY.index % 2 == 0))])
def test_a_question_names_the_column_and_not_its_feature(told, values):
    save(TIDY.assign(x=values))
    assert ": 'x' alone reveals" in told(*RUN)[1]


@pytest.mark.parametrize(
    ("name", "low"),
    [("DOB", 19_400_101), ("Geburtsdatum", 19_400_101), ("mobile", 10**10), ("gps_lat", 50.125), ("zip", 3000)],
)
def test_a_run_and_a_learner_ask_about_the_same_personal_numbers(told, name, low):
    frame = TIDY.assign(**{name: low + np.arange(ROWS) % 7 * 3})
    save(frame)
    assert f"--leave-out {name}," in told(*RUN)[1]
    save(frame.drop(columns="ill"))
    status, screen = told("learner", "t.csv", "--classes=no,yes", "--key=k", "--out=out")
    assert (status, f"--leave-out {name}," in screen) == (2, True)


@pytest.mark.parametrize("is_revealing", [True, False])
def test_the_advice_to_keep_a_column_of_many_values_says_if_it_reveals_labels(told, is_revealing):
    frame = pd.concat([TIDY[["ill"]]] * 4, ignore_index=True).assign(crp=np.random.default_rng(1).gamma(2, 3, 4 * ROWS))
    letters = np.where((frame["ill"] == "yes") if is_revealing else frame.index % 2, "C", "Z")
    save(frame.assign(icd=[f"{letter}{10 + row // 2 % 13}" for row, letter in enumerate(letters)]))
    for said in (told("look", *TABLE)[1], told(*RUN, "--out=out")[1]):
        assert ("'icd' alone reveals almost every label; keep it only" in said) == is_revealing
    assert not any(b"keep it only" in file.read_bytes() for file in Path("out").iterdir())


def test_a_code_that_would_be_a_feature_is_asked_about_once_several_rows_are_accepted(told):
    save(TIDY.assign(subject=[f"P{row // 12}" for row in TIDY.index]))
    status, screen = told(*RUN, "--keep=several rows")
    assert (status, "'subject' may identify a person" in screen) == (2, True)
    assert told(*RUN, "--keep=several rows", "--leave-out=subject")[0] == 0
