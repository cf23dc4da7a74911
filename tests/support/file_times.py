"""A plugin of pytest that adds the slowest files to the slowest tests of ``--durations``.

The workers take whole files, so a long file can keep a run waiting although none of its tests is slow. Its CPU time
shows whether it computes or waits. That includes all processes that its tests start, also the forks of a server.

With ``--growth``, the report ends with the files whose share of the CPU time has doubled against ``file_times.txt``.
Shares are compared because seconds depend on the computer. They still vary with its load, so this never fails a run.
"""

import collections
import contextlib
from pathlib import Path

import psutil
import pytest

STORED = Path("tests/file_times.txt")
MEASURED = Path("build/file_times.txt")
HEADER = "# The CPU seconds of each file in `make test-slow`, which writes a new list to build/file_times.txt.\n"
SMALL_SHARE = 0.002
"""A file counts as having had at least this share, about three seconds. A smaller one can double by chance."""


def cpu_seconds():
    """Returns the CPU time of this process and of all below it, whether they still run or have been waited for."""
    own = psutil.Process()
    seconds = 0.0
    for process in [own, *own.children(recursive=True)]:
        with contextlib.suppress(psutil.Error):  # it has just ended
            times = process.cpu_times()
            seconds += times.user + times.system + times.children_user + times.children_system
    return seconds


def read_times(path):
    rows = (line.split() for line in path.read_text(encoding="utf-8").splitlines() if not line.startswith("#"))
    return {file: float(seconds) for seconds, file in rows}


def write_times(path, seconds):
    path.parent.mkdir(exist_ok=True)
    rows = [f"{seconds[file]:5.1f} {file}\n" for file in sorted(seconds) if seconds[file] >= 1]
    path.write_text(HEADER + "".join(rows), encoding="utf-8")


def shares_of(seconds):
    total = sum(seconds.values())
    return {file: part / total for file, part in seconds.items() if part > 0}


def grown_files(stored, measured):
    """Returns each file whose share has at least doubled, with its earlier and its new share. The largest is first."""
    earlier = shares_of(stored)
    shares = [(file, earlier.get(file, 0.0), now) for file, now in shares_of(measured).items()]
    grown = [(file, before, now) for file, before, now in shares if now >= 2 * max(before, SMALL_SHARE)]
    return sorted(grown, key=lambda row: row[2], reverse=True)


class FileTimes:
    def __init__(self):
        self._seconds, self._cpu_seconds = collections.Counter(), collections.Counter()
        self._used = 0.0

    def pytest_collection_finish(self):
        self._used = cpu_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(self, item, nextitem):
        """Measures in the worker, once for each file, because a look at all processes takes milliseconds.

        It measures before the fixtures end, since a server that is killed takes the times of its last forks with it.
        """
        if nextitem is not None and nextitem.path == item.path:
            return (yield)
        item.user_properties.append(("cpu_seconds", max(cpu_seconds() - self._used, 0.0)))
        try:
            return (yield)
        finally:
            self._used = cpu_seconds()

    def pytest_runtest_logreport(self, report):
        file = report.nodeid.partition("::")[0]
        self._seconds[file] += report.duration
        self._cpu_seconds[file] += dict(report.user_properties).get("cpu_seconds", 0.0)

    @pytest.hookimpl(trylast=True)
    def pytest_terminal_summary(self, terminalreporter, config):
        if hasattr(config, "workerinput"):  # a worker knows only its own files
            return
        terminalreporter.section("slowest files")
        for file, seconds in self._seconds.most_common(config.option.durations or None):
            terminalreporter.line(f"{seconds:5.0f} s {self._cpu_seconds[file]:5.0f} s of CPU  {file}")
        terminalreporter.line(f"{self._seconds.total():5.0f} s {self._cpu_seconds.total():5.0f} s of CPU  all files")
        if config.getoption("growth", False):
            self._report_growth(terminalreporter, config.rootpath)

    def _report_growth(self, terminalreporter, root):
        write_times(root / MEASURED, self._cpu_seconds)
        grown = grown_files(read_times(root / STORED), read_times(root / MEASURED))
        terminalreporter.section("files whose share of the CPU time has doubled")
        for file, before, now in grown:
            terminalreporter.line(f"{before:5.1%} -> {now:5.1%}  {file}")
        remedy = f"Make them cheaper, or accept them: cp {MEASURED.as_posix()} {STORED.as_posix()}"
        terminalreporter.line(remedy if grown else "none")
