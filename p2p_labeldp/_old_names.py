"""Old import paths, which keep working: modules and definitions that were moved or renamed.

An old path gives the same module object as the new one, so ``isinstance`` and patched names keep their meaning, and
``python -m`` with an old path starts the module. The import hook answers only for what these tables name. Every other
module has Python's own loader. All names here are without ``p2p_labeldp.``.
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
    "accounting.composition": "accounting.repeated_rounds",
    "accounting.divergence": "accounting.distributions.hockey_stick",
    "accounting.exact": "accounting.distributions.exact_loss",
    "accounting.federated": "updates.accounting.epsilon",
    "accounting.gaussian": "accounting.dp_sgd.gaussian",
    "accounting.iteration": "accounting.dp_sgd.iteration",
    "accounting.ledger.composing": "accounting.ledger.sum_of_releases",
    "accounting.pools": "accounting.distributions.flipped_ones",
    "accounting.reconstruction": "updates.accounting.reconstruction",
    "accounting.renyi": "accounting.dp_sgd.renyi",
    "accounting.resampling": "accounting.cluster",
    "accounting.scan": "accounting.distributions.branch_and_bound",
    "accounting.subsampled": "accounting.dp_sgd.subsampled_gaussian",
    "accounting.tables": "accounting.distributions.reported_ones",
    "accounting.tails": "accounting.distributions.lower_tail",
    "accounting.theorems": "accounting.published_bounds",
    "api.comparing.interval": "api.comparing.confidence_interval",
    "api.measuring.kept": "api.measuring.saved_rows",
    "api.measuring.own_mechanism": "api.own_mechanism",
    "api.measuring.peer_source": "engines.peer_source",
    "api.measuring.population_source": "engines.population_source",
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
    "cli.options.peer_address": "network.options",
    "cli.options.tls": "cli.options.serving",
    "cli.owndata": "cli.output.table_notes",
    "cli.progress": "cli.output.progress",
    "cli.reconstruction": "cli.account_reconstruction",
    "cli.simulate": "cli.faults",
    "cli.subject": "cli.options.data_source",
    "cli.tls": "cli.options.serving",
    "clustering": "data.clustering",
    "comparing": "api.comparing",
    "config.rules": "config.fields",
    "config.section": "config.fields",
    "crypto.signatures": "crypto.http_signatures",
    "data.datasets.files": "data.datasets.local_files",
    "data.datasets.small": "data.datasets.bundled",
    "data.user_tables.classes": "data.user_tables.label_column",
    "data.user_tables.columns": "data.user_tables.feature_columns",
    "data.user_tables.identifiers": "data.user_tables.identifier_columns",
    "data.user_tables.pitfalls": "data.user_tables.disclosure_warnings",
    "data.user_tables.reading": "data.user_tables.csv_reader",
    "datasets": "data.datasets",
    "engine_source": "engines.population_source",
    "engines.fault_simulation.disk": "engines.fault_simulation.memory_store",
    "engines.fault_simulation.faults": "engines.faults",
    "engines.fault_simulation.faulty": "engines.virtual_network",
    "engines.fault_simulation.faulty_network": "engines.virtual_network",
    "engines.fault_simulation.lies": "engines.fault_simulation.misbehaviour",
    "engines.fault_simulation.searching": "engines.fault_simulation.search",
    "experiment.deployed": "experiment.deployed_learner",
    "experiment.keeping": "experiment.run_experiment",
    "experiment.learning": "experiment.training",
    "experiment.playing": "experiment.run_round",
    "experiment.possible": "experiment.config_checks",
    "experiment.preparing": "experiment.preparation",
    "experiment.running": "experiment.run_experiment",
    "experiment.site_reports": "experiment.deployed_result",
    "facts": "events",
    "federated": "updates",
    "json_text": "results.json_text",
    "keyed_stream": "randomness.keyed_stream",
    "labels": "data.labels",
    "learning.dpsgd": "learning.dp_sgd",
    "learning.local_update": "updates.models.local_update",
    "learning.models": "updates.models.regression",
    "learning.networks": "updates.models.networks",
    "measuring": "api.measuring",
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
    "network.transport": "protocol.address",
    "network.virtual": "engines.virtual",
    "network.zygote": "engines.processes.zygote",
    "network_source": "engines.peer_source",
    "own_mechanism": "api.own_mechanism",
    "owndata": "data.user_tables",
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
    "reports.comparison": "reports.html.page",
    "reports.dashboard.closing": "reports.dashboard.final_result",
    "reports.drawing": "reports.html.svg_charts",
    "reports.figures": "reports.html.figures",
    "reports.html.privacy_curves": "results.privacy_curves",
    "reports.html.run_comparison": "reports.html.page",
    "reports.html.saved_run": "results.saved_run",
    "reports.html.style": "reports.html.markup",
    "reports.kept_run": "results.saved_run",
    "reports.markup": "reports.html.markup",
    "reports.page": "reports.html.page",
    "reports.profiles": "results.privacy_curves",
    "reports.sections": "reports.html.sections",
    "reports.style": "reports.html.markup",
    "reports.table": "reports.terminal.result_table",
    "reports.views": "reports.adversary_view",
    "reports.words": "reports.explanations",
    "results.ordered_views": "results.adversaries",
    "results.site_views": "results.adversaries",
    "results.statement.accountant": "results.statement.recalculation",
    "results.statement.checks": "results.statement.check_result",
    "results.statement.happened": "results.statement.event_summary",
    "results.statement.kept_files": "results.statement.directory_checks",
    "results.statement.making": "results.statement.creation",
    "results.statement.reading": "results.statement.untrusted_files",
    "results.statement.signed": "results.statement.evidence_checks",
    "results.statement.verifying": "results.statement.verification",
    "statement": "results.statement",
    "studies": "api",
    "suggestion": "experiment.suggested_clusters",
    "topology": "data.topology",
    "updates.engines.study": "updates.engines.interface",
    "updates.ledgers": "updates.guarantees",
    "updates.population": "updates.engines.population",
}
"""Old path of a module: its new path. A package takes its modules along. One that was also renamed is listed under the
package's new path."""

STARTED = {"network.learner_process": "engines.processes.learner"}
"""Maps an old path to the module that ``python -m`` starts, where that differs from the entry in ``MODULES``."""

DEFINITIONS = {
    "accounting.planning": {
        "CLOSED": "accounting.two_class_rosters",
        "DIGITS": "accounting.five_digits",
        "TAIL": "accounting.multiclass_rosters",
    },
    "api": {"ARGUMENTS": "api.arguments"},
    "api.audits": {"Audited": ":AuditResult"},
    "api.comparing.methods": {
        "CLUSTER_RR": "mechanisms.cluster_rr:KIND",
        "MASKED_COUNTS": "mechanisms.masked_counts:KIND",
        "Method": "mechanisms.kinds:Kind",
        "NOISY": "mechanisms.kinds",
        "NONE": "mechanisms.no_privacy:KIND",
        "ONE_LABEL": "mechanisms.kinds",
        "ONE_STAGE": "mechanisms.staged_rr",
        "RESAMPLING": "mechanisms.resampling:KIND",
        "TWO_STAGE": "mechanisms.staged_rr",
        "UNIFORM_RR": "mechanisms.uniform_rr:KIND",
    },
    "api.measuring": {"Kept": ":SavedRows", "Question": ":MeasureSettings"},
    "api.measuring.one_size": {"Question": ":MeasureSettings"},
    "api.measuring.saved_rows": {"Kept": ":SavedRows"},
    "api.notebook": {"Accounted": ":AccountResult", "Measured": ":MeasureResult", "Planned": ":PlanResult"},
    "auditing": {
        "Attack": "updates.reconstruction_attack",
        "Verdict": ":ConformanceVerdict",
        "attack_dictionary": "updates.reconstruction_attack",
        "attack_direction": "updates.reconstruction_attack",
    },
    "auditing.conformance": {"Verdict": ":ConformanceVerdict"},
    "auditing.distinguisher": {
        "binomial_law": ":binomial_distribution",
        "flipped_law": ":flipped_distribution",
        "ones_law": ":ones_distribution",
    },
    "auditing.hypothesis_tests": {"occupancy_law": ":occupancy_distribution"},
    "cli.account_reconstruction": {"MAX_WORK": "updates.attack_summary"},
    "cli.audit": {"MAX_CLUSTER_SIZE": "api.arguments:MAX_AUDITED_SIZE", "MAX_TRIALS": "api.arguments"},
    "cli.measure": {"COLUMNS": "cli.output.measure_tables"},
    "cli.output.progress": {"Watcher": ":ProgressLine"},
    "config": {"Deadlines": ":PhaseSeconds", "MechanismKind": "results.central_mechanisms"},
    "config.sections": {"Deadlines": ":PhaseSeconds", "MechanismKind": "results.central_mechanisms"},
    "data.datasets.local_files": {"State": ":FileState"},
    "data.user_tables": {"OwnTable": ":UserTable"},
    "data.user_tables.column_readings": dict.fromkeys(("NewRows", "TableReading"), "data.user_tables.table_reading"),
    "data.user_tables.csv_reader": {"FIELD": "data.user_tables.findings", "MAX_BYTES": "data.user_tables.file_kinds"},
    "data.user_tables.feature_columns": {
        **dict.fromkeys(("MISSING", "is_missing"), "data.user_tables.column_readings"),
        "MAX_FEATURES": "data.user_tables.records",
        "MAX_NUMBER": "data.user_tables.number_formats",
        "check_column": "data.user_tables.choices",
    },
    "data.user_tables.number_columns": {"SAME_UNIT": "data.user_tables.number_formats"},
    "data.user_tables.table": {"OwnTable": ":UserTable"},
    "deployment.shard": {"Content": ":ShardContent", "Limits": ":ShardLimits"},
    "engines.fault_simulation.memory_store": {"Disk": ":MemoryStore"},
    "engines.fault_simulation.misbehaviour": {"tell": ":arrange"},
    "engines.fault_simulation.scenario": {
        "AFTERWARDS": "engines.fault_simulation.scenario_run",
        "AGAIN_SECONDS": "engines.fault_simulation.scenario_run",
        "Play": "engines.fault_simulation.scenario_run:ScenarioRun",
        "ScenarioRun": "engines.fault_simulation.scenario_run",
        "Verdict": ":ScenarioResult",
        "play": "engines.fault_simulation.scenario_run",
    },
    "engines.fault_simulation.scenario_run": {"Play": ":ScenarioRun"},
    "engines.interface": {
        "Collected": "protocol.round_outcome",
        "CollectedReport": "protocol.round_outcome",
        "CollectedRoster": "protocol.round_outcome",
        "Evidence": "protocol.round_outcome",
        "Played": ":EngineResult",
        "Study": ":LocalRound",
        "Terms": ":RoundParameters",
        "Where": ":Address",
        "collected": "protocol.round_outcome",
        "evidence_of": "protocol.round_outcome",
    },
    "engines.processes.event_pipe": {"FactPipe": ":EventPipe", "PATIENT": ":DELAYED"},
    "engines.processes.machine_limits": {"Limits": ":MachineLimits"},
    "engines.processes.supervisor": {"Heard": ":ProcessOutput"},
    "engines.processes.zygote": {"BATCH": "engines.processes.batches", "send_batch": "engines.processes.batches"},
    "engines.virtual": {"Machine": "engines.virtual_network:VirtualParty", "VirtualParty": "engines.virtual_network"},
    "engines.virtual_network": {
        "MAX_LATENCY": "engines.faults",
        "FaultyNetwork": ":VirtualNetwork",
        "Machine": ":VirtualParty",
        "Watcher": ":FaultWatcher",
    },
    "errors": {"naming": ":renaming_field"},
    "events": {"Fact": ":Event"},
    "experiment": {
        "Prepared": ":PreparedRun",
        "Silence": ":NoProgress",
        "keep": ":save_run",
        "yardsticks": ":baseline_accuracies",
    },
    "experiment.central_release": {"Play": ":CentralRelease"},
    "experiment.config_checks": {
        "flip": ":check_flip",
        "rows": ":check_rows",
        "shareable": ":check_shareable",
        "supported": ":check_supported",
    },
    "experiment.preparation": {"Prepared": ":PreparedRun"},
    "experiment.run_experiment": {"keep": ":save_run"},
    "experiment.run_round": {"Played": ":RoundResult", "Silence": ":NoProgress"},
    "experiment.training": {
        "judged": ":held_out_verdict",
        "measured": ":held_out_accuracy",
        "yardsticks": ":baseline_accuracies",
    },
    "learning.erm": {"majority": "data.datasets.split"},
    "mechanisms.log_odds": {"tosses": ":draw_rare_events"},
    "network.http.client": {"Traffic": ":TrafficCount"},
    "network.http.connection": {"Owner": ":Listener"},
    "network.http.connection_limit": {"Place": ":HostPort", "Turns": ":ConnectionLimit"},
    "network.http.server": dict.fromkeys(
        ("ACCEPTED_AT_ONCE", "BACKLOG", "RECEIVE_BUFFER_BYTES", "SHUTDOWN_SECONDS"), "network.http.connection"
    ),
    "network.learner": {"MANY": "engines.processes.learner", "main": "engines.processes.learner"},
    "network.peer_setup": {"Party": ":PeerSetup", "of_study": "engines.interface"},
    "network.peers": {"Watcher": ":HostWatcher"},
    "network.store": dict.fromkeys(("STATE_SUFFIX", "USED_SUFFIX", "open_beside"), "network.key_state"),
    "protocol.address": {"Traffic": "network.http.client:TrafficCount", "Where": ":Address"},
    "protocol.gossip.dissemination": {
        **dict.fromkeys(("ALARM", "BUSY_TIMES", "FIRST_TICK_PERIODS", "JITTER"), "protocol.gossip.pace"),
        **dict.fromkeys(("LAST_PERIODS", "SLOWEST", "TICKS_A_PHASE", "slow_until"), "protocol.gossip.pace"),
    },
    "protocol.gossip.other_clusters": {"Strangers": ":OtherClusters"},
    "protocol.gossip.ready_records": {"Closing": ":ReadyRecords"},
    "protocol.learner.collector": {"State": ":CollectorState"},
    "protocol.learner.peer_discovery": {"Gathering": ":PeerDiscovery"},
    "protocol.learner.peer_records": {"Census": ":PeerRecords"},
    "protocol.machine": {"Machine": ":StateMachine"},
    "protocol.peer.exchange_phase": {"Exchanging": ":ExchangePhase"},
    "protocol.peer.join_phase": {"Joining": ":JoinPhase"},
    "protocol.peer.peer": {"State": ":PeerState"},
    "protocol.peer.probes": {"Probing": ":Calls", "REPEATS": "protocol.peer.timeouts"},
    "protocol.peer.report_phase": {"GRACE_SECONDS": "protocol.manifest", "Reporting": ":ReportPhase"},
    "protocol.peer.resampling": {"answer_info": "protocol.report"},
    "protocol.peer.roster_comparison": {"Comparing": ":RosterComparison"},
    "protocol.peer.state": {
        "ASK_TRIES": "protocol.peer.timeouts",
        "FASTEST_AGAIN": "protocol.peer.timeouts",
        "SLOWEST_AGAIN": "protocol.peer.timeouts",
        "State": ":PeerState",
    },
    "protocol.peer.update_ledger": {"UpdatePolicy": "updates.protocol.policy"},
    "protocol.report": {"Content": ":ReportContent", "OpenedReport": ":AcceptedReport"},
    "protocol.roster": {"Terms": ":RosterParameters"},
    "protocol.round_outcome": {"CollectedReport": "protocol.report:AcceptedReport"},
    "protocol.round_parameters": {"Terms": ":RoundParameters"},
    "reports.adversary_view": {"Party": ":Adversary", "parse_party": ":parse_adversary"},
    "reports.html.figures": {"RIGHT": ":CORRECT"},
    "reports.terminal.result_table": {"VIEWS": "results.adversaries:NAMES"},
    "results.central_mechanisms": {
        "CentralRelease": "experiment.central_release",
        "Play": "experiment.central_release:CentralRelease",
        "play": "experiment.central_release",
    },
    "results.feature_sums": {"model_labels": "experiment.central_release", "weights": "experiment.central_release"},
    "results.result": {
        "CLAIM": "results.run_directory",
        "Noisy": ":NoisyReports",
        "RunDirectory": "results.run_directory",
        "claimed": "results.run_directory",
    },
    "results.saved_run": {"KeptRun": ":SavedRun"},
    "results.statement": {"Basis": ":StatementInputs", "Verdict": ":Verification"},
    "results.statement.check_result": {"cause": "errors"},
    "results.statement.creation": {"Basis": ":StatementInputs"},
    "results.statement.verification": {"Verdict": ":Verification"},
    "updates.protocol.aggregator": {"Averager": ":Aggregator", "State": ":AggregatorState"},
    "updates.protocol.contributor": {"PeerCoins": ":PeerRandomness", "State": ":ContributorState"},
}
"""Moved and renamed definitions, as {current path of the former module: {old name: "NEW_MODULE:NEW_NAME"}}. The part
that did not change is left out."""

REPLACED = {
    "api": "api.notebook",
    "protocol.gossip": "protocol.gossip.record_set",
    "protocol.peer": "protocol.peer.peer",
    "results": "results.result",
}
"""Maps an old module path that is now a package to the moved module. The package also exports that module's names."""


def _current(short: str) -> str:
    """Returns today's path of a module, for an old path or a new one."""
    package, _, last = short.rpartition(".")
    path = f"{_current(package)}.{last}" if package else short
    return MODULES.get(path, path)


def _short(name: str) -> str:
    return name.removeprefix(f"{PACKAGE}.")


def _spec_of(short: str) -> ModuleSpec | None:
    from importlib.util import find_spec

    return find_spec(f"{PACKAGE}.{short}")


class _Finder:
    """Finds old paths, and the modules that have old names."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        short = _short(name)
        if short == name:  # of another package
            return None
        if (current := _current(short)) != short:
            return ModuleSpec(name, _OldPath()) if _spec_of(current) else None
        if short not in DEFINITIONS and short not in REPLACED:
            return None
        spec = PathFinder.find_spec(name, path, target)
        if spec is not None:
            spec.loader = _WithOldNames(spec.loader)
        return spec


class _OldPath(Loader):
    """Returns the module that is at the new path."""

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = importlib.import_module(f"{PACKAGE}.{_current(_short(spec.name))}")
        spec.loader_state = module.__spec__
        return module

    def exec_module(self, module: ModuleType) -> None:
        old_spec = module.__spec__  # the import system has just replaced the module's own
        assert old_spec is not None
        module.__spec__ = old_spec.loader_state
        # Importing a module sets its package's attribute. If the package has a function of that name, `sweep` for
        # example, a first import by the old path would replace it. So modules that are loaded get their old path now.
        for name in [*sys.modules, *(f"{PACKAGE}.{old}" for old in MODULES)]:
            package, _, last = name.rpartition(".")
            if package == module.__name__ and (loaded := sys.modules.get(f"{PACKAGE}.{_current(_short(name))}")):
                vars(module).setdefault(last, loaded)
                if not hasattr(loaded, "__path__"):  # a package does the same for its modules when it is imported
                    sys.modules[f"{old_spec.name}.{last}"] = loaded

    def get_code(self, name: str) -> CodeType | None:
        """Returns what ``python -m`` runs."""
        spec = _spec_of(STARTED.get(_short(name)) or _current(_short(name)))
        return spec.loader.get_code(spec.name) if spec else None  # type: ignore[union-attr]  # a source file has it


class _WithOldNames(Loader):
    """Loads a module, and keeps its renamed and moved definitions available there under their old names."""

    def __init__(self, loader: Any) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        short = _short(module.__name__)
        definitions = DEFINITIONS.get(short, {})

        def find(name: str) -> Any:
            home = definitions.get(name)
            # A module of the package is imported by its own name. Asking another module for it can be circular.
            if home is None and short in REPLACED and not name.startswith("__"):
                in_package = PathFinder.find_spec(f"{module.__name__}.{name}", module.__path__)
                home = None if in_package else REPLACED[short]
            if home is not None:
                home, _, new_name = home.partition(":")
                found = importlib.import_module(f"{PACKAGE}.{home or short}")
                if hasattr(found, new_name or name):
                    return getattr(found, new_name or name)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        self._loader.exec_module(module)
        names = vars(module)
        names.setdefault("__getattr__", find)
        for old, home in definitions.items():  # `import *` sees only what is there
            if home.startswith(":") and (new := home[1:]) in names:
                names[old] = names[new]
                if new in names.get("__all__", ()):
                    names["__all__"] = [*names["__all__"], old]


sys.meta_path.insert(0, _Finder())  # before the usual finder, which would load a moved package's modules twice
