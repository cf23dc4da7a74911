"""The help and the options of ``compare``."""

from dataclasses import dataclass
from functools import cached_property
from typing import Annotated

import typer

from p2p_labeldp.cli.help_layout import Layout
from p2p_labeldp.cli.options import data_source
from p2p_labeldp.cli.options.flattening import Options, Usage
from p2p_labeldp.cli.options.settings import Settings
from p2p_labeldp.cli.output import answers
from p2p_labeldp.config.uses import Use

HELP = """\
All mechanisms of `run` are compared with DP-SGD and with no privacy, at the same epsilon. --mechanism FILE.py:NAME adds
your own. Each one runs several times on the population engine, each time with new held-out rows and random choices. The
confidence interval of the mean accuracy accounts for rows that trials share.

The verdict compares resampling with flipping alone, by the AUC if there are two classes. There, flipping alone also
gets fits that know the flip probability, which `run` does not have, and its best fit counts.

The same epsilon does not mean the same protection. The table says against whom epsilon holds, and the answer ends
with the command that trains the best mechanism as it was scored. --json also says who sees the true labels, and what is
released.

The options are those of `run`. No setting depends on labels, but the accuracies do: they are computed from the true
labels of all rows. Only compare on data that you may see, and do not publish the accuracies as private results.
With --dask, the workers get your table with its labels.

Examples:

\b
    p2p-labeldp compare --csv patients.csv --label diagnosis --epsilon 1
    p2p-labeldp compare digits --epsilon 0.5 --trials 20 --json
"""


class ComparedTable(data_source.TableOptions):
    epsilon: Annotated[
        float | None, typer.Option(metavar="E", help="Epsilon of every mechanism. Default: as configured, or 1.")
    ]


class _Settings(Settings):
    flip: None  # all mechanisms get the same epsilon
    loss: None


@dataclass(frozen=True, kw_only=True)
class CompareOptions(Options):
    configuration: data_source.Configuration = None
    table: ComparedTable
    settings: _Settings
    trials: Annotated[int, typer.Option(metavar="N", help="Runs of each mechanism, 2 to 1000.")] = 10
    seed: data_source.Seed = None
    overrides: data_source.Overrides = None
    data_dir: data_source.DataDir = None
    as_json: Annotated[bool, typer.Option("--json", help="Print the comparison as one JSON object.")] = False
    quiet: answers.Quiet = False
    mechanism: data_source.Mechanism = None
    dask: answers.Dask = None
    verbose: answers.Verbose = False

    @cached_property
    def source(self) -> data_source.Subject:
        """The configuration or table, with the settings of all options."""
        shortcuts = self.settings.shortcuts(self.overrides)
        return self.table.subject(self.configuration, seed=self.seed, overrides=self.overrides, shortcuts=shortcuts)

    def check(self) -> None:
        self.source.check_keys(Use("compare"))


USAGE = Usage(
    module="compare",
    options=CompareOptions,
    help=HELP,
    layout=Layout(
        headings={
            "The comparison": "--epsilon --trials --mechanism --seed --dask",
            "The round": "--peers --cluster-size --clusters --adversary --model --set --data-dir",
            "Your own table": f"--label --csv --classes {data_source.READING_OPTIONS}",
            "Output": "--json --quiet --verbose",
        },
        common="--label --epsilon --peers --cluster-size --adversary --model --trials",
    ),
)
