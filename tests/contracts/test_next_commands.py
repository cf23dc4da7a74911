"""Each command under "Next" is run as it is printed, and must have the data and the settings of the one before it.

A command that would start a round is stopped once that round is prepared.
"""

import contextlib
import io
import shlex
import shutil
from pathlib import Path

import pytest
from support.commands.printed_output import next_commands
from support.features import needs
from support.settings import workspace
from support.settings.entries import Call
from support.settings.stopped_calls import outcome_of

from p2p_labeldp import comparing, load
from p2p_labeldp.cli import app
from p2p_labeldp.comparing.output import verdict
from p2p_labeldp.config.origins import default_of

pytestmark = [
    pytest.mark.slow,
    needs("forked peers"),  # without forks, the program chooses other engines
    pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs"),
]

ODD = shlex.join(["it's a table.csv", "--label", 'is "ill" now'])
READ = f"{ODD} --leave-out 'net income' --classes yes,no --read age:30= --separator ';'"
FILES = {
    "my settings.toml": 'data = {name = "wine", peers = 100}\nclusters.count = 2\nlearner.model = "naive_bayes"',
    "table.toml": 'data = {csv = "people.csv", label = "ill", leave_out = ["income"]}\nclusters.count = 2',
    "flips.toml": (
        'data = {csv = "people.csv", label = "ill"}\nmechanism.flip_probability = 0.3\nclusters.minimum_size = 40'
    ),
    "leaving.toml": 'data.name = "breast-cancer"\nconditions.leaving = 0.1',
}
STOPPED = ("run", "measure", "deploy", "federate")


@pytest.fixture(scope="module", autouse=True)
def _in_workspace():
    with workspace.entered():
        odd = workspace.people().rename(columns={"ill": 'is "ill" now', "income": "net income"})
        odd.to_csv("it's a table.csv", sep=";", index=False)
        workspace.people(rows=300).assign(ill=[f"kind {row % 6}" for row in range(300)]).to_csv("six.csv", index=False)
        workspace.people(rows=20).to_csv("few.csv", index=False)
        workspace.people().to_csv("wide.csv", encoding="utf-16-le", index=False)
        for name in ("people.dat", "-people.csv"):
            shutil.copy("people.csv", name)
        for name, text in FILES.items():
            Path(name).write_text(text)
        workspace.complete("run iris --epsilon 2 --peers 90 --model naive_bayes --engine population --out 'a run'")
        workspace.complete(f"run {READ} --epsilon 2 --engine population --out of-table")
        yield


def answer_of(words):
    """Runs a command to its end, and returns what it prints on stdout."""
    answer, errors = io.StringIO(), io.StringIO()
    with contextlib.redirect_stdout(answer), contextlib.redirect_stderr(errors):
        status = app.main(words)
    assert status == 0, f"{shlex.join(words)}\n{errors.getvalue()}"
    return answer.getvalue()


def suggested_by(command):
    return next_commands(answer_of(shlex.split(command)).rpartition("\nNext")[2])


def prepared(words):
    """Returns what a command is about to do. It must not be refused, and none of its settings may be without effect."""
    outcome = outcome_of(Call(shlex.join(words)))
    # The clusters of a user's file cannot be left out of a measurement, which rightly warns of them.
    unused = [text for text in outcome.messages if "no effect" in text and "--sizes decides" not in text]
    assert (words, outcome.error, unused) == (words, None, [])
    return outcome


def check_followed(command, suggested, *, changing=()):
    """Runs the suggested commands. They must keep each setting, unless its key begins with one of ``changing``."""
    before = outcome_of(Call(command))
    given = {key: value for key, value in before.values.items() if value not in (None, default_of(key))}
    for words in suggested:
        if words[0] not in STOPPED:
            answer_of(words)
            continue
        after = prepared(words)
        own = (*changing, *OWN_KEYS.get(words[0], ()))
        lost = {key: value for key, value in given.items() if not key.startswith(own) and after.values[key] != value}
        assert (words, lost) == (words, {})
        for fact in before.facts.keys() & after.facts.keys() & {"pipeline", "features", "classes"}:
            assert (words, after.facts[fact]) == (words, before.facts[fact])


OWN_KEYS = {
    "measure": ("clusters.", "data.peers", "mechanism.target_epsilon", "exchange.", "topology.", "network.", "policy."),
    "deploy": ("conditions.", "network."),
}
"""What a suggested command chooses for itself, or cannot have."""


@pytest.mark.parametrize(
    "settings",
    [
        "iris --epsilon 2 --set learner.method=means --set data.test_share=0.3",
        "digits --flip 0.2 --cluster-size 50 --peers 200",
        "wine --adversary malicious --model naive_bayes --set mechanism.tolerated_loss=0.3",
        "breast-cancer --set conditions.leaving=0.1 --adversary malicious",
        "wine --set conditions.leaving=0.1",
        "iris --set data.name=wine --set clusters.minimum_size=30 --mechanism resampling",
        "iris --flip 0",
        "iris --peers 12 --cluster-size 6 --engine virtual --loss 0.1 --set topology.kind=ring",
        "iris --peers 20 --clusters 1 --engine virtual --set exchange.mail=60",
        "cluster-sizes",
        "cluster-sizes --set mechanism.flip_probability=none",
        "'my settings.toml'",
        "'a run'",
    ],
)
def test_after_a_run(settings):
    command = f"run {settings}" + " --engine population" * ("--engine" not in settings)
    suggested = suggested_by(command)
    assert suggested
    if suggested[0][:2] == ["measure", "cluster-sizes"]:  # the figure of the README, whatever has run
        del suggested[0]
    check_followed(command, suggested, changing=["conditions.message_loss", "mechanism.tolerated_loss"])
    assert ("tolerated_loss" in settings) == any("tolerated_loss" in word for word in suggested[-1])
    for words in suggested:
        if words[0] == "measure":  # a stopped call has seen only the first size
            answer_of([*words, "--trials", "100", "--steps", "0"])


def test_no_containers_are_suggested_in_place_of_peers_without_a_port():
    settings = "--set exchange.mail=60 --set conditions.without_port=0.5"
    suggested = suggested_by(f"run iris --peers 20 --clusters 1 --engine virtual {settings}")
    assert [words[0] for words in suggested] == ["measure"]


@pytest.mark.parametrize("leaving", [0, 0.1])
def test_a_run_says_that_the_suggested_deployment_lacks_its_faults(leaving):
    answer = answer_of(shlex.split(f"run iris --engine population --set conditions.leaving={leaving}"))
    assert ("without the simulated faults" in " ".join(answer.split())) == bool(leaving)


@pytest.mark.parametrize(
    "settings", ["updates --engine population", "iris --peers 20 --engine virtual --set exchange.deadlines.exchange=1"]
)
def test_a_run_suggests_no_deployment_that_is_refused_or_of_private_updates(settings):
    assert suggested_by(f"run {settings}") == []


@pytest.mark.parametrize(
    "settings",
    [
        READ,
        "iris --mechanism none",
        "table.toml --mechanism masked_counts",
        "six.csv --label ill --mechanism cluster_rr",
    ],
)
def test_after_a_saved_run(settings, tmp_path):
    suggested = suggested_by(f"run {settings} --engine population --out {shlex.quote(str(tmp_path / 'a b'))}")
    assert suggested
    for words in suggested:
        answer_of(words)


@pytest.mark.parametrize(
    "settings",
    [
        f"{READ} --epsilon 1.2345678 --model naive_bayes --seed 3",
        "--csv people.dat --label ill --flip 0.2 --set data.test_share=0.3",
        "six.csv --label ill --epsilon 3",
        "breast-cancer --mechanism uniform_rr",
        "breast-cancer --set mechanism.kind=cluster_rr --set mechanism.floor=0.1",
        "breast-cancer --mechanism masked_counts --set mechanism.colluding_share=0.2",
        "breast-cancer --set mechanism.tolerated_loss=0.4",
        "leaving.toml --adversary curious",
        "breast-cancer --set conditions.leaving=0.1 --set mechanism.tolerated_loss=0.4",
        "breast-cancer --engine virtual --adversary curious --peers 16 --trials 4",
        "'my settings.toml' --set data.peers=80",
        "table.toml --leave-out height",
        "'a run'",
        "of-table",
    ],
)
def test_after_a_measurement(settings, tmp_path):
    command = f"measure {settings} --sizes 16" + " --trials 100 --steps 0" * ("--trials" not in settings)
    suggested = suggested_by(f"{command} --out {shlex.quote(str(tmp_path))}")
    assert suggested[-1][0] == "run"
    check_followed(command, suggested, changing=["clusters.", "topology.", "mechanism.tolerated_loss"])
    options = [word for word in suggested[-1] if word.startswith("--") and word not in ("--set", "--leave-out")]
    assert len(options) == len(set(options))
    assert sum("mechanism.kind" in word or word == "--mechanism" for word in suggested[-1]) <= 1

    measured = outcome_of(Call(command)).values
    for plan in suggested[:-1]:
        planned = dict(zip(plan[1::2], plan[2::2], strict=True))
        assert measured["mechanism.target_epsilon"] in (None, float(planned["--epsilon"]))
        assert measured["exchange.adversary"] in (None, planned["--adversary"])
        assert ("tolerated_loss=0.4" in settings) == (planned.get("--tolerated-loss") == "0.4")


@pytest.fixture(scope="module")
def one_comparison():
    """The scores do not matter here, so all comparisons share those of one."""
    return comparing.compare(load("iris"), seed=0, trials=2)


def suggested_training(settings, best, comparison):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(comparing, "compare", lambda *_, **__: comparison)
        patch.setattr(verdict, "hardly_beats_constant", lambda *_: False)
        patch.setattr(verdict, "recommended", lambda found: next(row for row in found.rows if row.key == best))
        (words,) = suggested_by(f"compare {settings}")
    return words


@pytest.mark.parametrize("best", ["resampling", "cluster_rr"])
@pytest.mark.parametrize(
    "settings",
    [
        f"{READ} --epsilon 2 --model naive_bayes --peers 80",
        "--csv people.dat --label ill --cluster-size 30 --set data.test_share=0.3",
        "iris --clusters 2 --adversary malicious --set mechanism.tolerated_loss=0.2",
        "table.toml --leave-out height",
        "'my settings.toml'",
        "cluster-sizes --epsilon 2",
        "flips.toml --epsilon 2 --cluster-size 30",
        "flips.toml --set mechanism.flip_probability=none --epsilon 2",
        "table.toml --cluster-size 30",
        "'my settings.toml' --csv people.csv --label ill --peers 80",
        "people.csv --label ill --set clusters.count=none",
        "'a run'",
        "of-table",
    ],
)
def test_after_a_comparison(settings, best, one_comparison):
    words = suggested_training(settings, best, one_comparison)
    of_resampling = ["exchange.adversary", "mechanism.tolerated_loss"] * (best != "resampling")
    check_followed(f"compare {settings}", [words], changing=of_resampling)


@pytest.mark.parametrize(
    ("settings", "features"),
    [("--set data.leave_out=[]", ("age", "height")), ("--keep income", ("age", "height", "income"))],
)
def test_the_run_after_a_comparison_leaves_out_what_was_hidden_and_not_kept(settings, features, one_comparison):
    words = suggested_training(f"table.toml {settings}", "resampling", one_comparison)
    assert prepared(words).facts["features"] == features


@pytest.mark.parametrize(
    "settings",
    [
        READ,
        "people.csv --label ill --leave-out age --public-table others.csv",
        "people.dat --label ill",
        "people.dat --label ill --public-table others.csv",
        "--label ill -- -people.csv",
        "few.csv --label ill",
        "six.csv --label ill",
        "wide.csv --encoding utf-16-le --leave-out income",
        "-- -people.csv",
    ],
)
def test_after_a_look(settings):
    (words,) = suggested_by(f"look {settings}")
    if words[0] == "look":  # it has named a label
        (words,) = suggested_by(shlex.join(words))
    features = prepared(words).facts["features"]
    typed = shlex.split(settings)
    assert not any(typed[place + 1] in features for place, word in enumerate(typed) if word == "--leave-out")
    assert "--classes" not in typed or prepared(words).values["data.classes"] == ("yes", "no")


@pytest.mark.parametrize(
    "command", [f"sweep {READ} --vary epsilon=2,none --trials 1", "compare iris --epsilons 1,2 --trials 2"]
)
def test_the_option_that_a_series_advises_saves_it(command, tmp_path):
    advice = answer_of(shlex.split(command)).rpartition("\nNext")[2].split()
    option, _ = advice[advice.index("Add") + 1 :][:2]
    answer_of([*shlex.split(command), option, str(tmp_path / "a series")])
    assert list((tmp_path / "a series").glob("*.csv"))
