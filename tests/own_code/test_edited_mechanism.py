"""``measure`` and ``audit`` run a user's present code, and errors name the user's line.

The seed is fixed. A mechanism that changes no label fails with any seed, and the correct one with fewer than 1 in 20.
"""

import importlib
import pickle
import sys
from pathlib import Path

import pytest

from p2p_labeldp import ConfigurationError, audit, measure, simulate
from p2p_labeldp.own_code import own_mechanism

MECHANISM = """
import numpy as np
{top}

class Mine:
    def __init__(self, *, num_classes, epsilon):
        self.num_classes, self.epsilon, self.factor = num_classes, epsilon, {factor}

    def release(self, labels, clusters, *, count, rng):
        {first}
        return np.array([rng.randrange(self.num_classes) if rng.random() < share * self.factor else y for y in labels])
"""


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch, without_figure_files, two_accuracy_runs):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    yield
    sys.modules.pop("edited", None)


def write(name="edited.py", *, top="", first="share = 0.9", factor="1"):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(MECHANISM.format(top=top, first=first, factor=factor))


def verdict(mechanism):
    out = "sizes" if isinstance(mechanism, str) else None
    few = {"data.peers": 40}  # only the accuracy depends on them, and clustering all rows takes most of the time
    return measure(sizes=[4], trials=100, steps=0, mechanism=mechanism, out=out, seed=1, settings=few).rows[0].verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reference", "parts", "helper"),
    [
        ("edited:Mine", {"top": "from rates import share", "first": ""}, "rates.py"),
        ("edited:Mine", {"first": "import mylib.rates; share = mylib.rates.share"}, "mylib/rates.py"),
        ("mylib.edited:Mine", {"top": "from .rates import share", "first": ""}, "mylib/rates.py"),
        ("mylib/edited.py:Mine", {"top": "import rates", "first": "share = rates.share"}, "mylib/rates.py"),
        ("edited.py:Mine", {"top": "with open('r.txt') as f: share = float(f.read()[8:])", "first": ""}, "r.txt"),
    ],
)
def test_an_edit_of_another_file_is_measured(reference, parts, helper):
    write("mylib/edited.py" if reference.startswith("mylib") else "edited.py", **parts)
    Path("mylib").mkdir(exist_ok=True)
    Path(helper).write_text("share = 0.9")
    assert verdict(reference) == verdict(reference) == "not refuted"
    assert len(Path("sizes/measure.jsonl").read_text().splitlines()) == 1
    Path(helper).write_text("share = 0.0")
    assert verdict(reference) == "fail"


@pytest.mark.slow
def test_a_module_that_python_has_imported_is_read_again_and_its_class_is_refused():
    write()
    old = importlib.import_module("edited").Mine
    assert verdict("edited:Mine") == verdict(old) == "not refuted"
    write(first="share = 0.0")
    assert verdict("edited:Mine") == "fail"
    assert "Failed:" in str(audit(cluster_size=4, epsilon=1.0, trials=100, mechanism="edited:Mine", seed=1))
    with pytest.raises(ConfigurationError, match=r"edited\.py has changed"):
        verdict(old)
    assert verdict(importlib.reload(sys.modules["edited"]).Mine) == "fail"


def test_a_worker_needs_none_of_the_files():
    write(top="from rates import share", first="")
    Path("rates.py").write_text("share = 0.9")
    sent = pickle.dumps(own_mechanism.Code.of("edited:Mine"))
    for file in ("edited.py", "rates.py"):
        Path(file).unlink()
    assert pickle.loads(sent).releases


@pytest.mark.parametrize("reference", ["edited.py:Mine", "edited:Mine"])
@pytest.mark.parametrize(
    ("parts", "line"),
    [({"top": "unknown"}, 3), ({"factor": "np.ones(-1)"}, 7), ({"first": "rng.choices([1], [1, 2])"}, 10)],
)
def test_an_error_names_the_last_line_of_the_users_file(reference, parts, line):
    write(**parts)
    with pytest.raises(ConfigurationError, match=rf"\(edited\.py, line {line}\)"):
        simulate(data="iris", mechanism=reference)


@pytest.mark.slow
def test_the_figure_shows_itself_in_a_notebook():
    assert measure(sizes=[8], trials=300, steps=0).figure()._repr_png_().startswith(b"\x89PNG")
