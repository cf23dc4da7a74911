"""Lets a real round publish figures about its held-out labels only once, also across crashes.

A learner that dies after it has saved its result concludes the round again at its next start. New noise on the same
counts could be averaged with the first, and the same noise on the counts of another model would cancel in their
difference. So the figures go into the state file before anybody sees them. A later conclusion repeats them if its model
treats the held-out rows alike, and otherwise has none.
"""

import hashlib
from dataclasses import replace

import msgspec

from p2p_labeldp.experiment import judging, training
from p2p_labeldp.experiment.judging import Judgement
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.run_experiment import Run
from p2p_labeldp.learning import erm
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.stored_events import ModelTested

ONLY_AT_THE_END = "the held-out labels are used once, for the final model"
USED_ALREADY = "the held-out labels are used once, and have tested another model of this round"


def with_first_figures(done: Run, prepared: PreparedRun, store: Store | None) -> Run:
    """Returns the run as it may be published. Without a ``store``, a round cannot be concluded again.

    Raises:
        OSError: The state file can't be written.
    """
    if store is None or done.result.accuracy.private is None:
        return done
    digest = _digest_of_predictions(done, prepared)
    if ModelTested.__name__ not in store.kinds():
        figures = msgspec.json.encode(Judgement(done.result.accuracy, done.result.verdict))
        store(ModelTested(peer="learner", predictions=digest, figures=figures))
        return done
    first = next(event for event in store.facts() if isinstance(event, ModelTested))
    if first.predictions == digest:
        judgement = msgspec.json.decode(first.figures, type=Judgement)
    else:
        judgement = judging.untested(prepared, USED_ALREADY)
    return replace(done, result=msgspec.structs.replace(done.result, **judgement._asdict()))


def _digest_of_predictions(done: Run, prepared: PreparedRun) -> bytes:
    """Identifies all that the figures depend on, apart from the labels and the noise."""
    features = prepared.split.test_features
    digest = hashlib.sha256(features.tobytes() + erm.predictions(done.model, features).tobytes())
    if len(prepared.split.label_space) == 2:
        digest.update(training.scores(done.model, features).round(6).tobytes())
    return digest.digest()
