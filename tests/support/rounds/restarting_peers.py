"""A round on the virtual network with state files, crashes and restarts."""

import random
from dataclasses import replace
from functools import partial

import msgspec

from p2p_labeldp import randomness
from p2p_labeldp.auditing.no_repeats import violations
from p2p_labeldp.engines.interface import of_study, peer_specs
from p2p_labeldp.engines.virtual import Killed, VirtualNetwork, transparent_keys
from p2p_labeldp.events import Ended, Flipped
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import Ask, GetPool
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.round_outcome import collected
from p2p_labeldp.randomness import Stream
from p2p_labeldp.runtime.address import Address

LEARNER = "learner"


class Disk:
    """Stored events of one party. A restart does not find those of the classes in ``loses``."""

    state_id = "5a" * 16

    def __init__(self, lives, name, loses):
        self._lives, self.name, self.written, self._loses = lives, name, [], loses

    def facts(self):
        return [event for event in self.written if not isinstance(event, self._loses)]

    def ledger(self):
        return Ledger(event for event in self.facts() if isinstance(event, Flipped))

    def __call__(self, event):
        self._lives.persisting(self, event)


class Taped(VirtualNetwork):
    """Records every endorsement, and every label request of the rule of 0.2.0."""

    def __init__(self, **parameters):
        super().__init__(**parameters)
        self.asks = []
        self.endorsements = set()

    def _send(self, process, send):
        if isinstance(send.message, Ask):
            self.asks.append((process.address.peer_id, send.to.peer_id))
        if isinstance(send.message, GetPool) and send.message.endorsement:
            self.endorsements.add((process.address.peer_id, send.message.endorsement))
        super()._send(process, send)


class RestartingRound:
    """One local round, in which a party can crash and restart.

    Args:
        study: As for ``virtual.play``. Its ``terms.adversary`` selects the rule.
        kill: Index of the stored event that crashes its party, among all stored events of the round.
        before: Whether the party crashes before the event is stored. Otherwise it crashes before the next effect.
        away: Seconds until it is started again; None for never.
        moved: Whether it restarts with another address, and a clock that was set back.
        loses: Classes of events that a restart does not find. This switches the defence off.
        fresh_randomness: Whether a restart has new randomness, so that only stored events repeat a choice.
    """

    def __init__(self, study, *, kill=None, before=False, away=0.3, moved=False, loses=(), fresh_randomness=False):
        self.study, self._kill, self._before, self._away, self.moved = study, kill, before, away, moved
        self._fresh_randomness = fresh_randomness
        self.victim, self.fatal = None, None
        self.stored = []
        self.network = Taped(rng=random.Random(study.seed))
        self.keys, self._round_keys = transparent_keys(b"learner"), transparent_keys(b"round")
        parameters = study.terms.manifest(round_key=self._round_keys.sealing_public, opened=0.0)
        self.envelope = manifests.sign(msgspec.structs.replace(parameters, nonce=bytes(16)), self.keys)
        self.opened = manifests.open_manifest(self.envelope, keys=self.keys, learner=self.keys.peer_id)
        rings = [transparent_keys(randomness.replay(study.seed, i).identity()) for i in range(len(study))]
        where = Address(self.keys.peer_id, "learner", 1)
        places = [(f"peer-{i}", 1) for i in range(len(study))]
        specs = peer_specs(
            study, secrets=[None] * len(study), ids=[ring.peer_id for ring in rings], places=places, learner=where
        )
        self.disks = {name: Disk(self, name, loses) for name in (*range(len(study)), LEARNER)}
        self.parties = [
            replace(of_study(spec, ring), store=self.disks[i], sequence=7)
            for i, (spec, ring) in enumerate(zip(specs, rings, strict=True))
        ]
        self.starts = dict.fromkeys(self.disks, 0)
        self._where = where
        self.machines = {}
        self.start(LEARNER)
        for i in range(len(study)):
            self.network.at(randomness.word(study.seed, Stream.TIMING, i, 1) / 2**64, partial(self.start, i))

    def start(self, name):
        """Starts a party, or starts it again."""
        self.starts[name] += 1
        disk = self.disks[name]
        if name == LEARNER:
            machine, address = self._collector(), self._where.address()
        else:
            party = self.parties[name]
            if self.starts[name] > 1 and self.moved:
                party = replace(party, host=f"elsewhere-{name}", sequence=3)
            if self.starts[name] > 1 and self._fresh_randomness:
                party = replace(party, coins=randomness.replay(1000 * self.starts[name] + self.study.seed, name))
            if not self._has_manifest(party):
                self.starts[name] -= 1
                self.network.at(self.network.now + 0.5, partial(self.start, name))
                return
            machine = party.peer(self.opened)
            address = Address(party.keys.peer_id, party.host, party.port).address()
        self.machines[name] = machine
        self.network.add(machine, address, store=disk)

    def _has_manifest(self, party):
        try:
            return self.network.request(self.keys.peer_id, party.manifest_request(), party.keys.peer_id) is not None
        except KeyError:  # the learner is away
            return False

    def _collector(self):
        return Collector.restore(
            self.disks[LEARNER].facts(),
            envelope=self.envelope,
            opened=self.opened,
            keys=self.keys,
            round_keys=self._round_keys,
            rng=random.Random(self.study.seed + 1),
            adversary=self.study.terms.adversary,
        )

    def persisting(self, disk, event):
        """Called with each event before it is stored."""
        fatal = len(self.stored) == self._kill
        self.stored.append(event)
        if not (fatal and self._before):
            disk.written.append(event)
        if fatal:
            self.victim, self.fatal = disk.name, event
            if self._away is not None:
                self.network.at(self.network.now + self._away, partial(self.start, disk.name))
            raise Killed

    def play(self):
        self.network.run(self.study.terms.deadlines.report + GRACE_SECONDS + 60)  # time for parties that restart late
        return self

    # -- what happened ----------------------------------------------------------------------------------------------

    @property
    def collected(self):
        return collected(self.machines[LEARNER])

    @property
    def facts(self):
        return [event for disk in self.disks.values() for event in disk.written]

    def ends(self):
        """Returns outcome and reason of each peer."""
        return {event.peer: (event.outcome, event.reason) for event in self.facts if isinstance(event, Ended)}

    def violations(self):
        found = violations(self.facts, reports={report.peer: report.label for report in self.collected.reports})
        asked = {}
        for sender, member in self.network.asks:
            if asked.setdefault(sender, member) != member:
                found.append("an ask left for a second member")
        if len(dict(self.network.endorsements)) < len(self.network.endorsements):
            found.append("a peer endorsed a second pool")
        return found
