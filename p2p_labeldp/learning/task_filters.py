"""Keeps scikit-learn from emptying the process's filters of warnings.

From version 1.7 on, scikit-learn begins each task of a parallel loop by removing all filters and adding those of the
loop's caller. A task is for example a tree of a forest, or a fold of a cross-validation. That passes the filters on to
a worker process. But a task in the caller's own process has them already, and all threads share them. So for a moment
a ``PrivacyWarning`` of another thread is no error, and if a second task begins in that moment, it never is again. The
copied filters also lack the effect of ``hidden_warnings.hiding``.

scikit-learn has no setting for this, so ``keep_filters`` replaces one of its internal functions. Tasks in this process
then leave the filters alone, as they did before that version. Tasks in other processes are not affected.
"""

from __future__ import annotations

import copy
from dataclasses import dataclass
from functools import cache
from typing import Any

from p2p_labeldp.user_io.hidden_warnings import has_filters_for_each_thread


@dataclass(frozen=True, slots=True)
class _Task:
    """A task of scikit-learn, which gets its caller's configuration but does not touch the filters."""

    original: Any

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        from sklearn import config_context

        with config_context(**self.original.config):
            return self.original.function(*arguments, **options)

    def __reduce__(self) -> tuple[Any, ...]:
        """Gives another process the original, because that process does need the filters."""
        return copy.copy, (self.original,)


@cache
def keep_filters() -> None:
    """Makes all later tasks of scikit-learn in this process leave the filters alone."""
    from sklearn.utils import parallel

    prepare = getattr(parallel, "_with_config_and_warning_filters", None)
    if prepare is None or has_filters_for_each_thread():
        return

    def prepare_and_wrap(*arguments: Any, **options: Any) -> Any:
        task = prepare(*arguments, **options)
        is_known = hasattr(task, "config") and hasattr(task, "function")
        return _Task(task) if is_known else task

    parallel._with_config_and_warning_filters = prepare_and_wrap
