"""Shows a result of a version up to 0.16.0, which has no effects, and measured each column's separation alone."""

from p2p_labeldp.results import separation
from p2p_labeldp.results.result import Result

MEANING = (
    "The labels reach the learner only by cluster, so the model sees a column's effect only as far as the clusters"
    " differ in it. A column's separation is the share of its variance that lies between the clusters. It says nothing"
    f" about how much the column matters. Below {separation.MIXED_BELOW:.0%}, the column is called mixed, and the model"
    " usually loses most of its effect. A rare category can be mixed even if its column is not."
    " This run has measured each column alone, so a related column can still hide or reverse an effect."
)
HEADINGS = ("column", "separation", "its effect in the model")


def rows(result: Result) -> list[tuple[str, str, str]]:
    """Returns the cells below ``HEADINGS`` for each column."""
    mixed = set(separation.mixed(result.separation))
    return [
        (name, f"{share:.0%}", "understated" if name in mixed else "can show")
        for name, share in result.separation.items()
    ]
