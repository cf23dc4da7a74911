"""``examples``: writes rows of a data set as files for ``peer``, to try a round by hand."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Annotated

import typer

from p2p_labeldp.cli.options import data_source, misplaced
from p2p_labeldp.cli.output import new_file
from p2p_labeldp.errors import ConfigurationError, refusing_path, renaming_field

HELP = """\
The rows are training rows of the data set or of your table. Each file is the example of one peer. It contains a true
label, so only its owner can read it. Existing files are not overwritten.

Examples:

\b
    p2p-labeldp examples breast-cancer --count 3 --out people
    p2p-labeldp examples --csv patients.csv --label diagnosis --count 3 --out people
"""
DEFAULT = "breast-cancer"


def command(
    name: Annotated[
        str | None, typer.Argument(metavar="NAME", help=f"Data set. Default: {DEFAULT}.", show_default=False)
    ] = None,
    csv: Annotated[str | None, typer.Option(metavar="FILE", help="Your table, with a header line.")] = None,
    label: Annotated[str | None, typer.Option(metavar="COLUMN", help="Label column of your table.")] = None,
    count: Annotated[int, typer.Option(metavar="N", help="Number of examples.")] = 3,
    out: Annotated[str, typer.Option(metavar="DIR", help="Directory for the files; created if missing.")] = "people",
) -> None:
    from p2p_labeldp import config, experiment

    if count < 2:
        raise ConfigurationError(f"{count} given; at least 2 are needed", field="--count")
    if (csv is None) != (label is None):
        raise ConfigurationError("--csv needs --label, and --label needs --csv; give both or neither")
    if csv is not None and name is not None:
        raise ConfigurationError(f"given together with {name!r}; give only one of them", field="--csv")
    directory = Path(out)
    files = [directory / f"{i}.json" for i in range(count)]
    present = next((file for file in files if file.exists()), None)
    if present is not None:
        raise ConfigurationError(f"{str(present)!r} exists already; choose a new directory", field="--out")
    data = {"name": name or DEFAULT} if csv is None else {"csv": csv, "label": label}
    fields = {**data_source.OF_A_TABLE, "data.name": "NAME", "data.peers": "--count"}
    with misplaced.without_reading_options(), renaming_field(fields):
        split = experiment.split_of(config.from_mapping({"data": {**data, "peers": count}}), seed=None)
    with refusing_path(out, "written to", field="--out"):
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    for i, file in enumerate(files):
        label = split.label_space.classes[int(split.train_labels[i])]
        content = json.dumps({"features": split.train_features[i].tolist(), "label": label})
        new_file.write(str(file), content.encode() + b"\n", mode=0o600, field="--out", kind=new_file.EXAMPLE)
    typer.echo(f"{count} examples in {out}; classes: {','.join(split.label_space.classes)}")
