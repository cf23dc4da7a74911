"""The answers of a run in plain words: whether the model is of use, how it was trained, and how the round went.

The terminal, the report page and the dashboard all show these texts. ``privacy_answer`` has those on the guarantee.
"""

from p2p_labeldp._version import __version__
from p2p_labeldp.learning import convergence
from p2p_labeldp.results import gossip_spread
from p2p_labeldp.results.leading_score import Score, flags_rare_cases, leading_score
from p2p_labeldp.results.result import Result, has_one_resampled_roster, infer_engine
from p2p_labeldp.results.turnout import count_stranded
from p2p_labeldp.results.verdict import Usefulness, Verdict
from p2p_labeldp.user_io.remedies import Reader, Wording
from p2p_labeldp.user_io.wording import in_quotes, measured_time


def is_simulated(result: Result) -> bool:
    """Returns whether one computer played all parties. Only such a run has timed the preparation of its peers."""
    return "prepare" in result.seconds


def has_simulated_clock(result: Result) -> bool:
    """Returns whether the round's own clock was simulated."""
    return infer_engine(result) != "processes" or result.clock == "simulated"


def duration(result: Result, *, short: bool = False) -> str:
    """States the time until the last report, and whether it is simulated; empty if the result has no such time."""
    if result.round_seconds is None:
        return ""
    return measured_time(result.round_seconds, is_simulated=has_simulated_clock(result), short=short)


def duration_in_vain(result: Result) -> str:
    """States how long a simulated round without any report lasted; empty for any other round."""
    if result.end_seconds is None:
        return ""
    return measured_time(result.end_seconds, is_simulated=has_simulated_clock(result))


def messages_per_peer(result: Result, *, unit: str = "messages per peer") -> str:
    """States how many messages a peer sent on average; empty if none were counted. A real learner counts its own."""
    peers = result.peers + count_stranded(result.turnout)
    if not result.messages or not peers:
        return ""
    sender = "" if is_simulated(result) else " from the learner"
    if not sender and result.versions.get("p2p_labeldp", __version__) != __version__:
        from p2p_labeldp.migrations import message_counts  # migration: up to 0.15.0, the learner's were added

        sender = message_counts.remark_on(result)
    return f"{result.messages / peers:,.1f} {unit}{sender}"


def usefulness(result: Result, reader: Reader = str) -> str:
    """Says in one sentence whether the model is of use, or why that is not known."""
    if result.verdict is not None:
        return str(result.verdict)
    if result.accuracy.private is not None:
        about = "" if result.accuracy.epsilon is None else "about "
        return f"The model has an accuracy of {about}{result.accuracy.private:.3f} on held-out rows."
    if result.accuracy.untested:
        return f"The model was not tested: {result.accuracy.untested}."
    if not result.accuracy.held_out and result.outcomes.get("reported"):  # early versions saved no number
        if result.turnout is not None and result.shares and has_one_resampled_roster(result):
            return "With a single roster, the model cannot use the features. The round shows the share of each class."
        if result.turnout is not None:  # a real learner
            tested = Wording("`predict` tests it", plain="it can be tested")
            return reader("The learner has no labels to test the model; " + tested + " on a table that has them.")
        return "The model was not tested, because no rows were held out."
    return "No model was trained: there were no reports."


def has_useful_model(result: Result) -> bool:
    """Returns whether held-out rows have shown that the model is useful."""
    return result.verdict is not None and result.verdict.usefulness is Usefulness.USEFUL


def leading(result: Result) -> Score:
    """Returns the score that judges the model of a run."""
    return leading_score(has_auc=result.verdict is not None and result.verdict.risk is not None)


def has_misleading_accuracy(result: Result) -> bool:
    """Returns whether the model flags rare cases, so that even a good one is less accurate than a constant."""
    constant = None if result.verdict is None else result.verdict.constant_accuracy
    method = None if result.learner is None else result.learner.method
    return flags_rare_cases(leading(result), constant_accuracy=constant, method=method)


def training(result: Result) -> list[str]:
    """Names the model and the method with which it was trained; empty if the result does not have them."""
    if (learner := result.learner) is None:
        return []
    then = ", then recalibrated" if learner.method == "risk" else ""
    return [f"method {learner.method}: {learner.model.replace('_', ' ')}, fitted to {learner.fitted_to}{then}"]


def unconverged(result: Result) -> list[str]:
    """Says that a fit did not converge, and what to do; empty if all fits converged."""
    return [" ".join(warning) for warning in convergence_warnings(result)]


def convergence_warnings(result: Result) -> list[tuple[str, str]]:
    """Like ``unconverged``, with the remedy apart."""
    if (learner := result.learner) is None:
        return []
    if not learner.converged:
        return [convergence.ABOUT_THE_MODEL]
    return [convergence.ABOUT_THE_BASELINE] if learner.baseline_converged is False else []


def risk_lines(result: Result) -> list[tuple[str, str]]:
    """Returns the name and value of each figure of a model for two classes; nothing for another model."""
    if result.verdict is None or (risk := result.verdict.risk) is None:
        return []
    lines = [("AUC", str(risk.auc))]
    if risk.observed_to_expected is not None:
        lines.append(("observed / expected", str(risk.observed_to_expected)))
        lines.append(("calibration slope", str(risk.slope or "the held-out rows do not show it")))
    else:
        lines.append(("calibration", "none: with the method plain, scores are not risks"))
    return [*lines, (f"flagged above {100 * risk.threshold:g} %", ", ".join(flagged(result.verdict, risk.case)))]


def flagged(verdict: Verdict, case: str) -> tuple[str, str]:
    """States how many held-out rows the model takes for ``case``: of that class, and of the other one."""
    cases, others = sorted(verdict.classes, key=lambda one: one.label != case)
    false_alarms = others.rows - others.found
    about = "about " if verdict.has_noise else ""
    return (
        f"{about}{cases.found} of {cases.rows} {in_quotes(cases.label)}",
        f"{about}{false_alarms} of {others.rows} {in_quotes(others.label)}",
    )


def gossip(result: Result) -> list[str]:
    """States how many peers knew their cluster when the rosters were signed; empty for a round without gossip."""
    if result.gossip is None:
        return []
    if has_peers_without_port(result):
        return ["peers without a port do not gossip, so the learner supplied their records"]
    return [gossip_spread.sentence(result.gossip)]


def has_peers_without_port(result: Result) -> bool:
    """Returns whether a simulation had outbound-only peers. Gossip then cannot give anybody a whole cluster."""
    return result.conditions is not None and result.conditions.without_port > 0
