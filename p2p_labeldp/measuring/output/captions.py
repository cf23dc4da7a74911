"""Says what ran in a measurement and what failed, in the words that the terminal and the figures share."""

import math
from collections.abc import Callable, Iterator, Sequence

from p2p_labeldp.auditing.verdicts import NOT_REFUTED
from p2p_labeldp.measuring.computing import model_quality, peer_plan
from p2p_labeldp.measuring.record import MeasureRecord
from p2p_labeldp.measuring.row import Row, is_resampling
from p2p_labeldp.reports import failed_checks, measurements
from p2p_labeldp.results.leading_score import Score


def sizes(rows: Sequence[Row]) -> str:
    """Names the sizes of some rows, as in ``size 8, 32``."""
    return f"size {', '.join(str(row.cluster_size) for row in rows)}"


def sizes_by_text(rows: Sequence[Row], text_of: Callable[[Row], str | None]) -> list[tuple[str, str]]:
    """Returns each text that some rows have, with the names of their sizes."""
    texts = dict.fromkeys(filter(None, map(text_of, rows)))
    return [(text, sizes([row for row in rows if text_of(row) == text])) for text in texts]


def sentence(clause: str) -> str:
    """Makes a sentence of a clause."""
    return f"{clause[0].upper()}{clause[1:]}."


def are_resampling(rows: Sequence[Row]) -> bool:
    """Returns whether the formulas of resampling apply at every size."""
    return all(map(is_resampling, rows))


def states_nothing(rows: Sequence[Row]) -> bool:
    """Returns whether the rows are those of a user's mechanism that claims no epsilon."""
    return all(row.claim and math.isinf(row.epsilon) and not is_resampling(row) for row in rows)


def about_claim(rows: Sequence[Row]) -> str:
    """Returns a clause on the epsilon of a user's mechanism."""
    if states_nothing(rows):
        return "the mechanism states no epsilon"
    return f"the mechanism's epsilon is {rows[0].claim}; a lower bound can only refute it"


def name_of_calculated(rows: Sequence[Row]) -> str:
    """Names the calculated epsilon. That of a user's mechanism is only a claim, so it is not called exact."""
    return "stated" if rows[0].claim else "exact"


def name_of_estimate(rows: Sequence[Row]) -> str:
    """Names the estimate of epsilon. That of real peers comes from no attack, so it is not called measured."""
    return "measured" if rows[0].peers is None else measurements.BY_FLIP_RATE


def about_fixed_epsilon(record: MeasureRecord) -> list[str]:
    """Returns sentences that say why epsilon is the same at all sizes; none if it is not."""
    if record.fixed_epsilon is None:
        return []
    return [
        f"Epsilon is fixed at {record.fixed_epsilon:g}, so only delta and the flips depend on the size.",
        "To see epsilon fall instead, give flip_probability=0.1.",
    ]


def baseline(score: Score) -> str:
    """Names, within a sentence, the model that knows nothing."""
    return score.baseline_name if score is Score.AUC else f"the {score.baseline_name}"


def failures(rows: Sequence[Row]) -> list[str]:
    """Returns each finding of the failed checks, as in ``at size 8, 32: peers do not select a member uniformly``."""
    failed = [row for row in rows if row.verdict == "fail"]
    findings = sizes_by_text(failed, lambda row: failed_checks.main_finding((row.failed or "").split()))
    return [f"at {where}: {finding}" for finding, where in findings]


def missing_models(rows: Sequence[Row]) -> list[str]:
    """Returns each finding of runs without a model, as in ``at size 8, in 2 of 5 runs: too many peers left``."""
    findings = []
    without_model = [row for row in rows if row.runs_without_model]
    for reason, where in sizes_by_text(without_model, lambda row: row.no_accuracy):
        counts = sorted({row.runs_without_model or 0 for row in without_model if row.no_accuracy == reason})
        runs = f"{counts[0]} to {counts[-1]}" if len(counts) > 1 else counts[0]
        findings.append(f"at {where}, in {runs} of {model_quality.ACCURACY_ROUNDS} runs: {reason}")
    return findings


def caveats(rows: Sequence[Row]) -> list[str]:
    """Returns each reason why a verdict is ``unclear``, as in ``at size 8, but there is no finite epsilon``."""
    return [f"at {where}, but {caveat}" for caveat, where in sizes_by_text(rows, lambda row: row.caveat)]


def not_refuted(rows: Sequence[Row]) -> str | None:
    """Returns a finding on the sizes that only a lower bound has tested, with the bound closest to its claim."""
    unrefuted = [row for row in rows if row.verdict == NOT_REFUTED]
    if not unrefuted:
        return None
    closest = min(unrefuted, key=lambda row: row.epsilon - row.epsilon_lower)
    finding = measurements.unconfirmed(closest.epsilon, lower_bound=closest.epsilon_lower)
    if len(unrefuted) == 1:
        return f"at {sizes(unrefuted)}, {finding}"
    among = "" if len(unrefuted) == len(rows) else f"among {sizes(unrefuted)}, "
    return f"{among}the bound is closest to the claim at {sizes([closest])}, where {finding}"


def about_resampling(rows: Sequence[Row]) -> str | None:
    """Returns a clause on the columns that set resampling beside a variant, if the table has them."""
    if not has_resampling_beside(rows):
        return None
    flips = "the flips of your settings" if rows[0].flip_probability is None else "the same flips"
    exact = "" if rows[0].resampling_epsilon is None else ", and `exact` is the true epsilon of resampling"
    return f"`resampling` is the lower bound that the same attack finds for plain resampling with {flips}{exact}"


def has_resampling_beside(rows: Sequence[Row]) -> bool:
    """Returns whether the table sets plain resampling beside a variant."""
    return all(row.epsilon_measured is None and row.resampling_epsilon_lower is not None for row in rows)


def what_ran(rows: Sequence[Row], *, with_reasons: bool = True) -> Iterator[str]:
    """Yields clauses that name the engine, and the rule of real peers at each size."""
    first = rows[0]
    if first.peers is None:
        if not first.mechanism:
            yield "simulated without real peers"
        return
    if first.adversary is None:  # a result from before 0.9.0
        yield f"real peers ran on the {first.engine} engine"
        return
    curious = [row for row in rows if row.adversary == "curious"]
    main_rule = "curious" if len(curious) == len(rows) else "malicious"
    yield f"real peers ran the {main_rule} rule on the {first.engine} engine"
    by_reason: dict[str | None, list[Row]] = {}
    for row in curious:
        reason = peer_plan.why_curious(row.engine, row.cluster_size, row.pool) if with_reasons else None
        by_reason.setdefault(reason, []).append(row)
    for reason, chosen in by_reason.items():
        if reason:
            yield f"{sizes(chosen)} ran the curious rule, {reason}"
        elif main_rule == "malicious":
            yield f"{sizes(chosen)} ran the curious rule"
