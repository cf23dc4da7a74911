"""Says what a round lost: members, clusters and labels, and which setting would have saved them.

The terminal, the report page, the dashboard and Python results show these lines, for a simulated and a real round.
"""

from collections.abc import Sequence

from p2p_labeldp.config import Conditions
from p2p_labeldp.config.tolerated_loss import MOST_IF_MALICIOUS
from p2p_labeldp.events import SHORT_ID, Outcome, Reason
from p2p_labeldp.reports import loss_advice
from p2p_labeldp.results.missing_reports import Missing
from p2p_labeldp.results.result import TOLERATED_LOSS, ConditionsResult, Result
from p2p_labeldp.results.turnout import Cause, LostCluster, Turnout, count_stranded, tolerated_loss_for_all
from p2p_labeldp.user_io.remedies import Reader, Wording, joined, with_options
from p2p_labeldp.user_io.wording import given_time, listed_ids

_NAMED_MEMBERS = 3
_UP_TO_A_HALF = f" up to {MOST_IF_MALICIOUS}"  # members that only miss each other could still vote for a smaller pool
_WAIT_LONGER = Wording("raise exchange.patience", plain="let the round wait longer")
_FEWER_CLUSTERS = Wording("use a smaller clusters.count or a larger clusters.size", plain="use fewer clusters")
_THEIR_IDS = (
    Wording("result.json and --json have", python="the result has", plain="the saved result has") + " their ids"
)
_CAUSES = {
    Cause.TOO_SMALL: ("too few members joined, so they refuse the roster", _FEWER_CLUSTERS),
    Cause.TOO_FEW_PRESENT: ("too few members took part", ""),
    Cause.NOT_REACHED: (
        "the members were there, but did not reach each other in time",
        "check that they can call each other's addresses, or " + _WAIT_LONGER,
    ),
    Cause.NOT_ENDORSED: ("no majority endorsed the pool in time", "if the members were only slow, " + _WAIT_LONGER),
    Cause.NOT_REPORTED: (
        "the members agreed on a pool, but no report arrived",
        "if they were only slow, " + _WAIT_LONGER,
    ),
    Cause.STOPPED: ("the round was stopped early", ""),
    Cause.UNKNOWN: ("the members do not tell the learner why", "the last line of each peer's output has its reason"),
}
"""What happened, and what to try apart from a larger tolerated loss."""
WHY_MISSING: dict[str, str] = {
    Outcome.UNREACHABLE: "the peer got no roster from the learner",
    Outcome.LATE: "the round had gone on without the peer",
    Reason.NOT_IN_POOL: "the peer or a member that it needed had dropped out",
    Reason.NO_POOL: "too few members of the cluster stayed in contact",
    Reason.NOT_READY: "the peer could not begin in time, as happens if too many members leave",
    Reason.ROSTER_MISMATCH: "the peer could not confirm its roster",
    Reason.CLUSTER_TOO_SMALL: "too few members of the cluster joined",
    Reason.POLICY: "the round did not meet the peer's own limits",
    Reason.NO_RECEIPT: "the report did not reach the learner in time",
    Reason.CRASHED: "the peer's process ended unexpectedly",
    Reason.NOT_SUMMED: "the masked sum went on without the peer",
    Reason.TOO_FEW_DEALT: "too few members began the masked sum",
    Reason.TOO_FEW_SUMMED: "too few masked values arrived",
    Reason.NOT_CONFIRMED: "too few members stayed to unmask the sum",
}
"""Why the learner has no report of a simulated peer that stayed, by that peer's reason or outcome."""
_WHAT_HAPPENED: dict[str, str] = {
    Missing.CLUSTER_TOO_SMALL: "abstained in too small a cluster",
    Missing.NO_POOL: "abstained for lack of a pool",
    Missing.NOT_IN_POOL: "abstained after dropouts",
    Missing.UNANSWERED: "abstained after an unanswered call",
    Missing.REFUSED: "refused the roster or withdrew",
    Missing.TURNED_AWAY: "could no longer be given the roster",
    Missing.LEFT: "left after accepting the roster",
    Missing.NOT_DELIVERED: "fell silent at the last step",
    Missing.SILENT: "fell silent",
    Missing.UNKNOWN: "sent no report for an unknown reason",
}
"""The words that follow the number of peers with a cause."""
_LIMITS = with_options(
    "{}, {}, {}, {} or {}",
    "--max-epsilon",
    "--max-local-epsilon",
    "--max-delta",
    "--max-colluder-epsilon",
    "--label-budget",
)
_WHY_REFUSED = (
    "a peer refuses a roster that exceeds its "
    + Wording(_LIMITS, python=_LIMITS.python, plain="limits on epsilon or delta")
    + ", or that does not fit its earlier release or the members that it knows; its output says which"
)
_REFUSALS_ARE_FREE = "a peer that refuses its roster or gets none spends nothing"


def of_bad_network(result: Result, reader: Reader = str) -> list[str]:
    """Returns the lines with which the result of a simulated bad network begins; empty for any other round."""
    return list(map(reader, _simulated_loss_lines(result)))


def of_real_round(result: Result, reader: Reader = str) -> list[str]:
    """Returns what a real learner knows about the losses of its round; empty for a simulated round."""
    return [] if result.turnout is None else list(map(reader, _real_loss_lines(result.turnout)))


def in_brief(result: Result) -> list[str]:
    """Says in few sentences under which conditions a round ran, and what became of the peers that did not report."""
    others = describe_others(result)
    sentences = [f"The others: {', '.join(others)}."] if others else []
    if (conditions := _bad_network(result)) is not None:
        if spent := sum(conditions.spent_without_report.values()):
            sentences.append(f"Labels spent without a report: {spent:,}.")
        if not (conditions.remedy and conditions.reports):  # a screen has no room for them, the advice and a model
            sentences.append(f"Conditions: {_describe_conditions(conditions.settings)}.")
    elif result.turnout is not None and others:
        sentences.append(f"Labels that may be spent: {result.turnout.labels_at_risk:,}{_exception(result.turnout)}.")
    return sentences


def of_refusals(result: Result, reader: Reader = str) -> list[str]:
    """Says what makes a peer refuse its roster, if any may have done so. The learner is not told the reason."""
    return [] if result.turnout is None else list(map(reader, _refusal_lines(result.turnout)))


def of_lost_clusters(result: Result, reader: Reader = str) -> list[str]:
    """Says which clusters sent no report, and what would have saved them or other reports."""
    if result.turnout is not None:
        return list(map(reader, _really_lost_lines(result.turnout)))
    conditions = _bad_network(result)
    return [] if conditions is None else list(map(reader, _simulated_lost_lines(result, conditions)))


def outcomes(result: Result) -> dict[str, int]:
    """Counts the peers by how their round ended. For a bad network, the words are those of ``of_bad_network``.

    The peers' own outcomes would differ from those lines: a peer that left has ``failed``, and a peer whose receipt was
    lost does not know that the learner has its report.
    """
    conditions = _bad_network(result)
    if conditions is None:
        return (result.turnout or result).outcomes
    missing = result.peers - conditions.reports - conditions.left
    counts = {"reported": conditions.reports, "left": conditions.left, "missing": missing}
    return {name: count for name, count in counts.items() if count}


def as_ids(ids: Sequence[int]) -> str:
    """Lists ids so that a reader cannot take one for a count."""
    noun = "ids" if len(ids) > 1 else "id"
    return f"{noun} {listed_ids(ids)}"


def _bad_network(result: Result) -> ConditionsResult | None:
    """Returns the simulated conditions and their effects, unless none was set and no label was wasted."""
    conditions = result.conditions
    if conditions is None or (conditions.settings == Conditions() and not conditions.spent_without_report):
        return None
    return conditions


def describe_others(result: Result) -> list[str]:
    """Counts the peers without a report, in words by which they can be found among the result's ``outcomes``."""
    if result.turnout is not None and result.turnout.missing is not None:
        return [f"{count:,} {_WHAT_HAPPENED[cause]}" for cause, count in result.turnout.missing.items()]
    counts = outcomes(result)
    others = {name: f"{count:,} {name}" for name, count in counts.items() if name != Outcome.REPORTED}
    if "missing" in counts and (abstained := result.outcomes.get(Outcome.ABSTAINED)):
        others["missing"] += " (abstained)" if abstained >= counts["missing"] else f" ({abstained:,} abstained)"
    return list(others.values())


def _exception(turnout: Turnout) -> str:
    """Qualifies the number of labels at risk, without lowering it.

    A peer that is stopped just after it has spent its label sends the same notice as one that refuses. And a peer that
    is turned away can still get an earlier copy of its roster. So the learner knows of neither that its label is free.
    """
    causes = turnout.missing or {}
    return f", but {_REFUSALS_ARE_FREE}" if Missing.REFUSED in causes or Missing.TURNED_AWAY in causes else ""


def _refusal_lines(turnout: Turnout) -> list[str]:
    return [_WHY_REFUSED] if Missing.REFUSED in (turnout.missing or {}) else []


def _missing_line(reason: str, count: int) -> str:
    subject = "1 report is" if count == 1 else f"{count:,} reports are"
    because = WHY_MISSING.get(reason, "the peer ended without one")
    return f"{subject} missing because {because} ({reason})."


def _simulated_loss_lines(result: Result) -> list[str]:
    conditions = _bad_network(result)
    if conditions is None:
        return []
    # Earlier versions saved a reason only for the peers that had spent their label.
    missing = conditions.spent_without_report if conditions.missing is None else conditions.missing
    left = f"{conditions.left:,}" if conditions.left else "none"
    return [
        f"{conditions.reports:,} of {result.peers:,} peers reported, and {left} left.",
        *(_missing_line(reason, count) for reason, count in missing.items()),
        f"conditions: {_describe_conditions(conditions.settings)}",
        f"labels spent without a report: {sum(conditions.spent_without_report.values()):,}",
        *_simulated_lost_lines(result, conditions),
    ]


def _simulated_lost_lines(result: Result, conditions: ConditionsResult) -> list[str]:
    """Returns a line with the lost clusters, the remedy and the tolerated loss of a real round, if any applies."""
    clauses = []
    if conditions.lost_clusters:
        clauses.append(f"lost clusters: {len(conditions.lost_clusters):,} ({as_ids(conditions.lost_clusters)})")
    if remedy := loss_advice.remedy(result, conditions):
        clauses.append(remedy + loss_advice.limit_in_real_rounds(result, conditions))
    if of_real_rounds := loss_advice.about_real_rounds(result, conditions):
        clauses.append(of_real_rounds)
    return [joined("; ", clauses)] if clauses else []


def _describe_conditions(settings: Conditions) -> str:
    """Names the conditions that are set."""
    named = []
    if settings.message_loss:
        named.append(f"message loss {settings.message_loss:g}")
    if settings.delay:
        named.append(f"delay {settings.delay:g} s")
    if settings.leaving:
        named.append(f"leaving {settings.leaving:g}")
    if settings.outage_share or settings.outage_seconds != Conditions().outage_seconds:
        outages = f"outages of {given_time(settings.outage_seconds)}"
        named.append(f"offline for {100 * settings.outage_share:g} % of the time in {outages}")
    if settings.without_port == 1:
        named.append("no peer with a port")
    elif settings.without_port:
        named.append(f"{100 * settings.without_port:g} % of the peers without a port")
    if settings.regions > 1:
        named.append(f"{settings.regions:,} regions with {settings.region_delay:g} s between them")
    return ", ".join(named) or "no faults"


def _real_loss_lines(turnout: Turnout) -> list[str]:
    if not turnout.outcomes:
        return []
    roster = "a roster that is large enough" if count_stranded(turnout) else "a roster"
    at_risk = f"labels that may be spent: {turnout.labels_at_risk:,}, one for each member of {roster}, reported or not"
    lines = [at_risk + _exception(turnout)]
    lines += [f"{count:,} {_WHAT_HAPPENED[cause]} ({cause})" for cause, count in (turnout.missing or {}).items()]
    lines += _refusal_lines(turnout)
    if turnout.silent:
        lines.append(f"members that neither reported nor abstained: {len(turnout.silent):,}; " + _THEIR_IDS)
    if unreached := turnout.unreached:
        short_ids = ", ".join(str(member)[:SHORT_ID] for member in unreached[:_NAMED_MEMBERS])
        if len(unreached) > _NAMED_MEMBERS:
            short_ids += ", ..."
        lines.append(
            f"members that answered no call of another member: {len(unreached):,}"
            f" ({short_ids}); they reached the learner, so check their"
            " firewalls and logs; " + _THEIR_IDS
        )
    return [*lines, *_really_lost_lines(turnout)]


def _really_lost_lines(turnout: Turnout) -> list[str]:
    clusters_by_cause: dict[tuple[Cause, bool], list[LostCluster]] = {}
    for cluster in turnout.lost_clusters:
        clusters_by_cause.setdefault((cluster.cause, cluster.tolerated_loss_needed is None), []).append(cluster)
    return list(map(_lost_clusters_line, clusters_by_cause.values()))


def _lost_clusters_line(clusters: list[LostCluster]) -> str:
    """Returns the line about clusters that were lost for the same cause."""
    cause = clusters[0].cause
    needed = tolerated_loss_for_all(clusters)
    happened, advice = _CAUSES[cause]
    remedy = ""
    if needed is not None:
        remedy = loss_advice.setting(TOLERATED_LOSS, needed) + f" would have saved {'them' if clusters[1:] else 'it'}"
    elif cause in (Cause.TOO_FEW_PRESENT, Cause.NOT_REACHED):
        limit = _UP_TO_A_HALF if cause is Cause.NOT_REACHED else ""
        remedy = f"no tolerated loss{limit} would have been enough"
    lost = f"{len(clusters):,} clusters are lost" if clusters[1:] else "1 cluster is lost"
    which = f"{lost} ({as_ids([cluster.id for cluster in clusters])})"
    return f"{which}: " + joined("; ", filter(None, (happened, advice, remedy)))
