"""Every graph of first contacts is connected and determined by its seed."""

import subprocess
import sys
import typing

import pytest

from p2p_labeldp import config
from p2p_labeldp.data import topology
from p2p_labeldp.data.topology import neighbours
from p2p_labeldp.errors import ConfigurationError

RANDOM = ("random_regular", "small_world")


def reached(graph):
    seen, todo = {0}, [0]
    while todo:
        for other in graph[todo.pop()]:
            if other not in seen:
                seen.add(other)
                todo.append(other)
    return seen


def check(graph, size):
    assert len(graph) == size
    assert reached(graph) == set(range(size))
    for ordinal, known in enumerate(graph):
        assert known == sorted(set(known))
        assert ordinal not in known
        assert all(type(other) is int and ordinal in graph[other] for other in known)


def test_kinds_are_those_of_the_configuration():
    assert typing.get_args(config.TopologyKind) == topology.KINDS


@pytest.mark.medium
@pytest.mark.parametrize("kind", ["random_regular", "ring", "small_world", "star"])
@pytest.mark.parametrize("size", [2, 3, 4, 5, 8, 101])
@pytest.mark.parametrize("degree", [2, 3, 4, 6, 7, 50, 1000])
def test_graphs_are_connected_symmetric_and_without_loops(kind, size, degree):
    check(neighbours(kind, size, degree=degree, seed=1), size)


@pytest.mark.parametrize("size", [2, 3, 4, 5, 8, 101])
@pytest.mark.parametrize("degree", [1, 2, 3, 7, 50, 1000])
def test_peers_know_only_seeds_and_each_seed_knows_others(size, degree):
    graph = neighbours("seeds", size, degree=degree, seed=1)
    seeds = {other for known in graph for other in known}
    assert len(graph) == size
    assert all(len(known) == len(set(known)) == min(degree, len(seeds) - 1) for known in graph)
    assert all(ordinal not in known and known == sorted(known) for ordinal, known in enumerate(graph))
    assert seeds == {i * size // len(seeds) for i in range(len(seeds))} <= reached(graph)
    assert len(seeds) == min(size, max(degree + 1, 16))


def test_seeds_of_each_peer_are_random():
    first, second = (neighbours("seeds", 101, degree=3, seed=seed) for seed in (1, 2))
    assert first == neighbours("seeds", 101, degree=3, seed=1)
    assert first != second
    assert len({tuple(known) for known in first}) > 50


@pytest.mark.parametrize(
    ("size", "asked", "given"),
    [
        (100, 6, 6),
        (101, 6, 6),
        (101, 7, 6),
        (100, 7, 7),
        (5, 1, 2),
        (5, 3, 2),
        (3, 6, 2),
        (8, 6, 6),
        (9, 6, 6),
        (2, 1, 1),
    ],
)
def test_regular_graph_has_the_given_degree_or_the_documented_one_next_to_it(size, asked, given):
    for seed in range(5):
        graph = neighbours("random_regular", size, degree=asked, seed=seed)
        assert {len(known) for known in graph} == {given}


def test_small_world_has_the_mean_degree_of_its_lattice():
    for asked, mean in ((6, 6), (7, 6), (2, 2), (1, 2)):
        graph = neighbours("small_world", 60, degree=asked, seed=0)
        assert sum(map(len, graph)) == mean * 60


def test_regular_graph_of_degree_two_is_one_ring():
    for seed in range(5):
        check(neighbours("random_regular", 30, degree=2, seed=seed), 30)


def test_ring_and_star_have_these_shapes():
    assert neighbours("ring", 4, degree=6, seed=0) == [[1, 3], [0, 2], [1, 3], [0, 2]]
    assert neighbours("star", 4, degree=6, seed=0) == [[1, 2, 3], [0], [0], [0]]


@pytest.mark.parametrize("kind", RANDOM)
def test_same_seed_gives_the_same_graph_and_another_seed_another_one(kind):
    a, b, c = (neighbours(kind, 40, degree=4, seed=seed) for seed in (5, 5, 6))
    assert a == b
    assert a != c


def test_file_can_have_comments_blank_lines_and_repeated_edges(tmp_path):
    path = tmp_path / "edges"
    path.write_text("# a path\n0 1\n\n1\t2  # back\n2 1\n")
    assert neighbours("file", 3, degree=6, seed=0, path=str(path)) == [[1], [0, 2], [1]]


@pytest.mark.parametrize("line", ["0", "0 1 2", "1 1", "a b", "-1 0", "0 ²", "0 " + "9" * 5000])
def test_invalid_line_is_named(tmp_path, line):
    path = tmp_path / "edges"
    path.write_text(f"0 1\n1 2\n{line}\n")
    with pytest.raises(ConfigurationError, match=r"^topology\.path: line 3 of .*two different peer numbers"):
        neighbours("file", 3, degree=6, seed=0, path=str(path))


def test_disconnected_graph_is_refused_and_an_unreachable_peer_named(tmp_path):
    path = tmp_path / "edges"
    path.write_text("0 1\n2 3\n")
    with pytest.raises(ConfigurationError, match="not connected: peer 2 can't reach peer 0"):
        neighbours("file", 4, degree=6, seed=0, path=str(path))
    path.write_text("0 1\n2 3\n1 2")
    check(neighbours("file", 4, degree=6, seed=0, path=str(path)), 4)


def test_unreadable_file_is_refused(tmp_path):
    folder = "(Is a directory|Permission denied)"  # the second is what Windows says
    for path, text in ((None, "missing"), (str(tmp_path / "none"), "No such file"), (str(tmp_path), folder)):
        with pytest.raises(ConfigurationError, match=rf"^topology\.path: .*{text}"):
            neighbours("file", 4, degree=6, seed=0, path=path)


def test_parameters_out_of_range_are_refused():
    for kind, size, degree, line in (
        ("mesh", 4, 2, "topology.kind: 'mesh' given; it must be one of"),
        ("ring", 1, 2, "data.peers: 1 given; at least 2"),
        ("random_regular", 4, 0, "topology.degree: 0 given; it must be from 1 to 3"),
        (
            "random_regular",
            10,
            1,
            "topology.degree: 1 given for 10 peers, whose graph would not be connected; the degree must be",
        ),
    ):
        with pytest.raises(ConfigurationError) as caught:
            neighbours(kind, size, degree=degree, seed=0)
        assert str(caught.value).startswith(line)
        assert "\n" not in str(caught.value)


def test_importing_topology_does_not_import_networkx():
    code = "import sys, p2p_labeldp.data.topology; sys.exit('networkx' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0
