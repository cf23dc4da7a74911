"""What the command ``compare`` prints. A notebook shows the same sections, and Python prints the same verdict.

A ``record`` is what ``comparing.plain`` returns. That of an earlier version lacks some keys.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from p2p_labeldp.comparing.output.scores import (
    BEST_FIT,
    BEST_FLIPPING,
    CONSTANT,
    has_auc,
    has_misleading_accuracy,
    leading,
    trials_behind,
)
from p2p_labeldp.mechanisms import kinds, uniform_rr
from p2p_labeldp.reports.chances import FALSE_ALARMS, found_in_100
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Bullets, Marked, Part, TextSection, TextTable, Tone
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.results.verdict import hardly_beats

Record = Mapping[str, Any]

CENTRAL = "inf: a trusted party sees the true labels"
CLAIMED = " (claimed)"
WITHOUT_STRONG_FIT = "Flipping alone may do better with the default model and method."
_BY_AUC = "compare by the AUC, because finding a rare class can lower the accuracy"
_ROUNDING = 1e-9  # means that are closer than this are those of the same fit
_NAMES = {kinds.RESAMPLING: "resampling", uniform_rr.KIND.key: "flipping alone"}  # the JSON has the paper's names


def compared(record: Record, *, title: str, verbose: bool = False) -> list[TextSection]:
    """Returns each mechanism's scores with the adversary of its epsilon, and the verdict. ``title`` names the data."""
    answer, *reasons = (verdict(record) if verbose else _short_verdict(record)).splitlines()
    judged: list[Part] = [Marked(_tone(record), answer, " ".join(reasons))]
    if record.get("unconverged"):
        judged.append(layout.warning(record["unconverged"]))
    scores = _all_scores(record, title) if verbose else _main_scores(record)
    return [TextSection("Scores", scores), TextSection("Verdict", judged)]


def recommended(record: Record) -> Record:
    """Returns the row with the highest score among those that have a proof, and that ``run`` can train."""
    trainable = [row for row in _proved_rows(record) if row["key"] in kinds.table()]
    return max(trainable, key=lambda row: row[leading(record)])


def about_real_peers(record: Record) -> str:
    """Names the mechanisms that a real round can use."""
    deployable = " and ".join(name_of(row) for row in _proved_rows(record) if row.get("deployable"))
    return f"Real peers can run only {deployable}."


def _main_scores(record: Record) -> list[Part]:
    score = leading(record)
    proved = _proved_rows(record)
    rows = []
    for row in _with_best_fit(record):
        local = "none" if math.isinf(row["local_epsilon"]) else places_up(row["local_epsilon"])
        rows.append((_name_in_table(row, score), f"{row[score]:.3f}", row["against"], local))
    delta = digits_up(max(row["delta"] for row in proved))
    return [
        f"Means of {trials_behind(record, score)} at epsilon {record['epsilon']:g} and delta up to {delta}. They use"
        " the true labels, so they are not private, nor is a choice based on them.",
        TextTable(rows, ("mechanism", score.printed, "epsilon holds against", "local"), sides="<><>"),
        "The local epsilon holds whatever all others do. By default, resampling assumes that the learner follows the"
        f" protocol. The features are public. {about_real_peers(record)}",
        *([Bullets(notes)] if (notes := list(_exceptions(record))) else []),
    ]


def _best_fit(record: Record) -> Record | None:
    """Returns a row for the fit of flipping alone that the verdict has used, if that beats the fit of its own row.

    The record has only the leading score of that fit, so the other scores are None.
    """
    difference = record.get("against_flipping")
    if not difference:
        return None
    score = leading(record)
    rows = {row["key"]: row for row in record["rows"]}
    flipping = rows[uniform_rr.KIND.key]
    best = rows[kinds.RESAMPLING][score] - difference["mean"]
    if best - flipping[score] < _ROUNDING:
        return None
    unknown = dict.fromkeys(("accuracy", "low", "high", "auc"))
    return {**flipping, **unknown, "key": BEST_FLIPPING, "name": name_of(flipping) + BEST_FIT, score.value: best}


def _with_best_fit(record: Record) -> list[Record]:
    """Returns the rows of a table of scores, so that the table cannot contradict the verdict."""
    rows = list(record["rows"])
    if best_fit := _best_fit(record):
        keys = [row["key"] for row in rows]
        rows.insert(keys.index(uniform_rr.KIND.key) + 1, best_fit)
    return rows


def _all_scores(record: Record, title: str) -> list[Part]:
    smallest_size, largest_size = record["cluster_sizes"]
    headings, *rows = score_cells(record)
    trust_headings, *trust_rows = _trust_cells(record)
    notes = [CENTRAL, *_about_auc(record), *_notes(record), *_exceptions(record)]
    return [
        f"{title}: {record['trials']} trials, each with {record['held_out']:,} other rows held out and"
        f" {record['trained_on']:,} to train on, {len(record['classes'])} classes, clusters of"
        f" {smallest_size} to {largest_size}; model: {record['model'].replace('_', ' ')}",
        TextTable(rows, headings),
        "",
        TextTable(trust_rows, trust_headings, sides="<<<<<"),
        Bullets([*notes, "the features are public"]),
        layout.warning(record["warning"]),
    ]


def _about_auc(record: Record) -> Iterator[str]:
    if has_misleading_accuracy(record):
        yield _BY_AUC
    if record.get("auc_trials") not in (None, record["trials"]):
        yield f"the AUC is the mean of {trials_behind(record, Score.AUC)}; the held-out rows of the others lack a class"


def _short_verdict(record: Record) -> str:
    if not record.get("against_flipping"):
        return verdict(record)
    return "\n".join([*against_constant(record), record["against_flipping"]["summary"]])


def against_constant(record: Record) -> list[str]:
    """Says so if no mechanism with a proof has a clearly higher score than the best constant."""
    score = leading(record)
    constant = _constant_score(record)
    best = max(row[score] for row in _with_best_fit(record) if _is_proved(row))
    if constant is None or not hardly_beats(best, constant):
        return []
    # The best of several models is usually a little above the constant, even if the labels are random.
    judgement = "No private model beats" if best <= constant else "Even the best private model hardly beats"
    return [f"{judgement} always predicting the most frequent class, whose {score.printed} is {constant:.3f}."]


def hardly_beats_constant(record: Record, key: str) -> bool:
    """Returns whether the row with this key has no clearly higher score than the best constant."""
    constant = _constant_score(record)
    score = next(row[leading(record)] for row in record["rows"] if row["key"] == key)
    return constant is not None and hardly_beats(score, constant)


def _constant_score(record: Record) -> float | None:
    return next((row[leading(record)] for row in record["rows"] if row["key"] == CONSTANT), None)


def _tone(record: Record) -> Tone:
    if against_constant(record):
        return Tone.BAD
    difference = record.get("against_flipping")
    return Tone.WARNING if difference and difference["within_noise"] else Tone.GOOD


def verdict(record: Record) -> str:
    """Says whether resampling beats randomized response, and which mechanism with a proof has the highest score."""
    score = leading(record)
    lines = against_constant(record)
    if difference := record.get("against_flipping"):
        lines.append(difference["summary"])
    best = max(filter(_is_proved, _with_best_fit(record)), key=lambda row: row[score])
    simulated = " (only in simulations)" if best.get("deployable") is False else ""
    lines += [
        f"Highest {score.printed} with proved privacy: {best[score]:.3f}, {name_of(best)}{simulated}.",
        f"Its epsilon holds against {best['against']}, and its local epsilon is {places_up(best['local_epsilon'])}.",
    ]
    return "\n".join(lines)


def score_cells(record: Record) -> list[Sequence[str]]:
    """Returns the headings and the rows of the first table."""
    rows = _with_best_fit(record)
    auc = {"AUC": [_cell(row["auc"]) for row in rows]} if has_auc(record) else {}
    accuracy = {
        "accuracy": [_cell(row["accuracy"]) for row in rows],
        f"{record['confidence']:.0%} interval": [_cell(row["low"], row["high"]) for row in rows],
    }
    columns = {
        "mechanism": [_name_in_table(row, Score.ACCURACY) for row in rows],
        **(auc | accuracy if leading(record) is Score.AUC else accuracy | auc),
        "epsilon": [places_up(row["epsilon"]) for row in rows],
        "at delta": [digits_up(row["delta"]) for row in rows],
        "local epsilon": [places_up(row["local_epsilon"]) for row in rows],
    }
    return [list(columns), *zip(*columns.values(), strict=True)]


def _cell(*scores: float | None) -> str:
    """Formats a score or the ends of an interval, with a dash for what is not known."""
    return "-" if None in scores else " to ".join(f"{score:.3f}" for score in scores)


def name_of(row: Record) -> str:
    """Returns the printed name of a row's mechanism."""
    name: str = _NAMES.get(row["key"]) or row["name"]
    return name + CLAIMED if row["key"] == kinds.OWN else name


def _name_in_table(row: Record, score: Score) -> str:
    return score.baseline_name if row["key"] == CONSTANT else name_of(row)


def _trust_cells(record: Record) -> list[Sequence[str]]:
    cells: list[Sequence[str]] = [("mechanism", "deployable", "epsilon holds against", "--mechanism", "method")]
    for row in _proved_rows(record):
        deployable = {True: "yes", False: "no", None: "-"}[row.get("deployable")]
        option = row["key"] if row["key"] in kinds.table() else "-"
        cells.append((name_of(row), deployable, row["against"], option, row.get("method") or "-"))
    return cells


def _notes(record: Record) -> Iterator[str]:
    """Yields what all proved guarantees mean, and then what is special about single mechanisms."""
    proved = _proved_rows(record)
    found = max(found_in_100(row["epsilon"], row["delta"]) for row in proved)
    yield f"these parties detect a label with at most {found} % true positives at {FALSE_ALARMS} % false positives"
    for row in proved:
        if row["neighbours"] != proved[0]["neighbours"]:
            yield f"{name_of(row)} covers tables that {row['neighbours']}"


def _exceptions(record: Record) -> Iterator[str]:
    """Yields what a user's own mechanism claims, and why mechanisms are missing."""
    for row in record["rows"]:
        if row["key"] == kinds.OWN:
            yield f"{name_of(row)}: {row['guarantee']}; it releases {row['releases']}"
    for reason in record.get("left_out", ()):
        yield f"left out: {reason}"


def _proved_rows(record: Record) -> list[Record]:
    return list(filter(_is_proved, record["rows"]))


def _is_proved(row: Record) -> bool:
    return row["key"] != kinds.OWN and math.isfinite(row["epsilon"])
