"""A long run or sweep on ``virtual`` in which peers only leave says at its start that ``population`` is quicker."""

import warnings

import pytest
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.engines import virtual
from p2p_labeldp.experiment import quicker_engine

LEAVING = "conditions.leaving=0.1"
MANY_PEERS = ["--set", "data.name=synthetic", "--peers", "3000", "--clusters", "3", "--adversary", "malicious"]


class BegunError(BaseException):
    """Ends a command when its first round begins."""


@pytest.fixture
def without_rounds(monkeypatch):
    def begin(*_, **__):
        raise BegunError

    monkeypatch.setattr(virtual, "play", begin)


def said(*settings, clusters=400, trials=1, engine="virtual", jobs=1):
    rounds = quicker_engine.RepeatedRounds(Resolved.guessed(config.load("iris", settings), 0), [40] * clusters, trials)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        quicker_engine.announce([rounds], engine=engine, jobs=jobs)
    return [str(warning.message) for warning in caught]


def test_it_names_the_time_the_engine_and_what_that_lacks():
    assert said(LEAVING) == [
        "the virtual engine will take about 2 minutes on one core; engine='population' is much quicker and gives the"
        " same reports, accuracy and epsilon, but no messages, round times or gossip"
    ]


def test_the_time_follows_the_peers_the_trials_the_adversary_and_the_jobs():
    assert not said(LEAVING, clusters=150)
    assert said(LEAVING, clusters=150, trials=3)
    assert said(LEAVING, "exchange.adversary=malicious", clusters=150)
    assert not said(LEAVING, jobs=2)


@pytest.mark.parametrize("setting", ["conditions.delay=0.1", "mechanism.kind=masked_counts", "topology.kind=ring"])
def test_it_is_silent_if_a_setting_needs_real_peers(setting):
    assert not said(LEAVING, setting)


def test_it_is_silent_on_other_engines_and_if_nobody_leaves():
    assert not said(LEAVING, engine="population")
    assert not said(LEAVING, engine="processes")
    assert not said()


@pytest.mark.slow
@pytest.mark.usefixtures("without_rounds")
@pytest.mark.parametrize(
    "command",
    [
        ["run", "breast-cancer", *MANY_PEERS, "--engine", "virtual", "--set", LEAVING],
        ["sweep", "breast-cancer", "--vary", "conditions.leaving=0,0.1,0.2", "--vary", "cluster-size=20,40"],
    ],
)
def test_a_command_says_it_once_before_its_first_round(command, capsys):
    with pytest.raises(BegunError):
        main(command)
    assert words_of(capsys.readouterr().err).count("--engine population is much quicker") == 1


@pytest.mark.slow
@pytest.mark.usefixtures("without_rounds")
@pytest.mark.parametrize(
    "call",
    [
        lambda: p2p_labeldp.sweep("breast-cancer", vary={"conditions.leaving": [0, 0.1]}, trials=20),
        lambda: p2p_labeldp.simulate(
            "breast-cancer",
            settings={"data.name": "synthetic", "data.peers": 3000, "clusters.count": 3},
            adversary="malicious",
            conditions={"leaving": 0.1},
            seed=0,
        ),
    ],
)
def test_a_function_names_its_argument(call):
    with pytest.warns(UserWarning, match="engine='population' is much quicker"), pytest.raises(BegunError):
        call()
