"""A mistake in a class of nodes, or in an argument of ``run_nodes``, gets one line that names it."""

import re
import traceback
from functools import partial

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from support.rounds.own_nodes import Note, node_with

from p2p_labeldp import ConfigurationError, run_nodes

DOWN = {"fault": "down", "party": 0, "start": 1, "seconds": 1}
CUT = {"fault": "partition", "start": 1, "seconds": 1, "sources": [0], "targets": [1]}
LABELLED = nx.path_graph("abc")


def watch(nodes, now):
    pass


async def waiting(*arguments):
    pass


def yielding(*arguments):
    yield


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        ({"topology": 3}, "topology: 3 given; use a NetworkX graph"),
        ({"topology": nx.path_graph(4)}, "topology: it has 4 nodes, but the run has 3"),
        ({"topology": [[1], [0]]}, "topology: it has 2 nodes, but the run has 3"),
        ({"topology": LABELLED}, "topology: it has the node 'a'; .*in the order of values.*relabel_nodes"),
        ({"topology": nx.path_graph("231")}, r"topology: it has the node '3'; .*sorted\(graph, key=int\)"),
        ({"topology": {0: [1], 1: [0]}}, "topology: it has no node 2; number the nodes from 0 to 2"),
        ({"topology": [1, 2, 0]}, r"topology: topology\[0\] is not a list of neighbours"),
        ({"topology": [[1], [3], []]}, "topology: node 1 has the neighbour 3; number"),
        ({"topology": [[-1], [], []]}, "topology: node 0 has the neighbour -1; number"),
        ({"topology": np.eye(3, dtype=int)}, "topology: a matrix or table given"),
        ({"topology": np.eye(3)}, "topology: a matrix or table given"),
        ({"topology": np.eye(3, dtype=bool).tolist()}, "topology: a matrix or table given"),
        ({"topology": [(0, 1), (1, 2), (2, 0)]}, "topology: node 0 has the neighbours .*list of edges"),
        ({"topology": nx.adjacency_matrix(LABELLED)}, "topology: a matrix or table given"),
        ({"latency": 0.1}, "latency: 0.1 given; give the least and the most seconds"),
        ({"latency": (0, 1)}, r"latency\[0\]: 0 given; it must be a finite number above 0"),
        ({"latency": (2, 1)}, r"latency\[1\]: 1 given; .* at least 2"),
        ({"faults": DOWN}, "faults: .* given; use a list of dictionaries"),
        ({"faults": ["loss"]}, r"faults\[0\]: 'loss' given; use a dictionary"),
        ({"faults": [DOWN, {"fault": "crash"}]}, r"faults\[1\]: 'crash' given; .* one of latency, .*down"),
        ({"faults": [{**DOWN, "node": 1}]}, r"faults\[0\]: down has no key 'node'; its keys are party, start, seconds"),
        ({"faults": [{"fault": "loss"}]}, r"faults\[0\]: loss needs the key 'probability'"),
        ({"faults": [{**DOWN, "party": 3}]}, r"faults\[0\].party: 3 given; it must be an integer from 0 to 2"),
        ({"faults": [{**DOWN, "start": -1}]}, r"faults\[0\].start: -1 given"),
        ({"faults": [{**DOWN, "seconds": float("nan")}]}, r"faults\[0\].seconds: nan given"),
        ({"faults": [{**DOWN, "fault": "stop", "seconds": None}]}, r"faults\[0\].seconds: None given"),
        ({"faults": [{"fault": "loss", "probability": 20}]}, r"faults\[0\].probability: 20 given"),
        ({"faults": [{"fault": "latency", "law": "normal", "seconds": 1}]}, r"faults\[0\].law: 'normal' given"),
        ({"faults": [{**CUT, "targets": [-1]}]}, r"faults\[0\].targets: -1 given"),
        ({"faults": [{**CUT, "sources": 0}]}, r"faults\[0\].sources: 0 given; it must be a list"),
        ({"faults": [{**CUT, "targets": [0, 1]}]}, r"faults\[0\]: node 0 is in sources and in targets"),
        ({"faults": [{**CUT, "one_way": "no"}]}, r"faults\[0\].one_way: 'no' given; it must be True or False"),
        ({"every": 1}, "every: 1 given without watch"),
        ({"every": 0, "watch": watch}, "every: 0 given"),
        ({"watch": []}, r"watch: \[\] given; pass a function of \(nodes, now\)"),
        ({"watch": lambda nodes: None}, r"watch: the lambda in line \d+ must take the parameters \(nodes, now\)"),
        ({"engine": "processes", "latency": (1, 1)}, "latency: given, but only engine='virtual'"),
        ({"engine": "processes", "faults": [DOWN]}, "faults: given, but only engine='virtual'"),
        ({"engine": "processes", "watch": watch, "every": 1}, "watch: given, but only engine='virtual'"),
        ({"node": node_with(on_start=lambda self: None)}, r"node: Own.on_start must take the parameters \(self, now\)"),
        ({"node": node_with(on_start=lambda: None)}, r"node: Own.on_start must take the parameters \(self, now\)"),
        ({"node": node_with(on_start=waiting)}, "node: Own.on_start has `async`, so a call would not run it"),
    ],
)
def test_a_bad_argument_gets_one_line(arguments, line):
    with pytest.raises(ConfigurationError) as raised:
        run_nodes(**{"node": node_with(), "values": range(3), **arguments})
    assert re.fullmatch(f"{line}.*", str(raised.value))
    assert not hasattr(raised.value, "__notes__")


@pytest.mark.parametrize(
    "star",
    [
        nx.parse_edgelist(["3 2", "3 0", "1 3"]),
        nx.Graph([(3.0, 2.0), (3.0, 0.0), (1.0, 3.0)]),
        {"3": [2, 0, 1], "0": ["3"], "1": [3], "2": [3.0]},
    ],
)
def test_nodes_keep_the_numbers_that_a_file_gave_them(star):
    node = node_with(on_start=lambda self, now: setattr(self, "result", self.others))
    assert run_nodes(node, range(4), topology=star) == {0: [3], 1: [3], 2: [3], 3: [0, 1, 2]}


def test_annotations_may_use_names_that_only_a_type_checker_imports():
    def on_start(self, now: Seconds):  # noqa: F821  as under TYPE_CHECKING
        self.result = now

    assert run_nodes(node_with(on_start=on_start), range(2)) == {0: 0, 1: 0}


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize(
    ("values", "line"),
    [
        (nx.path_graph(2), "^values: a graph given, .*pass it as topology=graph"),
        (pd.DataFrame({"a": [30], "b": [1]}), r"^values: a table given, .*to_numpy\(\)"),
    ],
)
def test_values_whose_elements_are_only_names_are_refused(values, line):
    with pytest.raises(ConfigurationError, match=line):
        run_nodes(node_with(), values)


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        ({"node": node_with(on_started=watch)}, "Own.on_started is not called at the start; .*rename it to on_start"),
        ({"node": node_with(onStart=watch)}, "Own.onStart is not called"),
        ({"node": node_with(start=lambda self: None)}, "Own.start is not called"),
    ],
)
def test_what_may_be_a_mistake_runs_with_a_warning(arguments, line):
    with pytest.warns(UserWarning, match=line):
        assert len(run_nodes(**{"node": node_with(), "values": range(2), **arguments})) == 2


@pytest.mark.parametrize(
    ("method", "line"), [(watch, r"must take .* \(self, message, sender, now\)"), (yielding, "has")]
)
def test_a_mistake_in_on_message_counts_when_a_request_arrives(method, line):
    assert run_nodes(node_with(on_message=method), [0]) == {0: None}
    with pytest.raises(ConfigurationError, match=f"^node: Own.on_message {line}"):
        run_nodes(node_with(on_message=method, on_start=lambda self, now: self.request(0, Note([]), now)), [0])


def test_a_handler_that_is_never_called_can_be_anything():
    assert run_nodes(node_with(on_start=lambda self, now: self.set_alarm("off", 1e9, None)), [0]) == {0: None}


def test_a_method_with_a_similar_name_is_allowed_beside_on_start_or_as_a_handler_of_messages():
    assert run_nodes(node_with(on_start=watch, on_started=watch), [0]) == {0: None}
    assert run_nodes(node_with(on_stats=lambda self, message, now: None), [0]) == {0: None}


def test_a_misspelt_on_message_is_named_when_a_request_arrives():
    node = node_with(on_start=lambda self, now: self.request(0, Note([]), now), on_mesage=watch)
    del node.on_message
    with pytest.raises(NotImplementedError, match="has no method on_message; rename on_mesage"):
        run_nodes(node, [0])


def answered(self, reply, now):
    pass


def three(reply, reason, now):
    pass


def request_after_a_right_one(node, now):
    node.request(0, Note([]), now, three)
    node.request(0, Note([]), now, partial(three, 1))


@pytest.mark.parametrize(
    ("mistake", "line"),
    [
        (lambda node, now: node.request(0, Note([]), now, 2.0), r"then: 2.0 given; pass a function of \(reply, reason"),
        (lambda node, now: node.request(0, Note([]), now, node.answered), r"then: answered must .*\(self, reply, reas"),
        (lambda node, now: node.request(0, Note([]), now, waiting), "then: waiting has `async`"),
        (request_after_a_right_one, r"then: three must take the parameters \(reply, reason, now\)"),
        (lambda node, now: node.request(0, Note([]), now, timeout=0.0), "timeout: 0.0 given"),
        (lambda node, now: node.request(0, Note([]), float("nan")), "now: nan given"),
        (lambda node, now: node.request(True, Note([]), now), "to: True given"),
        (lambda node, now: node.set_alarm("a", 1, None), "handler: None given; .*without calling it"),
        (
            lambda node, now: node.set_alarm("a", 1, lambda: None),
            r"handler: the lambda in line \d+ must take .*\(now\)",
        ),
        (lambda node, now: node.set_alarm("a", 1, partial(yielding)), "handler: yielding has `yield`"),
        (lambda node, now: node.set_alarm("a", float("inf"), print), "at: inf given"),
        (lambda node, now: node.save({"rng": node.rng}), "state: Own cannot save it: it contains the type Random"),
    ],
)
def test_a_bad_call_fails_with_the_line_of_the_user(mistake, line):
    with pytest.raises(ConfigurationError) as raised:
        run_nodes(node_with(on_start=mistake, answered=answered), [0])
    assert re.fullmatch(f"{line}.*", str(raised.value))
    is_in_traceback = mistake.__name__ in [frame.name for frame in traceback.extract_tb(raised.tb)]
    assert is_in_traceback or __file__ in raised.value.__notes__[0]


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        ({"conditions": {"regions": 2}}, "conditions.regions has no effect without conditions.region_delay"),
        ({"conditions": {"outage_seconds": 2}}, "conditions.outage_seconds has no effect without .*outage_share"),
        ({"faults": [CUT, {**DOWN, "start": 60}]}, r"faults\[1\] has no effect, because the run ends before it starts"),
    ],
)
def test_a_setting_without_effect_gets_a_warning_at_the_line_of_the_user(arguments, line):
    with pytest.warns(UserWarning, match=line) as caught:
        run_nodes(node_with(), range(2), **arguments)
    assert [warning.filename for warning in caught] == [__file__]


@pytest.mark.parametrize(
    ("shared", "change"),
    [
        ([], lambda shared: shared.append(1)),
        ([0], lambda shared: shared.__setitem__(0, 1)),
        ({"log": []}, lambda shared: shared["log"].append(1)),
        (set(), lambda shared: shared.add(1)),
        (np.zeros(2), lambda shared: shared.fill(1)),
    ],
)
@pytest.mark.filterwarnings("error")
def test_data_of_the_class_get_a_warning_only_if_a_node_changes_them(shared, change):
    run_nodes(node_with(shared=shared), [0], conditions={"regions": 2, "region_delay": 0})
    with pytest.warns(UserWarning, match="Own.shared has changed, and all nodes share it"):
        run_nodes(node_with(shared=shared, on_start=lambda self, now: change(self.shared)), [0])
