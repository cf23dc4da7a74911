"""Rounds under the rule of 0.2.0 whose phases end early: what sending times tell, and two timetables."""

from dataclasses import replace
from functools import partial

import msgspec
import pytest
from support.rounds import early_endings
from support.rounds.early_endings import LATEST, lose_requests
from support.rounds.faulty_peers import Scene
from support.rounds.round_setup import REPORTED
from support.rounds.rules import RULE_OF_0_2_0
from support.rounds.synthetic_round import make_round

from p2p_labeldp import events
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.legacy.probes import Calls
from p2p_labeldp.legacy.report_phase import ReportPhase
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.messages import Answer, Ask, Begin, Probe, RosterReply

scene = partial(early_endings.scene, adversary=RULE_OF_0_2_0)


@pytest.mark.medium
def test_a_peer_that_is_stopped_in_the_closing_phase_still_finds_the_others():
    def stopped(_message, now):
        return first < now < first + 3

    first = ready_at(scene().play())
    played = scene(change_peer=lose_requests(stopped, to=[5])).play()
    assert set(played.ends().values()) == {REPORTED}


def ready_at(played):
    return min(event.at for event in played.facts(events.Ready))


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
    played = scene(
        sizes=(SIZES_OF_ONE,), change_setup=partial(selecting, member), terms={"tolerated_loss": 0.2}, **changes
    )
    played.network._links._latency_spread = (
        0.0  # all messages take equally long, so that one more does not delay others
    )
    played.play()
    assert played.selections()[2] == member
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


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "defence"), [(0.2, True), (60.0, True), (60.0, False)])
def test_until_the_exchange_ends_nothing_tells_who_selected_a_peer_whose_roster_is_held_back(
    defence, seconds, monkeypatch
):
    """Without the defence, the exchange of peer 2 ends as soon as it holds an answer.

    The others keep the defence, because its selected member could otherwise end before it has answered.
    """
    if not defence:
        take = Calls._take

        def take_and_end(self, member, reply, reason, now):
            take(self, member, reply, reason, now)
            if isinstance(reply, Answer) and self._peer.name == 2:
                self._peer.hasten_alarm("exchange", now)

        monkeypatch.setattr(Calls, "_take", take_and_end)

    def held_back(message, now):
        return isinstance(message, RosterReply) and now < first + seconds

    first = min(event.at for event in seen(3, seed=2)[0].facts(events.Signed))
    runs = [seen(member, seed=2, change_peer=lose_requests(held_back, to=[HELD_BACK])) for member in (HELD_BACK, 9)]
    end = min(_timetable(played).exchange for played, _ in runs)
    before = [[one for one in messages if one[0] < end] for _, messages in runs]
    assert any(kind is Probe for *_, kind, _ in before[0])
    assert (before[0] == before[1]) == defence


def _timetable(played):
    begin = next(message for _, _, _, message, _ in played.traffic if isinstance(message, Begin))
    opened = played.collector.opened
    return timetable.open_timetable(begin.timetable, keys=played.keys[0], opened=opened)


@pytest.mark.medium
@pytest.mark.parametrize("defence", [True, False])
def test_closing_ends_early_only_with_the_ready_records_of_all(defence, monkeypatch):
    """One member never signs one. Without the defence, h members are enough."""
    if not defence:

        def end_early(self, now):
            peer = self._peer
            if peer.rule is not None and len(peer.rule.closing.records) >= peer.rule.roster.roster.holding_minimum:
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
    run = make_round(seed=4, sizes=(12,), quorum=12, deadlines=LATEST, adversary=RULE_OF_0_2_0)
    played = Scene(run, change_peer=lambda ordinal, machine: Misled(machine, played) if ordinal < 6 else None)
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
