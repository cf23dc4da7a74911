"""Deployed peers and their learner with real connections: policy, ledger and refusals as a user sees them.

All parties share one event loop, whose clock moves only when they all wait.
"""

import asyncio
import dataclasses
import gc
import os
import sqlite3
import time
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

import pytest
from support.inputs.damaged_bytes import altered
from support.network.free_ports import free_ports
from support.network.own_clock import on_own_clock
from support.rounds.round_setup import REPORTED
from support.rounds.socket_round import ENROLMENT, LEARNER, POLICY, SKEW, SPENT, parties, play, terms

from p2p_labeldp import randomness
from p2p_labeldp.crypto.http_signatures import ALLOWED_SKEW_SECONDS, ClockSkew
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Answered, Asked, Ended, Flipped, Outcome, Reason, Rejected
from p2p_labeldp.network import collector_host, manifest_wait, peers
from p2p_labeldp.network.collector_host import LearnerSetup, run_learner
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import report as reports
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.stored_events import JoinedAs
from p2p_labeldp.protocol.wire import CODEC
from p2p_labeldp.runtime.address import NOWHERE, Address
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http import HttpClient

ROUND_KEY = Keys(b"R" * 32).sealing_public
NOT_ADMITTED, TOO_SMALL = (Outcome.REFUSED, Reason.NOT_ADMITTED), (Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL)


def wipe(directory):
    for state in Path(directory).glob("*.state"):
        state.unlink()


def told_by(directory):
    """Returns flip probability and flipped label from each peer's ledger."""
    found = {}
    for state in Path(directory).glob("*.state"):
        with sqlite3.connect(state) as db:
            found[state.name] = db.execute("SELECT flip_probability, flipped_label FROM releases").fetchone()
        db.close()
    return found


@pytest.mark.slow
@on_own_clock
async def test_a_label_is_released_once_and_a_peer_without_its_ledger_repeats_the_flip(tmp_path):
    ends, events, _ = await play(tmp_path)
    assert ends == [REPORTED] * 3
    told = told_by(tmp_path)
    assert len(told) == 3  # also by peers that got no label request
    assert not [event for event in events if isinstance(event, Flipped)]

    again, events, nothing = await play(tmp_path)  # the next round of the same learner
    assert again == [SPENT] * 3
    abouts = {event.about for event in events if isinstance(event, Rejected) and event.peer != "learner"}
    assert "label spent: 'label' was released in another round" in abouts
    assert nothing.reports == nothing.rosters == ()
    assert not [event for event in events if isinstance(event, Asked | Answered)]

    wipe(tmp_path)
    anew, _, _ = await play(tmp_path, new_state=True)  # the control: the ledger switched off
    assert anew == [REPORTED] * 3
    assert told_by(tmp_path) == told  # the random choices derive from the secret


@pytest.mark.medium
@pytest.mark.parametrize("label", [0, 1])
@on_own_clock
async def test_peers_refuse_a_roster_that_exceeds_their_limit(tmp_path, label):
    ends, events, collected = await play(tmp_path, policy=Policy(local_epsilon=1.0), keep=None, label=label)
    assert ends == [POLICY] * 3
    assert collected.reports == ()
    assert [roster.size for roster in collected.rosters] == [3]
    assert all("policy: local epsilon" in f.about for f in events if isinstance(f, Rejected) and f.peer != "learner")
    assert not [event for event in events if isinstance(event, Asked | Answered)]


@on_own_clock
async def test_peers_refuse_a_manifest_with_a_minimum_of_two_and_send_no_record(tmp_path):
    ends, events, collected = await play(tmp_path, round_terms=terms(minimum_size=2), keep=None)
    assert ends == [POLICY] * 3
    assert collected.rosters == ()
    abouts = {event.about for event in events if isinstance(event, Rejected) and event.peer != "learner"}
    assert "policy: minimum size 2 below 3" in abouts


@pytest.mark.slow
@pytest.mark.parametrize(
    ("enrolled", "expected"),
    [((0, 1, 2), [REPORTED] * 3), ((0, 1), [NOT_ADMITTED, TOO_SMALL, TOO_SMALL])],
    ids=["everybody is enrolled", "one is not"],
)
@on_own_clock
async def test_a_round_with_an_allowlist_admits_only_enrolled_peers(tmp_path, enrolled, expected):
    ends, _, collected = await play(
        tmp_path,
        round_terms=terms(enrolment_key=ENROLMENT.peer_id),
        keep=None,
        policy=Policy(enrolment_key=ENROLMENT.peer_id),
        enrolled=enrolled,
    )
    assert sorted(ends, key=str, reverse=True) == sorted(expected, key=str, reverse=True)
    assert [roster.size for roster in collected.rosters] == [len(enrolled)]


@pytest.mark.parametrize(
    "forge",
    [
        altered,
        lambda _: manifests.sign(terms().manifest(round_key=ROUND_KEY, opened=0.0), Keys(b"M" * 32)),
        lambda _: b"",
    ],
    ids=["changed after signing", "of another key", "empty"],
)
@on_own_clock
async def test_a_manifest_with_another_signer_is_refused_even_if_the_learner_sends_it(tmp_path, forge):
    envelope = manifests.sign(terms().manifest(round_key=ROUND_KEY, opened=time.time()), LEARNER)
    opened = manifests.open_manifest(envelope, keys=LEARNER, learner=LEARNER.peer_id)
    events = []
    port, *ports = free_ports(4)
    async with HttpClient() as client:
        host = Host(key=LEARNER.signing_key, client=client, sink=lambda _: None, codec=CODEC)
        try:
            await host.listen("127.0.0.1", port)
            rng = randomness.secure().gossip()
            context = LearnerRoundContext(envelope=forge(envelope), opened=opened, keys=LEARNER, adversary="malicious")
            collector = Collector(context, round_keys=LEARNER, rng=rng)
            host.start(collector, elapsed=0.0)
            where = Address(LEARNER.peer_id, "127.0.0.1", port)
            await run_peers(parties(tmp_path, ports, where, keep=None), events.append)
        finally:
            await host.close()
    assert [(event.outcome, event.reason) for event in events if isinstance(event, Ended)] == [POLICY] * 3
    assert {event.about.partition(": ")[0] for event in events if isinstance(event, Rejected)} == {"policy"}


@pytest.mark.parametrize("deployed", [True, False])
@pytest.mark.parametrize(("seconds", "is_starting"), [(10.0, True), (30.0, False)])
@on_own_clock
async def test_peers_log_once_that_the_learner_is_not_reachable(
    tmp_path, monkeypatch, caplog, deployed, seconds, is_starting
):
    """Peers of a local run do not log this, and nobody does while the learner may still be starting."""
    monkeypatch.setattr(peers, "PATIENCE_SECONDS", seconds)
    nobody, *ports = free_ports(4)
    ends = []
    with ExitStack() as keep:
        three = parties(tmp_path, ports, Address(LEARNER.peer_id, "127.0.0.1", nobody), keep=keep if deployed else None)
        await run_peers(three, lambda event: ends.append(event) if isinstance(event, Ended) else None)
    assert [end.outcome for end in ends] == [Outcome.UNREACHABLE] * 3
    said = [record.getMessage() for record in caplog.records if record.levelname == "WARNING"]
    assert len(said) == (deployed and not is_starting)
    assert all(f"127.0.0.1:{nobody} can't be reached" in one for one in said)


@pytest.mark.medium
@pytest.mark.parametrize(("off", "expected"), [(6.0, REPORTED), (-600.0, SKEW), (600.0, SKEW)])
@on_own_clock
async def test_a_small_clock_difference_is_accepted_and_a_large_one_fails_with_its_reason(
    tmp_path, monkeypatch, off, expected
):
    monkeypatch.setattr(peers, "HttpClient", partial(HttpClient, wall_clock=lambda: time.time() + off))
    ends, _, _ = await play(tmp_path, keep=None)
    assert ends == [expected] * 3


@pytest.mark.medium
@on_own_clock
async def test_if_the_state_cannot_be_written_the_peer_fails_and_its_label_is_not_released(tmp_path, monkeypatch):
    spent = Store.__call__

    def full(self, event):
        if self.path.name == "0.key.state" and isinstance(event, Flipped):
            raise OSError(28, "No space left on device")
        spent(self, event)

    monkeypatch.setattr(Store, "__call__", full)
    ends, events, collected = await play(tmp_path)
    assert (Outcome.FAILED, Reason.CRASHED) in ends
    assert len(ends) == 3
    me = Keys(randomness.Secret(bytes(32)).identity()).peer_id.hex()
    assert not [event for event in events if isinstance(event, Answered) and event.peer == me]
    assert collected.reports == ()  # three of three have to hold an answer


@pytest.mark.medium
@on_own_clock
async def test_the_learner_process_has_no_round_key_after_the_round(tmp_path, monkeypatch):
    """While reports arrive, exactly one object has the key."""
    drawn, alive = [], []

    class Draws:
        def __getattr__(self, name):
            return getattr(os, name)

        def urandom(self, count):
            drawn.append(os.urandom(count))
            return drawn[-1]

    def rings():
        gc.collect()
        return [one for one in gc.get_objects() if isinstance(one, Keys) and one._secret in drawn]

    monkeypatch.setattr(collector_host, "os", Draws())
    open_report = reports.open_report

    def opening(*arguments, **options):
        alive.append(len(rings()))
        return open_report(*arguments, **options)

    monkeypatch.setattr(reports, "open_report", opening)
    gc.freeze()  # skips older objects: searching them would take seconds
    try:
        ends, _, collected = await play(tmp_path)
        after = rings()
    finally:
        gc.unfreeze()
    assert ends == [REPORTED] * 3
    assert len(collected.reports) == 3
    assert alive == [1, 1, 1]  # the control: while reports come in the search finds the one that opens them
    assert after == []


def left_behind(party, *, over_by):
    """The first event of a round in which the peer crashed."""
    return JoinedAs(
        peer=party.name,
        cluster=0,
        round_id=bytes(32),
        label_id=party.example.label_id,
        host=party.host,
        port=party.port,
        sequence=1,
        over_by=over_by,
    )


@on_own_clock
async def test_a_restarted_peer_waits_for_its_learner_only_until_the_end_of_its_round(tmp_path):
    """Without an unfinished round, it would wait for ten minutes, longer than this test."""
    ports, gone = free_ports(3), Address(LEARNER.peer_id, "127.0.0.1", free_ports(1)[0])
    with ExitStack() as keep:
        party = parties(tmp_path, ports, gone, keep=keep)[0]
        party.store(left_behind(party, over_by=time.time() - ALLOWED_SKEW_SECONDS + 1.0))
        heard = []
        async with asyncio.timeout(60):
            await run_peers([party], heard.append)
        after = party.patience(time.time(), usual=600.0)  # the peer has ended that round
    assert [(event.outcome, event.reason) for event in heard if isinstance(event, Ended)] == [
        (Outcome.FAILED, Reason.CRASHED)
    ]
    assert after == 600.0


@pytest.mark.medium
@pytest.mark.parametrize("off", [-300.0, 300.0, 200_000.0], ids=["behind", "ahead", "beyond the end of the round"])
@on_own_clock
async def test_a_restarted_peer_keeps_its_round_until_its_clock_is_right(tmp_path, monkeypatch, caplog, off):
    right, asked = time.time, []

    async def fetch_manifest(*_, **__):
        asked.append(time.time() - right())
        if len(asked) == 3:
            monkeypatch.setattr(time, "time", right)
        if asked[-1] == 0:
            raise asyncio.CancelledError
        raise ClockSkew(theirs=right(), ours=right() + off, allowed_seconds=ALLOWED_SKEW_SECONDS)

    ports, learner = free_ports(3), Address(LEARNER.peer_id, "127.0.0.1", 1)
    monkeypatch.setattr(manifest_wait, "fetch_manifest", fetch_manifest)
    with ExitStack() as keep:
        party = parties(tmp_path, ports, learner, keep=keep)[0]
        party.store(left_behind(party, over_by=right() + 3600))
        try:
            monkeypatch.setattr(time, "time", lambda: right() + off)
            with pytest.raises(asyncio.CancelledError):
                await run_peers([party], lambda _: None)
        finally:
            monkeypatch.undo()
        assert party.is_in_a_round
    assert asked == pytest.approx([off, off, off, 0], abs=0.01)
    assert caplog.text.count("continues when the clock is right") == 1


@pytest.mark.medium
@pytest.mark.parametrize("told_to_end", [False, True])
@on_own_clock
async def test_a_peer_that_gives_up_its_learner_stores_the_outcome(tmp_path, monkeypatch, told_to_end):
    """Otherwise another restart could publish another outcome. The peer waits as long as its round can last."""
    monkeypatch.setattr(peers, "PATIENCE_SECONDS", 0.5)
    ports, gone = free_ports(3), Address(LEARNER.peer_id, "127.0.0.1", free_ports(1)[0])
    stopped = asyncio.Event()
    if told_to_end:
        stopped.set()
    with ExitStack() as keep:
        party = parties(tmp_path, ports, gone, keep=keep)[0]
        party.store(left_behind(party, over_by=time.time() + 5.0))
        heard = []
        await run_peers([party], heard.append, stopped=stopped)
        past = restart.read(party.store.facts())
    (end,) = (event for event in heard if isinstance(event, Ended))
    expected = (Outcome.ABSTAINED, Reason.NOT_READY) if told_to_end else (Outcome.FAILED, Reason.CRASHED)
    assert (end.outcome, end.reason) == expected
    assert past.outcome == end


@on_own_clock
async def test_a_peer_without_a_port_that_is_stopped_before_it_can_join_abstains(tmp_path):
    *ports, unused_port = free_ports(4)
    stopped = asyncio.Event()
    stopped.set()
    heard = []
    with ExitStack() as keep:
        party = parties(tmp_path, ports, Address(LEARNER.peer_id, "127.0.0.1", unused_port), keep=keep)[0]
        party = dataclasses.replace(party, host=NOWHERE[0], port=NOWHERE[1], contacts=())
        await run_peers([party], heard.append, stopped=stopped)
        assert not party.is_in_a_round
    (end,) = (event for event in heard if isinstance(event, Ended))
    assert (end.outcome, end.reason) == (Outcome.ABSTAINED, Reason.NOT_READY)


@pytest.mark.parametrize("fails", [False, True])
async def test_one_peer_of_a_process_requests_the_round_before_the_others(fails):
    scout, out, back = peers.Scout(), [], asyncio.Event()

    async def ask(name):
        async with scout:
            out.append(name)
            await back.wait()
            if fails and name == 0:
                raise TimeoutError

    asking = [asyncio.create_task(ask(name)) for name in range(3)]
    for _ in range(5):
        await asyncio.sleep(0)
    assert out == [0]
    back.set()
    ended = await asyncio.gather(*asking, return_exceptions=True)
    assert out == [0, 1, 2]
    assert [type(end) for end in ended] == [TimeoutError if fails else type(None), type(None), type(None)]


@pytest.mark.medium
@on_own_clock
async def test_all_report_although_one_peer_has_only_a_wrong_contact(tmp_path, monkeypatch):
    usual, wrong = parties, Address(bytes(32), "127.0.0.1", *free_ports(1))

    def apart(*arguments, **options):
        first, *others = usual(*arguments, **options)
        others = [dataclasses.replace(one, contacts=one.contacts[1:]) for one in others]
        return [dataclasses.replace(first, contacts=(wrong,)), *others]

    monkeypatch.setattr("support.rounds.socket_round.parties", apart)
    assert (await play(tmp_path)).endings == [REPORTED] * 3


@on_own_clock
async def test_a_learner_that_cannot_store_its_round_returns_no_result(tmp_path):
    """With a result, the command would erase the state file, and with it the key of the remaining reports."""

    class Full(Store):
        def __call__(self, event):
            if self.facts():
                raise OSError("No space left on device")
            super().__call__(event)

    short = terms(deadlines=Deadlines(join=0.1, exchange=0.2, closing=0.3, report=0.4))
    others = {"host": "127.0.0.1", "port": 0, "sink": id, "announce": id}
    with closing(Full(tmp_path / "state", peer_id="00")) as store, pytest.raises(OSError, match="No space"):
        await run_learner(
            partial(asyncio.sleep, 0, short), LearnerSetup(keys=LEARNER, store=store, **others), asyncio.Event()
        )
