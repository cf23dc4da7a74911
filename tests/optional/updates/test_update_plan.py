"""`deploy` for private updates: protected rows are in the secrets of the shards, and nothing else depends on them."""

import itertools
import json
import re
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from support.features import has_mode
from support.inputs import unique_value_table

from p2p_labeldp.cli import main
from p2p_labeldp.optional.updates import update_plan, updates_table
from p2p_labeldp.randomness import Secret

pytestmark = pytest.mark.usefixtures("coarse_accountant")

TABLE = [
    "t.csv",
    "--label",
    "ill",
    "--set",
    "updates.rounds=20",
    "--set=data.test_share=0.2",
    "--shards",
    "2",
    "--out",
    "run",
]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("t.csv").write_text(unique_value_table.text())


def shards():
    return [json.loads(file.read_text()) for file in sorted(Path("run/secrets").glob("shard-*.json"))]


@pytest.mark.slow
@pytest.mark.parametrize("platform", [["compose"], ["k8s"]])
def test_no_protected_cell_changes_a_public_file_or_a_note(monkeypatch, capsys, platform):
    def public_side(lines):
        shutil.rmtree("run", ignore_errors=True)
        Path("t.csv").write_text("\n".join(lines))
        keys = itertools.count()
        monkeypatch.setattr(update_plan, "secure", lambda: Secret(next(keys).to_bytes(32)))
        assert main(["deploy", *platform, *TABLE]) == 0
        files = [file for file in Path("run").rglob("*.*") if not file.name.startswith(("shard-", "peers."))]
        return {file: file.read_text(encoding="utf-8") for file in files}, capsys.readouterr()

    lines = unique_value_table.text().splitlines()
    usual = public_side(lines)
    held_out = [i for i, line in enumerate(lines) if i and str(float(line.split(",")[0])) in str(usual[0])]
    protected = min(set(range(1, len(lines))) - set(held_out))
    assert len(held_out) == 10

    def changed(row, column, cell):
        cells = lines[row].split(",")
        cells[column] = cell
        return [*lines[:row], ",".join(cells), *lines[row + 1 :]]

    for column, cell in ((0, "1e12"), (1, ""), (2, "high"), (3, "perhaps")):
        assert public_side(changed(protected, column, cell)) == usual
    assert public_side(changed(held_out[0], 0, "55")) != usual


@pytest.mark.slow
def test_the_peers_are_enrolled_agree_to_updates_only_and_have_the_limits_of_the_run(capsys):
    assert main(["deploy", "compose", *TABLE, "--epsilon", "3"]) == 0
    out, err = capsys.readouterr()
    assert "The 10 held-out rows are not protected" in err
    assert re.search(r"only the models +(2.99.|3.000) +1.00e-9", out)
    assert re.search(r"the learner +18.000 +0", out)
    for shard in shards():
        assert (shard["updates"], shard["limits"]["max_epsilon"], shard["limits"]["max_local_epsilon"]) == (True, 6, 18)
        assert all(peer["enrolment"] and not peer["port"] for peer in shard["peers"])
    assert json.loads(Path("run/secrets/run.updates.json").read_text())["config"]["policy"]["enrolment_key"]
    assert "--bind" not in yaml.safe_load(Path("run/compose.yaml").read_text())["services"]["peers-0"]["command"]


@pytest.mark.medium
def test_the_printed_local_epsilon_is_the_limit_of_the_peers_and_not_the_learners_budget(capsys):
    assert main(["deploy", "compose", *TABLE, "--set", "policy.local_epsilon=500"]) == 0
    out = capsys.readouterr().out
    assert re.search(r"the learner +500.000 +0", out)
    assert "It needs the learner's noise, which no peer can check." in out


@pytest.mark.parametrize(("peers", "word"), [(999, "strong"), (1000, "moderate")])
def test_a_central_delta_that_allows_for_a_published_row_is_not_strong(peers, word):
    central = SimpleNamespace(epsilon=0.5, epsilon_changed_row=1.0, delta=0.001)
    table, _ = updates_table.of_plan(central, 18.0, (), peers=peers)
    assert table.rows[0][-1] == word


@pytest.mark.medium
def test_pods_of_peers_have_lasting_storage_and_no_port(capsys):
    assert main(["deploy", "k8s", *TABLE]) == 0
    objects = {one["kind"]: one for one in yaml.safe_load_all(Path("run/peers.yaml").read_text())}
    assert set(objects) == {"Secret", "PersistentVolumeClaim", "Job"}
    assert "ports" not in objects["Job"]["spec"]["template"]["spec"]["containers"][0]


def test_the_printed_wait_outlasts_the_longest_run(capsys):
    slow = ["--set", "updates.round_seconds=3600"]
    assert main(["deploy", "k8s", *TABLE, *slow]) == 0
    minutes = re.search(r"--timeout=(\d+)m --for=\S+ job ", capsys.readouterr().out)[1]
    assert int(minutes) > 21 * 60  # twenty rounds, and one more to hand out the model


@pytest.mark.medium
def test_a_shard_requests_the_memory_that_it_needs_with_scipy():
    few = ["--peers", "2", "--shards", "2", "--out", "run"]
    assert main(["deploy", "k8s", "updates", *few]) == 0
    *_, job = yaml.safe_load_all(Path("run/peers.yaml").read_text())
    resources = job["spec"]["template"]["spec"]["containers"][0]["resources"]
    assert int(resources["requests"]["memory"].removesuffix("Mi")) >= 73  # measured with one peer


def test_a_limit_that_equals_the_epsilon_of_a_report_is_accepted():
    keys = ["updates.epsilon_direction=1.1", "updates.epsilon_magnitude=2.2", "policy.epsilon=3.3"]
    assert main(["deploy", "compose", *TABLE, *(f"--set={key}" for key in keys)]) == 0


def test_other_users_cannot_reach_the_held_out_rows():
    assert main(["deploy", "compose", *TABLE]) == 0
    [file] = Path("run").rglob("run.updates.json")
    assert has_mode(file.parent, 0o700)
    mounts = yaml.safe_load(Path("run/compose.yaml").read_text())["services"]["learner"]["volumes"]
    assert f"./{file.relative_to('run').as_posix()}:/run.updates.json:ro" in mounts


@pytest.mark.parametrize("source", ["updates", "defaults.toml", "iris --set updates.rounds=20"])
def test_any_setting_of_updates_chooses_them_even_with_its_default_value(source):
    Path("defaults.toml").write_text('[data]\nname = "iris"\n[updates]\nrounds = 20\n')
    assert main(["deploy", "compose", *source.split(), "--peers", "4", "--shards", "2", "--out", "run"]) == 0
    assert [(shard["updates"], len(shard["peers"])) for shard in shards()] == [(True, 2)] * 2


@pytest.mark.parametrize(
    ("more", "said"),
    [
        ("--set policy.epsilon=1", "policy.epsilon: 1 given, but one report has an epsilon of 6"),
        (f"--set policy.enrolment_key={'ab' * 32}", "policy.enrolment_key: 'abab"),
        ("--clusters 2", "--clusters: given"),
        ("--peers 500", "--peers: 500 given"),
        ("--epsilon -1", "--epsilon: "),
    ],
)
def test_bad_input_writes_nothing(capsys, more, said):
    assert main(["deploy", "compose", *TABLE, *more.split()]) == 2
    assert said in capsys.readouterr().err.splitlines()[-1]
    assert not Path("run").exists()
