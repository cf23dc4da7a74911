"""A peer takes the long pause that the learner asks for only after a reply to its latest poll."""

import pytest
from support.rounds.hand_driven_round import DEADLINES, address

from p2p_labeldp.protocol.messages import GetPool, PoolReply
from p2p_labeldp.protocol.peer.rules.polls import Polls, PollSchedule

LONG_PAUSE = 50.0
OLDER = GetPool(bytes(32), reach=b"\1")
NEWER = GetPool(bytes(32), reach=b"\3")


class RecordingOutbox:
    """Remembers the time of the next poll, and the function that takes the reply to each poll."""

    allows_holding = False

    def __init__(self):
        self.next_poll_at = None
        self.reply_to = {}

    def send(self, _to, poll, on_reply, *_times, hold):
        self.reply_to[poll] = on_reply

    def set_alarm(self, _name, at, _action=None):
        self.next_poll_at = at

    def hasten_alarm(self, _name, at):
        self.next_poll_at = min(self.next_poll_at, at)

    def hold_alarm(self, _name, _request):
        pass


@pytest.mark.parametrize(("answered", "pauses"), [(OLDER, False), (NEWER, True)], ids=["older", "newer"])
def test_a_reply_to_an_older_poll_does_not_put_off_the_repeat_of_the_newer_one(answered, pauses):
    """A busy learner can refuse the newer poll. It would then fix the pool without the peer's latest reach."""
    out = RecordingOutbox()
    requests = iter([OLDER, NEWER])
    polls = Polls(
        out,
        address(9),
        PollSchedule(deadlines=DEADLINES),
        reply_seconds=lambda: 0.0,
        request=lambda _now: next(requests),
        on_reply=lambda *_: None,
    )
    polls.poll_now(1.0)
    polls.poll_now(1.1)
    out.reply_to[answered](PoolReply(pause=LONG_PAUSE), "", 1.2)
    assert (out.next_poll_at > LONG_PAUSE) == pauses
    assert polls.confirmed == (NEWER if pauses else None)
