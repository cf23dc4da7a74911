"""Checks the arguments of ``run_nodes`` and ``serve_node``, and converts them to what the engines take."""

import inspect
import reprlib
from collections.abc import Iterable, Iterator, Mapping, Sequence, Sized
from contextlib import contextmanager
from numbers import Integral
from typing import Any, get_args

import msgspec
import numpy as np

from p2p_labeldp.errors import ConfigurationError, check_integer, check_number, warn_caller
from p2p_labeldp.runtime.virtual.faults import NodeFault, Partition
from p2p_labeldp.runtime.virtual.network import DEFAULT_LATENCY
from p2p_labeldp.user_io.plain_values import plain

_FAULTS = {kind.__struct_config__.tag: kind for kind in get_args(NodeFault)}
_LAWS = ("uniform", "exponential", "pareto")
_PARTNER_KEYS = {"regions": "region_delay", "outage_seconds": "outage_share"}
_DEPTH = 4  # to which the contents of a list in a class are compared


def values_of(values: Iterable[Any]) -> list[Any]:
    """Returns the value of each node."""
    if isinstance(values, str | Mapping) or not isinstance(values, Iterable) or not (inputs := list(values)):
        raise ConfigurationError(f"{reprlib.repr(values)} given; list one value for each node", field="values")
    if hasattr(values, "columns"):
        problem = "a table given, which would make one node of each column; use table.to_numpy() for one of each row"
        raise ConfigurationError(problem, field="values")
    if _is_graph(values):
        problem = "a graph given, whose edges would be ignored; pass it as topology=graph, and list(graph) as values"
        raise ConfigurationError(problem, field="values")
    return inputs


def _is_graph(given: object) -> bool:
    return hasattr(given, "adj") and hasattr(given, "edges")  # importing NetworkX would take longer than a small run


def neighbours_of(topology: Any, nodes: int) -> list[list[int]] | None:
    """Returns the sorted neighbours of each node, or None without a topology."""
    if topology is None:
        return None
    if isinstance(topology, str | bytes) or not hasattr(topology, "__getitem__"):
        remedy = "use a NetworkX graph, or a list with the neighbours of each node"
        raise ConfigurationError(f"{reprlib.repr(topology)} given; {remedy}", field="topology")
    if hasattr(topology, "tocsr") or hasattr(topology, "columns") or _is_matrix(topology, nodes):
        remedy = "make a NetworkX graph of it, for example with networkx.from_numpy_array"
        raise ConfigurationError(f"a matrix or table given; {remedy}", field="topology")
    has_gaps = isinstance(topology, Mapping)  # a defaultdict need not list a node without neighbours
    if isinstance(topology, Sized) and (len(topology) > nodes or (len(topology) < nodes and not has_gaps)):
        raise ConfigurationError(f"it has {len(topology)} nodes, but the run has {nodes}", field="topology")
    if _is_graph(topology) or isinstance(topology, Mapping):
        topology = _by_number(topology, nodes)
    numbers = list(range(nodes))  # all lists share these objects
    return [[numbers[other] for other in _neighbours(topology, index, nodes)] for index in numbers]


def _is_matrix(topology: Any, nodes: int) -> bool:
    """Whether each node has a row with a number for every node. A list of neighbours lacks at least the node itself."""
    if not isinstance(topology, Sequence | np.ndarray) or getattr(topology, "shape", None) == ():
        return False
    has_rows = len(topology) == nodes and all(isinstance(row, Sized) and len(row) == nodes for row in topology)
    return has_rows or isinstance(topology, np.matrix)


def _number(name: Any) -> Any:
    """Returns a whole number that is written as a text or a float, as files give it, as an int; otherwise ``name``."""
    if isinstance(name, str | bytes) and name.isascii() and name.strip().isdigit() and len(name) < 20:
        return int(name)
    return int(name) if isinstance(name, float | np.floating) and float(name).is_integer() else name


def _by_number(topology: Any, nodes: int) -> Any:
    """Returns a graph or dictionary whose keys are the numbers that its nodes already have."""
    names = {_number(name): name for name in topology}
    if len(names) == len(topology) and all(isinstance(name, Integral) and 0 <= int(name) < nodes for name in names):
        has_integers = all(isinstance(name, Integral) for name in topology)
        return topology if has_integers else {number: topology[name] for number, name in names.items()}
    stray = next((name for number, name in names.items() if number not in range(nodes)), None)
    problem = "two of its nodes have one number" if stray is None else f"it has the node {reprlib.repr(plain(stray))}"
    remedy = f"number the nodes from 0 to {nodes - 1} in the order of values"
    if _is_graph(topology):  # `convert_node_labels_to_integers` would number them in the order of the edges in a file
        order = "sorted(graph, key=int)" if all(isinstance(name, Integral) for name in names) else "names"
        remedy += f", as with networkx.relabel_nodes(graph, {{name: i for i, name in enumerate({order})}})"
    raise ConfigurationError(f"{problem}; {remedy}", field="topology")


def _neighbours(topology: Any, index: int, nodes: int) -> list[int]:
    numbering = f"number the nodes from 0 to {nodes - 1}"
    try:
        others = [other if type(other) is int else _number(other) for other in _refuse_text(topology[index])]
    except LookupError:
        raise ConfigurationError(f"it has no node {index}; {numbering}", field="topology") from None
    except TypeError:
        raise ConfigurationError(f"topology[{index}] is not a list of neighbours", field="topology") from None
    for other in others:
        is_integer = type(other) is int or (isinstance(other, Integral) and not isinstance(other, bool))
        if not (is_integer and 0 <= other < nodes):
            problem = f"node {index} has the neighbour {reprlib.repr(plain(other))}"
            raise ConfigurationError(f"{problem}; {numbering}", field="topology")
    # A row of a matrix repeats 0 and 1, and the edge (i, i + 1) of a ring would make node i its own neighbour.
    if len(set(others)) < len(others) or (index in others and isinstance(topology, Sequence | np.ndarray)):
        problem = f"node {index} has the neighbours {reprlib.repr(plain(others))}"
        remedy = "list each other node once, or make a NetworkX graph of a matrix or a list of edges"
        raise ConfigurationError(f"{problem}; {remedy}", field="topology")
    return sorted(others)


def _refuse_text(others: Any) -> Any:
    if isinstance(others, str):  # "12" would be read as the neighbours 1 and 2
        raise TypeError
    return others


def latency_of(latency: tuple[float, float] | None) -> tuple[float, float]:
    """Returns the minimum and maximum latency in seconds. With 0, an exchange of messages could stop the clock."""
    if latency is None:
        return DEFAULT_LATENCY
    if not isinstance(latency, list | tuple) or len(latency) != len(DEFAULT_LATENCY):
        remedy = "give the least and the most seconds, such as (0.05, 0.1)"
        raise ConfigurationError(f"{reprlib.repr(latency)} given; {remedy}", field="latency")
    shortest = check_number(latency[0], "latency[0]", above=0)
    return shortest, check_number(latency[1], "latency[1]", least=shortest)


def faults_in(faults: Iterable[Mapping[str, Any]], nodes: int) -> list[NodeFault]:
    """Returns the faults that the dictionaries describe."""
    if isinstance(faults, str | Mapping) or not isinstance(faults, Iterable):
        remedy = 'use a list of dictionaries, such as [{"fault": "loss", "probability": 0.1}]'
        raise ConfigurationError(f"{reprlib.repr(faults)} given; {remedy}", field="faults")
    return [_fault(plain(fault), f"faults[{place}]", nodes) for place, fault in enumerate(faults)]


def _fault(given: Any, field: str, nodes: int) -> NodeFault:
    name = given.get("fault") if isinstance(given, Mapping) else None
    if not isinstance(name, str) or name not in _FAULTS:
        remedy = f'use a dictionary whose "fault" is one of {", ".join(_FAULTS)}'
        raise ConfigurationError(f"{reprlib.repr(name or given)} given; {remedy}", field=field)
    keys = msgspec.structs.fields(_FAULTS[name])
    names = [key.name for key in keys]
    unknown = [f"has no key {key!r}" for key in given if key not in ("fault", *names)]
    missing = [f"needs the key {key.name!r}" for key in keys if key.required and key.name not in given]
    if problems := unknown + missing:
        raise ConfigurationError(f"{name} {problems[0]}; its keys are {', '.join(names)}", field=field)
    checked = {key: _value(name, key, given[key], f"{field}.{key}", nodes) for key in names if key in given}
    fault: NodeFault = _FAULTS[name](**checked)
    if isinstance(fault, Partition) and (both := set(fault.sources) & set(fault.targets)):
        raise ConfigurationError(f"node {min(both)} is in sources and in targets; keep it on one side", field=field)
    return fault


def _value(fault: str, key: str, value: Any, field: str, nodes: int) -> object:
    match key:
        case "party":
            return check_integer(value, field, least=0, most=nodes - 1)
        case "start":
            return check_number(value, field, least=0)
        case "seconds":
            return None if fault == "down" and value is None else check_number(value, field, above=0)
        case "probability":
            return check_number(value, field, least=0, most=1)
        case "sources" | "targets":
            if isinstance(value, Iterable) and not isinstance(value, str) and (side := list(value)):
                return tuple(check_integer(party, field, least=0, most=nodes - 1) for party in side)
            allowed = "a list of one or more nodes"
        case "law":
            if value in _LAWS:
                return value
            allowed = f"one of {', '.join(_LAWS)}"
        case _:
            if isinstance(value, bool):
                return value
            allowed = "True or False"
    raise ConfigurationError(f"{reprlib.repr(value)} given; it must be {allowed}", field=field)


def without_effect(given: Mapping[str, float], faults: Sequence[NodeFault], seconds: float) -> Iterator[str]:
    """Yields a warning for each setting of the simulated network that cannot change the run.

    A partner key that is given as 0 is the first point of a sweep, and gets none, as in a configuration.
    """
    for key, partner in _PARTNER_KEYS.items():
        if key in given and partner not in given:
            yield f"conditions.{key} has no effect without conditions.{partner}; set that too, or leave it out"
    if late := [place for place, fault in enumerate(faults) if getattr(fault, "start", 0.0) >= seconds]:
        yield f"faults[{late[0]}] has no effect, because the run ends before it starts; raise seconds={seconds:g}"


@contextmanager
def warning_of_shared_data(node: type) -> Iterator[None]:
    """Warns if the block changes a list, dictionary, set or array that belongs to the class ``node``.

    On the virtual network, all nodes share such an object, and it survives their crashes. As processes they do not.
    """
    attributes = {name: inspect.getattr_static(node, name, None) for name in dir(node) if not name.startswith("__")}
    shared = {name: value for name, value in attributes.items() if isinstance(value, list | dict | set | np.ndarray)}
    before = {name: _contents(value, _DEPTH) for name, value in shared.items()}
    yield
    changed = [f"{node.__name__}.{name}" for name, value in shared.items() if _contents(value, _DEPTH) != before[name]]
    problem = "has changed, and all nodes share it here but not as processes; create it in on_start"
    warn_caller((f"{name} {problem}" for name in changed), UserWarning)


def _contents(value: Any, depth: int) -> object:
    """Returns a value that is equal as long as ``value`` is unchanged. It calls none of the user's methods."""
    if isinstance(value, np.ndarray):
        return hash(value.tobytes())
    if depth and isinstance(value, list | tuple | set | dict):
        items = [*value, *value.values()] if isinstance(value, dict) else value
        return [_contents(item, depth - 1) for item in items]
    return value if type(value) in (int, float, str, bytes) else id(value)
