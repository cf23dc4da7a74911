"""Records what this version stores, for the tests of later versions in ``tests/compatibility/``.

    PYTHONPATH=tests python -m support.record_release /tmp/stored-VERSION
    mv /tmp/stored-VERSION tests/compatibility

The folder must be new, and a learner's note keeps its path, so record in a temporary place. The docstrings of those
tests say what each file is. Add whatever the release has begun to store.
"""

import asyncio
import dataclasses
import io
import json
import pickle
import shutil
import sys
import warnings
import zipfile
from collections.abc import Callable
from contextlib import ExitStack, chdir, closing, suppress
from itertools import cycle
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest import mock

import numpy as np
import pandas as pd
from sklearn.ensemble import RandomForestClassifier

import p2p_labeldp as package
from p2p_labeldp.cli import main
from p2p_labeldp.events import Event, Pooled
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.messages import RosterReply
from p2p_labeldp.protocol.stored_events import AcceptedFrom, OpenedWith, Rostered
from support.rounds.deployed_rounds import DeployedRound
from support.rounds.mail_round import DAY, HOUR, MailRound
from support.rounds.recorded_round import THE_LEARNER
from support.rounds.round_setup import LEARNER
from support.rounds.stored_rounds import INTERRUPTED, run_interrupted_learner

ROWS = 150
NEW_ROWS = 5
_SEEDED = "--label outcome --seed 1 --engine population"
RUNS = {
    "run": f"run ward.csv {_SEEDED} --leave-out bed --cluster-size 24 --epsilon 0.8",
    "left": f"run ward.csv {_SEEDED} --cluster-size 24"
    " --set mechanism.tolerated_loss=0.25 --set conditions.leaving=0.05",
    "shares": f"run ward.csv {_SEEDED} --clusters 1",
    "groups": f"run ward.csv {_SEEDED} --set data.groups=wing",
    "digits": f"run digits.csv {_SEEDED} --leave-out bed --cluster-size 24",
    "unsorted": f"run ward.csv {_SEEDED} --leave-out bed --cluster-size 24 --classes well,ill",
    "private": "run ward.csv --label outcome --engine population --cluster-size 24 --epsilon 2",
    "updates": "federate ward.csv --label outcome --seed 1",
    "sweep": "sweep ward.csv --label outcome --vary epsilon=0.5,2 --seed 1 --jobs 1 --trials 2",
    "measure": "measure iris --sizes 4,8 --trials 2000 --seed 1 --jobs 1",
}
PREDICTING = ("run", "groups", "digits", "unsorted", "private")
UNREAD = ("*.png", "*.svg", "*.pdf", "measure.csv", "measure-settings.txt")  # no later version opens these


def command(words: str) -> None:
    if main(words.split()):
        sys.exit(f"failed: {words}")


def record_runs() -> None:
    rng = np.random.default_rng(0)
    age, marker = rng.integers(20, 90, ROWS), rng.uniform(0.2, 1.8, ROWS).round(2)
    is_ill = rng.random(ROWS) < 1 / (1 + np.exp((55 - age) / 12 + 1 - marker))
    wing = rng.choice(["east", "west"], ROWS)
    table = pd.DataFrame({"Age": age, "Blood marker": marker, "bed": rng.integers(1, 4, ROWS), "wing": wing})
    table.head(NEW_ROWS).to_csv("new.csv", index=False)
    table.assign(outcome=np.where(is_ill, "ill", "well")).to_csv("ward.csv", index=False)
    table.assign(outcome=np.where(is_ill, 2, 10)).to_csv("digits.csv", index=False)
    for name, words in RUNS.items():
        command(f"{words} --quiet --out {name}")
    for name in PREDICTING:
        command(f"predict {name} new.csv --out predicted-{name}.csv")
    for pattern in UNREAD:
        for file in Path().glob(f"*/{pattern}"):
            file.unlink()


class _InterruptionError(Exception):
    """Ends a round at once."""


def opening_of(manifest: bytes) -> OpenedWith:
    """Returns the event that a real learner's host stores before it starts the learner."""
    return OpenedWith(peer="learner", manifest=manifest, round_secret=b"")


def deployed_round(folder: Path, last: type[Event] | None = None) -> DeployedRound:
    """Plays a round with all state files in ``folder``, until the learner has stored an event of the type ``last``."""
    folder.mkdir()
    played = DeployedRound(quorum=3, patience=DAY)
    begin = played.network.begin
    with closing(Store(folder / "learner.state", peer_id=LEARNER.peer_id.hex())) as learner_store:
        learner_store(opening_of(played.envelope))

        def persist(event: Event) -> None:
            learner_store(event)
            if type(event) is last:
                raise _InterruptionError

        def begin_with_store(machine: Any, address: Any, store: Callable[[Event], None] = persist) -> None:
            begin(machine, address, store=store)

        with mock.patch.object(played.network, "begin", begin_with_store), suppress(_InterruptionError):
            played.play(*(folder / f"{number}.state" for number in range(3)))
    return played


def record_deployed_rounds() -> None:
    for phase, last in {"rosters": Rostered, "pool": Pooled, "reports": AcceptedFrom}.items():
        deployed_round(Path(f"interrupted-{phase}"), last)
    finished = deployed_round(Path("finished"))
    finished.save(Path("signed"))
    Path("round.manifest").write_bytes(finished.envelope)
    Path("finished/0.state").rename("flipped.state")
    shutil.rmtree("finished")
    command("keygen waiting.key")
    if run_interrupted_learner("by-hand --peers 3 --out waiting", key="waiting.key") != INTERRUPTED:
        sys.exit("failed: the learner was not interrupted")


def record_relayed_round(phase: str) -> None:
    """Peers 0 and 1 stay online, and the others visit, until the round has reached the ``phase``."""
    folder = Path("relayed", phase)
    folder.mkdir(parents=True)
    played = MailRound(4, mail=HOUR, join=2.0 * HOUR)
    played.kill(THE_LEARNER)
    with ExitStack() as files:
        for party, peer_id in played.ids.items():
            file = folder / f"{'learner' if party is THE_LEARNER else party}.state"
            played.stores[party] = files.enter_context(closing(Store(file, peer_id=peer_id.hex())))
        played.stores[THE_LEARNER](opening_of(played.envelope))
        played.start(THE_LEARNER)
        played.play(10.0, peers=[0, 1]).visit(2)
        if phase == "joining":
            return
        played.change = lambda _sender, to, message: None if to == 3 and isinstance(message, RosterReply) else message
        played.play(5.0, peers=[3]).kill(3)
        played.change = lambda _sender, _to, message: message
        played.visit(2)
        visitors = cycle([3, 2])
        while phase == "reports" and not played.learner.reports:
            played.visit(next(visitors))


async def real_round(rows: np.ndarray, labels: np.ndarray) -> dict[str, Any]:
    anywhere = {"classes": [0, 1], "listen": "127.0.0.1:0"}
    named = {"key": "served.key", "settings": {"exchange.question": "ward"}}
    with TemporaryDirectory() as keys:
        async with package.open_round(rows, peers=len(rows), cluster_size=20, **named, **anywhere) as learner:
            peers = [
                package.take_part(row, label, learner=learner.address, key=Path(keys, f"{number}.key"), **anywhere)
                for number, (row, label) in enumerate(zip(rows, labels, strict=True))
            ]
            outcomes = await asyncio.gather(*peers)
            return {"open_round": await learner.result(), "take_part": outcomes[0]}


def results_and_rows() -> tuple[dict[str, Any], dict[str, Any]]:
    """Returns what the functions return, and for those results that are models, some rows to predict."""
    table = pd.read_csv("ward.csv")
    frame, texts = table[["Age", "Blood marker", "wing"]], table["outcome"]
    rows, labels = table[["Age", "Blood marker"]].to_numpy(), (texts == "well").to_numpy(int)
    seeded = {"cluster_size": 24, "seed": 1}
    real = asyncio.run(real_round(rows[:40], labels[:40]))
    of_arrays = {
        "simulate": package.simulate(rows, labels, **seeded),
        "simulate-digits": package.simulate(rows, np.where(labels, "10", "2"), **seeded),
        "simulate-classes": package.simulate(rows, labels + (rows[:, 1] > 1), **seeded),
        "simulate-lossy": package.simulate(rows, labels, loss=0.1, **seeded),
        "simulate-masked": package.simulate(rows, labels, mechanism="masked_counts", **seeded),
        "simulate-private": package.simulate(rows, labels, cluster_size=24),
        "classifier": package.LabelDPClassifier(random_state=1).fit(rows, labels),
        "classifier-own": package.LabelDPClassifier(RandomForestClassifier(2, max_depth=2)).fit(rows, labels),
        "federate": package.federate(rows, labels, seed=1),
        "open_round": real["open_round"],
    }
    of_frames = {
        "simulate-frame": package.simulate(frame, texts, **seeded),
        "simulate-unsorted": package.simulate(frame, texts, classes=["well", "ill"], **seeded),
        "simulate-groups": package.simulate(frame, texts, groups=frame["wing"].to_numpy(), seed=1),
        "federate-frame": package.federate(frame, texts, seed=1),
        "load_model-frame": package.load_model("run"),
        "load_model-digits": package.load_model("digits"),
    }
    of_arrays["as_classifier-simulate"] = of_arrays["simulate"].as_classifier()
    of_frames["as_classifier-simulate-unsorted"] = of_frames["simulate-unsorted"].as_classifier()
    accountant = package.Accountant(budget=(30.0, 1e-5))
    released = package.release_labels(rows, labels, cluster_size=30, accountant=accountant)
    others = {
        "take_part": real["take_part"],
        "release_labels": released,
        "accountant": accountant,
        "classifier-unfitted": package.LabelDPClassifier(flip_probability=0.2, cluster_size=30, adversary="malicious"),
        "effects": of_frames["simulate-frame"].result.effects,
        "plan": package.plan(cluster_size=30, epsilon=1.0, adversary="malicious"),
        "plan_roster": package.plan_roster(30, 1.0, 0.25, rule="malicious"),
        "account": package.account(cluster_size=30, flip=0.1, adversary="malicious"),
        "audit": package.audit(cluster_size=8, flip=0.1, trials=2000, steps=0),
        "measure": package.measure("iris", sizes=[8], trials=500, steps=0),
        "compare": package.compare(rows, labels, trials=2),
        "sweep": package.sweep("iris", vary={"epsilon": [0.5, 2]}, trials=2),
        "load": package.load("iris"),
        "run": package.run(package.load("iris"), engine="population", seed=1),
    }
    new_rows = dict.fromkeys(of_arrays, rows[:NEW_ROWS]) | dict.fromkeys(of_frames, frame.head(NEW_ROWS))
    return of_arrays | of_frames | others, new_rows


def record_pickles() -> None:
    results, new_rows = results_and_rows()
    fields: dict[str, list[str]] = {}

    class NotingFields(pickle.Pickler):
        def reducer_override(self, value: object) -> Any:
            kind = type(value)
            if dataclasses.is_dataclass(kind) and kind.__module__.startswith(package.__name__):
                fields[f"{kind.__module__}:{kind.__qualname__}"] = [field.name for field in dataclasses.fields(kind)]
            return NotImplemented

    predictions = {
        name: {
            "rows": rows.to_dict("list") if isinstance(rows, pd.DataFrame) else rows.tolist(),
            "predicted": results[name].predict(rows).tolist(),
        }
        for name, rows in new_rows.items()
    }
    with zipfile.ZipFile("pickles.zip", "x", zipfile.ZIP_DEFLATED) as archive:
        for name, result in results.items():
            NotingFields(pickled := io.BytesIO()).dump(result)
            archive.writestr(f"{name}.pickle", pickled.getvalue())
        archive.writestr("predictions.json", json.dumps(predictions))
        archive.writestr("fields.json", json.dumps(fields, sort_keys=True))


def record(folder: Path) -> None:
    folder.mkdir()
    with chdir(folder), warnings.catch_warnings(action="ignore"):  # of seeds and small tables
        record_runs()
        record_deployed_rounds()
        for phase in ("joining", "letters", "reports"):
            record_relayed_round(phase)
        record_pickles()


if __name__ == "__main__":
    record(Path(sys.argv[1]))
