"""How closely a round shows the share of a class, and whether its interval covers the true share.

    python benchmarks/shares.py tables FOLDER    the width on heart, bank, thyroid and flchain, as NAME.csv.gz
    python benchmarks/shares.py mechanisms       resampling, flipping alone and masked counts on an invented survey
    python benchmarks/shares.py engines          coverage in whole rounds, with peers that leave and a bad network
    python benchmarks/shares.py largest          coverage of the largest of ten equally common classes

The *margin* is half the width of the interval. The *needed* one is the error that 95 % of the estimates stay within.
"""

import argparse
import itertools
import re
import warnings
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from unittest import mock

import numpy as np

from p2p_labeldp import config, experiment, simulate
from p2p_labeldp.engines import population
from p2p_labeldp.engines.interface import draw_leaving
from p2p_labeldp.events import Listed, Pooled
from p2p_labeldp.experiment import default_count
from p2p_labeldp.reports import shares
from p2p_labeldp.results.result import Result
from p2p_labeldp.results.share_intervals import ReportCounts

TABLES = {"heart": "disease", "bank": "subscribed", "thyroid": "hypothyroid", "flchain": "died"}
MALICIOUS = 'exchange.adversary="malicious"'
REAL_SETTINGS = {
    "resampling": {"exchange.adversary": "malicious", "mechanism.tolerated_loss": 0.25},
    "uniform_rr": {},
    "masked_counts": {"mechanism.tolerated_loss": 0.25},
}
LARGEST = [("masked_counts", 1), ("masked_counts", 6), ("resampling", 6), ("uniform_rr", 1)]
"""Each mechanism with its number of clusters."""
ROUNDS = {
    "leaving": ("population", ["conditions.leaving=0.2"]),
    "shuffler": ("population", ['exchange.kind="permute"']),
    "flipping alone": ("population", ['mechanism.kind="uniform_rr"']),
    "masked counts": ("population", ['mechanism.kind="masked_counts"']),
    "malicious, leaving": ("virtual", [MALICIOUS, "conditions.leaving=0.15"]),
    "curious, bad network": ("virtual", ["conditions.message_loss=0.3", "conditions.outage_share=0.2"]),
    "masked counts, leaving": (
        "virtual",
        ['mechanism.kind="masked_counts"', "mechanism.tolerated_loss=0.25", "conditions.leaving=0.1"],
    ),
}


def tables(folder: Path, rounds: int) -> None:
    print("table     peers  share  estimate  covered  margin  needed  ratio")
    for name, label in TABLES.items():
        data = {"csv": str(folder / f"{name}.csv.gz"), "label": label, "classes": ["no", "yes"], "test_share": 0.0}
        settings = {"data": data, "mechanism": {"target_epsilon": 1.0}, "exchange": {"adversary": "malicious"}}
        chosen = default_count.with_suggested(config.from_mapping(settings), engine="population", seed=0, table=None)
        prepared = experiment.prepare(chosen, engine="population", seed=0)
        flips = [one.flip_probability for one in experiment.run(chosen, engine="population", seed=0).basis.rosters]
        labels = prepared.split.train_labels
        found = []
        for seed in range(rounds):
            reports = population.play(labels, prepared.clusters, flips, seed=seed).reports
            counts = np.bincount(2 * prepared.clusters + reports, minlength=2 * len(flips)).reshape(-1, 2)
            _, yes = ReportCounts(counts=counts, members=prepared.sizes, flips=np.array(flips)).shares(["no", "yes"])
            found.append((yes.share, *yes.interval))
        estimates, lower, upper = np.transpose(found)
        truth = labels.mean()
        covered = np.mean((lower <= truth) & (truth <= upper))
        margin = np.mean(upper - lower) / 2
        needed = np.quantile(abs(estimates - truth), 0.95)
        print(
            f"{name:8} {len(labels):6} {truth:6.4f} {estimates.mean():9.4f} {covered:8.3f} {margin:7.4f} {needed:7.4f}"
            f" {margin / needed:6.2f}"
        )


def mechanisms(rounds: int) -> None:
    """Prints the margins in percentage points for 1,500 people, with the rule and tolerated loss of a real round."""
    print("share  epsilon", *(f"{name:>14}" for name in REAL_SETTINGS))
    features = np.random.default_rng(0).normal(size=(1500, 5))
    for share, epsilon in itertools.product((0.05, 0.5), (0.5, 1, 2, 3)):
        labels = (np.arange(1500) < share * 1500).astype(np.int64)
        margins = []
        for mechanism, settings in REAL_SETTINGS.items():
            run = partial(simulate, mechanism=mechanism, epsilon=epsilon, settings=settings, test_size=0)
            intervals = [run(features, labels, seed=seed).result.shares[1].interval for seed in range(rounds)]
            margins.append(50 * np.diff(intervals).mean())
        print(f"{share:5.2f} {epsilon:8}", *(f"{margin:14.1f}" for margin in margins), flush=True)


def counted_peers(prepared: experiment.PreparedRun, done: experiment.Run) -> Sequence[int | str]:
    """Returns the peers whose share the round states, without reading its result."""
    if not prepared.config.resamples:
        return list(done.noisy.peers)
    reporting = set(done.noisy.clusters.tolist())
    if prepared.engine == "population":
        left = draw_leaving(prepared.local_round)
        return [peer for peer, cluster in enumerate(prepared.clusters) if cluster in reporting and peer not in left]
    listed = [event for event in done.facts if isinstance(event, Listed)]
    rosters = {one: sorted(event.peer for event in listed if event.cluster == one) for one in reporting}
    pools = {event.cluster: int.from_bytes(event.pool, "little") for event in done.facts if isinstance(event, Pooled)}
    return [peer for one in reporting for place, peer in enumerate(rosters[one]) if pools[one] >> place & 1]


def engines(rounds: int) -> None:
    print("round                   engine      covered       mean error (standard error)")
    for name, (engine, settings) in ROUNDS.items():
        chosen = config.load("breast-cancer", ["data.peers=40", "clusters.minimum_size=8", *settings])
        covered, errors = 0, []
        for seed in range(rounds):
            done = experiment.run(chosen, engine=engine, seed=seed)
            if not done.result.shares:
                continue
            prepared = experiment.prepare(chosen, engine=engine, seed=seed)
            peers = np.array(counted_peers(prepared, done))
            assert len(peers) == sum(done.result.pools)
            truth = prepared.split.train_labels[peers].mean()
            estimate = done.result.shares[1]
            covered += estimate.interval[0] <= truth <= estimate.interval[1]
            errors.append(estimate.share - truth)
        error = f"{np.mean(errors):+.3f} ({np.std(errors) / len(errors) ** 0.5:.3f})"
        print(f"{name:23} {engine:10} {covered:4} of {len(errors):<5}  {error}", flush=True)


def printed_margin(result: Result, truth: float) -> tuple[bool, int]:
    """Returns whether the short answer's margin holds for the class that it names first, and that margin in points."""
    line = shares.in_brief(result)[0]
    share = int(re.findall(r"(\d+) %", line)[0])
    margin = int(re.findall(r"(\d+) point", line)[0])
    return abs(share - 100 * truth) <= margin, margin


def largest(rounds: int) -> None:
    """Prints how often the margin holds for 300 people in ten equal classes, with and without its widening."""
    print("mechanism      clusters  covered  margin  covered if not widened  margin")
    features = np.random.default_rng(0).normal(size=(300, 1))
    labels = np.random.default_rng(0).permutation(300) % 10
    for mechanism, clusters in LARGEST:
        settings = REAL_SETTINGS[mechanism] | {"learner.method": "plain"}
        run = partial(simulate, mechanism=mechanism, settings=settings, test_size=0, model="naive_bayes")
        results = [run(features, labels, clusters=clusters, seed=seed).result for seed in range(rounds)]
        covered, margin = np.mean([printed_margin(result, 0.1) for result in results], axis=0)
        with mock.patch.object(shares, "_widening", return_value=1.0):
            without, narrow = np.mean([printed_margin(result, 0.1) for result in results], axis=0)
        print(f"{mechanism:14} {clusters:8} {covered:8.3f} {margin:7.1f} {without:23.3f} {narrow:7.1f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["tables", "mechanisms", "engines", "largest"])
    parser.add_argument("folder", type=Path, nargs="?", default=Path())
    parser.add_argument("--rounds", type=int)
    given = parser.parse_args()
    warnings.simplefilter("ignore")
    if given.part == "tables":
        tables(given.folder, given.rounds or 10_000)
    elif given.part == "mechanisms":
        mechanisms(given.rounds or 10)
    elif given.part == "largest":
        largest(given.rounds or 1000)
    else:
        engines(given.rounds or 200)


if __name__ == "__main__":
    main()
