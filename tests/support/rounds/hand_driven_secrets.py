"""Peer 1 of ``hand_driven_round`` as a deployed peer whose two secrets the test chooses: its label and its selection.

The proof compares rounds that differ only in these. A seeded peer would not do, because it publishes its selection.
Both rounds here tolerate the loss of one of the five members, so their minimum pool size is 4.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from p2p_labeldp.events import Adversary
from p2p_labeldp.protocol import letters
from p2p_labeldp.protocol.manifest import Deadlines, nonce_for
from p2p_labeldp.protocol.messages import Done, GetRoster, Mail, Post, Push, RosterReply
from p2p_labeldp.runtime.address import NOWHERE, Address
from support.rounds.driver import Driver
from support.rounds.hand_driven_exchange import channel_from, sealed_label
from support.rounds.hand_driven_round import (
    MEMBERS,
    committed_peer,
    keys,
    open_round,
    peer_records,
    roster,
    started_peer,
)
from support.rounds.one_cluster import FixedChoices

OTHERS = MEMBERS[1:]
_PARAMETERS = {
    "study": False,
    "tolerated_loss": 0.2,
    "deadlines": Deadlines(join=16.0, exchange=32.0, closing=40.0, report=48.0),
}
DIRECT_ROUND = open_round(**_PARAMETERS)
RELAYED_ROUND = open_round(**_PARAMETERS, mail=120, nonce=nonce_for(3600, bytes(16)))


def secret_arguments(selected: int, *, relayed: bool = False) -> dict[str, Any]:
    """Returns the arguments that make the peer select this member, and keep its label unflipped."""
    choices = FixedChoices(1, MEMBERS.index(selected), size=len(MEMBERS))
    arguments = {"opened": DIRECT_ROUND, "is_local": False, "coins": choices}
    if relayed:
        arguments |= {"opened": RELAYED_ROUND, "address": Address(keys(1).peer_id, *NOWHERE)}
    return arguments


def peer_that_selected(member: int, **changes: Any) -> Driver:
    """Returns a peer with an open port that has just accepted its roster."""
    return committed_peer(**secret_arguments(member), **changes)


def outbound_peer_that_selected(member: int, *, adversary: Adversary = "malicious", **changes: Any) -> Driver:
    """Returns a peer that has just got its roster, and whose calls and answers the learner relays."""
    driver = started_peer(**secret_arguments(member, relayed=True), **changes)
    registration = driver.await_request(Push)
    driver.answer(registration, Done(), driver.now)
    request = driver.await_request(GetRoster)
    envelope = roster(opened=RELAYED_ROUND, adversary=adversary)
    records = peer_records(OTHERS, opened=RELAYED_ROUND)
    driver.answer(request, RosterReply(envelope, records=records), driver.now)
    return driver


def relayed_call(caller: int, driver: Driver) -> bytes:
    """Returns a member's real call to the peer, in the form in which the learner relays it."""
    call = channel_from(caller, driver).call(wanted=True)
    return call.nonce + call.wanted


def relayed_answers(driver: Driver, members: Iterable[int] = OTHERS) -> dict[int, bytes]:
    """Returns the answer of each of these members to the peer. All seal the label 1."""
    answers = {}
    for member in members:
        reply = channel_from(member, driver).reply(sealed_label(roster=driver.machine.rule.roster))
        answers[member] = reply.nonce + reply.sealed_label
    return answers


def relay(
    driver: Driver, *, calls: Mapping[int, bytes] | None = None, answers: Mapping[int, bytes] | None = None
) -> None:
    """Replies to the peer's next poll with calls and answers, each given under the member that it claims to be from."""
    poll = driver.await_request(Post)
    mail = Mail(pause=0.0, calls=_pack(calls or {}), answers=_pack(answers or {}))
    driver.answer(poll, mail, driver.now)


def _pack(message_by_member: Mapping[int, bytes]) -> bytes:
    return letters.pack({MEMBERS.index(member): message for member, message in message_by_member.items()})
