"""Label differential privacy without a trusted server.

Each peer holds one labelled example. The peers of a public cluster flip their labels. Each peer requests the flipped
label of one uniformly chosen member and forwards it, encrypted for the learner, with its own features. The learner
trains on these reports.

The folders, from the bottom up; a module imports only from the lines above its own:

- ``errors``, ``user_state``, ``durable_files``: exceptions and range checks; the user's state directory; locks and
  flushes of files
- ``randomness``, ``events``: all random numbers; everything that a round records
- ``crypto``, ``data``, ``mechanisms``: keys, signatures, encryption; data sets and users' tables; mechanisms for labels
- ``config``: configuration files
- ``accounting``, ``learning``, ``auditing``: upper bounds of epsilon; models; lower bounds of epsilon from observed
  rounds
- ``protocol``: the state machines of peers and learner, without I/O
- ``network``: sockets, clocks and disks
- ``engines``, ``results``: three ways to run a round; its result and signed statement
- ``experiment``, ``updates``: from a configuration to a result; the whole pipeline of private model updates
- ``reports``, ``sites``: tables, plots, the HTML report, the dashboard; a study among organisations
- ``api``, ``deployment``: the Python functions, comparing and measuring; files for containers
- ``cli``: the commands

Importing the package is cheap: the names below are imported when they are first used.
"""

from __future__ import annotations

from importlib import import_module

from p2p_labeldp._version import __version__
from p2p_labeldp.legacy import import_hook as _import_hook  # noqa: F401  # legacy: lets old import paths work

TYPE_CHECKING = False  # importing `typing` would take longer than importing this package
if TYPE_CHECKING:
    from typing import Any

    from p2p_labeldp.accounting.planning import RosterPlan, plan_roster, roster_epsilon
    from p2p_labeldp.api.accountant import Accountant
    from p2p_labeldp.api.audits import audit
    from p2p_labeldp.api.estimator import LabelDPClassifier
    from p2p_labeldp.api.federation import federate
    from p2p_labeldp.api.learner_round import open_round
    from p2p_labeldp.api.notebook import account, compare, measure, plan, simulate
    from p2p_labeldp.api.released_labels import ReleasedLabels, release_labels
    from p2p_labeldp.api.take_part import take_part
    from p2p_labeldp.config import Config, load
    from p2p_labeldp.errors import ConfigurationError, LabelDPError
    from p2p_labeldp.experiment import Run, run
    from p2p_labeldp.results.result import Result

__all__ = [
    "Accountant",
    "Config",
    "ConfigurationError",
    "LabelDPClassifier",
    "LabelDPError",
    "ReleasedLabels",
    "Result",
    "RosterPlan",
    "Run",
    "__version__",
    "account",
    "audit",
    "compare",
    "federate",
    "load",
    "measure",
    "open_round",
    "plan",
    "plan_roster",
    "release_labels",
    "roster_epsilon",
    "run",
    "simulate",
    "take_part",
]

_HOMES = {
    "accounting.planning": ("RosterPlan", "plan_roster", "roster_epsilon"),
    "api.accountant": ("Accountant",),
    "api.audits": ("audit",),
    "api.estimator": ("LabelDPClassifier",),
    "api.federation": ("federate",),
    "api.notebook": ("account", "compare", "measure", "plan", "simulate"),
    "api.released_labels": ("ReleasedLabels", "release_labels"),
    "api.learner_round": ("open_round",),
    "api.take_part": ("take_part",),
    "config": ("Config", "load"),
    "errors": ("ConfigurationError", "LabelDPError"),
    "experiment": ("Run", "run"),
    "results.result": ("Result",),
}


def __getattr__(name: str) -> Any:
    for module, names in _HOMES.items():
        if name in names:
            return getattr(import_module(f"{__name__}.{module}"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
