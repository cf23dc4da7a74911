"""Programs that were written for an earlier release find every name, argument, option and setting that they use."""

import functools
import importlib.util
import inspect
import pickle
import pkgutil
import re
import subprocess
import sys
from importlib.machinery import SourceFileLoader
from pathlib import Path

import pytest
from support import public_names as names
from support.features import needs

import p2p_labeldp
from p2p_labeldp import config, randomness
from p2p_labeldp.legacy import import_hook
from p2p_labeldp.runtime.processes import round_processes

RELEASED = [line for path in sorted(Path(__file__).parent.glob("released-*")) for line in path.read_text().splitlines()]

HTTP = "part of the hand-written HTTP parser; aiohttp reads and writes messages now"
CONNECTIONS = "how the hand-written connections called their server; programs use start, close and traffic"
GONE: dict[str, str] = {
    "network.http.connection:": HTTP,
    "network.http.head:": HTTP,
    "network.http.profile:plain_length": HTTP,
    **{
        f"network.http{module}:HttpServer.{method}(": CONNECTIONS
        for module in ("", ".server")
        for method in ("answer", "charge", "gone", "hold", "length_of", "refusal", "release", "welcome", "whole")
    },
}
"""Beginnings of lines in ``released-0.1.0.txt`` that no longer hold, each with its reason."""


def kept(lines):
    return [line for line in lines if not any(line.startswith(gone) for gone in GONE)]


def split(called):
    """Returns the arguments that can be given by position, and all, each with whether it can be left out."""
    by_position, known, keyword_only = [], {}, False
    for word in filter(None, called.split(", ")):
        name, optional = word.removesuffix("="), word.endswith("=") or word.startswith("*")
        if word.startswith("*"):
            keyword_only = True
        elif not keyword_only:
            by_position.append(name)
        if word != "*":
            known[name] = optional
    return by_position, known


def misfit(old, new):
    """Returns why a call that fits the arguments ``old`` can fail with ``new``, or None if all such calls work."""
    (old_order, old_known), (new_order, new_known) = split(old), split(new)
    takes_any = any(name.startswith("**") for name in new_known)
    for name, optional in old_known.items():
        if name not in new_known and not takes_any:
            return f"{name} is gone"
        if optional and not new_known.get(name, True):
            return f"{name} is required"
    if new_order[: len(old_order)] != old_order and not any(re.fullmatch(r"\*\w+", name) for name in new_known):
        return f"the order is {new_order}, was {old_order}"
    required = [name for name, optional in new_known.items() if not optional and name not in old_known]
    return f"{required[0]} is required" if required else None


@pytest.mark.parametrize(
    ("old", "new", "fits"),
    [
        ("a, b=", "a, b=, c=", True),
        ("a, b=", "a, *, b=", False),
        ("a, *, b=", "a, b=", True),
        ("a", "a, b", False),
        ("a=", "a", False),
        ("a, *, b", "a, **more", True),
    ],
)
def test_a_changed_signature_fits_if_every_old_call_does(old, new, fits):
    assert (misfit(old, new) is None) is fits


@pytest.mark.slow
def test_every_public_name_is_found_by_its_old_path_and_takes_its_old_arguments():
    lost = []
    for line in kept(line for line in RELEASED if re.match(r"[\w.]*:", line)):
        module, _, rest = line.partition(":")
        path, _, called = rest.partition("(")
        try:
            home = importlib.import_module(".".join(filter(None, ["p2p_labeldp", module])))
            *owners, last = path.split(".")
            owner = functools.reduce(getattr, owners, home)
            fields = {*getattr(owner, "__struct_fields__", ()), *getattr(owner, "__dataclass_fields__", ())}
            if inspect.isclass(owner):  # an attribute that only its objects have, such as the index of a node
                fields |= {name for base in owner.__mro__ for name in inspect.get_annotations(base)} - set(dir(owner))
            value = None if owners and last in fields else getattr(owner, last)
        except (ImportError, AttributeError) as exc:
            lost.append(f"{line}: {exc}")
            continue
        now = names.arguments(value) if called and callable(value) else None
        if now is not None and (why := misfit(called.removesuffix(")"), now)):
            lost.append(f"{line}: {why}")
    assert lost == []


def test_every_option_is_there():
    assert set(kept(line for line in RELEASED if line.startswith("p2p-labeldp "))) <= set(names.options())


def test_every_setting_has_its_default_and_no_hash_changes():
    released = kept(line for line in RELEASED if line.startswith(("configuration ", "hash of ")))
    # The demo has another topology now. The configuration that it had must still get its hash.
    earlier_demo = config.config_hash(config.load("breast-cancer", ["topology.kind=random_regular"]))
    assert set(released) <= {*names.settings(), f"hash of breast-cancer = {earlier_demo}"}


IMPORT_EACH_FIRST = """
import importlib, os, sys
import msgspec, numpy.random  # once for all forks

for module in sys.argv[1:]:
    if os.fork() == 0:
        importlib.import_module(module)
        os._exit(0)
    assert os.wait()[1] == 0, module
"""


@pytest.mark.slow
@pytest.mark.parametrize("package", ["protocol.peer", "protocol.gossip"])
@needs("fork")
def test_every_module_of_a_package_that_replaced_a_module_can_be_imported_first(package):
    found = importlib.import_module(f"p2p_labeldp.{package}")
    modules = [f"{found.__name__}.{one.name}" for one in pkgutil.iter_modules(found.__path__)]
    subprocess.run([sys.executable, "-c", IMPORT_EACH_FIRST, *modules], check=True)


def test_only_modules_with_old_names_have_another_loader_than_pythons():
    modules = [one.name for one in pkgutil.walk_packages(p2p_labeldp.__path__, "p2p_labeldp.")]
    wrapped = {name for name in modules if type(importlib.util.find_spec(name).loader) is not SourceFileLoader}
    assert wrapped == {f"p2p_labeldp.{name}" for name in import_hook._with_old_names}
    assert len(wrapped) < len(modules) / 4


OLD_IMPORTS = """
import importlib.util
import p2p_labeldp.api.measuring as new
import p2p_labeldp.api.measuring.sweep
import p2p_labeldp.studies.measuring.sweep
import p2p_labeldp.measuring.kept
from p2p_labeldp.owndata import reading
from p2p_labeldp.facts import *

assert callable(new.sweep) and p2p_labeldp.studies.measuring is new
for name in ("compare", "measure"):  # a module of that name in `api` would hide the function
    assert getattr(p2p_labeldp, name) is getattr(p2p_labeldp.studies, name)
assert p2p_labeldp.measuring.kept.Kept is new.SavedRows
assert reading.__name__ == reading.__spec__.name == "p2p_labeldp.data.user_tables.files.csv_reader"
assert Fact is Event
assert importlib.util.find_spec("p2p_labeldp.studies.nothing") is None
"""


@pytest.mark.slow
def test_old_paths_give_the_new_modules_and_replace_no_function_of_their_package():
    subprocess.run([sys.executable, "-W", "error", "-c", OLD_IMPORTS], check=True)


def test_importing_everything_from_a_package_with_a_list_of_names_gives_its_moved_names_too():
    names = {}
    exec("from p2p_labeldp.experiment import *", names)
    assert {"prepare", "fit_clusters", "learn_from_peers"} <= set(names)


def test_importing_everything_from_a_module_gives_its_moved_names_too():
    names = {}
    exec("from p2p_labeldp.protocol.peer.resampling import *", names)
    assert {"Exchange", "Asking", "TRANSITIONS"} <= set(names)
    assert not [name for name in names if name.startswith("_") and name != "__builtins__"]


def test_the_engine_of_processes_keeps_the_names_with_which_it_refused_windows():
    from p2p_labeldp.engines.processes import NOT_ON_WINDOWS, ConfigurationError, check_system

    assert ConfigurationError is p2p_labeldp.errors.ConfigurationError
    assert NOT_ON_WINDOWS.startswith("'processes' does not run on Windows")
    assert check_system() is None


@pytest.mark.parametrize("name", ["ConfigurationError", "LocalProtocolError"])
def test_randomness_keeps_the_errors_that_programs_import_from_it(name):
    assert getattr(randomness, name) is getattr(p2p_labeldp.errors, name)


def test_the_released_table_of_moved_definitions_keeps_the_paths_that_were_its_keys():
    from p2p_labeldp._old_names import DEFINITIONS

    assert {"engines.virtual_network", "network.http.server", "protocol.address"} <= set(DEFINITIONS)


def test_the_released_table_of_moved_modules_keeps_those_that_have_moved_back():
    from p2p_labeldp._old_names import MODULES

    assert {"comparing", "comparing.row", "measuring", "measuring.row"} <= set(MODULES)


OLD_ATTRIBUTES = """
import p2p_labeldp.network
from p2p_labeldp.runtime import address
from p2p_labeldp.runtime.sockets import tls
from p2p_labeldp.runtime.virtual import faults

assert p2p_labeldp.network.tls is tls and p2p_labeldp.protocol.address is address
assert p2p_labeldp.engines.faults is faults and callable(faults.faults_of)
assert not hasattr(p2p_labeldp.network, "nothing")
assert p2p_labeldp.updates is p2p_labeldp.optional.updates and p2p_labeldp.runtime.node.Node is p2p_labeldp.Node
"""


@pytest.mark.slow
def test_a_moved_module_is_an_attribute_of_its_old_package():
    subprocess.run([sys.executable, "-W", "error", "-c", OLD_ATTRIBUTES], check=True)


@pytest.mark.parametrize(
    "old",
    [
        "network.host",
        "network.http.server",
        "network.open_files",
        "network.event_loop",
        "engines.processes.local_round_clock",
        "updates.deployed_learner",
        "updates.peer",
    ],
)
def test_a_moved_module_logs_under_its_released_name(old):
    assert importlib.import_module(f"p2p_labeldp.{old}")._log.name == f"p2p_labeldp.{old}"


def test_the_fate_of_a_process_is_logged_under_its_released_name():
    assert round_processes._log.name == "p2p_labeldp.engines.processes.supervisor"


@pytest.mark.parametrize(
    ("old", "new", "name"),
    [
        ("protocol.address", "runtime.address", "Address"),
        ("legacy.research.projunit", "optional.research.projunit", "ProjUnit"),
        ("updates.shared_result", "optional.updates.shared_result", "SharedResult"),
        ("api.federated_model", "api.optional.federated_model", "FederatedModel"),
        ("results.central_mechanisms", "results.mechanism_guarantees", "of_views"),
        ("api.comparing.function", "api.comparison", "compare"),
        ("api.measuring.function", "api.measurement", "measure"),
        ("api.sweeping.function", "api.sweeps", "sweep"),
        ("api.measuring.settings", "measuring.computing.settings", "MeasureSettings"),
        ("api.own_mechanism", "own_code.own_mechanism", "Code"),
        ("reports.size_bands", "measuring.output.bands", "Band"),
        ("runtime.node", "optional.nodes.node", "Node"),
        ("randomness", "randomness.seeded", "Replay"),
        ("network.peers", "network.scout", "Scout"),
    ],
)
def test_a_pickle_that_names_an_old_module_loads(old, new, name):
    pickled = f"cp2p_labeldp.{old}\n{name}\n.".encode()  # as protocol 0 writes a class
    assert pickle.loads(pickled) is getattr(importlib.import_module(f"p2p_labeldp.{new}"), name)


def test_the_default_in_a_pickled_configuration_loads_by_its_old_name():
    pickled = b"cp2p_labeldp.config.fields\nDefault\n(I1\ntR."  # as protocol 0 writes ``Default(1)``
    assert pickle.loads(pickled) is config.fields.ConfigDefault.ONE


def test_conditions_still_refuse_their_first_key_that_is_set():
    config.Conditions().refuse()
    with pytest.raises(p2p_labeldp.ConfigurationError, match=r"conditions\.delay: 0\.5 given"):
        config.Conditions(delay=0.5).refuse()


@pytest.mark.medium
def test_the_lines_about_losses_keep_both_their_names():
    from p2p_labeldp.reports import losses, summary

    lossy = config.load("iris", ["conditions.message_loss=0.1", "data.peers=20", "clusters.count=1"])
    result = p2p_labeldp.run(lossy, engine="virtual", seed=0).result
    assert losses.lines(result) == summary.conditions(result) == losses.of_bad_network(result) != []


@pytest.mark.parametrize("old", ["network.zygote", "updates.engines.learner"])
def test_a_module_that_is_started_by_its_old_path_gets_its_file_as_first_argument(old):
    """``python -m`` takes ``sys.argv[0]`` from the origin, and these modules examine all their arguments."""
    origin = import_hook._Finder().find_spec(f"p2p_labeldp.{old}").origin
    assert origin == importlib.import_module(f"p2p_labeldp.{old}").__file__
