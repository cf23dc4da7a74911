"""Rendezvous points and hubs, where the members of a cluster find each other."""

import math

import pytest
from support.rounds.hand_driven_round import OPENED, peer_ids

from p2p_labeldp.protocol.gossip.rendezvous import MEMBERS_A_HUB, distance, hubs, meeting_point


def test_rendezvous_points_differ_by_cluster_and_round():
    point = meeting_point(OPENED.round_id, 0)
    of_another_cluster = meeting_point(OPENED.round_id, 1)
    of_another_round = meeting_point(bytes(32), 0)
    assert len({point, of_another_cluster, of_another_round}) == 3


def test_distance_is_the_exclusive_or_of_the_first_64_bits():
    assert distance(b"\x00" * 7 + b"\x05" + b"\xff" * 24, b"\x00" * 7 + b"\x03" + b"\x00" * 24) == 6
    assert distance(b"\x80" + bytes(31), bytes(32)) == 1 << 63


@pytest.mark.parametrize("size", [1, 2, MEMBERS_A_HUB, MEMBERS_A_HUB + 1, 300])
def test_there_is_one_hub_for_each_64_members_and_hubs_are_nearest(size):
    members = peer_ids(range(1, size + 1))
    point = meeting_point(OPENED.round_id, 0)
    by_distance = sorted(members, key=lambda member: distance(member, point))
    nearest = by_distance[: math.ceil(size / MEMBERS_A_HUB)]
    assert hubs(members, point) == nearest
    assert set(hubs(members[::-1], point)) == set(nearest)
