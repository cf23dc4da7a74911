"""The short answer of ``measure``: the main figures, and whether they agree. ``printed_tables`` has all the others."""

from collections.abc import Iterator, Sequence

from msgspec.structs import asdict

from p2p_labeldp.api.measuring import captions, printed_tables, size_choice
from p2p_labeldp.api.measuring.row import Row
from p2p_labeldp.auditing.error_bars.estimate import FLIP_RATE, UMBRELLA_SAMPLING
from p2p_labeldp.reports import measurements
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Marked, Part, TextSection, Tone
from p2p_labeldp.results.rounding import places_down, places_up

_METHODS = {
    UMBRELLA_SAMPLING: "Measured is what the best attack found. It is no guarantee.",
    FLIP_RATE: "By flip rate is the formula at their flip rate; it is neither an attack nor a guarantee.",
}
_NOT_VALID = "Do not rely on the epsilon below: it holds only for code that passes these checks."
_NARROW = 0.1  # an interval of this width is narrow enough even for an epsilon near 0


def sections(rows: Sequence[Row], *, resamples: bool, data: str = "", more: str = "") -> list[TextSection]:
    """Returns the table with its meaning, and the verdict.

    ``data`` names the rows behind the accuracy, and ``more`` is a sentence on how to get the other figures.
    """
    columns = _columns(rows, resamples=resamples)
    figures: list[Part] = [_introduction(rows), printed_tables.table(rows, columns)]
    if comparison := " ".join([*_comparison(rows, data), more]).strip():
        figures.append(comparison)
    larger = printed_tables.larger_clusters([row for row in rows if not row.single_cluster_runs])
    if remarks := [*larger, *printed_tables.lost_clusters(rows)]:
        figures.append(layout.Bullets(remarks))
    return with_verdict(rows, [TextSection("Privacy", figures)])


def one_line(row: Row, *, resamples: bool) -> str:
    """Returns the main figures of a size that has just been finished."""
    table = printed_tables.table([row], [head for head in _columns([row], resamples=resamples) if head != "interval"])
    size, *figures = (f"{head} {cell}" for head, cell in zip(table.headings, table.rows[0], strict=True))
    return f"{size} {'FAILED' if row.verdict == 'fail' else 'done'}: {', '.join(figures)}"


def with_verdict(rows: Sequence[Row], figures: Sequence[TextSection]) -> list[TextSection]:
    """Adds the verdict to the sections with the figures. A failure comes first, because it makes them invalid.

    Runs without a model come before the figures too, so that a passed audit is not taken for a round that works.
    """
    warnings = [Marked(Tone.WARNING, "No model", f"{finding}.") for finding in captions.missing_models(rows)]
    about_models = [TextSection("Runs", warnings)] if warnings else []
    if any(row.verdict == "fail" for row in rows):
        return [verdict(rows), *about_models, *figures]
    return [*about_models, *figures, verdict(rows)]


def verdict(rows: Sequence[Row]) -> TextSection:
    """Returns the section that says whether the measurement agrees with the calculated epsilon."""
    failures = [Marked(Tone.BAD, "Failed", f"{failure}.") for failure in captions.failures(rows)]
    parts: list[Part] = [*failures, _NOT_VALID] if failures else [*_agreement(rows)]
    parts.append(" ".join(_basis(rows)))
    parts += (layout.warning(f"{text}.") for text in printed_tables.contradictions(rows))
    if missing := list(printed_tables.missing_figures(rows)):
        parts.append(layout.Bullets(missing))
    if warning := printed_tables.unconverged(rows):
        parts.append(layout.warning(warning))
    return TextSection("Verdict", parts)


def _basis(rows: Sequence[Row]) -> Iterator[str]:
    """Yields sentences that say what the figures rest on."""
    yield from map(captions.sentence, captions.what_ran(rows))
    methods = [text for name, text in _METHODS.items() if any(row.method == name for row in rows)]
    yield from methods or ["A lower bound is no guarantee."]
    best = max(rows, key=lambda row: row.epsilon_lower)
    if methods and best.adversary and best.epsilon_lower > 0:
        lower = places_down(best.epsilon_lower)
        yield f"The reports alone show that epsilon is at least {lower} at size {best.cluster_size}."


def _columns(rows: Sequence[Row], *, resamples: bool) -> list[str]:
    columns = ["size", "pool"] if any(row.pool for row in rows) else ["size"]
    has_leavers = rows[0].tolerated_loss is not None  # the runs then flip more than the audited pool
    if len({row.flip_probability for row in rows}) > 1 and not has_leavers:
        columns.append("flip")
    if not resamples:
        epsilons = ["stated", "at least"]
    elif rows[0].classes > 2:
        epsilons = ["at most", "at least"]
    elif all(row.epsilon_measured is None for row in rows):
        epsilons = ["exact", "at least"]
    else:
        epsilons = ["exact", "measured", "interval"]
    of_runs = ["tolerated", "accuracy"] if has_leavers else ["accuracy"]
    return [*columns, "delta", *(captions.heading(rows, head) for head in epsilons), *of_runs]


def _introduction(rows: Sequence[Row]) -> str:
    first = rows[0]
    if first.claim:
        return f"The mechanism's epsilon is {first.claim}; a lower bound can only refute it."
    if first.flip_probability is None:
        return "The mechanism's stated epsilon, and the lower bound that an attack reaches. The features are public."
    has_one_flip = len({row.flip_probability for row in rows}) == 1
    flip = f" (flip {first.flip_probability:.5g})" if has_one_flip else ""
    who = f", if all peers take part{flip}"
    if any(row.pool for row in rows):
        who = f"{flip}, in the pool of the members that stay; a roster's guarantee covers all pools that it allows"
    of_runs = "" if first.tolerated_loss is None else " The runs have the tolerated loss shown."
    meaning = "Epsilon limits what a learner that follows the protocol learns about one label"
    return f"{meaning}{who}.{of_runs} The features are public."


def _comparison(rows: Sequence[Row], data: str) -> Iterator[str]:
    is_doubtful = rows[0].claim or any(row.verdict == "fail" for row in rows)  # so is the flip probability, then
    if rows[0].flip_probability is not None and not is_doubtful:
        local = sorted(row.local_epsilon for row in rows)
        values = " to ".join(dict.fromkeys(map(places_up, (local[0], local[-1]))))
        yield f"If a malicious member helps the learner, only the local epsilon of {values} holds."
    if modelled := next((row for row in rows if row.accuracy_non_private is not None), None):
        which = f"On {data}, the accuracy" if data else "The accuracy"
        arrays = " comes from arrays, and" if modelled.peers else ""  # the verdict says that real peers ran
        constant = modelled.accuracy_majority
        beside = "" if constant is None else f", and {constant:.3f} for the best constant"
        yield f"{which}{arrays} is {modelled.accuracy_non_private:.3f} without privacy{beside}."
    elif data:
        yield f"The data set is {data}."
    _, reason = size_choice.choose(rows)
    if reason:
        yield captions.sentence(reason)
    if single := [row for row in rows if row.single_cluster_runs]:
        yield f"Runs of {captions.sizes(single)} had a single cluster."
    if rows[0].table:
        yield "The accuracy was computed from the true labels of your table, so it is not private."


def _agreement(rows: Sequence[Row]) -> list[Marked]:
    """Returns the verdict on rows without a failed check. It says "agrees" only if each has a narrow interval."""
    if above := [row for row in rows if measurements.contradiction(asdict(row))]:
        where = captions.sizes(above)
        return [Marked(Tone.WARNING, "Does not agree:", f"the estimate of epsilon is too large at {where}.")]
    if caveats := captions.caveats(rows):
        return [Marked(Tone.WARNING, "Unclear:", f"no check failed {caveat}.") for caveat in caveats]
    estimated = [row for row in rows if row.epsilon_measured_high is not None]
    calculated = captions.heading(rows, "exact")
    if below := [row for row in estimated if (row.epsilon_measured_high or 0.0) < row.epsilon]:
        where = f"At {captions.sizes(below)}, the interval is below the {calculated} one."
        return [Marked(Tone.GOOD, "Passed:", f"no check failed. {where}")]
    if wide := [row for row in estimated if not _is_narrow(row)]:
        where = f"at {captions.sizes(wide)} the interval is too wide to confirm the {calculated} epsilon"
        return [Marked(Tone.WARNING, "Unclear:", f"no check failed, but {where}.")]
    if len(estimated) < len(rows):
        return [Marked(Tone.GOOD, "Passed:", "no check failed, and no bound is above the stated epsilon.")]
    return [Marked(Tone.GOOD, "Agrees:", f"every interval contains the {calculated} epsilon, and no check failed.")]


def _is_narrow(row: Row) -> bool:
    """Returns whether an interval is narrower than the epsilon that it is to confirm."""
    assert row.epsilon_measured_low is not None
    assert row.epsilon_measured_high is not None
    return row.epsilon_measured_high - row.epsilon_measured_low < max(row.epsilon, _NARROW)
