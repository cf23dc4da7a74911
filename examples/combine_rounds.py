"""Combines real rounds in which different people answered the same question.

    python examples/combine_rounds.py NEW_ROWS.csv FOLDER FOLDER ...

Each folder is the `--out` of a learner. The program prints the share of each class among the people of all rounds, with
its 95 % margin, and the mean of the models' predictions for the new rows. It needs pandas. It reads only what the
learners have saved, so it costs no privacy.

The margin allows for the privacy noise, and not for who took part. It holds for one class, and not for all at once.
It is not proved, but `benchmarks/combined_rounds.py` measures how often it holds.
"""

import json
import sys
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd

from p2p_labeldp import LabelDPError, load_model


@dataclass
class Round:
    """A saved round. Both tables have a row for each cluster with a report."""

    folder: Path
    question: str
    clusters: pd.DataFrame  # the members of the cluster's pool, and their flip probability
    counts: pd.DataFrame  # the number of reports with each class


def read_round(folder: Path) -> Round | None:
    """Reads a saved round. Returns None if nobody has reported."""
    result = json.loads((folder / "result.json").read_text(encoding="utf-8"))
    if not result["outcomes"].get("reported"):
        return None
    if result.get("mechanism") != "resampling" or "pools" not in result:
        raise SystemExit(f"{folder} is not a round of resampling that states its shares; leave it out.")
    clusters = pd.DataFrame(result["clusters"]).assign(members=result["pools"]).set_index("id")
    classes = [share["label"] for share in result["shares"]]
    events = pd.read_json(folder / "facts.jsonl", lines=True)  # here a label is always an index into the classes
    reports = events.loc[events["fact"] == "Accepted", ["cluster", "label"]].astype(int)
    counts = pd.crosstab(reports["cluster"], reports["label"])
    counts = counts.reindex(columns=range(len(classes)), fill_value=0)  # also the classes that nobody has reported
    counts.columns = classes
    return Round(folder, result.get("question", ""), clusters.loc[counts.index], counts)


def read_rounds(folders: list[Path]) -> list[Round]:
    """Reads the rounds that have reports, and checks that they belong together."""
    if len({folder.resolve() for folder in folders}) < len(folders):
        raise SystemExit("A folder is given twice, which would make the margin too small; give each once.")
    rounds = []
    for folder in folders:
        if saved := read_round(folder):
            rounds.append(saved)
        else:
            print(f"{folder} has no report, so its people are not counted.", file=sys.stderr)
    if not rounds:
        raise SystemExit("No round has a report, so there is nothing to combine.")
    first = rounds[0]
    for other in rounds:
        if other.question != first.question or set(other.counts.columns) != set(first.counts.columns):
            raise SystemExit(f"{other.folder} has another question or other classes than {first.folder}; leave it out.")
    return rounds


def shares_with_margins(counts: np.ndarray, members: np.ndarray, flips: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Returns the share of each class and its 95 % margin. Each argument has a row for each cluster of all rounds.

    A round's own share is never negative, so a mean of such shares would overstate a rare class. This function adds up
    the estimates of the clusters instead, which can be negative, and limits only their sum.
    """
    members, flips = members[:, None], flips[:, None]
    reports = counts.sum(axis=1, keepdims=True)
    reported = counts / reports
    gain = flips / (counts.shape[1] - 1)  # the probability that a label of another class is flipped to this one
    contrast = 1 - flips - gain
    holders = members * (reported - gain) / contrast
    shares = np.clip(holders.sum(axis=0) / members.sum(), 0, 1)

    # The noise has two sources: the flips, and the selection of a random member for each report.
    possible_holders = np.clip(holders, 0, members)
    of_flips = possible_holders * flips * (1 - flips) + (members - possible_holders) * gain * (1 - gain)
    spread = np.where(reports > 1, reported * (1 - reported), 1 / 4)  # one report shows none, so take the largest
    of_selection = members**2 * spread / np.maximum(reports - 1, 1)
    variance = ((of_flips + of_selection) / contrast**2).sum(axis=0)

    # Two standard deviations suffice for a common class. But if few reports have a class, they understate its variance.
    # As in Wilson's interval, the margin therefore allows for some more of them, each as heavy as the heaviest report.
    heaviest = (members / (reports * contrast)).max()
    margins = 2 * (np.sqrt(variance + heaviest**2) + heaviest) / members.sum()
    return shares, margins


def combined_shares(rounds: list[Round]) -> pd.DataFrame:
    """Returns a row for each class, with its share among the people of all rounds and the margin."""
    counts = pd.concat([one.counts for one in rounds])  # matches the classes by their names
    clusters = pd.concat([one.clusters for one in rounds])
    members, flips = clusters["members"].to_numpy(), clusters["flip_probability"].to_numpy()
    shares, margins = shares_with_margins(counts.to_numpy(), members, flips)
    return pd.DataFrame({"share": shares, "margin": margins}, index=counts.columns)


def scores_of(one: Round, new_rows: pd.DataFrame) -> pd.DataFrame:
    """Returns a model's scores, with sorted classes. One round can have the text "10", and another the number."""
    model = load_model(one.folder)
    scores = pd.DataFrame(model.predict_proba(new_rows), columns=model.classes_)
    with suppress(ValueError):
        scores.columns = pd.to_numeric(scores.columns)
    return scores.sort_index(axis="columns", kind="stable")


def mean_prediction(rounds: list[Round], new_rows: pd.DataFrame) -> pd.DataFrame:
    """Returns the score of each class for each new row. A model counts by the reports that it has learned from."""
    scores = [scores_of(one, new_rows) for one in rounds]
    reports = [one.counts.to_numpy().sum() for one in rounds]
    return pd.DataFrame(np.average(scores, axis=0, weights=reports), columns=scores[0].columns)


def main(new_rows: str, *folders: str) -> None:
    rounds = read_rounds([Path(folder) for folder in folders])
    people = sum(one.clusters["members"].sum() for one in rounds)
    print(f"Shares among {people} people, with their 95 % margins:")
    for name, share, margin in combined_shares(rounds).itertuples():
        print(f"  {name}: {100 * share:.1f} % ± {100 * margin:.1f} points")
    print("Mean of the models' predictions:")
    print(mean_prediction(rounds, pd.read_csv(new_rows)).round(3).to_string())


if __name__ == "__main__":
    if len(sys.argv) < 3:
        raise SystemExit(__doc__)
    try:
        main(*sys.argv[1:])
    except (LabelDPError, OSError) as error:
        raise SystemExit(str(error)) from error
