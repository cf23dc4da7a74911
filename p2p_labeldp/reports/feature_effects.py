"""Says of which columns a model can show the effect, so that nobody takes a mixed column for unimportant."""

from p2p_labeldp.reports.terminal.layout import Part, TextTable
from p2p_labeldp.results import separation
from p2p_labeldp.results.result import Result
from p2p_labeldp.user_io.long_names import told_apart
from p2p_labeldp.user_io.wording import printable

MEANING = (
    "The labels reach the learner only by cluster, so the model sees a column's effect only as far as the clusters"
    " differ in it. A column's separation is the share of its variance that lies between the clusters. It says nothing"
    f" about how much the column matters. Below {separation.MIXED_BELOW:.0%}, the column is called mixed, and the model"
    " usually loses most of its effect. A rare category can be mixed even if its column is not."
)
REMEDY = "To see such an effect, a new round needs fewer other columns, or more people and clusters."
HEADINGS = ("column", "separation", "its effect in the model")
_NAME_IN_A_CELL = 30  # characters
_NAMES_IN_BRIEF = 60  # so that the sentence has at most two rows
_NAMES_ON_A_PAGE = 400


def in_brief(result: Result) -> list[str]:
    """Returns a short sentence that names the mixed columns, if there are any."""
    names = separation.mixed(result.separation)
    if not names:
        return []
    matter = "matter" if names[1:] else "matters"
    return [f"The model cannot show how much {separation.listed(names, _NAMES_IN_BRIEF)} {matter}."]


def in_full(result: Result) -> list[Part]:
    """Returns the ``answer`` and the figure of each column, for a terminal."""
    if not result.separation:
        return []
    names = told_apart(list(map(printable, result.separation)), _NAME_IN_A_CELL)
    cells = [(name, *others) for name, (_, *others) in zip(names, rows(result), strict=True)]
    return [" ".join([*answer(result), MEANING]), TextTable(cells, HEADINGS, sides="<><")]


def answer(result: Result) -> list[str]:
    """Answers "Which features matter?" with a claim and its reason; empty if no column is mixed."""
    names = separation.mixed(result.separation)
    if not names:
        return []
    their = "their" if names[1:] else "its"
    return [
        f"This round cannot rule out a large effect of {separation.listed(names, _NAMES_ON_A_PAGE)}.",
        f"The clusters mix {their} values, so the model understates {their} effect, or even reverses it. {REMEDY}",
    ]


def rows(result: Result) -> list[tuple[str, str, str]]:
    """Returns the cells below ``HEADINGS`` for each column."""
    mixed = set(separation.mixed(result.separation))
    return [
        (name, f"{share:.0%}", "understated" if name in mixed else "can show")
        for name, share in result.separation.items()
    ]
