"""Writes the record of settings: ``PYTHONPATH=tests python -m support.settings.record``."""

import json
import re
from pathlib import Path

from p2p_labeldp.config import from_mapping
from support.settings import workspace
from support.settings.recorded_cases import SECTIONS
from support.settings.stopped_calls import outcome_of, values_of

RECORD = Path(__file__).resolve().parents[2] / "config" / "settings_record.txt"

_INTRODUCTION = """\
# What each call would do with its settings. test_settings_record.py says how to write this file again.
# Below a call are the values that differ from the defaults, what no key says, and the messages.
# people.csv and frame have 120 rows of age, height, income and the label ill; others.csv has 200.
# PIPE is a path that can be read once. old-NAME is the saved run NAME without its origins.json.
# elsewhere/ has saved runs of another table named people.csv. alone.json is a copy of careful/config.json.
"""
_DEFAULTS = values_of(from_mapping({"data": {"name": "any"}})) | {"data.name": None}
_ADDED_BY_DEPLOY = ("exchange.deadlines.", "exchange.patience", "network.gossip_period", "policy.enrolment_key")
_NOT_ABOUT_SETTINGS = re.compile(
    "SIGTERM|anyone can join this round|will be saved in|secret key is|no registry has|to outlast a node|held-out.csv"
    "|to answer in a dialogue|a container of its own|expected peers come|public rows are not protected"
    "|public that they occur|features of an earlier row|held-out rows are not protected|protected rows are not checked"
    "|the clusters (may )?mix|public columns: |is kept as one number|this takes a while"
)
"""Messages that hundreds of cases would repeat, or that depend on the idle cores, or on which rows chance has made
public."""
_MOST_NAMES = 3
_USUAL_CLASSES = ("no", "yes")


def heading_of(section):
    return f"\n## {section.__name__.replace('_', ' ')}\n"


def text_of(section):
    """Returns the cases of a section, without those that an earlier one has."""
    earlier = {call for other in SECTIONS[: SECTIONS.index(section)] for call in other()}
    return "".join(f"\n{_case(call)}\n" for call in dict.fromkeys(section()) if call not in earlier)


def _case(call):
    outcome = outcome_of(call)
    title = f"{call.text}  # {'; '.join(call.file.splitlines())}" if call.file else call.text
    messages = [message for message in outcome.messages if not _NOT_ABOUT_SETTINGS.search(message)]
    lines = [*messages, f"error: {outcome.error}"] if outcome.error else [*_settings(outcome), *messages]
    text = "\n    ".join([title, *filter(None, lines)])
    return re.sub("[0-9a-f]{64}", "ID", text.replace(str(Path.cwd()), "DIRECTORY"))


def _settings(outcome):
    yield _differences(outcome.values, _DEFAULTS)
    yield " ".join(f"{name}={_fact(value)}" for name, value in outcome.facts.items() if value != _USUAL_CLASSES)
    if outcome.written is not None:
        written = {key: value for key, value in outcome.written.items() if not key.startswith(_ADDED_BY_DEPLOY)}
        yield f"its learner reads: {_differences(written, outcome.values)}"


def _differences(values, usual):
    return " ".join(f"{key}={_value(value)}" for key, value in values.items() if value != usual[key])


def _fact(value):
    is_long = isinstance(value, list | tuple) and len(value) > _MOST_NAMES
    return len(value) if is_long else _value(value)


def _value(value):
    if isinstance(value, list | tuple):
        return ",".join(map(_value, value))
    if isinstance(value, float):
        return f"{value:g}"
    if value is None:
        return "none"
    return value if isinstance(value, str) else json.dumps(value)


def main():
    outputs = workspace.SAVED_RUNS | workspace.OTHER_OUTPUTS
    commands = [f"#   {command} --out {name}\n" for name, command in outputs.items()]
    with workspace.entered():
        workspace.save_runs()
        sections = [heading_of(section) + text_of(section) for section in SECTIONS]
    parts = [_INTRODUCTION, "# These commands have run before:\n", *commands, *sections]
    RECORD.write_text("".join(parts), encoding="utf-8")


if __name__ == "__main__":
    main()
