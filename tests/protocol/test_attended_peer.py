"""A peer for which a person waits keeps asking the learner every few seconds."""

from functools import partial
from itertools import pairwise

import pytest
from support.rounds.mail_round import MailRound

from p2p_labeldp.protocol.messages import GetPool, GetRoster
from p2p_labeldp.runtime import waiting


def longest_pause(played, kind):
    times = [at for at, sender, _, message in played.messages if sender == 0 and isinstance(message, kind)]
    return max(later - earlier for earlier, later in pairwise(times))


@pytest.mark.parametrize("is_attended", [True, False])
def test_only_its_pauses_stay_short_while_it_waits_for_the_roster_and_for_a_member(is_attended):
    played = MailRound(3, mail=3600, patience=10 * 3600)
    played.setup = partial(played.setup, is_attended=is_attended)
    played.play(300, peers=[0, 1])
    assert (longest_pause(played, GetRoster) < waiting.PAUSE_SECONDS + 0.5) == is_attended
    played.visit(2).wait(300)
    assert (longest_pause(played, GetPool) < waiting.PAUSE_SECONDS + 0.5) == is_attended
