"""Assigns test files to pytest's workers, so that the cores stay busy while real rounds wait for their deadlines.

Two workers take the files that compute, and the other workers take those that often wait. A worker that has no file of
its kind left takes the other kind. All tests of a file share a worker, because they share fixtures.
"""

from xdist.scheduler import LoadFileScheduling

COMPUTING_WORKERS = 2

WAITING = (
    "end_to_end/test_by_hand.py",
    "end_to_end/test_kills.py",
    "reports/dashboard/test_watched.py",
    "sites/test_twenty.py",
    "end_to_end/test_known_problems.py",
    "engines/processes/test_launcher.py",
    "end_to_end/test_hosts.py",
    "engines/processes/test_local_round_clock.py",
    "cli/test_shard.py",
)
"""Files that wait for 20 s or more, roughly the longest first."""

LONGEST = "tests/test_documents.py"
"""File that computes for minutes. If it started last, one core would be idle at the end."""


class WaitingOrComputing(LoadFileScheduling):
    """Replaces xdist's scheduler for ``--dist loadfile``."""

    def _assign_work_unit(self, node):
        waiting = [f"tests/{name}" for name in WAITING]
        if self.nodes.index(node) < COMPUTING_WORKERS:
            preferred = [LONGEST, *(file for file in self.workqueue if file not in waiting), *waiting]
        else:
            preferred = [*waiting, *self.workqueue]
        self.workqueue.move_to_end(next(file for file in preferred if file in self.workqueue), last=False)
        super()._assign_work_unit(node)
