"""Five real peers or sites, with real keys, against a learner that cheats at random.

The learner blocks links, drops messages, restarts parties, and sends different pools and any endorsements that it has
seen. It also offers the next attempt of a study to sites that have no proof that the last one is void. It shares no
code with the product's learner or with the search for faults, so it does not share their blind spots.
"""

import random

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Flipped
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.mechanisms.resampling import mate_index
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import pool, report, stored_events, wire
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.messages import (
    Call,
    CallReply,
    Done,
    GetPool,
    GetRoster,
    PoolReply,
    Report,
    RosterReply,
    SiteCall,
    SiteCallReply,
    SiteReports,
)
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Send
from p2p_labeldp.runtime.virtual.network import VirtualNetwork
from p2p_labeldp.sites.protocol.rosters import SiteRosters
from p2p_labeldp.sites.protocol.rows import RowSetup
from p2p_labeldp.sites.protocol.site import SiteMachine
from support.rounds.one_cluster import public_form

PARTIES, CLASSES, END = 5, ("0", "1", "2"), 30.0
LEARNER, ROUND = Keys(b"l" * 32), Keys(b"r" * 32)
AT_LEARNER = Address(LEARNER.peer_id, "", 0)
KEYS = sorted((Keys(bytes([i]) * 32) for i in range(PARTIES)), key=lambda keys: keys.peer_id)
PLACE = {keys.peer_id: i for i, keys in enumerate(KEYS)}
ROWS = {Keys(bytes([100 + i]) * 32): i % PARTIES for i in range(8)}  # the site of each row of a study


def signed_round(number, members):
    """Returns the manifest and the only roster of a round."""
    manifest = manifests.Manifest(
        classes=CLASSES,
        clustering=Clustering(mean=[0.0], scale=[1.0], centroids=[[0.0]], cluster_of_centroid=[0]).to_payload(),
        target_epsilon=None,
        flip_probability=0.3,
        tolerated_loss=0.45,
        minimum_size=3,
        deadlines=manifests.Deadlines(join=3.0, exchange=6.0, closing=9.0, report=END),
        gossip_period=1.0,
        round_key=ROUND.sealing_public,
        study=False,
        opened=0.0,
        nonce=bytes([number]) * 16,
    )
    opened = manifests.open_manifest(manifests.sign(manifest, LEARNER), keys=LEARNER, learner=LEARNER.peer_id)
    envelope, _ = rosters.make(
        opened, cluster=0, members=sorted(members), keys=LEARNER, adversary="malicious", states=bytes(8 * len(members))
    )
    return opened, rosters.open_roster(envelope, keys=LEARNER, opened=opened, cluster=0)


OPENED, ROSTER = signed_round(0, PLACE)
RECORDS = tuple(sign_record(PeerRecord(OPENED.round_id, 0, "h", 1, one.sealing_public, 0, END, 0), one) for one in KEYS)
ATTEMPTS = [
    SiteRosters(
        opened,
        {0: roster},
        site_of={row.peer_id: KEYS[site].peer_id for row, site in ROWS.items()},
        sealing_keys={keys.peer_id: keys.sealing_public for keys in KEYS},
    )
    for opened, roster in (signed_round(number, [row.peer_id for row in ROWS]) for number in (1, 2, 3))
]
DIGESTS = [attempt.digest for attempt in ATTEMPTS]


class Choices(Secret):
    """Flips and selections that follow from a secret. The choices that are public anyway are always the same."""

    def gossip(self):
        return random.Random(0)

    def probes(self, **_):
        return random.Random(0)


class Cheater:
    """The learner's side of a round. It only replies, and keeps the ``reports`` by their senders."""

    def __init__(self, rng, *, study):
        self.reports, self._votes, self._rng, self._study = {}, [], rng, study
        self._pools = [rng.choice([31, 31, 15, 30, 7, 28, 0, rng.randrange(32)]) for _ in range(2 * len(ATTEMPTS))]
        self._split, self._due = rng.choice([0, 0.2, 0.5]), rng.uniform(1, 8)

    def receive(self, message, sender, now):
        if isinstance(message, GetRoster):
            return RosterReply(ROSTER.envelope, records=RECORDS)
        if isinstance(message, Report | SiteReports):
            self.reports[sender] = message
        return self._reply_to_poll(message, now) if isinstance(message, GetPool) else Done()

    def _reply_to_poll(self, poll, now):
        attempt = DIGESTS.index(poll.roster) if self._study else 0
        if poll.endorsement and poll.endorsement not in self._votes:
            self._votes.append(poll.endorsement)
        offer = pool.bitmap(self._pools[2 * attempt + (self._rng.random() < self._split)], PARTIES)
        own = content_of(poll.endorsement) if poll.endorsement else None
        alike = [vote for vote in self._votes if content_of(vote) == own]
        of_roster = [vote for vote in self._votes if content_of(vote).roster == poll.roster]
        shown = self._rng.choice([alike, alike, of_roster, of_roster, self._votes, 3 * self._votes[:1]])
        return PoolReply(0.0, offer if now > self._due * (1 + attempt) else b"", tuple(shown))

    def start(self, _now):
        """Does nothing, because this learner sends no requests and has no timers."""

    def wake_at(self):
        return None

    def effects(self):
        return []


def content_of(endorsement):
    return pool.open_endorsement(endorsement, verify=Keys.verify)[1]


class CheatedRound:
    """Runs the attack that the seed ``schedule`` fixes. The seed ``world`` fixes all labels, flips and selections.

    Attributes:
        view: All that the learner and the readers of logs see until the first party is cleared.
        attempts: The attempt of a study in which each site ends, counted from 0.
    """

    def __init__(self, schedule, world, *, study):
        rng, secrets = random.Random(schedule), random.Random(f"{schedule} {world}")
        self.view, self.cleared, self.attempts = [], False, [0] * PARTIES
        self._study, self._flips, self._took = study, {}, {}
        members = [keys.peer_id for keys in (ROWS if study else KEYS)]
        self._choices = {member: Choices(secrets.randbytes(32)) for member in members}
        self._examples = {member: Example(features=(0.0,), label=secrets.randrange(3)) for member in members}
        self._stores = {keys.peer_id.hex(): MemoryStore(another_roster=study) for keys in (*KEYS, *ROWS)}
        self._learner = Cheater(rng, study=study)
        self._network = network = VirtualNetwork(rng=random.Random(schedule), watcher=self)
        loss, blocked = rng.choice([0, 0.1, 0.3]), {(a, b) for a in PLACE for b in PLACE if rng.random() < 0.04}
        network.taps.append(lambda a, b, message: None if (a, b) in blocked or rng.random() < loss else message)
        network.begin(self._learner, AT_LEARNER)
        for party in range(PARTIES):
            self._start(party)
        for _ in range(rng.randrange(8)):
            network.at(rng.uniform(0, 15), self._start, rng.randrange(PARTIES), rng.choice([None, None, 0, 1, 2]))
        network.run(END + 6.0)

    def _start(self, party, offered=None):
        """Starts or restarts a party. A site is ``offered`` an attempt, and returns to its own if it refuses."""
        keys = KEYS[party]
        machine = self._site(party, offered) if self._study else self._peer(keys)
        self._network.begin(machine, Address(keys.peer_id, "", 0), store=lambda event: self._stores[event.peer](event))
        if offered is not None and machine.over:
            self._network.at(self._network.now + 0.1, self._start, party)

    def _peer(self, keys):
        return PeerSetup(
            keys=keys,
            coins=self._choices[keys.peer_id],
            example=self._examples[keys.peer_id],
            host="h",
            port=1,
            contacts=(),
            label_space=LabelSpace(classes=CLASSES),
            learner=AT_LEARNER,
            store=self._stores[keys.peer_id.hex()],
        ).peer(OPENED)

    def _site(self, party, offered):
        rows = [
            RowSetup(
                example=self._examples[row.peer_id],
                keys=row,
                randomness=self._choices[row.peer_id],
                ledger=self._stores[row.peer_id.hex()].ledger(),
            )
            for row, site in ROWS.items()
            if site == party
        ]
        attempt, log = self.attempts[party] if offered is None else offered, self._stores[KEYS[party].peer_id.hex()]
        return SiteMachine(ATTEMPTS[attempt], keys=KEYS[party], rows=rows, log=log.facts(), state_id=bytes(8))

    def checked_reports(self):
        """Asserts that all reports are entries of one pool, as the proof predicts them. Returns their number."""
        attempts = {party: self.attempts[PLACE[party]] for party in self._learner.reports}
        taken = {party: self._took[party, attempt] for party, attempt in attempts.items()}
        assert len({(attempts[party], took.pool) for party, took in taken.items()}) <= 1, (
            "two pools or rounds are cleared"
        )
        return sum(self._checked_reports_of(party, ATTEMPTS[attempts[party]], took) for party, took in taken.items())

    def _checked_reports_of(self, party, sites, took):
        members, sent = int.from_bytes(took.pool, "little"), self._learner.reports[party]
        if self._study:
            roster, entries = sites.rosters[0], list(zip(sites.rows[PLACE[party]], sent.sealed, strict=True))
            inside = {row for row in roster.members if members >> sites.location[row][0] & 1}
            able = content_of(took.vote).pool != pool.digest_of(b"\0")
        else:
            roster, entries = ROSTER, [(party, sent.sealed)]
            inside = {peer for peer in roster.members if members >> PLACE[peer] & 1}
            able = not members & ~int.from_bytes(took.reach, "little")
        round_id, able = roster.roster.round_id, able and len(inside) >= roster.roster.holding_minimum
        for member, sealed in entries:
            label_id = self._examples[member].label_id
            word = self._choices[member].mate_word(label_id=label_id, round_id=round_id, roster=roster.digest)
            selected = roster.members[mate_index(word, len(roster.members))]
            assert bool(sealed) == (able and {member, selected} <= inside), "another member reports than predicted"
            if sealed:
                message = Report(round_id, roster.digest, sealed)
                label = report.open_report(message, member, keys=ROUND, dimension=1, num_classes=len(CLASSES)).label
                assert label == self._flips[selected], "a report has another label than the selected member's"
        return sum(bool(sealed) for _, sealed in entries)

    # -- called by the network -------------------------------------------------------------------------------------

    def _see(self, *what):
        if not self.cleared:
            self.view.append((self._network.now, *what))

    def dies(self, party, effect):
        """Records an effect, and lets no party crash."""
        if isinstance(effect, Send):
            self.cleared |= isinstance(effect.message, Report)
            return
        event, place = effect.fact, PLACE[party]
        self.cleared |= isinstance(event, stored_events.ReportedAs | stored_events.SentReports)
        self._see(party, type(event), len(stored_events.encode(event)), public_form(event))
        if isinstance(event, Flipped):
            first = self._flips.setdefault(bytes.fromhex(event.peer), event.flipped_label)
            assert first == event.flipped_label, "a label is flipped twice"
        elif isinstance(event, stored_events.EnteredRound):
            self.attempts[place] = DIGESTS.index(event.rosters)
        elif isinstance(event, stored_events.TookPool | stored_events.Voted):
            assert self._took.setdefault((party, self.attempts[place]), event) is event, "a party takes two pools"
        elif isinstance(event, stored_events.LeftRound) and event.void and self.attempts[place] + 1 < len(ATTEMPTS):
            self.attempts[place] += 1
            self._network.at(self._network.now + 0.1, self._start, place)

    def happened(self, _party, _event):
        """Does nothing, because ``dies`` has seen the event."""

    def sent(self, party, to, message, _now):
        encrypted = isinstance(message, Call | CallReply | SiteCall | SiteCallReply)
        self._see(party, to, len(wire.encode(message)), type(message) if encrypted else message)

    def replied(self, party, to, _message, reply, now):
        self.sent(party, to, reply, now)
