"""Settings and fixtures for all tests."""

import asyncio
import contextlib
import functools
import gc
import logging
import os
import re
import sys

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers
from support import depth, open_sockets
from support.few_dots import FewDots
from support.file_times import FileTimes
from support.inputs import tiny_images
from support.rounds.synthetic_round import make_round
from support.seeded_system import seed_global_generators, seeded_system

from p2p_labeldp.accounting import library
from p2p_labeldp.cli.output import progress
from p2p_labeldp.data import row_order
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.user_io import label_details

# The time of an example depends on the computer's load, so only the number of examples limits a test.
settings.register_profile("unhurried", deadline=None, suppress_health_check=[HealthCheck.too_slow], derandomize=True)
settings.load_profile("unhurried")
# Hypothesis also tries the constants of our imported modules, so its examples would depend on earlier tests.
# It has no setting for this.
providers.is_local_module_file = lambda _file: False

gc.set_threshold(50_000)  # allocations between garbage collections; the default of 700 makes tests slower
# No test needs a public certificate authority. Loading them would cost each started process 80 ms.
os.environ["SSL_CERT_FILE"] = os.devnull

ON_BOTH_LOOPS = re.compile(r"(^|\.)sockets\.(http\.|test_host$)")


def pytest_addoption(parser):
    parser.addoption("--growth", action="store_true", help="with --durations, name the files that have become slower")


def pytest_configure(config):
    config.pluginmanager.register(open_sockets)
    if depth.NAME not in ("usual", "full"):
        raise pytest.UsageError(f"TEST_DEPTH: {depth.NAME!r} given; set it to full, or leave it out")
    if config.option.durations is not None:
        config.pluginmanager.register(FileTimes())
    if config.option.verbose < 0:
        config.pluginmanager.register(FewDots())
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(before=_report_fork)


def _report_fork():
    """Fails a test that forks this process. Python ignores the error of a fork handler, but pytest reports it.

    Earlier tests can leave threads behind, such as those of JAX, and the child could then deadlock. Without this check,
    such a test would fail only if its worker happened to run one of those tests before it.
    """
    raise RuntimeError(
        "A test must not fork the process that runs the tests, as os.fork, preexec_fn and uvloop's subprocesses do. "
        "Use subprocess.Popen without preexec_fn, or tests/support/commands/forked.py."
    )


def pytest_asyncio_loop_factories(config, item):
    """Runs tests of sockets on both event loops: that of a process with one peer, and that of one with many."""
    loops_of_peers = {"one peer": asyncio.new_event_loop, "many peers": event_loop.busy}
    if ON_BOTH_LOOPS.search(item.module.__name__):
        return loops_of_peers
    return {"one peer": asyncio.new_event_loop}


FIRST = (
    "protocol/test_every_restart.py",
    "manual/test_commands.py",
    "end_to_end/test_by_hand.py",
    "end_to_end/test_kills.py",
    "reports/dashboard/test_watched.py",
    "engines/processes/test_launcher.py",
    "optional/sites/test_twenty.py",
    "end_to_end/test_known_problems.py",
    "end_to_end/test_hosts.py",
    "systems/test_stand_ins.py",
    "optional/updates/deployed/test_commands.py",
    "runtime/processes/test_spawned_processes.py",
    "test_reference.py",
)
"""Files that compute for a minute, or wait for real deadlines. If one started last, a core would be idle at the end."""


def pytest_collection_modifyitems(config, items):
    """Leaves out the tests of a greater depth, and moves ``FIRST`` to the front. Workers take files in this order."""
    if not depth.FULL:
        config.hook.pytest_deselected(items=[item for item in items if item.get_closest_marker("full_depth")])
        items[:] = [item for item in items if not item.get_closest_marker("full_depth")]
    places = {f"tests/{name}": place for place, name in enumerate(FIRST)}
    items.sort(key=lambda item: places.get(item.nodeid.partition("::")[0], len(FIRST)))


@pytest.fixture(autouse=True)
def _seeded_randomness(request, monkeypatch):
    """Seeds all randomness of a test's own process with the name of the test, also that of private runs."""
    seed_global_generators(request.node.nodeid)
    with seeded_system(request.node.nodeid):
        yield
        monkeypatch.undo()  # first, because a test's own patch of os.urandom would bring ours back later


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(fixturedef, request):
    """Seeds a fixture that tests share with its own name, because any of them can be the first to ask for it."""
    if fixturedef.scope == "function":
        return (yield)
    seed = f"{request.node.nodeid} {fixturedef.argname} {request.param_index}"
    seed_global_generators(seed)
    with seeded_system(seed):
        return (yield)


@pytest.fixture(autouse=True, scope="module")
def _short_collections():
    """Keeps the objects of earlier files from the garbage collector. A pass over all of them would stop the peers that
    run in this process, on a busy computer for longer than a phase.

    The collection at the end finds what this file has left unclosed, so that its warning fails no test of another file.
    """
    gc.collect()
    gc.freeze()
    yield
    gc.collect()


@pytest.fixture(autouse=True, scope="session")
def _state_of_the_session(tmp_path_factory):
    """Keeps fixtures that outlive a test, and the processes that they start, out of the user's state directory."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        row_order._secret()  # otherwise the first test that reads a table would draw it for all others
        yield


@pytest.fixture(autouse=True, scope="session")
def _skip_without_dp_accounting():
    """Skips a test at the moment when the package would refuse to go on without that library."""
    with pytest.MonkeyPatch.context() as patch:
        if not library.is_installed():
            patch.setattr(library, "require", functools.partial(pytest.skip, library.about_missing()))
        yield


@pytest.fixture(autouse=True)
def _no_progress_of_short_steps(monkeypatch):
    """On a busy machine a short step can take longer than two seconds, and then prints a line that a test does not
    expect."""
    monkeypatch.setattr(progress, "SECONDS_UNNOTICED", 600.0)


@pytest.fixture(autouse=True)
def _own_log(monkeypatch):
    """Undoes ``--log-json``, which redirects the package's loggers for the rest of the process."""
    logger = logging.getLogger("p2p_labeldp")
    level = logger.level
    monkeypatch.setattr(logger, "handlers", list(logger.handlers))
    monkeypatch.setattr(logger, "propagate", logger.propagate)
    yield
    logger.setLevel(level)


@pytest.fixture
def own_state(monkeypatch, tmp_path_factory):
    """Gives a test a state directory that no other test has used, and returns its path. It does not exist yet."""
    base = tmp_path_factory.mktemp("state")
    monkeypatch.setenv("XDG_STATE_HOME", str(base))
    return base / "p2p-labeldp"


@pytest.fixture
def own_directory(monkeypatch, tmp_path):
    """Makes ``tmp_path`` the working directory, in which a learner without ``--out`` saves its result."""
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def no_lost_model(monkeypatch):
    """Spares a learner of private updates in this process the 12 s for which it waits for a retry of its last reply."""
    monkeypatch.setattr("p2p_labeldp.optional.updates.protocol.aggregator.Aggregator.needed_until", 0.0)


@pytest.fixture
def spawning(monkeypatch):
    """Makes rounds of processes run without a fork, as they do on Windows and macOS."""
    monkeypatch.setenv("P2P_LABELDP_SPAWN", "1")


@pytest.fixture(scope="session")
def round_of():
    """Returns ``make_round``."""
    return make_round


@pytest.fixture
def without_figure_files(monkeypatch):
    """Skips rendering, which takes a second, in tests that do not read the figure."""
    monkeypatch.setattr("p2p_labeldp.reports.plots.FORMATS", ())
    monkeypatch.setattr("p2p_labeldp.reports.plots._laid_out_once", contextlib.nullcontext)


@pytest.fixture
def tiny(monkeypatch, tmp_path):
    """A data directory with tiny sets in place of MNIST and CIFAR-10; MNIST's files are in it."""
    tiny_images.install(monkeypatch)
    monkeypatch.delenv("P2P_LABELDP_DATA", raising=False)
    directory = tmp_path / "data"
    tiny_images.write(directory)
    return directory


@pytest.fixture
def two_accuracy_runs(monkeypatch):
    """Lets ``measure`` train two models for each size instead of five. With one, it would give no interval."""
    monkeypatch.setattr("p2p_labeldp.measuring.computing.model_quality.ACCURACY_ROUNDS", 2)


@pytest.fixture
def site_surroundings(monkeypatch, tmp_path):
    """Gives a test of sites a working directory of its own, cheap invitation codes, and no proxy."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("p2p_labeldp.optional.sites.codes.COST", 2)
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


@pytest.fixture
def coarse_accountant(monkeypatch, request):
    """At the usual depth, composes noisy steps on a coarser grid, in tests that do not check the digits of epsilon.

    The search for the noise of private updates then takes a fraction of its seconds, and still gives an upper bound.
    Tests with processes keep the real grid, because the parties have to agree.
    """
    if depth.FULL or request.node.get_closest_marker("processes"):
        return
    from p2p_labeldp.accounting.dp_sgd.subsampled_gaussian import SubsampledGaussian
    from p2p_labeldp.optional.updates.accounting import epsilon

    real_interval = SubsampledGaussian._interval.fget
    monkeypatch.setattr(SubsampledGaussian, "_interval", property(lambda steps: 20 * real_interval(steps)))
    for name, function in vars(epsilon).items():
        if hasattr(function, "cache_clear"):  # other tests must not find the coarse results
            monkeypatch.setattr(epsilon, name, functools.cache(function.__wrapped__))


@pytest.fixture(autouse=True, scope="module")
def _without_idle_workers():
    """Ends joblib's idle workers. Their managing thread dies if a later test moves the clock, and jobs then hang."""
    yield
    executors = sys.modules.get("joblib.externals.loky.reusable_executor")
    if executors is not None and executors._executor is not None:
        executors._executor.shutdown(wait=True, kill_workers=True)


@pytest.fixture
def on_screen(monkeypatch):
    """Gives notes and errors the details of labels that only a terminal and ``look`` get, for tests of these words."""
    monkeypatch.setattr(label_details, "are_shown", lambda: True)
