"""The public interface: the names that the API reference documents, in the order of its page.

Users may rely on a name that is added here, so a later change needs an upgrade step in the changelog.
``tests/compatibility/public.txt`` records the names with their arguments, so that a change cannot pass unnoticed.
"""

import inspect
import pkgutil
import re
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Entry:
    """A documented function or class.

    Args:
        path: Where programs import it from, without ``p2p_labeldp.``.
        returned: Whether it is a class that programs only get as a result. Its constructor is then not documented.
        internal: Attributes and methods that have no underscore, but are for the package's own use.
    """

    path: str
    returned: bool = False
    internal: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        return self.path.rpartition(".")[2]

    @property
    def module(self) -> str:
        return f"p2p_labeldp.{self.path}".rpartition(".")[0]

    @property
    def value(self) -> Any:
        return getattr(pkgutil.resolve_name(self.module), self.name)

    def members(self) -> list[str]:
        """Returns the public attributes and methods of a class, without those that it inherits from another library."""
        if not inspect.isclass(self.value):
            return []
        own = [base for base in self.value.__mro__ if base.__module__.startswith("p2p_labeldp")]
        names = dict.fromkeys(name for base in own for name in [*inspect.get_annotations(base), *vars(base)])
        # scikit-learn adds methods such as `set_fit_request` to each estimator.
        return [name for name in names if not re.fullmatch(r"_.*|set_\w+_request", name) and name not in self.internal]


TOPICS = {
    "Train a model": (
        Entry("LabelDPClassifier"),
        Entry("release_labels"),
        Entry("ReleasedLabels", returned=True),
        Entry("simulate"),
        Entry("api.simulation.Simulated", returned=True),
        Entry("load_model"),
        Entry("api.saved_classifier.SavedClassifier", returned=True, internal=("values",)),
        Entry("federate"),
        Entry("FederatedModel", returned=True, internal=("of", "run")),
    ),
    "Compute privacy": (
        Entry("Rule", returned=True, internal=("of", "named")),
        Entry("plan"),
        Entry("api.notebook.PlanResult", returned=True),
        Entry("account"),
        Entry("api.notebook.AccountResult", returned=True),
        Entry("accounting.guarantee.Guarantee", returned=True),
        Entry("Accountant"),
        Entry("plan_roster"),
        Entry("RosterPlan", returned=True),
        Entry("roster_epsilon"),
    ),
    "Run a real learner or peer": (
        Entry("open_round"),
        Entry("api.learner_round.OpenRound", returned=True),
        Entry("take_part"),
        Entry("api.take_part.PeerOutcome", returned=True),
        Entry("events.Event", returned=True, internal=("shown_as",)),
        Entry("events.Joined", returned=True, internal=("shown_as",)),
        Entry("events.Committed", returned=True, internal=("shown_as",)),
        Entry("events.Asked", returned=True, internal=("shown_as",)),
        Entry("events.Reported", returned=True, internal=("shown_as",)),
    ),
    "Measure and compare": (
        Entry("sweep"),
        Entry("sweeping.Sweep", returned=True),
        Entry("audit"),
        Entry("api.audits.AuditResult", returned=True),
        Entry("measure"),
        Entry("api.notebook.MeasureResult", returned=True),
        Entry("measuring.Row", returned=True),
        Entry("compare"),
        Entry("comparing.Comparison", returned=True),
        Entry("comparing.Compared", returned=True),
        Entry("comparing.PairedDifference", returned=True),
        Entry("comparing.Curves", returned=True),
        Entry("comparing.CurvePoint", returned=True),
    ),
    "Run a protocol of your own": (
        Entry("Node"),
        Entry("Message"),
        Entry("run_nodes"),
        Entry("search_faults"),
        Entry("serve_node"),
    ),
    "Run a configuration": (
        Entry("load"),
        Entry("Config", returned=True),
        Entry("run"),
        Entry("Run", returned=True),
        Entry("experiment.prepare"),
        Entry("cli.main"),
    ),
    "Read a result": (
        Entry("Result", returned=True),
        Entry("results.result.ViewResult", returned=True),
        Entry("results.result.ClusterResult", returned=True),
        Entry("results.result.Accuracy", returned=True),
        Entry("results.result.LearnerResult", returned=True),
        Entry("results.effects.Effects", returned=True),
        Entry("results.result.NoisyReports", returned=True),
        Entry("optional.updates.shared_result.SharedResult", returned=True),
    ),
    "Randomize one update": (Entry("optional.updates.mechanisms.separated.Separated", returned=True),),
    "Errors and warnings": (
        Entry("LabelDPError"),
        Entry("ConfigurationError", internal=("wording",)),
        Entry("errors.PrivacyError"),
        Entry("errors.BudgetExhausted"),
        Entry("errors.ClusterTooSmall"),
        Entry("errors.UnsupportedComposition"),
        Entry("errors.PrivacyWarning"),
    ),
}
ENTRIES = [entry for entries in TOPICS.values() for entry in entries]
