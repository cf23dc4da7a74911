"""With which peers a peer gossips while it joins. The tests drive peer 1 by hand."""

import pytest
from support.rounds.hand_driven_round import Hand, address, keys, peer, record

from p2p_labeldp.protocol.gossip import dissemination, other_clusters
from p2p_labeldp.protocol.gossip.dissemination import FEW_MATES, HUB_VISITS
from p2p_labeldp.protocol.gossip.pace import JITTER
from p2p_labeldp.protocol.messages import Contact, Digest, Offer, Place, Topic

MATES = range(2, 12)
HUB = 7
SEEDS = range(1, 9)  # of what peer 1 draws


def nothing(_number):
    return Offer((), b"")


def naming(*numbers, cluster=1):
    """A reply of another cluster's peer that names members of the own cluster."""
    named = tuple(Contact(keys(i).peer_id, 0, Place(f"peer-{i}", 7000)) for i in numbers)
    return Offer((), b"", named, cluster=cluster)


def asked(*, knows=(), contacts=(), hub=HUB, seed=1, reply=nothing, until=15.0):
    """Returns the peers that peer 1 asks, in order. ``reply`` returns the reply of each one, or None."""
    hand = Hand(peer(1, contacts=tuple(address(i) for i in contacts), seed=seed))
    hand.start()
    hand.machine._gossip._point = keys(hub).peer_id
    hand.machine._gossip._other_clusters._point = keys(hub).peer_id
    if knows:
        hand.tell(*(record(i) for i in knows), now=0.0)
    asked, now = [], 0.0
    while now <= until:
        for send in hand.sent(Digest)[len(asked) :]:
            asked.append(int(send.to.host.removeprefix("peer-")))
            offer = reply(asked[-1])
            hand.fail(send, "timeout", now) if offer is None else hand.answer(send, offer, now)
        if len(hand.sent(Digest)) == len(asked):
            now = hand.machine.wake_at()
            hand.machine.wake(now)
            hand.settle()
    return asked


@pytest.mark.parametrize("seed", SEEDS)
def test_a_peer_takes_new_records_to_a_hub_but_only_a_few_times(seed):
    """The hub sends a new record in each reply, as a malicious one would to keep the peer to itself."""
    hub, new = 2, iter(range(100, 200))

    def trickle(number):
        return Offer((record(next(new)),) if number == hub else (), b"")

    everybody, visits = asked(knows=MATES, hub=hub, seed=seed, reply=trickle), HUB_VISITS[Topic.DIRECTORY]
    assert everybody[:visits] == [hub] * visits
    assert len(set(everybody[visits:])) > 1


def test_a_hub_without_new_records_is_asked_once():
    found = [asked(knows=MATES, seed=seed) for seed in SEEDS]
    assert {everybody[0] for everybody in found} == {HUB}
    assert sum(everybody[1] == HUB for everybody in found) < len(SEEDS) / 2  # one in ten is drawn like any other


def test_a_silent_hub_is_not_asked_again():
    """So a crashed hub delays no peer."""
    found = [
        asked(knows=MATES, seed=seed, reply=lambda number: None if number == HUB else nothing(number)) for seed in SEEDS
    ]
    assert {everybody[0] for everybody in found} == {HUB}
    assert sum(everybody[1] == HUB for everybody in found) < len(SEEDS) / 2  # one in ten is drawn like any other


def test_the_only_hub_asks_random_members(monkeypatch):
    """With several hubs, a hub asks the others."""
    assert len({asked(knows=MATES, hub=1, seed=seed)[0] for seed in SEEDS}) > 1
    monkeypatch.setattr("p2p_labeldp.protocol.gossip.rendezvous.MEMBERS_A_HUB", 6)
    assert len({asked(knows=MATES, hub=1, seed=seed)[0] for seed in SEEDS}) == 1


@pytest.mark.parametrize("kept", [False, True])
def test_a_named_peer_that_is_a_known_member_by_now_is_not_asked_as_another_clusters_peer(kept, monkeypatch):
    """A peer names two members, and the first one has the record of the second. In the control, the second one is still
    asked."""
    if kept:

        def first(self, **_):
            return self._leads.pop(0) if self._leads else None

        monkeypatch.setattr(other_clusters.OtherClusters, "_lead", first)
    monkeypatch.setattr(dissemination, "FOLLOW_UPS", 1)

    def reply(number):
        if number == 20:
            return naming(2, 3)
        return Offer((record(2), record(3)), b"") if number in (2, 3) else nothing(number)

    everybody = asked(contacts=(20,), hub=2, reply=reply, until=3.0)
    assert everybody[:3] == [20, 2, 2]  # the outsider, whom it named first, and that one as a member and hub
    assert everybody[3] == (3 if kept else 20)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_silent_peer_is_not_asked_again_when_others_name_it(seed):
    """All peers name the one nearest to the rendezvous point, even if it has crashed."""
    everybody = asked(contacts=(20, 21, 22), seed=seed, reply=lambda number: None if number == 2 else naming(2))
    assert everybody.count(2) == 1
    assert {20, 21, 22} <= set(everybody)


def test_in_a_large_cluster_only_some_members_ask_other_clusters(monkeypatch):
    """The smaller the cluster, the more likely there are members that none of them knows."""

    def share(mates):
        found = [asked(knows=mates, contacts=(90,), seed=seed, reply=lambda _: None, until=12.0) for seed in range(40)]
        return sum(90 in everybody for everybody in found) / len(found)

    assert share(range(2, 1 + FEW_MATES)) == 1.0
    many = share(range(2, 80))
    monkeypatch.setattr(dissemination, "SEEKERS", 1000)
    assert many < share(range(2, 80))


def test_a_peer_that_waits_for_a_reply_skips_one_tick_and_has_at_most_two_open_requests():
    hand = Hand(peer(1))
    hand.start()
    hand.tell(*(record(i) for i in MATES), now=0.0)
    sent = []
    while (now := hand.machine.wake_at()) < 15.0:
        before = len(hand.sent(Digest))
        hand.machine.wake(now)
        hand.settle()
        sent += [now] * (len(hand.sent(Digest)) - before)
    first, second = sent
    shortest, _ = JITTER
    assert second - first >= 2 * shortest  # seconds, of periods of one


def test_a_peer_without_known_members_skips_no_tick():
    hand = Hand(peer(1, contacts=(address(20), address(21))))
    hand.start()
    sent = []
    while len(sent) < 2:
        before, now = len(hand.sent(Digest)), hand.machine.wake_at()
        hand.machine.wake(now)
        hand.settle()
        sent += [now] * (len(hand.sent(Digest)) - before)
    assert sent[1] - sent[0] <= JITTER[1]
