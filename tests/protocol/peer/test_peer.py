"""A round ends once for every peer, whatever fails, and no peer selects a second member.

The faults happen on the virtual network. The same round without faults shows the choices of all peers.
"""

import collections
import dataclasses
import math

import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.hand_driven_exchange import RUNNING_STATES, peer_in_state
from support.rounds.hand_driven_round import (
    DEADLINES,
    MEMBERS,
    committed_peer,
    keys,
    open_round,
    peer_awaiting_roster,
    peer_given_roster,
    record,
    roster,
    started_peer,
)
from support.rounds.peer_stages import NOT_IN_POOL, REPORTED, askers_of, popular
from support.rounds.rules import ADVERSARIES, RULE_OF_0_2_0, RULES

from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.events import Accepted, Committed, Ended, Flipped, Gathered, Outcome, Reason, Rejected
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import Ask, Call, Digest, Done, GetManifest, Refusal, RosterReply
from p2p_labeldp.protocol.peer.peer import PeerState

BEFORE_ROSTERS = 15.99  # the learner has all records, and signs the rosters at 16 s


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_without_faults_all_peers_report_after_calls_to_the_members_that_the_rule_names(round_of, adversary):
    scene = Scene(round_of(sizes=(5, 20), adversary=adversary)).play()
    assert scene.ends() == dict.fromkeys(range(25), REPORTED)
    assert len(scene.facts(Accepted)) == 25
    assert scene.facts(Flipped) == []  # kept by its peer
    for i, selected in scene.selections().items():
        called = {
            scene.ids.index(send.to.peer_id)
            for sender, send in scene.sends
            if sender == scene.ids[i] and isinstance(send.message, Call)
        }
        others = {j for j, other in scene.peers.items() if other.cluster == scene.peers[i].cluster} - {i}
        if adversary == "malicious":
            assert called == others
        elif selected == i:
            assert called <= others
            assert len(called) == math.ceil(math.log2(len(others) + 1))
        else:
            assert called == {selected}


@pytest.mark.slow
@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_only_peers_that_selected_a_crashed_member_abstain(round_of, adversary):
    run = round_of(seed=1, sizes=(20,), tolerated_loss=0.4, adversary=adversary)
    usual, member, askers = popular(run)
    assert len(askers - {member}) >= 2
    scene = Scene(run)
    scene.lose(member, BEFORE_ROSTERS)
    ends = scene.play().ends()
    assert ends == {i: NOT_IN_POOL if i in askers else REPORTED for i in range(20) if i != member}
    assert scene.selections().items() <= usual.selections().items()


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_all_peers_abstain_below_the_holding_minimum(round_of, adversary):
    scene = Scene(round_of(seed=2, sizes=(20,), tolerated_loss=0.05, adversary=adversary))
    for i in (3, 17):
        scene.lose(i, BEFORE_ROSTERS)
    assert collections.Counter(scene.play().ends().values()) == {(Outcome.ABSTAINED, Reason.NO_POOL): 18}
    assert scene.facts(Accepted) == []


@pytest.mark.slow
def test_directories_converge_without_the_learner(round_of):
    for seed in range(50):
        run = round_of(seed=seed)
        scene = Scene(run)
        scene.lose_learner(1.01)  # every peer has the manifest by then
        scene.play()
        clusters = Clustering.from_payload(run.terms.clustering).assign(run.features)
        sizes = collections.Counter(clusters.tolist())
        assert {f.peer: f.records for f in scene.facts(Gathered)} == {i: sizes[clusters[i]] for i in range(80)}
        assert scene.ends() == dict.fromkeys(range(80), (Outcome.UNREACHABLE, None))
        assert scene.facts(Committed) == []
        assert not any(isinstance(message, Call) for *_, message, _ in scene.traffic)


def test_the_learner_never_sends_a_peer_record(round_of):
    scene = Scene(round_of(seed=4)).play()
    said = [reply for *_, receiver, _, reply in scene.traffic if receiver == scene.learner]
    assert {type(reply).__name__ for reply in said} == {"RosterReply", "PoolReply", "Receipt"}
    sent = [message for _, sender, *_, message, _ in scene.traffic if sender == scene.learner]
    assert sent
    assert all(message.records == () for message in sent)


@pytest.mark.slow
@pytest.mark.parametrize("adversary", RULES)
def test_a_late_peer_ends_as_late_and_the_others_report(round_of, adversary):
    scene = Scene(
        round_of(seed=1, adversary=adversary), joins={11: DEADLINES.join + 0.5, 12: DEADLINES.exchange + 1}
    ).play()
    ends = scene.ends()
    assert {i for i, end in ends.items() if end == (Outcome.LATE, None)} == {11, 12}
    assert {ends[i] for i in range(80) if i not in (11, 12)} == {REPORTED}


@pytest.mark.slow
@pytest.mark.parametrize("adversary", RULES)
def test_a_cluster_below_the_minimum_abstains_and_the_others_report(round_of, adversary):
    run = round_of(seed=1, minimum_size=6, adversary=adversary)
    scene = Scene(run).play()
    clusters = Clustering.from_payload(run.terms.clustering).assign(run.features)
    for i, end in scene.ends().items():
        small = clusters[i] == 0
        assert end == ((Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL) if small else REPORTED)
    assert len(scene.ends()) == 80
    assert {clusters[i] for i in scene.selections()} == {1, 2, 3}


# -- only the sealed label depends on the label -----------------------------------------------------------------------


@pytest.fixture(scope="module")
def victim_and_its_member(round_of):
    usual, victim, _ = popular(round_of(seed=5, sizes=(20,)))
    return victim, usual.selections()[victim]


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["none", "gone", "deaf", "small", "learner gone"])
@pytest.mark.parametrize("adversary", RULES)
def test_messages_do_not_depend_on_a_peers_label(round_of, victim_and_its_member, fault, adversary):
    def play(label):
        labels = [0, 1] * 10
        labels[victim] = label
        run = round_of(
            seed=5,
            sizes=(20,),
            labels=labels,
            tolerated_loss=0.4,
            minimum_size=21 if fault == "small" else 20,
            adversary=adversary,
        )
        scene = Scene(run, deaf={member: lambda _: True} if fault == "deaf" else {})
        if fault == "gone":
            scene.lose(member, BEFORE_ROSTERS)
        if fault == "learner gone":
            scene.lose_learner(DEADLINES.join + 1)
        return scene.play()

    victim, member = victim_and_its_member
    zero, one = play(0), play(1)
    assert zero.deliveries() == one.deliveries()
    assert len(zero.deliveries()) > 100

    def apart(scene):
        return [event for event in scene.network.facts if not isinstance(event, Accepted)]

    assert apart(zero) == apart(one)
    told = [[(f.peer, f.label) for f in scene.facts(Accepted)] for scene in (zero, one)]
    differ = {peer for (peer, a), (_, b) in zip(*told, strict=True) if a != b}
    if fault == "none":  # the control: exactly those who asked the victim reported another label
        assert differ == askers_of(zero, victim)
        assert differ
    else:
        assert differ <= askers_of(zero, victim)


# -- every round ends ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("adversary", ["malicious", RULE_OF_0_2_0])
@pytest.mark.parametrize("state", RUNNING_STATES)
def test_closing_a_peer_ends_its_round_once(state, adversary):
    driver = peer_in_state(state, adversary=adversary)
    driver.close(driver.now)
    driver.close(driver.now)
    if state is PeerState.REPORTING:
        assert driver.end == (Outcome.FAILED, Reason.NO_RECEIPT)
    else:
        assert driver.end == (Outcome.ABSTAINED, Reason.NOT_READY)
    assert driver.machine.wake_at() is None
    driver.machine.wake(1000.0)
    assert driver.settle() == []


@pytest.mark.parametrize("adversary", ["malicious", RULE_OF_0_2_0])
@pytest.mark.parametrize("state", RUNNING_STATES)
def test_a_peer_without_any_further_message_ends_by_itself(state, adversary):
    driver = peer_in_state(state, adversary=adversary)
    driver.run(DEADLINES.report + GRACE_SECONDS)
    assert len(driver.persisted(Ended)) == 1
    assert driver.machine.over


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_a_peer_that_gets_no_pool_ends_by_itself(adversary):
    driver = committed_peer(adversary=adversary)
    driver.run(DEADLINES.report + GRACE_SECONDS)
    assert driver.end == (Outcome.ABSTAINED, Reason.NO_POOL)
    assert driver.machine.wake_at() is None


@pytest.mark.parametrize("now", [DEADLINES.join, DEADLINES.exchange, DEADLINES.closing, DEADLINES.report + 100])
def test_after_a_delay_all_due_timers_are_handled_in_order(now):
    driver = started_peer()
    driver.push_records(*(record(i) for i in MEMBERS[1:]))
    driver.machine.wake(now)
    driver.settle()
    assert [event.records for event in driver.facts(Gathered)] == [5]
    assert len(driver.persisted(Ended)) == (now >= DEADLINES.exchange)


def test_an_ended_peer_still_gossips_but_answers_no_label_request():
    driver = peer_given_roster(roster(flip_probability=0.0))
    assert driver.end == (Outcome.REFUSED, Reason.POLICY)
    driver.push_records(record(8), now=20.0)
    assert keys(8).peer_id in driver.machine.directory.mates
    ask = Ask(driver.machine.opened.round_id, bytes(32), bytes(16))
    assert driver.receive(ask, keys(2).peer_id, 20.0) == Refusal("too_late")


@pytest.mark.parametrize("message", [GetManifest("h", 1), RosterReply(b""), Done(), Refusal("why")])
def test_messages_for_a_learner_are_refused_and_logged(message):
    driver = started_peer()
    assert driver.receive(message, keys(2).peer_id, 1.0) == Refusal("not_for_a_peer")
    assert len(driver.facts(Rejected)) == 1


def test_a_deployed_peer_is_named_by_its_id():
    driver = peer_awaiting_roster(opened=open_round(study=False), study=False)
    assert {event.peer for event in driver.facts(Gathered)} == {keys(1).peer_id.hex()}


@pytest.mark.parametrize("retry", [True, False])
def test_a_first_contact_that_has_no_round_yet_is_asked_again_and_one_that_refuses_is_not(round_of, retry):
    """Operators start peers in any order. A host without a state machine replies ``not_ready``."""

    def made(ordinal, machine):
        receive = machine.receive

        def not_yet(message, sender, now):
            if now < 4.0 and isinstance(message, Digest):
                return Refusal("not_ready", retry=retry)
            return receive(message, sender, now)

        if ordinal == 0:
            machine.receive = not_yet

    run = dataclasses.replace(round_of(seed=1, sizes=(5,)), neighbours=[[], [0], [0], [0], [0]])
    ends = Scene(run, change_peer=made).play().ends()
    assert (set(ends.values()) == {REPORTED}) is retry
