"""The one list of the limits that the owner of a peer can set, and their checks.

Each field of ``PeerLimits`` declares one limit, and says how each kind of round treats it. Everything else follows from
these declarations: ``Policy``, the options of ``peer``, ``manifest check`` and ``join``, and the keys in the file of a
shard. Each kind of round goes through the whole list, so none can overlook a limit:

    resampling, masked sums  ``Policy`` in ``policy``
    private updates          ``policy_of`` in ``optional.updates.peer``
    studies                  ``_objection`` in ``cli.optional.join``

CONTRIBUTING.md has the recipe "Add a limit of a peer". ``--help`` imports this module, so it imports nothing slow.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass, fields, replace
from functools import cache
from typing import TYPE_CHECKING, Any, get_type_hints

from p2p_labeldp.defaults import DEFAULT_MINIMUM_SIZE, LEAST_EXCHANGE_SECONDS, MAX_DELTA, MAX_EPSILON
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol.peer.checks.limit_declaration import (
    Checked,
    CheckedElsewhere,
    LimitDeclaration,
    NotNeeded,
    PassedOn,
    RoundRefused,
)
from p2p_labeldp.user_io.objections import OwnerOption, needed, spelt, unfit
from p2p_labeldp.user_io.wording import counted

if TYPE_CHECKING:
    from p2p_labeldp.protocol.manifest import OpenedManifest
    from p2p_labeldp.protocol.peer.checks.offers import OfferedRoster, OfferedStudy, OfferedSum

LEAST_SIZE = 2
MECHANISMS = "resampling", "masked_counts"  # those that a learner can announce to its peers
MAX_NAME = 40  # characters of a class name in messages; the learner could choose very long ones

# -- the allowed values -----------------------------------------------------------------------------------------------


def _allowed_epsilon(value: float) -> str | None:
    if isinstance(value, bool) or not 0 <= value < math.inf:  # NaN compares false
        return f"{value} given; a finite number, 0 or more, is needed"
    return None


def _allowed_delta(value: float) -> str | None:
    if isinstance(value, bool) or not 0 <= value <= 1:
        return f"{value} given; a number from 0 to 1 is needed, such as 0.0025"
    return None


def _allowed_colluders(value: int) -> str | None:
    if isinstance(value, bool) or value < 0:
        return f"{value} given; 0 or more is needed"
    return None


def _allowed_size(value: int) -> str | None:
    if isinstance(value, bool) or value < LEAST_SIZE:
        return f"{value} given; {LEAST_SIZE} or more is needed"
    return None


def _allowed_mechanism(value: str) -> str | None:
    if value not in MECHANISMS:
        return f"{value!r} given; it must be {' or '.join(MECHANISMS)}"
    return None


# -- the checks of a manifest -----------------------------------------------------------------------------------------


def _learner_of_manifest(own: PeerLimits, opened: OpenedManifest) -> str | None:
    if own.learner is not None and opened.learner != own.learner:
        return unfit(f"learner {opened.learner.hex()} instead of {own.learner.hex()}")
    return None


def _classes_of_manifest(own: PeerLimits, opened: OpenedManifest) -> str | None:
    theirs, ours = opened.label_space.classes, own.classes
    if ours is None or theirs == ours:
        return None
    if len(theirs) != len(ours):
        return unfit(f"a label space of {len(theirs)} classes instead of {len(ours)}")
    index = next(i for i in range(len(ours)) if theirs[i] != ours[i])
    return unfit(f"class {index} is {theirs[index][:MAX_NAME]!r} instead of {ours[index][:MAX_NAME]!r}")


def _minimum_size_of_manifest(own: PeerLimits, opened: OpenedManifest) -> str | None:
    """This is enough for a masked sum, because a peer refuses any group below the manifest's minimum."""
    if opened.manifest.minimum_size < own.minimum_size:
        return unfit(f"minimum size {opened.manifest.minimum_size} below {own.minimum_size}")
    return None


def _enrolment_key_of_manifest(own: PeerLimits, opened: OpenedManifest) -> str | None:
    from p2p_labeldp.protocol.admission import describe_admission

    if opened.manifest.enrolment_key != own.enrolment_key:
        announced_admission = describe_admission(opened.manifest.enrolment_key)
        return unfit(f"{announced_admission} instead of {describe_admission(own.enrolment_key)}")
    return None


def _mechanism_of_manifest(own: PeerLimits, opened: OpenedManifest) -> str | None:
    mechanism = "resampling" if opened.manifest.masking is None else "masked_counts"
    if own.mechanism not in (None, mechanism):
        return unfit(f"mechanism {mechanism} instead of {own.mechanism}")
    return None


def _exchange_seconds_of_manifest(own: PeerLimits, opened: OpenedManifest) -> str | None:
    from p2p_labeldp.protocol.peer.timeouts import exchange_is_shorter

    deadlines = opened.manifest.deadlines
    if not opened.manifest.is_local and exchange_is_shorter(deadlines, own.least_exchange_seconds):
        seconds = deadlines.exchange - deadlines.join
        return unfit(f"exchange.deadlines.exchange {seconds:g} s, below {own.least_exchange_seconds:g} s")
    return None


# -- the checks of a roster of resampling -----------------------------------------------------------------------------


def _minimum_size_of_roster(own: PeerLimits, roster: OfferedRoster) -> str | None:
    if roster.size < own.minimum_size:
        return unfit(f"{roster.size} members, below {own.minimum_size}")
    return None


def _delta_of_roster(own: PeerLimits, roster: OfferedRoster) -> str | None:
    if own.delta is None or roster.delta <= own.delta:
        return None
    problem = f"delta {roster.delta:.6g} above {own.delta:g}, because the roster has only {roster.size} members"
    return _with_remedy(problem, "--max-delta", roster.delta)


def _local_epsilon_of_roster(own: PeerLimits, roster: OfferedRoster) -> str | None:
    return _above("local epsilon", roster.local_epsilon, own.local_epsilon, "--max-local-epsilon")


def _epsilon_of_roster(own: PeerLimits, roster: OfferedRoster) -> str | None:
    return _roster_above("epsilon", roster, own.epsilon, "--max-epsilon", colluders=0, trust_learner=own.trust_learner)


def _colluder_epsilon_of_roster(own: PeerLimits, roster: OfferedRoster) -> str | None:
    colluders = own.colluders or 0
    name = f"epsilon with {counted(colluders, 'colluding member')}"
    option = "--max-colluder-epsilon"
    return _roster_above(
        name, roster, own.colluder_epsilon, option, colluders=colluders, trust_learner=own.trust_learner
    )


def _roster_above(
    name: str, roster: OfferedRoster, limit: float | None, option: str, *, colluders: int, trust_learner: bool
) -> str | None:
    """Returns why a roster misses a limit on its epsilon against the learner with so many members, or None."""
    local_epsilon = roster.local_epsilon
    if limit is None or local_epsilon <= limit:
        return None
    if roster.again:
        problem = f"{name} {local_epsilon:.6g} above {limit:g}, because the label was released in another roster"
        return _with_remedy(problem, option, local_epsilon)
    if roster.adversary != "malicious" and not trust_learner:
        problem = (
            f"{name} {local_epsilon:.6g} above {limit:g}, because this roster has only its local epsilon"
            " if the learner breaks the protocol"
        )
        other_ways = "; or ask for exchange.adversary=malicious, or give ", OwnerOption("--trust-learner")
        return unfit(problem, *needed({option: local_epsilon}), *(other_ways if math.isfinite(local_epsilon) else ()))
    if colluders >= roster.size:
        problem = f"{name} above {limit:g}, because the roster has only {roster.size} members"
        return _with_remedy(problem, option, local_epsilon)
    if not roster.meets(limit, colluders=colluders):
        problem = f"{name} above {limit:g} at delta {roster.delta:.6g}"
        return _with_remedy(problem, option, roster.least_limit(colluders=colluders))
    return None


def _above(name: str, value: float, limit: float | None, option: str) -> str | None:
    if limit is not None and value > limit:
        return _with_remedy(f"{name} {value:.6g} above {limit:g}", option, value)
    return None


def _with_remedy(problem: str, option: str, least: float) -> str:
    return unfit(problem, *needed({option: least}))


# -- the checks of a masked sum ---------------------------------------------------------------------------------------


def _epsilon_of_sum(own: PeerLimits, offer: OfferedSum) -> str | None:
    return _above("epsilon", offer.mechanism.epsilon, own.epsilon, "--max-epsilon")


def _local_epsilon_of_sum(own: PeerLimits, offer: OfferedSum) -> str | None:
    return _above("local epsilon", offer.local_epsilon, own.local_epsilon, "--max-local-epsilon")


def _colluder_epsilon_of_sum(own: PeerLimits, offer: OfferedSum) -> str | None:
    """Colluders above the group's corruption threshold can confirm two different lists of summed members, and so unmask
    this peer's vector. Then only the peer's own share of the noise protects it, so the local epsilon applies.
    """
    tolerates_colluders = (own.colluders or 0) <= offer.group.colluders
    epsilon = offer.mechanism.epsilon if tolerates_colluders else offer.local_epsilon
    name = f"epsilon with {own.colluders} colluding members"
    return _above(name, epsilon, own.colluder_epsilon, "--max-colluder-epsilon")


# -- the checks of a study --------------------------------------------------------------------------------------------


def _epsilon_of_study(own: PeerLimits, study: OfferedStudy) -> str | None:
    return _study_above("--max-epsilon", study.epsilon, own.epsilon)


def _local_epsilon_of_study(own: PeerLimits, study: OfferedStudy) -> str | None:
    return _study_above("--max-local-epsilon", study.local_epsilon, own.local_epsilon)


def _colluder_epsilon_of_study(own: PeerLimits, study: OfferedStudy) -> str | None:
    """Against the learner together with one other site, a study promises only its local epsilon."""
    return _study_above("--max-colluder-epsilon", study.local_epsilon, own.colluder_epsilon)


def _delta_of_study(own: PeerLimits, study: OfferedStudy) -> str | None:
    if own.delta is not None and study.delta > own.delta:
        problem = f"the study has delta {study.delta:.4g}, above --max-delta {own.delta:g}"
        return spelt([problem, *needed({"--max-delta": study.delta})])
    return None


def _study_above(option: str, epsilon: float, limit: float | None) -> str | None:
    if limit is not None and not limit >= 0:  # unlike a peer, a site accepts infinity for each limit
        raise ConfigurationError(f"{limit} given; 0 or more is needed", field=option)
    if limit is not None and epsilon > limit:
        return spelt([f"the study has epsilon {epsilon:.4g}, above {option} {limit:g}", *needed({option: epsilon})])
    return None


# -- the list ---------------------------------------------------------------------------------------------------------

_IN_THE_INVITATION = NotNeeded("the invitation fixes it, and the site confirms that by the study code")


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerLimits:
    """The limits of one peer. None means no limit. ``Policy`` adds the methods that apply them to a round of labels.

    ``default_limits`` fills in some of those that the owner of a real peer has left out.

    A new limit comes last, because a pickle has the values without their names.
    """

    epsilon: float | None = LimitDeclaration(
        option="--max-epsilon",
        metavar="E",
        help=f"Largest epsilon against the learner alone, by default {MAX_EPSILON:g}. No other option lifts that"
        " default, and inf accepts any round.",
        allowed=_allowed_epsilon,
        strictest=min,
        resampling=Checked(_epsilon_of_roster),
        masked_sums=Checked(_epsilon_of_sum),
        updates=PassedOn("epsilon"),
        studies=Checked(_epsilon_of_study),
    ).as_field()

    # ``Policy.against_all_releases`` also compares this limit with the total of the label's releases.
    local_epsilon: float | None = LimitDeclaration(
        option="--max-local-epsilon",
        metavar="E",
        help="Largest epsilon against the learner and all members, for all releases of the label together."
        " Default: no limit.",
        allowed=_allowed_epsilon,
        strictest=min,
        resampling=Checked(_local_epsilon_of_roster),
        masked_sums=Checked(_local_epsilon_of_sum),
        updates=PassedOn("budget"),
        studies=Checked(_local_epsilon_of_study),
    ).as_field()

    colluders: int | None = LimitDeclaration(
        option="--colluders",
        metavar="T",
        help="Members that may collude with the learner, for --max-colluder-epsilon.",
        allowed=_allowed_colluders,
        strictest=max,
        resampling=CheckedElsewhere("the check of colluder_epsilon"),
        masked_sums=CheckedElsewhere("the check of colluder_epsilon"),
        updates=RoundRefused(),
        studies=RoundRefused(),
    ).as_field()

    colluder_epsilon: float | None = LimitDeclaration(
        option="--max-colluder-epsilon",
        metavar="E",
        help="Largest epsilon of a round against the learner and T colluding members. Default: no limit.",
        allowed=_allowed_epsilon,
        strictest=min,
        resampling=Checked(_colluder_epsilon_of_roster),
        masked_sums=Checked(_colluder_epsilon_of_sum),
        updates=RoundRefused(),
        studies=Checked(_colluder_epsilon_of_study),
    ).as_field()

    minimum_size: int = LimitDeclaration(
        default=DEFAULT_MINIMUM_SIZE,
        option="--minimum-size",
        metavar="S",
        help="Smallest cluster to take part in, at least 2.",
        allowed=_allowed_size,
        resampling=Checked(_minimum_size_of_roster, manifest=_minimum_size_of_manifest),
        masked_sums=Checked(manifest=_minimum_size_of_manifest),
        updates=RoundRefused(),
        studies=RoundRefused(),
    ).as_field()

    # The required label space, in order.
    classes: tuple[str, ...] | None = LimitDeclaration(
        option="--classes",
        resampling=Checked(manifest=_classes_of_manifest),
        masked_sums=Checked(manifest=_classes_of_manifest),
        updates=PassedOn("classes"),
        studies=_IN_THE_INVITATION,
    ).as_field()

    # The id of the required learner, 32 bytes.
    learner: bytes | None = LimitDeclaration(
        option="--learner",
        resampling=Checked(manifest=_learner_of_manifest),
        masked_sums=Checked(manifest=_learner_of_manifest),
        updates=PassedOn("learner"),
        studies=_IN_THE_INVITATION,
    ).as_field()

    # The id of the key with which the round must admit peers, 32 bytes. Here None means that it must be open to all.
    enrolment_key: bytes | None = LimitDeclaration(
        option="--enrolment-key",
        resampling=Checked(manifest=_enrolment_key_of_manifest),
        masked_sums=Checked(manifest=_enrolment_key_of_manifest),
        updates=PassedOn("enrolment_key"),
        studies=_IN_THE_INVITATION,
    ).as_field()

    # The shortest accepted exchange phase of a deployed round; see ``timeouts``. Only a program can set it.
    least_exchange_seconds: float = LimitDeclaration(
        default=LEAST_EXCHANGE_SECONDS,
        resampling=Checked(manifest=_exchange_seconds_of_manifest),
        masked_sums=NotNeeded("it hides the time of calls between members, and a masked sum has none"),
        updates=NotNeeded("it hides the time of calls between members, and private updates have none"),
        studies=RoundRefused(),
    ).as_field()

    # Trust includes that the learner does not watch the network. The peers of a local run always trust their learner.
    trust_learner: bool = LimitDeclaration(
        default=False,
        option="--trust-learner",
        help="Trust the learner to follow the protocol. Without this, a roster that is not made against a malicious"
        " learner must meet --max-epsilon and --max-colluder-epsilon with its local epsilon.",
        resampling=CheckedElsewhere("the checks of epsilon and colluder_epsilon"),
        masked_sums=NotNeeded("the epsilon of a masked sum holds against a malicious learner"),
        updates=RoundRefused(),
        studies=NotNeeded("the epsilon of a study holds against a malicious learner"),
    ).as_field()

    delta: float | None = LimitDeclaration(
        option="--max-delta",
        metavar="D",
        help="Largest delta of a round. It is 1/S^2 in a cluster of S members, so 0.0025 needs 20. Default:"
        f" {MAX_DELTA:g}, which a smaller cluster of peers can meet by more flips; with --max-epsilon, no limit.",
        allowed=_allowed_delta,
        strictest=min,
        resampling=Checked(_delta_of_roster),
        masked_sums=NotNeeded("the delta of a masked sum is 0"),
        updates=NotNeeded("a peer's limits are about its own reports, whose delta is 0"),
        studies=Checked(_delta_of_study),
    ).as_field()

    mechanism: str | None = LimitDeclaration(
        option="--mechanism",
        metavar="resampling|masked_counts",
        help="Take part only in rounds of this mechanism. Default: resampling, or either one with --colluders or"
        " --max-local-epsilon.",
        allowed=_allowed_mechanism,
        resampling=Checked(manifest=_mechanism_of_manifest),
        masked_sums=Checked(manifest=_mechanism_of_manifest),
        updates=RoundRefused(),
        studies=RoundRefused(),
    ).as_field()


LABEL_BUDGET = LimitDeclaration(
    name="label_budget",
    option="--label-budget",
    resampling=CheckedElsewhere("Ledger.against_roster in label_ledger"),
    masked_sums=CheckedElsewhere("Ledger.against_sum in label_ledger"),
    updates=RoundRefused(),
    studies=RoundRefused(),
)
"""The only limit that is no field of ``PeerLimits``. It lives in the ledger, which knows the earlier releases."""

LIMITS: tuple[LimitDeclaration, ...] = (
    *(replace(field.metadata["limit"], name=field.name) for field in fields(PeerLimits)),
    LABEL_BUDGET,
)
"""All limits of a peer."""

OF_OPTIONS = tuple(limit for limit in LIMITS if limit.help)
"""The limits whose option, and whose key in the file of a shard, are made from their declaration."""

OF_STUDIES = tuple(limit for limit in OF_OPTIONS if isinstance(limit.studies, Checked))
"""The limits for which ``join`` has an option."""


def fields_of(limits: Iterable[LimitDeclaration]) -> list[tuple[str, Any, Any]]:
    """Returns the argument, the type and the default of each limit, from which a class of options or keys is made."""
    types = get_type_hints(PeerLimits)
    return [(limit.argument, types[limit.name], limit.default) for limit in limits]


@cache
def in_order(*first: str) -> tuple[LimitDeclaration, ...]:
    """Returns all limits of ``PeerLimits``, beginning with the named ones.

    A round that exceeds several limits is refused for the first of them, so the order decides what the owner reads.
    """
    by_name = {limit.name: limit for limit in LIMITS if limit is not LABEL_BUDGET}
    named = [by_name.pop(name) for name in first]
    return (*named, *by_name.values())
