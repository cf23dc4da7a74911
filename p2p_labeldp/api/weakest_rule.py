"""Says when the epsilon of an account holds, if the account has rounds among peers."""

from collections.abc import Iterable

from p2p_labeldp.accounting.ledger.history import AnyRelease
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.views import RESAMPLE
from p2p_labeldp.results.adversaries import rule_of

ALL_ANSWER = "Rule: all members answer. Real peers can be missing, so a round among them needs more flips."


def conditions_of_rounds(releases: Iterable[AnyRelease]) -> str:
    """Returns a line, with a line break before it, that has the weakest rule of all rounds of resampling, or ``""``."""
    rounds = [release for release in releases if isinstance(release, LabelRounds) and release.exchange == RESAMPLE]
    rules = {members.rule for release in rounds for members in release.clusters}
    if rules <= {Rule.ALL_ANSWER}:
        return f"\n{ALL_ANSWER}" if rules else ""
    # A cluster in which all members answer has a proof too, but not against a learner that breaks the protocol.
    return f"\n{rule_of(*('curious' if rule is Rule.ALL_ANSWER else rule.adversary for rule in rules))}"
