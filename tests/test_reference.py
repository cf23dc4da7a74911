"""The docstrings of the public interface are complete, their examples run, and the reference shows only them."""

import ast
import dataclasses
import doctest
import inspect
import re
import subprocess
import sys
from itertools import pairwise

import msgspec
import pytest
from support.public_names import ENTRIES, REFERENCE

import p2p_labeldp

ROOT = REFERENCE.parents[1]
PUBLIC = {entry.name: entry.value for entry in ENTRIES}
EXAMPLES = {"p2p_labeldp": p2p_labeldp, **PUBLIC}
SLOW = {"federate", "FederatedModel", "SharedResult", "open_round", "take_part", "measure", "MeasureResult", "Row"}
"""Names whose examples plan private updates, wait for a real round, or audit and train."""


def section(documented, name):
    """Names explained under ``Args:`` or ``Raises:``."""
    text = inspect.getdoc(documented) or ""
    found = re.search(rf"^{name}:\n((?:    .*\n?|\n)+)", text, re.MULTILINE)
    return set(re.findall(r"^    (\w+): \S", found[1], re.MULTILINE)) if found else set()


def fields_with_a_docstring(section_type):
    """Returns the fields of a class that have a docstring below them."""
    tree = ast.parse(inspect.getsource(section_type))
    body = tree.body[0].body
    return {
        one.target.id
        for one, after in pairwise(body)
        if isinstance(one, ast.AnnAssign) and isinstance(after, ast.Expr) and isinstance(after.value, ast.Constant)
    }


def missing(documented):
    """Returns the names that the docstring of a public object does not explain."""
    if not (inspect.getdoc(documented) or "").strip() or not documented.__doc__:
        return {"everything"}
    if inspect.isfunction(documented):
        lacking = set(inspect.signature(documented).parameters) - section(documented, "Args")
        return lacking | ({"Raises"} if not section(documented, "Raises") else set())
    if dataclasses.is_dataclass(documented):
        fields = {field.name for field in dataclasses.fields(documented) if not field.name.startswith("_")}
        return fields - section(documented, "Args")
    if issubclass(documented, msgspec.Struct):
        bases = [base for base in documented.__mro__ if base is documented or base.__module__.startswith("p2p_labeldp")]
        return set(documented.__struct_fields__).difference(*map(fields_with_a_docstring, bases))
    return set()


@pytest.mark.medium
@pytest.mark.parametrize("name", PUBLIC)
def test_every_public_object_explains_all_its_arguments(name):
    assert missing(PUBLIC[name]) == set()


def test_every_public_method_and_property_has_a_docstring():
    found = {
        f"{entry.name}.{name}": inspect.getattr_static(entry.value, name, None)
        for entry in ENTRIES
        for name in entry.members()
    }
    code = {
        name: one for name, one in found.items() if inspect.isfunction(one) or isinstance(one, property | classmethod)
    }
    assert {"Simulated.frame", "Simulated.epsilon", "Accountant.from_json"} <= set(code)
    assert [name for name, one in code.items() if not one.__doc__] == []


def test_an_incomplete_docstring_is_detected():
    def short(size, loss):
        """Does it.

        Args:
            size: s.
        """

    def bare(): ...

    @dataclasses.dataclass
    class Half:
        """Of it.

        Args:
            one: First.
        """

        one: int
        two: int

    assert missing(short) == {"loss", "Raises"}
    assert missing(bare) == {"everything"}
    assert missing(Half) == {"two"}


def faults_of_example(documented):
    """Runs the example in an object's own docstring, as a new program. Returns what went wrong, or an empty text."""
    example = doctest.DocTestParser().get_doctest(documented.__doc__, {}, documented.__name__, None, None)
    if not example.examples:
        return "it has no example"
    if inspect.isfunction(documented) and not any(f"{documented.__name__}(" in one.source for one in example.examples):
        return "its example does not call it"
    output = []
    doctest.DocTestRunner(verbose=False, optionflags=doctest.ELLIPSIS).run(example, out=output.append)
    return "".join(output)


@pytest.mark.medium
@pytest.mark.usefixtures("own_state", "two_accuracy_runs")
@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.slow] * (name in SLOW)) for name in EXAMPLES])
def test_every_public_object_has_an_example_that_prints_what_it_shows(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    faults = faults_of_example(EXAMPLES[name])
    assert not faults, faults


@pytest.mark.parametrize(
    ("text", "fault"),
    [
        ("Doubles.", "it has no example"),
        (">>> 2 * 2\n4", "does not call it"),
        (">>> double(2)\n4", "NameError"),
        (">>> double = lambda x: 2 * x\n>>> double(2)\n5", "Expected:"),
    ],
)
def test_a_missing_or_wrong_example_is_detected(text, fault):
    def double(): ...

    double.__doc__ = text
    assert fault in faults_of_example(double)


def build(root, directory):
    pytest.importorskip("sphinx")
    command = [sys.executable, "-m", "sphinx", "--fail-on-warning", "--conf-dir", ROOT / "docs", root, directory]
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("site")
    done = build(ROOT, directory)
    assert done.returncode == 0, done.stderr
    return directory


@pytest.fixture(scope="module")
def page(site):
    return (site / "docs/reference/api.html").read_text(encoding="utf-8")


@pytest.mark.slow
def test_the_page_has_the_public_names_in_their_order_each_with_its_example(page):
    _, *parts = re.split(r'<dl class="py (?:class|function|exception)">\s*<dt [^>]*id="([\w.]+)"', page)
    assert parts[::2] == [f"{entry.module}.{entry.name}" for entry in ENTRIES]
    assert [name for name, text in zip(parts[::2], parts[1::2], strict=True) if "&gt;&gt;&gt;" not in text] == []
    assert "Seed of all random choices." in page


@pytest.mark.slow
def test_the_page_shows_inherited_methods_and_no_internal_member(page):
    assert '.Simulated.frame"' in page
    assert '.FederatedModel.save"' in page
    for internal in ('.FederatedModel.of"', "The finished run.", "_warns_of_texts"):
        assert internal not in page


@pytest.mark.slow
def test_the_site_has_the_help_of_the_commands(site):
    assert "--max-colluder-epsilon" in (site / "docs/reference/commands.html").read_text(encoding="utf-8")


@pytest.mark.slow
def test_the_site_needs_no_network(site):
    assert (site / "index.html").exists()
    for path in site.rglob("*.html"):
        text = path.read_text(encoding="utf-8")
        assert not re.findall(r'<(?:script|link|img|iframe)[^>]* (?:src|href)="(\w+:)?//', text), path


@pytest.mark.slow
def test_broken_links_and_anchors_are_reported_by_the_build(tmp_path):
    links = "[fine](README.md#here) [a](README.md#no-heading) [b](#no-section) [c](no-page.md)"
    (tmp_path / "README.md").write_text(f"# Here\n\n{links}\n", encoding="utf-8")
    warnings = build(tmp_path, tmp_path / "site").stderr
    assert [name in warnings for name in ("no-heading", "no-section", "no-page", "'here'")] == [True, True, True, False]


@pytest.mark.slow
def test_links_to_folders_and_programs_work_in_the_site(tmp_path):
    files = {
        "README.md": "# Here\n\n[a](examples/) [b](examples/more/one.py) [c](examples/more/) [d](benchmarks/two.py)",
        "examples/README.md": "# Examples\n\n[e](more/one.py) [f](missing.py)",
        "examples/more/one.py": "the_whole_program",
        "benchmarks/two.py": "",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, encoding="utf-8")
    warnings = build(tmp_path, tmp_path / "site").stderr
    assert re.findall(r"target not found: '(.*?)'", warnings) == ["missing.py"]
    first_page = (tmp_path / "site/README.html").read_text(encoding="utf-8")
    assert 'href="examples/README.html#examples-more-one-py"' in first_page
    assert re.search(r'href="_downloads/\w+/two.py"', first_page)
    assert "the_whole_program" in (tmp_path / "site/examples/README.html").read_text(encoding="utf-8")
