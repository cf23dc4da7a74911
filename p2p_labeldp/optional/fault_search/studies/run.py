"""Simulates a study with injected faults, and checks its invariants."""

import hashlib
import itertools
import random
from collections import Counter
from functools import cache

from p2p_labeldp.data.labels import Example
from p2p_labeldp.events import Ended, Event, Outcome
from p2p_labeldp.optional.fault_search import storms
from p2p_labeldp.optional.fault_search.checks import site_invariants
from p2p_labeldp.optional.fault_search.checks.site_invariants import Row
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.optional.fault_search.scenario import LIARS, NETWORK, ScenarioResult, generator, outcome_name
from p2p_labeldp.optional.fault_search.scenario_run import BUGS
from p2p_labeldp.optional.fault_search.studies.lies import Lies
from p2p_labeldp.optional.fault_search.studies.rounds import SimulatedRound, id_of, keys_of
from p2p_labeldp.optional.fault_search.studies.scenario import LEAST_SITES, PHASE_SECONDS, STUDY_SECONDS, StudyScenario
from p2p_labeldp.optional.fault_search.studies.witness import StudyWitness
from p2p_labeldp.optional.sites.protocol.calls import address_of
from p2p_labeldp.optional.sites.protocol.collector import SiteCollector
from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.optional.sites.protocol.rows import RowSetup
from p2p_labeldp.optional.sites.protocol.site import SiteMachine
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import STATE_BYTES, AnyMessage, GetPool, Message, PoolReply
from p2p_labeldp.protocol.stored_events import OpenedWith, Rostered, SignedRoster
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.effects import Effect, Persist
from p2p_labeldp.runtime.virtual.faults import LEARNER, Crash, Lie, Skew, SlowDisk, Stop
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

PULSE_SECONDS = 1.0  # between two ticks of the lobby; sites learn of a round within this time
LAST_START = STUDY_SECONDS - 6 * PHASE_SECONDS
RESTART_SECONDS = 0.2  # if the learner restarts a site


class _SeededSecret(Secret):
    """The choices of a row in a scenario. For a ``Secret`` itself, the operating system would draw the selection."""


def play(scenario: StudyScenario) -> ScenarioResult:
    """Simulates a study, and again with other labels and selections, up to the first certificate."""
    run = StudyRun(scenario, secrets=0).run(STUDY_SECONDS + 2 * GRACE_SECONDS)
    witness = run.witness
    broken = run.raised
    if not broken:
        twin = StudyRun(scenario, secrets=1).run(witness.certified_at or run.network.now)
        broken = site_invariants.broken(witness.rounds, witness.releases) + twin.raised
        broken += site_invariants.differences(witness.view, twin.witness.view)
    if witness.readable:
        broken.append("whoever carries the calls can read their boxes")
    ends = {event.peer: event for event in run.network.events if isinstance(event, Ended)}
    outcomes = Counter(outcome_name(end.outcome, end.reason) for end in ends.values())
    members = sum(len(rows) for rows, _ in witness.rounds[0].rosters)
    if not scenario.faults and (outcomes[Outcome.REPORTED], len(witness.rounds)) != (members, 1):
        broken.append("without a fault, not all rows have reported in the first round")
    return ScenarioResult(
        seed=scenario.seed,
        peers=sum(map(len, scenario.clusters)),
        clusters=len(witness.rounds[0].rosters),
        faults=scenario.faults,
        trace_hash=run.network.trace_hash,
        messages=run.network.messages,
        outcomes=dict(sorted((+outcomes).items())),
        reports=len(run.collector.reports),
        broken=broken,
        shifts=[
            (len(rows), (rows.index(member) - rows.index(row)) % len(rows))
            for witnessed in witness.rounds
            for rows, _ in witnessed.rosters
            for row in rows
            for member in witnessed.sites[row[0]].selected.get(row, set()) & {*rows}
        ],
        adversary="malicious",
        sites=len(scenario.clusters),
        rounds=len(witness.rounds),
    )


class StudyRun:
    """One run of a scenario, and the network's ``FaultWatcher``. ``secrets`` chooses the labels and selections."""

    def __init__(self, scenario: StudyScenario, *, secrets: int) -> None:
        self._scenario = scenario
        self._secrets = secrets
        self._sites = range(len(scenario.clusters))
        ids = {party: id_of(party) for party in (LEARNER, *self._sites)}
        self._parties = {party_id: party for party, party_id in ids.items()}

        self.network = VirtualNetwork(
            rng=generator(scenario.seed, NETWORK), faults=scenario.faults, places=ids, watcher=self
        )
        storms.watch(self.network, parties=len(ids))
        self.witness = StudyWitness(lambda: self.network.now)
        self.raised: list[str] = []
        self.clocks: dict[int, float] = {}  # seconds by which the learner sets each site's clock ahead
        self.encodings: dict[int, int] = {}  # of the rosters that the learner gives to each site

        self._rng = generator(scenario.seed, LIARS)
        self._crashes = [(fault, itertools.count()) for fault in scenario.faults if isinstance(fault, Crash)]
        self._files: dict[str, MemoryStore] = {}  # of the learner, the sites and the rows, by their names in events
        self._keys_of = cache(keys_of)  # the same object in each start, so that it never seals the same bytes twice
        self._starts = Counter[int]()
        self._erased: set[int] = set()
        self._away: dict[int, float | None] = {}  # seconds until a crashed party starts again

        self._rounds: list[SimulatedRound] = []
        self._void: dict[bytes, tuple[bytes, ...]] = {}  # proofs that the learner has, by the digest of the rosters
        self._entered: dict[int, tuple[SimulatedRound, SiteRosters]] = {}
        self._machines: dict[int, SiteMachine] = {}

        lies = [fault.how for fault in scenario.faults if isinstance(fault, Lie)]
        self._lying = any(isinstance(fault, Lie) and fault.party == LEARNER for fault in scenario.faults)
        self._lies = Lies(self, lies, self._rng, sites=len(self._sites))
        self.network.tampers[ids[LEARNER]] = self._reply_of_the_learner
        self.network.taps.append(self.witness.delivered)  # the last tap, so it sees what really arrives

    def run(self, until: float) -> StudyRun:
        """Runs the study up to a time of the network."""
        for fault in self._scenario.faults:
            if isinstance(fault, Stop):
                self.network.at(fault.start, self.network.stop, id_of(fault.party), fault.seconds)
        try:
            self.open_round()
            self._look()
            self.network.run(until)
        except BUGS as exc:
            self.raised = [f"raised {type(exc).__name__}: {exc}"]
        return self

    def _file(self, name: str) -> MemoryStore:
        return self._files.get(name) or self._files.setdefault(name, MemoryStore(another_roster=True))

    def _state_id(self, site: int) -> bytes:
        return bytes.fromhex(self._file(id_of(site).hex()).state_id)[:STATE_BYTES]

    # -- the lobby -------------------------------------------------------------------------------------------------

    def _waits(self, site: int) -> bool:
        machine = self._machines.get(site)
        return machine is None or (self.network.alive(id_of(site)) and bool(machine.outcome and machine.outcome.void))

    def _look(self) -> None:
        """Opens the next round after an aborted one. A Byzantine learner opens it for any sites that wait."""
        if self.network.now > LAST_START or len(self._rounds) >= self._scenario.attempts:
            return
        self.network.at(self.network.now + 3 * PULSE_SECONDS, self._look)
        if self.network.alive(id_of(LEARNER)) and self._machines and (self._lying or self.collector.decision is False):
            self.open_round()

    def open_round(self, *, for_all: bool = False) -> None:
        """Opens a round for the waiting sites, or also for those that are in a round, if there are enough."""
        present = (site for site in self._sites if site not in self._erased and (for_all or self._waits(site)))
        states = {site: self._state_id(site) for site in present}
        new_round = SimulatedRound(self._scenario, len(self._rounds), states, self.network.now)
        if len(new_round.sites) < LEAST_SITES:
            return
        if self._rounds and self.collector.decision is False:
            self._void[self.collector.sites.digest] = tuple(self.collector.votes.signed.values())
        self._rounds.append(new_round)
        self.witness.opened(new_round)
        rosters = new_round.signed().rosters.items()
        signed = tuple(
            SignedRoster(cluster, roster.envelope, (0,) * len(roster.members), ()) for cluster, roster in rosters
        )
        self._file("learner")(OpenedWith(peer="learner", manifest=new_round.envelope, round_secret=b""))
        self._file("learner")(Rostered(peer="learner", rosters=signed))
        self._start(LEARNER)
        for site in new_round.sites:
            self.network.at(self.network.now + PULSE_SECONDS * self._rng.random(), self._offer, site, new_round)

    def _reply_of_the_learner(self, message: AnyMessage, sender: bytes, reply: Message | None) -> Message | None:
        if isinstance(message, GetPool) and message.roster in self._void:
            return PoolReply(0.0, b"", self._void[message.roster])
        return self._lies.reply(message, sender, reply)

    # -- starts and restarts ---------------------------------------------------------------------------------------

    def round_of(self, site: int) -> tuple[SimulatedRound, SiteRosters]:
        """Returns the round that a site is in, with the rosters that it was given."""
        return self._entered[site]

    def restart(self, site: int, *, erase: bool = False) -> None:
        """Crashes a site, and starts it again a moment later. With ``erase`` it loses its log.

        An even site is then rolled back to a copy from before the round, and an odd one has lost all its files except
        its key.
        """
        if not self.network.alive(id_of(site)):
            return
        if erase:
            self._erased.add(site)
            self._files[id_of(site).hex()] = MemoryStore(state_id=("00", "ff")[site % 2] * 16)
            for row in range(len(self._scenario.clusters[site]) * (site % 2)):
                self._files.pop(id_of((site, row)).hex(), None)
        self._away[site] = RESTART_SECONDS
        self.network.kill(id_of(site))

    def _start(self, party: int) -> None:
        if party != LEARNER:
            self._offer(party, self._entered[party][0])
            return
        current = self._rounds[-1]
        self.collector = SiteCollector(
            sites=current.signed(),
            last_attempt=len(self._rounds) >= self._scenario.attempts,
            envelope=current.envelope,
            keys=current.learner_keys,
            round_keys=current.keys,
            rng=random.Random(0),  # noqa: S311  not used
            log=self._file("learner").facts(),
        )
        self._begin(LEARNER, self.collector, current)

    def _offer(self, site: int, offered_round: SimulatedRound) -> None:
        """Starts a site with a round of the learner's choice. If it refuses, it goes on with its own round."""
        offered = offered_round, offered_round.signed(self.encodings.get(site, 0))
        for entered in (offered, self._entered.get(site, offered)):
            self._starts[site] += 1
            rows = [self._row((site, row)) for row in range(len(self._scenario.clusters[site]))]
            log = self._file(id_of(site).hex()).facts()
            machine = SiteMachine(entered[1], keys=keys_of(site), rows=rows, log=log, state_id=self._state_id(site))
            self.witness.started(site, *entered)
            self._begin(site, machine, entered[0])
            if machine.objection is None:
                self._entered[site] = entered
                self._machines[site] = machine
                return

    def _row(self, row: Row) -> RowSetup:
        """Returns a row. Each start changes its randomness, so that it repeats only the choices that it has stored."""
        name = repr((self._scenario.seed, self._secrets, row)).encode()
        cluster = self._scenario.clusters[row[0]][row[1]]
        label = hashlib.sha256(name).digest()[0] % 2
        return RowSetup(
            example=Example(features=(float(cluster),), label=label),
            keys=self._keys_of(row),
            randomness=_SeededSecret(hashlib.sha256(b"%s %d" % (name, self._starts[row[0]])).digest()),
            ledger=self._file(id_of(row).hex()).ledger(),
        )

    def _begin(self, party: int, machine: SiteMachine | SiteCollector, current: SimulatedRound) -> None:
        own = [fault for fault in self._scenario.faults if isinstance(fault, Skew | SlowDisk) and fault.party == party]
        ahead = self.clocks.get(party, 0.0) + sum(fault.seconds for fault in own if isinstance(fault, Skew))
        self.network.begin(
            machine,
            address_of(id_of(party)),
            store=lambda event: self._file("learner" if party == LEARNER else str(event.peer))(event),
            skew=ahead - current.opened_at,
            disk_seconds=sum(fault.seconds for fault in own if isinstance(fault, SlowDisk)),
        )

    # -- called by the network -------------------------------------------------------------------------------------

    def dies(self, party: bytes, effect: Effect) -> str | None:
        """Returns ``before`` or ``after`` if the scenario lets the party crash at this effect, otherwise None."""
        number = self._parties[party]
        about = type(effect.event).__name__ if isinstance(effect, Persist) else ""
        for crash, effect_numbers in self._crashes:
            if crash.party == number and crash.about in ("", about) and next(effect_numbers) == crash.effect:
                self._away[number] = crash.away
                return "before" if crash.before else "after"
        return None

    def died(self, party: bytes) -> None:
        """Schedules the restart of a crashed party, unless its crash is permanent."""
        if (away := self._away[number := self._parties[party]]) is not None:
            self.network.at(self.network.now + away, self._start, number)

    def happened(self, party: bytes, event: Event) -> None:
        """Records a party's event."""
        self.witness.happened(party, event)

    def sent(self, party: bytes, to: bytes, message: AnyMessage, now: float) -> None:
        """Records a request."""
        self.witness.sent(party, to, message)

    def replied(self, party: bytes, to: bytes, message: AnyMessage, reply: AnyMessage, now: float) -> None:
        """Records a reply."""
        self.witness.replied(party, to, message, reply)
