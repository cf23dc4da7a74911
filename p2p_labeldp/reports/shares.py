"""The shares of the classes in words and tables, for the terminal, the page, the dashboard and a notebook.

Intervals are rounded outwards.
"""

import math
from itertools import groupby
from statistics import NormalDist

from p2p_labeldp.data.labels import is_absence
from p2p_labeldp.mechanisms import masked_counts
from p2p_labeldp.reports.terminal.layout import Bullets, Part, TextTable
from p2p_labeldp.results.class_shares import ClassShare
from p2p_labeldp.results.result import Result
from p2p_labeldp.results.turnout import count_stranded
from p2p_labeldp.user_io.wording import counted, in_quotes, printable

_LINE = 71  # characters beside the title of a section, in a terminal of 80 columns
_NARROW = 0.05  # a shorter interval gets a decimal place
_ROUNDING = 0.005  # a total that is this close to 1 would be printed as 100 %
_MISS = 0.05  # the probability with which an interval may miss its share
_ESTIMATED_ALONE = "Each share is estimated on its own, so they need not add up to 100 %."


def in_brief(result: Result) -> list[str]:
    """States in one line the share of one of two classes, or the largest of many; empty without shares.

    A second sentence says why, if the shares of many classes do not add up to 100 %.
    """
    if not result.shares:
        return []
    has_two_classes = len(result.shares) == 2
    shares = _of_class(_case(result)) if has_two_classes else _of_largest_classes(result.shares, _widening(result))
    remark = [] if has_two_classes or _add_up(result.shares) else [_ESTIMATED_ALONE]
    members, peers = _members_and_peers(result)
    if members < peers:
        return [f"{shares[0].upper()}{shares[1:]}, {_among(result)}; the others can differ.", *remark]
    return [f"Peers' {shares}.", *remark]


def in_full(result: Result) -> list[Part]:
    """Returns the share of each class, what the intervals mean, and the shares by public values."""
    if not result.shares:
        return []
    return [Bullets(of_each_class(result)), meaning(result), *by_value(result)]


def of_each_class(result: Result) -> list[str]:
    """States the share of each class, and whose it is."""
    among = _among(result)
    return [f"{_of_class(estimate)}, {among}" for estimate in result.shares]


def meaning(result: Result) -> str:
    """Says what the intervals allow for, and who is not in the shares."""
    members, peers = _members_and_peers(result)
    sentences = ["The intervals allow for the privacy noise, but not for how the peers differ from other people."]
    if not all(map(_add_up, [result.shares, *(one.shares for one in result.shares_by_value)])):
        sentences.append(_ESTIMATED_ALONE)
    if len(result.shares) > 2:
        sentences.append(
            "Each interval is for one class. Among similar classes, the largest share tends to be too high."
        )
    if members < peers:
        sentences.append("Peers that left, or whose cluster was lost, are not counted and can differ from the others.")
    if result.accuracy.held_out:
        sentences.append("Held-out rows are not counted.")
    if result.conditions is not None and result.conditions.outside_proof:
        sentences.append("Calls could fail in this run, so members that were hard to reach count too little.")
    return " ".join(sentences)


def by_value(result: Result) -> list[TextTable]:
    """Returns a table for the given groups, and for each unmixed column. Of two classes, it has one."""
    shown = [_case(result)] if len(result.shares) == 2 else result.shares
    labels = {estimate.label for estimate in shown}
    tables = []
    for column, values in groupby(result.shares_by_value, key=lambda one: one.column):
        rows = [
            (printable(one.value), printable(estimate.label), f"{one.members:,}", *_percentages(estimate))
            for one in values
            for estimate in one.shares
            if estimate.label in labels
        ]
        heading = "group, in sorted order" if column is None else printable(column)
        tables.append(TextTable(rows, (heading, "class", "peers", "share", "95 % interval"), sides="<<"))
    return tables


def _case(result: Result) -> ClassShare:
    """Returns the one of two classes that a reader asks for: "yes" in place of "no", and otherwise the rarer one."""
    return min(result.shares, key=lambda estimate: (is_absence(estimate.label), estimate.share))


def _add_up(shares: list[ClassShare]) -> bool:
    """Returns whether the shares make 100 %. Negative estimates become 0, and each masked count has its own noise."""
    return abs(sum(estimate.share for estimate in shares) - 1) < _ROUNDING


def _widening(result: Result) -> float:
    """Returns the factor by which the interval of the largest of K shares must reach further down.

    Among classes of similar size, the largest estimate is the one whose error is highest, so its own interval lies
    above the true share too often. Each lower end may therefore miss only 1/K as often (Bonferroni). The error of
    reports is about normal. That of masked counts can have the longer tails of a Laplace distribution.
    """
    miss = _MISS / len(result.shares)
    if result.mechanism == masked_counts.KIND.key:
        return math.log(miss) / math.log(_MISS)
    return NormalDist().inv_cdf(miss / 2) / NormalDist().inv_cdf(_MISS / 2)


def _of_class(estimate: ClassShare) -> str:
    share, interval = _percentages(estimate)
    return f"share of {in_quotes(estimate.label)}: {share} ({interval} with 95 % confidence)"


def _percentages(estimate: ClassShare) -> tuple[str, str]:
    lower, upper = estimate.interval
    places = 1 if upper - lower < _NARROW else 0
    steps = 10**places
    lower = math.floor(round(100 * steps * lower, 9)) / steps
    upper = math.ceil(round(100 * steps * upper, 9)) / steps
    return f"{100 * estimate.share:.{places}f} %", f"{lower:.{places}f} to {upper:.{places}f} %"


def _of_largest_classes(shares: list[ClassShare], widening: float) -> str:
    """Names as many classes as fit into the line, and at least one."""
    ordered = sorted(shares, key=lambda estimate: -estimate.share)
    text = _of_first_classes(ordered, 1, widening)
    for count in range(2, len(ordered) + 1):
        longer = _of_first_classes(ordered, count, widening)
        if len(f"Peers' {longer}.") <= _LINE:
            text = longer
    return text


def _of_first_classes(shares: list[ClassShare], count: int, widening: float) -> str:
    """States some shares with one margin, which holds each of their widened intervals around the rounded share."""
    named = shares[:count]
    items = [f"{in_quotes(one.label)} {round(100 * one.share)} %" for one in named]
    if count < len(shares):
        items.append(f"{len(shares) - count} more")
    margin = max(abs(100 * end - round(100 * one.share)) for one in named for end in _widened(one, widening))
    return f"shares: {', '.join(items)} (95 % margin: {counted(math.ceil(margin), 'point')})"


def _widened(estimate: ClassShare, widening: float) -> tuple[float, float]:
    lower, upper = estimate.interval
    return max(estimate.share - widening * (estimate.share - lower), 0.0), upper


def _members_and_peers(result: Result) -> tuple[int, int]:
    """Returns how many peers are in the shares, and how many there were. Earlier versions saved no pools."""
    members = sum(result.pools) or sum(cluster.size for cluster in result.clusters)
    return members, result.peers + count_stranded(result.turnout)


def _among(result: Result) -> str:
    """Says among whom the shares hold. A cluster has similar people, so it does not stand for those outside it."""
    members, peers = _members_and_peers(result)
    is_whole_cluster = [cluster.size for cluster in result.clusters] == [members]
    if members < peers:
        where = "in one cluster with" if is_whole_cluster else "among"
        return f"only {where} {members:,} of the {peers:,} peers"
    return f"in a cluster of {members:,}" if is_whole_cluster else f"among all {peers:,} peers"
