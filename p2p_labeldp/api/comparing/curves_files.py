"""The table and the figure that ``compare --epsilons`` saves."""

from dataclasses import asdict

from p2p_labeldp.api.comparing.curves_result import Curves
from p2p_labeldp.reports import plots
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.results.spreadsheet_text import as_csv

TABLE = "compare.csv"
FIGURE = "compare.png"


def write(curves: Curves, directory: RunDirectory) -> bool:
    """Writes the table and the figure, each completely or not at all. Returns whether the figure could be drawn."""
    directory.write_files({TABLE: table_of(curves)})
    picture = b""
    with plots.warning_of_failure(f"but {TABLE} has its numbers"):
        picture = plots.as_png(curves.figure(), dpi=plots.DPI)
    if picture:
        directory.write_files({FIGURE: picture})
    return bool(picture)


def table_of(curves: Curves) -> str:
    """Returns a line of CSV for each point. The file may be passed on alone, so it says what its scores rest on."""
    about = {"data": curves.data, "trials": curves.comparisons[0].trials, "scores_from": "true labels, not private"}
    return as_csv([asdict(point) | about for point in curves.points])
