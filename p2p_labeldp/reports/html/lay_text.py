"""Takes command-line options and configuration keys out of the sentences that a report page shows.

A result stores its notes and advice as the terminal prints them, with the options that the user could give. The page is
for readers who will never run a command, such as an ethics board. It also has to show results of earlier releases, so
the stored sentences are rewritten here and not where they are made.
"""

import re

_IN_WORDS = (
    (r"--mechanism (\w+)(?: --engine population)?", lambda found: f"the mechanism “{found[1].replace('_', ' ')}”"),
    (r"the command compare", "a comparison"),
    (r"`predict` tests it", "it can be tested"),
    (r"result\.json and --json have", "the saved result has"),
    (r"exchange\.adversary=malicious", "the rule for a malicious learner"),
    (r"mechanism\.tolerated_loss=", "a tolerated loss of "),
    (r"mechanism\.tolerated_loss", "the tolerated loss"),
    (r"raise exchange\.patience", "let the round wait longer"),
    (r"a larger exchange\.patience", "a longer wait"),
    (r"a smaller clusters\.count", "fewer clusters"),
    (r"updates\.central_epsilon=", "a central epsilon of "),
    (r"updates\.epsilon_(direction|magnitude)=([\d.e+]*\d)", r"an epsilon of \2 for the \1 of an update"),
)
_REMEDY = re.compile(r"(?:; | \(| Then |(?<=\?) )[^;(?]*?(?<![\w'\"-])--[a-z].*")
"""The end of a note on a table, from the clause on that names an option."""


def for_lay_readers(text: str) -> str:
    """Returns a sentence with settings in words, and without an ending that only says which option to give."""
    for pattern, words in _IN_WORDS:
        text = re.sub(pattern, words, text)
    return _REMEDY.sub("", text)
