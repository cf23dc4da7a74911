"""Options for a peer's own limits, shared by `peer` and `manifest check`, and the warning if there are none."""

from __future__ import annotations

import logging
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Annotated, TypeAlias

import typer

from p2p_labeldp.data import class_lists
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.defaults import DEFAULT_MINIMUM_SIZE
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.network.options import policy_of as policy_of
from p2p_labeldp.results.epsilon_scale import NEGLIGIBLE_ABOVE

if TYPE_CHECKING:
    from p2p_labeldp.protocol.peer.policy import Policy

MaxEpsilon: TypeAlias = Annotated[
    float | None,
    typer.Option(
        "--max-epsilon", metavar="E", help="Largest epsilon of a round against the learner alone. Default: no limit."
    ),
]
MaxLocalEpsilon: TypeAlias = Annotated[
    float | None,
    typer.Option(
        "--max-local-epsilon",
        metavar="E",
        help="Largest epsilon against the learner and all members, for all releases of the label together."
        " Default: no limit.",
    ),
]
Colluders: TypeAlias = Annotated[
    int | None,
    typer.Option(
        "--colluders", metavar="T", help="Members that may collude with the learner, for --max-colluder-epsilon."
    ),
]
MaxColluderEpsilon: TypeAlias = Annotated[
    float | None,
    typer.Option(
        "--max-colluder-epsilon",
        metavar="E",
        help="Largest epsilon of a round against the learner and T colluding members. Default: no limit.",
    ),
]
MinimumSize: TypeAlias = Annotated[
    int, typer.Option("--minimum-size", metavar="S", help="Smallest cluster to take part in, at least 2.")
]
EnrolmentKey: TypeAlias = Annotated[
    str | None,
    typer.Option(
        "--enrolment-key",
        metavar="ID",
        help="Take part only in rounds that require enrolments by this key. Default: only rounds without enrolments.",
    ),
]
TrustLearner: TypeAlias = Annotated[
    bool,
    typer.Option(
        "--trust-learner",
        help="Trust the learner to follow the protocol. Without this, a roster that is not made against a malicious"
        " learner must meet --max-epsilon and --max-colluder-epsilon with its local epsilon.",
    ),
]

MaxDelta: TypeAlias = Annotated[
    float | None,
    typer.Option(
        "--max-delta",
        metavar="D",
        help="Largest delta of a round. It is 1/S^2 in a cluster of S members, so 0.0025 needs 20. Default: no limit.",
    ),
]
Mechanism: TypeAlias = Annotated[
    str | None,
    typer.Option(
        "--mechanism",
        metavar="resampling|masked_counts",
        help="Take part only in rounds of this mechanism. Default: the learner chooses.",
    ),
]


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """Group of the options that limit the rounds in which a peer takes part."""

    max_epsilon: MaxEpsilon = None
    max_local_epsilon: MaxLocalEpsilon = None
    colluders: Colluders = None
    max_colluder_epsilon: MaxColluderEpsilon = None
    minimum_size: MinimumSize = DEFAULT_MINIMUM_SIZE
    trust_learner: TrustLearner = False
    max_delta: MaxDelta = None
    mechanism: Mechanism = None

    def policy(self, enrolment_key: str | None) -> Policy:
        """Checks the limits, and returns them as the peer's policy."""
        return policy_of(**asdict(self), enrolment_key=enrolment_key)


def label_space_of(classes: str) -> LabelSpace:
    """Parses the option ``--classes``."""
    with renaming_field({"label space": "--classes"}):
        return LabelSpace(classes=class_lists.names_in(classes))


def warn_without_limit(
    policy: Policy, *, budget: float | None = None, option: str = "--max-epsilon", log_json: bool = False
) -> None:
    """Warns on stderr unless a limit bounds how much a round reveals. A minimum size or an enrolment does not.

    It also warns if the learner is trusted without a limit that depends on this trust.

    Args:
        policy: The peer's limits.
        budget: Its budget for the label.
        option: The setting to recommend.
        log_json: Whether stderr has JSON lines, so that the warning must go through the log.
    """
    if policy.has_unused_trust:
        warn("--trust-learner has no effect without --max-epsilon or --max-colluder-epsilon", log_json)
    limits = (policy.epsilon, policy.local_epsilon, policy.colluder_epsilon, budget)
    strictest = min((limit for limit in limits if limit is not None), default=None)
    if strictest is not None and strictest <= NEGLIGIBLE_ABOVE:
        return
    problem = (
        "no limit on epsilon is set"
        if strictest is None
        else f"a limit of epsilon {strictest:g} protects hardly at all"
    )
    text = (
        f"{problem}, so the learner alone chooses how much is revealed, up to the true label; set {option}, such as 1"
    )
    warn(text, log_json)


def warn(text: str, log_json: bool) -> None:
    """Writes a warning to stderr, through the log if that has JSON lines."""
    if log_json:
        logging.getLogger(__name__).warning(text)
    else:
        typer.echo(f"warning: {text}", err=True)
