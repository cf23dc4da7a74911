"""No call changes what other threads see of warnings, or leaves them with a limit on the threads of BLAS."""

import ast
import pickle
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import numpy as np
import pytest
from sklearn.linear_model import LogisticRegression
from sklearn.utils import parallel

import p2p_labeldp
from p2p_labeldp import Accountant, LabelDPClassifier, release_labels
from p2p_labeldp.data import thread_limit
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.user_io.hidden_warnings import hiding

PACKAGE = Path(p2p_labeldp.__file__).parent
X = np.random.default_rng(0).normal(size=(100, 3))
Y = (X[:, 0] + 2 * np.random.default_rng(1).normal(size=len(X)) > 0).astype(int)
PATIENCE = 300  # seconds; only a test that has failed waits so long
_this_thread = threading.local()


class Pausing(LogisticRegression):
    """Its first fit in a thread, which is the trial, calls that thread's ``pause``."""

    def fit(self, X, y):
        vars(_this_thread).pop("pause", lambda: None)()
        return super().fit(X, y)


@contextmanager
def paused(work):
    """Runs ``work(pause)`` in another thread. The block runs while it pauses, and the work then goes on to its end."""
    began, may_end = threading.Event(), threading.Event()

    def pause():
        began.set()
        may_end.wait(PATIENCE)

    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(work, pause)
        future.add_done_callback(lambda _: began.set())
        began.wait(PATIENCE)
        try:
            assert not future.done(), future.exception()
            yield
        finally:
            may_end.set()
        future.result()


@contextmanager
def overlapping(work):
    """Starts the work twice, and lets the first end. The block runs while the second pauses."""
    with ExitStack() as second:
        with paused(work):
            second.enter_context(paused(work))
        yield


def fit(pause):
    _this_thread.pause = pause
    LabelDPClassifier(Pausing(), cluster_size=50, accountant=Accountant()).fit(X, Y)


def hide_all(pause):
    with hiding():
        pause()
        warnings.warn("hidden", stacklevel=1)


def compute_with_one_thread(pause):
    with thread_limit.one_thread():
        pause()


@pytest.fixture(autouse=True)
def _warnings_are_errors():
    warnings.simplefilter("error")  # also those that the settings of pytest ignore


def assert_weak_release_is_stopped():
    with pytest.raises(PrivacyWarning, match="weak protection"):
        release_labels(X, Y, epsilon=4, cluster_size=50)


@pytest.mark.medium
def test_a_privacy_warning_stops_a_release_during_and_after_fits_in_threads():
    with overlapping(fit):
        assert_weak_release_is_stopped()
    assert_weak_release_is_stopped()


def test_a_warning_is_hidden_only_in_its_thread_and_no_filter_stays():
    before = list(warnings.filters)
    with overlapping(hide_all), pytest.raises(UserWarning):
        warnings.warn("shown", stacklevel=1)
    assert warnings.filters == before


def test_only_the_named_warning_is_hidden():
    with hiding("known", UserWarning):
        warnings.warn("known and harmless", stacklevel=1)
        with pytest.raises(UserWarning):
            warnings.warn("unknown", stacklevel=1)
        with pytest.raises(FutureWarning):
            warnings.warn("known", FutureWarning, stacklevel=1)


def test_a_filter_that_is_set_while_another_thread_hides_warnings_stays():
    warnings.simplefilter("ignore", PrivacyWarning)
    with paused(hide_all):
        warnings.simplefilter("error", PrivacyWarning)
    assert_weak_release_is_stopped()


def test_a_filter_that_a_library_brings_back_hides_nothing():
    with hiding():
        saved_by_a_library = list(warnings.filters)
    warnings.filters[:] = saved_by_a_library
    assert_weak_release_is_stopped()


def test_a_named_warning_is_hidden_in_a_task_of_scikit_learn_too():
    with hiding("known"):
        assert parallel.Parallel()([parallel.delayed(warnings.warn)("known and harmless")]) == [None]


def test_a_filter_that_a_fold_sets_ends_with_the_fold():
    before = list(warnings.filters)
    parallel.Parallel()([parallel.delayed(warnings.simplefilter)("ignore")])
    assert warnings.filters == before


def test_a_task_for_another_process_can_be_pickled_while_warnings_are_hidden():
    with hiding():
        assert len(pickle.loads(pickle.dumps(warnings.filters))) == len(warnings.filters)


@pytest.fixture
def blas():
    """BLAS with two threads. Another thread sets that, because threadpoolctl would then ignore all but this one."""
    pools = thread_limit.thread_pools().select(user_api="blas")
    with ThreadPoolExecutor(1) as other:
        limit = other.submit(pools.limit, limits=2).result()
    yield pools
    with limit:
        pass


def test_blas_has_its_own_number_of_threads_after_two_limits_have_overlapped(blas):
    before = [pool["num_threads"] for pool in blas.info()]
    if max(before, default=1) == 1:
        pytest.skip("this BLAS has no limit for the whole process")
    with overlapping(compute_with_one_thread):
        pass
    assert [pool["num_threads"] for pool in blas.info()] == before


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "home"),
    [
        ({"catch_warnings", "simplefilter", "filterwarnings", "resetwarnings"}, "user_io/hidden_warnings.py"),
        ({"threadpool_limits", "ThreadpoolController", "thread_pools"}, "data/thread_limit.py"),
    ],
)
def test_only_one_module_changes_a_setting_of_all_threads(names, home):
    def called_names(path):
        source = path.read_text(encoding="utf-8")
        nodes = ast.walk(ast.parse(source)) if any(name in source for name in names) else ()
        return {ast.unparse(node.func).rpartition(".")[2] for node in nodes if isinstance(node, ast.Call)}

    callers = [path.relative_to(PACKAGE).as_posix() for path in PACKAGE.rglob("*.py") if called_names(path) & names]
    assert callers == [home]
