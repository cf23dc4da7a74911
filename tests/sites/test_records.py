"""Site lists, roll calls, the start rule and openings, without a network."""

import dataclasses
import itertools
import random
from contextlib import suppress

import msgspec
import pytest
from support.rounds.five_sites import (
    KEYS,
    NAMES,
    NOON,
    admitted_sites,
    new_invitation,
    signed_application,
    signed_reach,
)

from p2p_labeldp.errors import MalformedMessage, RemoteProtocolError, RosterMismatch
from p2p_labeldp.sites import messages, opening, roll_call
from p2p_labeldp.sites.lobby import Lobby
from p2p_labeldp.sites.messages import Hello, Status
from p2p_labeldp.sites.site_list import Application, Entries, ForkedList


@pytest.fixture
def sites():
    return admitted_sites(new_invitation())


def lined_up(sites, reaches):
    return roll_call.line_up(sites, roll_call.open_reaches(reaches, sites, b"call"))


def opened(line_up, reaches):
    return opening.sign(line_up, tuple(reaches), keys=KEYS["learner"], round_key=KEYS["relay"].sealing_public, now=NOON)


def test_the_longer_list_wins_and_contradictory_lists_stop_a_site(sites):
    shorter = admitted_sites(sites.invitation, NAMES[:2])
    assert shorter.newest(sites.envelope).number == sites.newest(shorter.envelope).number == 5
    with pytest.raises(ForkedList):
        sites.newest(admitted_sites(sites.invitation, NAMES[1:3]).envelope)


def test_only_the_office_extends_the_list(sites):
    with pytest.raises(MalformedMessage, match="office did not sign"):
        sites.extended("Graz", signed_application(sites.invitation, "Graz", signer="outsider"), KEYS["learner"])


def test_applications_that_do_not_fit_are_not_listed(sites):
    study = sites.invitation
    for why, signed in {
        "another study": signed_application(new_invitation(), "Graz"),
        "a wrong name": signed_application(study, "Lyon", signer="outsider"),
        "learner cannot": signed_application(study, "Graz", signer="learner"),
        "more rows": signed_application(study, "Graz", peers=((bytes(32), 0), (b"x" * 32, 0))),
        "peer is listed twice": signed_application(study, "Graz", peers=sites.sites[KEYS["Lyon"].peer_id].peers),
    }.items():
        with pytest.raises(MalformedMessage, match=why):
            sites.extended("Graz", signed, KEYS["office"])


def test_members_reach_each_other_and_all_others_have_a_reason(sites):
    rng = random.Random(0)
    for _ in range(100):
        missed = {name: [other for other in NAMES if rng.random() < 0.1] for name in NAMES}
        found = lined_up(sites, [signed_reach(sites, name, missed=missed[name]) for name in NAMES])
        members = [sites.sites[site].name for site in found.members]
        assert not any(b in missed[a] for a, b in itertools.permutations(members, 2))
        assert not members or (len(members) >= 3 and len(members) + len(found.left_out) == 5)


def test_a_site_that_accuses_all_others_excludes_only_itself(sites):
    found = lined_up(sites, [signed_reach(sites, name, missed=NAMES * (name == "Graz")) for name in NAMES])
    assert found.left_out == {KEYS["Graz"].peer_id: "its own calls do not reach Lyon, Oslo, Porto, Turin"}


def test_many_rows_of_too_few_sites_make_no_roster():
    sites = admitted_sites(
        new_invitation(max_rows=9), ["Graz"], peers=tuple((bytes([row]) * 32, 0) for row in range(9))
    )
    assert not lined_up(sites, [signed_reach(sites, "Graz")]).rosters


def test_a_learner_cannot_leave_out_a_site_that_others_reached(sites):
    reaches = [signed_reach(sites, name) for name in NAMES[1:]]
    with pytest.raises(RosterMismatch, match="left out Graz"):
        opening.verify(opened(lined_up(sites, reaches), reaches), sites, KEYS["Lyon"])


def test_a_learner_cannot_choose_members_parameters_or_answers(sites):
    reaches = [signed_reach(sites, name) for name in NAMES]
    true = lined_up(sites, reaches)
    assert opening.verify(opened(true, reaches), sites, KEYS["Lyon"]).line_up.members == sites.sites.keys()
    weaker = dataclasses.replace(sites.invitation, study=msgspec.structs.replace(sites.invitation.study, epsilon=9.0))
    for why, change in {
        "rosters do not match": {"rosters": {0: true.rosters[0][1:]}},
        "manifest differs": {"sites": dataclasses.replace(sites, invitation=weaker)},
    }.items():
        with pytest.raises(RosterMismatch, match=why):
            opening.verify(opened(dataclasses.replace(true, **change), reaches), sites, KEYS["Lyon"])
    for other in (signed_reach(sites, "Porto", call=b"older"), signed_reach(sites, "outsider")):
        with pytest.raises(MalformedMessage, match="another roll call"):
            opening.verify(opened(true, [*reaches[:4], other]), sites, KEYS["Lyon"])


@pytest.mark.parametrize(
    ("present", "hours", "starts"),
    [(5, -72, True), (4, -72, False), (3, -48, True), (2, -48, False), (4, -24, False), (3, 0, True), (5, 24, False)],
)
def test_a_round_starts_with_enough_sites_or_with_the_minimum_at_a_given_time(present, hours, starts):
    sites = admitted_sites(
        new_invitation(start="{ enough = 5, least = 3, latest = [2099-12-30T13:00:00+01:00, 2100-01-01T12:00:00Z] }")
    )
    lobby, now = Lobby(sites), NOON + 3600 * hours
    for _ in range(2):
        for name in NAMES[:present]:
            answer = signed_reach(sites, name, missed=NAMES[present:], call=lobby.call)
            lobby.hear(KEYS[name].peer_id, Hello(now, "0", answer), now)
        found = lobby.tick(now)
    assert (found is not None) == starts
    assert ("missing        Porto (not seen)" in lobby.problems(now)) == (present < 5)


def test_damaged_messages_and_signed_records_give_a_value_or_a_protocol_error(sites):
    rng, reaches = random.Random(0), [signed_reach(sites, name) for name in NAMES]
    status = Status(("line",), 5, opening=opened(lined_up(sites, reaches), reaches))
    kinds = {Entries: sites.envelope, Application: sites.applications["Graz"], roll_call.Reach: reaches[0]}
    for record in (status, Hello(NOON, "0"), *(messages.verify(signed, kind)[1] for kind, signed in kinds.items())):
        for _ in range(300):
            data = bytearray(messages.encode(record))
            data[rng.randrange(min(len(data), 100))] = rng.randrange(256)
            with suppress(RemoteProtocolError):
                messages.decode(bytes(data))
            with suppress(RemoteProtocolError):
                messages.verify(KEYS["office"].sign(f"sites {type(record).__name__}", bytes(data)), type(record))
    with pytest.raises(MalformedMessage, match="at most"):
        messages.decode(messages.encode(messages.Data(bytes(1 << 20))))


def test_only_public_addresses_and_listed_networks_may_be_called():
    """Only the rule is evaluated; nothing is called."""
    study = new_invitation(networks='["10.8.0.0/16"]').study
    assert all(map(study.may_call, ["10.8.1.1", "11.0.0.1", "2a00::1"]))
    inner = "10.9.0.1 127.0.0.1 0.0.0.0 169.254.0.1 100.64.0.1 224.0.1.1 ::1 fd00::1 fec0::1 ::ffff:10.9.0.1"
    assert not any(map(study.may_call, [*inner.split(), "64:ff9b::a09:1", "2002:a09:1::"]))
