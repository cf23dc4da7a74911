"""A saved run is a configuration, and ``run`` repeats it with its seed and its engine."""

import json
import shutil
import warnings
from pathlib import Path

import pytest
from msgspec.structs import replace
from support.commands.printed_output import next_commands
from support.inputs.table_mistakes import lines, write
from support.settings import workspace
from support.settings.entries import Call
from support.settings.stopped_calls import outcome_of

from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.config import sources
from p2p_labeldp.errors import ConfigurationError, PrivacyWarning

pytestmark = pytest.mark.medium

STORED = Path(__file__).parents[1] / "compatibility"
TABLE = "t.csv --label outcome --engine population"
FEDERATE = "federate --set updates.rounds=1 --set data.test_share=0.2"
ADDS_UP = "epsilon adds up"


@pytest.fixture(autouse=True)
def in_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(tmp_path / "t.csv", lines())


@pytest.fixture
def told(capsys):
    def call(line, *words, status=0):
        assert main([*line.split(), *words]) == status, capsys.readouterr().err
        return capsys.readouterr()

    return call


def saved(name, file="result.json"):
    return json.loads(Path(name, file).read_text())


@pytest.mark.parametrize(
    "options",
    [
        "--engine population --seed 7",
        "iris --engine population --mechanism cluster_rr --epsilon 2",
        "iris --engine population --cluster-size 10 --flip 0.2",
        "iris --engine virtual --peers 24 --clusters 1 --loss 0.1 --set conditions.leaving=0.1 --seed 3",
        f"{TABLE} --seed 4 --leave-out sex",
    ],
)
def test_seeded_run_is_repeated_exactly(told, options):
    told(f"run {options} --out first")
    for source, out in (("first", "second"), ("first/config.json", "third")):
        notes = told(f"run {source} --out {out}").err
        for name in ("noisy.csv", "config.json", "guarantee.json"):
            assert Path(out, name).read_bytes() == Path("first", name).read_bytes()
        assert not any(text in notes for text in ("no effect", ADDS_UP, "probably because", "suggestion"))


def test_private_run_is_repeated_without_a_seed_and_says_first_that_epsilon_adds_up(told):
    told(f"run {TABLE} --out first")
    notes = told("run first --quiet --json --out second").err
    assert notes.startswith(f"warning: the saved run 'first' has already released the labels of 't.csv', so {ADDS_UP}")
    assert saved("second")["seed"] is None
    assert saved("second")["clusters"] == saved("first")["clusters"]
    with pytest.warns(PrivacyWarning, match=ADDS_UP):
        config.load("first")


def test_bundled_data_do_not_get_a_seed_that_the_run_did_not_have(told):
    told("run iris --engine population --out first")
    Path("first/result.json").write_text(json.dumps(saved("first") | {"seed": None}))
    assert json.loads(told("run first --json").out)["seed"] is None


@pytest.mark.parametrize("options", ["iris --engine population --seed 4", f"{TABLE} --seed 4"])
def test_table_that_the_user_names_does_not_get_the_saved_seed(told, options):
    told(f"run {options} --out first")
    assert json.loads(told("run first --csv t.csv --label outcome --json").out)["seed"] is None


def test_saved_seed_of_a_table_is_named_even_with_quiet(told):
    told(f"run {TABLE} --seed 4 --out first")
    assert "seed 4 of the saved run is used again, so no label of 't.csv' is protected" in told("run first --quiet").err


def test_seed_beside_an_edited_configuration_is_not_used(told):
    told(f"run {TABLE} --seed 4 --out first")
    values = saved("first", "config.json")
    Path("first/config.json").write_text(json.dumps(values, indent=2))
    assert sources.read("first").saved.seed == 4
    values["data"]["csv"] = write(Path("real.csv"), lines(seed=1))
    Path("first/config.json").write_text(json.dumps(values))
    assert json.loads(told("run first --engine population --json").out)["seed"] is None


def test_options_beat_the_saved_run(told):
    told("run iris --engine population --epsilon 2 --cluster-size 10 --out first")
    notes = told("run first --seed 5 --flip 0.2 --clusters 1 --peers 24 --loss 0.1 --engine virtual --out second").err
    told("run iris --seed 5 --flip 0.2 --clusters 1 --peers 24 --loss 0.1 --engine virtual --out third")
    assert "no effect" not in notes
    assert saved("second", "guarantee.json") == saved("third", "guarantee.json")


def test_table_is_found_above_the_run_and_a_moved_one_is_asked_for(told, monkeypatch):
    told(f"run {TABLE} --seed 4 --out runs/first")
    Path("other").mkdir()
    monkeypatch.chdir("other")
    told("run ../runs/first --out second")
    Path("../t.csv").rename("moved.csv")
    assert "--set data.csv=FILE, and use --seed 4" in told("run ../runs/first", status=2).err
    told("run ../runs/first --set data.csv=moved.csv --seed 4 --out third")
    for name in ("second", "third"):
        assert Path(name, "noisy.csv").read_bytes() == Path("../runs/first/noisy.csv").read_bytes()


@pytest.mark.parametrize(
    ("rows", "difference"),
    [
        (list(lines(160)), "there are 128 peers, but the saved run had 120"),
        (list(lines(seed=1)), "the clusters differ"),
        ([[*row[:-1], ("ill", "well")[i % 2]] for i, row in enumerate(lines())], "the saved run had an accuracy of"),
    ],
)
def test_changed_table_is_noticed(told, rows, difference):
    told(f"run {TABLE} --seed 4 --out first")
    write(Path("t.csv"), rows)
    assert "the saved seed would leave its labels unprotected" in told("run first --out second", status=2).err
    assert not Path("second").exists()
    notes = told("run first --seed 4 --quiet").err
    [warning] = [line for line in notes.splitlines() if "the table has changed" in line]
    assert difference in warning


@pytest.mark.parametrize(
    ("command", "change"), [("run", "--epsilon 0.5"), ("run", "--peers 60"), (FEDERATE, "--epsilon 1")]
)
def test_saved_seed_reaches_no_other_table_of_the_same_size_whatever_is_typed(told, command, change):
    told(f"{command} {TABLE} --seed 4 --out first")
    assert json.loads(told(f"{command} first {change} --json").out)["seed"] == 4
    write(Path("t.csv"), lines(seed=1))
    assert "name 't.csv' with --csv" in told(f"{command} first {change}", status=2).err
    assert json.loads(told(f"{command} first --csv t.csv --json").out)["seed"] is None


@pytest.mark.parametrize("change", ["--peers 120", "--set data.peers=none"])
def test_suggested_clusters_follow_the_peers_and_given_ones_stay(told, change):
    told(f"run {TABLE} --out direct")
    told(f"run {TABLE} --peers 40 --out trial")
    told("run trial --out again")
    assert "has changed" not in told(f"run again {change} --out grown").err
    assert saved("grown")["clusters"] == saved("direct")["clusters"]
    told("run trial --clusters 2 --out given")
    told("run given --out given-again")
    told(f"run given-again {change} --out kept")
    assert len(saved("kept")["clusters"]) == 2 < len(saved("direct")["clusters"])


def test_saved_seed_reaches_no_table_with_other_columns(told):
    told(f"run {TABLE} --peers 40 --seed 4 --out first")
    Path("t.csv").write_text(Path("t.csv").read_text().replace("sex", "gender"))
    assert "the columns differ" in told("run first --peers 100", status=2).err


def test_run_without_origins_keeps_its_clusters_and_names_the_better_number(told):
    told(f"run {TABLE} --peers 40 --out trial")
    Path("trial/origins.json").unlink()
    assert "but it gets 2; to change that" in told("run trial --peers 120").err


def test_private_updates_keep_their_engine_and_choose_their_steps_again(told):
    told(f"{FEDERATE} {TABLE} --out direct")
    told(f"{FEDERATE} {TABLE} --peers 40 --out trial")
    told("federate trial --set data.peers=none --out grown")
    assert saved("grown", "guarantee.json")["statement"]["engine"] == "population"
    steps = [saved(name, "config.json")["updates"] for name in ("grown", "direct", "trial")]
    assert steps[0] == steps[1] != steps[2]


def test_origins_name_no_value_and_a_given_default_stays_given(told):
    Path("mine.toml").write_text('data.name = "iris"\nclusters.count = 2')
    told("run mine.toml --engine population --set mechanism.tolerated_loss=0.05 --out first")
    origins = {key: origin for key, origin in saved("first", "origins.json").items() if origin != "default"}
    assert origins == {"data.name": "file", "clusters.count": "file", "mechanism.tolerated_loss": "typed"}
    assert config.load("first", deployed=True).mechanism.tolerated_loss == 0.05
    assert "origins.json" not in told("verify first --verbose").out


def test_loss_of_a_saved_run_is_taken_back_without_a_warning(told):
    told("run iris --engine virtual --peers 24 --clusters 1 --loss 0.1 --out first")
    assert "no effect" not in told("run first --loss 0 --engine population").err


def test_name_of_both_a_bundled_configuration_and_a_saved_run_is_refused(told):
    told("run iris --engine population --epsilon 0.3 --out iris")
    [line] = told("run iris --engine population --out iris", status=2).err.splitlines()
    assert line.endswith("give ./iris for the run, or rename that directory")
    assert config.load("./iris").mechanism.target_epsilon == 0.3


@pytest.mark.parametrize(
    ("name", "call"),
    [
        ("breast-cancer", "run"),
        ("breast-cancer", "measure"),
        ("breast-cancer", "measure()"),
        ("breast-cancer", "deploy compose"),
        ("updates", "federate"),
        ("updates", "federate()"),
        ("by-hand", "learner"),
    ],
)
def test_a_default_name_is_not_taken_for_a_saved_run(name, call):
    with workspace.entered():
        usual = outcome_of(Call(call))
        shutil.copytree(STORED / "stored-0.5.0/run", name)
        outcome = outcome_of(Call(call))
    assert outcome.error is None
    assert outcome.values == usual.values != {}


def test_a_learner_takes_its_own_out_for_a_result_and_not_for_its_configuration():
    with workspace.entered():
        shutil.copytree(STORED / "stored-0.5.0/run", "by-hand")
        assert outcome_of(Call("learner by-hand --out by-hand")).error.startswith("--out: 'by-hand' is not empty")
        assert "names both" in outcome_of(Call("learner by-hand --out other")).error


def test_other_files_name_the_right_one(told):
    told(f"run {TABLE} --out first")
    right = repr(str(Path("first/config.json")))
    for name in ("result.json", "guarantee.json", "columns.json", "facts.jsonl", "model.npz"):
        [line] = told(f"run first/{name}", status=2).err.splitlines()
        assert line.endswith(f"is no configuration; to repeat the saved run, give {right}")
    shutil.copy("first/result.json", "result.json")
    assert "or the config.json of a saved run" in told("run result.json", status=2).err


def test_damaged_files_give_a_configuration_or_an_error():
    shutil.copytree(STORED / "stored-0.5.0/run", "first")
    values = saved("first", "config.json")
    for name in ("result.json", "guarantee.json"):
        for text in ("", "[]", '{"seed": "7"}', '{"a":' * 5000):
            Path("first", name).write_text(text)
            assert config.load("first").data.peers == 24
            assert sources.read("first").saved.seed is None
    odd_values = ([], {"a": {}}, "\0", -1)
    trees = [values | {section: odd} for section in values for odd in odd_values]
    trees += [values | {"data": values["data"] | {"csv": odd}} for odd in odd_values]
    for text in (*map(json.dumps, trees), json.dumps(values)[:-9], '{"a":' * 5000):
        Path("first/config.json").write_text(text)
        with pytest.raises(ConfigurationError):
            config.load("first")


def test_refused_key_of_a_saved_run_can_be_taken_back(told):
    told("run iris --engine population --flip 0.2 --out first")
    assert "--set mechanism.flip_probability=none takes it back" in told("compare first", status=2).err


def test_run_on_a_lossy_network_suggests_no_command_that_refuses_its_file(told):
    assert "deploy compose" in told("run iris --engine virtual --peers 24 --clusters 1 --loss 0.1").out
    told("run iris --engine virtual --peers 24 --clusters 1 --loss 0.1 --out first")
    Path("lossy.toml").write_text(
        'data = {name = "iris", peers = 24}\nclusters.count = 1\nconditions.message_loss = 0.1'
    )
    for source in ("first", "lossy.toml"):
        assert next_commands(told(f"run {source} --engine virtual").out) == []
    assert "--set conditions.message_loss=0.0 takes it back" in told("measure first --out sizes", status=2).err


WITH_IGNORED_KEEP = sorted(STORED.glob("stored-0.13.0/columns/*/config.json"))


@pytest.mark.filterwarnings("ignore:data.keep has no effect")
@pytest.mark.parametrize("file", WITH_IGNORED_KEEP, ids=lambda f: f.parent.name)
def test_configuration_with_an_ignored_keep_changes_only_in_how_its_columns_are_read(file):
    stored = json.loads(file.read_text())["data"]
    loaded = config.load(file.parent, [f"data.csv={stored['csv']}"])
    assert "state" in loaded.data.leave_out
    as_saved = replace(loaded.data, leave_out=(), read=tuple(stored.get("read", ())))
    assert config.config_hash(replace(loaded, data=as_saved)) == saved(file.parent)["config_hash"]


WITH_RENAMED_METHOD = STORED / "stored-0.15.0/corrected-loss/run/config.json"  # its `plain` is read as `corrected`
WITH_OTHER_LISTS = sorted(STORED.glob("stored-0.14.0/lists/*/config.json"))


@pytest.mark.parametrize("file", WITH_OTHER_LISTS, ids=lambda f: f.parent.name)
def test_configuration_with_lists_of_another_form_changes_only_in_how_its_columns_are_read(file):
    stored = json.loads(file.read_text())["data"]
    with warnings.catch_warnings(action="ignore", category=PrivacyWarning):
        loaded = config.load(file.parent, [f"data.csv={stored['csv']}"])
    as_saved = replace(loaded.data, **{key: tuple(stored.get(key, ())) for key in ("leave_out", "read")})
    assert as_saved != loaded.data
    assert config.config_hash(replace(loaded, data=as_saved)) == saved(file.parent)["config_hash"]


@pytest.mark.parametrize(
    "file",
    sorted(set(STORED.glob("stored-*/**/config.json")) - {*WITH_IGNORED_KEEP, *WITH_OTHER_LISTS, WITH_RENAMED_METHOD}),
    ids=lambda f: str(f.relative_to(STORED)),
)
def test_configuration_of_every_release_is_read_whole(file, tmp_path):
    stored = json.loads(file.read_text())
    with warnings.catch_warnings(action="ignore", category=PrivacyWarning):
        loaded = config.load(file.parent, [f"data.csv={table}" for table in [stored["data"]["csv"]] if table])
    assert config.config_hash(loaded) == saved(file.parent)["config_hash"]
    if loaded.data.csv is None:
        (tmp_path / "same.toml").write_text(sources.read(file).as_toml())
        assert config.load(tmp_path / "same.toml") == loaded


@pytest.mark.parametrize("name", ["stored-0.2.0/run", "stored-0.3.0/run", "stored-0.5.0/classes/run"])
def test_seeded_run_of_an_earlier_release_is_repeated(told, name):
    printed = told("run --json", str(STORED / name))
    assert "no effect" not in printed.err
    for key in ("seed", "peers", "outcomes"):
        assert json.loads(printed.out)[key] == saved(STORED / name)[key]


@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("stored-0.5.0/updates", "repeat it with `federate`"),
        ("stored-0.7.0/merged", "got its labels from real peers"),
    ],
)
def test_run_that_is_no_simulation_of_labels_says_what_to_do(told, name, error):
    assert error in told("run", str(STORED / name), status=2).err


@pytest.mark.slow
def test_deployment_gets_toml_and_its_own_tolerated_loss(told):
    told("run iris --engine population --epsilon 2 --out first")
    told("deploy compose first --out round")
    mechanism = config.load("round/round.toml", deployed=True).mechanism
    assert (mechanism.target_epsilon, mechanism.tolerated_loss) == (2, 0.25)
    assert "mechanism.target_epsilon = 2.0\n" in Path("round/round.toml").read_text()
