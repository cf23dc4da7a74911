"""The table of the kinds of round names its classes as text, which no linter or type checker follows."""

import typing

import pytest

from p2p_labeldp.api import round_kinds

TASKS = typing.get_args(round_kinds.Task)


def test_labels_and_private_updates_have_every_task():
    assert list(round_kinds.CLASSES) == list(typing.get_args(round_kinds.RoundKind))
    assert tuple(round_kinds.CLASSES["labels"]) == tuple(round_kinds.CLASSES["updates"]) == TASKS


@pytest.mark.slow
@pytest.mark.parametrize("task", TASKS)
def test_every_kind_implements_the_whole_interface_that_labels_do(task):
    """A class that leaves a method out would inherit an empty one from its ``Protocol``."""
    [interface] = type(round_kinds.load("labels", task)).__bases__
    methods = {name for name in vars(interface) if not name.startswith("_")}
    assert methods
    for kind in (kind for kind, classes in round_kinds.CLASSES.items() if task in classes):
        implementation = type(round_kinds.load(kind, task))
        assert implementation.__bases__ == (interface,)
        assert methods <= set(vars(implementation))
