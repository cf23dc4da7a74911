"""The kinds of round that real parties run, and the class that does each kind's share of a command or a function.

A command such as ``peer`` does what is the same for all kinds, and asks ``load`` for the rest. It declares what it
needs as a ``Protocol``, which the class for labels implements in the same file. The classes of the other kinds are in
the folders ``optional/``. They are named as text, so that a round of labels neither loads nor needs them.
"""

from importlib import import_module
from typing import Any, Literal

RoundKind = Literal["labels", "updates", "study"]
Task = Literal["learner", "learner's plan", "peer", "shard", "deploy", "deploy's output", "open_round", "take_part"]

INVITATION_SUFFIX = ".invite"
"""End of the name of the file that describes a study among sites."""

CLASSES: dict[RoundKind, dict[Task, str]] = {
    "labels": {
        "learner": "cli.learner.LabelLearner",
        "learner's plan": "cli.options.round_source.LabelSource",
        "peer": "cli.peer.LabelPeerCommand",
        "shard": "cli.shard.LabelShard",
        "deploy": "cli.deploy_planning.LabelDeployment",
        "deploy's output": "cli.output.planned_round.LabelOutput",
        "open_round": "api.learner_round.LabelOpening",
        "take_part": "api.take_part.LabelParticipant",
    },
    "updates": {
        "learner": "cli.optional.update_learner.UpdateLearner",
        "learner's plan": "cli.optional.update_source.UpdateSource",
        "peer": "cli.optional.update_peer.UpdatePeerCommand",
        "shard": "cli.optional.update_shard.UpdateShard",
        "deploy": "cli.optional.update_deployment.UpdateDeployment",
        "deploy's output": "cli.optional.update_deployment.UpdateOutput",
        "open_round": "api.optional.update_opening.UpdateOpening",
        "take_part": "api.optional.update_participant.UpdateParticipant",
    },
    "study": {"learner": "cli.optional.study_learner.StudyLearner"},  # the sites have a command of their own, `join`
}


def load(kind: RoundKind, task: Task) -> Any:
    """Imports the class that does this task in this kind of round, and returns an instance of it."""
    module, _, name = CLASSES[kind][task].rpartition(".")
    return getattr(import_module(f"p2p_labeldp.{module}"), name)()


def from_flag(updates: bool) -> RoundKind:
    """Returns the kind that the ``updates`` of a peer, a shard or a deployment stands for."""
    return "updates" if updates else "labels"
