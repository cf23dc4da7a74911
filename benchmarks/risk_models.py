"""Ranking, calibration and flagged cases of the risk model, on real tables and on tables that it was not made for.

Resampling has the flips of a real round. Claims, at epsilon 1 and as means of 8 seeds:

- The AUC of masked feature sums is within 0.015 of logistic regression without privacy, that of resampling within 0.03.
- The mean risk is 0.8 to 1.25 times the share of cases, and the calibration slope is 0.7 to 1.4.
- On flchain at least 40 % of the cases are flagged, and at most 13 % of the others.
- A model with an AUC above 0.75 is never called of no use. With --shuffle, no model is called useful.

    python benchmarks/risk_models.py [FOLDER] [--tables NAME ...] [--mechanisms KEY ...] [--seeds 8] [--shuffle]
        [--rows 20000]

The exit status is 1 if a claim fails, apart from the known misses.

The script generates the tables skewed, wards and sharp, and nines and cancer come with scikit-learn. The others are
public, but not part of this repository. Put each into FOLDER as NAME.csv.gz, with the classes no and yes in its label
column. Those that FOLDER lacks are left out. These are their sources, and our changes:

- flchain, with the label ``died``: Dispenzieri et al., Mayo Clinic Proceedings 87 (2012); T. Therneau's R package
  ``survival``. The label is death within 365 days. 58 people with a shorter follow-up are left out. The columns are
  age, sex, kappa, lambda, creatinine and mgus.
- thyroid, with the label ``hypothyroid``: R. Quinlan, UCI, doi 10.24432/C5D010, file ``hypothyroid``. The columns
  ``TBG`` and ``*_measured`` are left out.
- bank, with the label ``subscribed``: S. Moro, P. Rita, P. Cortez, UCI, doi 10.24432/C5K306, file ``bank.csv``. The
  label column is renamed.
- heart, with the label ``disease``: A. Janosi, W. Steinbrunn, M. Pfisterer, R. Detrano, UCI, doi 10.24432/C52P4X. The
  four processed files are joined, with a column ``hospital``. Grades 1 to 4 are ``yes``. A cholesterol or blood
  pressure of 0 is missing. ``sex`` and ``cp`` are strings. ``slope``, ``ca`` and ``thal`` are left out.
- census, with the label ``high_income``: B. Becker, R. Kohavi, UCI, doi 10.24432/C5XW20, training part. The sampling
  weight, the country and the name of the education are left out.
- nwtco, with the label ``relapse``: N. Breslow, N. Chatterjee, Applied Statistics 48 (1999); ``survival::nwtco``. The
  columns are instit, histol, stage, study and age.
- nafld, with the label ``died``: A. Allen et al., Hepatology 67 (2018); ``survival::nafld1``. The label is death during
  the follow-up. The columns are age, male, weight, height and bmi.
- rotterdam, with the label ``died``: P. Royston, D. Altman, BMC Medical Research Methodology 13 (2013);
  ``survival::rotterdam``. The label is death within 730 days. The columns are the ten from year to chemo.
- mgus, with the label ``died``: R. Kyle et al., New England Journal of Medicine 346 (2002); ``survival::mgus2``. The
  label is death within 12 months. The columns are age, sex, hgb, creat and mspike.
- default, with the label ``default``: G. James, D. Witten, T. Hastie, R. Tibshirani, R package ``ISLR``; simulated
  customers.
"""

import argparse
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from scipy.optimize import brentq
from scipy.special import expit, logit
from sklearn.datasets import load_breast_cancer, load_digits
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from p2p_labeldp import config, experiment
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.defaults import LOSS_IF_PEERS_LEAVE
from p2p_labeldp.experiment import suggested_clusters

REAL = {"flchain": "died", "thyroid": "hypothyroid", "bank": "subscribed", "census": "high_income", "heart": "disease"}
REAL |= {"nwtco": "relapse", "nafld": "died", "rotterdam": "died", "mgus": "died", "default": "default"}
OTHERS = ("cancer", "nines", "skewed", "wards", "sharp")
AUC_LOSS = {"resampling": 0.03, "masked_feature_sums": 0.015}
KNOWN = {("cancer", "slope"), ("nines", "AUC")}  # misses that docs/reference/benchmarks.md explains
CLUSTER_SIZE, TEST_SHARE = 20, 0.2
FLIPPING = "uniform_rr"  # it makes no use of clusters


def table_of(name: str, folder: Path | None, rows: int = 20_000) -> UserTable:
    """Returns a table whose second class is the case. ``rows`` is the size of the table ``sharp``."""
    if name in REAL:
        assert folder is not None, f"{name} needs FOLDER"
        choices = user_tables.Choices(read=("poutcome:category",) if name == "bank" else ())
        return user_tables.load(str(folder / f"{name}.csv.gz"), label=REAL[name], choices=choices)
    if name in ("cancer", "nines"):
        features, labels = (load_breast_cancer if name == "cancer" else load_digits)(return_X_y=True)
        return user_tables.from_arrays(features, (labels == (0 if name == "cancer" else 9)).astype(int).tolist())
    rng = np.random.default_rng(7)
    if name == "sharp":  # 8 % cases: two markers whose ranges overlap only in part, so the log odds are not linear
        ill = rng.random(rows) < 0.08
        columns = [
            rng.normal(np.where(ill, 60, 42), np.where(ill, 12, 18)).clip(18, 90),
            rng.random(rows) < 0.5,
            np.eye(4)[rng.integers(4, size=rows)],
            rng.random(rows) < np.where(ill, 0.21, 0.06),
            rng.normal(np.where(ill, 31, 27), 5),
            rng.uniform(np.where(ill, 5.6, 3.5), np.where(ill, 9, 6.7)),
            rng.uniform(np.where(ill, 125, 80), np.where(ill, 300, 200)),
        ]
        return user_tables.from_arrays(np.column_stack(columns), ill.astype(int).tolist())
    if name == "skewed":  # 12,000 rows, 2 % cases: two skewed markers, a U-shaped one, and five without effect
        normal = rng.normal(size=(12_000, 8)) + 0.5 * rng.normal(size=(12_000, 1))
        features = np.column_stack([np.exp(normal[:, 0]), np.exp(1.5 * normal[:, 1]), normal[:, 2:]])
        odds, share = 0.9 * normal[:, 0] + 0.5 * normal[:, 1] + 0.25 * normal[:, 2] ** 2, 0.02
    else:  # 6,000 rows, 7 % cases: age, length of stay, smoking, and six wards
        age, ward, smokes = rng.uniform(18, 95, 6000), rng.integers(6, size=6000), rng.random(6000) < 0.25
        days = rng.poisson(rng.gamma(1.0, age / 15))
        features = np.column_stack([age, days, smokes, np.eye(6)[ward]])
        odds, share = 0.04 * age + 0.5 * np.log1p(days) + 0.7 * smokes + 0.9 * (ward == 2), 0.07
    intercept = brentq(lambda shift: expit(shift + odds).mean() - share, -30, 30)
    return user_tables.from_arrays(features, (rng.random(len(odds)) < expit(intercept + odds)).astype(int).tolist())


def one_round(table: UserTable, mechanism: str, seed: int) -> tuple[Split, Any]:
    """Runs one round with the suggested clusters. Returns its rows, which only the seed chooses, and the run."""
    split = table.split(seed=seed, test_share=TEST_SHARE, peers=None)
    count = suggested_clusters.count_for(len(split.train_labels), CLUSTER_SIZE, kind=mechanism)
    settings: dict[str, dict[str, Any]] = {
        "data": {"name": user_tables.NAME, "test_share": TEST_SHARE},
        "mechanism": {"kind": mechanism, "target_epsilon": 1.0},
        "clusters": {"count": 1 if mechanism == FLIPPING else count, "minimum_size": CLUSTER_SIZE},
    }
    if mechanism == "resampling":
        settings["mechanism"]["tolerated_loss"] = LOSS_IF_PEERS_LEAVE
        settings["exchange"] = {"adversary": "malicious"}
    return split, experiment.run(config.from_mapping(settings), engine="population", seed=seed, table=table)


def trial(table: UserTable, mechanism: str, seed: int) -> tuple[list[float], str]:
    """Runs one round at epsilon 1. Returns the columns of the output, and the verdict."""
    split, done = one_round(table, mechanism, seed)
    assert done.result.verdict is not None
    rows, cases = split.test_features, split.test_labels == 1
    plain = make_pipeline(StandardScaler(), LogisticRegression(max_iter=1000))
    plain.fit(split.train_features, split.train_labels)
    risks, flagged = done.model.predict_proba(rows)[:, 1], done.model.predict(rows) == 1
    line = LogisticRegression(alpha=1e-6).fit(logit(risks.clip(1e-12, 1 - 1e-12))[:, None], cases)
    figures = [roc_auc_score(cases, plain.decision_function(rows)), roc_auc_score(cases, risks)]
    figures += [risks.mean() / cases.mean(), line.coef_[0, 0], flagged[cases].mean(), flagged[~cases].mean()]
    return figures, done.result.verdict.usefulness.value


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", nargs="?", type=Path)
    parser.add_argument("--tables", nargs="+", choices=[*REAL, *OTHERS])
    parser.add_argument("--mechanisms", nargs="+", default=list(AUC_LOSS))
    parser.add_argument("--seeds", type=int, default=8)
    parser.add_argument("--rows", type=int, default=20_000, help="rows of the table sharp")
    parser.add_argument("--shuffle", action="store_true", help="shuffle the labels anew for each seed")
    given = parser.parse_args()
    present = [name for name in REAL if given.folder and (given.folder / f"{name}.csv.gz").exists()]
    tables = {name: table_of(name, given.folder, given.rows) for name in given.tables or [*present, *OTHERS]}
    print(f"{'':28} no privacy    AUC  risk/share  slope  flagged: cases  others  useful")
    failed = False
    for name, table in tables.items():
        for mechanism in given.mechanisms:
            trials = []
            for seed in range(given.seeds):
                labels = np.random.default_rng(seed).permutation(table.labels) if given.shuffle else table.labels
                trials.append(trial(replace(table, labels=labels), mechanism, seed))
            plain, auc, ratio, slope, found, alarms = np.mean([figures for figures, _ in trials], axis=0)
            useful = sum(verdict == "useful" for _, verdict in trials)
            claims = {
                "AUC": auc >= plain - AUC_LOSS.get(mechanism, 1),
                "mean risk": 0.8 <= ratio <= 1.25,
                "slope": 0.7 <= slope <= 1.4,
                "flagged": name != "flchain" or (found >= 0.4 and alarms <= 0.13),
                "verdict": not any(figures[1] > 0.75 and verdict == "of no use" for figures, verdict in trials),
            }
            broken = [
                claim for claim, holds in ({"verdict": not useful} if given.shuffle else claims).items() if not holds
            ]
            failed |= any((name, claim) not in KNOWN for claim in broken)
            print(
                f"{name:8} {mechanism:19} {plain:10.3f} {auc:6.3f} {ratio:11.2f} {slope:6.2f} {found:15.0%}"
                f" {alarms:7.0%} {useful:2} of {given.seeds}  {'misses: ' * bool(broken)}{', '.join(broken)}",
                flush=True,
            )
    return int(failed)


if __name__ == "__main__":
    raise SystemExit(main())
