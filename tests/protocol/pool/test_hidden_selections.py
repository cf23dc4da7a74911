"""Until a peer is cleared, nothing that it does shows its selection or a label. The proof assumes this."""

import dataclasses

import pytest
from msgspec.structs import replace
from support.rounds.one_cluster import (
    DEADLINES,
    IDS,
    NEXT,
    SELF,
    SIZE,
    Cluster,
    crash_after_roster,
    crash_once,
    public_form,
)
from support.rounds.round_setup import ROUND_KEYS

from p2p_labeldp.crypto import pair_masks
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Exchanged, Held, Reason, Rejected
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Ask, Call, CallReply, Probe, Refusal
from p2p_labeldp.protocol.peer import calls, public_events, state
from p2p_labeldp.protocol.peer.pool_rule import PoolRule
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.report import answer_info
from p2p_labeldp.protocol.stored_events import AskedFor
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.virtual.faults import Loss, Partition, Stop

ALL_LAST = [SIZE - 1] * SIZE
CUT = Partition(start=DEADLINES.join, seconds=100.0, sources=(0,), targets=(1, SIZE - 1), one_way=False)
TROUBLES = {
    "none": dict,
    "early": lambda: {"quorum": SIZE},
    "loss": lambda: {"faults": [Loss(probability=0.2)]},
    "a member leaves": lambda: {"crash": crash_after_roster(SIZE - 1)},
    "too many leave": lambda: {"crash": crash_after_roster(1, 2, SIZE - 1)},
    "blocked calls": lambda: {"faults": [CUT]},
    "a long wait": lambda: {"crash": crash_after_roster(1, 2, SIZE - 1), "away": 200.0, "patience": 600},
    "a restart": lambda: {"crash": crash_once(0, AskedFor), "away": 2.0},
}


def views_differ(trouble):
    """Whether lengths, writes, logs, counts or times before the first report change with selections and labels."""
    worlds = [(NEXT, (0,) * SIZE), (SELF, (1,) * SIZE), (ALL_LAST, (0, 1) * (SIZE // 2))]
    views = [
        Cluster(selections=chosen, labels=labels, **TROUBLES[trouble]()).play(300).view for chosen, labels in worlds
    ]
    assert sum(Call in one for one in views[0]) >= 20
    return any(view != views[0] for view in views)


@pytest.mark.slow
@pytest.mark.parametrize("trouble", TROUBLES)
def test_other_selections_and_labels_change_nothing_before_a_peer_is_cleared(trouble):
    assert not views_differ(trouble)


def logs_its_answer(patch):
    patch.setattr(state.Participant, "seeded", True)


def publishes_its_selection(patch):
    patch.setattr(public_events, "redact_selection", lambda event: event)


def stores_only_a_real_box(patch):
    patch.setattr(calls.Calls, "sealed_label", property(lambda self: self._sealed_labels.get(self._exchange.mate, b"")))


def calls_the_selected_member_first(patch):
    usual = calls.Calls._whom_to_call
    patch.setattr(
        calls.Calls, "_whom_to_call", lambda self: sorted(usual(self), key=lambda one: one != self._exchange.mate)
    )


def seals_nothing_for_the_others(patch):
    usual = Exchange.seal
    patch.setattr(Exchange, "seal", lambda self, asker, *, wanted: usual(self, asker, wanted=True) * (wanted != b"\0"))


def gives_up_on_a_pool_without_its_member(patch):
    usual = PoolRule._adopt_pool

    def hold(self, took):
        usual(self, took)
        if not int.from_bytes(took.pool, "little") >> self.roster.places[self.exchange.selected] & 1:
            self._endorsement = b""

    patch.setattr(PoolRule, "_adopt_pool", hold)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("leak", "trouble"),
    [
        (logs_its_answer, "none"),
        (publishes_its_selection, "none"),
        (stores_only_a_real_box, "a member leaves"),
        (calls_the_selected_member_first, "none"),
        (seals_nothing_for_the_others, "none"),
        (gives_up_on_a_pool_without_its_member, "a member leaves"),
    ],
)
def test_the_same_comparison_finds_a_planted_leak(leak, trouble, monkeypatch):
    leak(monkeypatch)
    assert views_differ(trouble)


def labels_in_recorded_calls(adversary):
    """Tries the round's key on every part of every recorded call and reply, as a learner that taps the network can."""
    cluster = Cluster(adversary, labels=(1,) * SIZE).play()
    assert len(cluster.reports) == SIZE
    roster, opened, wanted = cluster.learner.rosters[0].digest, [], []
    for _, _, to, message in cluster.messages:
        if isinstance(message, Call):
            wanted.append(message.wanted)
        elif isinstance(message, CallReply):
            data, info = wire.encode(message), answer_info(cluster.opened.round_id, roster, IDS[to])
            for start in range(len(data) - 48):
                try:
                    opened.append(ROUND_KEYS.open(data[start : start + 49], info=info))
                except ProtocolError:
                    continue
    return opened, wanted


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_the_key_of_the_round_opens_nothing_in_recorded_calls(adversary):
    opened, wanted = labels_in_recorded_calls(adversary)
    assert not opened
    assert len(set(wanted)) == len(wanted) >= SIZE


def test_without_the_channel_the_same_search_finds_labels_and_selections(monkeypatch):
    monkeypatch.setattr(pair_masks, "encrypt", lambda _secret, content, *, info: bytes(content) + bytes(16))
    monkeypatch.setattr(pair_masks, "decrypt", lambda _secret, box, *, info: box[:-16])
    opened, wanted = labels_in_recorded_calls("malicious")
    assert opened.count(b"\1") == SIZE
    assert len(set(wanted)) == 2


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_a_request_of_the_earlier_rule_gets_no_box_because_its_reply_is_not_encrypted(adversary):
    cluster = Cluster(adversary, crash=crash_after_roster(SIZE - 1)).play(until=DEADLINES.exchange - 1)
    where = cluster.opened.round_id, cluster.learner.rosters[0].digest
    for request in Ask(*where, bytes(16)), Probe(*where):
        assert cluster.network.reached(IDS[0], request, IDS[1]) == Refusal("roster_mismatch")


def own_labels_reported(selections):
    """Cuts peer 0 off from all members against a curious learner, and returns whether it reports."""
    cut = Partition(
        start=DEADLINES.join + 5.5, seconds=100.0, sources=(0,), targets=tuple(range(1, SIZE)), one_way=False
    )
    cluster = Cluster("curious", selections=selections, faults=[cut]).play()
    assert cluster.peers[0].outcome.reason in (None, Reason.NOT_IN_POOL)
    return 0 in cluster.reports


def test_against_a_curious_learner_a_peer_whose_calls_fail_does_not_report_its_own_label():
    assert not own_labels_reported(SELF)
    assert not own_labels_reported(NEXT)


def test_without_stand_ins_such_a_peer_reports_only_its_own_label(monkeypatch):
    usual = calls.Calls._whom_to_call
    monkeypatch.setattr(calls.Calls, "_whom_to_call", lambda self: [m for m in usual(self) if m == self._exchange.mate])
    assert own_labels_reported(SELF)
    assert not own_labels_reported(NEXT)


def test_against_a_curious_learner_a_peer_calls_only_its_selected_member():
    cluster = Cluster("curious", selections=[0, *NEXT[1:]]).play()
    called = [
        {to for _, sender, to, one in cluster.messages if sender == i and isinstance(one, Call)} for i in range(SIZE)
    ]
    assert called[1:] == [{selected} for selected in NEXT[1:]]
    assert len(called[0] - {0}) == 3  # log2 of the size


def curious_records(selections):
    """Returns the kinds of events of each peer, the times of the polls, and the number of counted messages."""
    cluster = Cluster("curious", selections=selections)
    cluster.network._links._latency_spread = 0.0  # otherwise the number of calls changes which latencies are drawn
    cluster.play()
    assert len(cluster.reports) == SIZE
    events = [[(type(one), getattr(one, "about", None), one.at) for one in cluster.events[i]] for i in range(SIZE)]
    return events, cluster.network.messages


def test_against_a_curious_learner_events_and_counts_leave_out_calls():
    events, messages = curious_records(NEXT)
    assert (events, messages) == curious_records(SELF) == curious_records(ALL_LAST)
    assert not {Held, Rejected} & {kind for of_peer in events for kind, _, _ in of_peer}
    assert Exchanged in {kind for kind, _, _ in events[0]}


def test_if_they_did_not_they_would_show_the_selections(monkeypatch):
    monkeypatch.setattr(state.Participant, "hides_calls", False)
    (events, messages), (other_events, other_messages) = curious_records(NEXT), curious_records(SELF)
    assert events != other_events
    assert messages != other_messages


def test_a_suspended_peer_is_not_ready_and_so_not_in_the_pool():
    cluster = Cluster("curious")
    stop = Stop(party=3, start=DEADLINES.join + 5.5, seconds=8.0)
    cluster.network.at(stop.start, cluster.network.stop, IDS[stop.party], stop.seconds)
    assert set(cluster.play().reports) == set(range(SIZE)) - {2, 3}
    assert cluster.reason(2) is cluster.reason(3) is Reason.NOT_IN_POOL


def published_under_the_earlier_rule(selections, leavers):
    """Returns the kinds and contents of each peer's events, without the gossip and the times."""
    cluster = Cluster(None, selections=selections, crash=crash_after_roster(*leavers)).play()
    events = [[one for one in map(public_form, cluster.events[peer]) if one is not None] for peer in range(SIZE)]
    gossip = {"Digest", "Push"}
    return [[replace(one, at=0.0) for one in own if getattr(one, "about", "") not in gossip] for own in events]


@pytest.mark.slow
@pytest.mark.parametrize("leavers", [(), (1, 2, SIZE - 1)])
def test_under_the_earlier_rule_the_events_of_a_real_peer_do_not_show_selections_either(leavers, monkeypatch):
    """With three leavers no peer reports, and the reason must not say whether its selected member was one of them."""
    first, *others = (published_under_the_earlier_rule(world, leavers) for world in (NEXT, SELF, ALL_LAST))
    assert others == [first, first]
    publishes_its_selection(monkeypatch)
    assert published_under_the_earlier_rule(NEXT, leavers) != published_under_the_earlier_rule(SELF, leavers)


def selections_of_one_key(adversary):
    """Lets peer 0 select in 20 rounds that are the same in every byte, as a learner's draft and its roster are."""

    class WithItsKey(Cluster):
        def setup(self, party):
            usual = super().setup(party)
            return dataclasses.replace(usual, coins=Secret(bytes(32))) if party == 0 else usual

    rounds = (WithItsKey(adversary, quorum=SIZE).play(until=DEADLINES.exchange) for _ in range(20))
    return {cluster.events_of(0, AskedFor)[0].mate_id for cluster in rounds}


@pytest.mark.slow
def test_a_member_cannot_foresee_whom_it_will_select_in_a_roster_against_a_malicious_learner():
    """Fails by chance with probability 8^-19."""
    assert len(selections_of_one_key("malicious")) > 1


@pytest.mark.slow
def test_a_peer_that_has_lost_its_state_repeats_its_selection_in_a_curious_roster_because_it_cannot_refuse_that():
    assert len(selections_of_one_key("curious")) == 1
