"""A peer of private updates answers each round once, keeps its budget, and reveals nothing else about its data."""

import itertools

import msgspec
import numpy as np
import pytest
from support.rounds.hand_driven_updates import (
    LEARNER,
    MANIFEST,
    SEED,
    content_of,
    contributor,
    facts_of,
    keys,
    manifest,
    nothing_finite,
    opened,
    opening_of,
    pull,
)

from p2p_labeldp import randomness
from p2p_labeldp.errors import LocalProtocolError, MalformedMessage
from p2p_labeldp.events import Ended, Outcome, Reason, Rejected
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, Contribute, Done, GetRound, Refusal, RoundReply
from p2p_labeldp.protocol.peer.update_ledger import UpdateLedger
from p2p_labeldp.protocol.stored_events import ContributedAs
from p2p_labeldp.runtime.effects import Persist, Send
from p2p_labeldp.updates.protocol import manifest as federation
from p2p_labeldp.updates.protocol.contributor import TRANSITIONS, ContributorState
from p2p_labeldp.updates.protocol.policy import UpdatePolicy

EVERYBODY = manifest(sampling_rate=1.0)


def polled(peer, opening, *, answered=False, now=0.0):
    """Lets the peer poll and receive the opening of a round; returns the effects after the reply."""
    if peer.wake_at() is None:
        peer.start(now)
    peer.wake(max(now, peer.wake_at()))
    (question,) = [e for e in peer.effects() if isinstance(e, Send)]
    assert isinstance(question.message, GetRound)
    peer.answered(question.send_id, RoundReply(opening, answered), now)
    return peer.effects()


def sent(effects):
    """Returns the sent contribution, which must come after its saved event."""
    kinds = [type(e) for e in effects if isinstance(e, Send | Persist)]
    assert kinds in ([], [Persist, Send], [Send])
    return next((e for e in effects if isinstance(e, Send)), None)


def first_contribution(peer, opening=None):
    return sent(polled(peer, opening or opening_of(of=peer.opened.manifest))).message


def test_a_selected_peer_saves_its_privatised_update_before_it_sends_it():
    peer = contributor(of=EVERYBODY)
    effects = polled(peer, opening_of(of=EVERYBODY))
    message = sent(effects).message
    assert isinstance(message, Contribute)
    ordinal, update = content_of(message, of=EVERYBODY)
    choices = randomness.replay(SEED, 0).update_generator(round_id=b"", number=0)
    assert ordinal == 0
    assert (update == EVERYBODY.mechanism.privatise(pull(np.zeros(3)), choices)).all()
    (entry,) = facts_of(effects, ContributedAs)
    assert (entry.epsilon, entry.box) == (6.0, message.sealed)


@pytest.mark.slow
def test_peers_take_part_with_the_probability_in_the_manifest():
    counts = 0
    for i in range(400):
        _, update = content_of(first_contribution(contributor(i % 200, choices=randomness.replay(i, i % 200))), i % 200)
        counts += update is not None
    assert 150 < counts < 250  # 5 deviations: fails with probability 6e-7
    assert MANIFEST.takes_part(2**63 - 1)
    assert not MANIFEST.takes_part(2**63)
    assert EVERYBODY.takes_part(2**64 - 1)


def test_only_the_decrypted_contribution_shows_whether_a_peer_takes_part():
    lengths, holds = set(), set()
    for i in range(20):
        message = first_contribution(contributor(i))
        lengths.add(len(message.sealed))
        holds.add(content_of(message, i)[1] is not None)
    assert holds == {True, False}
    assert len(lengths) == 1


@pytest.mark.parametrize("budget", [None, 1.0])
def test_a_peer_reads_its_own_row_only_for_a_report_and_otherwise_works_on_a_dummy(budget):
    def rows_read(ordinal):
        read = []
        own, dummy = (lambda model, row=row: read.append(row) or pull(model) for row in ("own", "dummy"))
        peer = contributor(ordinal, compute=own, dummy=dummy, budget=budget)
        return content_of(first_contribution(peer), ordinal)[1] is not None, *read

    assert set(map(rows_read, range(10))) == {(False, "dummy"), (budget is None, "dummy" if budget else "own")}


def test_a_deployed_peer_saves_at_once_and_sends_after_a_delay_that_only_the_manifest_decides():
    of = manifest(study=False, local_steps=50)
    for ordinal in range(6):  # some are sampled
        peer = contributor(ordinal, of)
        effects = polled(peer, opening_of(of=of), now=7.0)
        assert [type(e) for e in effects if isinstance(e, Send | Persist)] == [Persist]
        assert peer.wake_at() == pytest.approx(7.0 + 0.25 + 50 * (0.001 + 3e-6))
        peer.wake(peer.wake_at())
        assert sent(peer.effects()).message.sealed == facts_of(effects, ContributedAs)[0].box


def test_a_deployed_peer_refuses_many_local_steps():
    assert "101 local steps" in UpdatePolicy().against(opened(manifest(study=False, local_steps=101))[1], study=False)
    assert UpdatePolicy().against(opened(manifest(study=False, local_steps=100))[1], study=False) is None


@pytest.mark.slow
def test_a_zero_update_is_released_like_any_other():
    def box(compute):
        return content_of(first_contribution(contributor(of=EVERYBODY, compute=compute)), of=EVERYBODY)[1]

    assert np.isfinite(box(np.zeros_like)).all()
    mechanism = EVERYBODY.mechanism
    rng = np.random.default_rng(0)
    draws = [mechanism.privatise(np.zeros(3), rng) for _ in range(4000)]
    deviation = np.std(draws, axis=0) / 4000**0.5
    assert (np.abs(np.mean(draws, axis=0)) < 5 * deviation).all()  # unbiased: no direction is made up
    with np.errstate(invalid="ignore"):
        assert np.isnan(np.zeros(3) / np.linalg.norm(np.zeros(3))).all()  # what normalising it would send


def test_a_peer_with_a_nan_update_privatises_zeros_instead():
    broken = contributor(of=EVERYBODY, compute=nothing_finite)
    effects = polled(broken, opening_of(of=EVERYBODY))
    _, update = content_of(sent(effects).message, of=EVERYBODY)
    assert not facts_of(effects, Rejected)  # logs and metrics would count it
    assert broken.ledger.spent("data") == 6.0
    zero = content_of(first_contribution(contributor(of=EVERYBODY, compute=np.zeros_like)), of=EVERYBODY)[1]
    assert (update == zero).all()
    usual = polled(contributor(of=EVERYBODY), opening_of(of=EVERYBODY))  # control: a finite update is used
    assert not facts_of(usual, Rejected)
    assert (content_of(sent(usual).message, of=EVERYBODY)[1] != zero).any()


def test_an_update_function_that_returns_nan_leaves_no_event_either():
    broken = contributor(of=EVERYBODY, compute=lambda parameters: parameters + np.nan)
    effects = polled(broken, opening_of(of=EVERYBODY))
    assert not facts_of(effects, Rejected)
    assert np.isfinite(content_of(sent(effects).message, of=EVERYBODY)[1]).all()


def test_a_restarted_peer_sends_the_same_contribution_for_the_same_round():
    first = contributor(of=EVERYBODY)
    sealed_update = first_contribution(first)
    (entry,) = first.ledger._entries.values()
    again = contributor(of=EVERYBODY, ledger=UpdateLedger([entry]))
    effects = polled(again, opening_of(of=EVERYBODY))
    assert sent(effects).message == sealed_update
    assert not facts_of(effects, ContributedAs)
    lost = first_contribution(contributor(of=EVERYBODY))  # without its ledger: another seal, around the same draw
    assert lost.sealed != sealed_update.sealed
    assert (content_of(lost, of=EVERYBODY)[1] == content_of(sealed_update, of=EVERYBODY)[1]).all()
    other = first_contribution(
        contributor(of=EVERYBODY, choices=randomness.replay(SEED + 1, 0))
    )  # another secret: another draw
    assert (content_of(other, of=EVERYBODY)[1] != content_of(sealed_update, of=EVERYBODY)[1]).any()


def test_a_peer_does_not_answer_a_second_model_for_one_round():
    other = opening_of(parameters=(1.0, 0.0, 0.0), of=EVERYBODY)
    peer = contributor(of=EVERYBODY)
    first = sent(polled(peer, opening_of(of=EVERYBODY)))
    peer.answered(first.send_id, Done(), 0.1)
    peer.effects()
    effects = polled(peer, other, now=1.0)
    assert sent(effects) is None
    assert "second model" in facts_of(effects, Rejected)[0].about
    assert peer.ledger.spent("data") == 6.0
    assert first_contribution(contributor(of=EVERYBODY), other)  # a peer that has not answered the round takes either


def test_a_peer_that_keeps_its_key_and_loses_its_state_draws_new_noise():
    """With the same noise, two reports of a changed row would differ by a multiple of the change."""
    secret, of = randomness.Secret(bytes(32)), manifest(sampling_rate=1.0, dimension=30)
    opening = opening_of(parameters=[0.0] * 30, of=of)
    first, second = (
        content_of(first_contribution(contributor(of=of, choices=secret, compute=np.ones_like), opening), of=of)[1]
        for _ in range(2)
    )
    assert np.linalg.matrix_rank([first, second]) == 2


def test_a_stolen_key_does_not_tell_in_which_rounds_its_peer_was_sampled():
    secret = randomness.Secret(bytes(32))
    sampled = {content_of(first_contribution(contributor(choices=secret)))[1] is not None for _ in range(40)}
    assert sampled == {True, False}  # fails with probability 2^-39


def test_a_peer_keeps_the_budget_of_the_run_and_its_own_total_over_all_runs():
    def reports(of, ledger):
        peer, count = contributor(of=of, ledger=ledger), 0
        for number in range(5):
            send = sent(polled(peer, opening_of(number, of=of), now=number))
            count += content_of(send.message, of=of)[1] is not None
            peer.answered(send.send_id, Done(), number)
            peer.effects()
        return count

    ledger = UpdateLedger(budget=30.0)
    runs = [manifest(sampling_rate=1.0, budget=12.0, nonce=bytes([run]) * 16) for run in range(4)]
    assert [reports(of, ledger) for of in runs] == [2, 2, 1, 0]


def test_a_peer_without_budget_sends_contributions_without_updates():
    def play(budget):
        peer, holds, now = contributor(of=EVERYBODY, budget=budget), [], 0.0
        for number in range(5):
            send = sent(polled(peer, opening_of(number, of=EVERYBODY), now=now))
            holds.append(content_of(send.message, of=EVERYBODY)[1] is not None)
            now += 1.0
            peer.answered(send.send_id, Done(), now)
            peer.effects()
        return holds, peer.ledger.spent("data")

    assert play(12.0) == ([True, True, False, False, False], 12.0)
    assert play(17.9) == ([True, True, False, False, False], 12.0)
    assert play(None) == ([True] * 5, 30.0)


def test_a_contribution_is_sent_again_only_if_it_was_lost():
    peer = contributor(of=EVERYBODY)
    send = sent(polled(peer, opening_of(of=EVERYBODY)))
    peer.failed(send.send_id, "timeout", 1.0)
    again = sent(polled(peer, opening_of(of=EVERYBODY), now=2.0))
    assert again.message == send.message
    peer.answered(again.send_id, Done(), 3.0)
    peer.effects()
    assert sent(polled(peer, opening_of(of=EVERYBODY), answered=True, now=4.0)) is None


def test_the_last_opening_ends_the_run_with_the_model():
    peer = contributor(of=EVERYBODY)
    send = sent(polled(peer, opening_of(of=EVERYBODY)))
    peer.answered(send.send_id, Done(), 1.0)
    peer.effects()
    effects = polled(peer, opening_of(6, (3.0, 2.0, 1.0), of=EVERYBODY), now=2.0)
    assert peer.over
    assert peer.model.tolist() == [3.0, 2.0, 1.0]
    assert facts_of(effects, Ended)[0].outcome is Outcome.REPORTED


def test_a_peer_gives_up_on_a_silent_learner_but_waits_for_a_restart():
    peer = contributor()
    peer.start(0.0)
    now = 0.0
    while not peer.over and now < 1000.0:
        now = max(now, peer.wake_at())
        peer.wake(now)
        for effect in peer.effects():
            if isinstance(effect, Send):
                peer.failed(effect.send_id, "unreachable", now)
    assert 60.0 < now < 70.0
    assert peer.outcome.outcome is Outcome.UNREACHABLE


def test_forged_openings_are_not_answered():
    run = opened(EVERYBODY)[1]
    forged = federation.sign_round(0, np.zeros(3), run_id=run.run_id, keys=keys(7))
    elsewhere = federation.sign_round(0, np.zeros(3), run_id=bytes(32), keys=LEARNER)
    huge = opening_of(parameters=(1e101, 0.0, 0.0), of=EVERYBODY)
    nan = opening_of(parameters=(np.nan, 0.0, 0.0), of=EVERYBODY)
    for opening in (forged, elsewhere, huge, nan, b"nothing"):
        effects = polled(contributor(of=EVERYBODY), opening)
        assert sent(effects) is None
        assert facts_of(effects, Rejected)
    assert sent(polled(contributor(of=EVERYBODY), opening_of(of=EVERYBODY)))


@pytest.mark.parametrize(
    ("policy", "about"),
    [
        (UpdatePolicy(epsilon=5.9), "epsilon 6 of a report above 5.9"),
        (UpdatePolicy(classes=("b", "a")), "classes of the run differ"),
        (UpdatePolicy(budget=5.0), "above the limit of 5 for all reports"),
        (UpdatePolicy(enrolment_key=bytes(32)), "open admission instead of admission by enrolment key 0000"),
        (UpdatePolicy(features=3), "2 features instead of 3"),
        (UpdatePolicy(learner=bytes(32)), "instead of 0000"),
    ],
)
def test_a_peer_refuses_a_run_against_its_policy_before_any_request(policy, about):
    peer = contributor(policy=policy)
    peer.start(0.0)
    effects = peer.effects()
    assert about in facts_of(effects, Rejected)[0].about
    assert facts_of(effects, Ended)[0].reason is Reason.POLICY
    assert not [e for e in effects if isinstance(e, Send)]
    content = UpdatePolicy(epsilon=6.0, classes=("a", "b"), features=2, learner=LEARNER.peer_id)
    willing = contributor(policy=content)
    willing.start(0.0)
    assert not willing.over


def test_a_deployed_peer_refuses_a_local_run():
    assert "deployment" in UpdatePolicy().against(opened()[1], study=False)


def test_the_largest_model_that_is_allowed_fits_the_messages_that_carry_it():
    """With twice as many features, the signed manifest would not fit."""

    def length(features):
        return len(
            msgspec.msgpack.encode(msgspec.structs.replace(MANIFEST, shift=(0.1,) * features, scale=(0.1,) * features))
        )

    slack = 10_000  # of the rest, and the envelope
    assert length(federation.MAX_DIMENSION) + slack < MAX_ENVELOPE_BYTES < length(2 * federation.MAX_DIMENSION)
    assert 8 * federation.MAX_DIMENSION + slack < MAX_ENVELOPE_BYTES


def test_an_illegal_transition_raises_and_keeps_the_state():
    events = {event for _, event in TRANSITIONS}
    for state, event in itertools.product(ContributorState, events):
        peer = contributor()
        peer.state = state
        if (state, event) in TRANSITIONS:
            peer._transition(event)
            assert peer.state is TRANSITIONS[state, event]
        else:
            with pytest.raises(LocalProtocolError):
                peer._transition(event)
            assert peer.state is state


def test_a_peer_refuses_every_request_and_ends_when_closed():
    peer = contributor()
    peer.start(0.0)
    assert isinstance(peer.receive(GetRound(bytes(32)), bytes(32), 0.0), Refusal)
    peer.close(1.0)
    assert peer.outcome.outcome is Outcome.ABSTAINED
    peer.close(2.0)
    assert msgspec.structs.asdict(peer.outcome)["at"] == 1.0


def test_a_manifest_with_an_all_zero_run_key_is_malformed():
    opened(manifest())
    with pytest.raises(MalformedMessage):
        opened(manifest(run_key=bytes(32)))
