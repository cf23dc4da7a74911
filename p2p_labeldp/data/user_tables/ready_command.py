"""Builds the ``run`` command that ``look`` suggests, with options that answer its questions about the table."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from p2p_labeldp.data import class_lists
from p2p_labeldp.data.user_tables.choices import Choices
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.disclosure.disclosure_warnings import EQUAL_ROWS
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.data.user_tables.table import Look
from p2p_labeldp.errors import ConfigurationError

ROUNDS = 8
"""Maximum number of passes over a table. One is not enough, because an answer can raise a new question."""


def answered(choices: Choices, findings: Sequence[Finding]) -> Choices:
    """Returns the user's options for reading a table, plus the options that ``findings`` suggest."""
    option_values = {
        "--leave-out": [*choices.leave_out],
        "--keep": [*choices.keep],
        "--read": [*choices.read],
        "--decimal": [choices.decimal or ""],
    }
    for finding in findings:
        for option, value in zip(finding.answer[::2], finding.answer[1::2], strict=True):
            option_values.get(option, []).append(value)
    leave_out, keep, read = (tuple(dict.fromkeys(option_values[one])) for one in ("--leave-out", "--keep", "--read"))
    return replace(choices, leave_out=leave_out, keep=keep, read=read, decimal=option_values["--decimal"][-1] or None)


def settled(first: Look, choices: Choices, look_again: Callable[[Choices], Look]) -> tuple[Look, Choices]:
    """Examines a table repeatedly, each time with the options that the last pass suggested, until none is new.

    ``first`` is the result for the user's ``choices``. Returns the last result and its options. Questions without an
    answer stay open.
    """
    look = first
    for _ in range(ROUNDS):
        next_choices = answered(choices, look.findings)
        if next_choices == choices:
            break
        choices = next_choices
        look = look_again(next_choices)
    return look, choices


def _before_release(look: Look) -> Look:
    """Adds what the labels show, and opens the questions that stop a private run."""
    findings = look.findings if look.table is None else release_questions.of_table(look.table)
    return replace(look, findings=tuple(replace(one, open=True) if one.stops_release else one for one in findings))


def previewed(first: Look, choices: Choices) -> tuple[Look, Choices | None]:
    """Extends the examination of a table (``first``) by the notes and questions that its answers would bring up.

    Also returns options that answer all questions; None if a question has no suggested answer.
    """
    first = _before_release(first)
    findings = dict.fromkeys(first.findings)

    def look_again(more: Choices) -> Look:
        later = _before_release(first.again(more))
        findings.update(dict.fromkeys(one for one in later.findings if one.answer))
        return later

    try:
        last, chosen = settled(first, choices, look_again)
    except ConfigurationError as exc:  # for example, the answers leave no column
        why = f"the suggested answers are not enough: {exc.message}"
        return replace(first, findings=(*findings, Finding(text=why, reads_labels=True, kind="unsettled"))), None
    # An answer can change which rows are equal, and which column is the strongest. So only the last pass holds.
    outdated = {one for one in findings if EQUAL_ROWS in one.text or one.kind == "ranges"} - set(last.findings)
    findings = {one: None for one in findings if one not in outdated}
    unread = {None, *(one.column for one in first.questions)}
    findings.update(dict.fromkeys(one for one in last.findings if one.open or one.reads_labels or one.column in unread))
    if last.questions:
        return replace(first, findings=tuple(findings)), None
    # A later answer can leave out a column that an earlier one has corrected, and `run` would warn of that reading.
    unused = {word for finding in findings if finding.column in chosen.leave_out for word in finding.answer}
    read = tuple(entry for entry in chosen.read if entry in choices.read or entry not in unused)
    return replace(first, findings=tuple(findings)), replace(chosen, read=read)


def ready_command(
    path: str,
    label: str,
    choices: Choices,
    *,
    epsilon: float = 1.0,
    public: str | None = None,
    settings: Sequence[str] = (),
    is_named_as_table: bool = True,
) -> str:
    """Returns the ``run`` command for this table, quoted for a shell; with a ``public`` table, ``federate``.

    ``settings`` are values for ``--set``. Unless the file ``is_named_as_table``, it needs ``--csv``, because the
    command would take it for a configuration.
    """
    command, target = (
        ("run", ["--epsilon", f"{epsilon:g}"]) if public is None else ("federate", ["--public-table", public])
    )
    table = [_as_argument(path)] if is_named_as_table else ["--csv", path]
    arguments = ["p2p-labeldp", command, *table, "--label", label]
    arguments += reading_options(choices)
    arguments += [word for setting in settings for word in ("--set", setting)]
    arguments += [*target, "--engine", "population", "--out", _free_directory(path)]
    return quoted(arguments)


def looking_again(path: str, label: str, choices: Choices) -> str:
    """Returns the ``look`` command that reads the table in the same way, with a label."""
    return quoted(["p2p-labeldp", "look", _as_argument(path), "--label", label, *reading_options(choices)])


def _as_argument(path: str) -> str:
    return f"./{path}" if path.startswith("-") else path


def reading_options(choices: Choices) -> list[str]:
    """Returns the words with which a command reads a table in this way."""
    given = [
        ("--classes", None if choices.classes is None else class_lists.as_list(choices.classes)),
        ("--sheet", choices.sheet),
        ("--encoding", choices.encoding),
        ("--separator", "tab" if choices.separator == "\t" else choices.separator),
        ("--decimal", choices.decimal),
        *(("--leave-out", name) for name in choices.leave_out),
        *(("--keep", name) for name in choices.keep),
        *(("--read", entry) for entry in choices.read),
    ]
    return [word for option, value in given if value is not None for word in (option, value)]


def _free_directory(path: str) -> str:
    """Returns an unused directory name for the results, derived from the table's file name."""
    stem = re.sub(r"[^\w.-]", "-", Path(path).name.split(".")[0]).strip("-") or "table"
    name = f"{stem}-result"
    number = 2
    while Path(name).exists():
        name = f"{stem}-result-{number}"
        number += 1
    return name
