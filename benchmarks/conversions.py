"""Resampling against randomized response for a rare label, by the number of rows and of columns that matter.

    python benchmarks/conversions.py [--rows 1000000 ...] [--columns 14 2] [--epsilons 0.5 1 2] [--seeds 3]
        [--usual-loss] [--csv FILE]

ad_impressions.py invents the tables. Resampling has the flips of a real round, and groups of 100 rows that are sorted
by the campaign, which is the most telling column. The score is the AUC on 200,000 new rows.

Both mechanisms get one fit: logistic regression on all columns, with a likelihood that knows the noise. With the flip
probability f, a report is 1 with the probability f + (1 - 2f) p, where p is the mean risk in the sender's cluster.
Randomized response is the case in which each row is its own cluster. Each mechanism gets the penalty with which its
mean AUC is highest, so neither suffers from a poor choice. The lead is the mean of the paired differences.

With --usual-loss, both get the logistic loss on each report as it is, as a user's own model has it, and stronger
penalties.
"""

import argparse
import itertools
import warnings
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import ad_impressions
import against_flipping
import numpy as np
from scipy import sparse
from scipy.optimize import minimize
from scipy.special import expit, logit
from scipy.stats import sem
from sklearn.metrics import roc_auc_score

from p2p_labeldp import release_labels
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.learning.label_sums import Integers
from p2p_labeldp.learning.terms import Floats

PENALTIES = (30.0, 10.0, 3.0)  # the strongest first, because each fit starts from the one before
USUAL_PENALTIES = (10_000.0, 3000.0, 1000.0, 300.0, 100.0, 30.0)  # the flips shrink all effects for the usual loss
TOLERANCE = 1e-6  # relative improvement of the loss below which a fit stops
LEAST_SHARE = 1e-3  # noise can make the estimated share negative
DECIMALS = 5

Row = dict[str, Any]
"""The means for one table and one epsilon, as a row of the CSV file."""
Trial = dict[tuple[str, float], list[float]]
"""The AUC with each penalty, by mechanism and epsilon."""


def fits(
    features: Any, reports: Integers, flips: Floats, clusters: Integers, tried: Sequence[float]
) -> Iterator[Floats]:
    """Yields the weights of the features for each ``tried`` penalty. The other arguments have a value for each row."""
    sizes = np.bincount(clusters)
    average = sparse.csr_matrix((1 / sizes[clusters], (clusters, np.arange(len(clusters)))))
    reported = average @ reports
    flip = average @ flips
    contrast = 1 - 2 * flip
    share = max(float(np.average((reported - flip) / contrast, weights=sizes)), LEAST_SHARE)
    # In units that follow the curvature of the loss, a fit needs far fewer iterations.
    seen = flip + contrast * share
    information = sizes * (contrast * share * (1 - share)) ** 2 / (seen * (1 - seen))
    curvatures = np.r_[information.sum(), (average @ features).power(2).T @ information]

    def loss_and_gradient(scaled: Floats, units: Floats, penalties: Floats) -> tuple[float, Floats]:
        weights = scaled * units
        risks = expit(logit(share) + weights[0] + features @ weights[1:])
        noisy = flip + contrast * np.bincount(clusters, risks) / sizes
        likelihood = sizes @ (reported * np.log(noisy) + (1 - reported) * np.log1p(-noisy))
        slopes = (contrast * (noisy - reported) / (noisy * (1 - noisy)))[clusters] * risks * (1 - risks)
        gradient = np.r_[slopes.sum(), features.T @ slopes] + penalties * weights
        return penalties @ weights**2 / 2 - likelihood, gradient * units

    weights = np.zeros(len(curvatures))
    for penalty in tried:
        penalties = np.r_[1.0, np.full(features.shape[1], penalty)]  # the intercept starts near its value
        units = (curvatures + penalties) ** -0.5
        found = minimize(loss_and_gradient, weights / units, (units, penalties), "L-BFGS-B", jac=True, tol=TOLERANCE)
        weights = found.x * units
        yield weights[1:]


def trial(rows: int, columns: int, epsilons: Sequence[float], seed: int, *, usual_loss: bool) -> Trial:
    table = ad_impressions.invent(rows, seed, columns=columns)
    new = ad_impressions.new_rows(columns)
    groups = ad_impressions.sorted_groups(table)
    alone = np.arange(rows)
    no_flips = np.zeros(rows)

    def aucs(reports: Integers, flips: Floats, clusters: Integers, tried: Sequence[float]) -> list[float]:
        by_penalty = fits(table.features, reports, flips, clusters, tried)
        return [roc_auc_score(new.labels, new.features @ weights) for weights in by_penalty]

    no_privacy = aucs(table.labels, no_flips, alone, PENALTIES)
    found = {}
    for epsilon in epsilons:
        release = partial(release_labels, table.features, table.labels, epsilon=epsilon, groups=groups, seed=seed)
        resampled = release(adversary="malicious", tolerated_loss=0.25)
        flipped = release(mechanism="uniform_rr")
        for name, released, clusters in (("resampling", resampled, groups), ("flipping", flipped, alone)):
            if usual_loss:
                found[name, epsilon] = aucs(released.y, no_flips, alone, USUAL_PENALTIES)
            else:
                found[name, epsilon] = aucs(released.y, released.flip_probability, clusters, PENALTIES)
        found["no_privacy", epsilon] = no_privacy
    return found


def means_of(trials: Sequence[Trial], epsilon: float) -> Row:
    """Returns each mechanism's mean AUC with its best penalty, and the lead, each followed by its standard error."""
    scores = {}
    for name in ("resampling", "flipping", "no_privacy"):
        by_penalty = np.transpose([found[name, epsilon] for found in trials])
        scores[name] = max(by_penalty, key=np.mean)
    scores["lead"] = scores["resampling"] - scores["flipping"]
    means = {}
    for name, values in scores.items():
        means[name] = round(float(values.mean()), DECIMALS)
        means[f"{name}_error"] = round(float(sem(values)), DECIMALS)
    return means


def rows_of(rows: int, columns: int, epsilons: Sequence[float], seeds: int, *, usual_loss: bool) -> Iterator[Row]:
    """Runs all trials on one table, and yields a row for each epsilon."""
    trials = [trial(rows, columns, epsilons, seed, usual_loss=usual_loss) for seed in range(seeds)]
    about = {"data": "conversions", "peers": rows, "columns": columns, "classes": 2, "metric": "AUC", "seeds": seeds}
    for epsilon in epsilons:
        yield about | {"epsilon": epsilon, "loss": "usual" if usual_loss else "noise-aware"} | means_of(trials, epsilon)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    widths = [ad_impressions.WIDE, ad_impressions.NARROW]
    parser.add_argument("--rows", nargs="+", type=int, default=[1_000_000])
    parser.add_argument("--columns", nargs="+", type=int, choices=widths, default=widths)
    parser.add_argument("--epsilons", nargs="+", type=float, default=[0.5, 1.0, 2.0])
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--usual-loss", action="store_true")
    parser.add_argument("--csv", type=Path, metavar="FILE")
    given = parser.parse_args()
    if given.seeds < 2:
        parser.error(f"--seeds: {given.seeds} given; a standard error needs at least 2")
    if given.csv and not given.csv.parent.is_dir():
        parser.error(f"--csv: the folder of {given.csv} does not exist; create it first")
    warnings.simplefilter("ignore", PrivacyWarning)  # these labels are invented
    print("     rows columns epsilon resampling   flipping no privacy    lead  error")
    found = []
    for columns, rows in itertools.product(given.columns, given.rows):
        for row in rows_of(rows, columns, given.epsilons, given.seeds, usual_loss=given.usual_loss):
            scores = " ".join(f"{row[name]:10.3f}" for name in ("resampling", "flipping", "no_privacy"))
            lead = f"{row['lead']:+7.3f} {row['lead_error']:6.3f}"
            print(f"{rows:9,} {columns:7} {row['epsilon']:7g} {scores} {lead}", flush=True)
            found.append(row)
    if given.csv:
        against_flipping.save(found, given.csv)


if __name__ == "__main__":
    main()
