"""Wherever a user can give an epsilon, every value from 1e-6 to 1e6 works, or is refused in one line that names it.

People raise epsilon to see whether the model approaches the one without privacy, and lower it to see the opposite.
"""

import asyncio
import itertools
import math
import re
import shlex
import warnings
from pathlib import Path

import numpy as np
import pytest
from support import depth, public_names
from support.network import own_clock
from support.rounds import five_sites

import p2p_labeldp as package
from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.config.fields import walk
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.optional.updates.mechanisms.separated import Separated

pytestmark = [
    pytest.mark.slow,
    pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs", "coarse_accountant", "own_state"),
]

EPSILONS = (1e-6, 100.0, 1e6)
"""The two ends, and a value that every mechanism takes, although 1 + e^-epsilon already rounds to 1."""
NAMES_IT = re.compile("epsilon|budget")
MECHANISMS = [key for key in kinds.table() if key != "none"]
X = np.random.default_rng(0).normal(size=(60, 2))
Y, THREE = (np.random.default_rng(1).permutation(60) % classes for classes in (2, 3))

TABLE = "t.csv --label y --classes 0,1"
RUN = f"run {TABLE} --engine population --quiet --out run"
VIRTUAL = f"run {TABLE} --engine virtual --quiet --out run"
MALICIOUS = f"{VIRTUAL} --set exchange.adversary=malicious"
UPDATES = f"federate {TABLE} --engine virtual --quiet --out run --set updates.rounds=2 --set data.test_share=0.2"
FEDERATED = "account federated --population 1000 --sampling 0.1 --rounds 5 --dimension 10"
AUDIT = "audit --cluster-size 8 --trials 20 --steps 0 --quiet"
CHECK = "manifest check round.manifest --learner {learner} --size 20"
COMMANDS = [
    *(f"{RUN} --epsilon {{}} --mechanism {key}" for key in MECHANISMS),
    *(f"{AUDIT} --epsilon {{}} --mechanism {key}" for key in MECHANISMS if key != "masked_feature_sums"),
    f"{RUN} --set mechanism.target_epsilon={{}} --set exchange.adversary=malicious",
    f"{RUN} --epsilon {{}} --set exchange.kind=permute",
    "run t.csv --label three --classes 0,1,2 --engine population --quiet --out run --epsilon {}",
    f"{VIRTUAL} --epsilon {{}}",
    f"{VIRTUAL} --epsilon {{}} --mechanism masked_counts",
    f"{MALICIOUS} --set policy.epsilon={{}}",
    f"{VIRTUAL} --set policy.local_epsilon={{}}",
    f"{MALICIOUS} --set policy.colluders=1 --set policy.colluder_epsilon={{}}",
    f"compare {TABLE} --trials 2 --quiet --epsilon {{}}",
    f"compare {TABLE} --trials 2 --quiet --out curves --epsilons {{}},1",
    f"measure {TABLE} --sizes 8 --trials 20 --steps 0 --quiet --out rows --epsilon {{}}",
    f"sweep {TABLE} --vary cluster-size=8 --trials 1 --quiet --epsilon {{}}",
    f"look {TABLE} --epsilon {{}}",
    f"deploy compose {TABLE} --out files --epsilon {{}}",
    f"deploy k8s {TABLE} --out files --epsilon {{}}",
    "deploy compose updates --peers 20 --out files --set updates.central_epsilon={}",
    "manifest create t.csv --leave-out y --classes 0,1 --key learner.key --out new.manifest --epsilon {}",
    f"{CHECK} --max-epsilon {{}}",
    f"{CHECK} --max-local-epsilon {{}}",
    f"{CHECK} --colluders 1 --max-colluder-epsilon {{}}",
    f"{UPDATES} --epsilon {{}}",
    f"{UPDATES} --set updates.epsilon_direction={{}}",
    f"{UPDATES} --set updates.epsilon_magnitude={{}}",
    f"{UPDATES} --set updates.budget={{}}",
    "plan --cluster-size 20 --epsilon {}",
    "plan --cluster-size 20 --epsilon {} --adversary malicious --colluders 1",
    "plan --cluster-size 20 --epsilon {} --leaving 0.05",
    "plan --cluster-size 10 --epsilon {} --classes 3",
    "plan --cluster-size 20 --epsilon 1 --local-epsilon {}",
    "plan --flip 0.1 --epsilon {}",
    "account resampling --cluster-size 20 --flip 0.1 --epsilon {}",
    "account resampling --cluster-size 20 --flip 0.1 --adversary malicious --epsilon {}",
    "account resampling --cluster-size 10 --flip 0.1 --classes 3 --epsilon {}",
    "account resampling --cluster-size 20 --flip 0.1 --exchange permute --epsilon {}",
    "account uniform-rr --classes 3 --epsilon {}",
    "account cluster-rr --classes 3 --floor 0.01 --epsilon {}",
    "account masked-counts --cluster-size 20 --classes 2 --epsilon {}",
    "account masked-feature-sums --members 100 --features 3 --classes 2 --epsilon {}",
    f"{FEDERATED} --epsilon-direction 4 --epsilon-magnitude 2 --epsilon {{}}",
    f"{FEDERATED} --epsilon-direction {{}} --epsilon-magnitude 2 --epsilon 1",
    f"{FEDERATED} --epsilon-direction 4 --epsilon-magnitude {{}} --epsilon 1",
    f"{FEDERATED} --epsilon-direction 4 --epsilon-magnitude 2 --epsilon 1 --budget {{}}",
    "account privunit2 --dimension 10 --epsilon {}",
    "account privunit-inf --dimension 10 --epsilon {}",
    "account scalar --epsilon {}",
    "account scalar-rel --epsilon {}",
    "account reconstruction --dimension 10 --alpha 0.8 --epsilon {}",
    "account reconstruction --dimension 10 --alpha 0.8 --attack privunit2 --trials 100 --epsilon {}",
    "invite study.toml --key office.key --out study.invite",
]
REAL_PARTIES = ("learner", "peer", "join")
"""Commands that wait for other parties. ``open_round``, ``take_part`` and ``invite`` stand for them here."""


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rows = (f"{a:.3f},{b:.3f},{y},{three}\n" for (a, b), y, three in zip(X, Y, THREE, strict=True))
    Path("t.csv").write_text("a,b,y,three\n" + "".join(rows))


ONLY_THE_ENDS = re.compile(r"--set policy|^(measure|take_part)")
"""The usual depth leaves out the middle value for these, because they take long. Limits are only compared with an
epsilon, and ``measure`` shares its formulas with ``audit``, which keeps this value."""
LESS_WORK = depth.choose(
    usual={VIRTUAL: "--set data.peers=20", "deploy compose updates": "--set updates.sampling_rate=1"}, full={}
)
"""Further options for commands with these beginnings. ``account federated`` still has sampling, which is slow."""


def at_two_depths(cases):
    cases = list(cases)
    usual = [(name, epsilon) for name, epsilon in cases if epsilon in EPSILONS[::2] or not ONLY_THE_ENDS.search(name)]
    return depth.cases(cases, usual=usual)


@pytest.mark.parametrize(
    ("command", "epsilon"),
    at_two_depths(
        (command, epsilon)
        for command in COMMANDS
        # To calibrate the noise of private updates takes seconds, so they get only the two ends.
        for epsilon in (EPSILONS[::2] if re.search("federate|updates", command) else EPSILONS)
    ),
)
def test_a_command_works_or_refuses_in_one_line(command, epsilon, capsys):
    command += "".join(f" {options}" for beginning, options in LESS_WORK.items() if command.startswith(beginning))
    five_sites.write_description(epsilon=epsilon).rename("study.toml")  # with the keys
    if command.startswith(CHECK):
        assert main(["manifest", "create", "iris", "--key", "learner.key", "--out", "round.manifest"]) == 0
    capsys.readouterr()
    status = main(shlex.split(command.format(epsilon, learner=five_sites.KEYS["learner"].peer_id.hex())))
    out, err = capsys.readouterr()
    assert not re.search(r"\bnan\b", out + err)
    if status == 2:
        assert (out, err.count("\n")) == ("", 1), err
        assert NAMES_IT.search(err), err
    elif status == 1:  # a peer's limit is too low for the round
        assert epsilon < 1
        assert "policy" in command or command.startswith(CHECK), err
    else:
        assert status == 0, err
        if Path("run").exists():
            assert [main([after, "run"]) for after in ("verify", "report")] == [0, 0]


def accounted(record):
    accountant = package.Accountant()
    record(accountant)
    record(accountant)
    return accountant, accountant.frame(), accountant.delta(1.0)


def round_of_three(epsilon=1.0, **limits):
    async def play():
        common = {"classes": [0, 1], "listen": "127.0.0.1:0"}
        small = {"clusters.minimum_size": 3}
        async with package.open_round(X[:3], epsilon=epsilon, peers=3, settings=small, **common) as learner:
            peers = [
                package.take_part(X[i], Y[i], learner=learner.address, key=f"{i}.key", **common, **limits)
                for i in range(3)
            ]
            outcomes.extend(await asyncio.gather(*peers))

    outcomes = []
    with warnings.catch_warnings(action="ignore", category=UserWarning):  # the round is open, and its delta is large
        own_clock.run(play(), step=0.5, limit=10**5)
    too_low = any(limit is not None and limit < 1 for limit in limits.values())
    assert {one.outcome for one in outcomes} == {"refused" if too_low else "reported"}
    return outcomes


def separated(direction, magnitude):
    mechanism = Separated.calibrated(
        dimension=5, epsilon_direction=direction, epsilon_magnitude=magnitude, max_radius=1
    )
    return mechanism.summary(), mechanism.privatise(np.ones(5) / 5, np.random.default_rng(0))


ROUND = {"cluster_size": 20, "adversary": "malicious"}
# At the smallest epsilon the reports are pure noise, and about one fit in 300 rightly warns that it has not converged.
# So the calls that fit risks have a seed.
CALLS = {
    **{
        f"release_labels(epsilon) {key}": lambda e, key=key: package.release_labels(X, Y, epsilon=e, mechanism=key)
        for key in MECHANISMS
    },
    **{
        f"simulate(epsilon) {key}": lambda e, key=key: package.simulate(X=X, y=Y, epsilon=e, mechanism=key, seed=0)
        for key in MECHANISMS
    },
    "simulate(epsilon) risk": lambda e: package.simulate(X=X, y=Y, epsilon=e, method="risk", seed=0).predict_proba(X),
    "LabelDPClassifier(epsilon)": lambda e: package.LabelDPClassifier(epsilon=e).fit(X, Y).accountant_,
    "LabelDPClassifier(epsilon) 3 classes": lambda e: package.LabelDPClassifier(epsilon=e).fit(X, THREE).accountant_,
    "plan(epsilon)": lambda e: package.plan(epsilon=e, **ROUND),
    "plan(local_epsilon)": lambda e: package.plan(epsilon=1.0, local_epsilon=e, **ROUND),
    "plan(colluder_epsilon)": lambda e: package.plan(epsilon=1.0, colluders=1, colluder_epsilon=e, **ROUND),
    "plan_roster(target_epsilon)": lambda e: package.plan_roster(20, e, 0.25, rule="malicious"),
    "Accountant(budget)": lambda e: package.Accountant(budget=(e, 1e-5)),
    "Accountant.labels(epsilon)": lambda e: accounted(lambda one: one.labels(epsilon=e, **ROUND)),
    "Accountant.updates(report_epsilon)": lambda e: accounted(
        lambda one: one.updates(noise_multiplier=5.0, sampling_probability=0.1, rounds=2, report_epsilon=e)
    ),
    "Accountant.delta(epsilon)": lambda e: accounted(lambda one: one.labels(epsilon=1.0, **ROUND))[0].delta(e),
    "audit(epsilon)": lambda e: package.audit(cluster_size=8, mechanism="uniform_rr", trials=20, epsilon=e),
    "measure(epsilon)": lambda e: package.measure(X=X, y=Y, sizes=[8], trials=20, steps=0, epsilon=e),
    "compare(epsilon)": lambda e: package.compare(X=X, y=THREE, trials=2, epsilon=e, seed=0),
    "compare(epsilons)": lambda e: package.compare(X=X, y=Y, trials=2, epsilons=[e, 1], seed=0),
    "federate(epsilon)": lambda e: package.federate(
        X=X, y=Y, epsilon=e, settings={"updates.rounds": 2, "data.test_share": 0.2}
    ),
    "open_round(epsilon)": lambda e: round_of_three(e, max_epsilon=math.inf),
    "take_part(max_epsilon)": lambda e: round_of_three(max_epsilon=e),
    "take_part(max_local_epsilon)": lambda e: round_of_three(max_local_epsilon=e),
    "take_part(max_colluder_epsilon)": lambda e: round_of_three(colluders=1, max_colluder_epsilon=e),
    "take_part(label_budget)": lambda e: round_of_three(label_budget=e),
    "Separated.calibrated(epsilon_direction)": lambda e: separated(e, 1.0),
    "Separated.calibrated(epsilon_magnitude)": lambda e: separated(1.0, e),
}


@pytest.mark.filterwarnings("ignore:no check failed, but the trials are too few")
@pytest.mark.parametrize(("name", "epsilon"), at_two_depths(itertools.product(CALLS, EPSILONS)))
def test_a_function_works_or_refuses_in_one_line(name, epsilon):
    try:
        shown = repr(CALLS[name](epsilon))
    except ConfigurationError as exc:
        shown = str(exc)
        assert "\n" not in shown
        assert NAMES_IT.search(shown), shown
    assert not re.search(r"\bnan\b", shown)


def test_no_option_key_or_argument_is_left_out():
    options = [line.removeprefix("p2p-labeldp ").rpartition(" ") for line in public_names.options()]
    for command, _, option in options:
        if NAMES_IT.search(option) and command not in REAL_PARTIES:
            assert any(one.startswith(f"{command} ") and f"{option} {{}}" in one for one in COMMANDS), (command, option)
    for key, _ in walk(config.Config):
        assert not NAMES_IT.search(key) or any(f"{key}={{}}" in one for one in COMMANDS), key
    for line in public_names.public_names():
        function, _, arguments = line.partition(":")[2].partition("(")
        for argument in re.findall(r"\w*(?:epsilon|budget)\w*", arguments):
            assert any(name.startswith(f"{function}({argument})") for name in CALLS), (function, argument)
