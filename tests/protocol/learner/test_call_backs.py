"""The learner calls peers that ask for it, within limits."""

from support.rounds.hand_driven_round import DEADLINES, Driver, collector, keys

from p2p_labeldp.protocol.learner.call_backs import AT_ONCE
from p2p_labeldp.protocol.learner.first_contacts import IDS_A_PLACE, TRIES
from p2p_labeldp.protocol.messages import CallBack, Digest, Done, GetManifest, Push, Refusal


def started():
    driver = Driver(collector())
    driver.start()
    return driver


def test_few_calls_are_open_at_once_and_each_end_starts_the_next():
    driver = started()
    for i in range(1, AT_ONCE + 4):
        assert driver.receive(CallBack(f"peer-{i}", 7000), keys(i).peer_id, 0.1) == Done()
    assert len(driver.sent(Push)) == AT_ONCE
    for send in driver.sent(Push)[:5]:
        driver.fail(send, "unreachable", 0.2)
    assert len({send.to for send in driver.sent(Push)}) == len(driver.sent(Push)) == AT_ONCE + 3


def test_other_peers_cannot_make_the_learner_flood_one_address():
    driver = started()
    for i in range(1, 12):
        driver.receive(CallBack("victim", 80), keys(i).peer_id, 0.1)
    assert len(driver.sent(Push)) == IDS_A_PLACE
    driver.run(1.5)
    driver.receive(CallBack("victim", 80), keys(20).peer_id, 1.5)
    assert len(driver.sent(Push)) == IDS_A_PLACE + 1


def test_a_peer_whose_name_works_late_is_asked_for_its_record_again():
    machine = collector()
    driver = Driver(machine)
    driver.start()
    driver.receive(GetManifest("slow-name", 7000), keys(1).peer_id, 0.0)
    for _ in range(TRIES):
        machine._signer.discovery.on_pull(0.0)
        driver.settle()
        driver.fail(driver.sent(Digest)[-1], "unreachable", 0.0)
    driver.run(1.5)
    assert len(driver.sent(Digest)) == TRIES
    driver.receive(CallBack("slow-name", 7000), keys(1).peer_id, 1.5)
    driver.answer(driver.sent(Push)[0], Refusal("not_ready", retry=True), 1.5)
    driver.run(2.5)
    assert len(driver.sent(Digest)) == TRIES + 1


def test_after_joining_no_call_is_promised():
    driver = started()
    driver.run(DEADLINES.exchange)
    assert isinstance(driver.receive(CallBack("peer-1", 7000), keys(1).peer_id, DEADLINES.exchange), Refusal)
    assert not driver.sent(Push)
