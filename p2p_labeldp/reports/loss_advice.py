"""Says which settings would save the clusters and reports that a simulated round has lost.

If peers only leave, the result has the exact tolerated loss. On a network that loses or delays messages, it has the
settings of ``experiment.loss_remedy``, which are only likely to help.

Where nothing is known to help, nothing is advised.
"""

from collections.abc import Mapping

from p2p_labeldp.config.tolerated_loss import MAJORITY_IN_REAL_ROUNDS, MOST_IF_MALICIOUS
from p2p_labeldp.defaults import LOSS_IF_PEERS_LEAVE
from p2p_labeldp.results.result import MAIL, PATIENCE, TOLERATED_LOSS, ConditionsResult, Result
from p2p_labeldp.user_io.remedies import Wording, joined
from p2p_labeldp.user_io.wording import given_time


def setting(key: str, value: float | str | None) -> Wording:
    """Returns a setting as it is given, and in words for the report page."""
    plain = f"a tolerated loss of {value}"
    if isinstance(value, str):
        plain = f"the rule for a {value} learner"
    elif key == MAIL and value:
        plain = f"relaying with a wait of {given_time(value)} for each absent member"
    elif key == PATIENCE and value:
        plain = f"a grace period of {given_time(value)}"
    return Wording(f"{key}={value}", plain=plain)


def would_save_reports(settings: Mapping[str, float | str]) -> Wording:
    """Advises settings that help only together."""
    first, *others = (setting(key, value) for key, value in settings.items())
    together = first + " with " + joined(" and ", others) if others else first
    return together + " would probably save reports"


def remedy(result: Result, conditions: ConditionsResult) -> str:
    """Says what would save the reports that a round has lost under these ``conditions``; empty if nothing is known."""
    if conditions.remedy:
        return would_save_reports(conditions.remedy)
    if not conditions.lost_clusters or not conditions.leaving:
        return ""
    if conditions.settings.affect_messages:
        return _about_majority(result, conditions)
    needed = conditions.tolerated_loss_needed
    if needed is None:
        reason = _about_majority(result, conditions) or _about_larger_clusters(result)
        return joined("; ", filter(None, ("no tolerated loss would have saved them all", reason)))
    saved = setting(TOLERATED_LOSS, needed) + " would have saved them"
    if result.seed is not None:
        return saved
    more = f"up to {MOST_IF_MALICIOUS}" if _has_adversary(result, "malicious") else "more"
    if _has_adversary(result, "curious") and needed < MOST_IF_MALICIOUS:
        more += f" (in a real round up to {MOST_IF_MALICIOUS})"
    return saved + f"; choose {more}, because more peers can leave in the next run"


def limit_in_real_rounds(result: Result, conditions: ConditionsResult) -> str:
    """Returns a clause to follow a remedy if it may fail in a real round, whose learner is by default malicious."""
    if not _has_adversary(result, "curious") or MAIL in conditions.remedy:  # relaying has the rule of a real round
        return ""
    advised = conditions.tolerated_loss_needed
    if conditions.settings.affect_messages:
        advised = float(conditions.remedy.get(TOLERATED_LOSS, 0.0))
    if max(advised or 0.0, conditions.leaving) >= MOST_IF_MALICIOUS:
        return f"; but {MAJORITY_IN_REAL_ROUNDS}"
    if conditions.settings.affect_messages:  # there each member must reach all others of the pool
        return "; but against the malicious learner of a real round, this network can cost more clusters"
    return ""


def is_stricter_than_real_rounds(result: Result, conditions: ConditionsResult) -> bool:
    """Returns whether reports were lost with a tolerated loss below the default of a real round of resampling."""
    resamples = any(cluster.adversary is not None for cluster in result.clusters)
    is_stricter = conditions.tolerated_loss is not None and conditions.tolerated_loss < LOSS_IF_PEERS_LEAVE
    return resamples and is_stricter and conditions.reports < result.peers


def about_real_rounds(result: Result, conditions: ConditionsResult) -> str:
    """Names the tolerated loss of a real round, if that is due.

    It promises nothing, because that value saves clusters, but also lets them go on without members that are only slow.
    """
    if not is_stricter_than_real_rounds(result, conditions):
        return ""
    return "a real round has " + setting(TOLERATED_LOSS, LOSS_IF_PEERS_LEAVE) + f", not {conditions.tolerated_loss:g}"


def _has_adversary(result: Result, adversary: str) -> bool:
    return any(cluster.adversary == adversary for cluster in result.clusters)


def _about_majority(result: Result, conditions: ConditionsResult) -> str:
    """Gives the reason why no setting helps if most peers leave. Larger clusters would only be lost more surely."""
    if _has_adversary(result, "malicious") and conditions.leaving >= MOST_IF_MALICIOUS:
        return "against a malicious learner, more than half of each cluster must stay"
    return ""


def _about_larger_clusters(result: Result) -> str:
    """Advises on clusters that have lost their majority by chance, although most peers stay."""
    if not _has_adversary(result, "malicious"):
        return ""
    return "try larger clusters with " + setting(TOLERATED_LOSS, MOST_IF_MALICIOUS)
