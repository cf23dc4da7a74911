"""Runs rounds with real keys in this process and saves them like a run."""

import dataclasses
import shutil
from pathlib import Path

import msgspec
import numpy as np
from msgspec.structs import replace

from p2p_labeldp import config
from p2p_labeldp.config import config_hash
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Accepted, Listed, Pooled, Settled, Signed, Took
from p2p_labeldp.experiment.run_experiment import Run, _shareable_events, save_run
from p2p_labeldp.network.store import KeptReceipt
from p2p_labeldp.protocol.report import RECEIPT_KIND, open_receipt
from p2p_labeldp.protocol.roster import KIND as ROSTER_KIND
from p2p_labeldp.protocol.roster import reopen
from p2p_labeldp.protocol.round_outcome import collected, evidence_of
from p2p_labeldp.results import adversaries, cluster_counts, feature_odds, round_guarantees, turnout
from p2p_labeldp.results.result import Accuracy, NoisyReports, Result, count_outcomes
from p2p_labeldp.results.run_directory import claimed
from p2p_labeldp.results.statement import Engine, StatementInputs, content
from p2p_labeldp.results.statement.content import Statement
from p2p_labeldp.results.versions import versions
from support.rounds.faulty_peers import Scene
from support.rounds.synthetic_round import make_round

CONFIG = config.from_mapping({"data": {"name": "digits"}, "mechanism": {"flip_probability": 0.1}})
SIZES = (5, 8)
PEERS = sum(SIZES)
CRASH_TIME = 17.0  # after the rosters are signed, and before any peer reports


@dataclasses.dataclass(frozen=True)
class SavedRound:
    """A finished round and its directory. ``statement`` stays the honest one, whatever a test does to the files."""

    scene: Scene
    run: Run
    directory: Path
    statement: Statement

    @property
    def file(self) -> Path:
        """The path of ``guarantee.json``."""
        return self.directory / content.NAME

    @property
    def learner_keys(self) -> Keys:
        return self.run.basis.keys

    def copy_to(self, directory: Path) -> SavedRound:
        shutil.copytree(self.directory, directory)
        return dataclasses.replace(self, directory=directory)

    def sign_statement(self, *, keys: Keys | None = None, **changes: object) -> None:
        """Writes the statement with changed fields and a valid signature, as a malicious learner can."""
        statement = replace(self.statement, **changes)
        self.file.write_text(content.to_file(statement, keys or self.learner_keys))

    def receipt_of(self, ordinal: int) -> KeptReceipt:
        """Returns the receipt as it is in the state file of a peer."""
        peer_id = self.scene.ids[ordinal]
        names = {ordinal, peer_id.hex()}  # in a local round, and in a deployment
        [receipt] = [receipt for name, receipt in self.run.basis.evidence.receipts if name in names]
        rosters = [reopen(envelope, keys=self.learner_keys) for _, envelope in self.run.basis.evidence.rosters]
        flips = {roster.digest.hex(): roster.flip_probability for roster in rosters if peer_id in roster.members}
        return KeptReceipt(peer_id=peer_id.hex(), round_id=self.statement.round, receipt=receipt, flips=flips)


def run_signed_round(directory, *, engine=Engine.PROCESSES, adversary="malicious", nonce=bytes(16), lost=()):
    """Runs two clusters, and returns them as a ``SavedRound`` without a seed.

    The peers in ``lost`` crash between the rosters and the reports. With the ``adversary`` None, the files are those
    that version 0.2.0 saved, whose rosters name none.
    """
    deployed = engine is Engine.DEPLOYMENT
    local_round = make_round(seed=3, sizes=SIZES, study=not deployed, minimum_size=3, adversary=adversary or "curious")

    def change_setup(_ordinal, setup):
        return dataclasses.replace(setup, ordinal=0, is_local=False) if deployed else setup

    scene = Scene(local_round, make_keys=Keys, nonce=nonce, change_setup=change_setup)
    for ordinal in lost:
        scene.lose(ordinal, CRASH_TIME)
    scene.play()
    return save_round(scene, _assemble_run(scene, engine, adversary), directory)


def save_round(scene, run, directory):
    """Saves a run, which a test may have falsified, and returns its ``SavedRound``."""
    with claimed(directory) as run_directory:
        save_run(run, run_directory)
    return SavedRound(scene, run, directory, read_statement(directory))


def read_statement(directory):
    return content.from_file((directory / content.NAME).read_bytes()).statement


def with_first_cluster(statement, **changes):
    """Returns a statement in which fields of the first cluster are changed."""
    first, *others = statement.clusters
    return replace(statement, clusters=[replace(first, **changes), *others])


def _without_adversary(outcome, evidence, recorded, keys):
    """Returns the same data as a learner of 0.2.0 had them: no roster names an adversary, and there are no pools."""
    rosters = []
    new_digests = {}
    for cluster, envelope in evidence.rosters:
        opened = reopen(envelope, keys=keys)
        signed = keys.sign(ROSTER_KIND, msgspec.msgpack.encode(replace(opened.roster, adversary=None)))
        rosters.append((cluster, signed))
        new_digests[opened.digest] = reopen(signed, keys=keys).digest

    receipts = []
    for peer, envelope in evidence.receipts:
        _, receipt = open_receipt(envelope, keys=keys)
        receipt = replace(receipt, roster=new_digests[receipt.roster])
        receipts.append((peer, keys.sign(RECEIPT_KIND, msgspec.msgpack.encode(receipt))))

    recorded = [event for event in recorded if not isinstance(event, Pooled | Settled | Took)]
    return (
        replace(outcome, rosters=tuple(replace(roster, adversary=None) for roster in outcome.rosters)),
        replace(evidence, rosters=tuple(rosters), receipts=tuple(receipts)),
        [replace(event, adversary=None) if isinstance(event, Signed) else event for event in recorded],
    )


def _assemble_run(scene, engine, adversary):
    """Returns the run that ``experiment`` would create from the round."""
    outcome = collected(scene.collector)
    evidence = evidence_of(scene.collector)
    recorded = scene.network.events
    if adversary is None:
        outcome, evidence, recorded = _without_adversary(outcome, evidence, recorded, scene.collector._keys)
    members = sum(roster.size for roster in outcome.rosters)
    if engine is Engine.DEPLOYMENT:
        recorded = [event for event in recorded if event.peer == "learner" or isinstance(event, Listed | Accepted)]
        outcomes = turnout.of_events(recorded).outcomes
    else:
        recorded = list(_shareable_events(recorded))
        outcomes = count_outcomes(recorded, len(scene.local_round))
    noisy = NoisyReports(
        peers=[report.peer for report in outcome.reports],
        clusters=np.array([report.cluster for report in outcome.reports], dtype=np.int64),
        features=np.array([report.features for report in outcome.reports]).reshape(len(outcome.reports), 2),
        labels=np.array([report.label for report in outcome.reports], dtype=np.int64),
        flips={roster.cluster: roster.flip_probability for roster in outcome.rosters},
    )
    clusters = round_guarantees.of_clusters(outcome.rosters, CONFIG, 2)
    counts = (
        cluster_counts.of_reports(noisy, clusters, {}, num_classes=2, is_resampled=True) if outcome.reports else None
    )
    result = Result(
        peers=members if engine is Engine.DEPLOYMENT else len(scene.local_round),
        outcomes=outcomes,
        clusters=clusters,
        views=round_guarantees.of_views(outcome.rosters, clusters, CONFIG, 2),
        accuracy=Accuracy(private=0.5, non_private=None, majority=None),
        seconds={"total": 1.0},
        messages=scene.network.messages,
        bytes=1,
        config_hash=config_hash(CONFIG),
        seed=None,
        versions=versions(),
        rule=adversaries.rule_of(adversary, open_to_all=engine is Engine.DEPLOYMENT).signed,
        pools=[cluster.size for cluster in clusters],
        effects=feature_odds.of_two_classes(noisy, counts, ("no", "yes"), feature_odds.plain_columns(None, 2)),
    )
    basis = StatementInputs(
        engine=engine,
        num_classes=2,
        rosters=outcome.rosters,
        evidence=evidence,
        keys=scene.collector._keys,
    )
    return Run(result=result, facts=recorded, noisy=noisy, config=CONFIG, basis=basis, _classes=("no", "yes"))
