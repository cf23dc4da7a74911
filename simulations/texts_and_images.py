"""Accuracy by epsilon on texts and images, with a pretrained encoder: resampling beside randomized response.

Each SOURCE becomes one panel of the figure. It is a CSV file with the columns text and label, which may be compressed
as .gz, or a folder of images with one subfolder for each class.

Features are public, so an encoder that was trained on other data costs no privacy. Texts go through
sentence-transformers/all-MiniLM-L6-v2, and images through facebook/dinov2-small. Both are loaded by name from Hugging
Face, and give 384 features. A label that a reader can tell from its text or image is not protected by any of this. That
is so in the usual benchmarks, which therefore measure only the accuracy.

Each point is the mean of three runs of a ``sweep``, with the seeds 1 to 3, and its bar spans these runs. A fifth of
the rows tests the model. Resampling has the flips of a real round, against a malicious learner and with a tolerated
loss of 0.25. Its guarantee is (epsilon, 1/s^2) against the learner alone. That of randomized response (uniform_rr) is
stronger: it has delta = 0 and holds against everybody. Each mechanism trains with its default method.

    pip install sentence-transformers pillow pandas
    OPENBLAS_NUM_THREADS=1 python simulations/texts_and_images.py SOURCE... [--quick] [--out simulations/results]

The script writes texts_and_images.csv and .svg. It checks no claim, because the data are yours. Features and finished
runs are saved in --work, so an interrupted run continues.
"""

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np

import p2p_labeldp
from lib import curve_styles, encoders
from lib.frame import Simulation, arguments, legend_below
from p2p_labeldp.errors import ConfigurationError, LabelDPError

EPSILONS, TRIALS = (0.2, 0.5, 1.0, 2.0, 4.0), 3
QUICK_EXAMPLES = 500
REAL_ROUND = {"exchange.adversary": "malicious", "mechanism.tolerated_loss": 0.25}
FIGURES = ("accuracy", "accuracy_non_private", "local_epsilon")
CURVES = {"resampling": curve_styles.RESAMPLING, "uniform_rr": curve_styles.RANDOMIZED_RESPONSE}


def rows_of(source: Path, work: Path, *, quick: bool) -> list[dict[str, Any]]:
    """Encodes one source, and returns a row of the table for each run."""
    try:
        import pandas as pd
    except ImportError as exc:
        raise ConfigurationError(f"{exc}; pip install pandas") from exc
    examples = encoders.read(source, QUICK_EXAMPLES if quick else None)
    table = pd.DataFrame(encoders.features(examples, work / "features")).assign(label=examples.labels)
    name = source.resolve().name.partition(".")[0]
    about = {"source": name, "encoder": examples.encoder, "rows": len(table), "classes": len(set(examples.labels))}
    rows = []
    for mechanism in CURVES:
        print(f"{name}: simulating {mechanism}", file=sys.stderr, flush=True)
        done = p2p_labeldp.sweep(
            table,
            label="label",
            vary={"epsilon": EPSILONS[1::2] if quick else EPSILONS},
            settings={"mechanism.kind": mechanism} | (REAL_ROUND if mechanism == "resampling" else {}),
            trials=1 if quick else TRIALS,
            seed=1,
            out=work / name / mechanism,
        )
        for row in done.rows:
            if row["error"]:
                raise ConfigurationError(row["error"])
            run = {"mechanism": mechanism, "epsilon": row["mechanism.target_epsilon"], "seed": row["seed"]}
            rows.append(about | run | {figure: round(row[figure], 4) for figure in FIGURES})
    return rows


def accuracies(rows: Sequence[dict[str, Any]], mechanism: str) -> dict[float, list[float]]:
    """Returns the accuracies of a mechanism's runs by epsilon."""
    found: dict[float, list[float]] = {}
    for row in rows:
        if row["mechanism"] == mechanism:
            found.setdefault(float(row["epsilon"]), []).append(float(row["accuracy"]))
    return found


def without_privacy(rows: Sequence[dict[str, Any]]) -> float:
    """Returns the mean accuracy of the models that were trained on true labels."""
    return float(np.mean([float(row["accuracy_non_private"]) for row in rows]))


def draw(axis: Any, rows: Sequence[dict[str, Any]]) -> None:
    """Draws the panel of one source."""
    for mechanism, style in CURVES.items():
        by_epsilon = accuracies(rows, mechanism)
        values = np.array(list(by_epsilon.values()))
        means = values.mean(axis=1)
        spans = np.abs([means - values.min(axis=1), values.max(axis=1) - means])
        axis.errorbar(list(by_epsilon), means, spans, capsize=3, **style.options())
    axis.axhline(without_privacy(rows), **curve_styles.WITHOUT_PRIVACY.options())
    title = "{source}: {rows:,} examples, {classes} classes\n{encoder}".format(**rows[0])
    axis.set_title(title, fontsize=10, parse_math=False)
    axis.set(xscale="log", xlabel=r"$\varepsilon$", ylabel="held-out accuracy", ylim=(0, 1))
    axis.set_xticks(list(by_epsilon), [f"{epsilon:g}" for epsilon in by_epsilon])
    axis.minorticks_off()
    axis.grid(alpha=0.3)


def main() -> int:
    """Runs everything that is not finished, writes the table and the figure, and prints the mean accuracies."""
    parser = arguments(__doc__, quick=f"{QUICK_EXAMPLES} examples, two epsilons and one seed")
    parser.add_argument("sources", metavar="SOURCE", type=Path, nargs="+", help="table of texts, or folder of images")
    parser.add_argument("--work", type=Path, default=Path("runs/texts_and_images"), help="folder for finished parts")
    given = parser.parse_args()
    simulation, panels = Simulation.of(__file__, given), []
    for source in given.sources:
        try:
            panels.append(rows_of(source, given.work, quick=given.quick))
        except LabelDPError as exc:
            parser.exit(2, f"{source}: {exc}\n")
    simulation.write_table((row for rows in panels for row in rows), header=[f"p2p_labeldp {p2p_labeldp.__version__}"])
    with simulation.figure(1, len(panels), size=(1 + 4.5 * len(panels), 4), squeeze=False) as (figure, axes):
        for axis, rows in zip(axes[0], panels, strict=True):
            draw(axis, rows)
        legend_below(figure, columns=3)
    for rows in panels:
        print(f"{rows[0]['source']}, without privacy {without_privacy(rows):.3f}; accuracy by epsilon:")
        for mechanism, style in CURVES.items():
            means = (f"{epsilon:g}: {np.mean(values):.3f}" for epsilon, values in accuracies(rows, mechanism).items())
            print(f"  {style.name:21s}" + "  ".join(means))
    return 0


if __name__ == "__main__":
    sys.exit(main())
