"""The short answer of ``measure``: the main figures, and whether they agree. ``printed_tables`` has all the others."""

from collections.abc import Iterator, Sequence

from msgspec.structs import asdict

from p2p_labeldp.auditing.epsilon_estimates.estimate import FLIP_RATE, UMBRELLA_SAMPLING
from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.output import captions, printed_tables, scores, size_choice
from p2p_labeldp.measuring.row import Row
from p2p_labeldp.reports import measurements
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Marked, Part, TextSection, Tone
from p2p_labeldp.results.rounding import places_down, places_up
from p2p_labeldp.user_io.wording import counted

_METHODS = {
    UMBRELLA_SAMPLING: "A measured epsilon is no guarantee.",
    FLIP_RATE: "By flip rate is the formula at their flip rate; it is neither an attack nor a guarantee.",
}
_NOT_VALID = "Do not rely on the epsilon below: it holds only for code that passes these checks."
_NARROW = 0.1  # an interval of this width is narrow enough even for an epsilon near 0


def sections(rows: Sequence[Row], *, resamples: bool, data: str = "", more: str = "") -> list[TextSection]:
    """Returns the table with its meaning, and the verdict.

    ``data`` names the rows behind the accuracy, and ``more`` is a sentence on how to get the other figures.
    """
    privacy = " ".join([*_about_epsilon(rows), more]).strip()
    figures: list[Part] = [privacy, printed_tables.table(rows, _columns(rows, resamples=resamples))]
    if about_models := " ".join(_about_models(rows, data)):
        figures.append(about_models)
    if remarks := [*printed_tables.lost_clusters(rows), *printed_tables.about_real_rounds(rows)]:
        figures.append(layout.Bullets(remarks))
    return with_verdict(rows, [TextSection("Privacy", figures)])


def one_line(row: Row, *, resamples: bool) -> str:
    """Returns the main figures of a size that has just been finished."""
    columns = [head for head in _columns([row], resamples=resamples) if head not in ("interval", "at size")]
    table = printed_tables.table([row], columns)
    size, *figures = (f"{head} {cell}" for head, cell in zip(table.headings, table.rows[0], strict=True))
    if row.accuracy is not None:
        figures[columns.index(scores.leading([row]).printed) - 1] += f" at {scores.real_size(row)}"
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
    if missing := list(printed_tables.missing_figures(rows, brief=True)):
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
    """Returns the columns of the table. They must fit into a terminal of 80 columns."""
    has_leavers = rows[0].tolerated_loss is not None
    if not resamples:
        epsilons = ["stated", "at least"]
    elif rows[0].classes > 2:
        epsilons = ["at most", "at least"]
    elif all(row.epsilon_measured is None for row in rows):
        epsilons = ["exact", "at least"]
    else:
        epsilons = ["exact", "measured"] if has_leavers else ["exact", "measured", "interval"]
    columns = ["size", "pool"] if any(row.pool for row in rows) else ["size"]
    columns += ["delta", *(captions.heading(rows, head) for head in epsilons)]
    if _has_local_column(rows):
        columns.append("local")
    if has_leavers:
        columns.append("tolerated")
    return [*columns, *printed_tables.score_columns(rows)]


def _has_local_column(rows: Sequence[Row]) -> bool:
    """Returns whether the local epsilon depends on the size, and the table has room for it."""
    has_room = rows[0].tolerated_loss is None
    return _can_trust_flips(rows) and has_room and len({row.flip_probability for row in rows}) > 1


def _can_trust_flips(rows: Sequence[Row]) -> bool:
    is_doubtful = rows[0].claim or any(row.verdict == "fail" for row in rows)
    return rows[0].flip_probability is not None and not is_doubtful


def _about_epsilon(rows: Sequence[Row]) -> Iterator[str]:
    """Yields sentences that say what the epsilons mean, and under which conditions they hold."""
    first = rows[0]
    if first.claim:
        yield f"The mechanism's epsilon is {first.claim}; a lower bound can only refute it."
        return
    if first.flip_probability is None:
        yield "The mechanism's stated epsilon, and the lower bound that an attack reaches."
    else:
        has_one_flip = len({row.flip_probability for row in rows}) == 1
        flip = f" (flip {first.flip_probability:.5g})" if has_one_flip else ""
        who = f", if all peers take part{flip}"
        if any(row.pool for row in rows):
            who = f"{flip}, in the pool of the members that stay; a roster's guarantee covers all pools that it allows"
        yield f"Epsilon of one label against a learner that follows the protocol{who}."
    if _can_trust_flips(rows):
        local = sorted(row.local_epsilon for row in rows)
        values = " to ".join(dict.fromkeys(map(places_up, (local[0], local[-1]))))
        of_values = "" if _has_local_column(rows) else f" of {values}"
        yield f"If a member colludes, rely only on the local epsilon{of_values}."
    yield "The features are public."


def _about_models(rows: Sequence[Row], data: str) -> Iterator[str]:
    """Yields sentences with the baselines of the leading score, and with what larger clusters lose."""
    score = scores.leading(rows)
    if mean := scores.fullest(rows, score):
        remarks = [f"mean of {counted(mean.count, 'run')}"]
        if rows[0].peers:  # the verdict says that real peers ran
            remarks[0] += " with arrays"
        if rows[0].table:
            remarks.append("not private")
        subject = f"On {data}, the" if data else "The"
        floor = mean.without_knowledge
        beside = "" if floor is None else f", and {floor:.3f} for {captions.baseline(score)}"
        yield f"{subject} {score.printed} ({', '.join(remarks)}) is {mean.non_private:.3f} without privacy{beside}."
    elif data:
        yield f"The data set is {data}."
    _, reason = size_choice.choose(rows)
    if reason:
        yield captions.sentence(reason)
    if sometimes := [row for row in rows if 0 < (row.single_cluster_runs or 0) < model_quality.ACCURACY_ROUNDS]:
        yield f"Some runs of {captions.sizes(sometimes)} had a single cluster."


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
