"""With which peers a peer gossips while it joins. The tests drive peer 1 by hand."""

import pytest
from support.rounds.hand_driven_round import Driver, address, keys, open_round, peer, record

from p2p_labeldp.protocol.gossip import dissemination
from p2p_labeldp.protocol.gossip.dissemination import OVERDUE_PERIODS
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest_first
from p2p_labeldp.protocol.gossip.tree import TRIES
from p2p_labeldp.protocol.manifest import Deadlines, nonce_for
from p2p_labeldp.protocol.messages import Contact, Digest, Done, Offer, Place, Push

SEEDS = range(1, 9)  # of what peer 1 draws
LONG = open_round(deadlines=Deadlines(join=100.0, exchange=108.0, closing=116.0, report=124.0))


def by_nearness(numbers, opened=LONG):
    number_of = {keys(i).peer_id: i for i in numbers}
    return [number_of[one] for one in nearest_first(number_of, meeting_point(opened.round_id, 0))]


ORDER = by_nearness(range(1, 200))
NEARER, FARTHER = ORDER[: ORDER.index(1)], ORDER[ORDER.index(1) + 1 :]
ROOT, OUTSIDERS = NEARER[0], (300, 301, 302)


def nothing(_number):
    return Offer((), b"")


def naming(*numbers, cluster=1):
    """A reply of another cluster's peer that names members of the own cluster."""
    named = tuple(Contact(keys(i).peer_id, 0, Place(f"peer-{i}", 7000)) for i in numbers)
    return Offer((), b"", named, cluster=cluster)


def asked(*, knows=(), contacts=(), seed=1, reply=nothing, until=OVERDUE_PERIODS - 1.0, opened=LONG, **own):
    """Returns the peers that peer 1 asks, in order. ``reply`` returns the reply of each one, or None."""
    driver = Driver(peer(1, contacts=tuple(address(i) for i in contacts), seed=seed, opened=opened, **own))
    driver.start()
    if opened.manifest.patience:
        driver.answer(driver.sent(Push)[0], Done(), 0.0)  # the learner registers its record
    if knows:
        driver.machine._joining.gossip.exchanges.absorb(tuple(record(i, opened=opened) for i in knows), None, 0.0)
    asked, now = [], 0.0
    while now <= until:
        for send in driver.sent(Digest)[len(asked) :]:
            asked.append(int(send.to.host.removeprefix("peer-")))
            offer = reply(asked[-1])
            driver.fail(send, "timeout", now) if offer is None else driver.answer(send, offer, now)
        if len(driver.sent(Digest)) == len(asked):
            now = driver.machine.wake_at()
            driver.machine.wake(now)
            driver.settle()
    return asked


@pytest.mark.parametrize("seed", SEEDS)
def test_a_member_passes_its_records_to_the_nearest_member_once_and_is_then_silent(seed):
    assert asked(knows=[*NEARER[:3], *FARTHER[:5]], contacts=OUTSIDERS, seed=seed) == [ROOT]


def test_a_root_asks_other_clusters_and_no_member():
    assert set(asked(knows=FARTHER[:8], contacts=OUTSIDERS, reply=lambda _: naming(), until=1.5)) == set(OUTSIDERS)


def test_a_root_asks_its_nearest_contact_first_and_stops_searching_when_it_meets_a_nearer_member():
    def reply(number):
        return naming(ROOT) if number in OUTSIDERS else Offer((record(ROOT, opened=LONG),), b"")

    assert asked(contacts=OUTSIDERS, reply=reply) == [by_nearness(OUTSIDERS)[0], ROOT]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_member_whose_parent_is_silent_asks_random_members_at_once(seed):
    everybody = asked(knows=[ROOT, *FARTHER[:9]], seed=seed, reply=lambda i: None if i == ROOT else nothing(i))
    assert everybody[0] == ROOT
    assert len(set(everybody)) > 2


def test_a_parent_that_always_asks_for_more_gets_only_a_few_tries():
    everybody = asked(knows=[ROOT, *FARTHER[:40]], reply=lambda i: Offer((), b"abc" if i == ROOT else b""))
    assert everybody[:TRIES] == [ROOT] * TRIES
    assert ROOT not in everybody[TRIES:]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_member_to_which_nothing_comes_down_asks_random_members(seed):
    assert len(set(asked(knows=[ROOT, *FARTHER[:9]], seed=seed, until=3.0 * OVERDUE_PERIODS))) > 2


def test_near_the_join_deadline_a_member_does_not_wait_for_the_root():
    short = open_round(deadlines=Deadlines(join=10.0, exchange=18.0, closing=26.0, report=40.0))
    members = by_nearness(range(1, 30), short)
    assert members[0] != 1
    assert len(set(asked(knows=[i for i in members if i != 1], opened=short))) > 1


def test_a_named_peer_that_is_a_known_member_by_now_is_not_asked():
    """A peer names two members, and the first one has the record of the second."""
    first, second = FARTHER[:2]

    def reply(number):
        both = tuple(record(i, opened=LONG) for i in (first, second))
        return naming(first, second) if number == 300 else Offer(both, b"")

    assert [i for i in asked(contacts=(300,), reply=reply, until=1.5) if i != 300] == [first]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_silent_peer_is_not_asked_again_when_others_name_it(seed):
    """All peers name the one nearest to the rendezvous point, even if it has crashed."""
    everybody = asked(contacts=OUTSIDERS, seed=seed, reply=lambda number: None if number == 2 else naming(2))
    assert everybody.count(2) == 1
    assert set(OUTSIDERS) <= set(everybody)


def test_in_the_fallback_of_a_large_cluster_only_some_members_ask_other_clusters(monkeypatch):
    """The smaller the cluster, the more likely there are members that none of them knows."""

    def share():
        members = [ROOT, *FARTHER[:40], *NEARER[1:40]]
        found = [asked(knows=members, contacts=(300,), seed=seed, reply=lambda _: None) for seed in range(20)]
        return sum(300 in everybody for everybody in found) / len(found)

    many = share()
    monkeypatch.setattr(dissemination, "SEEKERS", 1000)
    assert many < share()


def test_a_peer_has_at_most_two_open_requests():
    driver = Driver(peer(1, contacts=tuple(map(address, range(20, 30)))))
    driver.start()
    while (now := driver.machine.wake_at()) < 15.0:
        driver.machine.wake(now)
        driver.settle()
    assert len(driver.sent(Digest)) == 2


def test_a_root_whose_search_has_stalled_asks_members_which_may_know_another_root():
    awaited = open_round(deadlines=LONG.manifest.deadlines, quorum=50, nonce=nonce_for(86_400, bytes(16)))
    order = by_nearness(range(1, 200), awaited)
    farther = order[order.index(1) + 1 :][:8]
    partners = asked(knows=farther, contacts=OUTSIDERS, opened=awaited, until=3.0, fan_out=1)
    assert set(partners) & set(farther)


def test_a_lone_peer_keeps_searching_in_each_long_period_of_a_patient_round():
    deadlines = Deadlines(join=7000.0, exchange=7100.0, closing=7200.0, report=7300.0)
    large = open_round(deadlines=deadlines, quorum=50, gossip_period=18.0, nonce=nonce_for(86_400, bytes(16)))
    partners = asked(contacts=OUTSIDERS, reply=lambda _: None, opened=large, until=14 * 18.0, fan_out=1)
    assert len(partners) >= 11  # even if every pause has the largest jitter
