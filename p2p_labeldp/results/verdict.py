"""Judges whether a private model is of any use.

The model of a user's table with two classes is judged by its AUC. Any other is compared with the best constant, which
always predicts the most frequent class of the held-out rows. A verdict reads no label, only ``held_out_counts``, so it
costs no further privacy. Its tests allow for the noise of these counts.
"""

import math
from collections.abc import Callable, Sequence
from enum import Enum

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.labels import RATINGS_RECIPE, LabelSpace
from p2p_labeldp.data.user_tables.columns.spellings import plain_number
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.results.held_out_counts import HeldOutCounts, Integers
from p2p_labeldp.results.risk_figures import RiskFigures, auc_noise, share_interval, squared_margin
from p2p_labeldp.user_io.remedies import Reader, Wording, plain_words
from p2p_labeldp.user_io.wording import in_quotes

SMALL_SKILL = 0.2
"""Skill below which a model is hardly useful. Skill is balanced accuracy, scaled from 0 (guessing) to 1 (perfect)."""
FEW_ROWS = 5  # held-out rows, below which the hits of a rare class are mostly chance
# A useful AUC and its lower limit. They are conventions, and no measure of clinical benefit.
USEFUL_AUC = 0.7
_USEFUL_LOW = 0.6
_CHANCE = 3.72  # standard errors above 1/2 that the AUC of shuffled labels exceeds in one of 10,000 tables
_VAGUE = 0.5  # width of the accuracy's interval above which it can hold both guessing and a good model
_LUCK = 0.01  # a model is not called useful if guessing would get as many rows right with a larger probability


class Usefulness(Enum):
    """Rating of a private model, compared with always predicting the most frequent class."""

    USEFUL = "useful"
    HARDLY = "hardly useful"
    NONE = "of no use"


class ClassHits(msgspec.Struct, frozen=True, kw_only=True):
    """Number of held-out rows of one class, and how many of them the model predicts correctly.

    Both are estimates if the result has ``accuracy.epsilon``.
    """

    label: str
    """Name of the class."""
    rows: int
    """Number of held-out rows of this class."""
    found: int
    """Number of held-out rows of this class that the model predicts correctly."""


class Verdict(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Assessment of how useful a private model is, from its predictions for the held-out rows."""

    usefulness: Usefulness
    """``useful``, ``hardly useful`` or ``of no use``, at the run's epsilon."""
    sentence: str
    """The verdict and its reason, as one sentence."""
    classes: list[ClassHits]
    """Number of correct predictions for each class."""
    commonest: str
    """The most frequent class of the held-out rows: the constant prediction that the model is compared with."""
    interval: tuple[float, float]
    """95 % confidence interval of the accuracy."""
    advice: list[str]
    """Suggestions for getting a better model; empty if the model is useful."""
    risk: RiskFigures | None = None
    """Ranking and calibration; only for a user's table with two classes, if the counts show rows of both."""
    plain_advice: dict[str, str] | None = None
    """The words of the report page for each ``advice`` that names an option."""
    constant_interval: tuple[float, float] | None = None
    """95 % confidence interval of the accuracy of always predicting ``commonest``; left out if the counts are exact."""

    @property
    def has_noise(self) -> bool:
        """Whether the counts are estimates, because noise protects the held-out labels."""
        return self.constant_interval is not None

    @property
    def accuracy(self) -> float:
        """Share of the held-out rows that the model predicts correctly."""
        return sum(one.found for one in self.classes) / sum(one.rows for one in self.classes)

    @property
    def constant_accuracy(self) -> float:
        """Share of the held-out rows that the best constant predicts correctly."""
        return max(one.rows for one in self.classes) / sum(one.rows for one in self.classes)

    def advising(self, advice: Sequence[str]) -> Verdict:
        """Returns the verdict with this advice. Advice that it had already keeps its plain words."""
        known = {**(self.plain_advice or {}), **plain_words(advice)}
        texts = list(map(str, advice))
        plain = {text: known[text] for text in texts if text in known} if texts else None
        return msgspec.structs.replace(self, advice=texts, plain_advice=plain)

    def without_options(self, advice: Sequence[str]) -> list[str]:
        """Returns some of the ``advice`` in the words for a reader who runs no command."""
        return [(self.plain_advice or {}).get(text, text) for text in advice]

    def __str__(self) -> str:
        """Returns the verdict as it is printed, with a second sentence if the risks cannot be taken at face value."""
        caution = "" if self.risk is None else self.risk.caution
        return f"The model is {self.sentence}." + (f" Its {caution}." if caution else "")


def verdict_of(
    counts: HeldOutCounts,
    *,
    label_space: LabelSpace,
    flip: float,
    risk: RiskFigures | None = None,
    source: str = "held-out rows",
    alternatives: Sequence[str] | None = None,
) -> Verdict:
    """Judges the predictions for held-out rows.

    A useful model is significantly better than the best constant, in accuracy and in mean recall. Accuracy alone
    is not enough: a model that never predicts a class with 2 % of the rows can still be 98 % accurate.

    Args:
        counts: What is released about their labels.
        label_space: The classes.
        flip: Largest flip probability of a cluster.
        risk: How well the model ranks these rows. If it is given, it decides instead of the recall.
        source: What the sentence calls these rows.
        alternatives: Advice on other mechanisms, for a model that is not useful. Default: on all of them.
    """
    names = label_space.classes
    rows, correct = counts.by_class()
    guesses = np.bincount(counts.predicted, minlength=len(names))
    hits = int(correct.sum())
    total = len(counts)
    commonest = int(rows.argmax())
    baseline = int(rows[commonest])
    skill, margin = _skill(rows, correct, counts.class_variance)
    other = f"always predicting {in_quotes(names[commonest])}"
    about = "" if counts.is_exact else "about "
    compared = f"{about}{hits} of {total} {source} are right; {other} gets {about}{baseline}"
    # Noise can hide the hits of a class. Then it is only certain that a class which is never predicted has none.
    has_no_hit = (correct if counts.is_exact else guesses) == 0
    missed = [in_quotes(names[i]) for i in np.flatnonzero((rows > 0) & has_no_hit)]
    if missed:
        compared += f"; the model finds no row of {', '.join(missed)}"
    like_guessing = skill <= margin if risk is None else risk.auc.low <= 0.5
    interval = share_interval(hits, total, counts.hits_variance)
    beats_constant = interval[0] > baseline / total
    if like_guessing and not beats_constant:
        usefulness = Usefulness.NONE
        reason = f"no better than {other}, as far as {total} {source} show"
        if not counts.is_exact and interval[1] - interval[0] > _VAGUE:
            reason += "; they are so few that the noise could also hide a good model"
    elif risk is not None:
        usefulness, reason = _by_ranking(risk, names, rows, source, noise=auc_noise(counts, 0.5))
    elif skill < SMALL_SKILL or hits <= baseline:
        usefulness = Usefulness.HARDLY
        reason = compared
    elif like_guessing or not beats_constant or _chance_of_guessing(hits, rows, guesses, counts.hits_variance) > _LUCK:
        usefulness = Usefulness.HARDLY
        reason = f"{compared}, but the {source} are too few to be sure"
    else:
        usefulness = Usefulness.USEFUL
        reason = compared
    rating = f"{usefulness.value} at this epsilon"
    if usefulness is Usefulness.USEFUL and risk is None and missed:
        rating += f", but finds no row of {len(missed)} of its {len(names)} classes"
    return Verdict(
        usefulness=usefulness,
        sentence=f"{rating}: {reason}",
        classes=[
            ClassHits(label=name, rows=int(all_), found=int(right))
            for name, all_, right in zip(names, rows, correct, strict=True)
        ],
        commonest=names[commonest],
        interval=interval,
        advice=[],
        risk=risk,
        constant_interval=None if counts.is_exact else share_interval(baseline, total, counts.class_variance),
    ).advising([] if usefulness is Usefulness.USEFUL else _advice(rows, flip, len(names), alternatives))


def with_given_groups(verdict: Verdict) -> Verdict:
    """Names the user's groups as a possible cause of a poor model, because no epsilon makes up for similar groups."""
    if verdict.usefulness is Usefulness.USEFUL:
        return verdict
    _, _, reason = verdict.sentence.partition(": ")
    sentence = (
        f"{verdict.usefulness.value} with these groups: {reason}; a run without groups shows whether they are the cause"
    )
    advice = (
        "the model learns from how the groups differ in their features, so groups with similar people teach it little"
        " at any epsilon: leave out groups, or form them from the features"
    )
    return msgspec.structs.replace(verdict, sentence=sentence, advice=[advice, *verdict.advice])


def with_advice_on_numbers(verdict: Verdict) -> Verdict:
    """Adds to a poor verdict on three or more numbers that it ignores near misses.

    Only the user knows whether the numbers are ordered, since ratings are and digits are not. So the verdict stays.
    """
    are_numbers = all(plain_number(one.label) is not None for one in verdict.classes)
    if verdict.usefulness is Usefulness.USEFUL or len(verdict.classes) < 3 or not are_numbers:
        return verdict
    advice = (
        "only exact hits count here; if these numbers are ratings or amounts, and not codes, their mean and their"
        f" expected value may still be useful: see {RATINGS_RECIPE}"
    )
    return verdict.advising([advice, *verdict.advice])


def _skill(rows: Integers, correct: Integers, noise: float) -> tuple[float, float]:
    """Returns the skill and its 95 % margin. ``noise`` is the variance of the noise in the rows of a class."""
    present = _classes_to_judge(rows, noise)
    count = int(present.sum())
    if count < 2:
        return 0.0, 1.0
    rows = rows[present]
    correct = correct[present]
    # One row of each outcome is added, so that 3 of 3 is not taken for certain.
    shares = (correct + 1) / (rows + 2)
    sampling = float((shares * (1 - shares) / (rows + 2)).sum())
    # The hits and the misses of a class have about half of the noise each. No share has a variance above 1/4.
    from_noise = float(np.minimum(noise / 2 * (shares**2 + (1 - shares) ** 2) / rows**2, 0.25).sum())
    skill = (float((correct / rows).mean()) - 1 / count) / (1 - 1 / count)
    return skill, math.sqrt(squared_margin(sampling, from_noise)) / (count - 1)


def _chance_of_guessing(hits: int, rows: Integers, guesses: Integers, noise: float) -> float:
    """Returns the probability of so many hits for a guesser that names each class as often as the model does.

    ``noise`` is the variance of the noise in ``hits``. Their lead over the guesser shrinks by as much as the noise
    widens their spread.
    """
    from scipy.special import bdtrc

    total = int(rows.sum())
    chance = float(rows @ guesses) / total**2
    if noise:
        sampling = total * chance * (1 - chance)
        hits = round(total * chance + (hits - total * chance) * math.sqrt(sampling / (sampling + noise)))
    return float(bdtrc(hits - 1, total, chance))


def _by_ranking(
    risk: RiskFigures, names: Sequence[str], rows: Integers, source: str, *, noise: float
) -> tuple[Usefulness, str]:
    """Rates a model that is significantly better than guessing by its AUC, and gives the reason.

    ``noise`` is the variance that the noise of the counts adds to the AUC of a guesser.
    """
    auc = risk.auc
    other = names[1 - names.index(risk.case)]
    ranks = f"a row with {in_quotes(risk.case)} ranks above a row with {in_quotes(other)}"
    reason = f"{ranks} in {100 * auc.value:.0f} of 100 pairs"
    if auc.value < USEFUL_AUC:
        return Usefulness.HARDLY, reason
    if auc.low <= _USEFUL_LOW or auc.value < 0.5 + _CHANCE * math.sqrt(_shuffled_error(rows) ** 2 + noise):
        return Usefulness.HARDLY, f"{reason}, but the {source} are too few to be sure"
    return Usefulness.USEFUL, reason


def hardly_beats(score: float, constant: float) -> bool:
    """Returns whether an accuracy or an AUC covers little of the way from that of the best constant to 1."""
    return score - constant <= SMALL_SKILL * (1 - constant)


def is_poor(verdict: Verdict) -> bool:
    """Returns whether a model is not useful for another reason than that too few rows confirm its score."""
    if verdict.usefulness is Usefulness.USEFUL:
        return False
    if verdict.risk is not None:
        return verdict.risk.auc.value < USEFUL_AUC
    return hardly_beats(verdict.accuracy, verdict.constant_accuracy)


def rows_to_be_sure(verdict: Verdict) -> int | None:
    """Estimates how many rows it takes to confirm a useful AUC. None unless too few rows are all that a model lacks."""
    if verdict.risk is None or verdict.risk.auc.value < USEFUL_AUC or verdict.usefulness is Usefulness.USEFUL:
        return None
    auc = verdict.risk.auc
    rows = np.array([class_result.rows for class_result in verdict.classes])
    # Both margins shrink with the root of the number of rows.
    excess = max((auc.value - auc.low) / (auc.value - _USEFUL_LOW), _CHANCE * _shuffled_error(rows) / (auc.value - 0.5))
    return math.ceil(int(rows.sum()) * max(excess, 1.1) ** 2 / 10) * 10


def _shuffled_error(rows: Integers) -> float:
    """Returns the standard error of the AUC of shuffled labels, from the number of rows of both classes."""
    return math.sqrt((rows.sum() + 1) / (12 * rows.prod()))


def _rare(rows: Integers) -> npt.NDArray[np.bool_]:
    """Marks the rare classes: those with less than a tenth of the average number of rows per class."""
    return rows < 0.1 * int(rows.sum()) / len(rows)


def _classes_to_judge(rows: Integers, noise: float) -> npt.NDArray[np.bool_]:
    """Marks the classes that count for the verdict.

    Rare classes with few rows are left out if two others remain, because their variance would dominate the test.
    """
    enough = (rows >= FEW_ROWS + math.sqrt(squared_margin(0, noise))) | ~_rare(rows)
    return enough if enough.sum() > 1 else rows > 0


def _advice(rows: Integers, flip: float, num_classes: int, alternatives: Sequence[str] | None) -> list[str]:
    advice = []
    if flip > 0.3 * (num_classes - 1) / num_classes:
        advice.append(f"up to {100 * flip:.0f} % of the labels are replaced: larger clusters or a larger epsilon help")
    if _rare(rows).any() and num_classes > 2:
        advice.append("one class is rare, and each class adds noise to all labels: merge it with another class")
    compare = Wording("the command compare", plain="a comparison")
    return [
        *advice,
        *(other_mechanisms() if alternatives is None else alternatives),
        compare + " shows whether another mechanism does better at the same epsilon",
    ]


def mechanisms_by_trust(reader: Reader = str) -> list[str]:
    """Says which mechanism fits which trust. This depends on no label."""
    return list(map(reader, other_mechanisms()))


def other_mechanisms(in_use: str = "", refused_keys: Callable[[kinds.Kind], list[str]] = lambda _kind: []) -> list[str]:
    """Says for each mechanism but the one ``in_use`` which trust it fits, and how a simulation chooses it.

    ``refused_keys`` returns the present settings that must be removed for a mechanism.
    """
    suggestions: list[str] = []
    for kind in (kind for kind in kinds.table().values() if kind.fits and kind.key != in_use):
        options = f"--mechanism {kind.key}{'' if kind.by_peers else ' --engine population'}"
        if keys := refused_keys(kind):
            options += f" (without {', '.join(keys)})"
        suggestions.append(
            Wording(options, plain=f"the mechanism “{kind.key.replace('_', ' ')}”") + f" fits if {kind.fits}"
        )
    return suggestions
