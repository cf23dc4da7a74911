"""Warns a Python caller, who sees no notes, of what the commands would say about a table.

Some sentences depend on the true labels, so they go through ``warnings`` only. No result stores them.
"""

from collections.abc import Iterable

from p2p_labeldp.data.user_tables import UserTable, second_header
from p2p_labeldp.data.user_tables.disclosure import disclosure_warnings, release_questions
from p2p_labeldp.data.user_tables.findings import left_out_warnings, unlabelled_warnings
from p2p_labeldp.errors import PrivacyWarning, warn_caller


def warn(sentences: Iterable[str], category: type[Warning] = PrivacyWarning) -> None:
    """Issues a warning for each sentence, at the line that called this package."""
    warn_caller(sentences, category)


def warn_of_table(table: UserTable | None, *, names: bool, prefix: str = "", is_checked: bool = False) -> None:
    """Warns of what would stop a private release, unless the table ``is_checked`` for that, and of what is left out.

    With ``names``, see ``_about_names``. Each warning begins with the ``prefix``, which names one of several tables.
    """
    if table is None:
        return
    findings = table.findings if is_checked else release_questions.of_table(table)
    sentences = [
        *(finding.wording for finding in findings if finding.stops_release),
        *(_about_names(table) if names else ()),
        *second_header.warnings_among(findings),
        *left_out_warnings(findings),
        *unlabelled_warnings(findings),
    ]
    warn((prefix + sentence for sentence in sentences), UserWarning)


def _about_names(table: UserTable) -> list[str]:
    """Names the columns that are named like the label. It is for functions whose result has no notes on the table."""
    if table.reading is None:
        return []
    columns = [column.name for column in table.reading.columns]
    return disclosure_warnings.named_like_the_label(columns, table.reading.label)
