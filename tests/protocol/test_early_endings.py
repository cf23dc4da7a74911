"""Rounds whose phases end early: what they must have in common with other rounds, and what may go wrong in them."""

from dataclasses import replace
from functools import partial

import msgspec
import pytest
from conftest import make_round

from p2p_labeldp import events
from p2p_labeldp.engines import virtual
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.learner import early_endings
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Answer, Ask, Begin, GetManifest, Probe, Refusal, RosterReply
from p2p_labeldp.protocol.peer.probes import Calls
from p2p_labeldp.protocol.peer.report_phase import ReportPhase
from protocol import deployed_rounds
from protocol.scenes import Scene

SIZES = 12, 8
PEERS = sum(SIZES)
REPORTED = (Outcome.REPORTED, None)
LATEST = Deadlines(join=16.0, exchange=24.0, closing=32.0, report=40.0)


class Losing:
    """A peer that some messages do not reach. ``lost`` is a function of message and ``now``."""

    def __init__(self, machine, lost):
        self._machine, self._lost = machine, lost

    def __getattr__(self, name):
        return getattr(self._machine, name)

    def receive(self, message, sender, now):
        return None if self._lost(message, now) else self._machine.receive(message, sender, now)


def losing(lost, of=range(PEERS)):
    """The argument ``made`` of a scene in which these peers lose messages."""
    return lambda ordinal, machine: Losing(machine, lost) if ordinal in of else None


def scene(seed=1, *, sizes=SIZES, quorum=None, terms=None, **changes):
    quorum = sum(sizes) if quorum is None else quorum
    return Scene(make_round(seed=seed, sizes=sizes, deadlines=LATEST, quorum=quorum, **(terms or {})), **changes)


def ends_at(played):
    return max(event.at for event in played.facts(events.Ended))


def said(facts):
    """Who asked whom, and what was reported."""
    asked = sorted((event.peer, event.mate) for event in facts if isinstance(event, events.Asked))
    return asked, sorted((event.peer, event.label) for event in facts if isinstance(event, events.Accepted))


@pytest.mark.parametrize(
    ("seed", "sizes"), [*((seed, (3,)) for seed in range(9)), *((seed, SIZES) for seed in range(9))]
)
def test_with_a_quorum_all_report_earlier_the_same_labels_of_the_same_members(seed, sizes):
    study = make_round(seed=seed, sizes=sizes)
    early = msgspec.structs.replace(study.terms, quorum=sum(sizes))
    usual, fast = (virtual.play(replace(study, terms=parameters)).facts for parameters in (study.terms, early))
    assert said(fast) == said(usual)
    assert len(said(fast)[1]) == sum(sizes)
    last = [max(event.at for event in facts if isinstance(event, events.Ended)) for facts in (fast, usual)]
    assert last[0] < 17 < 32 < last[1]


def test_a_round_without_its_quorum_follows_the_manifest():
    played = scene(quorum=PEERS + 1).play()
    assert set(played.ends().values()) == {REPORTED}
    assert ends_at(played) > LATEST.closing


@pytest.mark.parametrize("lost", [RosterReply, Begin, (RosterReply, Begin)])
def test_if_all_peers_lose_the_learners_messages_all_report_by_the_manifest(lost):
    played = scene(made=losing(lambda message, _: isinstance(message, lost))).play()
    assert set(played.ends().values()) == {REPORTED}
    assert LATEST.closing < ends_at(played) < LATEST.report + 1


def test_a_peer_that_loses_the_timetable_gets_it_from_a_member():
    played = scene(made=losing(lambda message, _: isinstance(message, Begin), of=[3, 7, 11])).play()
    assert set(played.ends().values()) == {REPORTED}
    assert ends_at(played) < LATEST.join


def test_a_peer_that_loses_its_roster_costs_the_others_no_report():
    played = scene(
        made=losing(lambda message, _: isinstance(message, RosterReply), of=[3]), terms={"tolerated_loss": 0.2}
    )
    ends = played.play().ends()
    assert sum(end == REPORTED for end in ends.values()) >= PEERS - 4  # those that selected it, or probed it
    assert ends[3][0] is not Outcome.REPORTED


def test_a_peer_that_is_stopped_in_the_closing_phase_still_finds_the_others():
    def stopped(_message, now):
        return first < now < first + 3

    first = ready_at(scene().play())
    played = scene(made=losing(stopped, of=[5])).play()
    assert set(played.ends().values()) == {REPORTED}


def ready_at(played):
    return min(event.at for event in played.facts(events.Ready))


def test_a_newcomer_is_told_that_it_is_too_late_and_a_member_the_time():
    played = scene(quorum=PEERS)
    played.network.run(12.0)
    newcomer, member = (
        played.collector.receive(GetManifest("somewhere", 1), peer_id, 12.0) for peer_id in (bytes(32), played.ids[0])
    )
    assert newcomer.elapsed > played.collector.opened.manifest.newcomers_until > member.elapsed == 12.0


# -- what sending times tell -------------------------------------------------------------------------------------------


def selecting(member, ordinal, party):
    """Peer 2 with another random number for the member that it selects; all other peers as they are."""
    if ordinal != 2:
        return party

    class Coins:
        def __getattr__(self, name):
            return getattr(party.coins, name)

        def mate_word(self, **_):
            return (member << 64) // SIZES_OF_ONE + 1

    return replace(party, coins=Coins())


SIZES_OF_ONE = 12
HELD_BACK = 5


def seen(member, **changes):
    """All messages but calls, in a round in which peer 2 selects ``member``. Of its calls, only the times count."""
    played = scene(sizes=(SIZES_OF_ONE,), own=partial(selecting, member), terms={"tolerated_loss": 0.2}, **changes)
    played.network._links._spread = 0.0  # all messages take equally long, so that one more does not delay others
    played.play()
    assert played.mates()[2] == member
    return played, [
        (round(now, 6), sender, receiver, type(message), type(reply))
        for now, sender, receiver, message, reply in played.traffic
        if not isinstance(message, Ask | Probe)
    ] + sorted(
        {(round(now, 6), sender, b"", Probe, None) for now, sender, _, message, _ in first_calls(played.traffic)}
    )


def first_calls(traffic):
    """The first label request or probe of each peer. Repetitions depend on who is called."""
    calls = [one for one in traffic if isinstance(one[3], Ask | Probe)]
    return {one[1]: one for one in reversed(calls)}.values()


def test_no_sending_time_depends_on_the_selected_member():
    """Not even after the exchange phase, if all members reply."""
    (_, first), (_, second) = seen(3), seen(9)
    assert len(first) > 100
    assert first == second


@pytest.mark.parametrize(("seconds", "defence"), [(0.2, True), (60.0, True), (60.0, False)])
def test_until_the_exchange_ends_nothing_tells_who_selected_a_peer_whose_roster_is_held_back(
    defence, seconds, monkeypatch
):
    """Without the defence, a peer's exchange ends as soon as it holds an answer."""
    if not defence:
        take = Calls._take

        def take_and_end(self, member, reply, reason, now):
            take(self, member, reply, reason, now)
            if isinstance(reply, Answer):
                self._peer.hasten_alarm("exchange", now)

        monkeypatch.setattr(Calls, "_take", take_and_end)

    def held_back(message, now):
        return isinstance(message, RosterReply) and now < first + seconds

    first = min(event.at for event in seen(3, seed=2)[0].facts(events.Signed))
    runs = [seen(member, seed=2, made=losing(held_back, of=[HELD_BACK])) for member in (HELD_BACK, 9)]
    end = min(_timetable(played).exchange for played, _ in runs)
    before = [[one for one in messages if one[0] < end] for _, messages in runs]
    assert any(kind is Probe for *_, kind, _ in before[0])
    assert (before[0] == before[1]) == defence


def _timetable(played):
    begin = next(message for _, _, _, message, _ in played.traffic if isinstance(message, Begin))
    opened = played.collector.opened
    return timetable.open_timetable(begin.timetable, keys=played.rings[0], opened=opened)


@pytest.mark.parametrize("defence", [True, False])
def test_closing_ends_early_only_with_the_ready_records_of_all(defence, monkeypatch):
    """One member never signs one. Without the defence, h members are enough."""
    if not defence:

        def end_early(self, now):
            peer = self._peer
            if peer.part is not None and len(peer.my.closing.records) >= peer.my.roster.roster.holding_minimum:
                peer.hasten_alarm("closing", now)

        monkeypatch.setattr(ReportPhase, "end_closing_early", end_early)
    sizes, parameters = (12,), {"tolerated_loss": 0.2}
    played = scene(sizes=sizes, terms=parameters)
    played.lose(HELD_BACK, ready_at(scene(sizes=sizes, terms=parameters).play()) - 0.05)
    played.play()
    reports = [event.at for event in played.facts(events.Reported)]
    assert len(reports) >= 8
    assert (min(reports) >= _timetable(played).closing) == defence


# -- two timetables ----------------------------------------------------------------------------------------------------


def test_two_timetables_are_a_proof_and_no_peer_reports():
    study = make_round(seed=4, sizes=(12,), quorum=12, deadlines=LATEST)
    played = Scene(study, made=lambda ordinal, machine: Misled(machine, played) if ordinal < 6 else None)
    ends = played.play().ends()
    assert set(ends.values()) == {(Outcome.REFUSED, Reason.ROSTER_MISMATCH)}


class Misled:
    """A peer that the learner gives another timetable."""

    def __init__(self, machine, played):
        self._machine, self._played = machine, played

    def __getattr__(self, name):
        return getattr(self._machine, name)

    def receive(self, message, sender, now):
        if isinstance(message, Begin):
            keys, opened = self._played.collector._keys, self._played.collector.opened
            ends = timetable.open_timetable(message.timetable, keys=keys, opened=opened)
            other = timetable.Timetable(
                round_id=opened.round_id, ends=msgspec.structs.replace(ends, report=ends.report + 0.5)
            )
            message = Begin(keys.sign(timetable.KIND, msgspec.msgpack.encode(other)))
        return self._machine.receive(message, sender, now)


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


@pytest.mark.parametrize(("third", "short"), [("::1", True), ("localhost", True), ("192.0.2.1", False), ("p", False)])
def test_one_member_on_another_computer_keeps_the_room_for_lost_calls(third, short, monkeypatch):
    hosts = zip(deployed_rounds.KEYS, ("127.0.0.1", "127.0.0.2", third), strict=True)
    monkeypatch.setattr(deployed_rounds, "ADDRESSES", tuple(Address(keys.peer_id, host, 1) for keys, host in hosts))
    played = deployed_rounds.Round(quorum=3)
    assert played.play() == Outcome.REPORTED
    (committed,), (ready,) = played.of_first(events.Committed), played.of_first(events.Ready)
    assert (ready.at - committed.at < timetable.LEAST_EXCHANGE_SECONDS) is short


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
