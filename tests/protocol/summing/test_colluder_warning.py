"""Before a peer joins a masked sum, its owner is warned unless the number of malicious members can be relied on."""

import asyncio
import sys
import warnings

import pytest
from support.network import own_clock
from support.rounds.deployed_rounds import KEYS, SUM, DeployedRound
from support.rounds.round_setup import LEARNER

from p2p_labeldp import open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.events import Joined
from p2p_labeldp.protocol.peer.checks.colluder_warning import colluder_warning
from p2p_labeldp.protocol.peer.checks.policy import Policy

OFFICE = KEYS[0].peer_id
DEMANDING = Policy(colluders=1, colluder_epsilon=1.0)


@pytest.mark.parametrize(
    ("enrolment_key", "policy", "reason"),
    [
        (None, DEMANDING, "because anyone may join"),
        (LEARNER.peer_id, DEMANDING, "because anyone may join"),
        (OFFICE, Policy(epsilon=1.0), "because this peer accepts any number"),
        (OFFICE, Policy(colluders=0, colluder_epsilon=1.0), "because this peer accepts any number"),
    ],
)
def test_the_warning_says_why_the_number_means_nothing(enrolment_key, policy, reason):
    assert reason in colluder_warning(DeployedRound(enrolment_key=enrolment_key, **SUM).opened, policy)


def test_there_is_no_warning_with_a_demanded_number_in_a_closed_round_or_for_resampling():
    assert not colluder_warning(DeployedRound(enrolment_key=OFFICE, **SUM).opened, DEMANDING)
    assert not colluder_warning(DeployedRound().opened, Policy())


@pytest.mark.slow
@pytest.mark.parametrize("is_shard", [False, True])
def test_a_real_peer_is_warned_before_it_joins(is_shard, tmp_path, monkeypatch, caplog):
    monkeypatch.chdir(tmp_path)
    if is_shard:  # its peers have no row of an owner
        monkeypatch.setattr(sys.modules[take_part.__module__], "GivenRow", lambda *_: None)
    rows = [[0.0], [1.0], [2.0]]
    common = {"classes": [0, 1], "listen": "127.0.0.1:0"}
    settings = {"mechanism.kind": "masked_counts", "clusters.minimum_size": 3}
    output_before_joining = []

    async def run(caught):
        def note_output(event):
            if isinstance(event, Joined):
                warning_texts = [str(warning.message) for warning in caught]
                output_before_joining.append(caplog.text + " ".join(warning_texts))

        async with open_round(rows, epsilon=1.0, peers=3, settings=settings, **common) as learner:
            peer_options = common | {"learner": learner.address, "on_event": note_output}
            await asyncio.gather(*(take_part(row, 0, key=f"{i}.key", **peer_options) for i, row in enumerate(rows)))

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", UserWarning)
        own_clock.run(run(caught), step=0.05, limit=10**4)
    assert "you cannot rely on the number of malicious members" in output_before_joining[0]
    remedy = "--max-local-epsilon limits it" if is_shard else " max_local_epsilon limits it"
    assert remedy in output_before_joining[0]


@pytest.mark.parametrize(("options", "is_warned"), [([], True), (["--colluders=1", "--max-colluder-epsilon=1"], False)])
def test_the_check_of_a_manifest_gives_the_same_warning(options, is_warned, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("time.time", lambda: 1.0)  # the round has opened at the time 0
    (tmp_path / "manifest").write_bytes(DeployedRound(enrolment_key=OFFICE, **SUM).envelope)
    parties = [f"--learner={LEARNER.peer_id.hex()}", f"--enrolment-key={OFFICE.hex()}"]
    assert main(["manifest", "check", str(tmp_path / "manifest"), *parties, "--max-epsilon=1", *options]) == 0
    assert ("warning: this round is a masked sum, and you cannot rely" in capsys.readouterr().err) == is_warned
