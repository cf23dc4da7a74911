"""Every entry point does with its settings what ``settings_record.txt`` says.

Which of two spellings wins can decide epsilon, so no such rule may change by accident. After a change on purpose, write
the record again, and read its diff. Each difference must be a correction that the changelog names.

    PYTHONPATH=tests .venv/bin/python -m support.settings.record
"""

import difflib

import pytest
from support.features import needs
from support.settings import record, workspace
from support.settings.recorded_cases import SECTIONS

# Without forks, the program chooses other engines.
pytestmark = [pytest.mark.slow, needs("forked peers")]


@pytest.fixture(scope="module", autouse=True)
def _saved_runs():
    with workspace.entered():
        workspace.save_runs()
        yield


@pytest.mark.parametrize("section", SECTIONS)
def test_calls_do_what_the_record_says(section):
    below_heading = record.RECORD.read_text(encoding="utf-8").partition(record.heading_of(section))[2]
    recorded = below_heading.partition("\n## ")[0]
    now = record.text_of(section)
    differences = "\n".join(
        difflib.unified_diff(recorded.splitlines(), now.splitlines(), "recorded", "now", lineterm="")
    )
    if differences:
        pytest.fail(differences, pytrace=False)
