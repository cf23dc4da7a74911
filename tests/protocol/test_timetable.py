"""A timetable needs the learner's signature for this round, and can only bring deadlines forward."""

import msgspec
import pytest
from support.rounds.hand_driven_round import DEADLINES, LEARNER, OPENED, keys

from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage
from p2p_labeldp.protocol import timetable


def timetable_with(*, signer=LEARNER, round_id=OPENED.round_id, **changed_ends):
    ends = msgspec.structs.asdict(DEADLINES) | changed_ends
    payload = msgspec.msgpack.encode({"round_id": round_id, "ends": ends})
    return signer.sign(timetable.KIND, payload)


def open_timetable(envelope):
    return timetable.open_timetable(envelope, keys=keys(1), opened=OPENED)


def test_a_timetable_may_keep_the_deadlines_of_the_manifest():
    assert open_timetable(timetable_with()) == DEADLINES


def test_a_member_cannot_sign_a_timetable():
    with pytest.raises(AuthenticationFailed):
        open_timetable(timetable_with(signer=keys(2)))


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"round_id": bytes(32)}, "another round"),
        ({"exchange": DEADLINES.join}, "increasing"),
        ({"exchange": DEADLINES.exchange + 0.001}, "later than the manifest"),
        ({"closing": DEADLINES.closing + 0.001}, "later than the manifest"),
        ({"report": DEADLINES.report + 0.001}, "later than the manifest"),
    ],
)
def test_a_timetable_with_one_wrong_field_is_refused(changes, reason):
    with pytest.raises(MalformedMessage, match=reason):
        open_timetable(timetable_with(**changes))
