"""Options for a peer's own limits, shared by `peer` and `manifest check`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypeAlias

import typer

from p2p_labeldp.errors import renaming_field

if TYPE_CHECKING:
    from p2p_labeldp.protocol.peer.policy import Policy

MaxEpsilon: TypeAlias = Annotated[
    float | None,
    typer.Option("--max-epsilon", metavar="E", help="Largest epsilon against the learner alone. Default: no limit."),
]
MaxLocalEpsilon: TypeAlias = Annotated[
    float | None,
    typer.Option(
        "--max-local-epsilon",
        metavar="E",
        help="Largest epsilon against an adversary that knows which flipped label is this peer's. Default: no limit.",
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
        help="Largest epsilon against the learner and T colluding members. Default: no limit.",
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

_FLAGS = {
    "epsilon": "--max-epsilon",
    "local_epsilon": "--max-local-epsilon",
    "colluders": "--colluders",
    "colluder_epsilon": "--max-colluder-epsilon",
    "minimum_size": "--minimum-size",
}


def policy_of(
    *,
    max_epsilon: float | None,
    max_local_epsilon: float | None,
    colluders: int | None,
    max_colluder_epsilon: float | None,
    minimum_size: int,
    enrolment_key: str | None = None,
) -> Policy:
    """Builds a peer's policy from its command-line options: the limits that a round must meet for it to take part.

    Raises:
        ConfigurationError: A limit is impossible. The message names its option.
    """
    from p2p_labeldp.cli.options.peer_address import peer_id
    from p2p_labeldp.protocol.peer.policy import Policy

    pinned = None if enrolment_key is None else peer_id(enrolment_key, field="--enrolment-key")
    with renaming_field(_FLAGS):
        return Policy(
            epsilon=max_epsilon,
            local_epsilon=max_local_epsilon,
            colluders=colluders,
            colluder_epsilon=max_colluder_epsilon,
            minimum_size=minimum_size,
            enrolment_key=pinned,
        )
