"""A plugin of pytest that adds the slowest files to the slowest tests of ``--durations``.

The workers take whole files, so a long file can keep a run waiting although none of its tests is slow. Its CPU time
shows whether it computes or waits. That includes the processes that its tests wait for, but not the forks of a server.
"""

import collections
import os

import pytest


def cpu_seconds():
    return sum(os.times()[:4])


class FileTimes:
    def __init__(self):
        self._seconds, self._cpu_seconds = collections.Counter(), collections.Counter()
        self._used = 0.0

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self):
        self._used = cpu_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self):
        """Measures in the worker. Its reports reach the main process with all their attributes."""
        report = yield
        before, self._used = self._used, cpu_seconds()
        report.cpu_seconds = self._used - before
        return report

    def pytest_runtest_logreport(self, report):
        file = report.nodeid.partition("::")[0]
        self._seconds[file] += report.duration
        self._cpu_seconds[file] += getattr(report, "cpu_seconds", 0.0)  # a worker that crashed has measured nothing

    def pytest_terminal_summary(self, terminalreporter, config):
        if config.option.durations is None:
            return
        terminalreporter.section("slowest files")
        for file, seconds in self._seconds.most_common(config.option.durations or None):
            terminalreporter.line(f"{seconds:6.0f} s {self._cpu_seconds[file]:6.0f} s of CPU  {file}")
        terminalreporter.line(f"{self._seconds.total():6.0f} s {self._cpu_seconds.total():6.0f} s of CPU  all files")
