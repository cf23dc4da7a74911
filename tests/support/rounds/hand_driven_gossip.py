"""Drives the gossip of peer 1 of ``hand_driven_round``."""

import math

from p2p_labeldp.protocol.gossip.dissemination import OVERDUE_PERIODS
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest_first
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Contact, Digest, Done, Offer, Place, Push
from support.rounds.hand_driven_round import address, keys, open_round, peer_records, started_peer

LONG_ROUND = open_round(deadlines=Deadlines(join=100.0, exchange=108.0, closing=116.0, report=124.0))
EMPTY_OFFER = Offer((), b"")


def by_distance(numbers, opened=LONG_ROUND):
    """Sorts peers by their distance from the rendezvous point of cluster 0. The nearest member is the root."""
    number_of = {keys(number).peer_id: number for number in numbers}
    point = meeting_point(opened.round_id, 0)
    return [number_of[peer_id] for peer_id in nearest_first(number_of, point)]


ORDER = by_distance(range(1, 200))
NEARER = ORDER[: ORDER.index(1)]  # than peer 1
FARTHER = ORDER[ORDER.index(1) + 1 :]
ROOT = NEARER[0]
OUTSIDERS = (300, 301, 302)  # members of another cluster


def referral_to(*members, cluster=0):
    """Returns the reply of an outsider that knows these members of a cluster."""
    contacts = tuple(Contact(keys(member).peer_id, cluster, Place(f"peer-{member}", 7000)) for member in members)
    return Offer((), b"", contacts, cluster=1)


def gossiping_peer(*, knows=(), contacts=(), opened=LONG_ROUND, queue_quota=math.inf, **changes):
    """Returns peer 1 before its first tick. With a ``queue_quota``, each request waits until the test moves it."""
    driver = started_peer(contacts=tuple(map(address, contacts)), opened=opened, **changes)
    if opened.manifest.grace_period:
        driver.answer(driver.sent(Push)[0], Done(), 0.0)  # the learner confirms its record
    driver.machine.queue_quota = queue_quota
    if knows:
        driver.push_records(*peer_records(knows, opened=opened), now=0.0)
    return driver


def recipient_of(request):
    return int(request.to.host.removeprefix("peer-"))


def gossip_partners(
    *,
    knows=(),
    contacts=(),
    replies=None,
    other_reply=EMPTY_OFFER,
    until=OVERDUE_PERIODS - 1.0,
    opened=LONG_ROUND,
    is_behind=False,
    **changes,
):
    """Returns the peers that peer 1 asks, in order.

    Args:
        knows: The members whose records it has from the start.
        contacts: Its bootstrap peers.
        replies: The reply of some peers. None lets each request time out.
        other_reply: The reply of all other peers.
        is_behind: Whether the learner has told it that it lacks records.
    """
    replies = replies or {}
    driver = gossiping_peer(knows=knows, contacts=contacts, opened=opened, **changes)
    if is_behind:
        driver.machine._joining.gossip.reply_to_survey(Offer((), b"", differs=True), 0.0)
    partners = []
    now = 0.0
    while now <= until:
        for request in driver.open_requests(Digest):
            partner = recipient_of(request)
            partners.append(partner)
            reply = replies.get(partner, other_reply)
            if reply is None:
                driver.fail(request, "timeout", now)
            else:
                driver.answer(request, reply, now)
        if not driver.open_requests(Digest):
            now = fire_next_timer(driver)
    return partners


def fire_next_timer(driver):
    """Returns the time of that timer. Unlike ``Driver.run``, this leaves the gossip requests open."""
    due = driver.machine.wake_at()
    driver.machine.wake(due)
    driver.settle()
    return due


def wait(driver, until):
    """Fires the timers up to this time, and leaves the gossip requests open."""
    while driver.machine.wake_at() <= until:
        fire_next_timer(driver)
