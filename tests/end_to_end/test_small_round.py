"""The programs of ``examples/small_round`` finish rounds with each other and with the package's parties.

All parties share one event loop, with real sockets, on a clock that moves only when all wait. ``test_examples.py`` runs
them as processes.
"""

import asyncio
import random
from collections import Counter
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import numpy as np
import pytest
from support.network.own_clock import on_own_clock
from support.rounds.small_round import CLASSES, FEATURES, FOLDER, LABELS, load_programs, run_small_learner, small_peer

from p2p_labeldp import open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.crypto import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.errors import AuthenticationFailed, PrivacyError, RosterMismatch
from p2p_labeldp.protocol import messages, pool, report, roster
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http import signing

ANY_PORT = "127.0.0.1:0"
STRANGER = Keys(bytes(32))
NEVER_FLIPS, ALWAYS_FLIPS = 2**64 - 1, 0

# The small parties use aiohttp's own runner, and not ``runtime.sockets.listening.close_server``. So asyncio drops a
# connection that arrives just as a party ends.
pytestmark = pytest.mark.filterwarnings(
    "ignore:Exception ignored while calling deallocator <function _SelectorTransport"
    ":pytest.PytestUnraisableExceptionWarning"
)


class FixedFlip(random.SystemRandom):
    """Selects at random, but decides every flip by the same word."""

    word = NEVER_FLIPS

    def getrandbits(self, bits):
        return self.word if bits == 64 else super().getrandbits(bits)


@pytest.fixture
def small(tmp_path, monkeypatch):
    """The programs, with short deadlines. They note the labels that are ``spent``, and what the learner ``got``."""
    monkeypatch.chdir(tmp_path)
    programs = load_programs()
    programs.learner.JOIN_SECONDS = 20.0
    programs.learner.STEP_SECONDS = 5.0
    programs.peer.rng = FixedFlip()
    programs.spent = []
    programs.got = []
    flip_and_select = programs.peer.flip_and_select
    train = programs.learner.train

    def note_spent(label, accepted):
        programs.spent.append(label)
        return flip_and_select(label, accepted)

    def note_examples(examples):
        programs.got += sorted((example.features, example.label) for example in examples)
        return train(examples)

    programs.peer.flip_and_select = note_spent
    programs.learner.train = note_examples
    return programs


def small_with_small(small, **options):
    return run_small_learner(small, partial(small_peer, small, **options))


def examples_with(labels):
    return sorted(zip(map(tuple, FEATURES.tolist()), labels, strict=True))


def real_peer(learner, row):
    options = {"classes": CLASSES, "key": f"{row}.key", "listen": ANY_PORT, "max_epsilon": 1.0}
    return take_part(FEATURES[row], CLASSES[LABELS[row]], learner=str(learner), **options)


@pytest.mark.parametrize("name", ["peer.py", "learner.py"])
def test_a_program_can_be_read_in_one_sitting_and_begins_with_its_warnings(name):
    lines = (FOLDER / name).read_text(encoding="utf-8").splitlines()
    assert len(lines) <= 300
    beginning = " ".join(lines[:8])
    assert all(words in beginning for words in ("stores nothing", "NOT FOR REAL LABELS", "uses internal modules"))


# -- the three pairings -----------------------------------------------------------------------------------------------


@on_own_clock
async def test_small_peers_report_to_the_small_learner_long_before_the_join_deadline(small):
    began = asyncio.get_running_loop().time()
    model, outcomes = await small_with_small(small)
    assert outcomes == [None] * 6
    assert small.got == examples_with(LABELS)
    assert model.predict(FEATURES).tolist() == list(LABELS)
    assert asyncio.get_running_loop().time() - began < small.learner.JOIN_SECONDS / 2


def test_a_small_peer_takes_the_copy_that_its_id_names(small):
    centres = [[0.0], [1.0], *[[1.0]] * 50]
    clustering = Clustering(mean=[0.0], scale=[1.0], centroids=centres, cluster_of_centroid=range(52))
    opened = SimpleNamespace(clustering=clustering, manifest=SimpleNamespace(quorum=0))
    me = SimpleNamespace(address=Address((51 * 1000 + 7).to_bytes(32), "peer", 1))
    small.peer.Gossip = lambda _me, _opened, cluster: cluster
    with pytest.raises(StopIteration) as returned:  # it sends nothing in a round without a quorum
        small.peer.join(me, None, opened, (1.0,)).send(None)
    assert returned.value.value == 8


@pytest.mark.slow
@on_own_clock
async def test_a_small_peer_reports_among_real_ones_and_the_run_verifies(small, capsys):
    settings = {"clusters.minimum_size": 3}
    options = {"classes": CLASSES, "epsilon": 1.0, "listen": ANY_PORT, "settings": settings, "out": "run"}
    async with open_round(FEATURES, peers=6, clusters=2, **options) as learner:
        ours = small_peer(small, Address.parse(learner.address), 0)
        _, *outcomes = await asyncio.gather(ours, *(real_peer(learner.address, row) for row in range(1, 6)))
        await learner.result()
    assert [outcome.outcome for outcome in outcomes] == ["reported"] * 5
    assert "11. Report" in capsys.readouterr().out
    reported = np.loadtxt("run/noisy.csv", delimiter=",", skiprows=1, usecols=(0, 1))
    assert sorted(reported.tolist()) == sorted(FEATURES.tolist())
    assert main(["verify", "run", "--learner-key", learner.address]) == 0


@pytest.mark.slow
@on_own_clock
async def test_real_peers_report_to_the_small_learner_long_before_the_join_deadline(small):
    small.learner.JOIN_SECONDS = 100.0
    began = asyncio.get_running_loop().time()
    _, outcomes = await run_small_learner(small, real_peer)  # their flips can leave one class, and so no model
    assert [outcome.outcome for outcome in outcomes] == ["reported"] * 6
    assert [features for features, _ in small.got] == sorted(map(tuple, FEATURES.tolist()))
    assert asyncio.get_running_loop().time() - began < 50


# -- the algorithm ----------------------------------------------------------------------------------------------------


@pytest.mark.slow
@on_own_clock
async def test_a_report_holds_the_flipped_label_of_the_selected_member(small):
    small.peer.rng.word = ALWAYS_FLIPS
    labels = (0, 1, 1, 1, 0, 0)
    ids = {}

    async def select_the_next_member(learner, row):
        async with small.signed_http.Party() as me:
            ids[row] = me.id
            asyncio.current_task().set_name(str(row))
            await small.peer.take_part(me, learner, tuple(FEATURES[row].tolist()), labels[row], CLASSES, 1.0)

    selected_rows = (1, 2, 0, 4, 5, 3)
    small.peer.rng.choice = lambda _members: ids[selected_rows[int(asyncio.current_task().get_name())]]
    await run_small_learner(small, select_the_next_member)
    assert small.got == examples_with([1 - labels[row] for row in selected_rows])


@pytest.mark.slow
@on_own_clock
async def test_the_others_agree_on_a_pool_without_a_member_that_refuses_its_roster(small, capsys):
    features = np.array([[row, row] for row in (0.0, 1.0, 2.0, 3.0, 4.0, 50.0, 51.0, 52.0)])
    labels = [0] * 5 + [1] * 3
    choose = small.peer.rng.choice
    ids = {}

    async def start_peer(learner, row):
        async with small.signed_http.Party() as me:
            ids[row] = me.id
            asyncio.current_task().set_name(str(row))
            limit = 0.1 if row == 0 else 1.0
            await small.peer.take_part(me, learner, tuple(features[row].tolist()), labels[row], CLASSES, limit)

    def let_only_the_second_select_the_first(members):
        is_second = asyncio.current_task().get_name() == "1"
        return ids[0] if is_second else choose([member for member in members if member != ids[0]])

    small.peer.rng.choice = let_only_the_second_select_the_first
    _, outcomes = await run_small_learner(small, start_peer, features)
    assert "flips too few labels" in str(outcomes[0])
    assert outcomes[1:] == [None] * 7
    assert [example for example, _ in small.got] == sorted(map(tuple, features[2:].tolist()))
    assert capsys.readouterr().out.count("11. Abstain") == 1


# -- a learner that cheats --------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("is_checked", [True, False])
@on_own_clock
async def test_a_peer_refuses_fewer_flips_than_its_own_limit_needs(small, is_checked):
    small.learner.EPSILON = 2.0
    if not is_checked:
        small.peer.fits = lambda *_, **__: True
    _, outcomes = await small_with_small(small)
    assert len(small.spent) == (0 if is_checked else 6)
    assert all("flips too few labels for an epsilon of 1" in str(outcome) for outcome in outcomes) == is_checked


@pytest.mark.slow
@pytest.mark.parametrize("is_checked", [True, False])
@on_own_clock
async def test_a_peer_refuses_fewer_flips_than_the_manifest_promises(small, monkeypatch, is_checked):
    plan_for = roster.plan_for

    def plan_half_the_flips(*arguments, **options):
        plan = plan_for(*arguments, **options)
        return replace(plan, flip_probability=plan.flip_probability / 2)

    monkeypatch.setattr(roster, "plan_for", plan_half_the_flips)
    if not is_checked:
        small.peer.check_guarantee = lambda *_: None
    _, outcomes = await small_with_small(small, max_epsilon=9.0)
    assert len(small.spent) == (0 if is_checked else 6)
    assert all(isinstance(outcome, PrivacyError) for outcome in outcomes) == is_checked


@pytest.mark.slow
@on_own_clock
async def test_a_peer_refuses_a_roster_for_another_run_of_itself(small):
    small.learner.sign_roster = lambda *given, states, **more: roster.make(*given, states=bytes(len(states)), **more)
    _, outcomes = await small_with_small(small)
    assert small.spent == []
    assert all(isinstance(outcome, RosterMismatch) for outcome in outcomes)


def one_vote_twice(cluster):
    return tuple(cluster.votes.values())[:1] * 2


def with_a_vote_of_a_stranger(cluster):
    forged = pool.endorse(cluster.roster.digest, cluster.pool_bitmap, keys=STRANGER)
    return (*cluster.votes.values(), forged) if cluster.votes else ()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("false_certificate", "is_checked"),
    [(one_vote_twice, True), (with_a_vote_of_a_stranger, True), (one_vote_twice, False)],
)
@on_own_clock
async def test_a_peer_sends_no_report_on_a_false_certificate(small, monkeypatch, false_certificate, is_checked):
    small.learner.JOIN_SECONDS = 5.0
    small.learner.Cluster.certificate = property(false_certificate)
    if not is_checked:
        monkeypatch.setattr(pool, "is_certificate", lambda votes, *_, **__: bool(votes))
    _, outcomes = await small_with_small(small)
    assert len(small.spent) == 6
    assert len(small.got) == (0 if is_checked else 6)
    assert all("GetPool got no final reply" in str(outcome) for outcome in outcomes) == is_checked


@pytest.mark.slow
@on_own_clock
async def test_a_peer_refuses_a_receipt_that_the_learner_has_not_signed(small, monkeypatch):
    sign_receipt = report.sign_receipt
    monkeypatch.setattr(report, "sign_receipt", lambda sent, peer, keys: sign_receipt(sent, peer, keys=STRANGER))
    _, outcomes = await small_with_small(small)
    assert all(isinstance(outcome, AuthenticationFailed) for outcome in outcomes)


# -- the network ------------------------------------------------------------------------------------------------------


@pytest.mark.medium
@pytest.mark.parametrize("is_checked", [True, False])
@on_own_clock
async def test_a_reply_that_another_key_has_signed_counts_as_lost(small, monkeypatch, is_checked):
    sign_reply = signing.sign_reply
    monkeypatch.setattr(
        signing, "sign_reply", lambda _key, *rest, now: sign_reply(STRANGER.signing_key, *rest, now=now)
    )
    if not is_checked:
        monkeypatch.setattr(signing, "verify_reply", lambda *_, **__: None)
    async with small.signed_http.Party() as alice, small.signed_http.Party() as forger:
        forger.default_reply = messages.Done()
        reply = await alice.send(forger.address, messages.GetColumns())
    assert reply == (messages.Refusal("no_reply", retry=True) if is_checked else messages.Done())


@pytest.mark.medium
@on_own_clock
async def test_a_repeated_or_changed_request_reaches_no_handler(small, monkeypatch):
    senders = []
    async with small.signed_http.Party() as alice, small.signed_http.Party() as bob:
        bob.answers(messages.CallBack)(lambda _request, sender: senders.append(sender) or messages.Done())
        sign_post = signing.sign_post
        first = []
        monkeypatch.setattr(
            signing, "sign_post", lambda *given, now: first.append(sign_post(*given, now=now)) or first[0]
        )
        replies = [await alice.send(bob.address, messages.CallBack("a", port)) for port in (1, 1, 2)]
    assert replies == [messages.Done(), *[messages.Refusal("no_reply", retry=True)] * 2]
    assert senders == [alice.id]


@pytest.mark.slow
@pytest.mark.parametrize("lost", ["request", "reply"])
@on_own_clock
async def test_all_report_although_the_first_message_of_each_kind_is_lost(small, lost):
    small.learner.JOIN_SECONDS = small.learner.STEP_SECONDS = 60.0
    party = small.signed_http.Party
    post = party._post
    sent = Counter()

    async def lose_the_first(me, to, body):
        kind = small.signed_http.wire.kind_of(body)
        sent[me.id, to.peer_id, kind] += 1
        if sent[me.id, to.peer_id, kind] > 1:
            return await post(me, to, body)
        if lost == "reply":
            await post(me, to, body)
        await asyncio.sleep(2)
        raise TimeoutError

    party._post = lose_the_first
    _, outcomes = await small_with_small(small)
    assert outcomes == [None] * 6
    assert small.got == examples_with(LABELS)
    assert len(small.spent) == 6
    assert {messages.GetManifest, messages.Call, messages.GetPool, messages.Report} <= {kind for *_, kind in sent}
