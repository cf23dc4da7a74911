"""``measure``: privacy and accuracy against cluster size."""

from __future__ import annotations

import csv
import json
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.cli.options.data_source import Overrides
from p2p_labeldp.cli.output.answers import refusing
from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from p2p_labeldp.studies.measuring import Question, Row

HELP = """Measure privacy and accuracy for several cluster sizes.

\b
The result has for each size
  - the exact epsilon at delta = 1/size^2 against the learner
  - epsilon against the learner and 1 member that follows the protocol
  - for comparison: the local epsilon, epsilon with a trusted shuffler, and
    the paper's order of magnitude
  - a lower bound on epsilon, measured in many rounds, and whether the
    reports have the stated distribution
  - the accuracy of models trained on the configuration's data, in clusters
    of at least this size

The population engine runs the rounds: a million take seconds. With --engine processes or virtual, communicating peers
run them, with as many clusters per round as --peers allows. --mechanism measures your own mechanism. It must have
classes = 2, a flip_probability and sample(labels, rng).

The directory DIR gets measure.jsonl, measure.csv and the figure as measure.png, .svg and .pdf. After an interruption,
start the same command again: it skips the sizes that measure.jsonl has for the same configuration, seed and trials.

Examples:

\b
    p2p-labeldp measure breast-cancer --out measured --sizes 8,16,32,64
    p2p-labeldp measure digits --set mechanism.flip_probability=0.1 --jobs 2 --out measured
    p2p-labeldp measure --engine processes --sizes 8,16 --peers 128 --out real
    p2p-labeldp measure --mechanism mine.py:Resampling --sizes 8,16 --trials 100000 --out mine
"""

SIZES = "8,16,32,64,128,256,512,1024"
COLUMNS = {
    "size": "cluster_size",
    "flip": "flip_probability",
    "delta": "delta",
    "measured": "epsilon_lower",
    "exact": "epsilon",
    "shuffle": "shuffle_epsilon",
    "1 colluder": "mate_epsilon",
    "at delta": "mate_delta",
    "local": "local_epsilon",
    "paper ~": "paper_epsilon",
    "trials": "trials",
    "conforms": "verdict",
    "accuracy": "accuracy",
    "non-private": "accuracy_non_private",
}


def command(
    configuration: Annotated[
        str, typer.Argument(metavar="[NAME|PATH]", help="Configuration to measure.", show_default=True)
    ] = "breast-cancer",
    overrides: Overrides = None,
    out: Annotated[str, typer.Option("--out", metavar="DIR", help="Directory for rows, table and figure.")] = ...,  # type: ignore[assignment]  # typer: required
    sizes: Annotated[str, typer.Option("--sizes", metavar="S,S,...", help="Cluster sizes.")] = SIZES,
    trials: Annotated[
        int | None,
        typer.Option(
            "--trials",
            metavar="N",
            help="Rounds of a cluster for each measured bound. Default: 1,000,000; with peers, those of one round.",
        ),
    ] = None,
    engine: Annotated[
        str,
        typer.Option(
            "--engine", metavar="population|virtual|processes", help="How to run the rounds: as arrays, or with peers."
        ),
    ] = "population",
    peers: Annotated[
        int | None, typer.Option("--peers", metavar="N", help="Peers per round, not for population. Default: 256.")
    ] = None,
    mechanism: Annotated[
        str | None,
        typer.Option("--mechanism", metavar="FILE.py:NAME", help="Measure this mechanism. MODULE:NAME works too."),
    ] = None,
    seed: Annotated[int, typer.Option("--seed", metavar="N", help="Seed of all random choices, 0 to 2^64 - 1.")] = 0,
    confidence: Annotated[
        float, typer.Option("--confidence", metavar="C", help="Confidence of each measured bound.")
    ] = 0.99,
    jobs: Annotated[
        int, typer.Option("--jobs", metavar="N", help="Sizes measured at the same time, each in a process.")
    ] = 1,
    dask: Annotated[
        str | None, typer.Option("--dask", metavar="ADDRESS", help="Measure on the workers of this Dask scheduler.")
    ] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the rows as one JSON object.")] = False,
    quiet: Annotated[bool, typer.Option("--quiet", help="Show no progress.")] = False,
) -> None:
    """Runs ``p2p-labeldp measure``, which ``HELP`` describes."""
    from p2p_labeldp import config

    chosen = config.load(configuration, overrides or [])  # before slow imports, so that errors appear at once
    wanted = _parsed(sizes)

    from p2p_labeldp.engines.peer_source import PEERS
    from p2p_labeldp.studies.measuring import Question, check, saved_rows, sweep
    from p2p_labeldp.studies.measuring.row import plain

    if peers is not None and engine == "population":
        raise ConfigurationError(f"{peers} given; it needs --engine processes or virtual", field="--peers")
    with refusing():
        question = Question(
            config=chosen,
            trials=trials,
            seed=seed,
            confidence=confidence,
            engine=engine,
            peers=PEERS if peers is None else peers,
            mechanism=mechanism,
        )
        check(question, sizes=wanted, jobs=jobs, dask=dask)
    directory = Path(out)
    with saved_rows.opened(directory) as rows:
        known = sorted(set(wanted) & set(rows.answers(question)))
        count, done = len(set(wanted)), len(known)

        def say(line: str) -> None:
            if not quiet:
                typer.echo(line, err=True)

        def on_row(row: Row) -> None:
            nonlocal done
            done += 1
            say(f"{done} of {count} sizes: epsilon of {row.cluster_size} is at least {_down(row.epsilon_lower)}")

        def playing(number: int, of: int) -> None:
            say(f"round {number} of {of} begins")

        again = f", {', '.join(map(str, known))} measured already" if known else ""
        say(f"sizes: {count}, {_trials_text(question, wanted)}{again}")

        found = sweep(question, sizes=wanted, kept=rows, jobs=jobs, dask=dask, on_row=on_row, playing=playing)
        _write_csv(found, directory)
        _draw(found, directory)
    if as_json:
        typer.echo(json.dumps({"rows": [plain(row) for row in found]}, allow_nan=False))
    else:
        runs = f"{engine} engine" if mechanism is None else mechanism
        about = f"{configuration}, {runs}, {_trials_text(question, wanted)}, confidence {confidence:g}, seed {seed}"
        typer.echo(_table(found, about))


def _trials_text(question: Question, sizes: Sequence[int]) -> str:
    """Returns the number of trials per cluster size as text: one number, or a range if it depends on the size."""
    trials = sorted({question.trials_at(size) for size in sizes})
    return f"{trials[0]:,} trials each" if len(trials) == 1 else f"{trials[0]:,} to {trials[-1]:,} trials"


def _parsed(sizes: str) -> list[int]:
    try:
        return [int(size) for size in sizes.split(",")]
    except ValueError as exc:
        raise ConfigurationError(
            f"{sizes!r} given; whole numbers separated by commas are needed", field="--sizes"
        ) from exc


def _table(rows: Sequence[Row], title: str) -> str:
    """Returns the table with right-aligned columns. Upper bounds are rounded up, lower bounds down."""
    lines = [list(COLUMNS), *([_cell(row, name) for name in COLUMNS.values()] for row in rows)]
    widths = [max(len(line[column]) for line in lines) for column in range(len(COLUMNS))]
    body = ["  ".join(cell.rjust(width) for cell, width in zip(line, widths, strict=True)) for line in lines]
    notes = [
        "epsilon of one label against the learner; 'measured' is a lower bound, 'paper' an order of magnitude",
        "'1 colluder' is a member that follows the protocol; against a malicious member only 'local' holds",
    ]
    return "\n".join([title, "", *body, "", *notes])


def _cell(row: Row, name: str) -> str:
    from p2p_labeldp.reports.rounding import digits_up, places_up

    value = getattr(row, name)
    if value is None:
        return "none"
    if isinstance(value, str | int):
        return str(value)
    if name in ("delta", "mate_delta"):
        return digits_up(value)
    if name == "flip_probability":
        return f"{value:.5g}"
    if name == "epsilon_lower":
        return _down(value)
    return f"{value:.3f}" if name.startswith("accuracy") else places_up(value)


def _down(value: float) -> str:
    """Formats a lower bound with three decimals, rounded down."""
    return f"{int(value * 1000) / 1000:.3f}"


def _write_csv(rows: Sequence[Row], directory: Path) -> None:
    from p2p_labeldp.studies.measuring.row import plain

    partial = directory / ".measure.csv.partial"
    with partial.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list(plain(rows[0])), lineterminator="\n")
        writer.writeheader()
        writer.writerows(plain(row) for row in rows)
    partial.replace(directory / "measure.csv")


def _draw(rows: Sequence[Row], directory: Path) -> None:
    from p2p_labeldp.reports import plots

    bands = [
        plots.Band(
            cluster_size=row.cluster_size,
            measured=row.epsilon_lower,
            exact=row.epsilon,
            shuffle=row.shuffle_epsilon,
            local=row.local_epsilon,
            accuracy=row.accuracy,
            accuracy_non_private=row.accuracy_non_private,
        )
        for row in rows
    ]
    trials = sorted({row.trials for row in rows})
    rounds = f"{trials[0]:,}" if len(trials) == 1 else f"{trials[0]:,} to {trials[-1]:,}"
    title = (
        rf"$\varepsilon$ at $\delta = 1/s^2$ against the learner: measured ({rows[0].confidence:.4g} confidence,"
        f" {rounds} rounds) and exact"
    )
    plots.save(plots.bands_against_size(bands, title=title), directory / "measure")
