"""Sets up peers with their own keys and state files, and runs them. Commands and Python programs share this code."""

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import NO_LABEL
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Ended, Event, Guaranteed, Outcome, Reason
from p2p_labeldp.network import key_state, options, secret_or_id
from p2p_labeldp.network.monitoring import operating
from p2p_labeldp.network.peer_inputs import PeerInputs
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.joining import own_cluster
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import MERGEABLE, NOWHERE, Address
from p2p_labeldp.runtime.sockets.tls import Tls
from p2p_labeldp.user_io.remedies import with_options


@contextmanager
def opened(
    inputs: PeerInputs,
    *,
    place: tuple[str, int] | None,
    contacts: Sequence[Address],
    policy: Policy,
    bind: str | None = None,
    another_roster: bool = False,
    label_budget: float | None = None,
    once: bool = False,
    leave: bool = False,
) -> Iterator[PeerSetup]:
    """Yields the setup of a peer, and keeps its state file open until the block ends.

    ``place`` has host and port, or is None for an outbound-only peer. The other arguments are the options of the
    command ``peer``.

    Raises:
        ConfigurationError: The enrolment or the state file does not belong to the key, the state file is in use, an
            option does not fit whether the peer has a port, or the label is ``NO_LABEL`` although it is not spent.
    """
    example, learner = inputs.example, inputs.learner
    _check_port(place, contacts=contacts, bind=bind, once=once)
    secret_or_id.check_secret_is_not_an_id(
        inputs.secret, [policy.enrolment_key, *(party.peer_id for party in (learner, *contacts))]
    )
    needs_its_flips = own_cluster.needs_its_flips(policy, has_budget=label_budget is not None)
    host, port = place or (NOWHERE if needs_its_flips else MERGEABLE)
    randomness = Secret(inputs.secret)
    keys = Keys(randomness.identity())
    signed, signer = options.resolve_enrolment(inputs.enrolment, expected_peer=keys.peer_id)
    policy = replace(policy, enrolment_key=policy.enrolment_key or signer)
    kept = key_state.open_beside(
        inputs.key,
        peer_id=keys.peer_id.hex(),
        state=inputs.state,
        new_state=inputs.new_state,
        another_roster=another_roster,
        label_budget=label_budget,
    )
    with closing(kept):
        if kept.contributions():
            problem = "it has taken part in private updates, but a round of labels would send the features; "
            remedy = with_options("add {}, or use a new key if the features are public", "--updates")
            raise ConfigurationError(problem + remedy, field="--key")
        if example.label == NO_LABEL and not leave and not kept.ledger().rounds(example.label_id):
            raise restart.missing_label_error(example.label_id)
        yield PeerSetup(
            keys=keys,
            coins=randomness,
            example=example,
            label_space=inputs.label_space,
            host=host,
            port=port,
            learner=learner,
            contacts=tuple(contacts),
            sequence=time.time_ns() // 1_000_000,  # only has to grow with every start
            policy=policy,
            store=kept,
            enrolment=signed,
            bind=bind,
            given=inputs.given,
            once=once,
            leave=leave,
        )


def _check_port(place: tuple[str, int] | None, *, contacts: Sequence[Address], bind: str | None, once: bool) -> None:
    if place is not None and once:  # direct answers are not stored, so each visit would begin with nothing
        problem = "only a peer without a port can come and go, because members call any other directly; leave out {}"
        raise ConfigurationError(with_options(problem, "--listen"), field="--once")
    if place is None and (contacts or bind is not None):
        problem = "it has no effect, because a peer without a port talks only to the learner; leave it out, or give {}"
        raise ConfigurationError(with_options(problem, "--listen"), field="--contact" if contacts else "--bind")


async def run_to_outcomes(
    parties: Sequence[PeerSetup | PollingPeer],
    stopped: asyncio.Event,
    *,
    tell: Callable[[Event], None] | None,
    ended: Callable[[Ended], None],
    operator: tuple[str, int] | None,
    tls: Tls | None,
) -> None:
    """Runs peers until each one has an outcome. If it is cancelled, their rounds stay in their state files.

    ``tell`` gets every event, and ``ended`` the outcome of each peer, once. Health checks and metrics are served at
    ``operator``. The other arguments are those of ``run_peers``.
    """
    missing = {party.name for party in parties}

    def sink(event: Event) -> None:
        if tell is not None:
            tell(event)
        if isinstance(event, Ended) and event.peer in missing:
            missing.remove(event.peer)
            ended(event)

    async with operating(operator, sink) as (watcher, heard):
        await run_peers(parties, heard, stopped=stopped, watcher=watcher, tls=tls)
    for name in sorted(missing, key=str):
        ended(Ended(peer=name, outcome=Outcome.ABSTAINED, reason=Reason.NOT_READY))


def outcome_so_far(party: PeerSetup | PollingPeer) -> Ended:
    """Returns what to print for a peer that was interrupted. It is not stored, so the peer can still continue."""
    past = None if party.store is None else restart.read(party.store.facts())
    is_own_round = isinstance(party, PeerSetup) and party.is_in_a_round
    if past is not None and is_own_round and past.reported is not None:
        return Ended(peer=party.name, outcome=Outcome.FAILED, reason=Reason.NO_RECEIPT)
    return Ended(peer=party.name, outcome=Outcome.ABSTAINED, reason=Reason.NOT_READY)


def epsilon_of(guarantee: Guaranteed) -> float:
    """Returns the epsilon of a peer's roster. If the event has none, the search for it can take seconds."""
    if guarantee.epsilon is not None:
        return guarantee.epsilon
    assert guarantee.flip_probability is not None
    parameters = guarantee.size, guarantee.holding_minimum, guarantee.flip_probability, guarantee.delta
    return planning.roster_epsilon(*parameters, num_classes=guarantee.num_classes, rule=Rule.of(guarantee.adversary))
