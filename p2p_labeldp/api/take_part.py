"""``take_part``: a real peer in the caller's event loop, in any thread.

It runs the code of the command ``peer``. Signals and output are left to the caller. Cancelling it does what Ctrl-C
does to the command, or with ``resumable`` what SIGTERM does.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy.typing as npt

from p2p_labeldp.api import array_warnings
from p2p_labeldp.api.parties import (
    label_space_of,
    listening,
    names_of,
    naming_arguments,
    numbers,
    place_of,
    running,
    secret_in,
)
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.events import Adversary, Away, Ended, Event, Guaranteed, Outcome, Reason, Rejected
from p2p_labeldp.network import deployed_peers, options
from p2p_labeldp.network.peer_causes import cause_of
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.polling_peer import PollingPeer
from p2p_labeldp.plain_values import plain, plain_arguments
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.remedies import for_python, with_options
from p2p_labeldp.reports import epsilon_scale
from p2p_labeldp.results import peer_guarantee
from p2p_labeldp.results.peer_guarantee import PeerGuarantee
from p2p_labeldp.runtime.address import parse_place

if TYPE_CHECKING:
    from p2p_labeldp.updates.protocol.manifest import OpenedFederation

_POLICY = "policy: "  # begins the text of a refusal for which the round does not fit the peer


class _Default(float):
    """A default value that can be told apart from the same number given by the caller."""


_USUAL_MAX_EPSILON = _Default(5.0)
_USUAL_REPORT_EPSILON = 6.0  # of one report of private updates, with the learner's default settings


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerOutcome:
    """How a round ended for a peer. The guarantees are None if it had no roster, or if a visit failed before using it.

    If ``open_to_all`` is true, the learner could have added members of its own, and against them only ``local_epsilon``
    holds.

    For private updates, ``epsilon`` is that of one report, and ``local_epsilon`` the total of all the peer's reports in
    all runs. Both hold against the learner and everyone else.

    Args:
        outcome: Equals a text such as ``reported``, ``abstained`` or ``refused``. It is ``waiting`` after a visit
            with ``once``, if the round goes on.
        reason: Why there is no report, such as ``policy`` or ``label_spent``.
        spent: Whether the label has been released, in this round or an earlier one.
        epsilon: Epsilon against the learner alone. If labels were exchanged under another rule than ``malicious``, a
            learner could exceed the roster's epsilon. This is then the local epsilon, unless ``trust_learner`` was set.
        delta: Delta of that guarantee; 0 for the local epsilon.
        local_epsilon: Epsilon against the learner with all other members.
        cause: Why there is no report, in words, such as the limit or the feature that did not fit; otherwise empty.
        adversary: The rule of the roster: ``malicious`` or ``curious``. None for the rule of version 0.2.0, and where
            no labels are exchanged.
        open_to_all: Whether the learner could let anyone join the round of labels.
        mechanism: ``resampling`` or ``masked_counts``, as the learner has chosen; None for private updates.
        return_by: If the outcome is ``waiting``, the time by which to call ``take_part`` again; otherwise None. After a
            failed visit it is the present time, and ``cause`` says what failed.
        by_letter: Number of members whose encrypted calls with this peer the learner carries, because one of the two
            has no open port. The learner can time these calls, and the guarantee assumes that this shows nothing.

    Example:
        >>> import asyncio
        >>> from p2p_labeldp import open_round, take_part
        >>> rows, listen = [[age] for age in range(40, 60)], "127.0.0.1:0"
        >>> async def main():  # the peer expects other classes than the round has
        ...     async with open_round(rows, classes=[0, 1], epsilon=1.0, listen=listen) as learner:
        ...         own = {"classes": ["no", "yes"], "key": "peer.key", "listen": listen}
        ...         return await take_part([45], "yes", learner=learner.address, **own)
        >>> ended = asyncio.run(main())
        >>> print(ended.outcome, ended.reason, ended.spent)
        refused policy False
    """

    outcome: Outcome
    reason: Reason | None
    spent: bool
    epsilon: float | None = None
    delta: float | None = None
    local_epsilon: float | None = None
    cause: str = field(default="", compare=False)
    adversary: Adversary | None = None
    open_to_all: bool | None = None
    mechanism: str | None = None
    return_by: datetime | None = None
    by_letter: int = 0


@plain_arguments
async def take_part(
    features: npt.ArrayLike,
    label: object,
    *,
    classes: Sequence[Any],
    learner: str,
    key: str | Path,
    listen: str | None = None,
    contacts: Sequence[str] = (),
    max_epsilon: float | None = _USUAL_MAX_EPSILON,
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
    on_event: Callable[[Event], object] | None = None,
    updates: bool = False,
    max_delta: float | None = None,
    mechanism: str | None = None,
    resumable: bool = False,
    once: bool = False,
) -> PeerOutcome:
    """Runs one peer, which holds one example, in a round of a real learner.

    The peer checks the round against your limits, such as ``max_epsilon``, before it releases anything. It returns how
    the round ended, so a round that fails or is refused raises no exception. A label is released only once: the state
    file next to ``key`` records the release, and a second round with the same key is refused.

    Args:
        features: Numbers, which are public without ``updates``, shape (d,): a list, an array or a row of a frame.
            If the row and the round both have names for them, they are matched, and other names are refused.
        label: The private label, one of ``classes``.
        classes: The classes that the round must have, in order.
        learner: ``ID@HOST:PORT`` of the learner, or ``ID@https://HOST`` for TLS with the system's authorities.
        key: Key file, created if it is missing.
        listen: ``HOST:PORT`` at which others reach this peer. Port 0 takes a free port. Without it the peer
            needs no open port, if the learner has set ``exchange.mail``. It then sends requests only to the learner,
            through ``HTTPS_PROXY`` if that is set, and cannot check its roster by gossip.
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
        tls_authority: Certificate authority of the other parties. Without ``listen``, it needs no other file.
        on_event: Gets the peer's events, which do not show the member that it selected. It can be a coroutine function.
        updates: Take part in a run of private updates, and never in a round of labels. The peer then listens on no
            port. ``max_epsilon`` then limits one report and is 6 by default; ``max_local_epsilon`` limits all reports.
        max_delta: Largest delta of the round. A delta above 1/400, which is that of 20 members, causes a warning.
        mechanism: Take part only in ``resampling``, or only in ``masked_counts``. By default the learner chooses, and
            a masked sum causes a warning, because its protocol is only partly proved.
        resumable: Keep the round if the call is cancelled, so that the same call continues it. Set this in a service,
            whose tasks are cancelled before a reboot. By default a cancelled peer with a port leaves its round.
        once: Do only what can be done now, and return within seconds. If the outcome is ``waiting``, make the same
            call again by its ``return_by``. It cannot be combined with ``listen``.

    Raises:
        ConfigurationError: An argument is wrong, or the key is in use. Nothing was sent.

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
    ends: list[Ended] = []
    accepted: list[Guaranteed] = []
    refusals: list[str] = []
    pauses: list[Away] = []

    async def run(peer: PeerSetup | PollingPeer) -> None:
        def tell(event: Event) -> None:
            if isinstance(event, Guaranteed):
                accepted.append(event)
            elif isinstance(event, Away):
                pauses.append(event)
            elif isinstance(event, Rejected) and event.about.startswith(_POLICY):
                refusals.append(event.about.removeprefix(_POLICY))
            pass_on(event)

        stopped = asyncio.Event()
        async with listening(on_event) as pass_on:
            work = deployed_peers.run_to_outcomes(
                [peer], stopped, tell=tell, ended=ends.append, operator=monitor, tls=tls
            )
            async with running(work, stopped, resumable=resumable) as task:
                await asyncio.wait([task])

    with naming_arguments():
        label_space, row = label_space_of(classes), numbers(features, dimensions=1)
        same = [str(one) == str(label) or (plain(one) == plain(label)) is True for one in classes]
        index = same.index(True) if True in same else None
        if index is None:  # the message never has the label
            raise ConfigurationError(f"it must be one of {', '.join(label_space.classes)}", field="label")
        if label_budget is not None:
            check_number(label_budget, "label_budget", above=0)
        if isinstance(max_epsilon, _Default):
            max_epsilon = _USUAL_REPORT_EPSILON if updates else float(max_epsilon)
        its_learner, is_secure = options.learner_of(learner, "learner")
        tls = options.peer_tls_of(
            tls_certificate, tls_key, tls_authority, has_port=listen is not None, is_secure=is_secure
        )
        monitor = None if operator is None else parse_place(operator, field="operator")
        policy = options.policy_of(
            max_epsilon=max_epsilon,
            max_local_epsilon=max_local_epsilon,
            colluders=colluders,
            max_colluder_epsilon=max_colluder_epsilon,
            minimum_size=minimum_size,
            enrolment_key=enrolment_key,
            trust_learner=trust_learner,
            max_delta=max_delta,
            mechanism=mechanism,
        )
        example = Example(features=tuple(row.tolist()), label=index, label_id=label_id)
        if updates:
            from p2p_labeldp.updates import peer as update_peer  # needs SciPy, which a small peer lacks

            update_peer.refuse_visits(once)
            unused = {"listen": listen, "bind": bind, "contacts": contacts, "label_budget": label_budget}
            limits = update_peer.policy_of(policy, **unused, another_roster=another_roster)
            if limits.budget is None:
                array_warnings.warn([update_peer.NO_TOTAL_LIMIT.format("max_local_epsilon")], UserWarning)
            runs: list[OpenedFederation] = []
            with update_peer.opened(
                example,
                label_space,
                learner=its_learner,
                policy=limits,
                secret=secret_in(Path(key)),
                key=Path(key),
                enrolment=enrolment,
                state=state,
                new_state=new_state,
                on_run=runs.append,
                columns=names_of(features),
            ) as polling:
                await run(polling)
                return _outcome_of_updates(ends[0], refusals, runs, spent=polling.spent)
        if policy.trusts_in_vain:
            array_warnings.warn(
                ["trust_learner has no effect without max_epsilon or max_colluder_epsilon"], UserWarning
            )
        with deployed_peers.opened(
            example,
            label_space,
            place=None if listen is None else place_of(listen),
            learner=its_learner,
            contacts=[options.address_of(text, "contacts") for text in contacts],
            policy=policy,
            bind=options.bind_of(bind),
            secret=secret_in(Path(key)),
            key=Path(key),
            enrolment=enrolment,
            state=state,
            new_state=new_state,
            another_roster=another_roster,
            label_budget=label_budget,
            columns=names_of(features),
            once=once,
        ) as peer:
            if peer.spent and (last := peer.last_outcome()) and not another_roster and label_budget is None:
                # Every round would refuse it, and its learner may never answer. One visit too many is no mistake.
                refused = Ended(peer=peer.name, outcome=Outcome.REFUSED, reason=Reason.LABEL_SPENT)
                return _outcome(last if once else refused, [], spent=True)
            await run(peer)
            spent = peer.spent
    ended_at, found = datetime.fromtimestamp(time.time(), UTC), _outcome(ends[0], refusals, spent=spent)
    if accepted:
        held = peer_guarantee.of_event(accepted[-1], await asyncio.to_thread(deployed_peers.epsilon_of, accepted[-1]))
        found = replace(
            _outcome_of_labels(ends[0], refusals, held, policy, spent=spent), by_letter=accepted[-1].by_letter
        )
    if pauses:
        return_by = ended_at + timedelta(seconds=pauses[0].seconds)
        return replace(found, return_by=return_by, cause=_with_arguments(pauses[0].cause))
    return found


def _outcome_of_labels(
    ended: Ended, refusals: list[str], held: PeerGuarantee, policy: Policy, *, spent: bool
) -> PeerOutcome:
    epsilon, delta = held.relied_on(trust_learner=policy.trust_learner)
    if warning := epsilon_scale.delta_warning(delta, "max_delta="):
        array_warnings.warn([warning], UserWarning)
    if not held.exchange and policy.mechanism is None:
        advice = 'Pass mechanism="resampling" to refuse such a round, or mechanism="masked_counts" to expect it.'
        array_warnings.warn([f"{peer_guarantee.MASKED_SUM} {advice}"], UserWarning)
    return _outcome(
        ended,
        refusals,
        spent=spent,
        epsilon=epsilon,
        delta=delta,
        local_epsilon=held.local_epsilon,
        adversary=held.adversary,
        open_to_all=held.open_to_all,
        mechanism="resampling" if held.exchange else "masked_counts",
    )


def _outcome_of_updates(
    ended: Ended, refusals: list[str], runs: list[OpenedFederation], *, spent: float
) -> PeerOutcome:
    stated = {"epsilon": runs[0].mechanism.epsilon, "delta": 0.0, "local_epsilon": spent} if runs else {}
    return _outcome(ended, refusals, spent=spent > 0, **stated)


def _with_arguments(text: str) -> str:
    """Replaces the options in the text of an event, which has only the words for a command."""
    for option in ("--trust-learner", "--updates", "--listen", "--learner"):
        text = text.replace(option, with_options("{}", option).python)
    return text


def _outcome(ended: Ended, refusals: list[str], *, spent: bool, **guarantee: Any) -> PeerOutcome:
    cause = "" if ended.outcome is Outcome.REPORTED else cause_of(ended)
    if ended.reason is Reason.POLICY and refusals:
        cause = _with_arguments(f"the round does not fit this peer: {refusals[-1]}")
    return PeerOutcome(outcome=ended.outcome, reason=ended.reason, spent=spent, cause=for_python(cause), **guarantee)
