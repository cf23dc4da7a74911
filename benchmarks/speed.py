"""CPU time and memory of the commands and functions, on a small input and on one ten times as large.

    python benchmarks/speed.py [WORD ...] [--table FILE --label COLUMN] [--rows 500]

It prints a Markdown table, and needs Linux and pandas. Words select the rows that contain one of them, such as
``audit``, ``commands`` or ``functions``. The exit status is 1 if something has failed.

The inputs are random rows of your table, or of an invented one with six numbers and four categories. Five classes are
the fifths of its most varied number, and the groups are ranges of that number.

A command is a new process, so its time includes the imports. A function runs in a fork of a process that has loaded the
libraries, but has none of its results in a cache. Memory is the peak of that process. Everything has one thread. Quick
work is repeated in turns with its floor, and the means count. Growth is the time of the large input, divided by that of
the small one.

The floor is what a user would write for the same job with the usual libraries. It checks and proves nothing.

    look, examples, predict   pandas reads the table, and describes, writes or scores it
    run, simulate, sweep,     KMeans, flips and selections in NumPy, and LogisticRegression, once for each run; with a
      compare, the classifier   seed also the model without privacy, once for each trial
    release_labels, deploy    the same without a model; for deploy, a key and a file for each peer
    federate                  the same number of rounds of clipped gradients with Gaussian noise, in NumPy
    audit                     NumPy plays as many rounds as the audit has trials and steps; a class of your own
                                plays the rounds of the search and the count, and LogisticRegression attacks them
    measure                   the floors of its audits and of its runs
    account, plan, rosters,   dp-accounting, for one pool and one pair of data sets; the package has to find the worst
      Accountant                of all, and to search for a plan, so it cannot reach a ratio of 1
    the other commands        Python imports the libraries that they cannot do without
    run_nodes                 a loop over a heap of messages
    Separated                 NumPy adds Gaussian noise

Rounds among real parties mostly wait for messages. ``rounds.py`` and ``large_deployment.py`` measure them.
"""

import argparse
import os
import sys
import tempfile
from collections.abc import Iterable, Sequence
from contextlib import chdir
from functools import partial
from pathlib import Path

from speed_parts import commands, inputs
from speed_parts.timing import Case, Failed, Timed, in_fork, in_turns

COLUMNS = ("feature", "inputs", "CPU s", "MiB", "floor, s", "ratio", "growth")


def line(*cells: str) -> str:
    return "| " + " | ".join([*cells, *[""] * (len(COLUMNS) - len(cells))]) + " |"


def figure(value: float | None) -> str:
    """Returns two significant digits, or all digits before the point."""
    if value is None:
        return "—"
    return f"{value:,.0f}" if value >= 9.95 else f"{value:#.2g}" if value >= 0.001 else f"{value:.5f}"


def row(case: Case, found: Sequence[Timed]) -> str:
    def both(values: Iterable[float | None]) -> str:
        return "; ".join(map(figure, values))

    return line(
        case.name,
        f"{'; '.join(f'{size:,}' for size in case.sizes)} {case.unit}" if case.unit else "",
        both(one.seconds for one in found),
        both(one.mebibytes for one in found),
        both(one.floor for one in found),
        both(one.floor and one.seconds / one.floor for one in found),
        figure(found[1].seconds / found[0].seconds) if found[1:] else "",
    )


def show_progress(text: str) -> None:
    """Shows a line that the next one replaces. In a pipe, the rows themselves are the progress."""
    if sys.stderr.isatty():
        print(f"\r\x1b[K{text}", end="", file=sys.stderr, flush=True)


def print_rows(heading: str, cases: Iterable[Case], words: Sequence[str]) -> list[bool]:
    """Measures and prints the cases that the words select. Returns whether each has succeeded."""
    chosen = [case for case in cases if not words or any(word in f"{heading} {case.name}".lower() for word in words)]
    succeeded = []
    if chosen:
        print(line(f"**{heading}**"), flush=True)
    for number, case in enumerate(chosen, 1):
        show_progress(f"{heading}, {number} of {len(chosen)}: {case.name}")
        try:
            text = row(case, [in_turns(case, size) for size in case.sizes])
            succeeded.append(True)
        except Failed as reason:
            text = line(case.name, f"failed: {reason}")
            succeeded.append(False)
        show_progress("")
        print(text, flush=True)
    return succeeded


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", type=str.lower, metavar="WORD", help="a part of the rows' names")
    parser.add_argument("--table", type=lambda name: Path(name).resolve(), help="a CSV file; default: an invented one")
    parser.add_argument("--label", help="its column of labels")
    parser.add_argument("--rows", type=int, default=500, help="rows of the small input; default: 500")
    given = parser.parse_args()
    if (given.table is None) != (given.label is None):
        parser.error("give both --table and --label, or neither")
    rows = (given.rows, 10 * given.rows)
    os.environ.update(OPENBLAS_NUM_THREADS="1", OMP_NUM_THREADS="1", PYTHONDONTWRITEBYTECODE="")
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        os.environ["XDG_STATE_HOME"] = folder
        try:
            in_fork(partial(inputs.write, given.table, given.label, rows))
        except Failed as reason:
            parser.error(str(reason))
        print(line(*COLUMNS), line(*["---"] * len(COLUMNS)), sep="\n")
        succeeded = print_rows("Commands", commands.cases(rows), given.words)

        # Only now, because Linux counts the memory of this process as the first peak of a command that it starts.
        from speed_parts import functions

        succeeded += print_rows("Functions", functions.cases(rows), given.words)
    if not succeeded:
        parser.error(f"no row contains {' or '.join(given.words)}; leave the words out to see all rows")
    return 0 if all(succeeded) else 1


if __name__ == "__main__":
    sys.exit(main())
