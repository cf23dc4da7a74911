"""A member of the hand-driven round that has what it needs to report."""

import msgspec

from p2p_labeldp.legacy.ready_records import KIND, ReadyRecord
from p2p_labeldp.protocol.messages import Answer, Ask, Push, Report, Topic
from p2p_labeldp.protocol.peer.peer import PeerState
from p2p_labeldp.protocol.report import answer_info
from support.rounds.hand_driven_round import (
    DEADLINES,
    LEARNER_ADDRESS,
    MEMBERS,
    OPENED,
    ROUND,
    committed_peer,
    keys,
    open_roster,
)

ROSTER = open_roster()


def box(reporter=1, plaintext=b"\1", digest=ROSTER.digest, to=ROUND):
    """The sealed label of a member for ``reporter``."""
    info = answer_info(OPENED.round_id, digest, keys(reporter).peer_id)
    return keys(2).seal(to.sealing_public, plaintext, info=info)


def reporting(number=1):
    """A peer that has just sent its report."""
    driver = committed_peer(number)
    driver.run(DEADLINES.join + 6.0)
    for send in driver.sent(Ask)[:1]:  # none if the peer selected itself
        driver.answer(send, Answer(box(number)), DEADLINES.join + 6.0)
    driver.run(DEADLINES.exchange)
    ready = [
        keys(i).sign(KIND, msgspec.msgpack.encode(ReadyRecord(OPENED.round_id, ROSTER.digest, True)))
        for i in MEMBERS
        if i != number
    ]
    driver.receive(Push(OPENED.round_id, Topic.CLOSING, tuple(ready)), keys(2).peer_id, DEADLINES.exchange + 1.0)
    driver.run(DEADLINES.closing)
    assert driver.machine.state is PeerState.REPORTING
    assert not driver.sent(Report)
    driver.run(DEADLINES.report)
    send = driver.sent(Report)[-1]
    assert send.to == LEARNER_ADDRESS
    return driver, send
