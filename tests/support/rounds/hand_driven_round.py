"""A round that is small enough to drive by hand: real keys, three clusters on a line, one tested peer."""

from functools import lru_cache

import msgspec

from p2p_labeldp import randomness
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Answered, Ended, Flipped
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.learner.collector import Collector, CollectorState
from p2p_labeldp.protocol.manifest import Deadlines, Manifest
from p2p_labeldp.protocol.messages import (
    STATE_BYTES,
    Ask,
    Digest,
    Done,
    GetManifest,
    GetRoster,
    Offer,
    Probe,
    Push,
    RosterReply,
    Topic,
)
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Persist, Send

LEARNER, ROUND = Keys(b"L" * 32), Keys(b"R" * 32)
LEARNER_ADDRESS = Address(LEARNER.peer_id, "learner", 1)
DEADLINES = Deadlines(join=16.0, exchange=24.0, closing=32.0, report=40.0)
CLASSES = ("no", "yes")
MEMBERS = (1, 2, 3, 4, 5)  # the cluster of most tests; h = 5


@lru_cache
def keys(number):
    """Returns the keys of one party. All parties have different ones."""
    return Keys(number.to_bytes(32, "big"))


def address(number):
    return Address(keys(number).peer_id, f"peer-{number}", 7000)


def manifest(**changes):
    clustering = Clustering(
        mean=[0.0, 0.0], scale=[1.0, 1.0], centroids=[[0, 0], [10, 0], [20, 0]], cluster_of_centroid=[0, 1, 2]
    )
    values = {
        "classes": CLASSES,
        "clustering": clustering.to_payload(),
        "target_epsilon": 1.0,
        "flip_probability": None,
        "tolerated_loss": 0.05,
        "minimum_size": 3,
        "deadlines": DEADLINES,
        "gossip_period": 1.0,
        "round_key": ROUND.sealing_public,
        "study": True,
        "opened": 0.0,
        "nonce": bytes(16),
    }
    return Manifest(**{**values, **changes})


def open_round(**changes):
    """Returns a verified manifest."""
    envelope = manifests.sign(manifest(**changes), LEARNER)
    return manifests.open_manifest(envelope, keys=LEARNER, learner=LEARNER.peer_id)


OPENED = open_round()


def unsigned_record(number, *, opened=OPENED, **changes):
    values = {
        "round_id": opened.round_id,
        "cluster": 0,
        "host": f"peer-{number}",
        "port": 7000,
        "sealing_key": keys(number).sealing_public,
        "sequence": 0,
        "expires": DEADLINES.report,
        "ordinal": number,
    }
    return PeerRecord(**{**values, **changes})


def record(number, *, opened=OPENED, **changes):
    """Returns the signed record of a peer."""
    return sign_record(unsigned_record(number, opened=opened, **changes), keys(number))


def peer_ids(numbers):
    return tuple(keys(number).peer_id for number in numbers)


def state_id(number):
    return keys(number).peer_id[:STATE_BYTES]


def roster(members=MEMBERS, *, opened=OPENED, signer=LEARNER, adversary=None, **changes):
    """Returns a signed roster, as an honest learner creates it except for ``changes``.

    Without ``adversary``, it follows the rule of 0.2.0.
    """
    parameters = opened.manifest
    plan = rosters.plan_for(max(len(members), 2), parameters, rule=Rule.CURIOUS if adversary else Rule.VERSION_0_2)
    values = {
        "round_id": opened.round_id,
        "cluster": 0,
        "members": b"".join(peer_ids(members)),
        "delta": plan.delta,
        "holding_minimum": plan.holding_minimum,
        "flip_probability": plan.flip_probability,
        "adversary": adversary,
        "states": b"".join(map(state_id, members)) if adversary == "malicious" else b"",
    }
    return signer.sign(rosters.KIND, msgspec.msgpack.encode(rosters.Roster(**{**values, **changes})))


def open_roster(envelope=None, *, opened=OPENED):
    return rosters.open_roster(envelope or roster(opened=opened), keys=LEARNER, opened=opened, cluster=0)


def example(number=1, label=0):
    return Example(features=(0.1, 0.2), label=label, label_id=str(number))


def peer_arguments(number=1, *, opened=OPENED, label=0, seed=1, **changes):
    """Returns the arguments of a peer's constructor."""
    values = {
        "opened": opened,
        "example": example(number, label),
        "label_space": LabelSpace(classes=CLASSES),
        "keys": keys(number),
        "randomness": randomness.replay(seed, number),
        "address": address(number),
        "learner": LEARNER_ADDRESS,
        "contacts": (),
        "ordinal": number,
        "study": True,
        "state_id": state_id(number),
    }
    return {**values, **changes}


def peer(number=1, **changes):
    return Peer(**peer_arguments(number, **changes))


def collector(*, opened=OPENED, envelope=b"manifest", adversary=None):
    return Collector(
        envelope=envelope,
        opened=opened,
        keys=LEARNER,
        round_keys=ROUND,
        rng=randomness.replay(0, 0).gossip(),
        adversary=adversary,
    )


class Driver:
    """Drives one state machine by hand and keeps everything that it did, in order.

    ``silent`` has the members that do not reply to a peer's probes.
    """

    def __init__(self, machine, silent=()):
        self.machine = machine
        self.silent = silent
        self.effects = []

    def settle(self):
        new = self.machine.effects()
        self.effects += new
        return new

    def start(self, now=0.0):
        self.machine.start(now)
        return self.settle()

    def run(self, until):
        """Lets time pass. Members reply only to probes, and gossip gets no replies."""
        while (due := self.machine.wake_at()) is not None and due <= until:
            self.machine.wake(due)
            new = self.settle()
            for effect in new:
                if isinstance(self.machine, Peer) and isinstance(effect, Send) and isinstance(effect.message, Digest):
                    self.fail(effect, "unreachable", due)
            self._reply_to_probes(new, due)

    def _reply_to_probes(self, effects, now):
        for effect in effects:
            if isinstance(effect, Send) and isinstance(effect.message, Probe) and effect.to not in self.silent:
                self.answer(effect, Done(), now)

    def receive(self, message, sender, now):
        reply = self.machine.receive(message, sender, now)
        self._reply_to_probes(self.settle(), now)
        return reply

    def push_records(self, *records, now=1.0):
        """Sends peer records to the peer."""
        return self.receive(Push(self.machine.opened.round_id, Topic.DIRECTORY, records), keys(99).peer_id, now)

    def answer(self, send, reply, now):
        self.machine.answered(send.send_id, reply, now)
        return self.settle()

    def fail(self, send, reason, now):
        self.machine.failed(send.send_id, reason, now)
        return self.settle()

    def sent(self, kind):
        return [e for e in self.effects if isinstance(e, Send) and isinstance(e.message, kind)]

    def facts(self, kind):
        return [e.fact for e in self.effects if not isinstance(e, Send) and isinstance(e.fact, kind)]

    def persisted(self, kind):
        return [e.fact for e in self.effects if isinstance(e, Persist) and isinstance(e.fact, kind)]

    @property
    def end(self):
        """Returns outcome and reason, and checks that there is exactly one."""
        (ended,) = self.persisted(Ended)
        assert self.machine.over
        return ended.outcome, ended.reason

    @property
    def label_is_untouched(self):
        return not (self.sent(Ask) or self.facts(Flipped) or self.facts(Answered))


def offer_records(driver, *records, now=2.0):
    """Answers the learner's next request with these records."""
    before = len(driver.sent(Digest))
    driver.receive(GetManifest("peer-1", 7000), keys(1).peer_id, now)
    while len(driver.sent(Digest)) == before:
        driver.run(driver.machine.wake_at())
    driver.answer(driver.sent(Digest)[before], Offer(records, b""), now + 2.0)


def learner_with_roster(*more, opened=OPENED, members=MEMBERS):
    """Returns a learner that has signed the roster of these peers."""
    driver = Driver(collector(opened=opened))
    driver.start()
    offer_records(driver, *(record(i, opened=opened) for i in members), *more)
    driver.run(DEADLINES.join)
    assert driver.machine.state is CollectorState.ROSTERED
    return driver


def peer_awaiting_roster(number=1, *, members=MEMBERS, opened=OPENED, records=None, **changes):
    """Returns a peer that knows all members and has requested the roster."""
    driver = Driver(peer(number, opened=opened, **changes))
    driver.start()
    if records is None:
        records = [record(i, opened=opened) for i in members if i != number]
    driver.push_records(*records)
    driver.run(DEADLINES.join + 3.2)
    assert len(driver.sent(GetRoster)) == 1
    return driver


def peer_given_roster(envelope, *, driver=None, now=DEADLINES.join + 3.2, **changes):
    """Returns a peer that has got this roster from the learner, at the end of the exchange phase."""
    driver = driver or peer_awaiting_roster(**changes)
    driver.answer(driver.sent(GetRoster)[0], RosterReply(envelope), now)
    return driver


def committed_peer(number=1, *, adversary=None, **changes):
    """Returns a peer in the exchange phase that has sent no label request yet."""
    driver = peer_awaiting_roster(number, **changes)
    opened = changes.get("opened", OPENED)
    return peer_given_roster(roster(changes.get("members", MEMBERS), opened=opened, adversary=adversary), driver=driver)


def restarted_peer(driver, now, *, number=1, **changes):
    """Restarts the peer from its stored events."""
    events = driver.persisted(object)
    ledger = Ledger(event for event in events if isinstance(event, Flipped))
    again = Driver(Peer.restore(events, **peer_arguments(number, ledger=ledger, **changes)))
    again.start(now)
    return again
