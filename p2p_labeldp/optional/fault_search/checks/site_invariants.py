"""The invariants of cross-silo training (a study among sites), checked on what its sites stored and sent.

Sites and rows are numbers here, and pools are sets of sites. Nothing is taken from what a site believes: quorum
certificates and aborted (``void``) rounds are counted from the votes that were really sent, and reports are opened with
the learner's key.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

type Row = tuple[int, int]
"""A site, and the number of a row in its table."""
ABSTAINS = "abstains"
UNREADABLE = "cannot be opened with the site's own roster"


@dataclass(slots=True)
class SiteConduct:
    """What one site did in one round.

    Args:
        rosters: The signed rosters with which it took part. More than one tuple means that it changed them.
        votes: The pools for which it sent votes. The empty pool is a vote against the round.
        answered: The sites to which it gave sealed labels.
        reached: The sites whose answers arrived.
        selected: The members that each of its rows has selected.
        reports: For each different message with reports, what the learner reads for each row: a label or a text.
    """

    rosters: set[tuple[bytes, ...]] = field(default_factory=set)
    votes: set[frozenset[int]] = field(default_factory=set)
    answered: set[int] = field(default_factory=set)
    reached: set[int] = field(default_factory=set)
    selected: dict[Row, set[Row]] = field(default_factory=lambda: defaultdict(set))
    reports: list[dict[Row, int | str]] = field(default_factory=list)


@dataclass(slots=True, kw_only=True)
class RoundSeen:
    """One round: the members and the smallest allowed pool of each roster, and the conduct of each site."""

    rosters: Sequence[tuple[Sequence[Row], int]]
    sites: dict[int, SiteConduct]

    @property
    def void(self) -> bool:
        """Whether at least half of the sites have voted against the round."""
        return 2 * sum(frozenset() in site.votes for site in self.sites.values()) >= len(self.sites)

    @property
    def certified(self) -> list[frozenset[int]]:
        """The pools for which more than half of the sites have voted, all with the same signed rosters."""
        votes = Counter(
            (pool, roster) for site in self.sites.values() for pool in site.votes for roster in site.rosters
        )
        return [pool for (pool, _), count in votes.items() if pool and 2 * count > len(self.sites)]


def broken(rounds: Sequence[RoundSeen], releases: Mapping[Row, Sequence[tuple[int, int]]]) -> list[str]:
    """Returns the violated invariants. ``releases`` has the round and the flipped label of each release of a row."""
    violations = [
        f"round {i}: {line}" for i, witnessed in enumerate(rounds) for line in _check_round(witnessed, releases)
    ]
    for row, released in releases.items():
        if len({label for _, label in released}) > 1:
            violations.append(f"row {row} was flipped twice")
        *earlier, _last = dict.fromkeys(number for number, _ in released)
        if not all(rounds[number].void for number in earlier):
            violations.append(f"row {row} was released again after a round that is not void")
    return violations


def _check_round(seen: RoundSeen, releases: Mapping[Row, Sequence[tuple[int, int]]]) -> Iterator[str]:
    certified = seen.certified
    for number, site in seen.sites.items():
        if len(site.votes) > 1 or len(site.rosters) > 1:
            yield f"site {number} voted twice, or took part with two sets of rosters"
        if any(seen.sites[caller].rosters != site.rosters for caller in site.answered):
            yield f"site {number} answered a site with other signed rosters"
        if any(len(selected) > 1 for selected in site.selected.values()):
            yield f"a row of site {number} selected two members"
        if len(site.reports) > 1:
            yield f"site {number} sent two different sets of reports"
        if (site.answered or site.reports) and not site.selected.keys() <= releases.keys():
            yield f"site {number} released a label that is not in its ledger"
        elif site.reports and len(certified) != 1:
            yield f"site {number} reported or abstained, but {len(certified)} pools have a certificate"
        elif site.reports:
            yield from _check_reports(seen, number, certified[0], releases)


def _check_reports(
    seen: RoundSeen, number: int, pool: frozenset[int], releases: Mapping[Row, Sequence[tuple[int, int]]]
) -> Iterator[str]:
    """Compares each row's report with its entry of the ideal experiment for the certified pool."""
    site = seen.sites[number]
    sent = site.reports[0]
    if pool not in site.votes and all(report == ABSTAINS for report in sent.values()):
        return
    if number not in pool or not pool <= site.reached | {number}:
        yield f"site {number} used the pool, but is not in it or has not reached all of it"
    for members, minimum in seen.rosters:
        enough = sum(member[0] in pool for member in members) >= minimum
        for row in (member for member in members if member[0] == number):
            selected = min(site.selected[row], default=(-1, -1))
            must_report = enough and selected[0] in pool and selected in releases
            expected = releases[selected][0][1] if must_report else ABSTAINS
            if selected not in members or sent[row] != expected:
                yield f"the report of row {row} is not the one that the certified pool gives: {sent[row]}"


def differences(one: Sequence[object], other: Sequence[object]) -> list[str]:
    """Compares the learner's views before the first certificate in two runs with other labels and selections."""
    if one == other:
        return []
    step = next((i for i, (a, b) in enumerate(zip(one, other, strict=False)) if a != b), min(len(one), len(other)))
    return [f"before any certificate, step {step} of the learner's view changes with the labels or selections"]
