"""Deployed peers wait for a learner that is away, and the learner gives them the time to come back."""

import itertools
import random

import msgspec
import numpy as np
import pytest
from support import depth
from support.rounds.hand_driven_updates import (
    Disk,
    events_in,
    keys,
    manifest_with,
    new_aggregator,
    new_contributor,
    signed_opening,
)

from p2p_labeldp.config.changes import parsed
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.resolver import resolve
from p2p_labeldp.config.sources import WITHOUT_DATA
from p2p_labeldp.events import Averaged, Outcome
from p2p_labeldp.optional.updates import public_run
from p2p_labeldp.optional.updates.public_rows import PublicRows
from p2p_labeldp.protocol.messages import GetRound, Refusal, RoundReply
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.runtime.effects import Persist, Send

DAY = 86_400.0
RUN = manifest_with(study=False, population=8, round_seconds=5.0)


def requests_of(peer, now):
    peer.wake(now)
    return [effect for effect in peer.effects() if isinstance(effect, Send)]


def test_a_peer_waits_for_a_day_with_at_most_two_requests_a_minute():
    peer = new_contributor(manifest=RUN)
    times = []
    peer.start(0.0)
    while not peer.over:
        times.append(peer.wake_at())
        [request] = requests_of(peer, times[-1])
        peer.failed(request.send_id, "unreachable", times[-1])
    pauses = np.diff(times)
    assert peer.outcome.outcome is Outcome.UNREACHABLE
    assert DAY < times[-1] < DAY + 60
    assert pauses[0] < 1  # one lost request costs no time
    assert pauses[np.array(times[:-1]) > 30].min() >= 30


def test_a_peer_does_not_count_its_own_sleep_as_silence_of_the_learner():
    for study in (True, False):
        peer = new_contributor(manifest=manifest_with(study=study, round_seconds=20.0, poll_seconds=130.0))
        peer.start(0.0)
        for now in (0.0, 200.0, 3 * DAY):
            [request] = requests_of(peer, now)
            peer.answered(request.send_id, RoundReply(b"", True), now)
        assert not peer.over


def test_a_peer_carries_on_at_its_usual_pace_when_the_learner_is_back():
    peer = new_contributor(manifest=RUN)
    peer.start(0.0)
    for now in (0.0, 1000.0):
        [request] = requests_of(peer, now)
        peer.failed(request.send_id, "timeout", now)
    [request] = requests_of(peer, 2000.0)
    peer.answered(request.send_id, RoundReply(signed_opening(manifest=RUN), False), 2000.0)
    [contribution] = requests_of(peer, 2001.0)
    peer.failed(contribution.send_id, "timeout", 2001.0)
    assert peer.wake_at() < 2002.0


def test_a_peer_does_not_wait_for_a_learner_that_has_begun_another_run():
    peer = new_contributor(manifest=RUN)
    peer.start(0.0)
    [request] = requests_of(peer, 0.0)
    peer.answered(request.send_id, Refusal("another_run"), 0.0)
    assert peer.outcome.outcome is Outcome.LATE


def played(fault, *, begins, seconds, patience=0.0):
    """Runs all rounds. For a time, the learner is `frozen`, `killed` or `cut off` from all peers. The fault can also
    be `all killed`, or `peers asleep` with clocks that stand still.

    Returns the number of answers in each round, the peers' outcomes, and the time at which the last party ended.
    """
    disk = Disk()
    answers = []
    ledgers = [UpdateLedger(budget=None) for _ in range(RUN.population)]

    def started(ordinal, now):
        peer = new_contributor(ordinal, RUN, ledger=ledgers[ordinal])
        peer._rng = random.Random(ordinal)  # each peer asks at times of its own
        peer.start(now)
        return peer

    learner = new_aggregator(RUN, patience=patience)
    peers = [started(i, 0.0) for i in range(RUN.population)]
    learner.start(0.0)
    for tick in itertools.count():
        now = tick / 4
        away = begins <= now < begins + seconds
        of_peers = now - min(max(now - begins, 0), seconds) * (fault == "peers asleep")
        if fault == "all killed" and now == begins + seconds:
            peers = [started(i, now) for i in range(RUN.population)]
        if fault in ("killed", "all killed") and now == begins + seconds:
            learner = new_aggregator(RUN, log=disk.events, patience=patience)
            learner.start(now)
        if not away or fault in ("cut off", "peers asleep"):
            learner.wake(now)
        for peer in () if away and fault in ("all killed", "peers asleep") else peers:
            for request in requests_of(peer, of_peers):
                if away or learner.over:
                    peer.failed(request.send_id, "timeout", of_peers)
                else:
                    reply = learner.receive(request.message, peer._settings.keys.peer_id, now)
                    peer.answered(request.send_id, reply, of_peers)
        effects = learner.effects()
        answers += [event.answers for event in events_in(effects, Averaged)]
        for effect in effects:
            if isinstance(effect, Persist):
                disk(effect.event)
        if learner.over:
            return answers, {peer.outcome and peer.outcome.outcome for peer in peers}, now
    raise AssertionError


BEGINNINGS, LENGTHS, FAULTS = (0.25, 2.0, 4.5), (20, 150, 420), ("frozen", "killed", "all killed")
EACH_PAIR_ONCE = [(BEGINNINGS[i], LENGTHS[j], FAULTS[(i + j) % 3]) for i in range(3) for j in range(3)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("begins", "seconds", "fault"), depth.cases(itertools.product(BEGINNINGS, LENGTHS, FAULTS), usual=EACH_PAIR_ONCE)
)
def test_every_peer_answers_every_round_although_the_learner_is_away(fault, begins, seconds):
    answers, outcomes, ended = played(fault, begins=begins, seconds=seconds)
    assert (answers, outcomes) == ([RUN.population] * RUN.rounds, {Outcome.REPORTED})
    assert ended < begins + seconds + 60


@pytest.mark.medium
@pytest.mark.parametrize("fault", ["cut off", "peers asleep"])
def test_a_patient_learner_spends_no_round_while_it_hears_no_peer(fault):
    """The rounds are shorter than the silence that the learner takes for an outage, so the first few pass."""
    patient, outcomes, _ = played(fault, begins=2.0, seconds=420, patience=DAY)
    assert (patient[-1], outcomes) == (RUN.population, {Outcome.REPORTED})
    assert played(fault, begins=2.0, seconds=420)[0][-1] == 0


@pytest.mark.parametrize(("patience", "first_round_ends"), [(0.0, 300.0), (DAY, 300.0 + DAY)])
def test_a_learner_without_peers_gives_up_after_its_patience(patience, first_round_ends):
    learner = new_aggregator(RUN, join_seconds=300.0, patience=patience)
    learner.start(0.0)
    while not learner.over:
        learner.wake(learner.wake_at())
    assert events_in(learner.effects(), Averaged)[0].at == first_round_ends


@pytest.mark.parametrize(
    ("settings", "of_peers", "of_learner"),
    [
        ([], DAY, DAY),
        (["exchange.patience=86400"], DAY, DAY),
        (["updates.round_seconds=20"], DAY, 0),
        (["updates.round_seconds=20", "exchange.patience=600"], 600, 600),
    ],
)
def test_the_configured_patience_is_signed_and_kept(settings, of_peers, of_learner):
    changes = ["data.peers=8", "updates.sampling_rate=1", *settings]
    resolved = resolve(WITHOUT_DATA, map(parsed, changes), ENTRY_POINTS["learner"])
    run = public_run.of_public_rows(resolved, PublicRows.of_arrays(np.eye(2), None, classes=["a", "b"]))
    signed = run.parameters().manifest(run_key=RUN.run_key, opened=0.0)
    assert run.patience == of_learner
    assert (b"patience" in msgspec.msgpack.encode(signed)) == (of_peers != DAY)  # the default is left out
    peer = new_contributor(manifest=signed)
    peer.start(0.0)
    for now in (0.0, of_peers - 1, of_peers + 50):
        assert not peer.over
        [request] = requests_of(peer, now)
        peer.failed(request.send_id, "timeout", now)
    assert peer.over


def test_a_peer_that_has_the_trained_model_cannot_keep_the_learner_from_ending():
    learner = new_aggregator(manifest_with(study=False, rounds=1))
    learner.start(0.0)
    poll = GetRound(learner.opened.run_id)
    learner.receive(poll, keys(0).peer_id, 0.0)
    learner.receive(poll, keys(1).peer_id, 0.0)  # this peer never returns
    while not learner.complete:
        now = learner.wake_at()
        learner.wake(now)

    for _ in range(10):  # pauses of this length would each count as an outage
        learner.receive(poll, keys(0).peer_id, now)
        now += 30.0
    assert learner.over
