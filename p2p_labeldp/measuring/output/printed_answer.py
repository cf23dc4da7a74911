"""What ``measure`` prints: its tables with their meaning, and the verdict on whether the figures agree."""

from collections.abc import Iterator, Sequence

from p2p_labeldp.auditing.epsilon_estimates.estimate import FLIP_RATE, UMBRELLA_SAMPLING
from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.output import captions, notes, printed_tables, scores, size_choice
from p2p_labeldp.measuring.record import MeasureRecord
from p2p_labeldp.measuring.row import Row
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Marked, Part, TextSection, Tone
from p2p_labeldp.results.rounding import places_down, places_up
from p2p_labeldp.user_io.wording import counted

_METHODS = {
    UMBRELLA_SAMPLING: "A measured epsilon is no guarantee.",
    FLIP_RATE: (
        'The column "by flip rate" is calculated from how often the peers flipped; it is neither an attack nor a'
        " guarantee."
    ),
}
_NOT_VALID = "Do not rely on the epsilon below: it holds only for code that passes these checks."


def sections(rows: Sequence[Row], *, data: str = "", more: str = "") -> list[TextSection]:
    """Returns the usual answer: the main table with its meaning, and the verdict.

    ``data`` names the rows behind the accuracy, and ``more`` is a sentence on how to get the other figures.
    """
    privacy = " ".join([*_about_epsilon(rows), more]).strip()
    figures: list[Part] = [privacy, printed_tables.main_table(rows)]
    if about_models := " ".join(_about_models(rows, data)):
        figures.append(about_models)
    if remarks := [*notes.lost_clusters(rows), *notes.about_real_rounds(rows)]:
        figures.append(layout.Bullets(remarks))
    return with_verdict(rows, [TextSection("Privacy", figures)])


def in_full(rows: Sequence[Row], *, verbose: bool = False) -> list[TextSection]:
    """Returns a section for each table of ``printed_tables.all_tables``, and one for all notes."""
    tables = printed_tables.all_tables(rows, verbose=verbose)
    remarks = layout.Bullets(list(notes.in_full(rows)))
    return [*(TextSection("", [table]) for table in tables), TextSection("", [remarks])]


def for_notebook(record: MeasureRecord) -> str:
    """Returns the usual answer as HTML, with the methods that show more."""
    methods = "plot() draws epsilon, and figure() the whole result. frame() has all columns, and print() all notes."
    answer = sections(record.rows, data=record.data)
    return html_of([*answer, TextSection("Next", [" ".join([*captions.about_fixed_epsilon(record), methods])])])


def for_python(record: MeasureRecord) -> str:
    """Returns ``text``, with what the rows do not say."""
    lines = [text(record.rows)]
    if record.data and any(row.accuracy for row in record.rows):
        lines.append(f"- the models were trained on {record.data}")
    if sentences := captions.about_fixed_epsilon(record):
        lines += ["", *sentences]
    return "\n".join(lines)


def text(rows: Sequence[Row]) -> str:
    """Returns any failure, and then all tables and notes."""
    findings = [f"Failed {failure}." for failure in captions.failures(rows)]
    findings += [f"No model {finding}." for finding in captions.missing_models(rows)]
    failures = [TextSection("", [finding]) for finding in findings]
    return layout.as_text([*failures, *in_full(rows)])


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
    parts: list[Part] = [*failures] if failures else [*_agreement(rows)]
    if failures and captions.are_resampling(rows):
        parts.append(_NOT_VALID)
    parts.append(" ".join(_basis(rows)))
    # Each finding names its attack in several lines, so only the worst is shown. The table has the others.
    refuted = sorted(filter(notes.contradiction, rows), key=lambda row: row.epsilon - row.epsilon_lower)
    parts += (layout.warning(f"{finding}.") for finding in notes.contradictions(refuted[:1]))
    if missing := list(notes.missing_figures(rows, brief=True)):
        parts.append(layout.Bullets(missing))
    if warning := notes.unconverged(rows):
        parts.append(layout.warning(warning))
    return TextSection("Verdict", parts)


def _basis(rows: Sequence[Row]) -> Iterator[str]:
    """Yields sentences that say what the figures rest on."""
    yield from map(captions.sentence, captions.what_ran(rows))
    methods = [sentence for name, sentence in _METHODS.items() if any(row.method == name for row in rows)]
    yield from methods or ["A lower bound is no guarantee."]
    best = max(rows, key=lambda row: row.epsilon_lower)
    if methods and best.adversary and best.epsilon_lower > 0:
        lower = places_down(best.epsilon_lower)
        yield f"The reports alone show that epsilon is at least {lower} at size {best.cluster_size}."


def _about_epsilon(rows: Sequence[Row]) -> Iterator[str]:
    """Yields sentences that say what the epsilons mean, and under which conditions they hold."""
    first = rows[0]
    if first.claim:
        yield captions.sentence(captions.about_claim(rows))
        if not captions.are_resampling(rows):
            yield "The best attack found gives the lower bound, and the true epsilon can be larger."
        if beside := captions.about_resampling(rows):
            yield f"{beside}."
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
    if printed_tables.can_trust_flips(rows):
        local = sorted(row.local_epsilon for row in rows)
        values = " to ".join(dict.fromkeys(map(places_up, (local[0], local[-1]))))
        of_values = "" if printed_tables.has_local_column(rows) else f" of {values}"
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
    doubts = [Marked(Tone.WARNING, "Unclear:", f"no check failed {caveat}.") for caveat in captions.caveats(rows)]
    if finding := captions.not_refuted(rows):
        doubts.append(Marked(Tone.WARNING, "Not refuted:", f"{finding}."))
    if doubts:
        return doubts
    estimated = [row for row in rows if row.epsilon_measured_high is not None]
    calculated = captions.name_of_calculated(rows)
    if below := [row for row in estimated if (row.epsilon_measured_high or 0.0) < row.epsilon]:
        where = f"At {captions.sizes(below)}, the interval is below the {calculated} one."
        return [Marked(Tone.GOOD, "Passed:", f"no check failed. {where}")]
    if len(estimated) < len(rows):
        return [Marked(Tone.GOOD, "Passed:", "no check failed, and no bound is above the stated epsilon.")]
    return [Marked(Tone.GOOD, "Agrees:", f"every interval contains the {calculated} epsilon, and no check failed.")]
