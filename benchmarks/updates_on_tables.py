"""AUC and time of private updates on real tables, beside logistic regression without privacy on the same rows.

Claim: on the census table, with the default settings and no seed, the mean AUC of five runs is within 0.02 of training
without privacy, and each run takes less than 30 s.

    python benchmarks/updates_on_tables.py FOLDER [--tables NAME ...] [--runs 5]

FOLDER has real tables as NAME.csv.gz; ``risk_models.py --help`` names their sources. Each run is the whole command
`federate` on the population engine. It gets a new state directory, and so holds out other rows. The exit status is 1 if
the claim fails. It is judged by CPU time, because the elapsed time depends on other programs.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from p2p_labeldp import config
from p2p_labeldp.optional.updates import statement, table_split
from p2p_labeldp.results import saved_model

LABELS = {"census": "high_income", "thyroid": "hypothyroid", "heart": "disease"}
ANSWERS = {"census.csv.gz": ["capital_gain:99999=99999"]}  # some held-out rows make this value look like a code
AUC_LOSS, SECONDS = 0.02, 30.0


def trial(table: Path, label: str) -> tuple[float, float, float, float, bool]:
    """Returns the AUC without and with privacy, CPU and elapsed seconds, and whether the model was called useful."""
    with tempfile.TemporaryDirectory() as folder:
        os.environ["XDG_STATE_HOME"], out = folder, Path(folder) / "run"
        command = ["federate", str(table), "--label", label, "--engine", "population", "--quiet", "--out", str(out)]
        answers = ANSWERS.get(table.name, [])
        command += ["--set", "data.test_share=0.2", *(f"--read={answer}" for answer in answers)]
        before, began = os.times(), time.monotonic()
        subprocess.run([sys.executable, "-m", "p2p_labeldp", *command], check=True, stdout=subprocess.DEVNULL)
        elapsed, after = time.monotonic() - began, os.times()
        loaded = config.from_mapping({"data": {"csv": str(table), "label": label, "read": answers}})
        split = table_split.of_config(loaded, seed=None).split(None)  # the same secret gives the same rows
        model, verdict = saved_model.load(out), statement.result_in(out).verdict
    assert verdict is not None
    plain = make_pipeline(StandardScaler(), LogisticRegression(max_iter=1000))
    plain.fit(split.train_features, split.train_labels)
    return (
        roc_auc_score(split.test_labels, plain.decision_function(split.test_features)),
        roc_auc_score(split.test_labels, model.scores(split.test_features)[:, 1]),
        after.children_user + after.children_system - before.children_user - before.children_system,
        elapsed,
        verdict.usefulness.value == "useful",
    )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--tables", nargs="+", choices=list(LABELS), default=list(LABELS))
    parser.add_argument("--runs", type=int, default=5)
    given = parser.parse_args()
    if missing := [f"{name}.csv.gz" for name in given.tables if not (given.folder / f"{name}.csv.gz").exists()]:
        parser.error(f"{given.folder} lacks {', '.join(missing)}; `risk_models.py --help` names their sources")
    failed = False
    print(f"{'':8} no privacy    AUC  lowest  highest  longest run: CPU  elapsed  useful")
    for name in given.tables:
        trials = [trial(given.folder / f"{name}.csv.gz", LABELS[name]) for _ in range(given.runs)]
        plain, private, cpu, elapsed, useful = np.array(trials).T
        misses = name == "census" and (private.mean() < plain.mean() - AUC_LOSS or cpu.max() >= SECONDS)
        failed |= misses
        print(
            f"{name:8} {plain.mean():10.3f} {private.mean():6.3f} {private.min():7.3f} {private.max():8.3f}"
            f" {cpu.max():15.1f} s {elapsed.max():6.1f} s {useful.sum():2.0f} of {given.runs}"
            + "  misses"
            * bool(misses),
            flush=True,
        )
    return int(failed)


if __name__ == "__main__":
    raise SystemExit(main())
