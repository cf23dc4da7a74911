"""The learner calls peers that ask for it, within limits."""

from support.rounds.hand_driven_round import DEADLINES, keys, started_learner

from p2p_labeldp.protocol.learner.discovery.call_backs import AT_ONCE
from p2p_labeldp.protocol.learner.discovery.first_contacts import IDS_A_PLACE, TRIES
from p2p_labeldp.protocol.messages import CallBack, Digest, Done, GetManifest, Push, Refusal


def test_few_calls_are_open_at_once_and_each_end_starts_the_next():
    learner = started_learner()
    for number in range(1, AT_ONCE + 4):
        assert learner.receive(CallBack(f"peer-{number}", 7000), keys(number).peer_id, 0.1) == Done()
    assert len(learner.sent(Push)) == AT_ONCE
    for send in learner.sent(Push)[:5]:
        learner.fail(send, "unreachable", 0.2)
    recipients = [send.to for send in learner.sent(Push)]
    assert len(recipients) == AT_ONCE + 3
    assert len(set(recipients)) == len(recipients)


def test_other_peers_cannot_make_the_learner_flood_one_address():
    learner = started_learner()
    for number in range(1, 12):
        learner.receive(CallBack("victim", 80), keys(number).peer_id, 0.1)
    assert len(learner.sent(Push)) == IDS_A_PLACE
    learner.run(1.5)
    learner.receive(CallBack("victim", 80), keys(20).peer_id, 1.5)
    assert len(learner.sent(Push)) == IDS_A_PLACE + 1


def test_a_peer_whose_name_works_late_is_asked_for_its_record_again():
    learner = started_learner()
    learner.receive(GetManifest("slow-name", 7000), keys(1).peer_id, 0.0)
    for _ in range(TRIES):
        learner.machine._joining.discovery.on_pull(0.0)
        learner.settle()
        learner.fail(learner.sent(Digest)[-1], "unreachable", 0.0)
    learner.run(1.5)
    assert len(learner.sent(Digest)) == TRIES
    learner.receive(CallBack("slow-name", 7000), keys(1).peer_id, 1.5)
    learner.answer(learner.sent(Push)[0], Refusal("not_ready", retry=True), 1.5)
    learner.run(2.5)
    assert len(learner.sent(Digest)) == TRIES + 1


def test_after_joining_no_call_is_promised():
    learner = started_learner()
    learner.run(DEADLINES.exchange)
    reply = learner.receive(CallBack("peer-1", 7000), keys(1).peer_id, DEADLINES.exchange)
    assert isinstance(reply, Refusal)
    assert not learner.sent(Push)
