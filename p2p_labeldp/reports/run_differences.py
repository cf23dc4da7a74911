"""What tells saved runs apart: the rows with which their table begins, on the report page and in the terminal."""

from collections.abc import Sequence
from pathlib import PurePath

from p2p_labeldp.config.origins import flat
from p2p_labeldp.config.reading import ADDED_KEYS
from p2p_labeldp.reports import losses, privacy_answer, summary
from p2p_labeldp.results.result import infer_engine
from p2p_labeldp.results.saved_run import SavedRun


def rows(runs: Sequence[SavedRun]) -> list[tuple[str, ...]]:
    """Returns the settings that differ, and then how the rounds went. A row has a name, and a cell for each run."""
    settings = [_settings(run) for run in runs]
    differing = []
    for key in sorted(set().union(*settings)):
        values = [of_run.get(key) for of_run in settings]
        if any(value != values[0] for value in values):
            differing.append((key, *(shown_setting(key, value) for value in values)))
    outside_proof = [privacy_answer.decided(run.result).outside_proof for run in runs]
    unproved = ("Epsilon on this network", *("not proved" if is_outside else "-" for is_outside in outside_proof))
    return [
        *differing,
        ("Training method", *("-" if run.result.learner is None else run.result.learner.method for run in runs)),
        ("Reported", *(f"{losses.outcomes(run.result).get('reported', 0):,}" for run in runs)),
        ("Duration", *(summary.duration(run.result, short=True) or "-" for run in runs)),
        ("Messages", *(summary.messages_per_peer(run.result, unit="per peer") or "-" for run in runs)),
        *([unproved] if any(outside_proof) else []),
    ]


def shown_setting(key: str, value: object) -> str:
    """Returns the value of a dotted key as it may be shared."""
    if value is None:
        return "not set"
    if key == "data.read" and value:
        return "not shown, because a correction can name the label of one person"
    return PurePath(str(value)).name if key == "data.csv" else str(value)


def _settings(run: SavedRun) -> dict[str, object]:
    """Returns all settings, including the defaults that ``config.json`` leaves out. A private run has no seed."""
    engine = infer_engine(run.result)
    return {**dict(flat(ADDED_KEYS)), **dict(flat(run.config)), "engine": engine, "seed": run.result.seed}
