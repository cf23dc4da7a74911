"""Each value of ``guarantee.json`` has one spelling, so that all readers of a signed file see the same statement."""

import json
import math

import pytest
from msgspec.structs import replace
from support.results.signed_runs import with_first_cluster
from support.results.verdicts import STRANGER

from p2p_labeldp.config import Policy
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.results.adversaries import SITE
from p2p_labeldp.results.statement import (
    content,
    verify,
)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("honest", "forged", "reason"),
    [
        ('"reports": 13', '"reports": 12, "reports": 13', "has a key twice"),
        ('"reports": 13', '"reports": "13"', "not part of the format of a guarantee statement"),
        ('"seed": null', '"seed": null, "eps": 0', "not part of the format of a guarantee statement"),
        ('"seed": null', '"seed": NaN', "has NaN, which is not allowed"),
    ],
)
def test_a_statement_that_readers_could_understand_differently_is_refused(
    local_round, tmp_path, honest, forged, reason
):
    text = local_round.file.read_text()
    assert honest in text
    file = tmp_path / content.NAME
    file.write_text(text.replace(honest, forged, 1))
    with pytest.raises(ConfigurationError, match=reason):
        verify(file)


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"epsilon": 0.1}, "the keys statement, public and signature are needed"),
        ({"public": None}, "a signature without a key"),
        ({"signature": None}, "a key without a signature"),
        ({"public": "ab" * 31}, "wrong length"),
        ({"signature": "ab" * 65}, "wrong length"),
        ({"public": "AB" * 32}, "must be lower case"),
    ],
)
def test_only_a_key_and_a_signature_may_stand_beside_the_statement(local_round, change, reason):
    document = json.loads(local_round.file.read_text()) | change
    with pytest.raises(ConfigurationError, match=reason):
        content.from_file(json.dumps(document).encode())


def test_a_list_of_the_right_keys_is_not_a_statement():
    with pytest.raises(ConfigurationError, match="the keys statement, public and signature are needed"):
        content.from_file(b'["statement", "public", "signature"]')


def test_a_seed_or_one_infinite_epsilon_ends_the_claim_of_privacy(local_round):
    statement = local_round.statement
    assert statement.claims_privacy
    assert not replace(statement, seed=0).claims_privacy
    assert not with_first_cluster(statement, epsilon=math.inf).claims_privacy


def test_a_round_is_closed_only_if_another_key_than_the_learners_enrols_its_peers(deployed_round):
    statement = deployed_round.statement
    assert statement.open_to_all is True
    assert replace(statement, policy=Policy(enrolment_key=statement.learner)).open_to_all is True
    assert replace(statement, policy=Policy(enrolment_key=STRANGER.peer_id.hex())).open_to_all is False


def test_simulations_and_studies_are_neither_open_nor_closed(local_round, deployed_round):
    assert local_round.statement.open_to_all is None
    view_of_a_site = replace(deployed_round.statement.views[0], view=SITE)
    assert replace(deployed_round.statement, views=[view_of_a_site]).open_to_all is None
