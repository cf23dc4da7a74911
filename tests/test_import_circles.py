"""No module of the package imports itself through others, so each one can be understood after those that it uses."""

from graphlib import CycleError, TopologicalSorter

import grimp
import pytest


def circle_in(graph):
    """Returns the modules of some circle of imports, or None."""
    imported = {module: graph.find_modules_directly_imported_by(module) for module in graph.modules}
    try:
        TopologicalSorter(imported).prepare()
    except CycleError as exc:
        return exc.args[1]
    return None


@pytest.mark.slow
def test_there_is_no_circle_of_imports():
    """Imports inside functions and those for type checkers count too."""
    graph = grimp.build_graph("p2p_labeldp", cache_dir=None)
    assert circle_in(graph) is None
    graph.add_import(
        importer="p2p_labeldp.protocol.peer.rules.calls", imported="p2p_labeldp.protocol.peer.rules.pool_rule"
    )
    assert "p2p_labeldp.protocol.peer.rules.calls" in circle_in(graph)
