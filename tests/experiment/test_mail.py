"""``exchange.mail`` and ``conditions.without_port`` in configurations and simulations."""

import asyncio
from functools import cache

import pytest
from support import depth
from support.bugs import wasted_visits

from p2p_labeldp import load, open_round
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import prepare, run
from p2p_labeldp.protocol import letters

SMALL = ["data.peers=24", "clusters.count=2", "clusters.minimum_size=5"]


def config(*settings):
    return load("breast-cancer", [*SMALL, *settings])


@cache
def reports(engine, *settings):
    found = run(config(*settings), engine=engine, seed=3).noisy
    return sorted(zip(found.peers, found.labels.tolist(), strict=True))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("share", "engine", "packed"),
    depth.cases(
        [(share, *how) for share in (0.5, 1.0) for how in (("virtual", 1), ("processes", 1), ("processes", 8))],
        # Each share and each packing has one round of processes.
        usual=[(0.5, "virtual", 1), (1.0, "virtual", 1), (0.5, "processes", 8), (1.0, "processes", 1)],
    ),
)
def test_one_seed_gives_the_same_reports_with_and_without_ports(engine, packed, share):
    settings = ["exchange.mail=120", f"conditions.without_port={share}"] + [f"network.peers_per_process={packed}"] * (
        packed > 1
    )
    expected = reports("virtual", "exchange.adversary=malicious")
    assert len(expected) == 24
    assert reports(engine, *settings) == expected


@pytest.mark.parametrize(("share", "count"), [(0.0, 0), (0.1, 3), (0.5, 15), (0.9, 27), (1.0, 30)])
def test_exactly_the_given_share_has_no_port(share, count):
    conditions = config(f"conditions.without_port={share}").conditions
    assert sum(not conditions.has_port(peer) for peer in range(30)) == count


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["exchange.mail=120", "exchange.adversary=curious"], "exchange.adversary: 'curious' given with exchange.mail"),
        (["exchange.mail=120", "mechanism.kind=masked_counts"], "exchange.mail: 120 given, .* needs resampling"),
        (["exchange.mail=21600", "exchange.patience=86400"], "exchange.patience: 86400 given, .* at least 172800"),
        (["exchange.mail=120", "exchange.patience=0"], "exchange.patience: 0 given"),
        (["exchange.mail=120", "exchange.quorum=2000"], "exchange.mail: 120 given, .* at most 800 members"),
        (["conditions.without_port=0.5"], "conditions.without_port: 0.5 given, .* needs exchange.mail"),
    ],
)
def test_a_setting_that_cannot_work_is_refused_before_the_round(settings, message):
    with pytest.raises(ConfigurationError, match=f"^{message}"):
        prepare(config(*settings), engine="virtual", seed=0)


@pytest.mark.parametrize("quorum", [0, 24])
@pytest.mark.parametrize("mail", [120, 90_000])
def test_the_defaults_of_a_real_round_leave_time_to_join_and_for_all_visits(mail, quorum):
    terms = prepare(
        config(f"exchange.mail={mail}", f"exchange.quorum={quorum}"), engine="virtual", seed=0
    ).deployed_parameters
    assert terms.adversary == "malicious"
    assert terms.patience >= max(86_400, mail) + (letters.VISITS - 1) * mail
    assert terms.deadlines.join > mail


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:anyone can join")
def test_a_learner_resumes_a_round_that_has_the_default_patience_of_0_5_0(tmp_path, monkeypatch):
    async def open_and_stop(settings):
        rows, own = [[float(row)] for row in range(8)], {"key": tmp_path / "key", "resumable": True}
        settings = {"exchange.mail": 5400, "clusters.minimum_size": 3} | settings
        async with open_round(rows, classes=[0, 1], epsilon=1.0, listen="127.0.0.1:0", settings=settings, **own):
            raise asyncio.CancelledError

    def start(settings):
        with pytest.raises(asyncio.CancelledError):
            asyncio.run(open_and_stop(settings))

    with monkeypatch.context() as earlier:
        wasted_visits.reserve_no_time(earlier)
        start({})
    start({})
    with pytest.raises(ConfigurationError, match="other parameters"):
        start({"exchange.patience": 100_000})
