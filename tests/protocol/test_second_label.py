"""A key reports once in a round, so a second label id must not get the first one's outcome."""

import pytest
from support.rounds.mail_round import MailRound

from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ConfigurationError


def test_another_label_id_in_a_round_with_a_report_is_an_error():
    played = MailRound(3).play(60)
    assert len(played.reports) == 3
    second_label = played.setup(0, example=Example(features=(0.0,), label=0, label_id="second"))
    with pytest.raises(ConfigurationError, match="'second' given, but this key has reported 'label' in the same round"):
        second_label.peer(played.opened)

    # Neither the first label in this round nor the second label in another round is an error.
    played.setup(0).peer(played.opened)
    second_label.peer(MailRound(3, join=700.0).opened)
