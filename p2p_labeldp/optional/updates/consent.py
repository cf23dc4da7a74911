"""Refuses private updates on a user's table until the user has named the rows that may become public.

Classes, categories, scales and the test of the model come from rows that get no protection, and the saved files state
them exactly. Only the user can know whose rows these may be. So the default of ``data.test_share`` does not apply to a
private release: the user gives a public table, or gives that key, and says by it that the table's people have agreed.

The refusal comes before any cell is examined, so no row can cause or prevent it.
"""

from contextlib import suppress

import numpy as np

from p2p_labeldp.config import pipelines
from p2p_labeldp.config.origins import ValueOrigin
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.saved_runs import SavedSettings
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import ConfigurationError, LabelDPError
from p2p_labeldp.optional.updates import table_split
from p2p_labeldp.results import saved_model
from p2p_labeldp.user_io.remedies import Wording

_SHARE = "data.test_share"


def require(resolved: Resolved, *, is_file: bool = True, has_public: bool = False) -> None:
    """Raises ``ConfigurationError`` if a private release would hold out rows that its user has not named as public.

    Unless the table ``is_file``, a Python caller has given its rows, and ``has_public`` if it gave public ones too.
    A share that is typed beside public rows is refused as well, because it would have no effect.
    """
    if has_public or resolved.config.updates.public_table is not None:
        if (share := resolved.config.data.test_share) and resolved.origins[_SHARE] is ValueOrigin.TYPED:
            problem = f"{share:g} given, but {table_split.REPLACED}"
            raise ConfigurationError(problem, field=_SHARE, code=release_questions.BEFORE_RELEASE)
        return
    if not resolved.is_private or _is_share_named(resolved):
        return
    saved = resolved.source.saved
    if is_file and saved is not None and _has_rows_of(saved, resolved):
        return
    raise _refusal(resolved, is_file=is_file)


def _is_share_named(resolved: Resolved) -> bool:
    """Returns whether the user gave the share for private updates on this table.

    A share for a round of labels does not count, because such a round protects its held-out labels. Nor does that of a
    seeded run, which was a trial.
    """
    origin, saved = resolved.origins[_SHARE], resolved.source.saved
    if origin is ValueOrigin.SAVED_RUN and saved is not None:
        return saved.is_of_updates and saved.seed is None and "data.csv" not in resolved.typed
    if origin is ValueOrigin.FILE:
        return pipelines.asks_for_updates(resolved.source, ())
    return origin is ValueOrigin.TYPED


def _has_rows_of(saved: SavedSettings, resolved: Resolved) -> bool:
    """Returns whether the repeat of a saved run holds out the rows that this run has already made public.

    They are others if the table has changed, or on another computer. The means of their features show that.
    """
    if not saved.is_of_updates or saved.seed is not None:
        return False
    with suppress(LabelDPError, OSError):
        then = saved_model.load(saved.file.parent).arrays["mean"]
        now = table_split.of_config(resolved.config, seed=None).public.shift
        return len(now) == len(then) and bool(np.allclose(now, then, rtol=1e-9, atol=1e-12))
    return False


def _refusal(resolved: Resolved, *, is_file: bool) -> ConfigurationError:
    share = resolved.config.data.test_share or 0.2
    key = table_split.PUBLIC_TABLE
    argument = f"settings={{{key!r}: FILE}}" if is_file else "public=(X, y)"
    public = Wording(f"--set {key}=FILE", python=argument)
    if resolved.entry.command == "federate":
        public = Wording("--public-table FILE", python=argument)
    if resolved.source.saved is not None:
        state = "the saved run has not made these rows public"
    elif resolved.origins[_SHARE] is ValueOrigin.FILE:
        state = "given in a file without the section [updates], so it counts only for rounds of labels"
    else:
        state = "missing"
    return ConfigurationError(
        f"{state}; private updates take their categories and scales from rows that get no protection, so give public"
        " rows with "
        + public
        + f", or if your table's people have agreed, make a random {100 * share:g} % of it public with "
        + Wording(f"--set {_SHARE}={share:g}", python=f"settings={{{_SHARE!r}: {share:g}}}"),
        field=_SHARE,
        code=release_questions.BEFORE_RELEASE,
    )
