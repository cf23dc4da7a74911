"""Reads the classes of a saved run as numbers, such as ratings from 1 to 5.

    python examples/ratings.py NEW_ROWS.csv FOLDER

The folder is the `--out` of a run on your table, or of a learner. The program prints the people's mean rating with its
95 % margin, and the expected rating of each new row. It needs pandas. It reads only the saved run, so it costs no
privacy. Do not use it for numbers that are only codes, because their mean has no meaning.

The margin is cautious, but not proved. It allows for the privacy noise, and not for who took part.
"""

import json
import sys
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from p2p_labeldp import LabelDPError, load_model


def expected_ratings(folder: Path, new_rows: pd.DataFrame) -> np.ndarray:
    """Returns the mean rating that the model expects of people like each row."""
    model = load_model(folder)
    return np.asarray(model.predict_proba(new_rows) @ model.classes_.astype(float))


def read_reports(folder: Path) -> pd.DataFrame:
    """Returns the cluster and label of each report. In the events, a label is always an index into the classes."""
    events = pd.read_json(folder / "facts.jsonl", lines=True)
    return events.loc[events["fact"] == "Accepted", ["cluster", "label"]].astype(int)


def mean_with_margin(result: dict[str, Any], reports: pd.DataFrame) -> tuple[float, float]:
    """Returns the mean rating and its 95 % margin, from the content of `result.json` and the reports.

    The `label` of a report is no rating, but an index into the classes, whose ratings are `values`.
    """
    values = np.array([float(share["label"]) for share in result["shares"]])
    clusters = pd.DataFrame(result["clusters"]).assign(pool=result["pools"]).set_index("id").loc[reports["cluster"]]

    # A flip pulls a rating towards the middle of the scale, so each report is pushed outwards by as much.
    contrast = 1 - clusters["flip_probability"].to_numpy() * len(values) / (len(values) - 1)
    corrected = values.mean() + (values[reports["label"]] - values.mean()) / contrast

    # A cluster counts by its pool, however many of its reports were lost.
    weights = clusters["pool"].to_numpy() / reports.groupby("cluster").transform("size").to_numpy()
    weights /= weights.sum()
    mean = weights @ corrected

    # The flips and the selections each add at most the variance of a sample of these reports, hence the factor 2.
    # The last term allows for three people whose rare rating no report shows.
    variance = 2 * weights**2 @ (corrected - mean) ** 2
    margin = 2 * np.sqrt(variance) + 3 * np.ptp(values) / len(reports)
    return np.clip(mean, values.min(), values.max()), margin


def main(new_rows: Path, folder: Path) -> None:
    result = json.loads((folder / "result.json").read_text(encoding="utf-8"))
    if "shares" not in result or "sums" in result:
        raise SystemExit(f"{folder} has no reports of flipped labels; give a round of resampling that has some.")
    classes = pd.Series([share["label"] for share in result["shares"]])
    if pd.to_numeric(classes, errors="coerce").isna().any():
        raise SystemExit(f"The classes are {', '.join(classes)}; give a round whose classes are all numbers.")
    mean, margin = mean_with_margin(result, read_reports(folder))
    print(f"Mean rating, with its 95 % margin: {mean:.2f} ± {margin:.2f}")
    if result["learner"]["method"] != "risk":
        raise SystemExit("This model gives no probabilities, and so no expected rating; it needs the method risk.")
    print("Expected rating of each new row:")
    print(*expected_ratings(folder, pd.read_csv(new_rows)).round(2), sep="\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    try:
        main(*map(Path, sys.argv[1:]))
    except (LabelDPError, OSError) as error:
        raise SystemExit(str(error)) from error
