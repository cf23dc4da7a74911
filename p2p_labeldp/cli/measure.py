"""``measure``: privacy and accuracy against cluster size."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer
from msgspec.structs import asdict

from p2p_labeldp.cli.options.data_source import Mechanism, Overrides
from p2p_labeldp.cli.options.measuring import Steps, progress_lines
from p2p_labeldp.cli.output import answers
from p2p_labeldp.cli.output.answers import refusing
from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from p2p_labeldp.api.measuring import MeasureSettings, Row

HELP = """Measure privacy and accuracy for several cluster sizes.

\b
The result has for each size
  - the exact epsilon at delta = 1/size^2 against the learner
  - the measured epsilon with a confidence interval; it is no guarantee
  - a lower bound from plain rounds, and whether the reports have the
    stated distribution
  - for comparison: epsilon with a trusted shuffler, with 1 colluder, the
    local epsilon, and the paper's order of magnitude
  - the accuracy of models trained on the configuration's data, in clusters
    of at least this size

The population engine runs the rounds, and umbrella sampling over its random draws gives the interval. With --engine
processes or virtual, communicating peers run them. Each round then has as many clusters as --peers allows, and the
interval comes from the flip rate. The option --mechanism names another mechanism, such as cluster_rr, or your class. It
gets a lower bound from 20,000 trials, and fails if that is above its stated epsilon. With classes = 2, a
flip_probability and sample(labels, rng), it is measured like resampling.

The directory DIR gets measure.jsonl, measure.csv and the figure as measure.png, .svg and .pdf. After an interruption,
start the same command again: it skips the sizes that measure.jsonl has for the same settings.

Examples:

\b
    p2p-labeldp measure --set mechanism.flip_probability=0.1 --sizes 8,64,512,4096 --trials 20000 --out runs/sizes
    p2p-labeldp measure digits --sizes 8,16,32,64 --jobs 2 --out measured
    p2p-labeldp measure --engine processes --sizes 8,16 --peers 128 --out real
    p2p-labeldp measure --mechanism mine.py:Resampling --sizes 8,16 --trials 100000 --out mine
"""

SIZES = "8,16,32,64,128,256,512,1024"
COLUMNS = {
    "size": "cluster_size",
    "flip": "flip_probability",
    "delta": "delta",
    "measured": "epsilon_measured",
    "interval": "interval",
    "exact": "epsilon",
    "at least": "epsilon_lower",
    "conforms": "verdict",
    "accuracy": "accuracy",
    "non-private": "accuracy_non_private",
    "shuffle": "shuffle_epsilon",
    "1 colluder": "mate_epsilon",
    "at delta": "mate_delta",
    "local": "local_epsilon",
    "paper ~": "paper_epsilon",
    "trials": "trials",
    "stated": "epsilon",
    "verdict": "verdict",
}
_MEASURED = (
    "size",
    "flip",
    "delta",
    "measured",
    "interval",
    "exact",
    "at least",
    "conforms",
    "accuracy",
    "non-private",
)
_COMPARED = ("size", "shuffle", "1 colluder", "at delta", "local", "paper ~", "trials")
_STATED = ("size", "delta", "stated", "at least", "verdict", "accuracy", "non-private")
_TARGET = """\
each size has the flips that epsilon {:g} needs; to see epsilon fall with the size, fix the flip probability:
    p2p-labeldp measure --set mechanism.flip_probability=0.1 --sizes 8,64,512,4096 --trials 20000 --out runs/sizes"""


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
            help="Plain rounds of a cluster for each lower bound. Default: 1,000,000; with peers, those of one round.",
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
    mechanism: Mechanism = None,
    seed: Annotated[int, typer.Option("--seed", metavar="N", help="Seed of all random choices, 0 to 2^64 - 1.")] = 0,
    confidence: Annotated[
        float, typer.Option("--confidence", metavar="C", help="Confidence of each interval and lower bound.")
    ] = 0.99,
    jobs: Annotated[
        int, typer.Option("--jobs", metavar="N", help="Sizes measured at the same time, each in a process.")
    ] = 1,
    dask: answers.Dask = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the rows as one JSON object.")] = False,
    quiet: Annotated[bool, typer.Option("--quiet", help="Show no progress.")] = False,
    steps: Steps = 300_000,
) -> None:
    from p2p_labeldp import config

    chosen = config.load(configuration, overrides or [])  # before slow imports, so that errors appear at once
    wanted = _parsed(sizes)

    from p2p_labeldp.api.measuring import MeasureSettings, check, result_files, saved_rows, sweep
    from p2p_labeldp.api.measuring.row import plain
    from p2p_labeldp.engines.peer_source import PEERS
    from p2p_labeldp.reports import measurements

    if peers is not None and engine == "population":
        raise ConfigurationError(f"{peers} given; it needs --engine processes or virtual", field="--peers")
    with refusing(steps="--steps"):
        question = MeasureSettings(
            config=chosen,
            trials=trials,
            seed=seed,
            confidence=confidence,
            engine=engine,
            peers=PEERS if peers is None else peers,
            mechanism=mechanism,
            steps=steps,
        )
        check(question, sizes=wanted, jobs=jobs, dask=dask)
    directory = Path(out)
    with saved_rows.opened(directory) as rows, refusing():
        known = sorted(set(wanted) & set(rows.answers(question)))
        count, done = len(set(wanted)), len(known)

        def say(line: str) -> None:
            if not quiet:
                typer.echo(line, err=True)

        def on_row(row: Row) -> None:
            nonlocal done
            done += 1
            say(f"{done} of {count} sizes done; size {row.cluster_size}: {measurements.measured(plain(row))}")

        def playing(number: int, of: int) -> None:
            say(f"round {number} of {of} begins")

        again = f", {', '.join(map(str, known))} measured already" if known else ""
        say(f"sizes: {count}, {_trials_text(question, wanted)}{again}")

        found = sweep(
            question,
            sizes=wanted,
            kept=rows,
            jobs=jobs,
            dask=dask,
            on_row=on_row,
            playing=playing,
            progress=progress_lines(quiet),
        )
        result_files.write(found, directory)
    if as_json:
        typer.echo(json.dumps({"rows": [plain(row) for row in found]}, allow_nan=False))
    else:
        runs = mechanism or (f"{engine} engine" if question.kind is None else question.kind.key)
        about = f"{configuration}, {runs}, {_trials_text(question, wanted)}, confidence {confidence:g}, seed {seed}"
        tables = [_table(found, columns) for columns in ([_MEASURED, _COMPARED] if question.resamples else [_STATED])]
        typer.echo("\n\n".join([about, *tables, "\n".join(_notes(found))]))
        if chosen.mechanism.flip_probability is None and not found[0].mechanism:
            typer.echo(_TARGET.format(chosen.mechanism.target_epsilon))


def _trials_text(question: MeasureSettings, sizes: Sequence[int]) -> str:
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


def _table(rows: Sequence[Row], columns: Sequence[str]) -> str:
    """Returns the table with right-aligned columns. Upper bounds are rounded up, lower bounds down."""
    from p2p_labeldp.reports.measurements import percent

    heads = [f"{percent(rows[0].confidence)} {head}" if head == "interval" else head for head in columns]
    lines = [heads, *([_cell(row, COLUMNS[head]) for head in columns] for row in rows)]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    return "\n".join("  ".join(cell.rjust(width) for cell, width in zip(line, widths, strict=True)) for line in lines)


def _notes(rows: Sequence[Row]) -> Iterator[str]:
    from p2p_labeldp.reports import measurements

    yield from (f"measured: {text}" for name, text in measurements.METHODS.items() if name in {r.method for r in rows})
    yield "at least: lower bound from plain rounds; it assumes only that rounds are independent"
    if rows[0].claim:
        yield f"the mechanism's epsilon is {rows[0].claim}; a lower bound can only refute it"
    if rows[0].flip_probability is not None:
        yield "epsilon is that of one label against the learner; 'paper' is an order of magnitude"
        yield "'1 colluder' is a member that follows the protocol; against a malicious member only 'local' holds"
    for reason in dict.fromkeys(row.no_interval for row in rows if row.no_interval):
        sizes = ", ".join(str(row.cluster_size) for row in rows if row.no_interval == reason)
        yield f"size {sizes}: no interval: {reason}"
    for row in rows:
        if contradiction := measurements.contradiction(asdict(row)):
            yield f"size {row.cluster_size}: {contradiction}"


def _cell(row: Row, name: str) -> str:
    from p2p_labeldp.reports.measurements import interval
    from p2p_labeldp.reports.rounding import digits_up, places_down, places_up

    value = interval(asdict(row)) if name == "interval" else getattr(row, name)
    if value is None:
        return "none"
    if isinstance(value, str | int):
        return str(value)
    if name in ("delta", "mate_delta"):
        return digits_up(value)
    if name == "flip_probability":
        return f"{value:.5g}"
    if name == "epsilon_lower":
        return places_down(value)
    return f"{value:.3f}" if name.startswith(("accuracy", "epsilon_measured")) else places_up(value)
