"""Runs rounds with real keys in this process and saves them like a run."""

import dataclasses
import json
from functools import partial

import numpy as np

from p2p_labeldp import config
from p2p_labeldp.config import config_hash
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Accepted, Listed
from p2p_labeldp.experiment.run_experiment import Run, _shareable_events, save_run, versions
from p2p_labeldp.network.store import KeptReceipt
from p2p_labeldp.protocol.round_outcome import collected, evidence_of
from p2p_labeldp.results import adversaries, round_guarantees, turnout
from p2p_labeldp.results.result import Accuracy, NoisyReports, Result, count_outcomes
from p2p_labeldp.results.run_directory import claimed
from p2p_labeldp.results.statement import Engine, StatementInputs, content
from p2p_labeldp.results.statement.evidence_checks import from_file
from support.rounds.faulty_peers import Scene

CONFIG = config.from_mapping({"data": {"name": "digits"}, "mechanism": {"flip_probability": 0.1}})


def play(round_of, *, engine=Engine.PROCESSES, nonce=bytes(16), lost=(), sizes=(5, 8)):
    """Runs 13 peers in two clusters without a seed. The peers in ``lost`` stop after 20 s."""
    deployed = engine is Engine.DEPLOYMENT
    local = round_of(seed=3, sizes=sizes, study=not deployed, minimum_size=3, adversary=None)

    def own(_ordinal, party):
        return dataclasses.replace(party, ordinal=0, study=False) if deployed else party

    scene = Scene(local, make_keys=Keys, nonce=nonce, change_setup=own)
    for ordinal in lost:
        scene.network.at(20.0, partial(scene.network.remove, scene.ids[ordinal]))
    scene.play()
    return scene, kept_of(scene, engine)


def kept_of(scene, engine):
    """Returns the run that ``experiment`` would create from the round."""
    found = collected(scene.collector)
    recorded = scene.network.facts
    members = sum(roster.size for roster in found.rosters)
    if engine is Engine.DEPLOYMENT:
        recorded = [event for event in recorded if event.peer == "learner" or isinstance(event, Listed | Accepted)]
        outcomes = turnout.of_events(recorded).outcomes
    else:
        recorded = list(_shareable_events(recorded))
        outcomes = count_outcomes(recorded, len(scene.local_round))
    noisy = NoisyReports(
        peers=[report.peer for report in found.reports],
        clusters=np.array([report.cluster for report in found.reports], dtype=np.int64),
        features=np.array([report.features for report in found.reports]).reshape(len(found.reports), 2),
        labels=np.array([report.label for report in found.reports], dtype=np.int64),
    )
    clusters = round_guarantees.of_clusters(found.rosters, CONFIG, 2)
    result = Result(
        peers=members if engine is Engine.DEPLOYMENT else len(scene.local_round),
        outcomes=outcomes,
        clusters=clusters,
        views=round_guarantees.of_views(found.rosters, clusters, CONFIG, 2),
        accuracy=Accuracy(private=0.5, non_private=None, majority=None),
        seconds={"total": 1.0},
        messages=scene.network.messages,
        bytes=1,
        config_hash=config_hash(CONFIG),
        seed=None,
        versions=versions(),
        rule=adversaries.stated_rule(clusters, CONFIG),
    )
    basis = StatementInputs(
        engine=engine,
        num_classes=2,
        rosters=found.rosters,
        evidence=evidence_of(scene.collector),
        keys=scene.collector._keys,
    )
    return Run(result=result, facts=recorded, noisy=noisy, config=CONFIG, basis=basis)


def write(run, path):
    """Saves a run and returns its directory."""
    with claimed(path) as directory:
        save_run(run, directory)
    return path


def sign(statement, directory, keys):
    """Signs a changed statement, like a malicious learner."""
    (directory / content.NAME).write_text(content.to_file(statement, keys))


def document(directory):
    return json.loads((directory / content.NAME).read_text())


def receipt_of(scene, directory, ordinal):
    """Returns the receipt in the state of a peer."""
    evidence = from_file((directory / "evidence.json").read_bytes())
    statement = content.from_file((directory / content.NAME).read_bytes()).statement
    me = scene.ids[ordinal]
    names = {ordinal, me.hex()}
    [receipt] = [receipt for name, receipt in evidence.receipts if name in names]
    cluster = next(roster for roster in scene.collector.rosters.values() if me in roster.members)
    return KeptReceipt(
        peer_id=me.hex(),
        round_id=statement.round,
        receipt=receipt,
        flips={cluster.digest.hex(): cluster.plan.flip_probability},
    )
