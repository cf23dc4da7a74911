"""A peer of private updates answers each round once, keeps its budget, and reveals nothing else about its data."""

import itertools
from unittest.mock import Mock

import msgspec
import numpy as np
import pytest
from support.rounds.hand_driven_updates import (
    LEARNER,
    MANIFEST,
    SEED,
    decrypt,
    events_in,
    gradient,
    keys,
    manifest_with,
    new_contributor,
    raise_not_finite,
    signed_opening,
    verified_manifest,
)

from p2p_labeldp import randomness
from p2p_labeldp.errors import ConfigurationError, LocalProtocolError
from p2p_labeldp.events import Ended, Outcome, Reason, Rejected
from p2p_labeldp.optional.updates.protocol import manifest as federation
from p2p_labeldp.optional.updates.protocol.contributor import TRANSITIONS, ContributorState
from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, Contribute, Done, GetRound, Refusal, RoundReply
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.stored_events import ContributedAs
from p2p_labeldp.runtime.effects import Persist, Send

EVERYBODY = manifest_with(sampling_rate=1.0)


def poll(peer, opening, *, answered=False, now=0.0):
    """Lets the peer poll and receive the opening of a round; returns the effects after the reply."""
    if peer.wake_at() is None:
        peer.start(now)
    peer.wake(max(now, peer.wake_at()))
    (question,) = [effect for effect in peer.effects() if isinstance(effect, Send)]
    assert isinstance(question.message, GetRound)
    peer.answered(question.send_id, RoundReply(opening, answered), now)
    return peer.effects()


def request_in(effects):
    """Returns the sent contribution, which must come after its saved event."""
    kinds = [type(effect) for effect in effects if isinstance(effect, Send | Persist)]
    assert kinds in ([], [Persist, Send], [Send])
    return next((effect for effect in effects if isinstance(effect, Send)), None)


def first_contribution(peer, opening=None):
    return request_in(poll(peer, opening or signed_opening(manifest=peer.opened.manifest))).message


def first_update(peer, opening=None):
    """Returns the update that the learner reads in a peer's first contribution, or None if it has none."""
    return decrypt(first_contribution(peer, opening), peer.name, peer.opened.manifest).update


def rounds_with_an_update(peer):
    """Lets a peer answer five rounds, and returns the numbers of those in which it sent an update."""
    manifest = peer.opened.manifest
    numbers = []
    for number in range(5):
        request = request_in(poll(peer, signed_opening(number, manifest=manifest), now=number))
        if decrypt(request.message, manifest=manifest).update is not None:
            numbers.append(number)
        peer.answered(request.send_id, Done(), number)
        peer.effects()
    return numbers


def test_a_selected_peer_saves_its_privatised_update_before_it_sends_it():
    peer = new_contributor(manifest=EVERYBODY)
    effects = poll(peer, signed_opening(manifest=EVERYBODY))
    assert [type(effect) for effect in effects if isinstance(effect, Send | Persist)] == [Persist, Send]
    message = request_in(effects).message
    assert isinstance(message, Contribute)
    ordinal, update = decrypt(message, manifest=EVERYBODY)
    choices = randomness.replay(SEED, 0).update_generator(round_id=b"", number=0)
    assert ordinal == 0
    assert (update == EVERYBODY.mechanism.privatise(gradient(np.zeros(3)), choices)).all()
    (entry,) = events_in(effects, ContributedAs)
    assert entry.epsilon == 6.0
    assert entry.box == message.sealed


@pytest.mark.slow
def test_peers_take_part_with_the_probability_in_the_manifest():
    peers = [new_contributor(seed % 200, choices=randomness.replay(seed, seed % 200)) for seed in range(400)]
    sampled = sum(first_update(peer) is not None for peer in peers)
    assert 150 < sampled < 250  # 5 deviations: fails with probability 6e-7


def test_only_the_decrypted_contribution_shows_whether_a_peer_takes_part():
    messages = [first_contribution(new_contributor(ordinal)) for ordinal in range(20)]
    is_sampled = {decrypt(message, ordinal).update is not None for ordinal, message in enumerate(messages)}
    assert is_sampled == {True, False}
    assert len({len(message.sealed) for message in messages}) == 1


@pytest.mark.parametrize(("budget", "expected_cases"), [(None, {True, False}), (1.0, {False})])
def test_a_peer_reads_its_own_row_only_for_a_report_and_otherwise_works_on_a_dummy(budget, expected_cases):
    cases = set()
    for ordinal in range(10):
        own_row = Mock(wraps=gradient)
        dummy_row = Mock(wraps=gradient)
        peer = new_contributor(ordinal, compute=own_row, dummy=dummy_row, budget=budget)
        has_reported = first_update(peer) is not None
        assert own_row.call_count == (1 if has_reported else 0)
        assert dummy_row.call_count == (0 if has_reported else 1)
        cases.add(has_reported)
    assert cases == expected_cases


def test_a_deployed_peer_saves_at_once_and_sends_after_a_delay_that_only_the_manifest_decides():
    manifest = manifest_with(study=False, local_steps=50)
    for ordinal in range(6):  # some are sampled
        peer = new_contributor(ordinal, manifest)
        effects = poll(peer, signed_opening(manifest=manifest), now=7.0)
        assert [type(effect) for effect in effects if isinstance(effect, Send | Persist)] == [Persist]
        assert peer.wake_at() == pytest.approx(7.0 + 0.25 + 50 * (0.001 + 3e-6))
        peer.wake(peer.wake_at())
        assert request_in(peer.effects()).message.sealed == events_in(effects, ContributedAs)[0].box


@pytest.mark.slow
def test_a_zero_update_is_released_like_any_other():
    def box(compute):
        return first_update(new_contributor(manifest=EVERYBODY, compute=compute))

    assert np.isfinite(box(np.zeros_like)).all()
    mechanism = EVERYBODY.mechanism
    rng = np.random.default_rng(0)
    draws = [mechanism.privatise(np.zeros(3), rng) for _ in range(4000)]
    deviation = np.std(draws, axis=0) / 4000**0.5
    assert (np.abs(np.mean(draws, axis=0)) < 5 * deviation).all()  # unbiased: no direction is made up
    with np.errstate(invalid="ignore"):
        assert np.isnan(np.zeros(3) / np.linalg.norm(np.zeros(3))).all()  # what normalising it would send


def test_a_peer_with_a_nan_update_privatises_zeros_instead():
    broken = new_contributor(manifest=EVERYBODY, compute=raise_not_finite)
    effects = poll(broken, signed_opening(manifest=EVERYBODY))
    _, update = decrypt(request_in(effects).message, manifest=EVERYBODY)
    assert not events_in(effects, Rejected)  # logs and metrics would count it
    assert broken.ledger.spent("data") == 6.0
    zero = first_update(new_contributor(manifest=EVERYBODY, compute=np.zeros_like))
    assert (update == zero).all()
    usual = poll(
        new_contributor(manifest=EVERYBODY), signed_opening(manifest=EVERYBODY)
    )  # control: a finite update is used
    assert not events_in(usual, Rejected)
    assert (decrypt(request_in(usual).message, manifest=EVERYBODY).update != zero).any()


@pytest.mark.parametrize("update", [(np.nan, np.nan, np.nan), (0.1, 0.1, np.inf)])
def test_an_update_with_any_entry_that_is_not_finite_leaves_no_event_either(update):
    broken = new_contributor(manifest=EVERYBODY, compute=lambda _parameters: np.array(update))
    effects = poll(broken, signed_opening(manifest=EVERYBODY))
    assert not events_in(effects, Rejected)
    assert np.isfinite(decrypt(request_in(effects).message, manifest=EVERYBODY).update).all()


def test_a_restarted_peer_sends_the_same_contribution_for_the_same_round():
    peer = new_contributor(manifest=EVERYBODY)
    contribution = first_contribution(peer)
    [entry] = peer.ledger.entries(peer.opened.run_id)

    restarted = new_contributor(manifest=EVERYBODY, ledger=UpdateLedger([entry]))
    effects = poll(restarted, signed_opening(manifest=EVERYBODY))
    assert request_in(effects).message == contribution
    assert not events_in(effects, ContributedAs)


def test_without_its_ledger_a_seeded_peer_seals_the_same_draw_anew():
    first = first_contribution(new_contributor(manifest=EVERYBODY))
    second = first_contribution(new_contributor(manifest=EVERYBODY))
    assert second.sealed != first.sealed
    assert (decrypt(second).update == decrypt(first).update).all()

    with_another_seed = new_contributor(manifest=EVERYBODY, choices=randomness.replay(SEED + 1, 0))
    assert (first_update(with_another_seed) != decrypt(first).update).any()


def test_a_peer_does_not_answer_a_second_model_for_one_round():
    other = signed_opening(parameters=(1.0, 0.0, 0.0), manifest=EVERYBODY)
    peer = new_contributor(manifest=EVERYBODY)
    first = request_in(poll(peer, signed_opening(manifest=EVERYBODY)))
    peer.answered(first.send_id, Done(), 0.1)
    peer.effects()
    effects = poll(peer, other, now=1.0)
    assert request_in(effects) is None
    assert "second model" in events_in(effects, Rejected)[0].about
    assert peer.ledger.spent("data") == 6.0
    assert first_contribution(
        new_contributor(manifest=EVERYBODY), other
    )  # a peer that has not answered the round takes either


def test_a_peer_that_keeps_its_key_and_loses_its_state_draws_new_noise():
    """With the same noise, two reports of a changed row would differ by a multiple of the change."""
    secret = randomness.Secret(bytes(32))
    manifest = manifest_with(sampling_rate=1.0, dimension=30)
    opening = signed_opening(parameters=[0.0] * 30, manifest=manifest)
    peers = [new_contributor(manifest=manifest, choices=secret, compute=np.ones_like) for _ in range(2)]
    updates = [first_update(peer, opening) for peer in peers]
    assert np.linalg.matrix_rank(updates) == 2


def test_a_stolen_key_does_not_tell_in_which_rounds_its_peer_was_sampled():
    secret = randomness.Secret(bytes(32))
    sampled = {first_update(new_contributor(choices=secret)) is not None for _ in range(40)}
    assert sampled == {True, False}  # fails with probability 2^-39


def test_a_peer_keeps_the_budget_of_the_run_and_its_own_total_over_all_runs():
    ledger = UpdateLedger(budget=30.0)
    for run, expected_reports in enumerate([2, 2, 1, 0]):  # each report costs 6
        manifest = manifest_with(sampling_rate=1.0, budget=12.0, nonce=bytes([run]) * 16)
        peer = new_contributor(manifest=manifest, ledger=ledger)
        assert len(rounds_with_an_update(peer)) == expected_reports


@pytest.mark.parametrize(
    ("budget", "rounds", "spent"), [(12.0, [0, 1], 12.0), (17.9, [0, 1], 12.0), (None, [0, 1, 2, 3, 4], 30.0)]
)
def test_a_peer_without_budget_sends_contributions_without_updates(budget, rounds, spent):
    peer = new_contributor(manifest=EVERYBODY, budget=budget)
    assert rounds_with_an_update(peer) == rounds
    assert peer.ledger.spent("data") == spent


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        pytest.param({"data_id": "another name"}, "the example was called 'data'", id="a name with a fresh budget"),
        pytest.param({"policy": UpdatePolicy(epsilon=1.0)}, "epsilon 6 of a report above 1", id="another limit"),
    ],
)
def test_a_peer_does_not_continue_a_run_with_other_options(options, reason):
    peer = new_contributor()
    first_contribution(peer)
    restarted = new_contributor(ledger=peer.ledger, **options)
    with pytest.raises(ConfigurationError, match=reason):
        restarted.start(1.0)
    assert restarted.outcome is None


def test_a_peer_does_not_go_back_to_a_round_that_it_has_missed():
    peer = new_contributor()
    first_contribution(peer, signed_opening(1))
    effects = poll(new_contributor(ledger=peer.ledger), signed_opening(0))
    assert request_in(effects) is None
    assert "a round that was over" in events_in(effects, Rejected)[0].about


def test_a_closed_peer_does_not_answer_the_model_that_it_had_asked_for():
    peer = new_contributor(manifest=EVERYBODY)
    peer.start(0.0)
    peer.wake(0.0)
    request = request_in(peer.effects())
    peer.close(0.5)
    peer.answered(request.send_id, RoundReply(signed_opening(manifest=EVERYBODY), answered=False), 1.0)
    assert request_in(peer.effects()) is None
    assert peer.ledger.spent("data") == 0.0


def test_a_closed_peer_ignores_the_reply_to_its_contribution():
    peer = new_contributor()
    request = request_in(poll(peer, signed_opening()))
    peer.close(0.5)
    peer.answered(request.send_id, Done(), 1.0)
    assert peer.over


def test_a_peer_cannot_be_started_twice():
    peer = new_contributor()
    peer.start(0.0)
    with pytest.raises(LocalProtocolError, match="called twice"):
        peer.start(1.0)


def test_a_contribution_is_sent_again_only_if_it_was_lost():
    peer = new_contributor(manifest=EVERYBODY)
    send = request_in(poll(peer, signed_opening(manifest=EVERYBODY)))
    peer.failed(send.send_id, "timeout", 1.0)
    again = request_in(poll(peer, signed_opening(manifest=EVERYBODY), now=2.0))
    assert again.message == send.message
    peer.answered(again.send_id, Done(), 3.0)
    peer.effects()
    assert request_in(poll(peer, signed_opening(manifest=EVERYBODY), answered=True, now=4.0)) is None


def test_the_last_opening_ends_the_run_with_the_model():
    peer = new_contributor(manifest=EVERYBODY)
    send = request_in(poll(peer, signed_opening(manifest=EVERYBODY)))
    peer.answered(send.send_id, Done(), 1.0)
    peer.effects()
    effects = poll(peer, signed_opening(6, (3.0, 2.0, 1.0), manifest=EVERYBODY), now=2.0)
    assert peer.over
    assert peer.model.tolist() == [3.0, 2.0, 1.0]
    assert events_in(effects, Ended)[0].outcome is Outcome.REPORTED


def test_a_peer_gives_up_on_a_silent_learner_but_waits_for_a_restart():
    peer = new_contributor()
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
    run = verified_manifest(EVERYBODY)
    forged = federation.sign_round(0, np.zeros(3), run_id=run.run_id, keys=keys(7))
    elsewhere = federation.sign_round(0, np.zeros(3), run_id=bytes(32), keys=LEARNER)
    huge = signed_opening(parameters=(1e101, 0.0, 0.0), manifest=EVERYBODY)
    nan = signed_opening(parameters=(np.nan, 0.0, 0.0), manifest=EVERYBODY)
    for opening in (forged, elsewhere, huge, nan, b"nothing"):
        effects = poll(new_contributor(manifest=EVERYBODY), opening)
        assert request_in(effects) is None
        assert events_in(effects, Rejected)
    assert request_in(poll(new_contributor(manifest=EVERYBODY), signed_opening(manifest=EVERYBODY)))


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
    peer = new_contributor(policy=policy)
    peer.start(0.0)
    effects = peer.effects()
    assert about in events_in(effects, Rejected)[0].about
    assert events_in(effects, Ended)[0].reason is Reason.POLICY
    assert not [effect for effect in effects if isinstance(effect, Send)]
    content = UpdatePolicy(epsilon=6.0, classes=("a", "b"), features=2, learner=LEARNER.peer_id)
    willing = new_contributor(policy=content)
    willing.start(0.0)
    assert not willing.over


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
        peer = new_contributor()
        peer._phase.state = state
        if (state, event) in TRANSITIONS:
            peer._phase.go(event)
            assert peer.state is TRANSITIONS[state, event]
        else:
            with pytest.raises(LocalProtocolError):
                peer._phase.go(event)
            assert peer.state is state


def test_a_peer_refuses_every_request_and_ends_when_closed():
    peer = new_contributor()
    peer.start(0.0)
    assert isinstance(peer.receive(GetRound(bytes(32)), bytes(32), 0.0), Refusal)
    peer.close(1.0)
    assert peer.outcome.outcome is Outcome.ABSTAINED
    peer.close(2.0)
    assert msgspec.structs.asdict(peer.outcome)["at"] == 1.0
