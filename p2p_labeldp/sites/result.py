"""Converts a study and its reports into a run, which the learner can save."""

from collections.abc import Sequence

from p2p_labeldp import config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Event
from p2p_labeldp.experiment.deployed_result import learn_from_sites
from p2p_labeldp.experiment.run_experiment import Run
from p2p_labeldp.network.http.client import TrafficCount
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.sites import guarantee, table
from p2p_labeldp.sites.invitation import Invitation


def run_of(invitation: Invitation, collected: Collected, facts: Sequence[Event], keys: Keys, sent: TrafficCount) -> Run:
    """Trains on a round's reports (at least one) and returns the run to save. ``sent`` is the learner's traffic since
    its last start."""
    study, sizes = invitation.study, [roster.size for roster in collected.rosters]
    epsilon = guarantee.epsilon(invitation, sizes)
    settings = config.from_mapping(
        {
            "data": {"csv": "the tables of the sites", "label": study.label, "classes": list(study.classes)},
            "clusters": {"count": invitation.clustering.count, "minimum_size": study.minimum_size},
            "mechanism": {"target_epsilon": epsilon, "tolerated_loss": study.tolerated_loss},
            "learner": {"model": study.model, **({"method": study.method} if study.method else {})},
        }
    )
    reading, notes = table.reading_of(study, fill_gaps=True), guarantee.sentences(invitation, sizes)
    return learn_from_sites(
        settings, reading, collected, facts, keys=keys, sent=sent, relay=bool(study.relays), notes=notes
    )
