"""A part of a peer assigns only its own attributes. It changes other objects through their methods, or not at all."""

import ast
import inspect

import pytest

from p2p_labeldp.protocol.peer.checks import roster_check
from p2p_labeldp.protocol.peer.joining import early_phases, own_record, roster_watch
from p2p_labeldp.protocol.peer.rules import (
    calls,
    correspondence,
    curious_calls,
    curious_learner_rule,
    malicious_learner_rule,
    polls,
    pool_rule,
    relayed_rule,
    report_delivery,
)


def foreign_assignments(source):
    attributes = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Attribute))
    assigned = (node for node in attributes if not isinstance(node.ctx, ast.Load))
    return [ast.unparse(node) for node in assigned if ast.unparse(node.value) != "self"]


def test_an_assignment_to_another_object_is_found():
    source = "self._accepted_pool, self._phase.state = None, 1; out.name += 1"
    assert foreign_assignments(source) == ["out.name", "self._phase.state"]


@pytest.mark.parametrize(
    "part",
    [
        calls,
        correspondence,
        curious_calls,
        curious_learner_rule,
        early_phases,
        malicious_learner_rule,
        own_record,
        polls,
        pool_rule,
        relayed_rule,
        report_delivery,
        roster_check,
        roster_watch,
    ],
)
def test_a_part_assigns_only_its_own_attributes(part):
    assert foreign_assignments(inspect.getsource(part)) == []
