"""A true label reaches the files of a run without a seed only through a mechanism whose epsilon the result states.

There are two such mechanisms: the one that makes the peers' reports, and the noisy counts of the held-out labels. Each
test saves a run, changes labels in its table, and saves another. The second run gets the first one's outputs of both
mechanisms, the same randomness, and the same time. If anything else read a label, some file would differ. So all files
of the two directories must be equal byte for byte, whatever their names are.
"""

import asyncio
import dataclasses
import json
import shlex
import shutil
import time
from pathlib import Path
from typing import NamedTuple

import msgspec
import numpy as np
import pytest
from support.rounds.deployed_rounds import DeployedRound
from support.rounds.round_setup import LEARNER
from support.seeded_system import seeded_system

from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.data import row_order
from p2p_labeldp.engines import population
from p2p_labeldp.events import Accepted, Listed
from p2p_labeldp.experiment import central_release, configured_data, judging
from p2p_labeldp.experiment.real_round import deployed_learner, public_round
from p2p_labeldp.experiment.real_round.learner_status import OperatorMessages
from p2p_labeldp.mechanisms import randomized_response
from p2p_labeldp.network import collector_host
from p2p_labeldp.protocol.round_outcome import collected, evidence_of
from p2p_labeldp.results import held_out_counts, readme
from p2p_labeldp.results.run_directory import claimed

pytestmark = pytest.mark.slow

ROWS = 150
FILES = {"columns.json", "config.json", "facts.jsonl", "guarantee.json", "model.npz", "noisy.csv", "result.json"}


class Table(NamedTuple):
    header: str
    features: list[str]
    labels: list[int]
    classes: tuple[str, ...] = ("no", "yes", "perhaps")

    def write(self):
        """Sorts the lines by their label, as many tables are, so that a line's number depends on the labels too."""
        rows = sorted(zip(self.labels, self.features, strict=True), key=lambda row: row[0])
        lines = [f"{self.header},ill", *(f"{features},{self.classes[label]}" for label, features in rows)]
        Path("t.csv").write_text("\n".join(lines) + "\n")

    def split(self):
        self.write()
        with configured_data.forgetting_tables():
            return configured_data.split_of(config.from_mapping({"data": {"csv": "t.csv", "label": "ill"}}), seed=None)


def table_of(classes, kind="mixed"):
    """Returns a table whose label follows the age. Its columns are ``mixed``, often ``equal``, or the ``age`` alone."""
    rng = np.random.default_rng(1)
    age = rng.normal(size=ROWS)
    labels = np.digitize(age + rng.normal(size=ROWS), [0.3, 1.0][: classes - 1]).tolist()
    wards = rng.choice(["north", "south", "east"], ROWS)
    if kind == "age":
        return Table("age", [f"{one:.4f}" for one in age], labels)
    if kind == "equal":
        return Table("old,ward", [f"{int(one > 0)},{ward}" for one, ward in zip(age, wards, strict=True)], labels)
    doses = ["" if rng.random() < 0.1 else f"{rng.uniform(1, 5):.2f}" for _ in age]
    cells = zip(age, wards, doses, strict=True)
    return Table("age,ward,dose", [f"{55 + 12 * one:.3f},{ward},{dose}" for one, ward, dose in cells], labels)


def with_two_changes(table):
    """Changes the label of one held-out row, and that of one peer."""
    for side in ("test_labels", "train_labels"):
        before = table.split()
        for row, label in enumerate(table.labels):
            changed = table._replace(labels=[*table.labels[:row], int(not label), *table.labels[row + 1 :]])
            after = changed.split()
            differing = {
                one: int(np.sum(getattr(before, one) != getattr(after, one))) for one in ("test_labels", "train_labels")
            }
            if differing[side] == sum(differing.values()) == 1:
                break
        else:
            raise AssertionError(f"no row changes only one of the {side}")
        table = changed
    return table


def with_all_changed(table):
    """Makes another class the commonest, and the features useless. One label hardly moves a rounded figure."""
    shuffled = np.random.default_rng(2).permutation(table.labels)
    return table._replace(labels=(shuffled.max() - shuffled).tolist())


class Mechanisms:
    """Records what the mechanisms release in the first run, and makes them release the same in the second."""

    def __init__(self, patch):
        self.outputs = {}
        self.counts = []
        self._pin(patch, population, "play", lambda own, first: dataclasses.replace(own, reports=first.reports))
        self._pin(patch, central_release, "play", lambda own, first: first)
        self._pin(patch, randomized_response, "flip", lambda own, first: first)  # peers that send messages
        self._pin(patch, held_out_counts, "count", self._pinned_counts)
        self.rewind()

    def rewind(self):
        self.calls = dict.fromkeys(self.outputs, 0)
        self.counts.clear()

    def _pinned_counts(self, own, first):
        self.counts.append(own)
        return own if own.is_exact else dataclasses.replace(own, table=first.table)

    def _pin(self, patch, module, name, pinned):
        function = getattr(module, name)
        outputs = self.outputs[function] = []

        def replayed(*arguments, **named):
            own = function(*arguments, **named)
            outputs.append(own)
            self.calls[function] += 1
            return pinned(own, outputs[self.calls[function] - 1])

        patch.setattr(module, name, replayed)


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


def files_of(table, save, mechanisms):
    """Saves a run in ``out``, with its report page. Returns the content of every file, by its path."""
    table.write()
    mechanisms.rewind()
    with pytest.MonkeyPatch.context() as patch, seeded_system("both runs"), configured_data.forgetting_tables():
        for clock in ("time", "monotonic", "perf_counter", "process_time"):
            patch.setattr(time, clock, lambda: 2e9)
        save()
        assert main(["report", "out"]) == 0
    files = {str(path.relative_to("out")): path.read_bytes() for path in Path("out").rglob("*") if path.is_file()}
    shutil.rmtree("out")
    assert files.keys() >= {*FILES, "README.txt", "report.html"}
    return files


def differing_files(table, change, save):
    """Returns the names of the files that show the change, and the result. The held-out labels are counted once."""
    row_order.position_words(1)  # creates the stored secret, which both runs share
    other = change(table)
    with pytest.MonkeyPatch.context() as patch:
        mechanisms = Mechanisms(patch)
        first, second = (files_of(one, save, mechanisms) for one in (table, other))
    result = json.loads(second["result.json"])
    [counts] = mechanisms.counts
    assert counts.epsilon == result["accuracy"].get("epsilon", np.inf)
    return {name for name in first | second if first.get(name) != second.get(name)}, result


def command(options="", engine="population"):
    def save():
        words = f"run t.csv --label ill --epsilon 1 --set output.reports=true --quiet --out out {options}"
        assert main([*shlex.split(words), "--engine", engine]) == 0

    return save


class RealLearner:
    """A learner that has the labelled table. Its three peers have labels of their own, on the in-memory network.

    A library seals their reports with randomness that no test can pin, and the evidence has digests of these. So a
    round with the same parameters is played only once.
    """

    def __init__(self):
        self._rounds = {}

    async def _run_learner(self, planned, setup, stopped):
        parameters = await planned()
        key = msgspec.msgpack.encode(parameters)
        if key not in self._rounds:
            self._rounds[key] = DeployedRound(**msgspec.structs.asdict(parameters))
            self._rounds[key].play()
        played = self._rounds[key]
        for event in played.network.events:
            if event.peer == "learner" or isinstance(event, Listed | Accepted):
                setup.sink(event)
        return msgspec.structs.replace(collected(played.learner), evidence=evidence_of(played.learner))

    def __call__(self):
        settings = {
            "data": {"csv": "t.csv", "label": "ill"},
            "clusters": {"count": 1, "minimum_size": 3},
            "mechanism": {"target_epsilon": 1.0},
        }
        prepared = public_round.prepare_deployed(config.from_mapping(settings, deployed=True))
        setup = collector_host.LearnerSetup(keys=LEARNER, host="127.0.0.1", port=1)
        with pytest.MonkeyPatch.context() as patch, claimed("out") as out:
            patch.setattr(collector_host, "run_learner", self._run_learner)
            asyncio.run(deployed_learner.lead(prepared, setup, asyncio.Event(), OperatorMessages(say=print), out=out))


RUNS = {
    "two classes": (table_of(2), command()),
    "three classes": (table_of(3), command()),
    "classes that are numbers": (table_of(2)._replace(classes=("1", "2")), command("--classes 2,1")),
    "two classes, equal features": (table_of(2, "equal"), command()),
    "three classes, equal features": (table_of(3, "equal"), command()),
    "peers that send messages": (table_of(2), command("--peers 40", engine="virtual")),
    "a forest, peers that leave": (table_of(3), command("--model random_forest --set conditions.leaving=0.03")),
    "masked counts": (table_of(2), command("--mechanism masked_counts")),
    "randomized response": (table_of(3), command("--mechanism uniform_rr")),
    "three classes, masked sums of features": (table_of(3), command("--mechanism masked_feature_sums")),
    "a real learner": (table_of(2, "age"), RealLearner()),
}


@pytest.mark.parametrize("change", [with_two_changes, with_all_changed])
@pytest.mark.parametrize("name", RUNS)
def test_no_file_shows_a_label_except_through_the_mechanisms(name, change):
    table, save = RUNS[name]
    differing, result = differing_files(table, change, save)
    assert differing == set()
    assert result["seed"] is None
    assert result["accuracy"]["private"] is not None
    assert 0 < result["accuracy"]["epsilon"] <= 1


@pytest.mark.parametrize("name", ["two classes", "three classes", "a real learner"])
def test_exact_counts_of_held_out_labels_would_show(name, monkeypatch):
    monkeypatch.setattr(judging, "epsilon_for", lambda views, seed: np.inf)
    table, save = RUNS[name]
    assert differing_files(table, with_two_changes, save)[0] >= {"result.json", "report.html"}


def test_a_figure_from_the_labels_of_peers_would_show(monkeypatch):
    judge = judging.judge

    def with_baseline(prepared, *arguments, **named):
        accuracy, verdict = judge(prepared, *arguments, **named)
        majority = float(np.mean(prepared.split.train_labels == 0))
        return judging.Judgement(msgspec.structs.replace(accuracy, majority=majority), verdict)

    monkeypatch.setattr(judging, "judge", with_baseline)
    table, save = RUNS["two classes"]
    assert "result.json" in differing_files(table, with_two_changes, save)[0]


def test_a_count_of_true_labels_in_the_readme_would_show(monkeypatch):
    text_of = readme.text_of

    def with_count(*arguments, **named):
        return f"{text_of(*arguments, **named)}{Path('t.csv').read_text().count(',yes')} are ill\n"

    monkeypatch.setattr(readme, "text_of", with_count)
    table, save = RUNS["two classes"]
    assert differing_files(table, with_all_changed, save)[0] == {"README.txt"}


def test_the_order_of_the_lines_would_show(monkeypatch):
    monkeypatch.setattr(row_order, "sorted_rows", lambda table: np.arange(len(table)))
    table, save = RUNS["three classes"]
    assert "noisy.csv" in differing_files(table, with_all_changed, save)[0]
