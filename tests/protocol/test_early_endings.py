"""Rounds whose phases end early: what they must have in common with other rounds, and what may go wrong in them."""

from dataclasses import replace
from functools import partial

import msgspec
import pytest
from support.rounds import deployed_rounds
from support.rounds.early_endings import LATEST, PEERS, SIZES, lose_requests, scene
from support.rounds.faulty_peers import Scene
from support.rounds.round_setup import REPORTED
from support.rounds.rules import ADVERSARIES, RULE_OF_0_2_0, RULES
from support.rounds.synthetic_round import make_round

from p2p_labeldp import events
from p2p_labeldp.engines import virtual
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.learner import early_endings
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Begin, GetManifest, Refusal, RosterReply
from p2p_labeldp.runtime.address import Address

TIMED = "curious", None  # the rules with a timetable; against a malicious learner, calls begin with the roster
# Time before which a round does not end if it follows the manifest.
WITHOUT_TIMETABLE = {"malicious": LATEST.join, "curious": LATEST.exchange, None: LATEST.closing}


def ends_at(played):
    return max(event.at for event in played.facts(events.Ended))


def said(facts):
    """Who asked whom, and what was reported."""
    asked = sorted((event.peer, event.mate) for event in facts if isinstance(event, events.Asked))
    return asked, sorted((event.peer, event.label) for event in facts if isinstance(event, events.Accepted))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seed", "sizes"), [*((seed, (3,)) for seed in range(9)), *((seed, SIZES) for seed in range(9))]
)
@pytest.mark.parametrize("adversary", RULES)
def test_with_a_quorum_all_report_earlier_the_same_labels_of_the_same_members(seed, sizes, adversary):
    run = make_round(seed=seed, sizes=sizes, adversary=adversary)
    early = msgspec.structs.replace(run.terms, quorum=sum(sizes))
    usual, fast = (virtual.play(replace(run, terms=parameters)).facts for parameters in (run.terms, early))
    assert said(fast) == said(usual)
    assert len(said(fast)[1]) == sum(sizes)
    last = [max(event.at for event in recorded if isinstance(event, events.Ended)) for recorded in (fast, usual)]
    assert last[0] < 17
    assert last[1] > WITHOUT_TIMETABLE[adversary]


@pytest.mark.parametrize("adversary", RULES)
def test_a_round_without_its_quorum_follows_the_manifest(adversary):
    played = scene(quorum=PEERS + 1, adversary=adversary).play()
    assert set(played.ends().values()) == {REPORTED}
    assert ends_at(played) > WITHOUT_TIMETABLE[adversary]


@pytest.mark.slow
@pytest.mark.parametrize("lost", [RosterReply, Begin, (RosterReply, Begin)])
@pytest.mark.parametrize("adversary", TIMED)
def test_if_all_peers_lose_the_learners_messages_all_report_by_the_manifest(lost, adversary):
    played = scene(adversary=adversary, change_peer=lose_requests(lambda message, _: isinstance(message, lost))).play()
    assert set(played.ends().values()) == {REPORTED}
    assert WITHOUT_TIMETABLE[adversary] < ends_at(played) < LATEST.report + 1


@pytest.mark.parametrize("adversary", TIMED)
def test_a_peer_that_loses_the_timetable_gets_it_from_a_member(adversary):
    played = scene(
        adversary=adversary, change_peer=lose_requests(lambda message, _: isinstance(message, Begin), to=[3, 7, 11])
    ).play()
    assert set(played.ends().values()) == {REPORTED}
    assert ends_at(played) < LATEST.join


@pytest.mark.parametrize("adversary", RULES)
def test_a_peer_that_loses_its_roster_costs_the_others_no_report(adversary):
    played = scene(
        adversary=adversary,
        change_peer=lose_requests(lambda message, _: isinstance(message, RosterReply), to=[3]),
        terms={"tolerated_loss": 0.2},
    )
    ends = played.play().ends()
    assert sum(end == REPORTED for end in ends.values()) >= PEERS - 4  # those that selected it, or probed it
    assert ends[3][0] is not Outcome.REPORTED


@pytest.mark.parametrize("quorum", [4, 5])
@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_the_learner_may_leave_as_soon_as_the_members_of_a_too_small_cluster_have_their_roster(adversary, quorum):
    """If it left earlier, they would end as unreachable. With the quorum of 4 it sends the roster by itself."""
    played = scene(sizes=(4,), quorum=quorum, adversary=adversary, terms={"minimum_size": 5})
    for step in range(4000):
        played.network.run(left := step / 100)
        if played.collector.complete:
            break
    played.lose_learner(left + 0.1)  # its last reply is still on its way
    assert played.play().ends() == dict.fromkeys(range(4), (Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL))
    assert left < (LATEST.join if quorum == 4 else LATEST.exchange)


def test_a_newcomer_is_told_that_it_is_too_late_and_a_member_the_time():
    played = scene(quorum=PEERS)
    played.network.run(12.0)
    newcomer, member = (
        played.collector.receive(GetManifest("somewhere", 1), peer_id, 12.0) for peer_id in (bytes(32), played.ids[0])
    )
    assert newcomer.elapsed > played.collector.opened.manifest.newcomers_until > member.elapsed == 12.0


def test_a_timetable_leaves_time_for_the_requests_of_many_peers_that_took_their_rosters_at_once(round_of):
    """Peers that share a process do that. A thousand of them need 9 s of CPU time for their requests."""
    parties = virtual.cast(round_of(deadlines=Deadlines(join=100.0, exchange=130.0, closing=160.0, report=170.0)))
    made = partial(timetable.make, parties.opened, now=1.0, delivery=0.5, keys=parties.learner_keys)
    assert [made(members=members)[1].exchange - 1 for members in (10, 1000, 10_000)] == [6, 10, 30]


@pytest.mark.parametrize(
    ("local", "took", "seconds"),
    [(True, 3, 9), (True, 7, 14), (True, 10, 15), (False, 10, 24), (False, 0.1, 6), (False, 3, 9)],
)
def test_the_exchange_phase_grows_with_the_time_that_the_rosters_took(round_of, local, took, seconds):
    parties = virtual.cast(round_of(deadlines=Deadlines(join=100.0, exchange=130.0, closing=160.0, report=170.0)))
    opened = replace(parties.opened, manifest=msgspec.structs.replace(parties.opened.manifest, study=local))
    _, ends = timetable.make(opened, now=1.0, delivery=0.8 * took, acceptance=took, keys=parties.learner_keys)
    assert ends.exchange - 1 == seconds


@pytest.mark.parametrize(
    ("local", "took", "seconds"), [(False, 0.1, 2), (False, 0.9, 3), (False, 1.75, 6), (False, 3, 9), (True, 0.1, 6)]
)
def test_on_loopback_only_a_deployment_with_quick_rosters_has_a_shorter_exchange(round_of, local, took, seconds):
    parties = virtual.cast(round_of(deadlines=Deadlines(join=100.0, exchange=130.0, closing=160.0, report=170.0)))
    opened = replace(parties.opened, manifest=msgspec.structs.replace(parties.opened.manifest, study=local))
    _, ends = timetable.make(opened, now=1.0, delivery=0.1, acceptance=took, keys=parties.learner_keys, loopback=True)
    assert ends.exchange - 1 == pytest.approx(seconds)


@pytest.mark.parametrize(("adversary", "after_exchange"), [("curious", events.Reported), (RULE_OF_0_2_0, events.Ready)])
@pytest.mark.parametrize(
    ("third_host", "is_short"), [("::1", True), ("localhost", True), ("192.0.2.1", False), ("p", False)]
)
def test_one_member_on_another_computer_keeps_the_room_for_lost_calls(
    third_host, is_short, adversary, after_exchange, monkeypatch
):
    hosts = ("127.0.0.1", "127.0.0.2", third_host)
    addresses = tuple(Address(keys.peer_id, host, 1) for keys, host in zip(deployed_rounds.KEYS, hosts, strict=True))
    monkeypatch.setattr(deployed_rounds, "ADDRESSES", addresses)
    played = deployed_rounds.DeployedRound(quorum=3, adversary=adversary)
    assert played.play() == Outcome.REPORTED
    [start] = played.first_peer_events(events.Committed)
    [end] = played.first_peer_events(after_exchange)
    assert (end.at - start.at < timetable.LEAST_EXCHANGE_SECONDS) is is_short


@pytest.mark.parametrize("limit", [3, PEERS])
def test_the_learner_limits_its_pending_messages_and_still_reaches_every_member(limit, monkeypatch):
    monkeypatch.setattr(early_endings, "MAX_PENDING", limit)
    played = scene().play()
    for kind in "RosterReply", "Begin":
        sent = [event.at for event in played.facts(events.Exchanged) if event.about == kind]
        assert sent.count(min(sent)) == limit
    assert set(played.ends().values()) == {REPORTED}
    assert ends_at(played) < LATEST.join


def test_a_repeated_roster_has_the_records_only_every_second_time():
    def not_yet(machine, message, sender, reply):
        return Refusal("not_yet", retry=True) if isinstance(message, RosterReply) and machine.name == 0 else reply

    played = Scene(make_round(seed=4, sizes=(12,), quorum=12, deadlines=LATEST), tamper=not_yet).play()
    rosters = [one for _, _, to, one, _ in played.traffic if isinstance(one, RosterReply) and to == played.ids[0]]
    assert [len(roster.records) for roster in rosters[:4]] == [12, 0, 12, 0]
