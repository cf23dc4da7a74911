"""The command line: one file per command, ``options/`` and ``output/`` for what several commands share.

Commands parse options, call the package and print. Their help texts document them. ``app`` lists them and turns errors
into exit statuses. Those of the optional parts are in ``optional/``.

Only results go to stdout. Commands import slow modules inside their functions, so that help texts and error messages
appear at once.
"""

from p2p_labeldp.cli.app import main

__all__ = ["main"]
