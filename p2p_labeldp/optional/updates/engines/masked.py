"""Runs rounds of masked updates, as arrays or on the virtual network. A seed gives the same model on both."""

import random
import time
from collections.abc import Callable
from functools import partial

import msgspec

from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.events import Averaged, Event
from p2p_labeldp.mechanisms.rounded_gaussian import Integers
from p2p_labeldp.optional.updates.engines.interface import PUBLIC_SEED, Trained, TrainedModel, UpdateStudy
from p2p_labeldp.optional.updates.engines.population import SeededPeers
from p2p_labeldp.optional.updates.engines.virtual import LEARNER
from p2p_labeldp.optional.updates.mechanisms.masked_average import MaskedAverage
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.protocol.masked_rounds import MaskedAggregator, MaskedContributor
from p2p_labeldp.protocol.summing.lists import SumParameters, digest
from p2p_labeldp.protocol.summing.member import channel_key
from p2p_labeldp.randomness import Replay, ShareWords
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.virtual.network import VirtualNetwork


class MaskedRun:
    """A seeded run in which peers add up their noisy updates under masks."""

    def __init__(self, study: UpdateStudy, average: MaskedAverage) -> None:
        self._peers = SeededPeers(study)
        self._average = average
        self._seed = self._peers.seed
        self._manifest = self._peers.manifest

    def population(self, on_event: Callable[[Event], None]) -> Trained:
        """Runs all rounds without messages. It computes the sums directly, because masks do not change them."""
        began = time.monotonic()
        parameters = self._peers.model.initial(PUBLIC_SEED)
        peers = len(self._peers.local)
        for number in range(self._manifest.rounds):
            total = self._average.noise(ShareWords(self._seed, number), members=peers)
            for update in self._peers.updates(self._peers.cohort(number), parameters):
                total += self._average.to_integers(update)
            parameters = self._manifest.step(parameters, self._average.of(total))
            on_event(Averaged(peer="learner", round=number, answers=peers))
        return Trained(model=self._make_trained_model(parameters, complete=True), seconds=time.monotonic() - began)

    def virtual(self, on_event: Callable[[Event], None]) -> Trained:
        """Runs all rounds on the in-memory network, with real masks and secret shares."""
        network = VirtualNetwork(rng=random.Random(self._seed))  # noqa: S311  latencies are no secret
        learner, peers = self.parties()
        for address, peer in peers.items():
            network.begin(peer, address)
        network.begin(learner, LEARNER)
        forwarded = 0
        while (due := learner.wake_at()) is not None:
            network.run(until=due)
            for event in network.events[forwarded:]:
                on_event(event)
            forwarded = len(network.events)
        complete = sum(isinstance(event, Averaged) for event in network.events) == self._manifest.rounds
        model = self._make_trained_model(learner.parameters, complete=complete)
        over = max((event.at for event in network.events), default=0.0)  # the clock runs on to timers of past rounds
        return Trained(model=model, facts=network.events, messages=network.messages, seconds=over)

    def parties(self) -> tuple[MaskedAggregator, dict[Address, MaskedContributor]]:
        """Creates the state machines of the learner and the peers."""
        secrets = [Replay(self._seed, ordinal).identity() for ordinal in range(len(self._peers.local))]
        keys = transparent_keys(b"learner")
        rings = list(map(transparent_keys, secrets))
        addresses = {ring.peer_id: Address(ring.peer_id, f"peer-{i}", 1) for i, ring in enumerate(rings)}
        terms = SumParameters(
            round_id=digest(msgspec.msgpack.encode(self._manifest)),
            roster=digest(b"".join(addresses)),
            members=tuple(addresses),
            group=self._average.group,
            length=self._average.dimension,
            learner=keys.peer_id,
            round_key=keys.sealing_public,
        )
        channel_keys = [channel_key(secret, terms.round_id).public for secret in secrets]
        rounds = self._manifest.rounds
        peers = {
            addresses[ring.peer_id]: MaskedContributor(
                terms,
                rounds=rounds,
                keys=ring,
                secret=secrets[i],
                others=channel_keys,
                values=partial(self._noisy_vector, i),
            )
            for i, ring in enumerate(rings)
        }
        initial = self._peers.model.initial(PUBLIC_SEED)
        learner = MaskedAggregator(
            terms, manifest=self._manifest, average=self._average, initial=initial, keys=keys, addresses=addresses
        )
        return learner, peers

    def _noisy_vector(self, ordinal: int, number: int, parameters: Vector) -> Integers:
        """Returns one peer's noisy vector. An unsampled peer also computes its update, to prevent a timing leak."""
        takes_part = self._manifest.takes_part(Replay(self._seed, ordinal).sampling_word(round_id=b"", number=number))
        noise = self._average.noise(ShareWords(self._seed, number, first=ordinal), members=1)
        [update] = self._peers.updates([ordinal], parameters)
        return noise + takes_part * self._average.to_integers(update)

    def _make_trained_model(self, parameters: Vector, *, complete: bool) -> TrainedModel:
        """Returns the result of the run. Cohort sizes come from the seed, because the learner does not know them."""
        cohorts = tuple(len(self._peers.cohort(number)) for number in range(self._manifest.rounds))
        return TrainedModel(
            parameters=tuple(parameters.tolist()), cohorts=cohorts, participations={}, complete=complete
        )
