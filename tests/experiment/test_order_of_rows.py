"""Nothing that leaves a run without a seed depends on the order of a table's rows."""

import dataclasses
import json
import random
from pathlib import Path

import msgspec
import numpy as np
import pytest
from support import depth
from support.seeded_system import seeded_system

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.results.mechanism_guarantees import RUN_BY_PEERS

ROUND = '[data]\ncsv = "table.csv"\nlabel = "diagnosis"\n[clusters]\ncount = 2\nminimum_size = 10\n'
TABLE = ["--csv", "table.csv", "--label", "diagnosis"]


def lines():
    """Returns rows with equal and distinct features, missing values, and several spellings of words and numbers."""
    draw, rows = random.Random(0), []
    for i in range(60):
        dose = (
            draw.choice(["0", "-0.0", "1.5", "1.50", "", "n/a", "2 mg", "3 mg", "<1"])
            if i % 3
            else f"{draw.uniform(0, 9):.7f}"
        )
        ward = draw.choice(["north", "North", "south", "SOUTH"])
        rows.append(f"{dose},{ward},{['yes', 'no', 'Yes', 'No', 'Yes', 'No'][i % 6]}")
    return [*rows, "2.5,north,"]


def by_label(line):
    return line.rpartition(",")[2].lower()


ORDERS = (
    sorted(lines(), key=by_label),
    sorted(lines(), key=by_label)[::-1],
    random.Random(1).sample(lines(), len(lines())),
)


@pytest.fixture
def in_each_order(tmp_path, monkeypatch, capsys, own_state):
    """Returns a function that calls ``job`` for each order of the table, with the same secret random choices.

    The secret that orders equal rows is drawn from them too, so the tests do the same on every computer.
    """

    def results(job):
        found = []
        orders = depth.choose(usual=ORDERS[1:], full=ORDERS)
        for number, rows in enumerate((ORDERS[0], *orders)):  # the first call creates the secret and fills caches
            (tmp_path / str(number)).mkdir()
            monkeypatch.chdir(tmp_path / str(number))
            Path("table.csv").write_text("\n".join(["dose,ward,diagnosis", *rows, ""]))
            Path("round.toml").write_text(ROUND)
            # The files have one name and size, and maybe one time.
            experiment.configured_data._read_table_cached.cache_clear()
            with seeded_system("every order"):
                found.append(job())
        return found[1:]

    return results


def saved(*arguments):
    """Runs a command, and returns the content of each file in ``out``."""
    assert main([*arguments, "--out", "out"]) == 0
    return {str(file): file.read_bytes() for file in Path("out").rglob("*") if file.is_file()}


def assert_equal(results):
    first, *others = results
    for other in others:
        assert other.keys() == first.keys()
        for name in first:
            assert other[name] == first[name], name


RUNS = [
    *((f"mechanism.kind={kind}", "population") for kind in kinds.table() if kind != "none"),
    *((f"mechanism.kind={kind}", "virtual") for kind in RUN_BY_PEERS),
    ("exchange.kind=permute", "population"),
]
"""The kind ``none`` needs a seed."""


@pytest.mark.slow
@pytest.mark.parametrize(("setting", "engine"), RUNS)
def test_every_order_gives_the_same_saved_files(in_each_order, monkeypatch, setting, engine):
    save = experiment.save_run

    def without_times(done, directory):
        save(dataclasses.replace(done, result=msgspec.structs.replace(done.result, seconds={})), directory)

    def run():
        fewer = ["--set", "data.peers=24"] * (engine == "virtual")
        files = saved("run", "round.toml", "--engine", engine, "--set", setting, *fewer, "--quiet")
        assert {"out/noisy.csv", "out/facts.jsonl", "out/model.npz", "out/result.json"} <= files.keys()
        assert main(["report", "out", "--out", "page.html"]) == 0
        return files | {"page": Path("page.html").read_bytes()}

    monkeypatch.setattr(experiment, "save_run", without_times)
    assert_equal(in_each_order(run))


def test_every_order_gives_the_same_peers_to_the_engine_of_processes(in_each_order):
    def given():
        local = experiment.prepare(config.load("round.toml"), engine="processes", seed=None).study
        return {"features": local.features.tobytes(), "labels": local.labels.tobytes(), "terms": local.terms}

    assert_equal(in_each_order(given))


def test_a_seed_keeps_the_order_of_the_table():
    features, labels = np.arange(50.0)[::-1, None] / 3, np.arange(50) % 2
    done = p2p_labeldp.simulate(X=features, y=labels, seed=0)
    assert (done.noisy.features[:5, 0] * 3).round().tolist() == [18, 14, 48, 11, 41]  # as in version 0.1.0


def test_every_order_gives_the_same_examples(in_each_order):
    assert_equal(in_each_order(lambda: saved("examples", *TABLE, "--count", "30")))


@pytest.mark.slow
@pytest.mark.parametrize("own_examples", [False, True])
def test_every_order_gives_the_same_deployment(in_each_order, own_examples):
    def deploy():
        Path("people").mkdir()
        for i, example in enumerate(random.sample(range(30), 30)):
            content = {"features": [example // 2, 0, 1], "label": ("No", "Yes")[example % 2]}
            Path(f"people/{i}.json").write_text(json.dumps(content))
        more = ["--examples", "people"] * own_examples
        files = saved("deploy", "k8s", "round.toml", "--peers", "30", "--shards", "3", *more)
        files.pop("out/held-out.csv", None)  # the owner's own rows with their true labels, which no party gets
        return files

    assert_equal(in_each_order(deploy))


def test_every_order_and_every_user_gets_the_same_manifest(in_each_order, monkeypatch):
    def create():
        monkeypatch.setenv("XDG_STATE_HOME", str(Path("state").absolute()))
        Path("state/p2p-labeldp").mkdir(parents=True)
        Path("state/p2p-labeldp/row-order.secret").write_bytes(random.randbytes(32))
        assert main(["keygen", "key"]) == 0
        assert main(["manifest", "create", "round.toml", "--key", "key", "--out", "manifest"]) == 0
        envelope, keys = Path("manifest").read_bytes(), Keys(bytes(32))
        opened = manifests.open_manifest(envelope, keys=keys, learner=keys.verify(manifests.KIND, envelope).peer_id)
        return msgspec.structs.asdict(opened.manifest) | {"opened": None}

    assert_equal(in_each_order(create))


@pytest.mark.slow
def test_every_order_gives_the_same_results_in_python(in_each_order):
    def call():
        table = experiment.own_table(config.load("round.toml"))
        data = {"X": table.features, "y": table.labels, "minimum_size": 10}
        done = p2p_labeldp.simulate(**data)
        return {
            "reports": (done.noisy.features.tobytes(), done.noisy.labels.tolist()),
            "result": msgspec.structs.replace(done.result, seconds={}),
            "comparison": p2p_labeldp.compare(**data, trials=2).rows,
        }

    assert_equal(in_each_order(call))
