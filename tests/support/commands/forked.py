"""Commands in processes of their own: forks of a server that has done the slow imports.

The process that runs the tests cannot be that server, because it has threads. Windows starts new interpreters instead.
"""

import gc
import multiprocessing
import os
import re
import signal
import sys
import time

from support.commands import unhurried
from support.features import WINDOWS

PATIENCE = 900  # seconds until a command that should end counts as failed
PRELOADED = ("cli.learner", "cli.peer", "cli.run", "engines.processes.launcher",
             "experiment.real_round.deployed_learner",
             "network.deployed_peers", "reports.terminal.result_table")  # fmt: skip
LIBRARIES = ("networkx", "sklearn.cluster", "sklearn.datasets", "sklearn.linear_model", "sklearn.pipeline")
LIBRARIES += ("pytest",)  # the helpers of the tests import it in every fork


class Command:
    """Starts a command as ``unhurried`` does. Its output goes to the new directory ``logs``.

    With ``fresh`` it runs in a new interpreter, as it does for a user.
    """

    def __init__(self, *arguments, logs, fresh=False):
        self._out, self._err = logs / "out", logs / "err"
        logs.mkdir()
        self._out.touch()
        self._err.touch()
        forks = multiprocessing.get_context("spawn" if WINDOWS else "forkserver")
        if not WINDOWS:
            forks.set_forkserver_preload([*(f"p2p_labeldp.{name}" for name in PRELOADED), *LIBRARIES])
        given = arguments, dict(os.environ), self._out, self._err, fresh
        self.process = forks.Process(target=_run, args=given)
        self.process.start()

    def __enter__(self):
        return self

    def __exit__(self, *_error):
        self.kill()

    def said(self):
        """Returns its standard error so far."""
        return self._err.read_text()

    def says(self, pattern):
        """Waits until its standard error has the pattern, and returns the match."""
        while True:
            alive = self.process.is_alive()
            if found := re.search(pattern, self.said()):
                return found
            assert alive, self.said()
            time.sleep(0.05)

    def output(self):
        """Waits for its end, and returns its standard output."""
        self.process.join(PATIENCE)
        assert not self.process.is_alive(), self.said()
        return self._out.read_text()

    def kill(self):
        self.process.kill()
        self.process.join()


def _run(arguments, environment, out, err, fresh):
    gc.freeze()  # otherwise the fork visits, and so copies, all imported objects
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job of a shell script would ignore it
    os.environ.clear()
    os.environ.update(environment)
    for number, file in ((1, out), (2, err)):
        os.dup2(os.open(file, os.O_WRONLY | getattr(os, "O_BINARY", 0)), number)
    if fresh and not WINDOWS:  # there every process is a new interpreter
        os.execv(sys.executable, [*unhurried.COMMAND, *arguments])
    sys.exit(unhurried.run(arguments))
