"""Writes ``README.txt``, the page that explains a saved run to someone who has neither this package nor its manual.

The page is made only from what the other files have, so it reveals nothing more about a label. It must stay one page
for any table, so it cuts long lists and names. A user's names are quoted, and cannot begin a paragraph or a heading.
"""

import math
import textwrap
from collections.abc import Collection, Iterable, Iterator, Sequence

from p2p_labeldp._version import __version__
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.data import far_values
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, ListColumn, NumberColumn
from p2p_labeldp.mechanisms import kinds, masked_counts, no_privacy, uniform_rr
from p2p_labeldp.results import (
    adversaries,
    effect_lists,
    feature_sums,
    label_cells,
    masked_rounds,
    noisy_table,
    run_files,
)
from p2p_labeldp.results.effects import Effects
from p2p_labeldp.results.result import NoisyReports, Result
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import counted, in_quotes

WIDTH = 80
_NAME_WIDTH = 30
_CLASS_WIDTH = 44  # two fit into a list
_PAGE_LINES = 66
_MOST_EFFECTS = 6
_FEWEST_EFFECTS = 3
_LIST_WIDTH = 110
_RESULT = ("result.json", "the results, and the numbers of each cluster")
_FILES = {
    run_files.COLUMNS: "the classes, and the unit or categories of each column",
    run_files.MODEL: "a trained model, for `p2p-labeldp predict`",
    "guarantee.json": "the guarantee, which `p2p-labeldp verify` checks",
    "evidence.json": "the signed lists of members, and a receipt for each report",
    "facts.jsonl": "the events of the round",
    run_files.PEERS: "the outcome, traffic and times of each simulated person",
    "config.json": "the settings",
    "origins.json": "where each setting came from",
}
_NAME_COLUMN = 16
_ORIGINS = {
    kinds.RESAMPLING: "Each member of a cluster has changed (flipped) their own label with a known probability. Each"
    " row then got the flipped label of a random member of its cluster.",
    PERMUTE: "Each member of a cluster has changed (flipped) their own label with a known probability. A trusted"
    " party has then shuffled the labels of each cluster.",
    uniform_rr.KIND.key: "Each person has changed (flipped) their own label with a known probability.",
    masked_counts.KIND.key: "Nobody has reported a label. The labels were drawn at random, from the noisy counts of"
    " the classes in each cluster.",
    feature_sums.KIND: "Nobody has reported a label. The labels come from a model that was fitted to noisy sums of the"
    " features of each class.",
    no_privacy.KIND.key: "The labels are the true ones.",
    kinds.OWN: "The labels come from a mechanism that the user has written.",
}
_OTHER_ORIGIN = "Some labels were replaced at random, mostly by classes that seem frequent in their cluster."
_LIKE_TRUE_LABELS = "Treat these files like the true labels."


def text_of(
    result: Result, noisy: NoisyReports, *, classes: Sequence[str], reading: TableReading | None, files: Collection[str]
) -> str:
    """Returns the page for a run with these ``classes``. ``files`` names those that are saved before it."""
    for most_effects in range(_MOST_EFFECTS, _FEWEST_EFFECTS - 1, -1):  # one with long names takes several lines
        page = _page(result, noisy, classes, reading, files, most_effects)
        if page.count("\n") <= _PAGE_LINES:
            break
    return page


def _page(
    result: Result,
    noisy: NoisyReports,
    classes: Sequence[str],
    reading: TableReading | None,
    files: Collection[str],
    most_effects: int,
) -> str:
    label = "label"
    if reading is not None and reading.label != "label":
        label += " " + _quoted([reading.label, *(column.name for column in reading.columns)])[reading.label]
    rows = counted(len(noisy.labels), "row", separators=True)
    opening = f"This folder is a run of p2p-labeldp {__version__}."
    if not result.complete:
        opening += " Its round was not complete when it was saved."
    sections = {"PRIVACY": _paragraphs(_privacy(result))}
    if len(noisy.labels):
        origin = _ORIGINS.get(str(result.mechanism), _OTHER_ORIGIN)
        opening += f" noisy.csv is a training set of {rows}, each with one person's features and a {label}. {origin}"
        columns = list(_columns(noisy, classes, reading))
        if result.far_values:
            columns.append(("far values", f"{far_values.note(result.far_values)}, but noisy.csv is as reported"))
        sections = {
            "COLUMNS OF noisy.csv": _entries(columns),
            **sections,
            "WHAT YOU CAN LEARN": _paragraphs(_analysis(result, len(noisy.labels), len(classes))),
        }
        if result.effects is not None and result.effects.features:
            sections["ODDS RATIOS"] = _odds_ratios(result.effects, classes, most_effects)
    else:
        opening += " Nobody has reported, so noisy.csv has only the names of its columns, and there is no model."
    sections["OTHER FILES"] = _entries([_RESULT, *(entry for entry in _FILES.items() if entry[0] in files)])
    return "\n\n".join([_paragraph(opening), *(f"{title}\n{body}" for title, body in sections.items())]) + "\n"


def _columns(noisy: NoisyReports, classes: Sequence[str], reading: TableReading | None) -> Iterator[tuple[str, str]]:
    """Yields each kind of column, with its meaning."""
    if numbers := label_cells.whole_numbers(classes):
        yield "label", f"the class itself: {_listed([str(number) for number in sorted(numbers)])}"
    elif label_cells.has_number(classes):
        quoted = _quoted(label_cells.cells_of(classes), _CLASS_WIDTH)
        yield "label", f"the class itself: {_listed(list(quoted.values()))}"
    else:
        numbered = sorted(zip(map(int, label_cells.cells_of(classes)), classes, strict=True))
        quoted = _quoted(classes, _CLASS_WIDTH)
        meanings = [f"{number} = {quoted[name]}" for number, name in numbered]
        rest = "" if reading is None else ', under "classes" in columns.json'
        yield "label", _listed(meanings, rest=rest)
    yield "cluster", f"the row's cluster, one of {len(set(noisy.clusters.tolist())):,} groups of people; not a feature"
    header = noisy_table.feature_names(noisy)
    if reading is None:
        yield "the others", f"the features, without noise: {_listed(list(_quoted(header).values()))}"
        return
    columns = reading.columns
    in_header = dict(zip(reading.features, header, strict=True))
    if numeric := [column for column in columns if isinstance(column, NumberColumn)]:
        quoted = _quoted(header)
        names = _listed([quoted[in_header[column.name]] for column in numeric])
        is_from_table = any(column.extremes for column in numeric)
        yield "numbers", f"{names}; without noise{', but a gap became the median' if is_from_table else ''}"
    if any(isinstance(column, NumberColumn) and column.marked for column in columns):
        yield "NAME missing", "1 if the number NAME was missing, otherwise 0"
    if any(isinstance(column, CategoryColumn | ListColumn) for column in columns):
        has_ranking = any(isinstance(column, ListColumn) and column.is_ranking for column in columns)
        ranks = "; later ranks get less than 1" if has_ranking else ""
        yield "NAME=VALUE", f"1 if the person's NAME has this VALUE, otherwise 0{ranks}"


def _privacy(result: Result) -> Iterator[str]:
    """Yields what is proved against someone who has only the files, and so knows at most what the learner does."""
    views = {view.view: view for view in adversaries.at_one_delta(result.views)}
    local = views.get("learner+all")
    is_outside_proof = result.conditions is not None and result.conditions.outside_proof
    proved = local if is_outside_proof else views.get(adversaries.LEARNER)
    if result.seed is not None:
        yield f"NONE, because the run had a known seed ({result.seed}). {_LIKE_TRUE_LABELS}"
    elif result.claim:
        yield f"NONE IS PROVED, because the mechanism is the user's own. {_LIKE_TRUE_LABELS}"
    elif proved is None or local is None:
        yield "No cluster took part, so there is no guarantee to state."
    elif math.isinf(proved.epsilon):
        yield f"NONE, because no finite epsilon is proved for these labels. {_LIKE_TRUE_LABELS}"
    else:
        held_out = result.accuracy.epsilon
        of_tests = ""
        if held_out is not None and held_out > proved.epsilon:
            of_tests = f" The rows that only tested the model have epsilon = {places_up(held_out)}."
        yield (
            "Against someone who gets only these files, each label has differential privacy with"
            f" {_unbroken(f'epsilon = {places_up(proved.epsilon)}')} and"
            f" {_unbroken(f'delta = {digits_up(proved.delta)}')}. So if one person had another label, any content of"
            f" the files would be at most exp(epsilon) times as probable, plus delta.{of_tests} Outside epsilon are"
            " the features, what they tell about a label, who took part, the names of the classes, and that the table"
            " has passed the program's checks. A person with several rows, or in several runs, is protected less."
            " Whoever took part in the round or prepared its table knows more than the files."
        )
        if is_outside_proof:
            yield "The smaller epsilon in result.json is not proved, because calls between members could fail."
        elif conditions := _conditions(result, local.epsilon):
            yield conditions


def _conditions(result: Result, local_epsilon: float) -> str:
    """Returns what the proof assumes of the round itself, in the words that every other output has."""
    if result.rule:
        of_clusters = (cluster.adversary for cluster in result.clusters)
        rule = adversaries.rule_of(*of_clusters, open_to_all=bool(result.open_to_all))
        pool = ", and the pool is the members of a cluster who stayed" if "pool" in rule.holds else ""
        return (
            f"The learner is whoever collected the reports{pool}. {rule.holds} {rule.proof} The local epsilon is"
            f" {places_up(local_epsilon)}, and holds whatever others do."
        )
    if result.groups:
        proof, *_ = masked_rounds.what_is_proved(result.views, open_to_all=None)
        return f"The learner is whoever collected the counts. {proof}"
    return ""


def _analysis(result: Result, rows: int, num_classes: int) -> Iterator[str]:
    """Yields the paragraphs on what may be trained, what goes wrong, and how to do better."""
    mechanism = result.mechanism
    if mechanism == no_privacy.KIND.key:
        yield "An ordinary fit is right, because the labels have no noise."
        return
    if mechanism == kinds.OWN:
        yield "You can train any model on noisy.csv, but an ordinary fit can be biased by the mechanism's noise."
        return
    cost = ", at no further cost in privacy" if result.seed is None else ""
    faults = "It usually understates effects, overstates a rare class, and has intervals that can miss the truth."
    if mechanism in (kinds.RESAMPLING, PERMUTE, masked_counts.KIND.key):
        faults += " A label tells only about its cluster, so an effect can even get the wrong sign."
    yield f"You can train any number of models on noisy.csv{cost}. BUT AN ORDINARY FIT IS BIASED. {faults}"
    yield " ".join(_noise(result, rows, num_classes))


def _noise(result: Result, rows: int, num_classes: int) -> Iterator[str]:
    """Yields the sentences on the distribution of a row's label."""
    if result.mechanism == masked_counts.KIND.key:
        yield (
            'Use the counts instead: "sums" in result.json has a list for each entry of "clusters", with a count for'
            ' each class in the order of "shares". Each is the true count plus noise with the mean 0.'
        )
        return
    flips = [cluster.flip_probability for cluster in result.clusters if cluster.flip_probability is not None]
    if not flips:
        yield "The files do not have what is needed to undo the noise of this mechanism."
        return
    others = num_classes - 1
    chance = "f + (1 - 2 f) p" if others == 1 else f"f / {others} + (1 - {num_classes} f / {others}) p"
    meaning_of_p = "the share of that class among the members of the row's cluster"
    if result.mechanism == uniform_rr.KIND.key:
        meaning_of_p = "the chance that this person really has that class"
    span = " to ".join(dict.fromkeys([f"{min(flips):.3g}", f"{max(flips):.3g}"]))
    yield f"A row shows a given class with the chance {_unbroken(chance)}, where p is {meaning_of_p}."
    yield f'In result.json, "clusters" has the "id" and the "flip_probability" f of each cluster, here {span}.'
    if result.mechanism == uniform_rr.KIND.key:
        yield "So let your model give p, and fit this chance to the labels."
    else:
        yield (
            "So take p as the mean of your model's probabilities in a cluster, and fit this chance to the cluster's"
            " share of labels. Its rows are not independent, so compute intervals from whole clusters."
        )
    if (without_row := sum(result.pools) - rows) > 0:
        yield f'"pools" counts the members of each cluster, including {without_row:,} without a row.'
    if result.conditions is not None and result.conditions.outside_proof:
        yield "Members that were hard to reach can count less."


def _odds_ratios(effects: Effects, classes: Sequence[str], most: int = _MOST_EFFECTS) -> str:
    """Returns the clearest of the stated effects, and says where all are."""
    stated = effect_lists.clearest_first(effects)
    shown = stated[:most]
    cut = f"; above are the {len(shown)} clearest" if len(shown) < len(stated) else ""
    more = f"{len(stated) - len(shown)} more" if cut else "all"
    where = (
        f"This run can estimate {len(stated)} of {counted(len(effects.features), 'odds ratio')}{cut}."
        f' "effects" in result.json has {more}, and why any is missing. A missing one can be large.'
    )
    if not stated:
        return _paragraph(where)
    label = _quoted([*classes, effects.label], _CLASS_WIDTH)[effects.label]
    lines = [
        _paragraph(
            f"These odds ratios of the class {_unbroken(label)}, each given all other features, allow for the noise."
            " They are associations in a logistic model, with 95 % intervals."
        )
    ]
    names = effect_lists.short_names(effects, column_width=_NAME_WIDTH, category_width=_NAME_WIDTH)
    for one in shown:
        other = names[one].compared_with
        step = f"per {one.unit:g} more" if other is None else f"against {in_quotes(other)}"
        assert one.interval is not None
        figures = f"{one.odds_ratio:#.3g} ({one.interval[0]:#.3g} to {one.interval[1]:#.3g})"
        parts = in_quotes(str(names[one])), f"{step}:", figures
        lines.append(_paragraph(" ".join(map(_unbroken, parts)), first="  ", further="    "))
    return "\n".join([*lines, _paragraph(where)])


def _quoted(names: Sequence[str], width: int = _NAME_WIDTH) -> dict[str, str]:
    """Returns the form in which the page shows each of these names."""
    return dict(zip(names, map(in_quotes, short_forms(names, width)), strict=True))


def _listed(items: Sequence[str], *, rest: str = "") -> str:
    """Joins as many items as fit, and counts them all if some do not. ``rest`` then says where they are."""
    shown = 1
    while shown < len(items) and len(", ".join(items[: shown + 1])) <= _LIST_WIDTH:
        shown += 1
    more = f", ... ({len(items):,} in all{rest})" if shown < len(items) else ""
    return ", ".join(map(_unbroken, items[:shown])) + more


def _unbroken(text: str) -> str:
    """Keeps a text on one line. ``_paragraph`` restores its spaces."""
    return text.replace(" ", "\0")


def _paragraph(text: str, *, first: str = "", further: str = "") -> str:
    lines = textwrap.fill(text, WIDTH, initial_indent=first, subsequent_indent=further, break_on_hyphens=False)
    return lines.replace("\0", " ")


def _paragraphs(texts: Iterable[str]) -> str:
    return "\n\n".join(map(_paragraph, texts))


def _entries(entries: Iterable[tuple[str, str]]) -> str:
    return "\n".join(
        _paragraph(text, first=name.ljust(_NAME_COLUMN), further=" " * _NAME_COLUMN) for name, text in entries
    )
