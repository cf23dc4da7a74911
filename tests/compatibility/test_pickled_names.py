"""A pickle finds its classes although they have moved. ``test_pickled_results.py`` loads a result of every kind.

``early-pickles.zip`` has what that test lacks, from the iris data and invented rows. Its folders were written by the
commits 5440487 (0.1.0), a86ebb7 (0.1.0.post3), f63223c (0.2.0) and 3129413d (0.5.0). Never regenerate it.
"""

import pickle
import subprocess
import sys
import warnings
import zipfile
from collections import Counter
from pathlib import Path

import pytest
from sklearn.exceptions import InconsistentVersionWarning

import p2p_labeldp
from p2p_labeldp.events import Ended
from p2p_labeldp.migrations.pickled_names import FORMER_MODULES, FORMER_NAMES

PACKAGE = Path(p2p_labeldp.__file__).parent


def reference_to(module, name):
    """Returns the pickle of a class or function with this path."""
    return f"cp2p_labeldp.{module}\n{name}\n.".encode()


def unpickled(name):
    with zipfile.ZipFile(Path(__file__).parent / "early-pickles.zip") as archive:
        data = archive.read(f"{name}.pickle")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", InconsistentVersionWarning)
        return pickle.loads(data)


@pytest.mark.medium
def test_every_row_leads_to_the_module_that_defines_the_name_today():
    for module, homes in (FORMER_MODULES | FORMER_NAMES).items():
        for name, home in homes.items():
            found = pickle.loads(reference_to(module, name))
            today, _, new_name = home.partition(":")
            assert (found.__module__, found.__name__) == (f"p2p_labeldp.{today}", new_name or name)


def exists(module):
    path = PACKAGE.joinpath(*module.split("."))
    return path.with_suffix(".py").exists() or (path / "__init__.py").exists()


def test_a_former_module_hides_none_of_today():
    assert [module for module in FORMER_MODULES if exists(module)] == []


def test_the_package_of_a_former_module_can_be_imported():
    packages = {module.rpartition(".")[0] for module in FORMER_MODULES if "." in module}
    assert [package for package in packages - set(FORMER_MODULES) if not exists(package)] == []


def test_a_former_module_has_only_the_names_of_its_row():
    with pytest.raises(AttributeError, match="finished"):
        pickle.loads(reference_to("updates.shared_result", "finished"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "name"), [("updates.engines.interface", "FederationTerms"), ("protocol.peer.policy", "Policy")]
)
def test_a_program_need_not_import_the_package_first(module, name):
    program = f"import pickle; print(pickle.loads({reference_to(module, name)!r}).__name__)"
    assert subprocess.check_output([sys.executable, "-c", program], text=True).strip() == name


@pytest.mark.parametrize("version", ["0.1.0", "0.1.0.post3", "0.2.0"])
def test_an_early_configuration_keeps_its_values(version):
    assert unpickled(f"{version}/config").data.name == "iris"


def test_a_result_of_the_first_release_keeps_its_guarantees():
    result = unpickled("0.1.0/result")
    assert isinstance(result, p2p_labeldp.Result)
    assert result.views[0].view == "learner"


@pytest.mark.medium
def test_an_early_classifier_predicts():
    assert unpickled("0.1.0.post3/classifier").predict([[-3.0, 0, 0], [3.0, 0, 0]]).tolist() == [0, 1]


@pytest.mark.medium
def test_an_early_accountant_keeps_what_was_spent():
    assert unpickled("0.1.0.post3/accountant").epsilon() == pytest.approx(1.0, abs=0.01)


@pytest.mark.medium
@pytest.mark.parametrize("name", ["run", "central", "virtual"])
def test_a_run_finds_the_function_that_makes_its_events(name):
    """Each names another function: that of the population engine, of a curator, or of a run without a seed."""
    run = unpickled(f"0.5.0/{name}")
    assert Counter(event.outcome for event in run.facts if isinstance(event, Ended)) == run.result.outcomes
