"""What a learner answers after its round. ``tests/end_to_end/test_orderly_restarts.py`` has real peers."""

import math

import pytest

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.learner.round_over import LINGER_SECONDS, RoundOver
from p2p_labeldp.protocol.messages import GetManifest, GetRound, Receipt, Refusal, Report
from p2p_labeldp.runtime.effects import Send

KEYS = Keys(bytes(32))
REPORTER = b"r" * 32
MISSING = b"m" * 32  # a member that has not reported
STRANGER = b"s" * 32
JOIN_DEADLINE = 500.0
END = 1000.0
REPORT = Report(bytes(32), bytes(32), b"sealed")
RECEIPT = Receipt(report.sign_receipt(REPORT, REPORTER, keys=KEYS))


def learner_after_its_round(**options):
    learner = RoundOver(
        b"manifest",
        keys=KEYS,
        until=END,
        join_deadline=JOIN_DEADLINE,
        members=[REPORTER, MISSING],
        missing=[MISSING],
        receipts={REPORTER: RECEIPT.receipt},
        **options,
    )
    learner.start(0.0)
    return learner


def sent_messages(learner):
    return [effect.message for effect in learner.effects() if isinstance(effect, Send)]


def test_only_the_accepted_report_gets_its_receipt_again():
    learner = learner_after_its_round()
    assert learner.receive(REPORT, REPORTER, 1.0) == RECEIPT
    assert learner.receive(Report(bytes(32), bytes(32), b"other"), REPORTER, 1.0) == Refusal("too_late")
    assert learner.receive(REPORT, MISSING, 1.0) == Refusal("too_late")
    assert learner.receive(GetRound(bytes(32)), STRANGER, 1.0) == Refusal("another_run")


@pytest.mark.parametrize(
    ("sender", "is_sum", "notices"),
    [(MISSING, False, [Refusal("too_late")]), (REPORTER, False, []), (REPORTER, True, [RECEIPT]), (STRANGER, True, [])],
)
def test_a_returning_member_gets_one_notice_and_a_stranger_is_late(sender, is_sum, notices):
    learner = learner_after_its_round(is_sum=is_sum)
    replies = [learner.receive(GetManifest("127.0.0.1", 1), sender, 1.0) for _ in range(3)]
    assert replies[0].elapsed == (JOIN_DEADLINE if sender == STRANGER else 1.0)
    assert sent_messages(learner) == notices


def test_it_ends_soon_after_the_last_missing_member_has_asked():
    learner = learner_after_its_round()
    learner.receive(REPORT, STRANGER, 1.0)
    assert learner.wake_at() == END
    learner.receive(REPORT, MISSING, 2.0)
    assert learner.wake_at() == 2.0 + LINGER_SECONDS
    learner.wake(math.inf)
    assert learner.over
