"""Opens the runs and interrupted rounds that an earlier release has stored."""

import json
import shutil
from contextlib import closing
from pathlib import Path

import pandas as pd

from p2p_labeldp.cli import main
from p2p_labeldp.events import Ended
from p2p_labeldp.network import store
from support.rounds.deployed_rounds import LEARNER, DeployedRound


def work_in_copy_of(directory, tmp_path, monkeypatch):
    """Makes a copy of ``directory`` the working directory, because opening a state file can change it."""
    monkeypatch.chdir(shutil.copytree(directory, tmp_path / "stored"))


def json_output(capsys, line):
    """Runs a command that must succeed, and returns its JSON."""
    assert main([*line.split(), "--json"]) == 0
    return json.loads(capsys.readouterr().out)


def verified_statuses(capsys, line):
    """Runs ``verify`` for a statement that must hold, and returns the status of each check."""
    verdict = json_output(capsys, line)
    assert verdict["holds"]
    return {check["check"]: check["status"] for check in verdict["checks"]}


def check_predictions(run, stored_file):
    """Checks that a model predicts for ``new.csv`` what it did, and that each row of scores sums to 1.

    Up to 0.7.0, rounding could make a row miss that sum. Its scores may change by exactly as much.
    """
    assert main(["predict", run, "new.csv", "--out", "again.csv"]) == 0
    now, then = (pd.read_csv(file, dtype=str) for file in ("again.csv", stored_file))
    scores = [name for name in then if name.startswith("score ")]
    assert now.drop(columns=scores).equals(then.drop(columns=scores))
    units_now, units_then = (table[scores].replace(r"\.", "", regex=True).astype(int) for table in (now, then))
    assert (units_now.sum(axis=1) == 10_000).all()
    assert abs(units_now - units_then).sum(axis=1).equals(abs(units_then.sum(axis=1) - 10_000))


def resume_round(name, *, since, end="reported"):
    """Continues an interrupted round at the time ``since``, checks how its three peers end, and returns it."""
    with closing(store.Store(Path(name, "learner.state"), peer_id=LEARNER.peer_id.hex())) as learner:
        log = learner.facts()
    played = DeployedRound(envelope=log[0].manifest, log=log)
    played.play(*(Path(name, f"{number}.state") for number in range(3)), since=since)
    assert [one.reason or one.outcome for one in played.network.facts if isinstance(one, Ended)] == [end] * 3
    return played
