"""The table and the figure that ``compare --epsilons`` saves."""

import csv
import io
import textwrap
from dataclasses import asdict

from p2p_labeldp.api.comparing.curves_result import Curves
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.reports import plots
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.results.spreadsheet_text import as_text
from p2p_labeldp.wording import printable

TABLE = "compare.csv"
FIGURE = "compare.png"


def write(curves: Curves, directory: RunDirectory) -> bool:
    """Writes the table and the figure, each completely or not at all. Returns whether the figure could be drawn."""
    directory.write_files({TABLE: table_of(curves)})
    try:
        picture = plots.as_png(curves.figure(), dpi=plots.DPI)
    except Exception as exc:  # Matplotlib has errors of many kinds, and none is a reason to withhold the answer
        reason = printable(textwrap.shorten(str(exc), 200)) or type(exc).__name__
        warn_caller([f"the figure could not be drawn ({reason}), but {TABLE} has its numbers"], UserWarning)
        return False
    directory.write_files({FIGURE: picture})
    return True


def table_of(curves: Curves) -> str:
    """Returns a line of CSV for each point. The file may be passed on alone, so it says what its scores rest on."""
    about = {"data": curves.data, "trials": curves.comparisons[0].trials, "scores_from": "true labels, not private"}
    records = [asdict(point) | about for point in curves.points]
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(records[0])
    for record in records:
        writer.writerow(as_text(printable(cell)) if isinstance(cell, str) else cell for cell in record.values())
    return text.getvalue()
