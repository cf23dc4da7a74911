"""The command line: one file per command, ``options/`` and ``output/`` for what several commands share.

``app`` lists the commands and turns errors into exit statuses. Those of the optional parts are in ``optional/``. Only
results go to stdout.

Help texts and errors about options must appear at once, without the slow imports of a command. So a larger command has
its help and its options in ``usage/``, and its own module is imported only when these are checked. A small command is
one function, which imports slow modules in its body.
"""

from p2p_labeldp.cli.app import main

__all__ = ["main"]
