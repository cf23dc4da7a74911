"""The planned tolerated loss lets a cluster report although members leave, at the flip probability of a real round."""

import json

import numpy as np
import pytest

from p2p_labeldp.accounting import leaving, planning, probes
from p2p_labeldp.cli import main

ROUNDS = 4000


def drawn_share(size, tolerated_loss, probability):
    """Draws who leaves and whom each member calls. Returns the share of rounds in which enough members hold."""
    rng, least = np.random.default_rng(0), planning.holding_minimum(size, tolerated_loss)
    gone = rng.random((ROUNDS, size)) < probability
    order = (rng.random((ROUNDS, size, size)) + np.eye(size)).argsort(axis=2)  # the member itself comes last
    called = np.take_along_axis(gone[:, None, :], order, axis=2)
    answered = ~called[:, :, 0] | (rng.random((ROUNDS, size)) < 1 / size)  # or it selects itself
    silent = called[:, :, 1 : 1 + probes.number_of_probes(size, least)].sum(axis=2)
    holding = ~gone & answered & (silent <= probes.tolerated_silence(size, least))
    return np.mean(holding.sum(axis=1) >= least)


@pytest.mark.parametrize(("tolerated_loss", "probability"), [(0.05, 0.02), (0.25, 0.1), (0.5, 0.25)])
def test_the_probability_of_a_report_is_that_of_drawn_rounds(tolerated_loss, probability):
    """The tolerance is five standard errors, so the test fails for one seed in a million."""
    expected = leaving.report_probability(20, tolerated_loss, probability)
    assert 0.3 < expected < 0.9
    assert drawn_share(20, tolerated_loss, probability) == pytest.approx(expected, abs=2.5 / ROUNDS**0.5)


@pytest.mark.parametrize(
    ("size", "probability", "classes"), [(30, 0.1, 2), (100, 0.3, 2), (20, 0.02, 3), (2, 0.003, 2), (30, 0, 2)]
)
def test_plan_prints_the_least_tolerated_loss_and_the_flip_of_its_roster(size, probability, classes, capsys):
    assert (
        main(f"plan --cluster-size {size} --epsilon 1 --leaving {probability} --classes {classes} --json".split()) == 0
    )
    out, err = capsys.readouterr()
    record = json.loads(out)
    loss = record["tolerated_loss"]
    assert leaving.report_probability(size, loss, probability) >= 0.99
    assert loss == 0 or leaving.report_probability(size, round(loss - 0.01, 2), probability) < 0.99
    signed = planning.plan_roster(size, 1.0, loss, num_classes=classes)
    assert (record["flip"], record["holding_minimum"]) == (signed.flip_probability, signed.holding_minimum)
    assert ("only in examples" in err) == (loss > 0.25)


@pytest.mark.parametrize(
    "given",
    [
        "--cluster-size 30 --leaving 1",
        "--cluster-size 30 --leaving nan",
        "--cluster-size 5 --leaving 0.8",
        "--cluster-size 30 --leaving 0.1 --tolerated-loss 0.1",
        "--flip 0.1 --leaving 0.1",
    ],
)
def test_plan_refuses_a_share_that_it_cannot_plan_for(given, capsys):
    assert main(["plan", "--epsilon", "1", *given.split()]) == 2
    assert capsys.readouterr().err.startswith("p2p-labeldp: --leaving: ")
