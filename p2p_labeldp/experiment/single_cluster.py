"""Explains why a round of resampling with a single cluster gives no useful model, and how to get several."""

import msgspec

from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.experiment import suggested_clusters
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.results.verdict import Usefulness, Verdict
from p2p_labeldp.user_io.remedies import remedy


def explain_verdict(verdict: Verdict, prepared: PreparedRun) -> Verdict:
    """Returns the verdict on the reports of one cluster, with this cause in place of epsilon, and with its remedy."""
    usefulness = Usefulness.NONE
    reason = "the reported labels do not depend on the features, at any epsilon"
    if verdict.usefulness is not Usefulness.NONE:
        usefulness = Usefulness.HARDLY
        reason += ", so it does better than guessing only by chance"
    sentence = f"{usefulness.value} with a single cluster: {reason}"
    explained = msgspec.structs.replace(verdict, usefulness=usefulness, sentence=sentence)
    return explained.advising([_advise_more_clusters(prepared)])


def _advise_more_clusters(prepared: PreparedRun) -> str:
    """Advises settings that have been tried on the features, because merging can leave one cluster again."""
    if not prepared.has_one_centre:
        return "a model needs reports from several clusters, so more of their members must take part"
    if prepared.split.train_groups is not None:
        return "give several groups, or leave out groups"
    if prepared.config.clusters.size is not None:
        return _advise_smaller_size(prepared, prepared.config.clusters.size)
    features = prepared.split.train_features
    usual_size = prepared.config.clusters.minimum_size
    rescale = not prepared.config.clusters.pixels
    size = usual_size
    while size >= prepared.config.policy.minimum_size:
        count = suggested_clusters.count_for(len(features), size)
        tried = kmeans_clusters.clustered(
            features, count=count, minimum_size=size, seed=prepared.public_seed, rescale=rescale
        )
        if tried.clustering.count > 1:
            if size == usual_size:
                return "use several clusters" + remedy(f": --clusters {count}")
            options = remedy(f": --clusters {count} --set clusters.minimum_size={size}")
            return "use more peers, or smaller clusters, which have a larger delta" + options
        size = size * 3 // 4
    return "use more peers, so that they form several clusters"


def _advise_smaller_size(prepared: PreparedRun, size: int) -> str:
    half = len(prepared.clusters) // 2
    if size <= half:  # there are enough peers for two clusters, but they cannot be told apart
        return "use features in which the rows differ more, so that they form several clusters"
    if half < prepared.config.policy.minimum_size:
        return "use more peers, so that they form several clusters"
    options = remedy(f": --cluster-size {half}")
    if prepared.config.clusters.minimum_size > half:
        options += remedy(f" --set clusters.minimum_size={half}")
    return "use more peers, or smaller clusters, which have a larger delta" + options
