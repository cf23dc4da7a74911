"""Parts that all simulations share: options, table, figure and final message.

``python simulations/NAME.py`` puts ``simulations/`` on the import path, so a simulation imports this file as
``lib.frame``. pytest does the same (pyproject.toml).

    simulation = Simulation.from_command_line(__file__, __doc__, quick="what --quick leaves out")
    simulation.write_table(rows, header=["notes that no column contains"])
    with simulation.figure(1, 3, size=(11, 3.8)) as (figure, axes): ...
    return simulation.verdict(failures, held="all claims hold")
"""

import argparse
import csv
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any, get_type_hints

from p2p_labeldp.errors import LabelDPError
from p2p_labeldp.reports import plots

RESULTS = Path(__file__).parents[1] / "results"


def arguments(doc: str | None, *, quick: str) -> argparse.ArgumentParser:
    """Returns a parser for ``--quick``, ``--out`` and folders; see ``Simulation.from_command_line``."""
    parser = argparse.ArgumentParser(description=doc, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help=quick)
    parser.add_argument("--out", type=Path, default=RESULTS, help="folder for the table and the figure")
    return parser


@dataclass(frozen=True, slots=True, kw_only=True)
class Simulation:
    """One run of one simulation.

    Args:
        name: Name of the script without its suffix.
        quick: Whether ``--quick`` was given. The files are then called NAME_quick.
        out: Folder for the table and the figure.
        folders: Other folders that were given, by option.
    """

    name: str
    quick: bool
    out: Path
    folders: Mapping[str, Path | None] = field(default_factory=dict)

    @classmethod
    def from_command_line(
        cls, script: str, doc: str | None, *, quick: str, folders: Mapping[str, str] | None = None
    ) -> Simulation:
        """Reads ``--quick``, ``--out`` and the simulation's own options. ``--help`` prints the script's docstring.

        Args:
            script: The script's ``__file__``.
            doc: The script's ``__doc__``.
            quick: What ``--quick`` leaves out.
            folders: Options that name folders, with a description of each.
        """
        parser = arguments(doc, quick=quick)
        for option, help_text in (folders or {}).items():
            parser.add_argument(f"--{option}", dest=option, type=Path, help=help_text)
        given = parser.parse_args()
        return cls.of(script, given, folders={option: getattr(given, option) for option in folders or {}})

    @classmethod
    def of(
        cls, script: str, given: argparse.Namespace, *, folders: Mapping[str, Path | None] = MappingProxyType({})
    ) -> Simulation:
        """Creates a run from parsed arguments, for a simulation with additional options."""
        return cls(name=Path(script).stem, quick=given.quick, out=given.out, folders=folders)

    @property
    def stem(self) -> Path:
        """Path of the results without a suffix."""
        return self.out / (f"{self.name}_quick" if self.quick else self.name)

    def write_table(self, rows: Iterable[Mapping[str, object]], *, header: Sequence[str] = ()) -> None:
        """Writes the CSV file: each line of ``header`` after "# ", then the column names, then the rows (at least
        one)."""
        table = list(rows)
        self.out.mkdir(parents=True, exist_ok=True)
        with self.stem.with_suffix(".csv").open("w", newline="") as file:
            file.writelines(f"# {line}\n" for line in header)
            writer = csv.DictWriter(file, list(table[0]), lineterminator="\n")
            writer.writeheader()
            writer.writerows(table)
        print(f"the table is {file.name}")

    @contextmanager
    def figure(self, rows: int = 1, columns: int = 1, *, size: tuple[float, float], **axes: Any) -> Iterator[Any]:
        """Yields (figure, axes) of matplotlib's ``subplots``, and then saves the figure as .svg.

        Args:
            rows: Rows of panels.
            columns: Columns of panels.
            size: Width and height in inches.
            axes: Other arguments of ``subplots``.
        """
        with plots.default_style({}):
            from matplotlib.figure import Figure

            figure = Figure(figsize=size, layout="constrained")
            yield figure, figure.subplots(rows, columns, **axes)
        self.save_figure(figure)

    def save_figure(self, figure: Any) -> None:
        """Saves a figure as .svg. The same figure gives the same bytes with the same version of matplotlib."""
        self.out.mkdir(parents=True, exist_ok=True)
        with plots.default_style({"svg.hashsalt": self.name}):
            figure.savefig(self.stem.with_suffix(".svg"), metadata={"Date": None})
        print(f"the figure is {self.stem.with_suffix('.svg')}")

    def verdict(self, failures: Iterable[str], *, held: str) -> int:
        """Prints the claims that fail, or else ``held``. Returns the exit status, 1 if a claim fails."""
        failed = list(failures)
        print("\n".join(f"FAILS: {line}" for line in failed) if failed else held)
        return 1 if failed else 0


def exit_status_of(main: Callable[[], int]) -> int:
    """Runs a script that needs data or an extra. If they are missing, it prints one line and returns status 2."""
    try:
        return main()
    except LabelDPError as exc:
        print(f"{Path(sys.argv[0]).name}: {exc}", file=sys.stderr)
        return 2


def legend_below(figure: Any, *, columns: int) -> None:
    """Draws one legend for all panels of a figure, with each name once, in the order of the panels."""
    named: dict[str, Any] = {}
    for axis in figure.axes:
        handles, labels = axis.get_legend_handles_labels()
        named |= {label: handle for label, handle in zip(labels, handles, strict=True) if label not in named}
    figure.legend(named.values(), named.keys(), loc="outside lower center", ncols=columns, frameon=False, fontsize=9)


def read_table(path: Path) -> tuple[list[str], list[dict[str, str]]]:
    """Returns the header lines, without "# ", and the rows of a table that ``write_table`` wrote."""
    lines = path.read_text().splitlines()
    above = [line for line in lines if line.startswith("#")]
    return [line.removeprefix("# ") for line in above], list(csv.DictReader(lines[len(above) :]))


def read_rows[Row](path: Path, kind: type[Row]) -> list[Row]:
    """Returns the rows of a table as objects of the frozen dataclass that they were written from. Its fields are str,
    int or float."""
    types = get_type_hints(kind)
    return [kind(**{name: types[name](value) for name, value in row.items()}) for row in read_table(path)[1]]
