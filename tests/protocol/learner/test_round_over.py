"""What a learner answers after its round. ``tests/end_to_end/test_orderly_restarts.py`` has real peers."""

import math

import pytest

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.learner.round_over import LINGER_SECONDS, RoundOver
from p2p_labeldp.protocol.messages import GetManifest, GetRound, Receipt, Refusal, Report
from p2p_labeldp.runtime.effects import Send

KEYS, REPORTED, MISSING, STRANGER = Keys(bytes(32)), b"r" * 32, b"m" * 32, b"s" * 32
SENT, RETURN = Report(bytes(32), bytes(32), b"sealed"), GetManifest("127.0.0.1", 1)
RECEIPT = Receipt(report.sign_receipt(SENT, REPORTED, keys=KEYS))


def started(**more):
    given = {"members": [REPORTED, MISSING], "missing": [MISSING], "receipts": {REPORTED: RECEIPT.receipt}}
    machine = RoundOver(b"manifest", keys=KEYS, until=1000.0, join_deadline=500.0, **given | more)
    machine.start(0.0)
    return machine


def sent(machine):
    return [effect.message for effect in machine.effects() if isinstance(effect, Send)]


def test_only_the_accepted_report_gets_its_receipt_again():
    machine = started()
    assert machine.receive(SENT, REPORTED, 1.0) == RECEIPT
    assert machine.receive(Report(bytes(32), bytes(32), b"other"), REPORTED, 1.0) == Refusal("too_late")
    assert machine.receive(SENT, MISSING, 1.0) == Refusal("too_late")
    assert machine.receive(GetRound(bytes(32)), STRANGER, 1.0) == Refusal("another_run")


@pytest.mark.parametrize(
    ("sender", "is_sum", "notices"),
    [(MISSING, False, [Refusal("too_late")]), (REPORTED, False, []), (REPORTED, True, [RECEIPT]), (STRANGER, True, [])],
)
def test_a_returning_member_gets_one_notice_and_a_stranger_is_late(sender, is_sum, notices):
    machine = started(is_sum=is_sum)
    replies = [machine.receive(RETURN, sender, 1.0) for _ in range(3)]
    assert (replies[0].elapsed, sent(machine)) == (500.0 if sender == STRANGER else 1.0, notices)


def test_it_ends_soon_after_the_last_missing_member_has_asked():
    machine = started()
    machine.receive(SENT, STRANGER, 1.0)
    assert machine.wake_at() == 1000.0
    machine.receive(SENT, MISSING, 2.0)
    assert machine.wake_at() == 2.0 + LINGER_SECONDS
    machine.wake(math.inf)
    assert machine.over
