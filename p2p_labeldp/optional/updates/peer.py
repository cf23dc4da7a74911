"""Sets up the peers of private updates for ``run_peers``: deployed ones with a state file, and those of a local run.

A deployed peer keeps its ledger in the state file that belongs to its key, as a peer with a label does. It is set up
for updates before it contacts a learner, and cannot read any other manifest. So no learner can lead it into a round of
labels, which would send its features.
"""

import asyncio
import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from typing import Self

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import NO_LABEL, Example, LabelSpace
from p2p_labeldp.errors import ConfigurationError, ProtocolError, renaming_field
from p2p_labeldp.events import Ended, Event, Exchanged, Outcome
from p2p_labeldp.network import earlier_questions, key_state, options, secret_or_id
from p2p_labeldp.network.peer_inputs import PeerInputs
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.optional.updates.engines.interface import ContributorSpec, computes_of
from p2p_labeldp.optional.updates.protocol.contributor import Contributor, ContributorSettings, PeerRandomness
from p2p_labeldp.optional.updates.protocol.manifest import OpenedFederation, open_federation
from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy
from p2p_labeldp.protocol.peer.checks.limit_declaration import PassedOn, RoundRefused
from p2p_labeldp.protocol.peer.checks.limits import in_order
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.question import tag_in
from p2p_labeldp.protocol.stored_events import Described, Offered, RunClosed
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.sockets.host import Sink
from p2p_labeldp.runtime.sockets.shared_clock import SharedClock
from p2p_labeldp.runtime.waiting import PATIENCE_SECONDS
from p2p_labeldp.user_io.remedies import with_options

_log = logging.getLogger(__name__)


@dataclass(frozen=True, kw_only=True)
class UpdatePeer(PollingPeer):
    """A deployed peer of private updates. The ``label_id`` of its example names its data in the ledger.

    ``on_run`` is called with the run when the peer has accepted its manifest.
    """

    example: Example
    randomness: PeerRandomness
    policy: UpdatePolicy
    enrolment: bytes = b""
    on_run: Callable[[OpenedFederation], None] | None = None

    @property
    def ledger(self) -> UpdateLedger:
        """All contributions in the state file."""
        return UpdateLedger(() if self.store is None else self.store.contributions(), budget=self.policy.budget)

    @property
    def spent(self) -> float:
        """Total epsilon of the example's reports, over all rounds and runs."""
        return self.ledger.spent(self.example.label_id)

    @property
    def has_answered(self) -> bool:
        """Whether the peer has answered any round. Unlike ``spent``, this does not show whether it was sampled."""
        return self.store is not None and bool(self.store.contributions())

    @property
    def is_in_a_run(self) -> bool:
        return self.has_answered and self.last_outcome() is None

    def with_features(self, features: tuple[float, ...]) -> Self:
        example = replace(self.example, features=features)
        policy = replace(self.policy, features=len(features))
        return replace(self, example=example, policy=policy)

    def machine(self, manifest: bytes) -> Contributor:
        opened = open_federation(manifest, keys=self.keys, learner=self.learner.peer_id)
        compute, dummy = computes_of(opened.manifest, self.example.features, self.example.label)
        if self.store is not None and any(isinstance(event, RunClosed) for event in self.store.facts()):
            self.store.forget(keeping=opened.run_id)  # the note that the last run is over
        if self.policy.against(opened, study=False) is None:
            self._warn_of_earlier_runs(opened.run_id)
            if self.on_run is not None:
                self.on_run(opened)
        settings = ContributorSettings(
            keys=self.keys,
            randomness=self.randomness,
            learner=self.learner,
            name=self.name,
            data_id=self.example.label_id,
            policy=self.policy,
            enrolment=self.enrolment,
        )
        return Contributor(settings, opened, compute=compute, dummy=dummy, ledger=self.ledger)

    def objection_to_question(self, manifest: bytes) -> str:
        """A peer answers every round of its run, so the result does not show whether it was sampled."""
        if self.store is None:
            return ""
        try:
            opened = open_federation(manifest, keys=self.keys, learner=self.learner.peer_id)
        except ProtocolError, ConfigurationError:  # ``machine`` refuses it
            return ""
        label_id = self.example.label_id
        offer = Offered(
            peer=self.name,
            label_id=label_id,
            round_id=opened.run_id,
            learner=self.learner.peer_id,
            label_space=LabelSpace(classes=opened.manifest.classes).digest,
            question=tag_in(opened.manifest.nonce),
        )
        has_joined = self.has_joined(opened.run_id)
        own_runs = [entry.run_id for entry in self.store.contributions() if entry.data_id == label_id]
        if own_runs and self.is_in_a_run and not has_joined:  # a file of version 0.15.0 or earlier has no first run
            earlier_questions.record(self.store, Offered(peer=self.name, label_id=label_id, round_id=own_runs[-1]))
        earlier_questions.record(self.store, offer)
        return "" if has_joined else earlier_questions.objection(self.store, offer)

    def _warn_of_earlier_runs(self, run_id: bytes) -> None:
        """Warns that the budget may be used up. Saying whether it is would show how often the peer was sampled."""
        entries = () if self.store is None else self.store.contributions()
        if self.policy.budget is not None and any(entry.run_id != run_id for entry in entries):
            _log.warning(
                "this peer has taken part in an earlier run, which counts towards its total epsilon of %g; if that is"
                " used up, the peer sends only empty answers and adds nothing to this model",
                self.policy.budget,
            )

    def finished(self, machine: StateMachine) -> None:
        ended = machine.outcome if isinstance(machine, Contributor) else None
        if self.store is not None and ended is not None and ended.outcome is Outcome.REPORTED:
            self.store(RunClosed(peer=self.name, at=ended.at, manifest=b"", learner=self.learner.peer_id))

    @property
    def has_changed_learner(self) -> bool:
        """Whether the state file shows that its last finished run had another learner."""
        log = [] if self.store is None else self.store.facts()
        return any(isinstance(event, RunClosed) and event.learner not in (b"", self.learner.peer_id) for event in log)

    @property
    def has_changed_label(self) -> bool:
        """Whether the peer has answered rounds, but none with this example."""
        entries = [] if self.store is None else self.store.contributions()
        return bool(entries) and all(entry.data_id != self.example.label_id for entry in entries)

    def last_outcome(self) -> Ended | None:
        """Returns the outcome of the peer's last run, if it took part until the end."""
        over = self.store is not None and any(isinstance(event, RunClosed) for event in self.store.facts())
        return Ended(peer=self.name, outcome=Outcome.REPORTED) if over else None


def refuse_visits(once: bool, *, leave: bool = False) -> None:
    """Raises ``ConfigurationError`` for ``--once`` and ``--leave``, because a run needs its peers in every round."""
    if leave:
        raise ConfigurationError("it is for rounds of labels; to leave private updates, stop the peer", field="--leave")
    if once:
        problem = "a peer of private updates must stay online during the run; leave it out"
        raise ConfigurationError(problem, field="--once")


def policy_of(limits: Policy, **unused: object) -> UpdatePolicy:
    """Returns a peer's limits as they apply to updates: ``epsilon`` to one report, and ``local_epsilon`` to all.

    Raises:
        ConfigurationError: A limit that only labels have is set, or one of the options in ``unused``.
    """
    declared = in_order("colluders", "trust_learner", "mechanism")
    refused = [limit for limit in declared if isinstance(limit.updates, RoundRefused)]
    unused |= {limit.argument or limit.name: limit.is_set_in(limits) for limit in refused}
    own_limits = with_options("{} for one report and {} for all", "--max-epsilon", "--max-local-epsilon")
    for name, given in unused.items():
        if given:
            raise ConfigurationError(
                "given, but a peer of private updates does not use it; leave it out. Such a peer listens on no port,"
                " and its limits are " + own_limits,
                field=f"--{name.replace('_', '-')}",
            )
    passed_on = {limit.updates.name: limit for limit in declared if isinstance(limit.updates, PassedOn)}
    with renaming_field({name: limit.option for name, limit in passed_on.items()}):
        return UpdatePolicy(**{name: getattr(limits, limit.name) for name, limit in passed_on.items()})


@contextmanager
def opened(
    inputs: PeerInputs, *, policy: UpdatePolicy, on_run: Callable[[OpenedFederation], None] | None = None
) -> Iterator[UpdatePeer]:
    """Gives a deployed peer, and keeps its state file open meanwhile. See ``deployed_peers.opened``.

    Raises:
        ConfigurationError: The enrolment or the state file does not belong to the key, or the state file is in use or
            has served for labels. Or the example has no label.
    """
    example, learner = inputs.example, inputs.learner
    if example.label == NO_LABEL:
        raise ConfigurationError(
            "none is given, but every private update reads it; give one of the classes", field="label"
        )
    secret_or_id.check_secret_is_not_an_id(inputs.secret, [policy.enrolment_key, learner.peer_id])
    randomness = Secret(inputs.secret)
    keys = Keys(randomness.identity())
    signed, signer = options.resolve_enrolment(inputs.enrolment, expected_peer=keys.peer_id)
    policy = replace(policy, enrolment_key=policy.enrolment_key or signer)
    store = key_state.open_beside(
        inputs.key, peer_id=keys.peer_id.hex(), state=inputs.state, new_state=inputs.new_state
    )
    with closing(store):
        if not all(isinstance(event, RunClosed | Described | Offered) for event in store.facts()):
            raise ConfigurationError(
                "it has joined a round of labels, whose releases the limits of private updates do not count; use a"
                " new key",
                field="--key",
            )
        yield UpdatePeer(
            name=keys.peer_id.hex(),
            keys=keys,
            learner=learner,
            store=store,
            patience=PATIENCE_SECONDS,
            example=example,
            randomness=randomness,
            policy=policy.pinned(
                classes=inputs.label_space.classes, features=len(example.features), learner=learner.peer_id
            ),
            enrolment=signed,
            on_run=on_run,
            given=inputs.given,
        )


@dataclass(frozen=True, kw_only=True)
class _LocalPeer(PollingPeer):
    spec: ContributorSpec

    def machine(self, manifest: bytes) -> Contributor:
        run = open_federation(manifest, keys=self.keys, learner=self.learner.peer_id)
        return self.spec.contributor(run, keys=self.keys)


async def run_contributors(
    specs: Sequence[ContributorSpec],
    sink: Sink,
    *,
    stopped: asyncio.Event,
    patience: float = 600.0,
    opened: asyncio.Event | None = None,
    clock: SharedClock | None = None,
) -> None:
    """Runs peers of a local run with ``run_peers``. They wait ``patience`` seconds for the learner to open its run.

    ``sink`` gets their events, except the very frequent ``Exchanged`` events.
    """

    def forward(event: Event) -> None:
        if not isinstance(event, Exchanged):
            sink(event)

    def peer(spec: ContributorSpec) -> _LocalPeer:
        keys = Keys(spec.coins().identity())
        return _LocalPeer(
            name=spec.ordinal, keys=keys, learner=spec.learner, is_local=True, patience=patience, spec=spec
        )

    await run_peers(list(map(peer, specs)), forward, stopped=stopped, opened=opened, clock=clock)
