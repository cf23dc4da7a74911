"""Against a malicious learner, a tolerated loss above a half gets one warning wherever it is given, and no advice."""

import warnings

import numpy as np
import pytest
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.accounting import remaining_pool
from p2p_labeldp.cli import main
from p2p_labeldp.config import protection
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import early_warnings
from p2p_labeldp.reports import losses

SAID = "above 0.5 adds noise in vain"
LOSS, MALICIOUS = "mechanism.tolerated_loss=0.6", "exchange.adversary=malicious"
SMALL = ["data.peers=24", "clusters.size=8"]
ARGUMENTS = {"adversary": "malicious", "tolerated_loss": 0.6}
X = np.arange(32.0).reshape(16, 2)
Y = np.arange(16) % 2


@pytest.mark.parametrize(
    ("settings", "use", "is_due"),
    [
        ([LOSS, MALICIOUS], Use("run", engine="population"), True),
        ([LOSS, "exchange.mail=600"], Use("run", engine="virtual"), True),
        ([LOSS], Use("learner"), True),
        ([LOSS], Use("deploy"), True),
        ([LOSS], Use("run", engine="virtual"), False),
        ([LOSS, "exchange.adversary=curious"], Use("learner"), False),
        ([LOSS, "mechanism.kind=masked_counts"], Use("learner"), False),
        (["mechanism.tolerated_loss=0.5"], Use("learner"), False),
    ],
)
def test_the_warning_is_due_where_the_learner_may_be_malicious(settings, use, is_due):
    resolved = Resolved.guessed(config.load("iris", settings), 0)
    assert any(SAID in warning for warning in protection.check(resolved, use)) == is_due


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "coarse_accountant")
@pytest.mark.parametrize(
    "command",
    [
        f"run iris --peers 24 --cluster-size 8 --engine population --adversary malicious --set {LOSS}",
        "sweep iris --peers 24 --cluster-size 8 --adversary malicious --trials 2"
        " --vary mechanism.tolerated_loss=0.4,0.6,0.7",
        "plan --cluster-size 8 --epsilon 1 --adversary malicious --tolerated-loss 0.6",
        "account resampling --cluster-size 8 --flip 0.2 --adversary malicious --tolerated-loss 0.6",
        f"deploy compose iris --peers 40 --out round --set {LOSS}",
        f"manifest create iris --key key --out manifest --set {LOSS}",
    ],
)
def test_a_command_says_it_once(command, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert main(["keygen", "key"]) == 0
    assert main(command.split()) == 0
    said = words_of(capsys.readouterr().err)
    assert (said.count(SAID), said.count("more than half of")) == (1, 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "call",
    [
        lambda: p2p_labeldp.plan(cluster_size=8, epsilon=1.0, **ARGUMENTS),
        lambda: p2p_labeldp.account(cluster_size=8, flip=0.2, **ARGUMENTS),
        lambda: p2p_labeldp.Accountant().labels(cluster_size=[8, 9], epsilon=1.0, **ARGUMENTS),
        lambda: p2p_labeldp.release_labels(X, Y, epsilon=1.0, cluster_size=8, **ARGUMENTS),
        lambda: p2p_labeldp.LabelDPClassifier(epsilon=1.0, cluster_size=8, **ARGUMENTS).fit(X, Y),
        lambda: p2p_labeldp.simulate("iris", peers=24, cluster_size=8, **ARGUMENTS),
        lambda: p2p_labeldp.run(config.load("iris", [*SMALL, LOSS, MALICIOUS]), engine="population", seed=0),
    ],
)
def test_a_function_says_it_once(call):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        call()
    assert sum(SAID in str(warning.message) for warning in caught) == 1


def test_plan_chooses_at_most_a_half():
    chosen = []
    for size in (3, 8, 21, 51, 200):
        for hundredths in range(0, 50, 3):
            try:
                chosen.append(remaining_pool.tolerated_loss_for(size, hundredths / 100, majority=True))
            except ConfigurationError:  # too few would stay
                break
    assert max(chosen) == 0.5


@pytest.mark.medium
@pytest.mark.parametrize(
    ("leaving", "before", "after"),
    [
        (0.3, "well above that share, but to at most 0.5", "would have saved them"),
        (0.6, "no tolerated loss prevents that", "more than half of each cluster must stay"),
    ],
)
def test_the_advice_about_lost_clusters_knows_the_majority(leaving, before, after):
    chosen = config.load("iris", ["clusters.size=40", MALICIOUS, f"conditions.leaving={leaving}"])
    prepared = experiment.prepare(chosen, engine="population", seed=0)
    assert any(warning.endswith(before) for warning in early_warnings.of_simulation(prepared))
    result = experiment.run(chosen, engine="population", seed=0, warn=False).result
    assert losses.of_lost_clusters(result)[0].endswith(after)
