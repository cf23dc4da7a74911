"""The table and the figure of a comparison at several epsilons."""

from dataclasses import asdict

from p2p_labeldp.comparing.output import figures
from p2p_labeldp.comparing.record import CurvesRecord
from p2p_labeldp.reports import plots
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.results.spreadsheet_text import as_csv

TABLE = "compare.csv"
FIGURE = "compare.png"


def write(curves: CurvesRecord, directory: RunDirectory) -> bool:
    """Writes the table and the figure, each completely or not at all. Returns whether the figure could be drawn."""
    directory.write_files({TABLE: table_of(curves)})
    drawn = []
    with plots.warning_of_failure(f"but {TABLE} has its numbers"):
        drawn = plots.save(figures.figure(curves), directory.path / FIGURE, without="pdf")
    return bool(drawn)


def table_of(curves: CurvesRecord) -> str:
    """Returns a line of CSV for each point. The file may be passed on alone, so it says what its scores rest on."""
    first = curves.comparisons[0]
    source = "true labels, not private"
    about = {"data": curves.data, "trials": first.trials, "scores_from": source, "auc_trials": first.auc_trials}
    records = [asdict(point) | about for point in curves.points]
    for record in records:
        record["method"] = record.pop("method")  # a new column comes last, since programs may count columns
    return as_csv(records)
