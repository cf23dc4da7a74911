"""Says when the epsilon of an account holds, if the account has rounds among peers."""

from collections.abc import Iterable

from p2p_labeldp.accounting.ledger.history import AnyRelease
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds
from p2p_labeldp.results.adversaries import rule_of


def conditions_of_rounds(releases: Iterable[AnyRelease]) -> str:
    """Returns a line, with a line break before it, that has the weakest rule of all rounds among peers, or ``""``."""
    clusters = [members for release in releases if isinstance(release, LabelRounds) for members in release.clusters]
    ideal = [members for members in clusters if members.holding_minimum is None and not members.pool]
    if len(ideal) == len(clusters):
        return ""
    # A cluster in which all members answer has a proof too, but not against a learner that breaks the protocol.
    rule = rule_of(*("curious" if members in ideal else members.adversary for members in clusters))
    return f"\n{rule}"
