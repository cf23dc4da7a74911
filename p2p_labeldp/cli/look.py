"""``look``: shows how a table is read, before anything runs."""

from __future__ import annotations

import dataclasses
import json
import math
from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, Any

import typer

from p2p_labeldp.cli.options import data_source
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.output import new_file
from p2p_labeldp.cli.output.answers import Verbose, refuse_given
from p2p_labeldp.config import Clusters, Data
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.reports.terminal import layout

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables import Finding, Look, UserTable

MOST_ON_PAGE = 500  # columns and notes
HELP = """\
FILE is a table with a header line and one row for each person: CSV or text, Excel, LibreOffice, Parquet, Stata, SPSS or
SAS. It can be packed as gz or zip. It is not changed, and nothing is run. --label names the column to protect.

Each question comes with an option that answers it. The command at the end contains a suggested answer to all of them:
read it before you paste it.

With --public-table, the command reads both tables as `federate` does. It shows the labels, categories and numbers of
FILE that the public table would not match.

Examples:

\b
    p2p-labeldp look patients.xlsx
    p2p-labeldp look patients.xlsx --label diagnosis
    p2p-labeldp look patients.xlsx --label diagnosis --read age:999= --page look.html
    p2p-labeldp look patients.xlsx --label diagnosis --public-table published.csv
"""
SCREEN_ONLY = " (on this screen only: it depends on single labels)"
MOST = 40  # columns or remarks that are shown without --verbose
_MOST_LABELS = 8  # columns that are listed as possible labels
_OF_FINDING = ("kind", "text", "column", "answer", "open", "reads_labels")  # its keys in --json


@grouped(
    "table",
    data_source.TableOptions,
    after={"file": "label classes leave_out keep read sheet separator decimal encoding"},
)
def command(
    file: Annotated[str, typer.Argument(metavar="FILE", help="The table.")],
    page: Annotated[
        str | None, typer.Option(metavar="PAGE", help="Write the same as an HTML page to this file.")
    ] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the same as one JSON object.")] = False,
    public_table: Annotated[
        str | None, typer.Option(metavar="FILE", help="Compare the table with this public one, for private updates.")
    ] = None,
    verbose: Verbose = False,
    *,
    table: data_source.TableOptions,
) -> None:
    if public_table is not None:
        refuse_given({"page": page}, "given, but a comparison shows protected cells and is not saved; leave it out")
        _compare(file, public_table, table, as_json=as_json, verbose=verbose)
        return
    from p2p_labeldp.cli.output import progress
    from p2p_labeldp.data import user_tables
    from p2p_labeldp.data.user_tables import ready_command
    from p2p_labeldp.data.user_tables.choices import column_choices

    choices = table.choices()
    with renaming_field({**data_source.OF_A_TABLE, "data.csv": "FILE"}), progress.long_step(f"reading {file}"):
        examination = user_tables.look(file, label=table.label, choices=choices)
        continued = None
        if (label := examination.label) is not None:
            examination, answered = ready_command.previewed(examination, choices)
            if answered is not None:
                ready = examination.table if answered == choices else examination.again(answered).table
                assert ready is not None  # no question is open
                settings, notes = _for_cluster_size(ready)
                examination = dataclasses.replace(examination, findings=(*examination.findings, *notes))
                continued = ready_command.ready_command(file, label, answered, settings=settings)
    if page is not None:
        step = next_step(file, examination, continued)
        corrected = label in column_choices(choices.read, examination.rows)
        if corrected or any(finding.reads_labels and finding.answer for finding in examination.findings):
            step = "The command to continue is on the screen only, because it depends on single labels.", ""
        new_file.write(page, page_of(file, examination, *step).encode(), mode=0o666, field="--page", kind=new_file.PAGE)
    if as_json:
        typer.echo(json.dumps(plain(file, examination, continued), ensure_ascii=False))
    else:
        layout.show(sections(file, examination, continued, verbose=verbose))


def _compare(file: str, public: str, table: data_source.TableOptions, *, as_json: bool, verbose: bool) -> None:
    """Prints what a public table would not match in a protected one."""
    if table.label is None:
        raise ConfigurationError("missing; name the column that the model is to predict", field="--label")
    from p2p_labeldp.cli.output import progress, table_notes
    from p2p_labeldp.data.user_tables import UnsettledTable, ready_command
    from p2p_labeldp.optional.updates import table_comparison

    with renaming_field({**data_source.OF_A_TABLE, "data.csv": "FILE", "updates.public_table": "--public-table"}):
        try:
            with progress.long_step(f"reading {file}"):
                comparison = table_comparison.look(file, public, label=table.label, choices=table.choices())
        except UnsettledTable as exc:
            raise table_notes.unsettled(exc) from exc
    continued = (
        None if comparison.questions else ready_command.ready_command(file, table.label, table.choices(), public=public)
    )
    if as_json:
        typer.echo(json.dumps(plain(file, comparison, continued), ensure_ascii=False))
    else:
        origin = layout.TextSection("Public", [f"Types, ranges and categories are taken from {public}."])
        layout.show([origin, *sections(file, comparison, continued, verbose=verbose)])


def _for_cluster_size(table: UserTable) -> tuple[list[str], list[Finding]]:
    """Returns a setting for `run` and a note about it, if the table is too small for usual clusters."""
    from p2p_labeldp.data.user_tables import Finding

    usual_size = Clusters().minimum_size
    peers = len(table) - math.ceil(len(table) * Data(name="any").test_share)
    if peers >= usual_size:
        return [], []
    text = (
        f"only {peers} rows are left for training, fewer than the {usual_size} of a usual cluster, so the command"
        " lowers clusters.minimum_size; so small a cluster needs much noise, and a useful model needs several hundred"
        " rows"
    )
    return [f"clusters.minimum_size={peers}"], [Finding(text=text, kind="few rows")]


def plain(file: str, found: Look, continued: str | None) -> dict[str, Any]:
    """Returns the object that ``--json`` prints. ``continued`` is the suggested next command, if there is one."""
    return {
        "file": file,
        "rows": len(found.rows),
        "columns": [dataclasses.asdict(column) for column in found.columns],
        "findings": [
            {key: getattr(finding, key) for key in _OF_FINDING} | {"answer": list(finding.answer)}
            for finding in found.findings
        ],
        "command": continued,
    }


def sections(file: str, found: Look, continued: str | None, *, verbose: bool = False) -> list[layout.TextSection]:
    """Returns the answer for the terminal: columns, remarks, open questions and the next step."""
    from p2p_labeldp.data.user_tables.findings import short
    from p2p_labeldp.data.user_tables.merged_notes import merged

    most = None if verbose else MOST
    shown = [(short(column.name, 30), str(column)) for column in found.columns[:most]]
    table: list[layout.Part] = [
        f"{short(file, 80)}: {len(found.rows):,} rows, {len(found.columns)} columns. The file is not changed.",
        layout.listing(shown, ("column", "read as")),
    ]
    if len(shown) < len(found.columns):
        table.append(f"and {len(found.columns) - len(shown)} more columns; --verbose shows all")
    known = [finding for finding in found.findings if not finding.open]
    questions = _listed(found.questions, most)
    sentence, next_command = next_step(file, found, continued)
    return [
        layout.TextSection("Table", table),
        # The table above has the number of gaps in each column.
        layout.TextSection("To know", _listed(known if verbose else merged(known, ["gaps"]), most)),
        layout.TextSection("Settle", ["These questions need an answer before a run:", *questions] if questions else []),
        layout.TextSection("Next", [sentence, layout.Commands([next_command] if next_command else [])]),
    ]


def _listed(findings: Sequence[Finding], most: int | None) -> list[layout.Part]:
    texts = [f"{finding.text}{SCREEN_ONLY if finding.reads_labels else ''}" for finding in findings[:most]]
    if len(texts) < len(findings):
        texts.append(f"and {len(findings) - len(texts)} more; --verbose shows all")
    return [layout.Bullets(texts)] if texts else []


def next_step(file: str, found: Look, continued: str | None) -> tuple[str, str]:
    """Returns a sentence that tells the user what to do next, and the command for it (empty if there is none)."""
    from p2p_labeldp.data.user_tables.findings import quoted

    if continued is not None:
        answers = any(finding.answer for finding in found.findings)
        return f"To continue{' with the answers suggested above' if answers else ''}:", continued
    if found.label is not None:
        return "Settle the questions above, in the file or with the options that they name, and look again.", ""
    possible = [column.name for column in found.columns if column.can_be_label]
    label = possible[-1] if possible else "COLUMN"
    listed = ", ".join(map(repr, [label, *possible[:-1]][:_MOST_LABELS]))
    if len(possible) > _MOST_LABELS:
        listed += f" and {len(possible) - _MOST_LABELS:,} more"
    named = f" It can be one of {listed}." if possible else ""
    return (
        f"Which column is to be protected?{named} Name it and look again:",
        quoted(["p2p-labeldp", "look", file, "--label", label]),
    )


def page_of(file: str, found: Look, next_step: str, next_command: str) -> str:
    """Returns the HTML page that shows how the table in ``file`` is read. ``next_command`` can be empty.

    The page shows counts and cell texts of the table. It omits notes that depend on individual labels, and even
    their number. It has no line numbers either, so it can be shown to anyone who may see the features.
    """
    from p2p_labeldp.data.user_tables.findings import saved_notes, short
    from p2p_labeldp.reports.html import markup

    public = [finding for finding in found.findings if not finding.reads_labels]
    shown = found.columns[:MOST_ON_PAGE]
    return markup.filled(
        "look.html",
        title=f"How {short(file, 80)} is read",
        found=found,
        columns=[(short(one.name, 60), dataclasses.replace(one, missing=0), one.missing or "") for one in shown],
        to_settle=saved_notes([finding for finding in public if finding.open])[:MOST_ON_PAGE],
        to_know=saved_notes([finding for finding in public if not finding.open])[:MOST_ON_PAGE],
        next_step=next_step,
        next_command=next_command,
    )
