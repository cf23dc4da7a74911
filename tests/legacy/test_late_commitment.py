"""A peer that accepts its roster too late, or was suspended, signs no ready record.

Otherwise it would have answered only some of the members that selected it. A malicious learner could arrange this by
sending it the roster late.
"""

import collections
import dataclasses

import msgspec
import pytest
from support.rounds.faulty_peers import Scene, only_the_label_request
from support.rounds.hand_driven_legacy import legacy_committed_peer, legacy_roster
from support.rounds.hand_driven_round import (
    DEADLINES,
    MEMBERS,
    OPENED,
    address,
    keys,
    peer_awaiting_roster,
    peer_given_roster,
    restarted_peer,
)

from p2p_labeldp.events import Answered, Asked, Committed, Ended, Flipped, Outcome, Ready, Reason
from p2p_labeldp.legacy import probes
from p2p_labeldp.legacy.part import Part
from p2p_labeldp.optional.fault_search import scenario, scenario_run
from p2p_labeldp.protocol.messages import Ask, GetRoster, Refusal
from p2p_labeldp.runtime.virtual.faults import Stop

REPORTED = (Outcome.REPORTED, None)
LAST = DEADLINES.exchange - 1.5  # calls are repeated each second, and none starts in the last half second


@pytest.fixture
def study(round_of):
    """One cluster of twenty that reports while at least twelve hold an answer."""
    return round_of(seed=1, sizes=(20,), tolerated_loss=0.4)


def kept_waiting(study, until):
    """The most frequently selected peer gets its roster only at ``until``. Returns this peer and the peers that
    selected it."""
    members = Scene(study).play().selections()
    late = max(range(20), key=lambda i: sum(member == i for member in members.values()))

    def tamper(machine, message, sender, reply):
        if isinstance(message, GetRoster) and sender == scene.ids[late] and scene.network.now < until:
            return Refusal("not_yet", retry=True)
        return reply

    scene = Scene(study, tamper=tamper)
    scene.play()
    (at,) = (event.at for event in scene.facts(Committed) if event.peer == late)
    assert at >= until
    return scene, late, {i for i, member in members.items() if member == late and i != late}


@pytest.mark.medium
def test_a_peer_that_accepts_its_roster_too_late_is_not_ready_and_peers_that_selected_it_abstain(study):
    scene, late, askers = kept_waiting(study, LAST + 0.2)
    assert late not in {event.peer for event in scene.facts(Ready)}
    ends = scene.ends()
    assert ends[late] == (Outcome.ABSTAINED, Reason.NOT_READY)
    reasons = {ends[i][1] for i in askers}
    assert None not in reasons
    assert Reason.MATE_NOT_READY in reasons  # it did answer some of them
    assert {ends[i] for i in range(20) if i not in askers | {late}} == {REPORTED}


@pytest.mark.medium
def test_without_this_rule_some_of_the_peers_that_selected_it_report(study, monkeypatch):
    """Control."""
    monkeypatch.setattr(Part, "able", property(lambda _: True, lambda *_: None), raising=False)
    scene, late, askers = kept_waiting(study, LAST + 0.2)
    assert late in {event.peer for event in scene.facts(Ready)}
    assert REPORTED in {scene.ends()[i] for i in askers}


@pytest.mark.medium
def test_a_peer_that_accepts_its_roster_while_all_can_repeat_their_requests_is_ready(study):
    scene, _, askers = kept_waiting(study, LAST - 1.0)
    assert scene.ends() == dict.fromkeys(range(20), REPORTED)
    assert any(isinstance(reply, Refusal) for _, _, to, ask, reply in scene.traffic if isinstance(ask, Ask))
    assert askers


@pytest.mark.parametrize(("now", "ready"), [(LAST, True), (LAST + 0.001, False)])
def test_a_roster_is_too_late_within_one_repetition_before_the_last_try(now, ready):
    driver = peer_given_roster(legacy_roster(), driver=peer_awaiting_roster(), now=now)
    driver.run(DEADLINES.exchange)
    assert len(driver.persisted(Ready)) == ready
    assert len(driver.sent(Ask)) >= 1  # it asks all the same
    assert {send.to for send in driver.sent(Ask)} <= {address(i) for i in MEMBERS}


SEED = 2

# -- stopped --------------------------------------------------------------------------------------------------------

QUARTER = (DEADLINES.exchange - DEADLINES.join) / 4  # every member has sent its first request by the last time


def stopped(*, since, until, driver=None):
    """A member that is suspended, and then handles a message that arrived meanwhile."""
    driver = driver or legacy_committed_peer()
    driver.run(since)
    driver.receive(Ask(OPENED.round_id, driver.machine.rule.roster.digest, bytes(16)), keys(2).peer_id, until)
    driver.run(max(until, DEADLINES.exchange))
    return driver


@pytest.mark.parametrize(
    ("since", "until", "ready"),
    [
        (DEADLINES.exchange - QUARTER - 0.1, DEADLINES.exchange + 0.1, False),
        (DEADLINES.join + 4.0, DEADLINES.closing - 0.1, False),
        (DEADLINES.join + 4.0, DEADLINES.exchange - 0.6, True),  # it answers now what came in meanwhile
        (DEADLINES.join + 4.0, DEADLINES.exchange - 0.1, False),  # too late for its own calls
        (DEADLINES.exchange - QUARTER, DEADLINES.exchange + 3.0, True),  # all members had sent one request
    ],
)
def test_a_peer_that_was_suspended_until_the_end_of_the_exchange_is_not_ready(since, until, ready):
    driver = stopped(since=since, until=until)
    assert len(driver.persisted(Ready)) == ready
    assert len(driver.persisted(Flipped)) == 1


def test_a_restarted_peer_that_missed_the_end_of_the_exchange_is_not_ready():
    driver = restarted_peer(legacy_committed_peer(), DEADLINES.join + 4.0)
    assert not stopped(since=DEADLINES.join + 4.5, until=DEADLINES.closing - 0.1, driver=driver).persisted(Ready)
    driver = restarted_peer(legacy_committed_peer(), DEADLINES.join + 4.0)
    assert stopped(since=DEADLINES.exchange - 1.0, until=DEADLINES.closing - 0.1, driver=driver).persisted(Ready)


@pytest.mark.medium
def test_neither_a_suspended_member_nor_the_peers_that_it_answered_report():
    """Although the others hold enough answers."""
    assert reported_askers() == (0, 0)


@pytest.mark.medium
def test_without_this_rule_some_peers_that_selected_a_suspended_member_report(monkeypatch):
    """Control. Probes are off too, because they also detect a suspension."""
    monkeypatch.setattr(Part, "able", property(lambda _: True, lambda *_: None), raising=False)
    monkeypatch.setattr(probes, "draw", only_the_label_request)
    member, askers = reported_askers()
    assert member == 1
    assert askers > 0


def reported_askers(seed=SEED):
    """Returns whether a member that is suspended between requests is ready, and how many of the peers that selected it
    report."""
    drawn = scenario.draw(seed, "none", adversary="released")
    parameters = msgspec.structs.replace(drawn.study.terms, tolerated_loss=0.4)
    drawn = dataclasses.replace(drawn, study=dataclasses.replace(drawn.study, terms=parameters))
    free = scenario_run.ScenarioRun(drawn)
    free.verdict()
    asks = collections.defaultdict(list)
    for event in free._events:
        if isinstance(event, Answered) and event.asker != event.peer:
            asks[event.peer].append(event.at)
    member, times = max(asks.items(), key=lambda item: len(item[1]))
    assert len(times) > 2
    amid = (times[0] + times[1]) / 2
    end = min(event.at for event in free._events if isinstance(event, Ready))
    stop = Stop(party=member, start=amid, seconds=end + 0.5 - amid)
    hostile = scenario_run.ScenarioRun(dataclasses.replace(drawn, faults=(stop,)))
    hostile.verdict()
    ready = {event.peer for event in hostile._events if isinstance(event, Ready)}
    members = {event.peer: event.mate for event in hostile._events if isinstance(event, Asked)}
    ends = {event.peer: (event.outcome, event.reason) for event in hostile._events if isinstance(event, Ended)}
    askers = [peer for peer, asked in members.items() if asked == member and peer != member]
    return int(member in ready), sum(ends[peer] == REPORTED for peer in askers)
