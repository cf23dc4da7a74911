"""The answer of a round of labels: how it went, whether the model is of use, and how private the labels are.

The terminal, the dashboard and a notebook show these same sections. Epsilons and deltas are rounded up.
"""

import math
from collections.abc import Iterator, Sequence

from p2p_labeldp.reports import feature_effects, losses, shares, summary
from p2p_labeldp.reports.terminal import layout, privacy_section
from p2p_labeldp.reports.terminal.layout import Bullets, Marked, Part, TextSection, TextTable, Tone
from p2p_labeldp.results.adversaries import within_local_epsilon
from p2p_labeldp.results.result import Accuracy, ClusterResult, Result
from p2p_labeldp.results.risk_figures import RiskFigures
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.results.turnout import count_stranded
from p2p_labeldp.results.verdict import Usefulness, Verdict
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.remedies import Reader
from p2p_labeldp.user_io.wording import counted, in_quotes

SEEDED = "seeded run: these labels are not private"
UNVERIFIED = "the data set differs from the published one"
ADVICE = "What would help:"
MOST_CLUSTERS = 9  # that are listed one by one
_CLASS_IN_A_CELL = 23  # columns; a class stands in a row and in a heading
_TONES = {Usefulness.USEFUL: Tone.GOOD, Usefulness.HARDLY: Tone.WARNING, Usefulness.NONE: Tone.BAD}


def sections(
    result: Result,
    *,
    verbose: bool = False,
    title: str = "",
    reader: Reader = str,
    strict_epsilon: float | None = None,
    remark: str = "",
) -> list[TextSection]:
    """Returns the sections "Round", "Model" and "Privacy".

    Args:
        result: The result of a simulated or a real round.
        verbose: Whether to add each class, cluster, adversary and loss.
        title: The data and the engine, for the verbose form.
        reader: Chooses the words of remedies.
        strict_epsilon: Epsilon at delta = 1/n, for the verbose form.
        remark: A clause about the sizes of the clusters.
    """
    about_round = _whole_round(result, title, reader) if verbose else _short_round(result, reader)
    if remark := reader(remark):
        about_round.append(f"{remark[0].upper()}{remark[1:]}.")
    if verbose:
        about_round += shares.in_full(result)
    elif not _must_be_repeated(result):
        about_round += shares.in_brief(result)
    return [
        TextSection("Round", about_round),
        TextSection("Model", list(_model(result, reader, verbose=verbose))),
        privacy_section.of_result(result, verbose=verbose, reader=reader, strict_epsilon=strict_epsilon),
    ]


def rated(verdict: Verdict, more: str = "", *, ranking: str = "") -> Marked:
    """Returns a verdict as a paragraph, followed by ``ranking`` and ``more``, which state the AUC and the accuracy."""
    rating, _, reason = str(verdict).removeprefix("The model is ").partition(": ")
    tone = _TONES[verdict.usefulness]
    if tone is Tone.GOOD and rating != "useful at this epsilon":  # it has a reservation, such as a missed class
        tone = Tone.WARNING
    is_judged_by_ranking = verdict.risk is not None and verdict.usefulness is not Usefulness.NONE
    if more and is_judged_by_ranking and verdict.interval[0] <= verdict.constant_accuracy:
        more += (
            f" Always predicting {in_quotes(verdict.commonest)} gets {verdict.constant_accuracy:.3f}, but ranks nobody."
        )
    return Marked(tone, f"{rating[0].upper()}{rating[1:]}:", " ".join(filter(None, (reason, ranking, more))))


def _must_be_repeated(result: Result) -> bool:
    """Whether a simulation has lost whole clusters that other settings would save. That advice needs the room."""
    return result.conditions is not None and bool(result.conditions.remedy and result.conditions.lost_clusters)


def _short_round(result: Result, reader: Reader) -> list[Part]:
    sentences = [_turnout(result), *losses.in_brief(result)]
    has_losses = losses.of_bad_network(result) or (result.turnout is not None and result.turnout.missing)
    warnings = [*losses.of_refusals(result, reader), *losses.of_lost_clusters(result, reader)]
    is_advised = bool(warnings) and result.conditions is not None
    if not has_losses:  # they need the room, and the verbose form has these facts too
        sentences += [*_gossip(result), *_sizes(result.clusters)]
    elif result.gossip is not None and result.gossip.knew_cluster < result.gossip.members and not is_advised:
        sentences += _gossip(result)
    parts: list[Part] = [" ".join(sentences), *_doubts(result)]
    return [*parts, *(layout.warning(f"{text}.") for text in warnings)]


def _whole_round(result: Result, title: str, reader: Reader) -> list[Part]:
    # The first line on a bad network has the number of reports again.
    lost = losses.of_real_round(result, reader) or losses.of_bad_network(result, reader)[1:]
    details = [_costs(result, title), *_masked_groups(result), *summary.gossip(result), *lost]
    return [_turnout(result), *_doubts(result), Bullets(details), *_clusters(result.clusters)]


def _turnout(result: Result) -> str:
    reported = losses.outcomes(result).get("reported", 0)
    sentence = f"{reported:,} of {_all_peers(result):,} peers reported"
    if duration := summary.duration(result) or summary.duration_in_vain(result):
        sentence += f" in {duration}"
    if messages := summary.messages_per_peer(result):
        sentence += f", with {messages}"
    if not summary.is_simulated(result):
        return f"{sentence}."
    if (seconds := result.seconds.get("total")) is not None:
        sentence += f". The computer took {math.ceil(seconds):,} s"
    if result.messages is None:
        return f"{sentence}, in a simulation with arrays."
    if result.bytes is None:
        return f"{sentence}, in a simulation on a virtual network."
    if (count := result.peer_processes) is None:  # earlier versions did not save it
        return f"{sentence}, in a simulation with real processes."
    return f"{sentence}, in a simulation with {count:,} {'process' if count == 1 else 'processes'}."


def _all_peers(result: Result) -> int:
    return result.peers + count_stranded(result.turnout)


def _gossip(result: Result) -> list[str]:
    if (gossip := result.gossip) is None or gossip.discovery == "learner" or summary.has_peers_without_port(result):
        return []
    if gossip.knew_cluster >= gossip.members:
        return ["All found their cluster by gossip."]
    return [f"{gossip.knew_cluster:,} found their cluster by gossip, and the learner helped the others."]


def _sizes(clusters: Sequence[ClusterResult]) -> list[str]:
    if not clusters:
        return []
    sizes = sorted(cluster.size for cluster in clusters)
    members = f"{sizes[0]:,}" if sizes[0] == sizes[-1] else f"{sizes[0]:,} to {sizes[-1]:,}"
    return [
        f"The {len(sizes):,} clusters have {members} peers." if sizes[1:] else f"The one cluster has {members} peers."
    ]


def _doubts(result: Result) -> Iterator[Part]:
    if result.question:
        yield f"The private question was {result.question!r}."
    if not result.complete:
        yield layout.warning("the round was stopped early, so some reports are missing.")
    if result.unverified:
        yield layout.warning(f"{UNVERIFIED}.")


def _costs(result: Result, title: str) -> str:
    reported = losses.outcomes(result).get("reported")
    outcomes = [f"{reported:,} reported"] if reported else []
    outcomes += losses.describe_others(result)
    text = ", ".join([f"{_all_peers(result):,} peers", *outcomes])
    if result.messages is not None:
        text += f"; {result.messages:,} messages"
    if result.messages is not None and result.bytes is not None:
        text += f", {result.bytes / 1e6:,.1f} MB"
    return f"{title}: {text}" if title else text


def _masked_groups(result: Result) -> list[str]:
    if not result.groups:
        return []
    groups = counted(len(result.groups), "group")
    clusters = counted(len(result.sums), "cluster")
    return [f"the peers added up their labels in {groups}; the noisy counts of {clusters} were unmasked"]


def _clusters(clusters: Sequence[ClusterResult]) -> Iterator[Part]:
    """Yields each cluster's guarantee. Of many clusters, only the smallest and the largest are listed."""
    if not clusters:
        return
    by_size = sorted(clusters, key=lambda cluster: cluster.size)
    listed = [by_size[0], by_size[-1]] if len(clusters) > MOST_CLUSTERS else clusters
    rows = []
    for one in within_local_epsilon(listed):
        flip = "-" if one.flip_probability is None else f"{one.flip_probability:.5g}"
        bounds = places_up(one.epsilon), digits_up(one.delta), places_up(one.local_epsilon)
        rows.append([str(one.id), str(one.size), flip, *bounds])
    yield TextTable(rows, ("cluster", "members", "flip probability", "epsilon", "delta", "local epsilon"), sides=">")
    if len(listed) < len(clusters):
        yield f"These are the smallest and the largest of {len(clusters):,} clusters; result.json and --json have all."
    if any(math.isinf(cluster.local_epsilon) or math.isinf(cluster.epsilon) for cluster in clusters):
        yield "An epsilon of inf is unlimited, which means no privacy."


def _model(result: Result, reader: Reader, *, verbose: bool) -> Iterator[Part]:
    verdict = result.verdict
    if verdict is not None:
        yield _judged(result, verdict, verbose=verbose)
    elif (baseline := result.accuracy.non_private) is not None and result.accuracy.private is not None:
        yield f"{summary.usefulness(result, reader)} It has {baseline:.3f} without privacy."  # of an early version
    elif (
        result.accuracy.private is not None
        or result.accuracy.untested
        or (result.outcomes.get("reported") and not result.accuracy.held_out)
    ):
        yield summary.usefulness(result, reader)
    else:
        yield Marked(Tone.BAD, "No model was trained:", "there were no reports.")
    yield from map(layout.warning, summary.unconverged(result))
    if verbose:
        if figures := summary.risk_lines(result):
            yield from (layout.listing(figures), "")
        if verdict is not None:
            yield _classes(verdict)
        yield from (f"It was trained with the {sentence}." for sentence in summary.training(result))
    yield from feature_effects.in_full(result) if verbose else feature_effects.in_brief(result)
    if verdict is not None:
        # The advice on each other mechanism is long, and `compare` tries them all.
        advice = [text for text in verdict.advice if verbose or not text.startswith("--mechanism")]
        if advice:
            yield from (ADVICE, Bullets(advice if reader is str else verdict.without_options(advice)))


def _judged(result: Result, verdict: Verdict, *, verbose: bool) -> Marked:
    """Returns the verdict with the leading score. If rare cases are flagged, their counts replace the accuracy."""
    if verdict.risk is None:
        return rated(verdict, _accuracy(result, verbose=verbose))
    ranking = _auc(result.accuracy, verdict.risk)
    if summary.has_misleading_accuracy(result) and not verbose:
        found, false_alarms = summary.flagged(verdict, verdict.risk.case)
        return rated(verdict, ranking=f"{ranking} It finds {found}, and wrongly flags {false_alarms}.")
    if result.accuracy.non_private is None and not verbose:  # the whole sentence would need a row of its own
        return rated(verdict, f"Accuracy: {result.accuracy.private:.3f}.", ranking=ranking)
    return rated(verdict, _accuracy(result, verbose=verbose), ranking=ranking)


def _auc(scores: Accuracy, risk: RiskFigures) -> str:
    """States the AUC and its baselines. Only a seeded run has a third digit, and a model without privacy."""
    if scores.epsilon is not None:  # the noise can be large, so the figure does not stand alone
        return f"The AUC is {risk.auc}; guessing gets 0.5."
    if scores.auc is None or scores.auc_non_private is None:
        return f"The AUC is {risk.auc.value:.2f}; guessing gets 0.5."
    return f"The AUC is {scores.auc:.3f}, and {scores.auc_non_private:.3f} without privacy; guessing gets 0.5."


def _accuracy(result: Result, *, verbose: bool) -> str:
    accuracy = result.accuracy
    sentence = f"The accuracy is {accuracy.private:.3f}"
    if verbose and result.verdict is not None:
        low, high = result.verdict.interval
        sentence += f" ({low:.3f} to {high:.3f} with 95 % confidence)"
    elif accuracy.interval is not None:
        sentence += " ({:.2f} to {:.2f})".format(*accuracy.interval)
    if accuracy.non_private is not None:
        sentence += f", and {accuracy.non_private:.3f} without privacy"
    return f"{sentence}."


def _classes(verdict: Verdict) -> TextTable:
    """Returns the correct predictions of each class, beside those of always predicting the most frequent class."""
    labels = [one.label for one in verdict.classes]
    names = dict(zip(labels, short_forms(labels, _CLASS_IN_A_CELL), strict=True))
    rows = []
    for one in verdict.classes:
        baseline = one.rows if one.label == verdict.commonest else 0
        rows.append([names[one.label], f"{one.found} of {one.rows}", f"{baseline} of {one.rows}"])
    title = "held-out rows, with noise" if verdict.has_noise else "held-out rows"
    return TextTable(rows, (title, "correct", f"always {in_quotes(names[verdict.commonest])}"))
