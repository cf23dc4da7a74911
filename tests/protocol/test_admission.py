"""A round with an allowlist admits only enrolled peers. The control is the same round without the check."""

import collections
import dataclasses
from functools import partial

import pytest
from support.inputs.damaged_bytes import altered
from support.rounds.faulty_peers import Scene
from support.rounds.hand_driven_round import LEARNER, Driver, keys, manifest, open_round, peer
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage
from p2p_labeldp.events import Committed, Outcome, Reason, Rejected
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.admission import Admission, NotAdmitted, check, enrol, signer_of
from p2p_labeldp.protocol.peer.policy import Policy

KEY, OTHER_KEY = transparent_keys(b"enrolment"), transparent_keys(b"other enrolment")
REAL, REAL_OTHER = keys(700), keys(701)
REPORTED = (Outcome.REPORTED, None)
NOT_ADMITTED, POLICY = (Outcome.REFUSED, Reason.NOT_ADMITTED), (Outcome.REFUSED, Reason.POLICY)


# -- an enrolment ---------------------------------------------------------------------------------------------------


def test_an_enrolment_is_for_one_peer_by_one_key():
    made = enrol(keys(1).peer_id, REAL)
    check(made, peer_id=keys(1).peer_id, enrolment_key=REAL.peer_id, keys=LEARNER)
    assert signer_of(made, LEARNER) == (REAL.peer_id, keys(1).peer_id)
    assert len(made) <= admission.MAX_ENROLMENT_BYTES
    for peer_id, key, why in (
        (keys(2).peer_id, REAL.peer_id, "another peer"),
        (keys(1).peer_id, REAL_OTHER.peer_id, "not signed with the round's"),
    ):
        with pytest.raises(NotAdmitted) as caught:
            check(made, peer_id=peer_id, enrolment_key=key, keys=LEARNER)
        assert why in caught.value.detail


@pytest.mark.parametrize(
    ("spoil", "error"),
    [
        (lambda e: b"", NotAdmitted),
        (lambda e: altered(e), AuthenticationFailed),
        (lambda e: e[:50], MalformedMessage),
        (lambda e: e + bytes(200), MalformedMessage),
        (lambda e: REAL.sign("peer", e[97:]), AuthenticationFailed),
        (lambda e: REAL.sign(admission.KIND, b"\xc1"), MalformedMessage),
        (lambda e: REAL.sign(admission.KIND, e[97:] + b"\0"), MalformedMessage),
    ],
)
def test_invalid_enrolments_are_refused(spoil, error):
    spoilt = spoil(enrol(keys(1).peer_id, REAL))
    with pytest.raises(error):
        check(spoilt, peer_id=keys(1).peer_id, enrolment_key=REAL.peer_id, keys=LEARNER)


@pytest.mark.parametrize("wrong", [{"enrolment_key": bytes(32)}, {"admission": Admission.ALLOWLIST}])
def test_a_manifest_has_an_enrolment_key_exactly_if_it_has_an_allowlist(wrong):
    manifest(admission=Admission.ALLOWLIST, enrolment_key=bytes(32))
    with pytest.raises(ConfigurationError, match="admission"):
        manifest(**wrong)


# -- at one peer ----------------------------------------------------------------------------------------------------


def starting(*, round_key=None, pinned=None, enrolment=b"", label=0):
    listed = {} if round_key is None else {"admission": Admission.ALLOWLIST, "enrolment_key": round_key.peer_id}
    policy = Policy(enrolment_key=None if pinned is None else pinned.peer_id)
    driver = Driver(peer(opened=open_round(**listed), policy=policy, enrolment=enrolment, label=label))
    driver.start()
    return driver


@pytest.mark.parametrize(
    ("given", "expected", "about"),
    [
        ({"pinned": REAL}, POLICY, "policy: open admission instead of admission by enrolment key "),
        ({"round_key": REAL}, POLICY, "policy: admission by enrolment key "),
        ({"round_key": REAL_OTHER, "pinned": REAL}, POLICY, "policy: admission by enrolment key "),
        ({"round_key": REAL, "pinned": REAL}, NOT_ADMITTED, "not admitted: no enrolment"),
        (
            {"round_key": REAL, "pinned": REAL, "enrolment": enrol(keys(2).peer_id, REAL)},
            NOT_ADMITTED,
            "not admitted: the enrolment is for another peer",
        ),
        (
            {"round_key": REAL, "pinned": REAL, "enrolment": enrol(keys(1).peer_id, REAL_OTHER)},
            NOT_ADMITTED,
            "not admitted: the enrolment is not signed with the round's enrolment key",
        ),
        ({"round_key": REAL, "pinned": REAL, "enrolment": b"x"}, NOT_ADMITTED, "not admitted: envelope of 1 bytes"),
    ],
)
def test_a_peer_refuses_a_round_with_another_kind_of_admission(given, expected, about):
    zero, one = (starting(**given, label=label) for label in (0, 1))
    assert zero.end == expected
    assert zero.effects == one.effects
    assert [event.about[: len(about)] for event in zero.facts(Rejected)] == [about]
    assert not zero.sent(object)
    for control in ({}, {"round_key": REAL, "pinned": REAL, "enrolment": enrol(keys(1).peer_id, REAL)}):
        assert not starting(**control).machine.over


# -- on the virtual engine ------------------------------------------------------------------------------------------

INTRUDER = 4  # of twelve

UNENROLLED = {
    "nothing": lambda me, member: b"",
    "the enrolment of a mate": lambda me, member: enrol(member, KEY),
    "an enrolment by another key": lambda me, member: enrol(me, OTHER_KEY),
    "an enrolment by itself": lambda me, member: enrol(me, transparent_keys(b"itself")),
    "a signature for another purpose": lambda me, member: KEY.sign(
        "peer", enrol(me, KEY)[len(KEY.sign(admission.KIND, b"")) :]
    ),
}


@pytest.fixture(params=ADVERSARIES)
def round_of(round_of, request):
    """Runs each simulated round against both adversaries."""
    return partial(round_of, adversary=request.param)


def intruded(round_of, brings):
    """A round with an allowlist in which one peer without enrolment behaves as if it were enrolled."""
    run = round_of(seed=5, sizes=(12,), enrolment_key=KEY.peer_id, minimum_size=6)

    def own(ordinal, party):
        me = party.keys.peer_id
        vouched = brings(me, scene.ids[0]) if ordinal == INTRUDER else enrol(me, KEY)
        return dataclasses.replace(party, enrolment=vouched, policy=Policy(enrolment_key=KEY.peer_id))

    def made(ordinal, machine):
        if ordinal == INTRUDER:
            machine._not_admitted = None

    scene = Scene(run, change_setup=own, change_peer=made)
    return scene.play()


@pytest.mark.slow
@pytest.mark.parametrize("brings", UNENROLLED)
def test_a_peer_without_enrolment_is_in_no_roster_and_the_others_report(round_of, brings):
    scene = intruded(round_of, UNENROLLED[brings])
    assert scene.ids[INTRUDER] not in scene.collector.rosters[0].members
    ends = scene.ends()
    assert ends.pop(INTRUDER)[0] is not Outcome.REPORTED
    assert ends == {i: REPORTED for i in range(12) if i != INTRUDER}
    refused_by = {event.peer for event in scene.facts(Rejected) if event.peer != INTRUDER}
    assert "learner" in refused_by  # by the learner, and by peers themselves
    assert len(refused_by) > 2


@pytest.mark.slow
@pytest.mark.parametrize("brings", UNENROLLED)
def test_without_the_check_of_enrolments_it_is_in_the_roster(round_of, monkeypatch, brings):
    monkeypatch.setattr(admission, "check", lambda *_, **__: None)
    scene = intruded(round_of, UNENROLLED[brings])
    assert scene.ends() == dict.fromkeys(range(12), REPORTED)


def test_peers_refuse_a_roster_with_a_member_that_is_not_enrolled(round_of, monkeypatch):
    """Only the learner's check is off. Each peer checks the enrolments itself."""
    from p2p_labeldp.protocol.learner import peer_discovery as gathering

    unchecked = gathering.open_record
    monkeypatch.setattr(gathering, "open_record", lambda *a, **k: unchecked(*a, **{**k, "enrolment_key": None}))
    scene = intruded(round_of, UNENROLLED["nothing"])
    assert scene.ids[INTRUDER] in scene.collector.rosters[0].members
    ends = scene.ends()
    assert {ends[i] for i in range(12) if i != INTRUDER} == {(Outcome.REFUSED, Reason.ROSTER_MISMATCH)}
    assert {event.peer for event in scene.facts(Committed)} <= {INTRUDER}


def test_a_round_with_enrolments_differs_from_an_open_one_only_in_its_records(round_of):
    run = round_of(seed=5, sizes=(12,))
    usual = Scene(run).play()
    listed = intruded(round_of, lambda me, _: enrol(me, KEY))
    assert collections.Counter(listed.ends().values()) == collections.Counter(usual.ends().values())
