"""Released definitions of the reports that the main code no longer uses.

They are apart from ``unused_names``, because a peer can be installed without the libraries that they import.
"""

from collections.abc import Iterable, Sequence

from p2p_labeldp.legacy.stored_sentences import method_code
from p2p_labeldp.reports import explanations, losses, privacy_answer
from p2p_labeldp.reports.html import markup
from p2p_labeldp.results.adversaries import NAMES
from p2p_labeldp.results.result import Result
from p2p_labeldp.user_io.remedies import Reader

WHO = {view: (NAMES[view], sees) for view, sees in explanations.SEES.items()}
"""Name of each adversary of resampling, and what it sees, by the name of its view."""


def who(view: str, mechanism: str) -> tuple[str, str]:
    """Returns the name of an adversary as the beginning of a sentence, and what it sees."""
    name, sees = explanations.adversary(view, mechanism)
    return f"The {name}", sees


def plain_method(stored: str) -> str:
    """Returns the short name that is printed for a stored accounting method."""
    return privacy_answer.METHODS.get(method_code(stored), privacy_answer.METHODS["bound"])


def table(heads: Sequence[str], rows: Iterable[Sequence[str]], *, caption: str) -> str:
    """Returns an HTML table. Its first column has the names of the rows."""
    return markup.part("table", caption, heads, rows)


def document(title: str, parts: Iterable[str], *, style: str) -> str:
    """Returns a complete HTML page. Its content security policy forbids scripts and loading other files."""
    return markup.filled("document.html", title=title, body="\n".join(parts), style=style)


def loss_lines(result: Result, reader: Reader = str) -> list[str]:
    """Returns what the simulated conditions did, or what a real learner knows; empty for any other round."""
    return losses.of_real_round(result, reader) or losses.of_bad_network(result, reader)
