"""Settings of a local run reach each of its peers, also through a pipe."""

import dataclasses

import msgspec

from p2p_labeldp.engines.interface import PeerSpec, draw_secrets, local_peer_setup, peer_specs
from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.runtime.address import Address


def test_a_policy_reaches_every_peer_unchanged(round_of):
    policy = Policy(
        epsilon=1.0, local_epsilon=3.0, colluders=2, colluder_epsilon=2.0, classes=("a",), learner=bytes(32)
    )
    local = dataclasses.replace(round_of(sizes=(5,)), policy=policy)
    places = [("127.0.0.1", 1 + i) for i in range(5)]
    ids = [bytes([i]) * 32 for i in range(5)]
    specs = peer_specs(local, secrets=[None] * 5, ids=ids, places=places, learner=Address(bytes(32), "l", 1))
    arrived = msgspec.msgpack.decode(msgspec.msgpack.encode(specs), type=list[PeerSpec])
    assert arrived == specs
    assert {local_peer_setup(spec, transparent_keys(b"x")).policy for spec in arrived} == {policy}


def test_without_a_seed_every_peer_has_only_a_new_secret(round_of):
    local = round_of(sizes=(5,))
    unseeded = dataclasses.replace(local, seed=None)
    assert draw_secrets(local) == [None] * 5
    first, second = draw_secrets(unseeded), draw_secrets(unseeded)
    assert len({*first, *second}) == 10
    assert {len(secret) for secret in first} == {32}
    places, ids = [(f"host-{i}", 1) for i in range(5)], [bytes([i]) * 32 for i in range(5)]
    specs = peer_specs(unseeded, secrets=first, ids=ids, places=places, learner=Address(bytes(32), "l", 1))
    words = {spec.coins().flip_word(label_id="a", flip_probability=0.1) for spec in specs}
    assert len(words) == 5
    assert all(spec.seed is None for spec in specs)
    back = msgspec.msgpack.decode(msgspec.msgpack.encode(specs[0]), type=PeerSpec)
    assert back.coins().identity() == specs[0].coins().identity()
