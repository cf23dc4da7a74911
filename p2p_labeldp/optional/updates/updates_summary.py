"""The result of private updates in plain words, for the report page and for ``terminal.updates_table``."""

import math

from p2p_labeldp.optional.updates.guarantees import compared_rows, large_delta
from p2p_labeldp.optional.updates.shared_result import LOCAL_ADVERSARY, SharedResult
from p2p_labeldp.reports import explanations, privacy_answer
from p2p_labeldp.reports.privacy_answer import PrivacyClaim
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.results.statement import Engine
from p2p_labeldp.user_io.wording import counted

REMEDIES = {
    "seeded": "Use a seed only for tests and public data.",
    "no-noise": "Set a central epsilon before you publish a model.",
    "reduced-noise": "Rely on the central epsilon that the result states, and not on the target.",
    "large-delta": "Set updates.delta far below 1/n, such as 1e-9, before you publish a model.",
    "weak-local": "Let only a party that the peers trust be the learner. A smaller local epsilon costs accuracy.",
    "incomplete": "Check the model's figures before you use it.",
    "unverified": "Run `p2p-labeldp verify` on the directory, and get an unchanged copy of the run.",
}
"""What the user can do about each of the ``warnings``, by its code."""


def usefulness(result: SharedResult) -> str:
    """Says in one sentence whether the model is of use, or why that is not known."""
    if result.verdict is None:
        return f"The model was not tested, because the {result.source} have no labels."
    return str(result.verdict)


def figures(result: SharedResult) -> list[tuple[str, str]]:
    """Returns the name and value of each figure on the unprotected rows."""
    if (verdict := result.verdict) is None:
        return []
    always = verdict.constant_accuracy
    accuracy = "accuracy", f"{result.accuracy:.3f}; always predicting {verdict.commonest!r} gets {always:.3f}"
    if (risk := verdict.risk) is None:
        return [accuracy]
    case, other = sorted(verdict.classes, key=lambda one: one.label != risk.case)
    flagged = f"{case.found} of {case.rows} {case.label!r}, {other.rows - other.found} of {other.rows} {other.label!r}"
    return [("AUC", str(risk.auc)), accuracy, ("flagged", f"{flagged}, above a risk of {100 * risk.threshold:g} %")]


def statements(result: SharedResult) -> list[PrivacyClaim]:
    """Answers "How private are features and labels?" in words, the most important statement first."""
    central = result.central
    local = result.local
    is_seeded = result.seed is not None
    subject, verb = privacy_answer.rated_subject(result.seed, result.notes)
    rated_epsilon = central.epsilon_changed_row or central.epsilon  # the scale is explained by a row that is changed
    rating = epsilon_scale.rating(rated_epsilon, central.delta, people=result.peers)
    implied = ""
    if epsilon_scale.RANKS[epsilon_scale.rating(local.epsilon)] > epsilon_scale.RANKS[rating]:
        rating = epsilon_scale.rating(local.epsilon)
        implied = "; the rating is that of the local epsilon, which holds against them too"
    published = PrivacyClaim(
        f"{subject} {verb} {rating} against anyone who sees the models without knowing which peers took part in a"
        " round",
        f"the central epsilon is {places_up(central.epsilon)} at delta {digits_up(central.delta)};"
        f" {compared_rows(central.epsilon_changed_row)}{implied}",
    )
    if math.isinf(central.epsilon):
        published = PrivacyClaim("There is no central guarantee", "the learner added no noise to the models")
    else:
        subject = "It"
    against_learner = PrivacyClaim(
        f"{subject} {verb} {epsilon_scale.rating(local.epsilon)} against {LOCAL_ADVERSARY}",
        f"the local epsilon is {places_up(local.epsilon)} at delta 0, for all reports of one peer together",
    )
    seeded = privacy_answer.seeded(result.seed, "features and labels") if is_seeded else None
    return [*filter(None, (seeded, privacy_answer.several_rows(result.notes))), published, against_learner]


def custody(result: SharedResult) -> tuple[str, str]:
    """Says who held the true labels, as far as the result shows it."""
    return explanations.REAL_PEERS if result.engine is Engine.DEPLOYMENT else explanations.SIMULATED


def unprotected(result: SharedResult) -> str:
    """Says which rows the guarantees do not cover."""
    return f"The {result.unprotected:,} {result.source} are not protected."


def warnings(result: SharedResult, fault: str | None = None) -> dict[str, str]:
    """Returns what a reader of the result must not overlook, by a code that stays when a sentence is reworded.

    ``fault`` says why the saved run does not pass ``verify``, if it does not.
    """
    central = result.central
    local = result.local
    text_of_code = {}
    if fault is not None:
        text_of_code["unverified"] = (
            f"do not rely on the stated epsilons, because the run does not pass `verify` ({fault})"
        )
    if result.seed is not None:
        text_of_code["seeded"] = f"not private: anyone who knows seed {result.seed} can compute every update"
    if math.isinf(central.epsilon):
        text_of_code["no-noise"] = (
            "the learner added no noise, so only the local epsilon protects against readers of the model"
        )
    elif central.reduced:
        text_of_code["reduced-noise"] = (
            f"the noise is less than a central epsilon of {central.target_epsilon:g} requires"
        )
    if (too_large := large_delta(central.delta, result.peers)) is not None:
        text_of_code["large-delta"] = too_large
    if epsilon_scale.is_weak(local.epsilon):
        text_of_code["weak-local"] = (
            f"a local epsilon of {local.epsilon:g} is weak, so the peers have to trust the learner"
        )
    if not result.complete:
        text_of_code["incomplete"] = f"the run ended early, after {counted(result.rounds, 'round')}"
    return text_of_code
