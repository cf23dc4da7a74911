"""Old import paths, which keep working: modules and definitions that were moved or renamed.

An old path gives the same module object as the new one, so ``isinstance`` and patched names keep their meaning, and
``python -m`` with an old path starts the module. All names here are without ``p2p_labeldp.``.
"""

from __future__ import annotations

import importlib
import sys
from importlib.machinery import ModuleSpec, PathFinder

TYPE_CHECKING = False  # every import of the package runs this module, and these imports would take 30 ms
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.abc import Loader
    from types import CodeType, ModuleType
    from typing import Any
else:
    Loader = object

PACKAGE = "p2p_labeldp"

MODULES = {
    "accounting.binomial": "accounting.distributions.binomial",
    "accounting.class_rosters": "accounting.multiclass_rosters",
    "accounting.divergence": "accounting.distributions.hockey_stick",
    "accounting.exact": "accounting.distributions.exact_loss",
    "accounting.federated": "updates.accounting.epsilon",
    "accounting.gaussian": "accounting.dp_sgd.gaussian",
    "accounting.iteration": "accounting.dp_sgd.iteration",
    "accounting.pools": "accounting.distributions.flipped_ones",
    "accounting.reconstruction": "updates.accounting.reconstruction",
    "accounting.renyi": "accounting.dp_sgd.renyi",
    "accounting.resampling": "accounting.cluster",
    "accounting.scan": "accounting.distributions.branch_and_bound",
    "accounting.subsampled": "accounting.dp_sgd.subsampled_gaussian",
    "accounting.tables": "accounting.distributions.reported_ones",
    "accounting.tails": "accounting.distributions.lower_tail",
    "accounting.theorems": "accounting.published_bounds",
    "auditing.checked": "auditing.ranges",
    "auditing.checks": "auditing.hypothesis_tests",
    "auditing.coins": "auditing.shared_randomness",
    "auditing.observed": "auditing.observations",
    "auditing.once": "auditing.no_repeats",
    "auditing.reconstruction": "updates.reconstruction_attack",
    "central": "results.central_mechanisms",
    "cli.answers": "cli.output.answers",
    "cli.dashboard": "cli.options.dashboard",
    "cli.limits": "cli.options.policy",
    "cli.logs": "cli.output.logs",
    "cli.new_file": "cli.output.new_file",
    "cli.owndata": "cli.output.table_notes",
    "cli.progress": "cli.output.progress",
    "cli.reconstruction": "cli.account_reconstruction",
    "cli.simulate": "cli.faults",
    "cli.subject": "cli.options.data_source",
    "cli.tls": "cli.options.tls",
    "clustering": "data.clustering",
    "comparing": "api.comparing",
    "comparing.interval": "api.comparing.confidence_interval",
    "comparing.methods": "api.comparing.methods",
    "comparing.row": "api.comparing.row",
    "comparing.trials": "api.comparing.trials",
    "config.rules": "config.fields",
    "config.section": "config.fields",
    "crypto.signatures": "crypto.http_signatures",
    "datasets": "data.datasets",
    "datasets.catalogue": "data.datasets.catalogue",
    "datasets.download": "data.datasets.download",
    "datasets.files": "data.datasets.local_files",
    "datasets.formats": "data.datasets.formats",
    "datasets.images": "data.datasets.images",
    "datasets.small": "data.datasets.bundled",
    "datasets.split": "data.datasets.split",
    "engine_source": "engines.population_source",
    "engines.fault_simulation.faults": "engines.faults",
    "engines.fault_simulation.faulty_network": "engines.virtual_network",
    "experiment.deployed": "experiment.deployed_learner",
    "experiment.keeping": "experiment.run_experiment",
    "experiment.learning": "experiment.training",
    "experiment.playing": "experiment.run_round",
    "experiment.possible": "experiment.config_checks",
    "experiment.preparing": "experiment.preparation",
    "facts": "events",
    "federated": "updates",
    "federated.experiment": "updates.experiment",
    "federated.ledgers": "updates.guarantees",
    "federated.population": "updates.engines.population",
    "federated.result": "updates.result",
    "json_text": "results.json_text",
    "keyed_stream": "randomness.keyed_stream",
    "labels": "data.labels",
    "learning.dpsgd": "learning.dp_sgd",
    "learning.local_update": "updates.models.local_update",
    "learning.models": "updates.models.regression",
    "learning.networks": "updates.models.networks",
    "measuring": "api.measuring",
    "measuring.kept": "api.measuring.saved_rows",
    "measuring.one_size": "api.measuring.one_size",
    "measuring.row": "api.measuring.row",
    "measuring.sweep": "api.measuring.sweep",
    "mechanisms.binomial_tail": "updates.mechanisms.binomial_tail",
    "mechanisms.cap": "updates.mechanisms.spherical_cap",
    "mechanisms.direction": "updates.mechanisms.direction",
    "mechanisms.grid": "updates.mechanisms.output_grid",
    "mechanisms.noisy_average": "updates.mechanisms.noisy_average",
    "mechanisms.norms": "updates.mechanisms.norms",
    "mechanisms.odds": "mechanisms.log_odds",
    "mechanisms.privunit": "updates.mechanisms.privunit",
    "mechanisms.privunit_calibration": "updates.mechanisms.privunit_calibration",
    "mechanisms.privunit_gaussian": "updates.mechanisms.privunit_gaussian",
    "mechanisms.privunit_infinity": "updates.mechanisms.privunit_infinity",
    "mechanisms.projunit": "updates.mechanisms.projunit",
    "mechanisms.release": "mechanisms.interface",
    "mechanisms.report_sum": "updates.mechanisms.report_sum",
    "mechanisms.scalar": "updates.mechanisms.scalar",
    "mechanisms.separated": "updates.mechanisms.separated",
    "mechanisms.sphere": "updates.mechanisms.sphere_sampling",
    "network.addresses": "engines.processes.loopback_addresses",
    "network.capacity": "engines.processes.capacity",
    "network.conducting": "engines.processes.supervisor",
    "network.durable_files": "durable_files",
    "network.fact_pipe": "engines.processes.event_pipe",
    "network.federated": "updates.engines",
    "network.federated.launcher": "updates.engines.launcher",
    "network.federated.learner": "updates.engines.learner",
    "network.federated.peers": "updates.engines.peers",
    "network.federated.study": "updates.engines.interface",
    "network.federated.virtual": "updates.engines.virtual",
    "network.federated.zygote": "updates.engines.zygote",
    "network.http.profile": "network.http.conventions",
    "network.http.rates": "network.http.rate_limit",
    "network.http.secured": "network.http.tls_connection",
    "network.http.turns": "network.http.connection_limit",
    "network.launcher": "engines.processes.launcher",
    "network.learner_process": "network.learner",
    "network.lifeline": "engines.processes.parent_death",
    "network.limits": "engines.processes.machine_limits",
    "network.loops": "network.event_loop",
    "network.metrics": "network.monitoring",
    "network.opening": "engines.processes.round_start",
    "network.operator": "network.monitoring",
    "network.pace": "engines.phase_lengths",
    "network.party": "network.peer_setup",
    "network.peer_process": "network.peers",
    "network.round_outcome": "protocol.round_outcome",
    "network.round_parameters": "protocol.round_parameters",
    "network.stopping": "network.stop_signals",
    "network.study": "engines.interface",
    "network.study_party": "engines.processes.single_party",
    "network.swarm": "engines.fault_simulation",
    "network.swarm.disk": "engines.fault_simulation.memory_store",
    "network.swarm.faults": "engines.faults",
    "network.swarm.faulty": "engines.virtual_network",
    "network.swarm.lies": "engines.fault_simulation.misbehaviour",
    "network.swarm.presets": "engines.fault_simulation.presets",
    "network.swarm.scenario": "engines.fault_simulation.scenario",
    "network.swarm.searching": "engines.fault_simulation.search",
    "network.transport": "protocol.address",
    "network.virtual": "engines.virtual",
    "network.zygote": "engines.processes.zygote",
    "network_source": "engines.peer_source",
    "own_mechanism": "api.own_mechanism",
    "studies.measuring.own_mechanism": "api.own_mechanism",
    "owndata": "data.user_tables",
    "owndata.classes": "data.user_tables.label_column",
    "owndata.columns": "data.user_tables.feature_columns",
    "owndata.identifiers": "data.user_tables.identifier_columns",
    "owndata.pitfalls": "data.user_tables.disclosure_warnings",
    "owndata.reading": "data.user_tables.csv_reader",
    "owndata.table": "data.user_tables.table",
    "population": "engines.population",
    "promise": "results.round_guarantees",
    "protocol.averaging": "updates.protocol.aggregator",
    "protocol.census": "protocol.learner.peer_records",
    "protocol.closing": "protocol.gossip.ready_records",
    "protocol.cluster_roster": "protocol.learner.cluster_roster",
    "protocol.collector": "protocol.learner.collector",
    "protocol.comparing": "protocol.peer.roster_comparison",
    "protocol.directory": "protocol.gossip.directory",
    "protocol.dissemination": "protocol.gossip.dissemination",
    "protocol.exchange": "protocol.peer.resampling",
    "protocol.exchanging": "protocol.peer.exchange_phase",
    "protocol.federation": "updates.protocol.manifest",
    "protocol.first_contacts": "protocol.learner.first_contacts",
    "protocol.gathering": "protocol.learner.peer_discovery",
    "protocol.joining": "protocol.peer.join_phase",
    "protocol.kept": "protocol.stored_events",
    "protocol.ledger": "protocol.peer.label_ledger",
    "protocol.meeting": "protocol.gossip.rendezvous",
    "protocol.participant": "protocol.peer.state",
    "protocol.policy": "protocol.peer.policy",
    "protocol.reporting": "protocol.peer.report_phase",
    "protocol.restoring": "protocol.peer.restart",
    "protocol.rounds": "updates.protocol.contributor",
    "protocol.strangers": "protocol.gossip.other_clusters",
    "protocol.transitions": "protocol.machine",
    "protocol.update_ledger": "protocol.peer.update_ledger",
    "ranges": "errors",
    "reports.answers": "reports.terminal.answers",
    "reports.cautions": "reports.result_warnings",
    "reports.compared": "reports.terminal.comparison_table",
    "reports.comparison": "reports.html.run_comparison",
    "reports.dashboard.closing": "reports.dashboard.final_result",
    "reports.drawing": "reports.html.svg_charts",
    "reports.figures": "reports.html.figures",
    "reports.html.privacy_curves": "results.privacy_curves",
    "reports.html.saved_run": "results.saved_run",
    "reports.kept_run": "results.saved_run",
    "reports.markup": "reports.html.markup",
    "reports.page": "reports.html.page",
    "reports.profiles": "results.privacy_curves",
    "reports.sections": "reports.html.sections",
    "reports.style": "reports.html.style",
    "reports.table": "reports.terminal.result_table",
    "reports.views": "reports.adversary_view",
    "reports.words": "reports.explanations",
    "statement": "results.statement",
    "statement.accountant": "results.statement.recalculation",
    "statement.checks": "results.statement.check_result",
    "statement.content": "results.statement.content",
    "statement.happened": "results.statement.event_summary",
    "statement.kept_files": "results.statement.directory_checks",
    "statement.making": "results.statement.creation",
    "statement.reading": "results.statement.untrusted_files",
    "statement.signed": "results.statement.evidence_checks",
    "statement.verifying": "results.statement.verification",
    "studies.measuring.peer_source": "engines.peer_source",
    "studies.measuring.population_source": "engines.population_source",
    "studies": "api",
    "studies.accountant": "api.accountant",
    "studies.arguments": "api.arguments",
    "studies.array_warnings": "api.array_warnings",
    "studies.audits": "api.audits",
    "studies.chosen_data": "api.chosen_data",
    "studies.comparing": "api.comparing",
    "studies.comparing.confidence_interval": "api.comparing.confidence_interval",
    "studies.comparing.methods": "api.comparing.methods",
    "studies.comparing.row": "api.comparing.row",
    "studies.comparing.trials": "api.comparing.trials",
    "studies.estimator": "api.estimator",
    "studies.federation": "api.federation",
    "studies.frames": "api.frames",
    "studies.measuring": "api.measuring",
    "studies.measuring.one_size": "api.measuring.one_size",
    "studies.measuring.resampling_audit": "api.measuring.resampling_audit",
    "studies.measuring.result_files": "api.measuring.result_files",
    "studies.measuring.row": "api.measuring.row",
    "studies.measuring.saved_rows": "api.measuring.saved_rows",
    "studies.measuring.stated_audit": "api.measuring.stated_audit",
    "studies.measuring.sweep": "api.measuring.sweep",
    "studies.notebook": "api.notebook",
    "studies.own_mechanism": "api.own_mechanism",
    "studies.parties": "api.parties",
    "studies.released_labels": "api.released_labels",
    "studies.saved_account": "api.saved_account",
    "studies.seeds": "api.seeds",
    "studies.simulation": "api.simulation",
    "experiment.running": "experiment.run_experiment",
    "accounting.composition": "accounting.repeated_rounds",
    "accounting.ledger.composing": "accounting.ledger.sum_of_releases",
    "suggestion": "experiment.suggested_clusters",
    "topology": "data.topology",
}
"""Old path of a module: its new path."""

STARTED = {"network.learner_process": "engines.processes.learner"}
"""Maps an old path to the module that ``python -m`` starts, where that differs from the entry in ``MODULES``."""

DEFINITIONS: dict[str, dict[str, str]] = {
    "accounting.planning": {
        "CLOSED": "accounting.two_class_rosters",
        "DIGITS": "accounting.five_digits",
        "TAIL": "accounting.multiclass_rosters",
    },
    "auditing": {
        "Attack": "updates.reconstruction_attack",
        "attack_dictionary": "updates.reconstruction_attack",
        "attack_direction": "updates.reconstruction_attack",
    },
    "cli.account_reconstruction": {
        "MAX_WORK": "updates.attack_summary",
    },
    "cli.audit": {
        "MAX_CLUSTER_SIZE": "api.arguments:MAX_AUDITED_SIZE",
        "MAX_TRIALS": "api.arguments",
    },
    "cli.enrol": {
        "peer_id": "cli.options.peer_address",
    },
    "cli.peer": {
        "address_of": "cli.options.peer_address",
    },
    **{module: {"MechanismKind": "results.central_mechanisms"} for module in ("config", "config.sections")},
    "engines.fault_simulation.scenario": {
        "AFTERWARDS": "engines.fault_simulation.scenario_run",
        "AGAIN_SECONDS": "engines.fault_simulation.scenario_run",
        "Play": "engines.fault_simulation.scenario_run",
        "ScenarioRun": "engines.fault_simulation.scenario_run",
        "play": "engines.fault_simulation.scenario_run",
    },
    "engines.interface": {
        "Collected": "protocol.round_outcome",
        "CollectedReport": "protocol.round_outcome",
        "CollectedRoster": "protocol.round_outcome",
        "Evidence": "protocol.round_outcome",
        "Terms": "protocol.round_parameters",
        "collected": "protocol.round_outcome",
        "evidence_of": "protocol.round_outcome",
    },
    "engines.processes.event_pipe": {
        "PATIENT": "engines.processes.event_pipe:DELAYED",
    },
    "engines.virtual": dict.fromkeys(("Machine", "VirtualParty"), "engines.virtual_network"),
    "engines.virtual_network": {"FaultyNetwork": "engines.virtual_network:VirtualNetwork"},
    "learning.erm": {"majority": "data.datasets.split"},
    "network.http.connection_limit": {
        "Place": "network.http.connection_limit:HostPort",
    },
    "network.learner": {
        "MANY": "engines.processes.learner",
        "main": "engines.processes.learner",
    },
    "network.peer_setup": {
        "of_study": "engines.interface",
    },
    "protocol.address": {
        "Traffic": "network.http.client",
    },
    "protocol.peer.report_phase": {
        "GRACE_SECONDS": "protocol.manifest",
    },
    "protocol.peer.resampling": {
        "answer_info": "protocol.report",
    },
    "protocol.peer.state": dict.fromkeys(
        ("ASK_TRIES", "TIMED_TRIES", "FASTEST_AGAIN", "SLOWEST_AGAIN"), "protocol.peer.timeouts"
    ),
    "protocol.peer.update_ledger": {
        "UpdatePolicy": "updates.protocol.policy",
    },
    "protocol.report": {
        "OpenedReport": "protocol.report:AcceptedReport",
    },
    "protocol.round_outcome": {
        "CollectedReport": "protocol.report:AcceptedReport",
    },
    "reports.html.figures": {
        "RIGHT": "reports.html.figures:CORRECT",
    },
    "reports.terminal.result_table": {
        "digits_up": "reports.rounding",
        "places_up": "reports.rounding",
    },
    "results.central_mechanisms": {
        "CentralRelease": "experiment.central_release",
        "Play": "experiment.central_release",
        "play": "experiment.central_release",
    },
    "results.feature_sums": {
        "model_labels": "experiment.central_release",
        "weights": "experiment.central_release",
    },
    "engines.processes.zygote": dict.fromkeys(("BATCH", "send_batch"), "engines.processes.batches"),
    "protocol.peer.probes": {"REPEATS": "protocol.peer.timeouts"},
    "results.result": {
        "CLAIM": "results.run_directory",
        "RunDirectory": "results.run_directory",
        "claimed": "results.run_directory",
    },
    "results.statement.check_result": {"cause": "errors"},
    "api.comparing.methods": {
        "Method": "mechanisms.kinds:Kind",
        **dict.fromkeys(("NOISY", "ONE_LABEL"), "mechanisms.kinds"),
        **dict.fromkeys(("ONE_STAGE", "TWO_STAGE"), "mechanisms.staged_rr"),
        **{k.upper(): f"mechanisms.{k}:KIND" for k in ("resampling", "masked_counts", "uniform_rr", "cluster_rr")},
        "NONE": "mechanisms.no_privacy:KIND",
    },
    "api": {
        "ARGUMENTS": "api.arguments",
    },
}
"""Moved definitions, as {current path of the former module: {name: new module}}. If a definition was also renamed,
``:NEW_NAME`` follows the new module."""

RENAMED = {
    "Address": "Where",
    "Adversary": "Party",
    "Aggregator": "Averager",
    "AggregatorState": "State",
    "Calls": "Probing",
    "CentralRelease": "Play",
    "CollectorState": "State",
    "ConformanceVerdict": "Verdict",
    "ConnectionLimit": "Turns",
    "ContributorState": "State",
    "EngineResult": "Played",
    "Event": "Fact",
    "EventPipe": "FactPipe",
    "ExchangePhase": "Exchanging",
    "FaultWatcher": "Watcher",
    "FileState": "State",
    "HostWatcher": "Watcher",
    "JoinPhase": "Joining",
    "LocalRound": "Study",
    "MachineLimits": "Limits",
    "MemoryStore": "Disk",
    "OtherClusters": "Strangers",
    "PeerDiscovery": "Gathering",
    "PeerRandomness": "PeerCoins",
    "PeerRecords": "Census",
    "PeerSetup": "Party",
    "PeerState": "State",
    "PhaseSeconds": "Deadlines",
    "ProcessOutput": "Heard",
    "ProgressLine": "Watcher",
    "ReadyRecords": "Closing",
    "ReportContent": "Content",
    "ReportPhase": "Reporting",
    "RosterComparison": "Comparing",
    "RosterParameters": "Terms",
    "RoundParameters": "Terms",
    "RoundResult": "Played",
    "SavedRun": "KeptRun",
    "ScenarioResult": "Verdict",
    "ScenarioRun": "Play",
    "ShardContent": "Content",
    "ShardLimits": "Limits",
    "StateMachine": "Machine",
    "TrafficCount": "Traffic",
    "UserTable": "OwnTable",
    "Verification": "Verdict",
    "VirtualParty": "Machine",
    "arrange": "tell",
    "binomial_distribution": "binomial_law",
    "draw_rare_events": "tosses",
    "flipped_distribution": "flipped_law",
    "occupancy_distribution": "occupancy_law",
    "ones_distribution": "ones_law",
    "parse_adversary": "parse_party",
    "NoProgress": "Silence",
    "NoisyReports": "Noisy",
    "StatementInputs": "Basis",
    "MeasureSettings": "Question",
    "AuditResult": "Audited",
    "AccountResult": "Accounted",
    "PlanResult": "Planned",
    "PreparedRun": "Prepared",
    "SavedRows": "Kept",
    "MeasureResult": "Measured",
    "save_run": "keep",
    "baseline_accuracies": "yardsticks",
    "held_out_verdict": "judged",
    "held_out_accuracy": "measured",
    "check_supported": "supported",
    "check_shareable": "shareable",
    "check_flip": "flip",
    "check_rows": "rows",
    "renaming_field": "naming",
}
"""Maps the new name of a class or function to its old name. Every module with the new name also exports the old."""

REPLACED = {
    "protocol.gossip": "protocol.gossip.record_set",
    "protocol.peer": "protocol.peer.peer",
    "results": "results.result",
    "api": "api.notebook",
}
"""Maps an old module path that is now a package to the moved module. The package also exports that module's names."""


class _OldPaths(Loader):
    """Finds a module under its old path, and returns the module that is at the new path."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        short = name.removeprefix(f"{PACKAGE}.")
        if short in MODULES:
            return ModuleSpec(name, self)
        if short == name:  # of another package
            return None
        spec = PathFinder.find_spec(name, path, target)
        if spec is not None and spec.loader is not None:
            spec.loader = _WithOldNames(spec.loader)
        return spec

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = importlib.import_module(_new_path(spec.name))
        spec.loader_state = module.__spec__
        return module

    def exec_module(self, module: ModuleType) -> None:
        old_spec = module.__spec__  # the import system has just replaced the module's own
        assert old_spec is not None
        module.__spec__ = old_spec.loader_state
        sys.modules[old_spec.name] = module
        # Importing a module sets its package's attribute. If the package has a function of that name, `sweep` for
        # example, a first import by the old path would replace it. So modules that are loaded get their old path now.
        for old, new in MODULES.items():
            loaded = sys.modules.get(f"{PACKAGE}.{new}")
            if loaded is not None and f"{PACKAGE}.{old}".startswith(f"{old_spec.name}."):
                sys.modules[f"{PACKAGE}.{old}"] = loaded
                if not hasattr(module, last := old.rpartition(".")[2]):
                    setattr(module, last, loaded)

    def get_code(self, name: str) -> CodeType | None:
        """Returns what ``python -m`` runs."""
        from importlib.util import find_spec

        short = name.removeprefix(f"{PACKAGE}.")
        spec = find_spec(f"{PACKAGE}.{STARTED[short]}" if short in STARTED else _new_path(name))
        return spec.loader.get_code(spec.name) if spec else None  # type: ignore[union-attr]  # a source file has it


class _WithOldNames(Loader):
    """Loads a module, and keeps its renamed and moved definitions available there under their old names."""

    def __init__(self, loader: Any) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        created: ModuleType | None = self._loader.create_module(spec)
        return created

    def exec_module(self, module: ModuleType) -> None:
        short = module.__name__.removeprefix(f"{PACKAGE}.")

        def find(name: str) -> Any:
            home = DEFINITIONS.get(short, {}).get(name)
            # A module of the package is imported by its own name. Asking another module for it can be circular.
            if home is None and short in REPLACED and not name.startswith("__"):
                in_package = PathFinder.find_spec(f"{module.__name__}.{name}", module.__path__)
                home = None if in_package else REPLACED[short]
            if home is not None:
                home, _, new_name = home.partition(":")
                found = importlib.import_module(f"{PACKAGE}.{home}")
                if hasattr(found, new_name or name):
                    return getattr(found, new_name or name)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        self._loader.exec_module(module)
        names = vars(module)
        if short in DEFINITIONS or short in REPLACED:
            names.setdefault("__getattr__", find)
        # Two classes can have had one name. The module's own class goes before an imported one.
        renamed = sorted(names.keys() & RENAMED.keys())
        for new in sorted(renamed, key=lambda new: getattr(names[new], "__module__", None) != module.__name__):
            names.setdefault(RENAMED[new], names[new])
            if new in names.get("__all__", ()):
                names["__all__"] = [*names["__all__"], RENAMED[new]]


class _OldPathsInMovedPackages:
    """Finds ``new_package.old_module``, which is what ``from old_package import old_module`` asks for."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        parent, _, last = name.removeprefix(f"{PACKAGE}.").rpartition(".")
        for old, new in MODULES.items():
            if new == parent and f"{old}.{last}" in MODULES:
                return ModuleSpec(name, _ForOldPath(f"{PACKAGE}.{old}.{last}"))
        return None


class _ForOldPath(_OldPaths):
    def __init__(self, old: str) -> None:
        self._old = old

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = importlib.import_module(self._old)
        spec.loader_state = module.__spec__
        return module


def _new_path(name: str) -> str:
    return f"{PACKAGE}.{MODULES[name.removeprefix(f'{PACKAGE}.')]}"


sys.meta_path.insert(0, _OldPaths())  # before the usual finder, which would load a moved package's modules twice
sys.meta_path.append(_OldPathsInMovedPackages())
