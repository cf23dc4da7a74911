"""``take_part`` and ``open_round``: a real peer and a real learner in the caller's event loop, in any thread.

Both functions run the code of the commands ``peer`` and ``learner``. Signals and output are left to the caller.
Cancelling a function does what SIGTERM does to its command.
"""

from __future__ import annotations

import asyncio
import logging
import re
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

import numpy as np
import numpy.typing as npt

from p2p_labeldp import config as configs
from p2p_labeldp import durable_files
from p2p_labeldp.api import array_warnings
from p2p_labeldp.api.arguments import overrides_of
from p2p_labeldp.api.frames import feature_matrix
from p2p_labeldp.api.simulation import Simulated, account_of
from p2p_labeldp.config.public_features import refuse_updates
from p2p_labeldp.config.reading import gives_tolerated_loss
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.errors import ConfigurationError, check_number, refusing_path
from p2p_labeldp.events import Adversary, Ended, Event, Guaranteed, Outcome, Reason
from p2p_labeldp.experiment import deployed_learner, public_round, signed_round
from p2p_labeldp.network import deployed_peers, key_state, options
from p2p_labeldp.network.learner import LearnerSetup, signed_manifest
from p2p_labeldp.network.stop_signals import first_of
from p2p_labeldp.protocol.address import Address, parse_place
from p2p_labeldp.randomness import Secret, secure
from p2p_labeldp.results import run_directory

_log = logging.getLogger(__name__)

_T = TypeVar("_T")
_ARGUMENTS = {
    "X": "features",
    "label space": "classes",
    "mechanism.target_epsilon": "epsilon",
    "exchange.quorum": "peers",
    "clusters.count": "clusters",
    "exchange.adversary": "adversary",
}
_LINGER_SECONDS = 1.0  # for peers that lost their receipt; shorter than for the command, because a caller waits

# Without any handler, Python would print the warnings of a waiting peer. A program that configures logging gets them.
logging.getLogger("p2p_labeldp.network").addHandler(logging.NullHandler())


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerOutcome:
    """How a round ended for a peer. The guarantees are None if it accepted no roster.

    Args:
        outcome: Equals a text such as ``reported``, ``abstained`` or ``refused``.
        reason: Why there is no report, such as ``policy`` or ``label_spent``.
        spent: Whether the label has been released, in this round or an earlier one.
        epsilon: Epsilon against the learner alone.
        delta: Delta of that guarantee.
        local_epsilon: Epsilon against the learner with all other members.
    """

    outcome: Outcome
    reason: Reason | None
    spent: bool
    epsilon: float | None = None
    delta: float | None = None
    local_epsilon: float | None = None


@dataclass(frozen=True, slots=True)
class OpenRound:
    """A learner that listens. ``address`` is the text that peers give as ``learner=`` or ``--learner``."""

    address: str
    _task: asyncio.Task[Simulated]

    async def result(self) -> Simulated:
        """Waits for the end of the round, and returns what ``simulate`` returns. It has no accuracy."""
        return await asyncio.shield(self._task)


async def take_part(
    features: npt.ArrayLike,
    label: object,
    *,
    classes: Sequence[Any],
    learner: str,
    key: str | Path,
    listen: str,
    contacts: Sequence[str] = (),
    max_epsilon: float | None = 5.0,
    max_local_epsilon: float | None = None,
    colluders: int | None = None,
    max_colluder_epsilon: float | None = None,
    minimum_size: int = 3,
    trust_learner: bool = False,
    label_budget: float | None = None,
    enrolment: str | None = None,
    enrolment_key: str | None = None,
    state: str | Path | None = None,
    new_state: bool = False,
    label_id: str = "label",
    another_roster: bool = False,
    operator: str | None = None,
    bind: str | None = None,
    tls_certificate: str | None = None,
    tls_key: str | None = None,
    tls_authority: str | None = None,
    on_event: Callable[[Event], None] | None = None,
) -> PeerOutcome:
    """Takes part in one round with one example. A round that fails is an outcome, not an exception.

    Args:
        features: Public numbers, shape (d,): a list, an array or a row of a frame.
        label: The private label, one of ``classes``.
        classes: The classes that the round must have, in order.
        learner: ``ID@HOST:PORT`` of the learner.
        key: Key file, created if it is missing.
        listen: ``HOST:PORT`` at which others reach this peer. Port 0 takes a free port.
        contacts: Addresses of peers to contact first.
        max_epsilon: Largest epsilon of the round against the learner alone; None for no limit.
        max_local_epsilon: Largest epsilon against the learner and all members, for all releases of the label.
        colluders: Members that may collude with the learner, for ``max_colluder_epsilon``.
        max_colluder_epsilon: Largest epsilon of the round against the learner and these members.
        minimum_size: Smallest cluster to take part in.
        trust_learner: Trust the learner to follow the protocol. Without this, a roster that is not made against a
            malicious learner must meet ``max_epsilon`` and ``max_colluder_epsilon`` with its local epsilon.
        label_budget: Largest total epsilon of the label.
        enrolment: File with this peer's enrolment.
        enrolment_key: Id of the key whose enrolments the round must require.
        state: State file with the released labels and the round. Default: ``KEY.state``.
        new_state: Replace a lost state file. The label can then be released a second time.
        label_id: Name of the example; must not reveal its label. Each key releases the label of one name once.
        another_roster: Release the same flipped label again. Then only the local epsilon holds.
        operator: ``HOST:PORT`` at which to serve health checks and metrics.
        bind: Address to listen on, if it differs from the host in ``listen``.
        tls_certificate: Use TLS with this certificate file, together with the next two files.
        tls_key: The certificate's private key.
        tls_authority: Certificate authority of the other parties.
        on_event: Gets the peer's events.

    Raises:
        ConfigurationError: An argument is wrong, or the key is in use. Nothing was sent.
    """
    ends: list[Ended] = []
    accepted: list[Guaranteed] = []

    def tell(event: Event) -> None:
        if isinstance(event, Guaranteed):
            accepted.append(event)
        if on_event is not None:
            on_event(event)

    with _naming_arguments():
        label_space, row = _label_space(classes), _numbers(features, dimensions=1)
        index = next((i for i, one in enumerate(classes) if str(one) == str(label) or (one == label) is True), None)
        if index is None:  # the message never has the label
            raise ConfigurationError(f"it must be one of {', '.join(label_space.classes)}", field="label")
        if label_budget is not None:
            check_number(label_budget, "label_budget", above=0)
        tls = options.tls_of(tls_certificate, tls_key, tls_authority)
        monitor = None if operator is None else parse_place(operator, field="operator")
        policy = options.policy_of(
            max_epsilon=max_epsilon,
            max_local_epsilon=max_local_epsilon,
            colluders=colluders,
            max_colluder_epsilon=max_colluder_epsilon,
            minimum_size=minimum_size,
            enrolment_key=enrolment_key,
            trust_learner=trust_learner,
        )
        if policy.trusts_in_vain:
            array_warnings.warn(
                ["trust_learner has no effect without max_epsilon or max_colluder_epsilon"], UserWarning
            )
        with deployed_peers.opened(
            Example(features=tuple(row.tolist()), label=index, label_id=label_id),
            label_space,
            place=_place(listen),
            learner=options.address_of(learner, "learner"),
            contacts=[options.address_of(text, "contacts") for text in contacts],
            policy=policy,
            bind=options.bind_of(bind),
            secret=_secret(Path(key)),
            key=Path(key),
            enrolment=enrolment,
            state=state,
            new_state=new_state,
            another_roster=another_roster,
            label_budget=label_budget,
        ) as peer:
            if peer.spent and peer.last_outcome() is not None and not another_roster and label_budget is None:
                # Every round would refuse it, and its learner may never answer.
                return PeerOutcome(outcome=Outcome.REFUSED, reason=Reason.LABEL_SPENT, spent=True)
            stopped = asyncio.Event()
            work = deployed_peers.run_to_outcomes(
                [peer], stopped, tell=tell, ended=ends.append, operator=monitor, tls=tls
            )
            async with _running(work, stopped) as task:
                await asyncio.wait([task])
            spent = peer.spent
    stated = {name: getattr(one, name) for one in accepted for name in ("delta", "local_epsilon")}
    epsilon = await asyncio.to_thread(deployed_peers.epsilon_of, accepted[-1]) if accepted else None
    return PeerOutcome(outcome=ends[0].outcome, reason=ends[0].reason, spent=spent, epsilon=epsilon, **stated)


@asynccontextmanager
async def open_round(
    features: Any,
    *,
    classes: Sequence[Any],
    epsilon: float,
    listen: str,
    peers: int | None = None,
    clusters: int | None = None,
    adversary: Adversary | None = None,
    key: str | Path | None = None,
    out: str | Path | None = None,
    settings: Mapping[str, Any] | None = None,
    bind: str | None = None,
    tls_certificate: str | None = None,
    tls_key: str | None = None,
    tls_authority: str | None = None,
    on_event: Callable[[Event], None] | None = None,
) -> AsyncIterator[OpenRound]:
    """Opens one round as its learner, for ``async with``. Leaving the block ends the round with the reports so far.

    Args:
        features: Public numbers to fit the clusters to, shape (n, d): the peers' rows, or similar ones. No labels.
        classes: The classes, in the order that the peers expect.
        epsilon: Target against the learner alone.
        listen: ``HOST:PORT`` at which peers reach the learner. Port 0 takes a free port.
        peers: The round goes on as soon as this many peers are there. Default: when the time to join has passed.
        clusters: Number of clusters before small ones are merged. Default: a number that suits the peers.
        adversary: The learner against which epsilon holds: ``malicious``, the default, or ``curious``, which needs
            fewer messages. Peers with a limit may accept the latter only with ``trust_learner``.
        key: Key file, created if it is missing. With it, the same call resumes a round after a crash.
        out: New directory for the result, as ``verify``, ``report`` and ``predict`` read it.
        settings: Values of the configuration by their keys: ``{"mechanism.kind": "masked_counts"}``.
        bind: Address to listen on, if it differs from the host in ``listen``.
        tls_certificate: Use TLS with this certificate file, together with the next two files.
        tls_key: The certificate's private key.
        tls_authority: Certificate authority of the peers.
        on_event: Gets the learner's events.

    Raises:
        ConfigurationError: An argument is wrong, or the key is in use. No round was opened.
    """

    def public_side() -> public_round.PublicRound:
        rows, names = _numbers(features, dimensions=2), getattr(features, "columns", None)
        reading = public_round.numbers(rows.shape[1] if names is None else list(map(str, names)), _label_space(classes))
        given: dict[str, Any] = {
            "mechanism.target_epsilon": epsilon,
            "exchange.quorum": peers,
            "clusters.count": clusters,
        }
        given["exchange.adversary"] = adversary
        values = {name: np.asarray(value).tolist() for name, value in given.items() if value is not None}
        values |= settings or {}
        config = configs.from_mapping({"data": {"name": "public features"}}, overrides_of(values), deployed=True)
        refuse_updates(config, overrides_of(values))
        return public_round.of_features(config, rows, reading, suggest="clusters.count" not in values)

    async def lead() -> Simulated:
        done = await deployed_learner.lead(prepared, setup, stopped, say=lambda _line: None, out=directory)
        if setup.store is not None:
            setup.store.forget()
        return Simulated(
            result=done.result,
            noisy=done.noisy,
            model=done.model,
            label_space=prepared.split.label_space,
            values=np.array(classes),
            reading=done.reading,
            accountant=await asyncio.to_thread(account_of, done, prepared.kind, seeded=False),
        )

    stopped = asyncio.Event()
    address: asyncio.Future[Address] = asyncio.get_running_loop().create_future()
    with ExitStack() as files:
        with _naming_arguments():
            (host, port), tls = _place(listen), options.tls_of(tls_certificate, tls_key, tls_authority)
            public = await asyncio.to_thread(public_side)
            prepared = await asyncio.to_thread(public.prepared)
            directory = None if out is None else files.enter_context(run_directory.claimed(out))
            keys = Keys((secure() if key is None else Secret(_secret(Path(key)))).identity())
            kept = None if key is None else key_state.open_beside(Path(key), peer_id=keys.peer_id.hex())
            setup = LearnerSetup(
                keys=keys,
                host=host,
                port=port,
                store=None if kept is None else files.enter_context(closing(kept)),
                bind=options.bind_of(bind),
                tls=tls,
                linger=_LINGER_SECONDS,
                announce=address.set_result,
                sink=on_event,
            )
            prepared = signed_round.with_earlier_defaults(
                prepared,
                public,
                signed_manifest(setup),
                loss_is_given=gives_tolerated_loss(None, overrides_of(settings)),
                say=_log.warning,
            )
        async with _running(lead(), stopped) as task:
            either: list[asyncio.Future[Any]] = [address, task]
            await asyncio.wait(either, return_when=asyncio.FIRST_COMPLETED)
            if task.done():
                with _naming_arguments():
                    task.result()
            yield OpenRound(str(address.result()), task)


@asynccontextmanager
async def _running(work: Coroutine[Any, Any, _T], stopped: asyncio.Event) -> AsyncIterator[asyncio.Task[_T]]:
    """Runs a party during the block. Then it stops the party and waits for it, also if the block was cancelled."""
    task = asyncio.create_task(work)
    try:
        yield task
    except BaseException:
        stopped.set()
        await first_of(asyncio.gather(task, return_exceptions=True))  # the block's exception is the one to raise
        raise
    stopped.set()
    await first_of(task)


@contextmanager
def _naming_arguments() -> Iterator[None]:
    """Makes errors name arguments of these functions, instead of options and configuration keys."""
    try:
        yield
    except ConfigurationError as exc:
        text = re.sub(r"--([\w-]+)", lambda option: option[1].replace("-", "_"), str(exc))
        field, _, message = text.partition(": ") if exc.field else ("", "", text)
        raise type(exc)(message, field=_ARGUMENTS.get(field, field) or None) from exc


def _label_space(classes: Sequence[Any]) -> LabelSpace:
    if isinstance(classes, str):
        raise ConfigurationError(f"{classes!r} given; a list is needed, such as ['no', 'yes']", field="classes")
    return LabelSpace(classes=tuple(map(str, classes)))


def _numbers(features: Any, *, dimensions: int) -> npt.NDArray[np.float64]:
    found = feature_matrix(features, None)
    if found.ndim != dimensions or not found.size:
        needed = "(d,)" if dimensions == 1 else "(n, d)"
        raise ConfigurationError(f"shape {found.shape} given; {needed} is needed", field="features")
    if hasattr(features, "columns") or hasattr(features, "keys"):  # a frame, or one of its rows
        array_warnings.warn(array_warnings.about_index(features.columns if found.ndim == 2 else features.keys()))
    return found


def _place(listen: str) -> tuple[str, int]:
    """Splits ``host:port``, where the port can be 0."""
    if listen.endswith(":0"):
        return parse_place(f"{listen[:-1]}1", field="listen")[0], 0
    return parse_place(listen, field="listen")


def _secret(key: Path) -> bytes:
    """Returns the secret in a key file, which is created if it is missing."""
    with refusing_path(key, "written", field="key"):
        if not key.exists():
            key.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            durable_files.create(key, secure().to_hex().encode() + b"\n")
    return options.keys_of(str(key))[0]
