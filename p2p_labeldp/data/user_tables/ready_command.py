"""Builds the ``run`` command that ``look`` suggests, with options that answer its questions about the table."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from p2p_labeldp.data import class_lists
from p2p_labeldp.data.user_tables.choices import Choices, kept_by_name
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.data.user_tables.findings import AS_ASKED, Finding, quoted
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
        "--classes": [],
    }
    for finding in findings:
        for option, value in zip(finding.answer[::2], finding.answer[1::2], strict=True):
            option_values.get(option, []).append(value)
    leave_out, keep, read = (tuple(dict.fromkeys(option_values[one])) for one in ("--leave-out", "--keep", "--read"))
    decimal = option_values["--decimal"][-1] or None
    classes = class_lists.names_in(option_values["--classes"][-1]) if option_values["--classes"] else choices.classes
    return replace(choices, leave_out=leave_out, keep=keep, read=read, decimal=decimal, classes=classes)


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


def _before_release(look: Look, own_choices: Choices) -> Look:
    """Adds what the labels show, and opens the questions that stop a private run.

    Only the user can accept what a column reveals, so a suggested ``--keep``, as for check boxes, does not answer that.
    """
    findings: Sequence[Finding] = look.findings
    if look.table is not None:
        findings = release_questions.of_table(replace(look.table, kept=kept_by_name(own_choices, look.rows)))
    return replace(look, findings=tuple(replace(one, open=True) if one.stops_release else one for one in findings))


def previewed(first: Look, choices: Choices) -> tuple[Look, Choices | None]:
    """Returns how a table is read with all suggested answers, and these options; None if a question has no answer.

    ``first`` is the result for the user's ``choices``. An answer can change how other columns are read, for example
    which rows are examined, or which decimal sign they have. So the columns and notes are those of the last pass, which
    is what the suggested command will do. The earlier passes only add the findings that have been answered.
    """
    passes = [_before_release(first, choices)]

    def look_again(more: Choices) -> Look:
        passes.append(_before_release(first.again(more), choices))
        return passes[-1]

    try:
        last, chosen = settled(passes[0], choices, look_again)
    except ConfigurationError as exc:  # for example, the answers leave no column
        why = Finding(text=f"the suggested answers are not enough: {exc.message}", reads_labels=True, kind="unsettled")
        shown = _with_history(passes)
        return replace(shown, findings=(*shown.findings, why)), None
    shown = _with_history(passes)
    if last.questions:
        return shown, None
    # A later answer can leave out a column that an earlier one has corrected or kept, and `run` would warn of that.
    unused = {word for finding in shown.findings if finding.column in chosen.leave_out for word in finding.answer}
    read = tuple(entry for entry in chosen.read if entry in choices.read or entry not in unused)
    keep = tuple(name for name in chosen.keep if name in choices.keep or name not in chosen.leave_out)
    return shown, replace(chosen, read=read, keep=keep)


def _with_history(passes: Sequence[Look]) -> Look:
    """Returns the last pass, with the findings that led to it, and with the reasons for a suggested ``--leave-out``."""
    *earlier, last = passes
    suggesting = [finding for look in earlier for finding in look.findings if finding.answer]
    reasons = {}
    for look in earlier:
        for column in look.columns:
            if column.why != AS_ASKED:
                reasons[column.name] = column.why or "as suggested below"
    columns = (replace(one, why=reasons.get(one.name, one.why)) if one.why == AS_ASKED else one for one in last.columns)
    return replace(last, columns=tuple(columns), findings=tuple(dict.fromkeys([*suggesting, *last.findings])))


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
