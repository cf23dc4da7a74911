"""A round with an allowlist admits only enrolled peers. The control is the same round without the check."""

import dataclasses
from functools import partial

import pytest
from support.inputs.damaged_bytes import altered
from support.rounds.faulty_peers import Scene
from support.rounds.hand_driven_round import LEARNER, OPENED, keys, manifest, open_round, started_peer
from support.rounds.round_setup import REPORTED
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage
from p2p_labeldp.events import Committed, Outcome, Reason, Rejected
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.admission import Admission, NotAdmitted, check, enrol, signer_of
from p2p_labeldp.protocol.learner.discovery import peer_discovery
from p2p_labeldp.protocol.peer.checks.policy import Policy

ENROLMENT_KEYS = keys(700)
OTHER_KEYS = keys(701)
PEER_ID = keys(1).peer_id
ENROLMENT = enrol(PEER_ID, ENROLMENT_KEYS)
PAYLOAD = ENROLMENT[97:]  # it follows the version, the public key and the signature


# -- an enrolment -----------------------------------------------------------------------------------------------------


def test_an_enrolment_names_its_peer_and_its_signer():
    check(ENROLMENT, peer_id=PEER_ID, enrolment_key=ENROLMENT_KEYS.peer_id, keys=LEARNER)
    assert signer_of(ENROLMENT, LEARNER) == (ENROLMENT_KEYS.peer_id, PEER_ID)
    assert len(ENROLMENT) <= admission.MAX_ENROLMENT_BYTES


@pytest.mark.parametrize(
    ("number", "signer", "detail"),
    [(2, ENROLMENT_KEYS, "another peer"), (1, OTHER_KEYS, "not signed with the round's")],
)
def test_an_enrolment_is_valid_for_no_other_peer_or_signer(number, signer, detail):
    with pytest.raises(NotAdmitted) as caught:
        check(ENROLMENT, peer_id=keys(number).peer_id, enrolment_key=signer.peer_id, keys=LEARNER)
    assert detail in caught.value.detail


@pytest.mark.parametrize(
    ("enrolment", "error"),
    [
        pytest.param(b"", NotAdmitted, id="empty"),
        pytest.param(altered(ENROLMENT), AuthenticationFailed, id="changed after signing"),
        pytest.param(ENROLMENT[:50], MalformedMessage, id="truncated"),
        pytest.param(ENROLMENT + bytes(200), MalformedMessage, id="too long"),
        pytest.param(ENROLMENT_KEYS.sign("peer", PAYLOAD), AuthenticationFailed, id="signed for another purpose"),
        pytest.param(ENROLMENT_KEYS.sign(admission.KIND, b"\xc1"), MalformedMessage, id="undecodable"),
        pytest.param(ENROLMENT_KEYS.sign(admission.KIND, PAYLOAD + b"\0"), MalformedMessage, id="trailing bytes"),
    ],
)
def test_invalid_enrolments_are_refused(enrolment, error):
    with pytest.raises(error):
        check(enrolment, peer_id=PEER_ID, enrolment_key=ENROLMENT_KEYS.peer_id, keys=LEARNER)


@pytest.mark.parametrize("only_one", [{"enrolment_key": bytes(32)}, {"admission": Admission.ALLOWLIST}])
def test_a_manifest_has_an_enrolment_key_exactly_if_it_has_an_allowlist(only_one):
    manifest(admission=Admission.ALLOWLIST, enrolment_key=bytes(32))
    with pytest.raises(ConfigurationError, match="admission"):
        manifest(**only_one)


# -- at one peer ------------------------------------------------------------------------------------------------------

WITH_ALLOWLIST = open_round(admission=Admission.ALLOWLIST, enrolment_key=ENROLMENT_KEYS.peer_id)
WITH_OTHER_ALLOWLIST = open_round(admission=Admission.ALLOWLIST, enrolment_key=OTHER_KEYS.peer_id)
EXPECTS_ALLOWLIST = Policy(enrolment_key=ENROLMENT_KEYS.peer_id)


def assert_refusal(reason, rejection_start, **peer_options):
    """Checks that a peer refuses its round without sending anything, and in the same way with either label."""
    driver = started_peer(label=0, **peer_options)
    assert driver.end == (Outcome.REFUSED, reason)
    (rejection,) = driver.rejections
    assert rejection.startswith(rejection_start)
    assert not driver.sent(object)
    assert driver.effects == started_peer(label=1, **peer_options).effects


def test_a_peer_joins_a_round_with_the_admission_that_it_expects():
    assert not started_peer().machine.over
    assert not started_peer(opened=WITH_ALLOWLIST, policy=EXPECTS_ALLOWLIST, enrolment=ENROLMENT).machine.over


@pytest.mark.parametrize(
    ("opened", "policy", "rejection"),
    [
        (OPENED, EXPECTS_ALLOWLIST, "policy: open admission instead of admission by enrolment key "),
        (WITH_ALLOWLIST, Policy(), "policy: admission by enrolment key "),
        (WITH_OTHER_ALLOWLIST, EXPECTS_ALLOWLIST, "policy: admission by enrolment key "),
    ],
)
def test_a_peer_refuses_a_round_with_another_kind_of_admission(opened, policy, rejection):
    assert_refusal(Reason.POLICY, rejection, opened=opened, policy=policy)


@pytest.mark.parametrize(
    ("enrolment", "rejection"),
    [
        (b"", "not admitted: no enrolment"),
        (enrol(keys(2).peer_id, ENROLMENT_KEYS), "not admitted: the enrolment is for another peer"),
        (enrol(PEER_ID, OTHER_KEYS), "not admitted: the enrolment is not signed with the round's enrolment key"),
        (b"x", "not admitted: envelope of 1 bytes"),
    ],
    ids=["none", "of another peer", "by another key", "malformed"],
)
def test_a_peer_without_a_valid_enrolment_stays_out(enrolment, rejection):
    assert_refusal(Reason.NOT_ADMITTED, rejection, opened=WITH_ALLOWLIST, policy=EXPECTS_ALLOWLIST, enrolment=enrolment)


# -- on the virtual engine --------------------------------------------------------------------------------------------

SIMULATED_KEYS = transparent_keys(b"enrolment")
INTRUDER = 4
HONEST_PEERS = [peer for peer in range(12) if peer != INTRUDER]
FORGERIES = ["none", "of a member", "by another key", "by itself", "signed for another purpose"]


@pytest.fixture(params=ADVERSARIES)
def round_of(round_of, request):
    """Runs each simulated round against both adversaries."""
    return partial(round_of, adversary=request.param)


def enrolments_of_the_intruder(scene):
    intruder_id = scene.ids[INTRUDER]
    valid = enrol(intruder_id, SIMULATED_KEYS)
    header = SIMULATED_KEYS.sign(admission.KIND, b"")
    return {
        "valid": valid,
        "none": b"",
        "of a member": enrol(scene.ids[0], SIMULATED_KEYS),
        "by another key": enrol(intruder_id, transparent_keys(b"other enrolment")),
        "by itself": enrol(intruder_id, transparent_keys(b"itself")),
        "signed for another purpose": SIMULATED_KEYS.sign("peer", valid[len(header) :]),
    }


def run_with_intruder(round_of, enrolment_name):
    """Runs a round with an allowlist, in which one peer takes part with this enrolment, whether it is valid or not."""

    def give_enrolment(ordinal, setup):
        if ordinal == INTRUDER:
            enrolment = enrolments_of_the_intruder(scene)[enrolment_name]
        else:
            enrolment = enrol(setup.keys.peer_id, SIMULATED_KEYS)
        return dataclasses.replace(setup, enrolment=enrolment, policy=Policy(enrolment_key=SIMULATED_KEYS.peer_id))

    def skip_the_intruders_own_check(ordinal, machine):
        if ordinal == INTRUDER:
            machine._not_admitted = None

    local_round = round_of(seed=5, sizes=(12,), enrolment_key=SIMULATED_KEYS.peer_id, minimum_size=6)
    scene = Scene(local_round, change_setup=give_enrolment, change_peer=skip_the_intruders_own_check)
    return scene.play()


@pytest.mark.slow
@pytest.mark.parametrize("forgery", FORGERIES)
def test_a_peer_without_enrolment_is_in_no_roster_and_the_others_report(round_of, forgery):
    scene = run_with_intruder(round_of, forgery)
    assert scene.ids[INTRUDER] not in scene.collector.rosters[0].members
    endings = scene.ends()
    assert endings[INTRUDER].outcome is not Outcome.REPORTED
    assert {endings[peer] for peer in HONEST_PEERS} == {REPORTED}
    refused_by = {event.peer for event in scene.facts(Rejected)}
    assert "learner" in refused_by
    assert len(refused_by.intersection(HONEST_PEERS)) >= 2


@pytest.mark.slow
@pytest.mark.parametrize("forgery", FORGERIES)
def test_without_the_check_of_enrolments_it_is_in_the_roster(round_of, monkeypatch, forgery):
    monkeypatch.setattr(admission, "check", lambda *_, **__: None)
    scene = run_with_intruder(round_of, forgery)
    assert scene.ends() == dict.fromkeys(range(12), REPORTED)


def test_peers_refuse_a_roster_with_a_member_that_is_not_enrolled(round_of, monkeypatch):
    """Only the learner's check is off. Each peer checks the enrolments itself."""
    open_record = peer_discovery.open_record

    def open_without_allowlist(envelope, **options):
        return open_record(envelope, **(options | {"enrolment_key": None}))

    monkeypatch.setattr(peer_discovery, "open_record", open_without_allowlist)
    scene = run_with_intruder(round_of, "none")
    assert scene.ids[INTRUDER] in scene.collector.rosters[0].members
    endings = scene.ends()
    assert {endings[peer] for peer in HONEST_PEERS} == {(Outcome.REFUSED, Reason.ROSTER_MISMATCH)}
    assert {event.peer for event in scene.facts(Committed)} <= {INTRUDER}


@pytest.mark.medium
def test_a_round_with_valid_enrolments_ends_like_an_open_one(round_of):
    open_to_all = Scene(round_of(seed=5, sizes=(12,))).play()
    assert run_with_intruder(round_of, "valid").ends() == open_to_all.ends()
