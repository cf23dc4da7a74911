"""The usual forms of a list of links give the same graph, and other files are refused with what to change."""

import networkx as nx
import numpy as np
import pytest

from p2p_labeldp.data.topology import neighbours
from p2p_labeldp.errors import ConfigurationError

LINKS = [(0, 1), (1, 2), (2, 3), (3, 4), (0, 4), (1, 3)]
GRAPH = [[1, 4], [0, 2, 3], [1, 3], [1, 2, 4], [0, 3]]


def text(form, head="", start=0, step=1):
    return head + "".join(form.format(start + step * a, start + step * b, i) + "\n" for i, (a, b) in enumerate(LINKS))


def read(tmp_path, content, size=5):
    path = tmp_path / "edges"
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return neighbours("file", size, degree=2, seed=0, path=str(path))


FORMS = {
    "header": text("{},{}", "source,target\n"),
    "other header": text("{};{}", "Knoten A;Knoten B\n"),
    "title": text("{},{},,", "Our network, 2024\n,,,\nfrom,to,,\n"),
    "weights": text("{} {} 0.5"),
    "decimal commas": text("{};{};0,5"),
    "gephi": text("{2},Undirected,{0},{1},1.0", "Id,Type,Source,Target,Weight\n"),
    "pandas": text("{2},{0},{1}", ",source,target\n"),
    "pandas without names": text("{2},{0},{1}", ",0,1\n"),
    "R": text('"{2}" {0} {1}', '"from" "to"\n', start=1),
    "quotes": text('"{}", "{}"'),
    "pairs": text("({}, {})"),
    "aligned": text("{}\t\t{}"),
    "from 1": text("{} {}", start=1),
    "with gaps": text("{} {}", start=100, step=7),
    "count of peers": text("{} {}", "5\n"),
    "count of links": text("{} {}", "6\n"),
    "both counts": text("{} {}", "5 6\n", start=1),
    "matrix market": text("{} {}", "%%MatrixMarket matrix coordinate pattern symmetric\n5 5 6\n", start=1),
    "windows": text("{}\t{}\r", "für\tnach\r\n").encode("utf-8-sig"),
}


@pytest.mark.parametrize("form", FORMS)
def test_a_usual_form_gives_the_graph(tmp_path, form):
    assert read(tmp_path, FORMS[form]) == GRAPH


def test_the_files_of_networkx_and_numpy_give_the_graph(tmp_path):
    graph, path = nx.Graph(LINKS), tmp_path / "written"
    graph.edges[0, 1].update(weight=2, colour="red")
    for write in (nx.write_edgelist, lambda *both: nx.write_edgelist(*both, delimiter=",")):
        write(graph, path)
        assert read(tmp_path, path.read_bytes()) == GRAPH
    np.savetxt(path, LINKS)
    assert read(tmp_path, path.read_bytes()) == GRAPH


def test_a_first_link_that_looks_like_the_size_of_the_graph_stays_a_link(tmp_path):
    assert read(tmp_path, "3 2\n0 1\n1 2\n", size=4) == [[1], [0, 2], [1, 3], [2]]


@pytest.mark.parametrize(
    ("content", "size", "said"),
    [
        (text("{} {}"), 120, "has 5 peers, but the run has 120; set data.peers=5,"),
        (text("{} {}", start=1), 6, "has 5 peers, but the run has 6; set data.peers=5,"),
        (text("{} {}"), 4, "has 5 peers, but the run has 4; set data.peers=5 if"),
        ("1 2\n2 4\n", 4, "not connected: peer 3 can't reach peer 1"),
        ("ann bob\nbob eve\n", 3, "Peers that have names must be numbered"),
        (text("{} {}", "für nach\n").encode("cp1252"), 5, "line 1 cannot be decoded, .* save the file as UTF-8"),
        (text("{} {}").encode("utf-16-le"), 5, "line 1 has a zero byte, .* save the file as UTF-8"),
        ("", 3, "has no line with peer numbers"),
        ("source,target\nNaN,1\n1,2\n0,2\n", 3, "line 2 .* two different peer numbers"),
        ("a,b\n,1\n1,2\n0,2\n", 3, "line 2 .* two different peer numbers"),
        ("O 1\n1 2\n0 2\n", 3, "line 1 .* two different peer numbers"),
        ("0 1 4\n1 2 3\n2 3\n3 4\n4\n", 5, "line 3 .* one link in each line"),
        ("0 1 3\n1 0 2\n2 1 3\n3 2 0\n", 4, "one link in each line|weights play no part"),
        ("1 2 4\n2 1 3\n3 2 4\n4 3 1\n", 4, "seems to list two neighbours"),
        ("0 1 0 1\n1 0 1 0\n0 1 0 1\n1 0 1 0\n", 4, "line 1 .* one link in each line"),
        ("0 1 1\n1 2 0\n", 3, "line 2 .* weight 0"),
        ("3 2\n1 2\n1 3\n", 3, "line 1 .* can be a link, or the numbers of peers and links"),
        (b"PK\x03\x04\x00\x00", 3, "unpack it"),
    ],
)
def test_another_file_is_refused_with_what_to_change(tmp_path, content, size, said):
    with pytest.raises(ConfigurationError, match=rf"^topology\.path: .*({said})"):
        read(tmp_path, content, size)
