"""A TOML file gives what a command with the same values gives, and ``configs`` prints one to start from."""

import json
from pathlib import Path

import pytest
from support.inputs.table_mistakes import lines, write

from p2p_labeldp import config, simulate
from p2p_labeldp.cli import main

FAST = "--engine population --json"
TABLE = '[data]\ncsv = "t.csv"\nlabel = "outcome"\n'
PUBLIC_CLASSES = "it is public that they occur"


@pytest.fixture(autouse=True)
def in_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(tmp_path / "t.csv", lines())
    Path("mine.toml").write_text(TABLE)


@pytest.fixture
def told(capsys):
    def call(line, status=0):
        assert main(line.split()) == status, capsys.readouterr().err
        return capsys.readouterr()

    return call


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_printed_configuration_is_the_bundled_one(told, encoding):
    for name in config.known():
        printed = told(f"configs {name}")
        assert printed.out.isascii()  # so no console's code page can change it
        Path("mine.toml").write_text(printed.out, encoding=encoding, newline="\r\n")
        assert config.load("mine.toml") == config.load(name)


def test_configs_says_how_to_start_and_which_names_exist(told):
    assert "configs iris > mine.toml" in told("configs").err
    assert "'irs' given; the known names are breast-cancer, by-hand" in told("configs irs", 2).err


@pytest.mark.medium
@pytest.mark.parametrize("source", ["mine.toml", "--set data.csv=t.csv --set data.label=outcome"])
def test_small_table_gets_the_notes_and_the_clusters_of_the_command(told, source):
    command = told(f"run t.csv --label outcome --seed 1 {FAST}")
    file = told(f"run {source} --seed 1 {FAST}")
    assert PUBLIC_CLASSES in file.err
    assert file.err == command.err
    for key in ("clusters", "accuracy"):
        assert json.loads(file.out)[key] == json.loads(command.out)[key]


@pytest.mark.medium
def test_larger_table_keeps_the_default_and_is_told_the_suggestion(told):
    write(Path("t.csv"), lines(1000))
    Path("mine.toml").write_text(TABLE + 'keep = ["age"]\n')  # in so many rows, it clearly stands out
    suggested = json.loads(told("run mine.toml --suggest --json").out)["clusters"]
    note = f"is {suggested} clusters, but it gets 15; to change that, set clusters.count or use --clusters {suggested}"
    assert note in told(f"run mine.toml {FAST} --out saved").err
    assert json.loads(Path("saved/config.json").read_text())["clusters"]["count"] == 15
    assert "suggestion" not in told(f"run mine.toml --clusters 15 {FAST}").err


@pytest.mark.medium
def test_count_that_the_user_gave_is_still_refused(told):
    Path("mine.toml").write_text(TABLE + "[clusters]\ncount = 15\n")
    assert "clusters.count: 15 given" in told(f"run mine.toml {FAST}", 2).err


@pytest.mark.medium
def test_named_data_set_is_told_the_count_of_its_bundled_configuration(told):
    Path("mine.toml").write_text('[data]\nname = "iris"\n')
    assert "the bundled configuration iris has 6" in told(f"run mine.toml {FAST}").err


@pytest.mark.medium
def test_options_of_a_table_change_the_file_and_bring_back_no_column(told):
    Path("mine.toml").write_text(TABLE + 'leave_out = ["sex"]\n')
    printed = told(f"run mine.toml --classes well,ill --leave-out bmi {FAST} --out saved")
    assert PUBLIC_CLASSES not in printed.err
    data = json.loads(Path("saved/config.json").read_text())["data"]
    assert (data["classes"], data["leave_out"]) == (["well", "ill"], ["sex", "bmi"])


@pytest.mark.parametrize(
    ("line", "key", "value"),
    [
        ('classes = "no,yes"', "classes", ("no", "yes")),
        ("classes = [0, 1]", "classes", ("0", "1")),
        ('leave_out = "a,b"', "leave_out", ("a,b",)),
        ('separator = "tab"', "separator", "\t"),
        ("sheet = 2020", "sheet", "2020"),
    ],
)
def test_value_can_be_spelt_as_in_its_option(line, key, value):
    Path("mine.toml").write_text(TABLE + line)
    assert getattr(config.load("mine.toml").data, key) == value


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("more", ["", "[mechanism]\nflip_probability = 0.3\n"])
def test_simulate_takes_a_small_table_in_a_file(told, more):
    Path("mine.toml").write_text(TABLE + more)
    command = json.loads(told(f"run mine.toml --seed 1 {FAST}").out)
    assert simulate(data="mine.toml", seed=1).result.config_hash == command["config_hash"]


@pytest.mark.slow
def test_compare_takes_a_small_table_in_a_file(told):
    command = told("compare t.csv --label outcome --trials 2 --seed 1 --json")
    file = told("compare mine.toml --trials 2 --seed 1 --json")
    assert PUBLIC_CLASSES in file.err
    assert json.loads(file.out)["rows"] == json.loads(command.out)["rows"]


@pytest.mark.slow
def test_deploy_takes_a_small_table_in_a_file(told):
    told("deploy compose t.csv --label outcome --out command")
    assert PUBLIC_CLASSES in told("deploy compose mine.toml --out file").err
    command, file = (json.loads(Path(name, "round.public.json").read_text()) for name in ("command", "file"))
    assert file["clustering"] == command["clustering"]


@pytest.mark.slow
def test_learner_takes_a_small_table_in_a_file(told):
    told("keygen learner.key")
    assert PUBLIC_CLASSES in told("manifest create mine.toml --key learner.key --out one.manifest").err
    named = told("manifest create mine.toml --classes ill,well --key learner.key --out two.manifest")
    assert PUBLIC_CLASSES not in named.err
