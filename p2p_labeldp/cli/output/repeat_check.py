"""Warns if the repeat of a saved run differs from it, although the user has changed no setting.

A run saves no digest of its table, because that would let others test guesses of the labels. So a changed table shows
only in what it changes: the clusters, which are known before any label is released, or the accuracy of a seeded run.
"""

from p2p_labeldp._version import __version__
from p2p_labeldp.cli.options.data_source import Subject
from p2p_labeldp.config.saved_runs import SavedResult
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.experiment import PreparedRun
from p2p_labeldp.results.result import Result


def before_round(source: Subject, prepared: PreparedRun) -> None:
    """Compares the peers and their clusters."""
    saved = _comparable(source)
    if saved is None:
        return
    peers = int(prepared.sizes.sum())
    if peers != saved.peers:
        _warn(source, saved, f"there are {peers:,} peers, but the saved run had {saved.peers:,}")
    elif _has_other_clusters(saved, prepared.sizes.tolist()):
        _warn(source, saved, "the clusters differ from those of the saved run")


def after_round(source: Subject, result: Result) -> None:
    """Compares the accuracy of a seeded run, unless ``before_round`` has warned."""
    saved = _comparable(source)
    if saved is None or saved.seed is None or saved.private_accuracy in (None, result.accuracy.private):
        return
    if saved.peers == result.peers and not _has_other_clusters(saved, [one.size for one in result.clusters]):
        difference = f"the saved run had an accuracy of {saved.private_accuracy:.3f} with the same seed"
        _warn(source, saved, difference, depends_on_timing=source.config.conditions.affect_round)


def _comparable(source: Subject) -> SavedResult | None:
    saved = source.saved
    if saved is None or saved.had_real_peers or source.seed != saved.seed or set(source.given.typed) - {"data.csv"}:
        return None
    return saved.result


def _has_other_clusters(saved: SavedResult, sizes: list[int]) -> bool:
    """A result has the sizes of the rosters. They are those of the clusters only if all peers have joined."""
    saved_sizes = [cluster.size for cluster in saved.clusters]
    return sum(saved_sizes) == sum(sizes) and sorted(saved_sizes) != sorted(sizes)


def _warn(source: Subject, saved: SavedResult, difference: str, *, depends_on_timing: bool = False) -> None:
    version = saved.versions.get("p2p_labeldp", __version__)
    causes = [] if source.config.data.csv is None else ["the table has changed"]
    if version != __version__:
        causes.append(f"version {version[:20]!r} computed it differently")
    if depends_on_timing:
        causes.append("other messages were lost")
    cause = " or ".join(causes) or "other libraries or another processor computed it"
    warn_caller([f"{difference}, probably because {cause}"], UserWarning)
