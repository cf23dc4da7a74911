"""A peer's key does not open its masked vector once the round is over."""

from contextlib import closing

import msgspec
import numpy as np
import pytest
from support.rounds.deployed_rounds import KEYS, LEARNER, ROUND_KEYS, SUM, DeployedRound

from p2p_labeldp.events import Outcome
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.round_outcome import collected
from p2p_labeldp.protocol.stored_events import Abandoned, CommittedTo, EndedIn, JoinedAs, ReportedAs, TookList
from p2p_labeldp.protocol.summing import counts
from p2p_labeldp.protocol.summing.lists import MaskedVector

ME = KEYS[0].peer_id


def overheard(played, *states):
    """Runs a round. Returns the first event of each type that peer 0 stores."""
    events = {}
    assert played.play(*states, stored=lambda _, event: events.setdefault(type(event), event)) == "reported"
    return events


def repeated(played, state, joined, events):
    """Returns the masked vector that peer 0 makes from its key, ``joined``, and the learner's messages."""
    with closing(Store(state, peer_id=ME.hex())) as store:
        store(joined)
        store(events[CommittedTo])
        peer = played.peer(0, store=store)
    peer.start(20.0)
    reply = peer.receive(wire.decode(events[TookList].request), LEARNER.peer_id, 20.0)
    return numbers(played, reply.sealed, reply.roster) if hasattr(reply, "sealed") else None


def numbers(played, sealed, roster):
    parameters = counts.terms_of(played.opened, roster=roster, members=tuple(sorted(keys.peer_id for keys in KEYS)))
    content = ROUND_KEYS.open(sealed, info=parameters.info("vector", ME))
    return np.frombuffer(msgspec.msgpack.decode(content, type=MaskedVector).numbers, dtype="<u4").tolist()


def test_the_key_repeats_a_masked_vector_during_the_round_but_not_with_the_state_after_it(tmp_path):
    played = DeployedRound(**SUM)
    events = overheard(played, tmp_path / "state")
    sent = numbers(played, events[ReportedAs].sealed, played.learner.rosters[0].digest)
    with closing(Store(tmp_path / "state", peer_id=ME.hex())) as store:
        left = store.facts()[0]
    assert repeated(played, tmp_path / "during", events[JoinedAs], events) == sent
    assert repeated(played, tmp_path / "after", left, events) is None  # it cannot even decrypt its secret shares


def test_the_same_keys_draw_other_noise_in_the_same_round_and_roster():
    """The noise has a scale of 1,000. So four sums are equal with a probability below 1e-9."""
    rounds = [DeployedRound(**SUM, target_epsilon=0.001)]
    rounds += [DeployedRound(envelope=rounds[0].envelope) for _ in range(3)]
    assert [played.play() for played in rounds] == ["reported"] * 4
    assert len({played.learner.rosters[0].digest for played in rounds}) == 1
    assert len({collected(played.learner).counted[0].counts for played in rounds}) > 1


@pytest.mark.parametrize("abandoned", [False, True])
def test_no_file_has_the_secret_when_the_round_has_ended(tmp_path, abandoned):
    joined = overheard(DeployedRound(**SUM), tmp_path / "first")[JoinedAs]
    (place := tmp_path / "peer").mkdir()

    def on_disk():
        return any(joined.round_secret in file.read_bytes() for file in place.iterdir())

    with closing(Store(place / "state", peer_id=ME.hex())) as store:
        for size in (10, 3000, 500, 70_000, 1500):  # a restart at another address stores the secret again
            store(joined)
            store(TookList(peer="me", request=bytes(size)))
        assert (len(joined.round_secret), on_disk()) == (32, True)
        end = {"peer": "me", "round_id": joined.round_id}
        store(Abandoned(**end) if abandoned else EndedIn(outcome=Outcome.REPORTED, **end))
        assert not on_disk()  # the file is still open, and has its write-ahead log
