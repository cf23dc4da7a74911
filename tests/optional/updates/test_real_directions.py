"""The updates of real data are no uniform directions, so the bound on reconstruction is no guarantee of a run."""

import numpy as np
import pytest

from p2p_labeldp import config
from p2p_labeldp.optional.updates import conclusion, experiment, preparation
from p2p_labeldp.optional.updates.engines.interface import compute_of, model_of

pytestmark = pytest.mark.usefixtures("coarse_accountant")


@pytest.mark.slow
def test_one_guess_without_any_report_beats_the_bound_with_all_reports():
    """These are the numbers of docs/optional/updates-in-depth.md."""
    prepared = preparation.prepare(config.load("updates"), engine="population", seed=0)
    manifest, split = prepared.study.terms.manifest(run_key=bytes(32), opened=0.0), prepared.split

    def directions(features, labels):
        rows = zip(features, labels, strict=True)
        updates = np.array([compute_of(manifest, model_of(manifest), [x], [y])(np.zeros(31)) for x, y in rows])
        return updates / np.linalg.norm(updates, axis=1, keepdims=True)

    held_out = directions(split.test_features, split.test_labels)
    centres = np.array([held_out[np.argsort(-held_out @ one)[:10]].sum(axis=0) for one in held_out])
    centres /= np.linalg.norm(centres, axis=1, keepdims=True)
    guess = centres[(centres @ held_out.T >= 1 - 0.5**2 / 2).sum(axis=1).argmax()]
    right = np.linalg.norm(directions(split.train_features, split.train_labels) - guess, axis=1) <= 0.5
    bound = conclusion.conclude(prepared, experiment.play(prepared)).reconstruction
    assert (right.sum(), len(right), round(bound.success, 4)) == (32, 455, 0.0019)
