"""``take_part``: a real peer in the caller's event loop, in any thread.

It runs the code of the command ``peer``. Signals and output are left to the caller. Cancelling it does what SIGTERM
does to the command, or with ``resumable=False`` what SIGUSR1 does.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Protocol

import numpy.typing as npt

from p2p_labeldp.api import array_warnings, round_kinds
from p2p_labeldp.api.frames import feature_matrix
from p2p_labeldp.api.parties import label_space_of, listening, naming_arguments, place_of, running, secret_in
from p2p_labeldp.api.peer_outcome import Course
from p2p_labeldp.api.peer_outcome import PeerOutcome as PeerOutcome  # the reference documents it here
from p2p_labeldp.api.peer_start import PeerStart
from p2p_labeldp.data.labels import NO_LABEL, Example
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.own_row import OwnRow, real_names
from p2p_labeldp.defaults import DEFAULT_MINIMUM_SIZE
from p2p_labeldp.errors import ConfigurationError, check_number, remembering_caller
from p2p_labeldp.events import Ended, Event, Outcome, Reason
from p2p_labeldp.network import deployed_peers, earlier_flips, options
from p2p_labeldp.network.own_features import GivenRow
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.protocol.peer.checks.limits import OF_OPTIONS
from p2p_labeldp.runtime.address import parse_place
from p2p_labeldp.runtime.sockets.tls import Tls
from p2p_labeldp.user_io.plain_values import plain, plain_arguments
from p2p_labeldp.user_io.remedies import for_python

_log = logging.getLogger(__name__)

RunPeer = Callable[[PeerSetup | PollingPeer], Awaitable[Course]]
"""Runs a peer until it has an outcome, with the caller's arguments for the network."""


@plain_arguments
async def take_part(
    features: npt.ArrayLike | dict[str, Any],
    label: object,
    *,
    classes: Sequence[Any],
    learner: str,
    key: str | Path,
    listen: str | None = None,
    contacts: Sequence[str] = (),
    max_epsilon: float | None = None,
    max_local_epsilon: float | None = None,
    colluders: int | None = None,
    max_colluder_epsilon: float | None = None,
    minimum_size: int = DEFAULT_MINIMUM_SIZE,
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
    on_event: Callable[[Event], object] | None = None,
    updates: bool = False,
    max_delta: float | None = None,
    mechanism: str | None = None,
    resumable: bool = True,
    once: bool = False,
    keep: Sequence[str] = (),
    leave: bool = False,
) -> PeerOutcome:
    """Runs one peer, which holds one example, in a round of a real learner.

    The peer checks the round against your limits, such as ``max_epsilon``, before it releases anything. It returns how
    the round ended, so a round that fails or is refused raises no exception. A label is released only once: the state
    file next to ``key`` records the release, and a second round with the same key is refused.

    The usual outcome is ``reported``. It is ``refused`` if the peer did not accept the round, and ``abstained`` if it
    took part but sent no report. The others are ``unreachable``, ``late``, ``invalid``, ``failed`` and ``waiting``.

    Encoded numbers in a list must have the learner's order. In a row of a frame they are matched by the names of the
    features, such as ``COLUMN=VALUE`` for a category, and the peer refuses the round if these differ.

    Like ``open_round``, the function prints nothing except warnings and installs no signal handlers, so its event loop
    need not be in the main thread. If ``on_event`` is a coroutine function, its calls are awaited one after the other
    in the background, so that a slow call does not hold up the round. Cancelling an outbound-only peer never ends its
    round.

    Args:
        features: The values, which are public without ``updates``. A dictionary or a row of a frame has them by name,
            as they would stand in the learner's table; None means unknown. A list or an array has the encoded
            numbers, shape (d,). These are used as they are, also in a row of a frame, and unlikely ones get a warning.
        label: The private label, one of ``classes``. It can be None with ``leave``, and once an outcome has said
            ``spent``, because the peer then goes on with what it has stored.
        classes: The classes that the round must have, in order.
        learner: ``ID@HOST:PORT`` of the learner, or ``ID@https://HOST`` for TLS with the system's certificate
            authorities.
        key: Key file, created if it is missing.
        listen: ``HOST:PORT`` at which others reach this peer. Port 0 takes a free port. Without it the peer is
            outbound-only, as behind NAT, and the learner must relay (``exchange.mail``). It then sends requests only to
            the learner, through ``HTTPS_PROXY`` if that is set, and cannot check its roster by gossip.
        contacts: Addresses of bootstrap peers.
        max_epsilon: Largest epsilon of the round against the learner alone. By default it is 1, and no other argument
            lifts that. ``math.inf`` accepts any round.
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
        label_id: Name of the example; must not reveal its label. Each key releases the label of one name once, so give
            each question a name of its own. After one round, a name enters only rounds that repeat its question.
        another_roster: Release the same flipped label again, whatever ``label`` is now. Then only the local epsilon
            holds. The peer logs a warning whenever it reuses a flipped label.
        operator: ``HOST:PORT`` at which to serve health checks and metrics.
        bind: Address to listen on, if it differs from the host in ``listen``.
        tls_certificate: Use TLS with this certificate file, together with the next two files.
        tls_key: The certificate's private key.
        tls_authority: Certificate authority of the other parties. Without ``listen``, it needs no other file.
        on_event: Gets the peer's events, such as ``Joined`` of ``p2p_labeldp.events``. They do not show the member that
            it selected. It can be a coroutine function.
        updates: Take part in a run of private updates, and never in a round of labels. The peer then listens on no
            port. ``max_epsilon`` then limits one report and ``max_local_epsilon`` all, by default to 6 and 18.
        max_delta: Largest delta of the round. Without ``max_epsilon``, the default is 1/400, which a cluster of
            fewer than 20 members can meet only by more flips. A larger delta causes a warning.
        mechanism: Take part only in ``resampling``, or only in ``masked_counts``. The default is ``resampling``, or
            either one with ``colluders`` or ``max_local_epsilon``.
        resumable: Keep the round if the call is cancelled, so that the same call continues it. With False, a cancelled
            peer with a port leaves its round.
        once: Do only what can be done now, and return within seconds. If the outcome is ``waiting``, make the same
            call again by its ``return_by``. It cannot be combined with ``listen``.
        keep: Columns whose numbers are right although they are far outside those of the learner's table, or that may
            be public although they hold the index of a data frame.
        leave: Only leave the round for good, and erase its secrets. A spent label stays spent. The outcome's ``cause``
            says whether the learner could be told. Give the ``label_id`` and the ``learner`` of that round.

    Raises:
        ConfigurationError: An argument is wrong, a named value does not fit the round, the key is in use, or
            its state file can't be opened. Nothing was released, and an unfinished round is kept. With ``updates``, a
            value that does not fit counts as unknown and only causes a warning, because the learner would see the peer
            stop. Do not stop the peer for that warning either. The error's ``code`` is ``unfinished round`` if the key
            is in another round that may still run, and has to ``leave`` that one first. It is ``never joined`` if
            ``leave`` finds no round of this learner.

    Example:
        >>> import asyncio
        >>> from p2p_labeldp import open_round, take_part
        >>> rows = [[age] for age in range(40, 60)]
        >>> common = {"classes": [0, 1], "listen": "127.0.0.1:0"}  # takes a free port
        >>> async def main():
        ...     async with open_round(rows, epsilon=1.0, peers=20, **common) as learner:
        ...         peers = [  # each would normally run on its owner's computer
        ...             take_part(row, i % 2, learner=learner.address, key=f"{i}.key", **common)
        ...             for i, row in enumerate(rows)
        ...         ]
        ...         return await asyncio.gather(*peers)
        >>> first = asyncio.run(main())[0]
        >>> print(first.outcome, first.spent, round(first.epsilon, 2))
        reported True 1.0
    """
    with naming_arguments(), remembering_caller():
        label_space = label_space_of(classes)
        row = _row_of(features, keep)
        example = Example(features=row.numbers, label=_index_of(label, classes), label_id=label_id)
        if label_budget is not None:
            check_number(label_budget, "label_budget", above=0)
        its_learner, is_secure = options.parse_learner_address(learner, "learner")
        has_port = listen is not None
        tls = options.load_peer_tls(tls_certificate, tls_key, tls_authority, has_port=has_port, is_secure=is_secure)
        operator_place = None if operator is None else parse_place(operator, field="operator")
        arguments = locals()  # the limits are read by their names, so that a new one cannot be left out here
        limits = {limit.argument: arguments[limit.argument] for limit in OF_OPTIONS}
        policy = options.policy_of(**limits, enrolment_key=enrolment_key, updates=updates)
        start = PeerStart(
            example=example,
            label_space=label_space,
            given=GivenRow(row, _warn),
            learner=its_learner,
            policy=policy,
            key=Path(key),
            secret=partial(secret_in, Path(key)),
            enrolment=enrolment,
            state=state,
            new_state=new_state,
            listen=listen,
            bind=bind,
            contacts=contacts,
            label_budget=label_budget,
            another_roster=another_roster,
            once=once,
            leave=leave,
        )
        run = partial(_run, tls=tls, operator=operator_place, on_event=on_event, resumable=resumable)
        participant: ParticipantKind = round_kinds.load(round_kinds.from_flag(updates), "take_part")
        return await participant.take_part(start, run)


async def _run(
    peer: PeerSetup | PollingPeer,
    *,
    tls: Tls | None,
    operator: tuple[str, int] | None,
    on_event: Callable[[Event], object] | None,
    resumable: bool,
) -> Course:
    """Runs the peer until it has an outcome."""
    course = Course()
    stopped = asyncio.Event()

    def tell(event: Event) -> None:
        course(event)
        pass_on(event)

    async with listening(on_event) as pass_on:
        work = deployed_peers.run_to_outcomes([peer], stopped, tell=tell, ended=course.end, operator=operator, tls=tls)
        async with running(work, stopped, resumable=resumable) as task:
            await asyncio.wait([task])
    return course


class ParticipantKind(Protocol):
    """What ``take_part`` needs from a kind of round."""

    async def take_part(self, start: PeerStart, run: RunPeer) -> PeerOutcome:
        """Opens the peer's state file, runs the peer, and returns how its round has ended."""


class LabelParticipant(ParticipantKind):
    """Releases a label, unless the state file shows that every round would refuse it."""

    async def take_part(self, start: PeerStart, run: RunPeer) -> PeerOutcome:
        if start.policy.has_unused_trust:
            warning = "trust_learner has no effect without max_epsilon or max_colluder_epsilon"
            array_warnings.warn([warning], UserWarning)
        with start.for_labels(place_of) as peer:
            is_done = peer.spent and peer.last_label_id is not None and not peer.is_in_a_round
            may_release_again = start.another_roster or start.label_budget is not None
            repeats_outcome = start.once and not (peer.has_changed_learner or peer.has_changed_label)
            if is_done and not (may_release_again or start.leave or repeats_outcome):
                # Every round would refuse it, and this learner may never answer. One visit too many is harmless.
                refused = Ended(peer=peer.name, outcome=Outcome.REFUSED, reason=Reason.LABEL_SPENT)
                return Course(ended=refused).outcome(spent=True)
            if not (peer.is_in_a_round or start.leave or (is_done and repeats_outcome)):  # it is about to join a round
                row = start.given.row
                release_questions.refuse(release_questions.of_own_row(row.names, keep=row.keep), field="features")
            for warning in earlier_flips.describe_reuse([peer]):
                _log.warning("%s", warning)  # the module `warnings` would show it only for the first call
            course = await run(peer)
            spent = peer.spent
        return await course.of_labels(start.policy, spent=spent)


def _index_of(label: object, classes: Sequence[Any]) -> int:
    same = [str(name) == str(label) or (plain(name) == plain(label)) is True for name in classes]
    if True in same:
        return same.index(True)
    if label is None:
        return NO_LABEL
    raise ConfigurationError(f"it must be one of {', '.join(map(str, classes))}", field="label")  # never the label


def _row_of(features: Any, keep: Sequence[str]) -> OwnRow:
    """Reads a dictionary, a row of a frame, a named tuple or a list."""
    if isinstance(features, Mapping):
        return OwnRow.of(features.values(), map(str, features), is_raw=True, keep=keep)
    fields = getattr(features, "_fields", ())
    if any(name.startswith("_") for name in fields):  # pandas has replaced a name that is not an identifier
        fields = ()
    is_labelled = hasattr(features, "keys") and getattr(features, "ndim", 1) == 1  # one row, and no whole frame
    if not (names := real_names(features.keys() if is_labelled else fields)):
        numbers = feature_matrix(features, None)
        if numbers.ndim != 1 or not numbers.size:
            raise ConfigurationError(f"shape {numbers.shape} given; (d,) is needed", field="features")
        return OwnRow.of(numbers.tolist(), keep=keep)
    return OwnRow.of(features, names, keep=keep)


def _warn(text: str) -> None:
    """Warns the caller. If warnings are errors, it is logged instead, because the learner would see the peer stop."""
    try:
        array_warnings.warn([for_python(text)], UserWarning)
    except UserWarning:
        _log.warning("%s", for_python(text))
