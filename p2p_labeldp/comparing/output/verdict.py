"""Judges a comparison at one epsilon: which mechanism is best, and whether any is better than a constant."""

from p2p_labeldp.comparing.output import scores
from p2p_labeldp.comparing.output.scores import mean_of
from p2p_labeldp.comparing.record import ComparisonRecord, leading
from p2p_labeldp.comparing.row import CONSTANT, Compared, name_of
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports.terminal.layout import Tone
from p2p_labeldp.results.rounding import places_up
from p2p_labeldp.results.verdict import hardly_beats


def in_full(comparison: ComparisonRecord) -> str:
    """Says whether resampling beats randomized response, and which mechanism with a proof has the highest score."""
    score = leading(comparison)
    lines = against_constant(comparison)
    if comparison.against_flipping:
        lines.append(comparison.against_flipping.summary)
    best = _best_proved(comparison)
    simulated = "" if best.deployable else " (only in simulations)"
    lines += [
        f"Highest {score.printed} with proved privacy: {mean_of(best, score):.3f}, {name_of(best)}{simulated}.",
        f"Its epsilon holds against {best.against}, and its local epsilon is {places_up(best.local_epsilon)}.",
    ]
    return "\n".join(lines)


def in_short(comparison: ComparisonRecord) -> str:
    """Says only whether resampling beats randomized response. A result of an earlier version may not know that."""
    if not comparison.against_flipping:
        return in_full(comparison)
    return "\n".join([*against_constant(comparison), comparison.against_flipping.summary])


def tone(comparison: ComparisonRecord) -> Tone:
    if against_constant(comparison):
        return Tone.BAD
    difference = comparison.against_flipping
    return Tone.WARNING if difference and difference.within_noise else Tone.GOOD


def against_constant(comparison: ComparisonRecord) -> list[str]:
    """Says so if no mechanism with a proof has a clearly higher score than the best constant."""
    score = leading(comparison)
    constant = _constant_score(comparison)
    best = mean_of(_best_proved(comparison), score)
    if constant is None or not hardly_beats(best, constant):
        return []
    # The best of several models is usually a little above the constant, even if the labels are random.
    judgement = "No private model beats" if best <= constant else "Even the best private model hardly beats"
    return [f"{judgement} always predicting the most frequent class, whose {score.printed} is {constant:.3f}."]


def hardly_beats_constant(comparison: ComparisonRecord, key: str) -> bool:
    """Returns whether the row with this key has no clearly higher score than the best constant."""
    constant = _constant_score(comparison)
    score = next(mean_of(row, leading(comparison)) for row in comparison.rows if row.key == key)
    return constant is not None and hardly_beats(score, constant)


def recommended(comparison: ComparisonRecord) -> Compared:
    """Returns the row with the highest score among those that have a proof, and that ``run`` can train."""
    trainable = [row for row in scores.proved_rows(comparison) if row.key in kinds.table()]
    return max(trainable, key=lambda row: mean_of(row, leading(comparison)))


def _best_proved(comparison: ComparisonRecord) -> Compared:
    proved = filter(scores.is_proved, scores.with_best_fit(comparison))
    return max(proved, key=lambda row: mean_of(row, leading(comparison)))


def _constant_score(comparison: ComparisonRecord) -> float | None:
    return next((mean_of(row, leading(comparison)) for row in comparison.rows if row.key == CONSTANT), None)
