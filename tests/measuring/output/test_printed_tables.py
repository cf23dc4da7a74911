"""The line that ``measure`` prints for each size that it has finished."""

import msgspec
import pytest

from p2p_labeldp import measure
from p2p_labeldp.measuring.output.printed_tables import one_line

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("two_accuracy_runs")]


def test_the_line_of_a_size_has_its_main_figures_and_shows_a_failure():
    (row,) = measure("breast-cancer", sizes=[64], flip=0.1, trials=100, steps=0).rows
    line = one_line(row)
    assert line.startswith("size 64 done: delta 2.45e-4, exact ")
    assert one_line(msgspec.structs.replace(row, verdict="fail")).startswith("size 64 FAILED: ")
