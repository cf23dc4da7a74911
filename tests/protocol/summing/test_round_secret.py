"""A peer's key does not open its masked vector once the round is over."""

from contextlib import closing

import pytest
from support.rounds.deployed_rounds import KEYS, SUM, DeployedRound
from support.rounds.hand_driven_sum import decode_vector
from support.rounds.round_setup import LEARNER, ROUND_KEYS

from p2p_labeldp.events import Outcome
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Refusal
from p2p_labeldp.protocol.round_outcome import collected
from p2p_labeldp.protocol.stored_events import Abandoned, CommittedTo, EndedIn, JoinedAs, ReportedAs, TookList
from p2p_labeldp.protocol.summing import counts

ME = KEYS[0].peer_id


def first_stored_events(deployed, state_file):
    """Runs a round. Returns the first event of each type that peer 0 stores."""
    events = {}

    def note_event(_store, event):
        events.setdefault(type(event), event)

    assert deployed.play(state_file, stored=note_event) == Outcome.REPORTED
    return events


def reply_to_the_dealers(deployed, state, joined, events):
    """Returns what peer 0 replies to the recorded list of dealers, if it has its key and the event ``joined``."""
    with closing(Store(state, peer_id=ME.hex())) as store:
        store(joined)
        store(events[CommittedTo])
        peer = deployed.peer(0, store=store)
    peer.start(20.0)
    return peer.receive(wire.decode(events[TookList].request), LEARNER.peer_id, 20.0)


def masked_numbers(deployed, sealed):
    members = tuple(sorted(keys.peer_id for keys in KEYS))
    terms = counts.parameters_of(deployed.opened, roster=deployed.learner.rosters[0].digest, members=members)
    content = ROUND_KEYS.open(sealed, info=terms.info("vector", ME))
    return decode_vector(content).tolist()


def test_the_key_repeats_a_masked_vector_during_the_round_but_not_with_the_state_after_it(tmp_path):
    deployed = DeployedRound(**SUM)
    events = first_stored_events(deployed, tmp_path / "state")
    reply = reply_to_the_dealers(deployed, tmp_path / "during", events[JoinedAs], events)
    assert masked_numbers(deployed, reply.sealed) == masked_numbers(deployed, events[ReportedAs].sealed)

    with closing(Store(tmp_path / "state", peer_id=ME.hex())) as store:
        joined_after_the_round = store.facts()[0]
    reply = reply_to_the_dealers(deployed, tmp_path / "after", joined_after_the_round, events)
    assert reply == Refusal("refused")  # it cannot even decrypt its secret shares


@pytest.mark.medium
def test_the_same_keys_draw_other_noise_in_the_same_round_and_roster():
    """The noise has a scale of 1,000. So four sums are equal with a probability below 1e-9."""
    rounds = [DeployedRound(**SUM, target_epsilon=0.001)]
    rounds += [DeployedRound(envelope=rounds[0].envelope) for _ in range(3)]
    assert [deployed.play() for deployed in rounds] == [Outcome.REPORTED] * 4
    assert len({deployed.learner.rosters[0].digest for deployed in rounds}) == 1
    assert len({collected(deployed.learner).counted[0].counts for deployed in rounds}) > 1


@pytest.mark.parametrize("abandoned", [False, True])
def test_no_file_has_the_secret_when_the_round_has_ended(tmp_path, abandoned):
    joined = first_stored_events(DeployedRound(**SUM), tmp_path / "first")[JoinedAs]
    assert len(joined.round_secret) == 32
    folder = tmp_path / "peer"
    folder.mkdir()

    def is_on_disk():
        return any(joined.round_secret in file.read_bytes() for file in folder.iterdir())

    with closing(Store(folder / "state", peer_id=ME.hex())) as store:
        for size in (10, 3000, 500, 70_000, 1500):  # a restart at another address stores the secret again
            store(joined)
            store(TookList(peer="me", request=bytes(size)))
        assert is_on_disk()
        end = {"peer": "me", "round_id": joined.round_id}
        store(Abandoned(**end) if abandoned else EndedIn(outcome=Outcome.REPORTED, **end))
        assert not is_on_disk()  # the file is still open, and has its write-ahead log
