"""Sections of the report page about one run."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from html import escape
from pathlib import PurePath

from p2p_labeldp.reports import explanations, result_warnings, summary
from p2p_labeldp.reports.html import figures, markup
from p2p_labeldp.reports.plots import Band
from p2p_labeldp.reports.rounding import digits_up
from p2p_labeldp.results import privacy_curves
from p2p_labeldp.results.result import ClusterResult
from p2p_labeldp.results.saved_run import RESAMPLING, SavedRun

NBSP = "\N{NO-BREAK SPACE}"
MOST_ROWS = 60
"""Maximum number of clusters in their table, smallest first."""

MECHANISMS = {
    RESAMPLING: "Each participant has one label and changes it with a small probability before it leaves their program."
    " Participants with similar features form a cluster. Each participant then forwards the changed label of one random"
    " member of the cluster, encrypted for the learner. The learner trains a model on these labels.",
    "permute": "Each participant changes their label with a small probability. A trusted third party then mixes the"
    " labels of each cluster, and the learner trains a model on them.",
    "masked_counts": "Each participant adds random noise to its own label. Participants with similar features add up"
    " these values in such a way that only the sum becomes known: about how many of them have each label. The learner"
    " trains a model on these numbers.",
    "masked_feature_sums": "Each participant writes its features under its own label and adds random noise. All"
    " participants add up these values in such a way that only the sum becomes known: about what is typical of the"
    " people with each label. The learner trains a model on this sum.",
    "cluster_rr": "A trusted curator collects the true labels. It counts them in each cluster, adds random noise to the"
    " counts, and randomly replaces labels by ones that are frequent in the cluster. The learner trains a model on the"
    " result.",
    "uniform_rr": "Each participant's label is replaced, with some probability, by a random one. The learner trains a"
    " model on the result.",
    "none": "The labels were used unchanged. There is no protection.",
}
OUTCOMES = {
    "reported": "sent their report in time",
    "abstained": "did not report, to keep the guarantee",
    "refused": "refused because of their own limits",
    "unreachable": "could not be reached",
    "late": "reported too late",
    "invalid": "sent an invalid label, or were in an invalid sum",
    "failed": "failed",
}
NOT_PROTECTED = (
    "Features (all data except the label) are public.",
    "It is not hidden who took part.",
    "The model is meant to show what is true of people in general. Anyone who knows a person's features can apply the"
    " model to them, whether or not that person took part.",
    "The guarantee is for one round. If the same labels are used again, the epsilons add up.",
    "The guarantee requires that the software runs as published, that each participant's key stays secret, and that the"
    " encryption is not broken.",
)
_TERMS = (
    "A <strong>label</strong> is the private fact about a person, such as a diagnosis. The <strong>learner</strong>"
    " trains the model. <strong>Epsilon</strong> limits what a party can learn about one label: below 1 is usually"
    " called strong, and above 5 weak. <strong>Delta</strong> is a small probability that is added to this limit. All"
    " other data about a person are public."
)


def section(run: SavedRun, key: str, bands: Sequence[Band], *, headed: bool) -> str:
    """Returns the HTML that describes one run: its answer, then warnings, guarantees, accuracy, clusters and settings.

    Args:
        run: The run.
        key: Prefix of the ids of its figures.
        bands: Epsilons that the command ``measure`` saved, one entry per cluster size; may be empty.
        headed: Whether the run's name is the heading.
    """
    level = 3 if headed else 2
    blocks = [
        ("Summary", _summary(run, key)),
        ("Warnings", _warnings(run)),
        ("The run", _overview(run)),
        ("Who can learn what", _views(run)),
        ("Accuracy of the model", _accuracy(run)),
        ("How the round went", _round_history(run, key)),
        ("Clusters", _clusters(run, key)),
        ("The guarantee as curves", _guarantee(run, key)),
        ("Measured and exact epsilon", _measured(bands, key)),
        ("Settings", _record(run)),
    ]
    parts = [f"<h2>Run {escape(run.name)}</h2>"] if headed else []
    parts += [f"<h{level}>{name}</h{level}>\n{body}" for name, body in blocks if body]
    return f'<section id="{key}">\n' + "\n".join(parts) + "\n</section>"


def _summary(run: SavedRun, key: str) -> str:
    """Answers whether the model is of use and how private it is, with one figure."""
    result = run.result
    verdict, _, reason = summary.usefulness(result).partition(": ")
    use = f"<p><strong>{escape(verdict)}{':' if reason else ''}</strong> {escape(reason)}</p>"
    sentences = [escape(sentence).replace("e-", f"e{markup.HYPHEN}") for sentence in summary.privacy(result)]
    if result.study:
        sentences.insert(0, f"<strong>Not private:</strong> anyone who knows seed {result.seed} can undo the noise.")
    privacy = "".join(f"<p>{sentence}</p>" for sentence in sentences)
    kind = "unprotected" if result.study or not _has_guarantee(run) else "protected"
    return (
        f'<dl class="answers"><div><dt>Is the model of use?</dt><dd>{use}</dd></div>'
        f'<div class="{kind}"><dt>How private are the labels?</dt><dd>{privacy}</dd></div></dl>'
        f'<p class="terms">{_TERMS}</p>{_accuracy_figure(run, key) or _epsilon_figure(run, key)}'
    )


def _warnings(run: SavedRun) -> str:
    found = result_warnings.due(run.result)
    if not found:
        return "<p>This page checks several conditions. None of them requires a warning.</p>"
    items = "".join(f'<li class="warning" data-code="{warning.code}">{escape(warning.text)}</li>' for warning in found)
    return f'<ul class="warnings">{items}</ul>'


def _overview(run: SavedRun) -> str:
    result = run.result
    rows = [
        ("Data", run.data),
        ("Participants", f"{result.peers:,}"),
        ("Clusters", f"{len(result.clusters):,}"),
        (
            "Probability that a label was changed",
            "no label was sent" if run.mechanism.startswith("masked_") else flips(result.clusters),
        ),
        ("Run with", run.engine),
        ("Randomness", f"known seed {result.seed}: not private" if result.study else "secret, without a seed"),
    ]
    notes = "".join(f"<li>{escape(note)}</li>" for note in result.notes)
    read = (
        f"<p><strong>How the table was read and protected, with warnings</strong></p><ul>{notes}</ul>" if notes else ""
    )
    brief = markup.table(("", ""), rows, caption="The run")
    return f"<p>{MECHANISMS.get(run.mechanism, '')}</p>{brief}{read}"


def flips(clusters: Sequence[ClusterResult]) -> str:
    """Formats the flip probability as a percentage, or as a range if it differs between the clusters."""
    found = [cluster.flip_probability for cluster in clusters if cluster.flip_probability is not None]
    if not found:
        return "differs by cluster"
    low, high = (f"{100 * flip:.3g}{NBSP}%" for flip in (min(found), max(found)))
    return low if low == high else f"{low} to {high}, depending on the cluster"


def _views(run: SavedRun) -> str:
    if not run.result.views:
        return "<p>No cluster took part, so there is no guarantee.</p>"
    intro = (
        "<p>The table says how much each party can learn about one person's label. It shows the cluster with the"
        " weakest guarantee. The party may know all features and the labels of all other people.</p>"
        f"<p><strong>How to read it.</strong> {explanations.TEST}"
        " <strong>Epsilon</strong> (ε) measures how well the party can"
        " distinguish the two answers: 0 means not at all, and smaller is better. <strong>Delta</strong> (δ) is a small"
        " probability that is added. It should be far below 1 divided by the number of participants.</p>"
    )
    rows = []
    for one in summary.protections(run.result):
        view, name = one.guarantee, one.adversary[0].upper() + one.adversary[1:]
        epsilon = f"{markup.epsilon(view.epsilon)} ({one.method})"
        rows.append((name, f"{one.sees} {explanations.promise(view)}", epsilon, markup.delta(view.delta)))
    table = markup.table(("Party", "What it sees and can learn", "ε at most", "δ"), rows, caption="Who can learn what")
    outside = "".join(f"<li>{escape(line)}</li>" for line in NOT_PROTECTED)
    return (
        f"{intro}{table}"
        f"<p><strong>What is not protected, and what the guarantee requires</strong></p><ul>{outside}</ul>"
    )


def _round_history(run: SavedRun, key: str) -> str:
    result, happened = run.result, run.happened
    if happened.phases:
        timeline = figures.timeline(happened.phases, key=key, simulated=result.bytes is None)
    else:
        timeline = "<p>There is no timeline, because this engine has no times.</p>"
    outcomes = [(name, OUTCOMES.get(name, ""), f"{count:,}") for name, count in result.outcomes.items()]
    parts = [timeline, markup.table(("Outcome", "Participants who", "Number"), outcomes, caption="Outcomes")]
    if happened.reasons:
        reasons = [(reason.replace("_", " "), f"{count:,}") for reason, count in sorted(happened.reasons.items())]
        parts.append(markup.table(("Reason", "Number"), reasons, caption="Why participants did not report"))
    counts = [("Refused messages", f"{happened.refused:,}")]
    if result.messages is not None:
        counts.insert(0, ("Messages", f"{result.messages:,}"))
    if result.bytes is not None:
        counts.insert(1, ("Bytes sent", f"{result.bytes:,}"))
    counts += [(f"Seconds: {name}", f"{seconds:.1f}") for name, seconds in result.seconds.items()]
    return "".join(parts) + markup.table(("Count", "Number"), counts, caption="Counts")


def _clusters(run: SavedRun, key: str) -> str:
    clusters = sorted(run.result.clusters, key=lambda cluster: cluster.size)
    if not clusters:
        return ""
    rows = [
        (
            str(cluster.id),
            f"{cluster.size:,}",
            "-" if cluster.flip_probability is None else f"{100 * cluster.flip_probability:.3g}{NBSP}%",
            markup.epsilon(cluster.epsilon),
            markup.delta(cluster.delta).replace(" ", NBSP),
            markup.epsilon(cluster.local_epsilon),
        )
        for cluster in clusters[:MOST_ROWS]
    ]
    heads = ("Cluster", "Members", "Label changed", "ε, learner alone", "δ", "Local ε")
    left_out = len(clusters) - len(rows)
    caption = "Clusters, smallest first" + (f"; {left_out:,} larger ones are not shown" if left_out else "")
    about = "In a larger cluster, a report can have the label of more members."
    if run.mechanism.startswith("masked_"):
        about = "The noise is the same in sums of any size, so larger sums are more accurate."
    return (
        f"<p>{about}</p>"
        + figures.sizes([cluster.size for cluster in clusters], key=key)
        + markup.table(heads, rows, caption=caption)
    )


def _has_guarantee(run: SavedRun) -> bool:
    return any(math.isfinite(cluster.epsilon) for cluster in run.result.clusters)


def _epsilon_figure(run: SavedRun, key: str) -> str:
    return figures.by_size(run, key=key) if _has_guarantee(run) else ""


def _guarantee(run: SavedRun, key: str) -> str:
    # The result of masked feature sums has one (epsilon, delta), which gives only a loose curve.
    if not _has_guarantee(run) or run.mechanism == "masked_feature_sums":
        return ""
    found = privacy_curves.profile(run)
    everyone = dict(found.local)
    rows = [
        (
            f"{at:.3f}",
            digits_up(delta) if delta else "0",
            digits_up(everyone[at]) if everyone.get(at) else "0" if everyone else "-",
        )
        for at, delta in found.learner[::3]
    ]
    numbers = markup.table(("ε", "δ, learner alone", "δ, own flip only"), rows, caption="Points of the curves")
    details = f"<details><summary>The curves as numbers</summary>{numbers}</details>" if rows else ""
    by_size = "" if run.result.accuracy.private is None else _epsilon_figure(run, key)  # otherwise the summary has it
    return by_size + figures.profile(run, found, key=key) + details


def _measured(bands: Sequence[Band], key: str) -> str:
    if not bands:
        return ""
    bands = sorted(bands, key=lambda band: band.cluster_size)
    rows = [
        (
            f"{b.cluster_size:,}",
            f"{math.floor(1000 * b.measured) / 1000:.3f}",
            markup.epsilon(b.exact),
            markup.epsilon(b.local),
        )
        for b in bands
    ]
    heads = ("Members", "ε, measured (at least)", "ε, exact (at most)", "Local ε")
    return figures.measured(bands, key=key) + markup.table(heads, rows, caption="Measured and exact")


def _accuracy_figure(run: SavedRun, key: str) -> str:
    """Draws the model's accuracy beside its baselines. Returns an empty text if no accuracy was measured."""
    accuracy, verdict = run.result.accuracy, run.result.verdict
    if accuracy.private is None:
        return ""
    majority = accuracy.majority
    if verdict is not None:  # the baseline that the verdict names; a run without a seed has no other
        rows = {one.label: one.rows for one in verdict.classes}
        majority = rows[verdict.commonest] / sum(rows.values())
    shares = {"this model": accuracy.private, "without privacy": accuracy.non_private, "most frequent label": majority}
    lines = [figures.dot(name, share, accuracy.held_out) for name, share in shares.items() if share is not None]
    return figures.accuracy(lines, intervals=accuracy.held_out is not None, key=key)


def _accuracy(run: SavedRun) -> str:
    accuracy = run.result.accuracy
    if accuracy.private is None:  # the summary says why
        return ""
    rows = "an unknown number of" if accuracy.held_out is None else f"{accuracy.held_out:,}"
    others = (
        " The accuracy without privacy was calculated from all true labels, and is not protected either."
        if accuracy.non_private is not None
        else ""
    )
    return (
        f'{_verdict(run)}<p class="held-out">Accuracy was measured on the true labels of {rows} held-out rows.'
        f" <strong>These labels are not protected</strong>: a published accuracy reveals something about"
        f" them.{others}</p>"
    )


def _verdict(run: SavedRun) -> str:
    verdict = run.result.verdict
    if verdict is None:
        return ""
    rows = [
        (one.label, f"{one.found} of {one.rows}", f"{one.rows if one.label == verdict.commonest else 0} of {one.rows}")
        for one in verdict.classes
    ]
    advice = "".join(f"<li>{escape(text)}</li>" for text in verdict.advice)
    heads = ("Held-out rows", "Correct", f"Correct by always predicting {verdict.commonest!r}")
    table = markup.table(heads, rows, caption="Correct predictions for each class")
    return table + (f"<p>What would help:</p><ul>{advice}</ul>" if advice else "")


def _setting(section: str, name: str, value: object) -> str:
    if value is None:
        return "not set"
    if (section, name) == ("data", "read") and value:
        return "not shown, because a correction can name the label of one person"
    return PurePath(str(value)).name if (section, name) == ("data", "csv") else str(value)


def _record(run: SavedRun) -> str:
    result = run.result
    settings = [
        (f"{section}.{name}", _setting(section, name, value))
        for section, values in run.config.items()
        for name, value in (values.items() if isinstance(values, Mapping) else [("", values)])
    ]
    versions = list(result.versions.items())
    return (
        f'<p>Configuration SHA-256: <code class="hash">{escape(result.config_hash)}</code></p>'
        "<details><summary>Settings and versions</summary>"
        + markup.table(("Setting", "Value"), settings, caption="Settings")
        + markup.table(("Software", "Version"), versions, caption="Versions")
        + "</details>"
    )
