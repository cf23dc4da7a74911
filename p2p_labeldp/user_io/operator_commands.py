"""The commands that the containers of a deployment print for their operator.

A container knows neither the folder of its deployment nor the command that wrote it. So ``deploy`` puts the finished
lines into its environment.
"""

import os
from collections.abc import Sequence
from dataclasses import dataclass

FETCH_VARIABLE = "P2P_LABELDP_FETCH"
NEW_ROUND_VARIABLE = "P2P_LABELDP_NEW_ROUND"
# Only Compose has these two, for a stopped round. The image's program, in the Dockerfile, names the first too.
CONTINUE_VARIABLE = "P2P_LABELDP_CONTINUE"
COMPOSE_VARIABLE = "P2P_LABELDP_COMPOSE"  # the start of a command for the existing containers


@dataclass(frozen=True, slots=True, kw_only=True)
class OperatorCommands:
    """Lines for a shell, which ``fetch`` the result, and which write and start a ``new_round`` of the same settings."""

    fetch: Sequence[str]
    new_round: Sequence[str]


def of_this_container() -> OperatorCommands | None:
    """Returns the commands of the deployment that runs this process, or None if there is none that gives any."""
    if FETCH_VARIABLE not in os.environ:
        return None
    fetch = os.environ[FETCH_VARIABLE]
    new_round = os.environ.get(NEW_ROUND_VARIABLE, "")
    return OperatorCommands(fetch=fetch.splitlines(), new_round=new_round.splitlines())


def compose_up() -> str | None:
    """Returns the command that starts the missing containers of this deployment; None outside Compose."""
    return os.environ.get(CONTINUE_VARIABLE)


def escaped(text: str) -> str:
    """Doubles each dollar sign, because Compose and Kubernetes would take it for the start of a variable."""
    return text.replace("$", "$$")
