"""The defaults of ``simulate`` and ``compare`` as their signatures have them, and the exception that needs the data.

In a command, a file beats a default. These defaults were released the other way round; see ``config.resolver``.
"""

from p2p_labeldp import common_settings, experiment
from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.api.arguments import Default, DefaultShare, DefaultText
from p2p_labeldp.common_settings import FLIP
from p2p_labeldp.config import resolver, tolerated_loss
from p2p_labeldp.config.entry_points import PYTHON_DEFAULTS
from p2p_labeldp.config.origins import Origin
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.experiment import default_count

_TARGET = common_settings.EPSILON.key
EPSILON = DefaultShare(PYTHON_DEFAULTS[_TARGET])
MINIMUM_SIZE = Default(PYTHON_DEFAULTS["clusters.minimum_size"])
MODEL = DefaultText(PYTHON_DEFAULTS["learner.model"])
TEST_SIZE = DefaultShare(PYTHON_DEFAULTS["data.test_share"])
TOLERATED_LOSS = DefaultShare(tolerated_loss.IF_ALL_STAY)


def with_stronger_flip(resolved: Resolved, *, engine: str) -> Resolved:
    """Restores the flip probability of the user's own file, if it gives a smaller epsilon than the default.

    What it gives depends on the clusters, so these are formed to find out. No label is released.
    """
    flip = resolved.source.get(FLIP.key)
    is_in_file = flip is not None and resolved.source.origins.get(FLIP.key) is Origin.FILE
    if not is_in_file or FLIP.key in resolved.names or _TARGET in resolved.typed:
        return resolved
    resampling = resolved.with_chosen("mechanism.kind", "resampling")
    config = resampling.config
    if default_count.is_suggested(resampling, engine=engine):
        config = default_count.with_suggested(config, engine=engine, seed=resolved.seed)
    prepared = experiment.prepare(config, engine=engine, seed=resolved.seed)
    plans = planning.plan_rosters(
        sorted(set(prepared.sizes.tolist())),
        float(EPSILON),
        config.mechanism.tolerated_loss,
        num_classes=len(prepared.split.label_space),
        rule=Rule.of(prepared.parameters.adversary),
    )
    if any(flip < plan.flip_probability for plan in plans):
        return resolved
    others = {key: value for key, value in PYTHON_DEFAULTS.items() if key != _TARGET}
    entry = resolved.entry._replace(defaults=others)
    return resolver.merged(resolved.source, resolved.changes, entry, seed=resolved.seed)
