"""Rendezvous points and hubs, where the members of a cluster find each other."""

import math

import pytest
from support.rounds.hand_driven_round import OPENED, peer_ids

from p2p_labeldp.protocol.gossip.rendezvous import MEMBERS_A_HUB, distance, hubs, meeting_point


def test_rendezvous_points_differ_by_cluster_and_round():
    other = bytes(32)
    assert len({meeting_point(OPENED.round_id, 0), meeting_point(OPENED.round_id, 1), meeting_point(other, 0)}) == 3


def test_distance_is_the_exclusive_or_of_the_first_64_bits():
    assert distance(b"\x00" * 7 + b"\x05" + b"\xff" * 24, b"\x00" * 7 + b"\x03" + b"\x00" * 24) == 6
    assert distance(b"\x80" + bytes(31), bytes(32)) == 1 << 63


@pytest.mark.parametrize("size", [1, 2, MEMBERS_A_HUB, MEMBERS_A_HUB + 1, 300])
def test_there_is_one_hub_for_each_64_members_and_hubs_are_nearest(size):
    members, point = peer_ids(range(1, size + 1)), meeting_point(OPENED.round_id, 0)
    found = hubs(members, point)
    assert len(found) == math.ceil(size / MEMBERS_A_HUB)
    assert found == sorted(members, key=lambda one: distance(one, point))[: len(found)]
    assert set(hubs(members[::-1], point)) == set(found)
