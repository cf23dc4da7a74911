"""Label differential privacy without a trusted server.

Each peer holds one labelled example. The peers of a public cluster flip their labels. Each peer requests the flipped
label of one uniformly chosen member and forwards it, encrypted for the learner, with its own features. The learner
trains on these reports.

The folders, from the bottom up; a module imports only from the lines above its own:

- ``errors``, ``user_state``, ``durable_files``: exceptions and range checks; the user's state directory; locks and
  flushes of files
- ``randomness``, ``events``: all random numbers; everything that a round records
- ``config``, ``crypto``, ``data``, ``mechanisms``: configuration files; keys, signatures, encryption; examples, data
  sets and users' tables; mechanisms for labels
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

from p2p_labeldp import _old_names as _old_names  # lets old import paths work
from p2p_labeldp._version import __version__

TYPE_CHECKING = False  # importing `typing` would take longer than importing this package
if TYPE_CHECKING:
    from typing import Any

    from p2p_labeldp.accounting.planning import RosterPlan, plan_roster, roster_epsilon
    from p2p_labeldp.api.accountant import Accountant
    from p2p_labeldp.api.audits import audit
    from p2p_labeldp.api.estimator import LabelDPClassifier
    from p2p_labeldp.api.federation import federate
    from p2p_labeldp.api.notebook import account, compare, measure, plan, simulate
    from p2p_labeldp.api.released_labels import ReleasedLabels, release_labels
    from p2p_labeldp.api.take_part import open_round, take_part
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
    "simulate": "api.notebook",
    "account": "api.notebook",
    "plan": "api.notebook",
    "measure": "api.notebook",
    "audit": "api.audits",
    "compare": "api.notebook",
    "federate": "api.federation",
    "open_round": "api.take_part",
    "take_part": "api.take_part",
    "release_labels": "api.released_labels",
    "ReleasedLabels": "api.released_labels",
    "LabelDPClassifier": "api.estimator",
    "Accountant": "api.accountant",
    "load": "config",
    "run": "experiment",
    "Config": "config",
    "Run": "experiment",
    "Result": "results.result",
    "plan_roster": "accounting.planning",
    "roster_epsilon": "accounting.planning",
    "RosterPlan": "accounting.planning",
    "LabelDPError": "errors",
    "ConfigurationError": "errors",
}


def __getattr__(name: str) -> Any:
    if name not in _HOMES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_HOMES[name]}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
