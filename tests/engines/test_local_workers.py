"""The workers of ``--jobs`` end with their parent, and the death of one is an error of one line.

They are new interpreters on every system, so Linux tests the way in which Windows and macOS start them too.
"""

import os
import subprocess
import sys
from concurrent.futures import BrokenExecutor
from contextlib import suppress

import joblib
import psutil
import pytest

from p2p_labeldp import measure
from p2p_labeldp.cli import main
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import TransportError

PARENT = """
import os, time
from p2p_labeldp.engines import tasks

def work(is_busy):
    os.write(1, b"%d\\n" % os.getpid())
    while is_busy:
        time.sleep(1)

list(tasks.results(work, [True, False], jobs=2, ordered=True))
"""


@pytest.mark.slow
@pytest.mark.processes
def test_a_busy_and_an_idle_worker_end_when_their_parent_is_killed():
    with subprocess.Popen([sys.executable, "-c", PARENT], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as parent:
        workers = [psutil.Process(int(parent.stdout.readline())) for _ in range(2)]
        parent.kill()
        try:
            parent.communicate(timeout=120)  # the pipe ends with the last process that has inherited it
        finally:
            for worker in workers:
                with suppress(psutil.Error):
                    worker.kill()


@pytest.mark.slow
@pytest.mark.processes
def test_a_dead_worker_is_an_error_of_this_package():
    with pytest.raises(TransportError, match="a worker process has died"):
        list(tasks.results(os._exit, [1, 1], jobs=2, ordered=False))
    assert list(tasks.results(abs, [-1, -2], jobs=2, ordered=True)) == [1, 2]


@pytest.mark.medium
def test_the_error_says_how_to_go_on_in_the_words_of_its_reader(monkeypatch, capsys, tmp_path):
    def die(*_):
        raise BrokenExecutor

    monkeypatch.setattr(joblib.Parallel, "__call__", die)
    assert main(["measure", "cluster-sizes", "--sizes", "8,16", "--jobs", "2", "--quiet", "--out", str(tmp_path)]) == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert line.endswith("use fewer --jobs. The finished sizes are saved, so the same command continues")
    with pytest.raises(TransportError, match=r"use fewer jobs\. With out, .* the same call continues"):
        measure(data="breast-cancer", sizes=[8, 16], jobs=2)
