"""The options with which ``plan`` and ``account resampling`` describe a round in which members may fail."""

from typing import Annotated

import typer

Adversary = Annotated[
    str | None,
    typer.Option(
        "--adversary",
        metavar="curious|malicious",
        help="Whether the learner follows the protocol (curious) or may break it (malicious).",
    ),
]
ToleratedLoss = Annotated[
    float | None,
    typer.Option(
        "--tolerated-loss",
        metavar="A",
        help="Share of members that may fail. Default: none, or with --adversary 0.05 (curious) or 0.25 (malicious).",
    ),
]


def completed(adversary: str | None, tolerated_loss: float | None) -> tuple[str | None, float | None]:
    """Returns the adversary and the tolerated loss. If only one is given, the other gets the default of a local run.

    If neither is given, both are None, and the command describes a cluster in which all members take part.
    """
    from p2p_labeldp.accounting.adversary import tolerated_loss_against

    if adversary is None and tolerated_loss is not None:
        return "curious", tolerated_loss
    return adversary, tolerated_loss_against(adversary, tolerated_loss)
