"""Only the learner can open a report, and it finds the features and the label of an unknown member. A receipt is valid
for one report."""

import math

import msgspec
import pytest
from support.inputs.damaged_bytes import altered
from support.rounds.hand_driven_exchange import ROSTER, give_receipt, reporting_peer, sealed_label
from support.rounds.hand_driven_round import DEADLINES, LEARNER, OPENED, ROUND, keys, open_roster, roster
from support.rounds.rules import RULE_OF_0_2_0, RULES

from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, ProtocolError
from p2p_labeldp.events import Outcome, Reason, Reported
from p2p_labeldp.protocol import report as reports
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import Receipt, Refusal, Report

FEATURES = (0.5, -1.5)


def sealed(payload, reporter=1, digest=ROSTER.digest):
    info = reports.report_info(OPENED.round_id, digest, keys(reporter).peer_id)
    return Report(OPENED.round_id, digest, keys(reporter).seal(ROUND.sealing_public, payload, info=info))


def made(features=FEATURES, mates_box=None, reporter=1):
    return reports.make(
        features,
        mates_box or sealed_label(reporter),
        roster=ROSTER,
        keys=keys(reporter),
        round_key=ROUND.sealing_public,
    )


def opened(report, reporter=1):
    return reports.open_report(report, keys(reporter).peer_id, keys=ROUND, dimension=2, num_classes=2)


@pytest.mark.parametrize("label", [0, 1])
def test_a_report_contains_the_features_and_the_selected_members_label(label):
    found = opened(made(mates_box=sealed_label(plaintext=bytes([label]))))
    assert (found.features, found.label) == (FEATURES, label)


BAD = {
    "garbage for a box": made(mates_box=b"garbage"),
    "an empty box": made(mates_box=b"\0"),
    "a box sealed for another asker": made(mates_box=sealed_label(reporter=3)),
    "a box of another roster": made(mates_box=sealed_label(roster=open_roster(roster((1, 2, 3))))),
    "a box for somebody else": made(mates_box=sealed_label(to=keys(4))),
    "a label out of the label space": made(mates_box=sealed_label(plaintext=b"\2")),
    "two labels": made(mates_box=sealed_label(plaintext=b"\0\1")),
    "no label": made(mates_box=sealed_label(plaintext=b"")),
    "a feature too few": made(features=(1.0,)),
    "a feature too many": made(features=(1.0, 2.0, 3.0)),
    "no features": made(features=()),
    "a feature that is not a number": made(features=(math.nan, 1.0)),
    "an infinite feature": made(features=(1.0, -math.inf)),
    "a feature whose square overflows": made(features=(1.0, 1e200)),
    "a word for a feature": sealed(msgspec.msgpack.encode([["a", "b"], sealed_label()])),
    "more fields than a report has": sealed(msgspec.msgpack.encode([FEATURES, sealed_label(), 1])),
    "nothing at all": sealed(b""),
    "an unsealed report": Report(OPENED.round_id, ROSTER.digest, msgspec.msgpack.encode([FEATURES, sealed_label()])),
    "another peer's report": made(reporter=3),
    "another peer's report with a box of one's own": made(reporter=3, mates_box=sealed_label(reporter=1)),
    "a report sealed for another roster": msgspec.structs.replace(made(), roster=bytes(32)),
    "a report sealed for another round": msgspec.structs.replace(made(), round_id=bytes(32)),
    "a damaged report": msgspec.structs.replace(made(), sealed=altered(made().sealed)),
}


@pytest.mark.parametrize("why", BAD)
def test_an_invalid_report_is_refused(why):
    assert opened(made()).label == 1
    with pytest.raises(ProtocolError):
        opened(BAD[why])


def test_only_the_rounds_key_opens_a_report():
    report = made()
    for nosy in (LEARNER, keys(1), keys(2)):
        with pytest.raises(AuthenticationFailed):
            reports.open_report(report, keys(1).peer_id, keys=nosy, dimension=2, num_classes=2)
    assert opened(report).label == 1


def test_the_length_of_a_report_does_not_depend_on_the_label():
    assert len({len(made(mates_box=sealed_label(plaintext=bytes([label]))).sealed) for label in (0, 1)}) == 1


# -- receipts -------------------------------------------------------------------------------------------------------


def checked(receipt, report, *, reporter=1, learner=LEARNER):
    reports.check_receipt(receipt, report, keys=keys(reporter), learner=learner.peer_id)


def test_a_receipt_is_valid_only_for_its_report():
    report, other = made(), made()
    receipt = reports.sign_receipt(report, keys(1).peer_id, keys=LEARNER)
    checked(receipt, report)
    with pytest.raises(AuthenticationFailed):
        checked(receipt, other)
    with pytest.raises(AuthenticationFailed):
        checked(receipt, msgspec.structs.replace(report, roster=bytes(32)))
    with pytest.raises(AuthenticationFailed):
        checked(receipt, msgspec.structs.replace(report, round_id=bytes(32)))
    with pytest.raises(AuthenticationFailed):
        checked(receipt, report, reporter=2)


def test_a_receipt_with_another_signer_is_refused():
    report = made()
    checked(reports.sign_receipt(report, keys(1).peer_id, keys=LEARNER), report)
    for wrong in (
        reports.sign_receipt(report, keys(1).peer_id, keys=keys(7)),
        keys(7).sign("receipt", b""),
        LEARNER.sign("ready", b""),
        b"",
    ):
        with pytest.raises(ProtocolError):
            checked(wrong, report)


def test_a_signed_receipt_that_does_not_decode_is_malformed():
    with pytest.raises(MalformedMessage):
        checked(LEARNER.sign("receipt", b"\xc1"), made())


# -- in the peer ----------------------------------------------------------------------------------------------------


@pytest.fixture(params=RULES)
def driver(request):
    """A peer that has sent its report, under each rule."""
    return reporting_peer(adversary=request.param)


def test_a_report_contains_the_sealed_label_unchanged(driver):
    content = opened(driver.sent(Report)[-1].message)
    assert content.features == (0.1, 0.2)
    assert content.label == 1


def test_a_receipt_ends_the_round_as_reported_and_everything_is_erased(driver):
    part = driver.machine.my
    give_receipt(driver)
    assert driver.end == (Outcome.REPORTED, None)
    assert part.report is None
    assert part.exchange.selected is None
    if part.roster.roster.adversary is RULE_OF_0_2_0:
        assert part.exchange.box is None
        assert part.exchange.requests._given == {}
    else:
        assert part.calls.sealed_label == b""


@pytest.mark.parametrize(
    ("reply", "expected"),
    [
        (Refusal("bad_box"), (Outcome.INVALID, Reason.BAD_BOX)),
        (Refusal("second_report"), (Outcome.FAILED, Reason.NO_RECEIPT)),
        (Refusal("too_late"), (Outcome.FAILED, Reason.NO_RECEIPT)),
        (Receipt(b"no receipt"), (Outcome.FAILED, Reason.NO_RECEIPT)),
        (Receipt(reports.sign_receipt(made(), keys(1).peer_id, keys=LEARNER)), (Outcome.FAILED, Reason.NO_RECEIPT)),
    ],
)
def test_the_reply_of_the_learner_determines_the_outcome(driver, reply, expected):
    send = driver.sent(Report)[-1]
    driver.answer(send, reply, driver.now)
    assert driver.end == expected


@pytest.mark.parametrize("reply", [None, Refusal("not_yet", retry=True)])
def test_the_same_report_is_sent_again_until_there_is_a_receipt(driver, reply):
    send = driver.sent(Report)[-1]
    if reply is None:
        driver.fail(send, "timeout", driver.now)
    else:
        driver.answer(send, reply, driver.now)
    before = len(driver.sent(Report))
    driver.run(driver.now + 1.0)
    assert [one.message for one in driver.sent(Report)[before:]] == [send.message]
    assert len(driver.persisted(Reported)) == 1


def test_the_round_also_ends_without_a_receipt(driver):
    send = driver.sent(Report)[-1]
    driver.fail(send, "timeout", driver.now)
    driver.run(DEADLINES.report + GRACE_SECONDS)
    assert driver.end == (Outcome.FAILED, Reason.NO_RECEIPT)


def test_a_peer_that_is_closed_after_sending_its_report_does_not_end_as_abstained(driver):
    driver.close(driver.now)
    assert driver.end == (Outcome.FAILED, Reason.NO_RECEIPT)
