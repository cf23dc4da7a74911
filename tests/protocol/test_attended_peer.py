"""A peer for which a person waits keeps asking the learner every few seconds."""

from functools import partial
from itertools import pairwise

import pytest
from support.rounds.mail_round import HOUR, MailRound

from p2p_labeldp.protocol.messages import GetPool, GetRoster
from p2p_labeldp.runtime import waiting


def polls_often(played, kind):
    """Returns whether peer 0 has sent its requests of this kind without a backoff."""
    times = [request.at for request in played.transmissions(kind) if request.sender == 0]
    longest_interval = max(later - earlier for earlier, later in pairwise(times))
    return longest_interval < waiting.PAUSE_SECONDS + 0.5


@pytest.mark.parametrize("is_attended", [True, False])
def test_only_an_attended_peer_does_not_back_off_while_it_waits_for_the_roster_and_for_a_member(is_attended):
    played = MailRound(3, mail=HOUR, patience=10 * HOUR)
    played.setup = partial(played.setup, is_attended=is_attended)
    played.play(300, peers=[0, 1])
    assert polls_often(played, GetRoster) == is_attended
    played.visit(2)
    played.wait(300)
    assert polls_often(played, GetPool) == is_attended
