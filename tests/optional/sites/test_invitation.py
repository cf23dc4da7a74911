"""A signature does not make an invitation valid: a site checks each of its values again."""

import msgspec
import pytest
from support.rounds.five_sites import KEYS, added_table, write_description

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.sites import invitation, office


@pytest.fixture
def added():
    """What an honest office adds to the usual description."""
    return added_table(office.invite(write_description(), KEYS["office"]))


def sign_and_open(added, *, least_flip_probability=None, **changes):
    description = write_description(**changes).read_text()
    text = invitation.sign(description, added, KEYS["office"], least_flip_probability=least_flip_probability)
    return invitation.opened(text)


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"relays": ()}, "one id for each relay"),
        ({"learner": KEYS["relay"].peer_id.hex()}, "separate party"),
        ({"learner": KEYS["office"].peer_id.hex()}, "separate party"),
        ({"flip_probability": 0.51}, "0.51 given"),
        ({"protocol": 4}, "protocol 4 given"),
    ],
)
def test_an_impossible_added_value_is_refused(added, changes, reason):
    with pytest.raises(ConfigurationError, match=reason):
        sign_and_open(msgspec.structs.replace(added, **changes))


def test_a_negative_lower_limit_of_the_flip_probability_is_refused(added):
    with pytest.raises(ConfigurationError, match="least flip probability"):
        sign_and_open(added, least_flip_probability=-0.1)


def test_only_the_last_signed_line_can_lower_the_flip_probability(added):
    title_and_comment = '"Heart"\n# least flip probability, if all sites accept it: 0.0'
    assert sign_and_open(added, title=title_and_comment).least_flip_probability is None


def test_office_and_site_both_refuse_phases_so_short_that_timing_could_show_a_selection(added):
    assert sign_and_open(added, phase_seconds=1.6).study.phase_seconds == 1.6
    with pytest.raises(ConfigurationError, match="phase_seconds"):
        sign_and_open(added, phase_seconds=1.59)
    with pytest.raises(ConfigurationError, match="phase_seconds"):
        office.invite(write_description(phase_seconds=1.59), KEYS["office"])
