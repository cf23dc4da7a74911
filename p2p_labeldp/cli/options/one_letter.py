"""Lets every command take ``-o`` for ``--out`` and ``-v`` for ``--verbose``, if it has these options."""

from typing import Any

_LETTERS = {"--out": "-o", "--verbose": "-v"}


def add_to(command: Any) -> None:
    """Adds the letters to the options of a command of typer, or of each command of a group."""
    for part in getattr(command, "commands", {}).values():
        add_to(part)
    for option in command.params:
        name = option.opts[0]
        if name in _LETTERS:
            option.opts = [*option.opts, _LETTERS[name]]  # our errors and the headings of the help use the first name
            option.get_error_hint = lambda *_, name=name: repr(name)  # typer's errors would list all names
