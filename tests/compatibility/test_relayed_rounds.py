"""Relayed rounds that versions 0.14.0 to 0.17.0 have begun are finished, and a simulation of outages can be used.

``stored-0.14.0/`` was written by commit 5b8171f4, ``stored-0.15.0/`` by 953f436d, ``stored-0.16.0/`` by b62757fd, and
later ones by ``support.record_release``. Their keys protect no data. Never regenerate them. Each folder in ``relayed/``
has the state files of a ``MailRound`` of four outbound-only peers. Peers 0 and 1 stayed online until they were killed,
and the others came for visits.

    relayed/joining/    peers 0 to 2 have joined, and peer 3 has yet to come
    relayed/letters/    peers 0 to 2 have spent their labels and posted calls, and peer 3 has not seen its roster
    relayed/reports/    the pool is certified, and some peers have reported
    outages/            a seeded run on the virtual engine, whose peers had no port and were often offline; 0.14.0 only
"""

from contextlib import ExitStack, closing
from pathlib import Path

import pytest
from support.rounds.mail_round import HOUR, MailRound
from support.rounds.recorded_round import THE_LEARNER
from support.rounds.stored_rounds import json_output, verified_statuses, work_in_copy_of

from p2p_labeldp.events import Flipped, Outcome
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.stored_events import AskedFor

PEERS = range(4)
STORED_BY = 130.0  # the time of the latest stored event


@pytest.fixture(autouse=True, params=["0.14.0", "0.15.0", "0.16.0", "0.17.0"])
def _stored(request, tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name(f"stored-{request.param}"), tmp_path, monkeypatch)


@pytest.fixture(params=["joining", "letters", "reports"])
def interrupted(request):
    """Returns a round in which no party runs, and each has its state file."""
    played = MailRound(len(PEERS), mail=HOUR, join=2.0 * HOUR)
    played.kill(THE_LEARNER)
    with ExitStack() as files:
        for party, peer_id in played.ids.items():
            file = Path("relayed", request.param, f"{'learner' if party is THE_LEARNER else party}.state")
            played.stores[party] = files.enter_context(closing(Store(file, peer_id=peer_id.hex())))
        assert played.stores[THE_LEARNER].facts()[0].manifest == played.envelope
        yield played


def stored_selections(played):
    events = {peer: played.stores[peer].facts() for peer in PEERS}
    return {peer: event.mate_id for peer in PEERS for event in events[peer] if isinstance(event, AskedFor)}


def releases(played, peer):
    return len(played.stores[peer].ledger().rounds(played.setup(peer).example.label_id))


@pytest.mark.slow
@pytest.mark.parametrize("pause", [10.0, HOUR / 2])
@pytest.mark.parametrize("staying", [(), (0, 1), (0, 1, 2, 3)])
def test_an_interrupted_relayed_round_is_finished_without_a_second_flip_or_selection(interrupted, pause, staying):
    spent = [peer for peer in PEERS if releases(interrupted, peer)]
    selections = stored_selections(interrupted)
    unfinished = [peer for peer in PEERS if interrupted.setup(peer).last_outcome() is None]

    interrupted.wait_until(STORED_BY + pause).start(THE_LEARNER)
    interrupted.play(10.0, peers=[peer for peer in unfinished if peer in staying])
    for _ in range(8):
        interrupted.visit(*[peer for peer in unfinished if peer not in staying]).wait(120.0)

    assert len(interrupted.learner.reports) == len(PEERS)
    assert [interrupted.setup(peer).last_outcome().outcome for peer in PEERS] == [Outcome.REPORTED] * len(PEERS)
    assert [releases(interrupted, peer) for peer in PEERS] == [1] * len(PEERS)
    assert not any(interrupted.events_of(peer, Flipped) for peer in spent)
    assert not any(interrupted.events_of(peer, AskedFor) for peer in selections)


@pytest.mark.slow
@pytest.mark.parametrize("_stored", ["0.14.0"], indirect=True)
def test_a_run_with_outages_is_verified_reported_and_repeated(capsys):
    assert "ok" in verified_statuses(capsys, "verify outages").values()
    json_output(capsys, "report outages --out page.html")
    json_output(capsys, "run outages --out again")
    assert Path("again/noisy.csv").read_text() == Path("outages/noisy.csv").read_text()
