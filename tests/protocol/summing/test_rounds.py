"""Whole rounds of masked counts: the same sums on every engine, crashes, limits of peers and their ledgers."""

import dataclasses
import os
from contextlib import closing
from dataclasses import replace

import msgspec
import pytest

from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import of_study
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.errors import LabelAlreadyReleased
from p2p_labeldp.events import Ended, Exchanged, Flipped, Reported
from p2p_labeldp.experiment import central_release
from p2p_labeldp.fault_search import search, sum_scenario
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.manifest import Deadlines, Masking
from p2p_labeldp.protocol.messages import Dealers, Summands
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.stored_events import Summed
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing.collector import SumCollector
from p2p_labeldp.protocol.summing.group_sum import GroupSum
from p2p_labeldp.randomness import Secret, own_share_words
from p2p_labeldp.runtime.virtual.faults import LEARNER, Crash


@pytest.fixture
def masked(round_of):
    def make(seed=0, classes=2, one_group=True, **more):
        parameters = {"target_epsilon": 0.5, "quorum": 15, "classes": tuple(map(str, range(classes)))} | more
        return round_of(
            seed=seed, sizes=(3, 5, 7), masking=Masking(colluding_share=0.05, one_group=one_group), **parameters
        )

    return make


def check_same_as_population(run, collected):
    parameters = run.terms
    mechanism = MaskedCounts.calibrated(
        num_classes=len(parameters.classes), epsilon=0.5, one_group=parameters.masking.one_group
    )
    clusters = Clustering.from_payload(parameters.clustering).assign(run.features)
    arrays = central_release.play(mechanism, run.labels, clusters, seed=run.seed)
    assert [list(one.counts) for one in collected.counted] == arrays.counts.tolist()
    assert [report.label for report in collected.reports] == arrays.labels.tolist()
    return arrays.counts.tobytes()


def outcomes(played):
    return {(event.outcome, event.reason) for event in played.facts if isinstance(event, Ended)}


@pytest.mark.slow
@pytest.mark.parametrize("classes", [2, 3, 10])
def test_a_seed_gives_the_same_sums_on_the_virtual_and_the_population_engine(masked, classes):
    studies = [masked(seed, classes, seed % 2 == 0, quorum=15 * (seed % 3 > 0)) for seed in range(20)]
    assert len({check_same_as_population(run, virtual.play(run).collected) for run in studies}) > 15


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("classes", [2, 3, 10])
def test_processes_give_the_same_sums(masked, classes):
    """``SUM_SEEDS=20`` tries so many seeds, which takes some minutes."""
    late = Deadlines(join=100.0, exchange=150.0, closing=200.0, report=250.0)  # steps end when all are done
    for seed in range(int(os.environ.get("SUM_SEEDS", "1"))):
        run = masked(seed, classes, (seed + classes) % 2 == 0, deadlines=late, gossip_period=0.5)
        played = launcher.play(dataclasses.replace(run, simulated_clock=True))
        check_same_as_population(run, played.collected)
        assert outcomes(played) == {("reported", None)}


def test_labels_change_neither_times_nor_sizes_of_messages(masked):
    first, second = (virtual.play(masked(labels=[label] * 15)) for label in (0, 1))
    assert first.collected.counted != second.collected.counted
    assert [one for one in first.facts if isinstance(one, Exchanged)] == [
        one for one in second.facts if isinstance(one, Exchanged)
    ]


def test_counts_that_labels_and_noise_cannot_explain_are_dropped(masked, monkeypatch):
    honest = MaskedCounts.vector
    monkeypatch.setattr(MaskedCounts, "vector", lambda *given, **named: honest(*given, **named) + 20)
    played = virtual.play(masked())
    assert (outcomes(played), played.collected.counted) == ({("invalid", "bad_sum")}, ())
    monkeypatch.setattr(MaskedCounts, "is_plausible", lambda *_: True)
    assert virtual.play(masked()).collected.counted


@pytest.mark.slow
@pytest.mark.parametrize(
    ("refuses", "accepts"),
    [
        (Policy(epsilon=0.49), Policy(epsilon=0.5)),
        (Policy(local_epsilon=3.0), Policy(local_epsilon=3.2)),
        (Policy(colluders=2, colluder_epsilon=3.0), Policy(colluders=1, colluder_epsilon=0.5)),
    ],
)
def test_peers_keep_their_own_limits(masked, refuses, accepts):
    refused = virtual.play(replace(masked(), policy=refuses))
    assert outcomes(refused) == {("refused", "policy")}
    assert not any(isinstance(event, Reported) for event in refused.facts)
    assert outcomes(virtual.play(replace(masked(), policy=accepts))) == {("reported", None)}


@pytest.mark.parametrize("terms", [{"tolerated_loss": 0.6}, {"target_epsilon": 1e-5}, {"target_epsilon": 1e9}])
def test_an_impossible_manifest_is_refused(masked, terms):
    assert outcomes(virtual.play(masked(**terms))) == {("refused", "policy")}


def scenario_with(crashes, loss):
    drawn = sum_scenario.draw(0, "none")
    parameters = msgspec.structs.replace(drawn.study.terms, tolerated_loss=loss)
    return replace(drawn, study=replace(drawn.study, terms=parameters), faults=crashes)


def crashed(*crashes, loss=0.0):
    return search.play(scenario_with(crashes, loss))


def crash(party, about, effect=0, *, before=False, away=0.2, moved=False):
    return Crash(party=party, effect=effect, about=about, before=before, away=away, moved=moved)


@pytest.mark.slow
@pytest.mark.parametrize("before", [True, False])
@pytest.mark.parametrize(
    "at",
    [
        *((0, about, 0) for about in ("CommittedTo", "TookList", "Summed", "ReportedAs", "EndedIn")),
        (0, "TookList", 1),
        *((LEARNER, "StepEnded", step) for step in range(4)),
        *((LEARNER, "Replied", reply) for reply in range(0, 40, 7)),
        *((LEARNER, about, 0) for about in ("Rostered", "Counted", "AcceptedFrom", "SumEnded")),
    ],
)
def test_after_a_crash_at_any_stored_event_all_are_summed_and_nothing_is_sent_differently(at, before):
    result = crashed(crash(*at, before=before, moved=at[1] == "Summed"))
    assert (result.broken, result.outcomes) == ([], {"reported": result.peers})


def test_a_member_that_is_gone_after_dealing_is_recovered_if_the_loss_is_tolerated():
    gone = crash(0, "TookList", away=None)
    result = crashed(gone, loss=0.25)
    assert (result.broken, result.outcomes) == ([], {"reported": result.peers - 1})
    assert crashed(gone).outcomes == {"abstained (too_few_summed)": result.peers - 1}


class Restarts(sum_scenario.SumScenarioRun):
    """Keeps the state of peer 0 until just before its end, and restarts the peer from it."""

    def __init__(self):
        super().__init__(scenario_with((), 0.25))
        self.store, self.id = MemoryStore(), self.cast.rings[0].peer_id
        self.verdict()
        self.requests = {type(message): message for to, message in self.overheard if to == self.id}

    def happened(self, party, event):
        super().happened(party, event)
        if party == self.id and not isinstance(event, Ended):
            self.store(event)

    def replies(self, *requests, label=0):
        party = of_study(msgspec.structs.replace(self.cast.specs[0], label=label), self.cast.rings[0])
        peer = replace(party, store=self.store).peer(self.cast.opened)
        peer.start(15.0)
        return [peer.receive(request, self.cast.learner.peer_id, 15.0) for request in requests]


def forget(monkeypatch, **lost):
    read = restart.read
    monkeypatch.setattr(restart, "read", lambda facts: replace(read(facts), **lost))


def test_a_restarted_peer_sends_no_second_vector_even_if_its_label_was_edited(monkeypatch):
    run = Restarts()
    assert run.replies(run.requests[Dealers], label=0) == run.replies(run.requests[Dealers], label=1)
    forget(monkeypatch, reported=None)
    assert run.replies(run.requests[Dealers], label=0) != run.replies(run.requests[Dealers], label=1)


def test_a_restarted_peer_confirms_no_second_list(monkeypatch):
    run = Restarts()
    dealers = run.requests[Dealers]
    shorter = lists.MemberList(lists.digest(dealers.listed), tuple(range(len(run.study) - 1)))
    second = Summands(lists.sign_list(lists.SUMMED, shorter, run.cast.learner_keys))
    assert run.replies(dealers, second)[1].reason == "refused"
    forget(monkeypatch, lists=[])
    assert run.replies(dealers, second)[1].tags


def test_a_learner_that_forgot_its_steps_would_sign_a_second_list(monkeypatch):
    faults = crash(0, "TookList", away=None), crash(LEARNER, "Replied", crashed().peers + 3)
    assert not crashed(*faults, loss=0.25).broken
    monkeypatch.setattr(GroupSum, "recall", lambda *_: None)
    assert any("two different messages: Dealers" in line for line in crashed(*faults, loss=0.25).broken)


@pytest.mark.slow
@pytest.mark.parametrize("early", [False, True])
def test_invariants_hold_with_random_faults(early):
    found = search.search(0, "any", 40, mechanism="masked_counts", early_endings=early)
    assert not found.failures
    assert found.reports > 150


def summed(number, epsilon=0.1, label_id="label"):
    ids = {"round_id": f"{number:02x}", "roster": "aa", "label_id": label_id}
    return Summed(peer="p", epsilon=epsilon, label_space="s", num_classes=2, **ids)


FLIPPED = Flipped(  # local epsilon ln 3 = 1.0986
    peer="p", label_id="label", flip_probability=0.25, flipped_label=1, round_id="ff", roster="bb", label_space="s"
)


@pytest.mark.parametrize(
    ("first", "second", "enough"),
    [(summed(1), summed(2, 0.2), 0.3), (FLIPPED, summed(1), 1.2), (summed(1), FLIPPED, 1.2)],
)
def test_a_second_release_needs_a_budget_for_both_also_after_a_restart(tmp_path, first, second, enough):
    def release(event, budget):
        with closing(Store(tmp_path / "state", peer_id="p", another_roster=True, label_budget=budget)) as store:
            store(event)

    release(first, None)
    release(first, None)
    for budget in (None, enough - 0.01):
        with pytest.raises(LabelAlreadyReleased):
            release(second, budget)
    release(second, enough)
    with pytest.raises(LabelAlreadyReleased):
        release(summed(3), enough)


@pytest.mark.parametrize("label_id", ["label", "another"])
def test_a_round_that_the_learner_repeats_is_refused_with_any_budget(label_id):
    ledger, parameters = Ledger([summed(1)], budget=100.0), {"epsilon": 0.1, "label_space": "s", "num_classes": 2}
    assert "same round" in ledger.against_sum(label_id, round_id=b"\x01", **parameters)
    assert ledger.against_sum(label_id, round_id=b"\x02", **parameters) is None


def test_a_deployed_peer_has_other_noise_for_each_label_round_and_roster():
    def words(secret=b"s", label_id="a", round_id=b"r", roster=b"l"):
        found = own_share_words(Secret(secret * 32), label_id=label_id, round_id=round_id, roster=roster)
        return found.of(0, 1, 4).tobytes()

    assert len({words(), words(), words(b"t"), words(label_id="b"), words(round_id=b"x"), words(roster=b"x")}) == 5


def test_the_progress_of_the_sums_grows_with_each_reply(masked, monkeypatch):
    seen = []
    answered = SumCollector.answered

    def note_progress(learner, *reply):
        seen.append(learner.progress)
        answered(learner, *reply)

    monkeypatch.setattr(SumCollector, "answered", note_progress)
    virtual.play(masked())
    of_sums = {(progress.done, progress.total) for progress in seen if progress and progress.work == "sums"}
    needed_replies = 3 * 15 + 9  # the last step ends as soon as enough members have sent their shares
    assert of_sums == {(done, 4 * 15) for done in range(needed_replies)}
    assert any(progress and progress.work == "gossip" for progress in seen)
