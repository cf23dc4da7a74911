"""The learner of private updates averages each round correctly, ends it in time, and continues after a crash."""

import hashlib

import numpy as np
import pytest
from support.rounds.hand_driven_updates import (
    LEARNER,
    MANIFEST,
    SEED,
    Disk,
    events_in,
    gradient,
    keys,
    manifest_with,
    new_aggregator,
    new_contributor,
    run_all_rounds,
    sealed_contribution,
    verified_manifest,
)

from p2p_labeldp import randomness
from p2p_labeldp.engines.virtual import Killed
from p2p_labeldp.errors import LocalProtocolError
from p2p_labeldp.events import Averaged, Rejected
from p2p_labeldp.optional.updates.protocol import manifest as federation
from p2p_labeldp.optional.updates.protocol.aggregator import MAX_MISSES, TRANSITIONS, AggregatorState
from p2p_labeldp.protocol.messages import Contribute, Done, GetManifest, GetRound, ManifestReply, Refusal, RoundReply
from p2p_labeldp.protocol.stored_events import Checkpoint, RunClosed

RUN_ID = verified_manifest().run_id


def started_learner(manifest=MANIFEST, **options):
    learner = new_aggregator(manifest, **options)
    learner.start(0.0)
    learner.effects()
    return learner


def open_round_id(learner):
    return hashlib.sha256(learner.opening).digest()


def contribute(learner, updates, now=1.0):
    """Sends each peer's contribution: an update, or None for none."""
    manifest = learner.opened.manifest
    round_id = open_round_id(learner)
    return [
        learner.receive(sealed_contribution(update, i, round_id, manifest), keys(i).peer_id, now)
        for i, update in updates.items()
    ]


def seeded_noise(number=0, seed=SEED):
    """Returns the noise that the learner adds to the average of a round in a seeded run."""
    rng = randomness.replay(seed, 0).noise_generator(round_id=b"", number=number, reports=b"")
    return manifest_with().average.release([], rng)


def test_a_round_releases_the_sum_divided_by_the_expected_cohort_plus_noise():
    learner = started_learner()
    one = np.array([1.0, 0.0, 0.0])
    two = np.array([0.0, 3.0, 0.0])
    assert contribute(learner, {1: two, 0: one, 2: None, 3: None}) == [Done()] * 4
    assert learner.number == 1
    expected_cohort = 0.5 * 4  # not the two who took part, though here they are as many
    assert learner.parameters == pytest.approx(-((one + two) / expected_cohort + seeded_noise()), abs=1e-7)
    assert learner.cohorts == (2,)
    assert learner.participations == {"0": 1, "1": 1}
    alone = started_learner()
    contribute(alone, {0: one, 1: None, 2: None, 3: None})
    assert alone.parameters == pytest.approx(-(one / expected_cohort + seeded_noise()), abs=1e-7)


def test_an_empty_cohort_still_releases_noise():
    learner = started_learner()
    contribute(learner, dict.fromkeys(range(4)))
    assert learner.cohorts == (0,)
    assert (learner.parameters == -seeded_noise()).all()
    assert (learner.parameters != 0).all()
    silent = started_learner(manifest_with(sigma=0.0))  # the noise alone moved it
    contribute(silent, dict.fromkeys(range(4)))
    assert (silent.parameters == 0).all()


def test_a_round_without_answers_releases_noise_at_its_deadline():
    learner = started_learner()
    learner.wake(9.9)
    assert learner.number == 0
    learner.wake(10.0)
    assert learner.number == 1
    assert (learner.parameters == -seeded_noise()).all()


def test_the_model_does_not_depend_on_the_order_of_arrival():
    rng = np.random.default_rng(0)
    updates = {i: rng.standard_normal(3) for i in range(4)}
    models = []
    for order in ((0, 1, 2, 3), (3, 1, 0, 2), (2, 3, 1, 0)):
        learner = started_learner()
        contribute(learner, {i: updates[i] for i in order})
        models.append(learner.parameters.tobytes())
    assert len(set(models)) == 1


def test_a_peer_that_reports_twice_counts_once():
    learner = started_learner(manifest_with(sigma=0.0))
    first = sealed_contribution(np.array([1.0, 0.0, 0.0]), 0, open_round_id(learner))
    assert learner.receive(first, keys(0).peer_id, 1.0) == Done()
    assert learner.receive(first, keys(0).peer_id, 1.0) == Done()  # a repetition after a lost reply

    assert contribute(learner, {0: np.array([40.0, 0.0, 0.0])}) == [Refusal("answered_before")]
    [rejection] = events_in(learner.effects(), Rejected)
    assert "answered round 0 twice" in rejection.about

    contribute(learner, {1: None, 2: None, 3: None})
    assert learner.parameters.tolist() == [-0.5, 0.0, 0.0]
    assert learner.cohorts == (1,)


def test_a_learner_that_forgets_who_answered_takes_the_second_report():
    """This is the control of the previous test."""
    learner = started_learner(manifest_with(sigma=0.0))
    contribute(learner, {0: np.array([1.0, 0.0, 0.0])})
    learner._digests.clear()
    contribute(learner, {0: np.array([40.0, 0.0, 0.0]), 1: None, 2: None, 3: None})
    assert learner.parameters[0] == -20.0


def test_a_report_is_also_clipped_in_a_run_with_noise():
    learner = started_learner(manifest_with(projection=2.0))
    contribute(learner, {0: np.array([3.0, 4.0, 0.0]), 1: None, 2: None, 3: None})
    assert learner.parameters + seeded_noise() == pytest.approx([-0.6, -0.8, 0.0], abs=1e-6)


def test_each_round_gets_new_noise():
    for choices in (randomness.replay(SEED, 0), randomness.Secret(bytes(32))):
        learner = started_learner(choices=choices)
        learner.wake(10.0)
        first_step = learner.parameters
        learner.wake(20.0)
        second_step = learner.parameters - first_step
        assert not np.allclose(second_step, first_step)


def test_a_deployed_learner_never_adds_the_same_noise_to_two_different_sums():
    """After a rollback of its state, the noise would otherwise cancel in the difference of two models."""

    def noise_added_to(update):
        learner = started_learner(choices=randomness.Secret(bytes(32)))
        contribute(learner, {0: update, 1: None, 2: None, 3: None})
        return -learner.parameters - update / MANIFEST.planned.expected_cohort

    assert not np.allclose(noise_added_to(np.zeros(3)), noise_added_to(np.ones(3)), atol=1e-6)


def test_no_round_is_averaged_beyond_those_that_the_guarantee_counts():
    learner = started_learner(manifest_with(rounds=1))
    updates = dict.fromkeys(range(4), np.ones(3))
    contribute(learner, updates)
    trained_model = learner.opening
    assert contribute(learner, updates) == [Refusal("round_over")] * 4
    assert learner.opening == trained_model


def test_a_learner_that_is_closed_early_erases_its_key_and_reads_no_further_update():
    learner = started_learner()
    learner.close(0.5)
    assert learner._run_keys is None
    assert len(events_in(learner.effects(), RunClosed)) == 1
    assert contribute(learner, {0: np.ones(3)}) == [Refusal("round_over")]
    assert learner.participations == {}


def test_a_learner_cannot_be_started_twice():
    with pytest.raises(LocalProtocolError, match="called twice"):
        started_learner().start(1.0)


def test_a_report_larger_than_the_projection_is_shrunk_to_it():
    learner = started_learner(manifest_with(sigma=0.0, projection=2.0))
    contribute(learner, {0: np.array([3e200, 4e200, 0.0]), 1: None, 2: None, 3: None})
    assert learner.parameters == pytest.approx([-0.6, -0.8, 0.0])
    assert np.linalg.norm(learner.parameters) * 2.0 <= 2.0
    wide = started_learner(manifest_with(sigma=0.0, projection=1e99))
    contribute(wide, {0: np.array([3e20, 4e20, 0.0]), 1: None, 2: None, 3: None})
    assert wide.parameters[0] == -1.5e20


@pytest.mark.parametrize("value", [np.nan, np.inf, -np.inf])
def test_a_report_that_is_not_finite_is_refused(value):
    learner = started_learner(manifest_with(sigma=0.0))
    assert contribute(learner, {0: np.array([value, 0.0, 0.0])}) == [Refusal("bad_box")]
    assert "not finite" in events_in(learner.effects(), Rejected)[0].about
    assert contribute(learner, {0: np.array([1.0, 0.0, 0.0]), 1: None, 2: None, 3: None}) == [Done()] * 4
    assert learner.parameters.tolist() == [-0.5, 0.0, 0.0]


def test_contributions_of_other_peers_or_rounds_are_refused():
    learner = started_learner()
    sealed_update = sealed_contribution(np.ones(3), 0, open_round_id(learner))
    assert learner.receive(sealed_update, keys(1).peer_id, 1.0) == Refusal("bad_box")  # forwarded by another peer
    other = sealed_contribution(np.ones(3), 0, bytes(32))
    assert learner.receive(other, keys(0).peer_id, 1.0) == Refusal("round_over")
    replayed = Contribute(open_round_id(learner), other.sealed)
    assert learner.receive(replayed, keys(0).peer_id, 1.0) == Refusal("bad_box")
    short = federation.seal_contribution(
        np.ones(2), ordinal=0, dimension=2, run_key=MANIFEST.run_key, round_id=open_round_id(learner), keys=keys(0)
    )
    assert learner.receive(Contribute(open_round_id(learner), short), keys(0).peer_id, 1.0) == Refusal("bad_box")
    assert learner.receive(sealed_update, keys(0).peer_id, 1.0) == Done()


def test_a_late_update_counts_as_a_participation():
    learner = started_learner()
    late = [
        sealed_contribution(np.ones(3), 0, open_round_id(learner)),
        sealed_contribution(None, 1, open_round_id(learner)),
    ]
    learner.wake(10.0)
    for _ in range(2):  # once, however often it comes
        assert learner.receive(late[0], keys(0).peer_id, 11.0) == Refusal("round_over")
    assert learner.receive(late[1], keys(1).peer_id, 11.0) == Refusal("round_over")
    made_up = sealed_contribution(np.ones(3), 0, bytes(32))
    assert learner.receive(made_up, keys(0).peer_id, 11.0) == Refusal("round_over")
    assert learner.cohorts == (0,)
    assert learner.participations == {"0": 1}
    contribute(learner, {2: np.ones(3), 3: None}, now=12.0)
    learner.close(13.0)  # in the midst of a round
    assert learner.cohorts == (0,)
    assert learner.participations == {"0": 1, "2": 1}


def test_a_late_update_still_counts_after_a_restart():
    learner = started_learner()
    late = [
        sealed_contribution(np.ones(3), 0, open_round_id(learner)),
        sealed_contribution(None, 1, open_round_id(learner)),
    ]
    learner.wake(10.0)
    over = events_in(learner.effects(), Checkpoint)
    for sealed_update, i in ((late[0], 0), (late[0], 0), (late[1], 1)):
        learner.receive(sealed_update, keys(i).peer_id, 11.0)
    kept = events_in(learner.effects(), Checkpoint)
    assert len(kept) == 1  # only for the new update; repeated and empty contributions add none

    def counted(log):
        restarted = new_aggregator(log=log)
        restarted.start(12.0)
        assert (restarted.opening, restarted.cohorts) == (learner.opening, (0,))
        return restarted.participations

    assert counted(kept) == {"0": 1}
    assert counted(over) == {}  # control: without the checkpoint of the late update


def test_no_more_peers_are_admitted_than_the_population_has():
    learner = started_learner()
    for i in range(4):
        assert isinstance(learner.receive(GetRound(RUN_ID), keys(i).peer_id, 0.0), RoundReply)
    assert learner.receive(GetRound(RUN_ID), keys(9).peer_id, 0.0) == Refusal("population_complete")
    assert contribute(learner, {9: np.ones(3)}) == [Refusal("population_complete")]
    assert isinstance(learner.receive(GetRound(RUN_ID), keys(0).peer_id, 0.0), RoundReply)


def test_a_peer_that_answered_does_not_get_the_model_again():
    learner = started_learner()
    assert learner.receive(GetRound(RUN_ID), keys(0).peer_id, 0.0) == RoundReply(learner.opening, False)
    contribute(learner, {0: None})
    assert learner.receive(GetRound(RUN_ID), keys(0).peer_id, 1.0) == RoundReply(b"", True)
    assert learner.receive(GetRound(RUN_ID), keys(1).peer_id, 1.0) == RoundReply(learner.opening, False)
    contribute(learner, {1: None, 2: None, 3: None})
    assert learner.receive(GetRound(RUN_ID), keys(0).peer_id, 2.0) == RoundReply(learner.opening, False)


def test_other_requests_are_refused():
    learner = started_learner()
    assert isinstance(learner.receive(GetManifest("peer", 1), keys(0).peer_id, 0.0), ManifestReply)
    assert learner.receive(GetRound(bytes(32)), keys(0).peer_id, 0.0) == Refusal("another_run")
    assert learner.receive(Done(), keys(0).peer_id, 0.0) == Refusal("not_for_a_learner")


def test_a_peer_that_never_answers_costs_one_deadline():
    def seconds(peers):
        run = run_all_rounds(peers=peers)
        assert run.learner.complete
        return [event.at for event in run.events if isinstance(event, Averaged)]

    with_all = seconds(None)
    assert with_all[-1] < 10.0  # six rounds
    three = seconds([new_contributor(i) for i in range(3)])
    assert three[0] == 10.0
    assert three[-1] < 20.0

    class Patient(type(new_aggregator())):
        """A learner that waits for every peer in every round."""

        def _on_deadline(self, now):
            self._average_round(now)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("support.rounds.hand_driven_updates.Aggregator", Patient)
        assert seconds([new_contributor(i) for i in range(3)])[-1] == 60.0


def test_a_peer_that_asks_and_never_answers_costs_two_deadlines():
    def waits(most):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("p2p_labeldp.optional.updates.protocol.aggregator.MAX_MISSES", most)
            learner = started_learner()
            now = 0.0
            waited = 0
            while not learner.complete:
                number = learner.number
                learner.receive(GetRound(RUN_ID), keys(3).peer_id, now)
                contribute(learner, {0: None, 1: None, 2: None}, now)
                if learner.number == number:
                    waited += 1
                    now = learner.wake_at()
                    learner.wake(now)
            return waited

    assert waits(MAX_MISSES) == 2
    assert waits(100) == MANIFEST.rounds  # a learner with more patience


def test_a_round_waits_again_for_a_peer_that_returns():
    learner = started_learner()
    contribute(learner, {0: None, 1: None, 2: None})
    learner.wake(10.0)
    contribute(learner, {0: None, 1: None}, now=11.0)
    learner.receive(GetRound(RUN_ID), keys(3).peer_id, 11.0)
    contribute(learner, {2: None}, now=11.0)
    assert learner.number == 1  # peer 3 asked, so it will answer
    contribute(learner, {3: None}, now=12.0)
    assert learner.number == 2


# -- a learner that crashes -------------------------------------------------------------------------------------------


def openings(disk):
    return [event.opening for event in disk.events if isinstance(event, Checkpoint)]


DISK_WITHOUT_CRASH = Disk()
LEARNER_WITHOUT_CRASH = run_all_rounds(disk=DISK_WITHOUT_CRASH).learner


@pytest.mark.slow
@pytest.mark.parametrize("written", [True, False])
@pytest.mark.parametrize("crash_at", range(12))
def test_a_learner_killed_at_any_write_trains_the_same_model(crash_at, written):
    disk = Disk(crash_at, written=written)
    run = run_all_rounds(disk=disk)
    assert run.learner_restarts == 1
    assert run.learner.complete
    assert run.learner.parameters.tobytes() == LEARNER_WITHOUT_CRASH.parameters.tobytes()
    assert (run.learner.cohorts, run.learner.participations) == (
        LEARNER_WITHOUT_CRASH.cohorts,
        LEARNER_WITHOUT_CRASH.participations,
    )
    distinct_openings = list(dict.fromkeys(openings(disk)))
    assert distinct_openings == openings(DISK_WITHOUT_CRASH)


@pytest.mark.medium
@pytest.mark.parametrize("written", [True, False])
@pytest.mark.parametrize("crash_at", range(6))
def test_a_peer_killed_at_any_write_changes_nothing(crash_at, written):
    disk = Disk(crash_at, written=written)
    run = run_all_rounds(peer_disks={1: disk})
    assert disk.crash_at is None
    assert run.learner.parameters.tobytes() == LEARNER_WITHOUT_CRASH.parameters.tobytes()
    assert [event.round for event in disk.events] == list(range(6))
    assert not any(isinstance(event, Rejected) for event in run.events)


def test_a_learner_without_its_checkpoint_trains_another_model():
    class Blank(Disk):
        def __call__(self, event):
            try:
                super().__call__(event)
            except Killed:
                self.events.clear()
                raise

    run = run_all_rounds(disk=Blank(7))
    assert run.learner_restarts == 1
    assert run.learner.parameters.tobytes() != LEARNER_WITHOUT_CRASH.parameters.tobytes()


@pytest.mark.medium
def test_each_round_has_one_model_and_one_draw_of_noise():
    for crash_at in range(1, 11):
        disk = Disk(crash_at)
        run_all_rounds(disk=disk)
        seen = {}
        for opening in openings(disk):
            current = federation.open_round(opening, of=verified_manifest(), keys=LEARNER)
            assert seen.setdefault(current.number, opening) == opening
        assert len(seen) == MANIFEST.rounds + 1


def test_noise_of_a_deployed_learner_depends_on_round_and_sum():
    secret = randomness.Secret(bytes(32))
    draws = [
        secret.noise_generator(round_id=round_id, number=0, reports=reports).standard_normal()
        for round_id, reports in ((b"1", b"a"), (b"1", b"b"), (b"2", b"a"), (b"1", b"a"))
    ]
    assert len(set(draws[:3])) == 3
    assert draws[3] == draws[0]


def test_a_closed_run_stays_closed_and_its_key_is_erased():
    disk = Disk()
    run = run_all_rounds(disk=disk)
    assert isinstance(disk.events[-1], RunClosed)
    assert run.learner._run_keys is None  # also erased from memory, so later contributions cannot be opened
    restarted = new_aggregator(log=disk.events)
    restarted.start(0.0)
    assert restarted.over
    assert restarted.parameters.tobytes() == run.learner.parameters.tobytes()
    assert restarted._run_keys is None


def test_the_run_ends_when_every_peer_has_the_model():
    peers = [new_contributor(i) for i in range(4)]
    run = run_all_rounds(peers=peers)
    assert run.learner.over
    for peer in peers:
        assert peer.model.tobytes() == run.learner.parameters.tobytes()
    assert sum(run.learner.cohorts) == sum(run.learner.participations.values())


@pytest.mark.parametrize("was_lost", [True, False])
def test_after_a_lost_opening_the_learner_stays_for_peers_whose_trained_model_is_lost_too(was_lost):
    learner = started_learner(manifest_with(rounds=1, round_seconds=100.0))
    poll = GetRound(learner.opened.run_id)
    for _ in range(2 if was_lost else 1):
        learner.receive(poll, keys(0).peer_id, 0.5)
    contribute(learner, dict.fromkeys(range(4)))
    for peer in range(4):
        learner.receive(poll, keys(peer).peer_id, 2.0)
    learner.wake(50.0)
    assert learner.over != was_lost
    learner.wake(60.0)
    assert learner.over


@pytest.mark.medium
def test_the_trained_model_is_accurate():
    manifest = manifest_with(sampling_rate=1.0, rounds=40, sigma=0.01, epsilon_direction=30.0, epsilon_magnitude=20.0)
    run = run_all_rounds(manifest, peers=[new_contributor(i, manifest) for i in range(4)], until=500.0)
    assert np.linalg.norm(gradient(run.learner.parameters)) < 0.3  # from 1


def test_an_illegal_transition_raises_and_keeps_the_state():
    for state in AggregatorState:
        for event in {event for _, event in TRANSITIONS}:
            learner = new_aggregator()
            learner._phase.state = state
            if (state, event) in TRANSITIONS:
                learner._phase.go(event)
                assert learner.state is TRANSITIONS[state, event]
            else:
                with pytest.raises(LocalProtocolError):
                    learner._phase.go(event)
                assert learner.state is state
