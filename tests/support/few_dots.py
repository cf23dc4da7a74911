"""A plugin of pytest that shows the progress of a quiet run in one line, where a dot for each test would fill screens.

A test that fails still shows its letter at once.
"""

import pytest

DOTS = 70  # with the percentage behind them, they fit 80 columns


class FewDots:
    def __init__(self):
        self._session = None
        self._ended = 0

    def pytest_sessionstart(self, session):
        self._session = session

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report):
        """Gives a dot to each test that completes another of the equal parts of the run."""
        is_outcome = report.when == "call" or (report.when == "setup" and not report.passed)
        if is_outcome:
            before = self._dots_due()
            self._ended += 1
            report.has_dot = self._dots_due() > before

    def _dots_due(self):
        return self._ended * DOTS // self._session.testscollected

    @pytest.hookimpl(wrapper=True)
    def pytest_report_teststatus(self, report):
        category, letter, word = yield
        is_shown = report.failed or getattr(report, "has_dot", True)
        return category, letter if is_shown else "", word
