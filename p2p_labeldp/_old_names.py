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
    "accounting.leaving": "legacy.leaving",
    "accounting.ledger.composing": "accounting.ledger.sum_of_releases",
    "accounting.pools": "accounting.distributions.flipped_ones",
    "accounting.probes": "legacy.cut_off",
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
    "cli.options.peer_address": "network.options",
    "cli.options.tls": "cli.options.serving",
    "cli.output.measure_tables": "api.measuring.printed_tables",
    "cli.owndata": "cli.output.table_notes",
    "cli.progress": "cli.output.progress",
    "cli.reconstruction": "cli.account_reconstruction",
    "cli.simulate": "cli.faults",
    "cli.subject": "cli.options.data_source",
    "cli.tls": "cli.options.serving",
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
    "engines.fault_simulation.faulty_network": "engines.virtual_network",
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
    "network.federated.peers": "updates.peer",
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
    "protocol.closing": "legacy.ready_records",
    "protocol.cluster_roster": "protocol.learner.cluster_roster",
    "protocol.collector": "protocol.learner.collector",
    "protocol.comparing": "legacy.roster_comparison",
    "protocol.directory": "protocol.gossip.directory",
    "protocol.dissemination": "protocol.gossip.dissemination",
    "protocol.exchange": "protocol.peer.resampling",
    "protocol.exchanging": "legacy.exchange_phase",
    "protocol.federation": "updates.protocol.manifest",
    "protocol.first_contacts": "protocol.learner.first_contacts",
    "protocol.gathering": "protocol.learner.peer_discovery",
    "protocol.gossip.ready_records": "legacy.ready_records",
    "protocol.joining": "protocol.peer.join_phase",
    "protocol.kept": "protocol.stored_events",
    "protocol.ledger": "protocol.peer.label_ledger",
    "protocol.meeting": "protocol.gossip.rendezvous",
    "protocol.participant": "protocol.peer.state",
    "protocol.peer.exchange_phase": "legacy.exchange_phase",
    "protocol.peer.probes": "legacy.probes",
    "protocol.peer.report_phase": "legacy.report_phase",
    "protocol.peer.roster_comparison": "legacy.roster_comparison",
    "protocol.policy": "protocol.peer.policy",
    "protocol.reporting": "legacy.report_phase",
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
    "sites.site_round": "legacy.sites.site_round",
    "sites.votes": "legacy.sites.votes",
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
    "studies": "api",
    "studies.measuring.own_mechanism": "api.own_mechanism",
    "studies.measuring.peer_source": "engines.peer_source",
    "studies.measuring.population_source": "engines.population_source",
    "suggestion": "experiment.suggested_clusters",
    "topology": "data.topology",
    "updates.engines.peers": "updates.peer",
}
"""Old path of a module: its new path, in alphabetical order. A package takes along the modules that are not listed."""

STARTED = {"network.learner_process": "engines.processes.learner"}
"""Maps an old path to the module that ``python -m`` starts, where that differs from the entry in ``MODULES``."""

DEFINITIONS: dict[str, dict[str, str]] = {
    "accounting.planning": {
        "CLOSED": "accounting.two_class_rosters",
        "DIGITS": "accounting.five_digits",
        "TAIL": "accounting.multiclass_rosters",
    },
    "api.comparing.methods": {
        "CLUSTER_RR": "mechanisms.cluster_rr:KIND",
        "MASKED_COUNTS": "mechanisms.masked_counts:KIND",
        "Method": "mechanisms.kinds:Kind",
        **dict.fromkeys(("NOISY", "ONE_LABEL"), "mechanisms.kinds"),
        "NONE": "mechanisms.no_privacy:KIND",
        **dict.fromkeys(("ONE_STAGE", "TWO_STAGE"), "mechanisms.staged_rr"),
        "RESAMPLING": "mechanisms.resampling:KIND",
        "UNIFORM_RR": "mechanisms.uniform_rr:KIND",
    },
    "api.take_part": dict.fromkeys(("OpenRound", "open_round"), "api.learner_round"),
    "auditing": dict.fromkeys(("Attack", "attack_dictionary", "attack_direction"), "updates.reconstruction_attack"),
    "cli.account_reconstruction": {"MAX_WORK": "updates.attack_summary"},
    "cli.audit": {"MAX_CLUSTER_SIZE": "api.arguments:MAX_AUDITED_SIZE", "MAX_TRIALS": "api.arguments"},
    "cli.enrol": {"peer_id": "network.options"},
    "cli.measure": {"COLUMNS": "api.measuring.printed_tables"},
    "cli.peer": {"address_of": "network.options"},
    "config": {"MechanismKind": "results.central_mechanisms"},
    "config.sections": {"MechanismKind": "results.central_mechanisms"},
    "data.user_tables.column_readings": {
        **dict.fromkeys(("NewRows", "TableReading"), "data.user_tables.table_reading")
    },
    "data.user_tables.csv_reader": {"FIELD": "data.user_tables.findings", "MAX_BYTES": "data.user_tables.file_kinds"},
    "data.user_tables.feature_columns": {
        "MAX_FEATURES": "data.user_tables.records",
        "MAX_NUMBER": "data.user_tables.number_formats",
        **dict.fromkeys(("MISSING", "is_missing"), "data.user_tables.column_readings"),
        "check_column": "data.user_tables.choices",
    },
    "data.user_tables.number_columns": {"SAME_UNIT": "data.user_tables.number_formats"},
    "engines.fault_simulation.scenario": {
        **dict.fromkeys(
            ("AFTERWARDS", "AGAIN_SECONDS", "ScenarioRun", "play"), "engines.fault_simulation.scenario_run"
        ),
        "Play": "engines.fault_simulation.scenario_run:ScenarioRun",
    },
    "engines.interface": dict.fromkeys(
        ("Collected", "CollectedReport", "CollectedRoster", "Evidence", "collected", "evidence_of"),
        "protocol.round_outcome",
    ),
    "engines.processes.event_pipe": {"PATIENT": "engines.processes.event_pipe:DELAYED"},
    "engines.processes.zygote": {**dict.fromkeys(("BATCH", "send_batch"), "engines.processes.batches")},
    "engines.virtual": {"Machine": "engines.virtual_network:VirtualParty", "VirtualParty": "engines.virtual_network"},
    "engines.virtual_network": {"MAX_LATENCY": "engines.faults"},
    "learning.erm": {"majority": "data.datasets.split"},
    "network.host": dict.fromkeys(
        ("FIRST_ANSWER_SECONDS", "RETRY_GROWTH", "RETRY_SECONDS", "SILENT_SECONDS", "fetch_manifest"),
        "network.manifest_request",
    ),
    "network.http.connection_limit": {"Place": "network.http.connection_limit:HostPort"},
    "network.http.server": dict.fromkeys(
        ("ACCEPTED_AT_ONCE", "BACKLOG", "RECEIVE_BUFFER_BYTES", "SHUTDOWN_SECONDS"), "network.http.connection"
    ),
    "network.learner": {**dict.fromkeys(("MANY", "main"), "engines.processes.learner")},
    "network.peer_setup": {"of_study": "engines.interface"},
    "network.store": dict.fromkeys(("STATE_SUFFIX", "USED_SUFFIX", "open_beside"), "network.key_state"),
    "protocol.address": {"Traffic": "network.http.client:TrafficCount"},
    "protocol.gossip.dissemination": dict.fromkeys(
        (
            "ALARM",
            "BUSY_TIMES",
            "FIRST_TICK_PERIODS",
            "JITTER",
            "LAST_PERIODS",
            "SLOWEST",
            "TICKS_A_PHASE",
            "slow_until",
        ),
        "protocol.gossip.pace",
    ),
    "protocol.peer.probes": {"REPEATS": "protocol.peer.timeouts"},
    "protocol.peer.report_phase": {"GRACE_SECONDS": "protocol.manifest"},
    "protocol.peer.resampling": {"answer_info": "protocol.report"},
    "protocol.peer.state": {
        **dict.fromkeys(("ASK_TRIES", "FASTEST_AGAIN", "SLOWEST_AGAIN"), "protocol.peer.timeouts"),
        "Part": "legacy.part",
    },
    "protocol.peer.update_ledger": {"UpdatePolicy": "updates.protocol.policy"},
    "protocol.report": {"OpenedReport": "protocol.report:AcceptedReport"},
    "protocol.round_outcome": {"CollectedReport": "protocol.report:AcceptedReport"},
    "reports.html.figures": {"RIGHT": "reports.html.figures:CORRECT"},
    "reports.terminal.result_table": {"VIEWS": "results.adversaries:NAMES"},
    "results.central_mechanisms": {
        **dict.fromkeys(("CentralRelease", "play"), "experiment.central_release"),
        "Play": "experiment.central_release:CentralRelease",
    },
    "results.feature_sums": {**dict.fromkeys(("model_labels", "weights"), "experiment.central_release")},
    "results.result": dict.fromkeys(("CLAIM", "RunDirectory", "claimed"), "results.run_directory"),
    "results.statement.check_result": {"cause": "errors"},
    "studies": {"ARGUMENTS": "api.arguments"},
    "updates.engines.learner": dict.fromkeys(("LINGER_SECONDS", "serve"), "updates.learner"),
    "updates.peer": {"NOWHERE": "network.polling_peer"},
    "sites.learner_round": {"LearnerRound": "legacy.sites.learner_round"},
}
"""Moved definitions, as {former module: {name: new module}}. If a definition was also renamed, ``:NEW_NAME`` follows
the new module."""

RENAMED = {
    "AccountResult": ("Accounted", "api.notebook"),
    "Address": ("Where", "engines.interface", "protocol.address"),
    "Adversary": ("Party", "reports.adversary_view"),
    "Aggregator": ("Averager", "updates.protocol.aggregator"),
    "AggregatorState": ("State", "updates.protocol.aggregator"),
    "AuditResult": ("Audited", "api.audits"),
    "Calls": ("Probing", "legacy.probes"),
    "CentralRelease": ("Play", "experiment.central_release"),
    "CollectorState": ("State", "protocol.learner.collector"),
    "ConformanceVerdict": ("Verdict", "auditing", "auditing.conformance"),
    "ConnectionLimit": ("Turns", "network.http.connection_limit"),
    "ContributorState": ("State", "updates.protocol.contributor"),
    "EngineResult": ("Played", "engines.interface"),
    "Event": ("Fact", "events"),
    "EventPipe": ("FactPipe", "engines.processes.event_pipe"),
    "ExchangePhase": ("Exchanging", "legacy.exchange_phase"),
    "FaultWatcher": ("Watcher", "engines.virtual_network"),
    "FileState": ("State", "data.datasets.local_files"),
    "HostWatcher": ("Watcher", "network.peers"),
    "JoinPhase": ("Joining", "protocol.peer.join_phase"),
    "LocalRound": ("Study", "engines.interface"),
    "MachineLimits": ("Limits", "engines.processes.machine_limits"),
    "MeasureResult": ("Measured", "api.notebook"),
    "MeasureSettings": ("Question", "api.measuring", "api.measuring.one_size"),
    "MemoryStore": ("Disk", "engines.fault_simulation.memory_store"),
    "NoProgress": ("Silence", "experiment", "experiment.run_round"),
    "NoisyReports": ("Noisy", "results.result"),
    "OtherClusters": ("Strangers", "protocol.gossip.other_clusters"),
    "PeerDiscovery": ("Gathering", "protocol.learner.peer_discovery"),
    "PeerRandomness": ("PeerCoins", "updates.protocol.contributor"),
    "PeerRecords": ("Census", "protocol.learner.peer_records"),
    "PeerSetup": ("Party", "network.peer_setup"),
    "PeerState": ("State", "protocol.peer.peer", "protocol.peer.state"),
    "PhaseSeconds": ("Deadlines", "config", "config.sections"),
    "PlanResult": ("Planned", "api.notebook"),
    "PreparedRun": ("Prepared", "experiment", "experiment.preparation"),
    "ProcessOutput": ("Heard", "engines.processes.supervisor"),
    "ProgressLine": ("Watcher", "cli.output.progress"),
    "ReadyRecords": ("Closing", "legacy.ready_records"),
    "ReportContent": ("Content", "protocol.report"),
    "ReportPhase": ("Reporting", "legacy.report_phase"),
    "RosterComparison": ("Comparing", "legacy.roster_comparison"),
    "RosterParameters": ("Terms", "protocol.roster"),
    "RoundParameters": ("Terms", "engines.interface", "protocol.round_parameters"),
    "RoundResult": ("Played", "experiment.run_round"),
    "SavedRows": ("Kept", "api.measuring", "api.measuring.saved_rows"),
    "SavedRun": ("KeptRun", "results.saved_run"),
    "ScenarioResult": ("Verdict", "engines.fault_simulation.scenario"),
    "ScenarioRun": ("Play", "engines.fault_simulation.scenario_run"),
    "ShardContent": ("Content", "deployment.shard"),
    "ShardLimits": ("Limits", "deployment.shard"),
    "StateMachine": ("Machine", "protocol.machine"),
    "StatementInputs": ("Basis", "results.statement", "results.statement.creation"),
    "TrafficCount": ("Traffic", "network.http.client"),
    "UserTable": ("OwnTable", "data.user_tables", "data.user_tables.table"),
    "Verification": ("Verdict", "results.statement", "results.statement.verification"),
    "VirtualNetwork": ("FaultyNetwork", "engines.virtual_network"),
    "VirtualParty": ("Machine", "engines.virtual_network"),
    "arrange": ("tell", "engines.fault_simulation.misbehaviour"),
    "baseline_accuracies": ("yardsticks", "experiment", "experiment.training"),
    "binomial_distribution": ("binomial_law", "auditing.distinguisher"),
    "check_flip": ("flip", "experiment.config_checks"),
    "check_rows": ("rows", "experiment.config_checks"),
    "check_shareable": ("shareable", "experiment.config_checks"),
    "check_supported": ("supported", "experiment.config_checks"),
    "draw_rare_events": ("tosses", "mechanisms.log_odds"),
    "flipped_distribution": ("flipped_law", "auditing.distinguisher"),
    "held_out_accuracy": ("measured", "experiment.training"),
    "held_out_verdict": ("judged", "experiment.training"),
    "occupancy_distribution": ("occupancy_law", "auditing.hypothesis_tests"),
    "ones_distribution": ("ones_law", "auditing.distinguisher"),
    "parse_adversary": ("parse_party", "reports.adversary_view"),
    "renaming_field": ("naming", "errors"),
    "save_run": ("keep", "experiment", "experiment.run_experiment"),
}
"""Maps the new name of a class or function to its old name, and to the modules in which a release had that name."""

REPLACED = {
    "studies": "api.notebook",
    "protocol.gossip": "protocol.gossip.record_set",
    "protocol.peer": "protocol.peer.peer",
    "results": "results.result",
}
"""Maps an old module path that is now a package to the moved module. The package also exports that module's names."""


_moves: dict[str, str] = {}  # `MODULES` under today's packages, as `from package import module` asks for them


def _in_current_package(short: str) -> str:
    package, _, last = short.rpartition(".")
    return f"{_current(package)}.{last}" if package else short


def _current(short: str) -> str:
    """Returns today's path of a module, for an old path or a new one."""
    path = _in_current_package(short)
    return _moves.get(path, path)


for _old, _new in MODULES.items():  # a package comes before its modules
    _moves[_in_current_package(_old)] = _new
_definitions = {_current(module): moved for module, moved in DEFINITIONS.items()}
_replaced = {_current(package): module for package, module in REPLACED.items()}
_with_old_names = {*_definitions, *_replaced, *(module for _, *modules in RENAMED.values() for module in modules)}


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
        if short not in _with_old_names:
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
        for name in [*sys.modules, *(f"{PACKAGE}.{old}" for old in _moves)]:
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

        def find(name: str) -> Any:
            home = _definitions.get(short, {}).get(name)
            # A module of the package is imported by its own name. Asking another module for it can be circular.
            if home is None and short in _replaced and not name.startswith("__"):
                in_package = PathFinder.find_spec(f"{module.__name__}.{name}", module.__path__)
                home = None if in_package else _replaced[short]
            if home is not None:
                home, _, new_name = home.partition(":")
                found = importlib.import_module(f"{PACKAGE}.{home}")
                if hasattr(found, new_name or name):
                    return getattr(found, new_name or name)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        self._loader.exec_module(module)
        names = vars(module)
        names.setdefault("__getattr__", find)
        for new, (old, *modules) in RENAMED.items():  # set now, because `import *` sees only what is there
            if short in modules:
                names[old] = names[new]
                if new in names.get("__all__", ()):
                    names["__all__"] = [*names["__all__"], old]


sys.meta_path.insert(0, _Finder())  # before the usual finder, which would load a moved package's modules twice
