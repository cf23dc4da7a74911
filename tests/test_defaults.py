"""The defaults that several layers share."""

import ast
import inspect

from p2p_labeldp import defaults


def test_the_module_imports_nothing_so_that_the_help_of_a_command_stays_quick():
    nodes = ast.walk(ast.parse(inspect.getsource(defaults)))
    assert [ast.unparse(node) for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)] == []
