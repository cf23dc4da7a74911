"""Runs independent tasks in this process, in local worker processes, or on a Dask cluster.

A task is a function of this package with one picklable argument. Its result must not depend on where it runs. So Dask
can repeat the tasks of a worker that has died.
"""

import logging
import operator
import os
import pickle
import signal
import ssl
import sys
from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import BrokenExecutor, CancelledError
from itertools import islice
from typing import Any

from p2p_labeldp._version import __version__
from p2p_labeldp.errors import UNUSABLE_PATH, ConfigurationError, TransportError
from p2p_labeldp.runtime.processes import parent_death

CONNECT_SECONDS = 10.0
_QUEUED_TASKS = 32  # that wait for a worker of Dask; each has a copy of the data, so the others are sent later

_PYTHON = f"{sys.version_info.major}.{sys.version_info.minor}"

_log = logging.getLogger(__name__)


class WorkerDied(TransportError):
    """A local worker process has ended during a task."""


def results[Item, Result](
    work: Callable[[Item], Result], items: Sequence[Item], *, jobs: int = 1, dask: str | None = None, ordered: bool
) -> Generator[Result]:
    """Yields ``work(item)`` for each item. Closing the generator cancels the remaining tasks.

    Args:
        work: A function at the top level of a module, or a ``functools.partial`` of one.
        items: Arguments of the tasks. Earlier ones start first.
        jobs: Number of local worker processes. They end with this process. With 1, the tasks run in this process.
        dask: Address of a Dask scheduler, whose workers run the tasks instead.
        ordered: Whether results come in the order of ``items``. Otherwise each comes as soon as it is ready.

    Raises:
        ConfigurationError: Dask is not installed, its scheduler does not answer, or a worker has another version
            of this package or of Python.
        WorkerDied: A local worker was killed. Its task is not repeated, because it would lack memory again.
        TransportError: Dask's workers died repeatedly during one task, or the scheduler has gone.
    """
    if dask is not None and items:
        yield from _on_dask(work, items, dask, ordered)
    elif min(jobs, len(items)) <= 1:
        yield from map(work, items)
    else:
        yield from _on_local_workers(work, items, jobs, ordered)


def _on_local_workers[Item, Result](
    work: Callable[[Item], Result], items: Sequence[Item], jobs: int, ordered: bool
) -> Generator[Result]:
    import joblib

    # One thread a process: numbers that do not depend on the machine, and no more threads than asked for.
    with joblib.parallel_config("loky", inner_max_num_threads=1, initializer=_start_worker, initargs=(os.getpid(),)):
        parallel = joblib.Parallel(jobs, return_as="generator" if ordered else "generator_unordered", batch_size=1)
        try:
            yield from parallel(joblib.delayed(work)(item) for item in items)
        except BrokenExecutor as exc:
            raise WorkerDied("a worker process has died, perhaps for lack of memory") from exc


def _start_worker(parent: int) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the parent too, which then ends its workers
    parent_death.watch(parent)


def import_dask(address: str) -> Any:
    """Returns the module ``distributed``. Raises ``ConfigurationError`` if it is not installed."""
    try:
        import distributed
    except ImportError as exc:
        remedy = "run pip install '.[dask]' in this project's folder"
        raise ConfigurationError(f"{address!r} given, but Dask is not installed; {remedy}", field="dask") from exc
    return distributed


def _on_dask[Item, Result](
    work: Callable[[Item], Result], items: Sequence[Item], address: str, ordered: bool
) -> Generator[Result]:
    distributed = import_dask(address)
    import cloudpickle  # it also sends a class that was defined in a notebook
    from dask.task_spec import Task

    try:
        client = distributed.Client(address, timeout=CONNECT_SECONDS, set_as_default=False)
    except (OSError, ValueError, TypeError, RuntimeError) as exc:
        if address.startswith(("tls:", "wss:")) and isinstance(exc, TypeError | ssl.SSLError | FileNotFoundError):
            remedy = "set ca-file, client.cert and client.key under distributed.comm.tls in Dask's configuration"
            raise ConfigurationError(f"{address!r} given, but TLS is not set up; {remedy}", field="dask") from exc
        remedy = "start one with 'dask scheduler', and give the address that it prints"
        raise ConfigurationError(f"{address!r} given, but no scheduler answers there; {remedy}", field="dask") from exc
    with client:
        if not client.nthreads():
            _log.warning("the scheduler has no worker yet; waiting for one: dask worker %s", address)
        # The task itself loads the function. If Dask did, a worker without this package would exit, and we would wait.
        call = (Task(None, pickle.loads, pickle.dumps(_on_worker)), __version__, _PYTHON, cloudpickle.dumps(work))
        futures = (
            client.submit(operator.call, *call, cloudpickle.dumps(item), pure=False, priority=-number)
            for number, item in enumerate(items)
        )
        for future in list(futures) if ordered else _as_completed(distributed, client, futures):
            try:
                worker_version, worker_python, result = future.result()
            except distributed.KilledWorker as exc:
                raise TransportError("Dask's workers kept crashing during one task; give them more memory") from exc
            except CancelledError as exc:
                raise TransportError(f"the scheduler at {address} has gone") from exc
            except ModuleNotFoundError as exc:
                if exc.name == "p2p_labeldp":
                    raise _other_version("no p2p-labeldp") from exc
                remedy = "install it on all workers, or give your own mechanism as FILE.py:NAME, which is sent to them"
                raise ConfigurationError(f"a worker has no module {exc.name!r}; {remedy}", field="dask") from exc
            except ConfigurationError as exc:
                message = "on a Dask worker, " + exc.wording
                if exc.code == UNUSABLE_PATH:
                    message += "; each worker needs this file at the same path"
                raise ConfigurationError(message, field=exc.field) from exc
            if worker_python != _PYTHON:
                raise ConfigurationError(
                    f"a worker has Python {worker_python}; use {_PYTHON} on all workers", field="dask"
                )
            if worker_version != __version__:
                raise _other_version(f"p2p-labeldp {worker_version}")
            future.release()
            yield pickle.loads(result)  # noqa: S301  from the user's own workers


def _other_version(installed: str) -> ConfigurationError:
    return ConfigurationError(f"a worker has {installed}; install {__version__} on all workers", field="dask")


def _as_completed(distributed: Any, client: Any, futures: Iterator[Any]) -> Iterator[Any]:
    """Yields each future when it is done, and takes only as many from ``futures`` as keep the workers busy."""
    at_once = sum(client.nthreads().values()) + _QUEUED_TASKS
    submitted = distributed.as_completed(list(islice(futures, at_once)), loop=client.loop)
    for future in submitted:
        yield future
        submitted.update(list(islice(futures, 1)))


def _on_worker(version: str, python: str, work: bytes, item: bytes) -> tuple[str, str, bytes]:
    """Returns a worker's versions of this package and of Python, and the result of the task if both are right.

    The task travels as bytes, which are opened only then, because a class of a notebook is sent as bytecode, and that
    crashes another Python. Each task makes the comparison, because Dask's ``get_versions`` would miss a worker that
    joins later. This function travels by its name, so every version must have it here, with these parameters.
    """
    if (version, python) != (__version__, _PYTHON):
        return __version__, _PYTHON, b""
    return version, python, pickle.dumps(pickle.loads(work)(pickle.loads(item)))  # noqa: S301  sent by the user's client
