"""The section ``[mechanism]``: which mechanism protects the labels, and how much noise it adds."""

from typing import Annotated

import msgspec

from p2p_labeldp.config.fields import MechanismKey, Real, Section, Truth, Whole
from p2p_labeldp.defaults import LOSS_IF_ALL_STAY
from p2p_labeldp.errors import ConfigurationError


class Mechanism(Section, frozen=True, kw_only=True):
    """How the labels are protected. Usually you set only ``target_epsilon``, and the amount of noise is computed from
    it."""

    kind: Annotated[str, MechanismKey()] = "resampling"
    """The mechanism that protects the labels: ``resampling``, ``masked_counts``, ``masked_feature_sums``,
    ``uniform_rr``, ``cluster_rr``, ``one_stage_rr`` or ``two_stage_rr``. docs/optional/mechanisms.md describes them,
    says where each runs, and explains the saved value ``own``.

    With ``none``, the labels stay unchanged. With your own table this is allowed only in a seeded run, which has no
    privacy anyway.
    """

    flip_probability: Annotated[float | None, Real(at_least=0, below=1)] = None
    """For ``resampling``: probability that a peer replaces its label by another class, the same in every cluster. A
    probability of 0 gives no privacy. With K classes the maximum is (K - 1)/K, at which a flipped label is pure noise.
    Give either this key or ``target_epsilon``. By default, each cluster gets the probability that it needs for the
    target. Your own variant gets it too, if its constructor has a parameter of this name."""

    target_epsilon: Annotated[float | None, Real(above=0)] = None
    """The epsilon to guarantee when nobody helps the learner. A smaller value protects better and needs more noise.
    Unless you give a ``flip_probability``, the default is 1, because publications usually compare mechanisms at this
    value.

    The delta that goes with this epsilon depends on the mechanism. docs/optional/mechanisms.md#overview lists it.
    """

    tolerated_loss: Annotated[float, Real(at_least=0, below=1)] = LOSS_IF_ALL_STAY
    """Fraction of a cluster's members that may drop out of a round. A larger fraction needs more noise; see
    docs/guide/deploy.md#if-peers-leave. The default is small because the peers of a simulation all stay. With
    ``resampling``, the default is 0.25 where peers can leave: in a deployment, and if ``conditions.leaving`` is set.
    Against a malicious learner, more than half of the members must stay, so a value above 0.5 gets a warning."""

    colluding_share: Annotated[float, Real(at_least=0, below=1)] = 0.05
    """For ``masked_counts`` and ``masked_feature_sums``: tolerated fraction of malicious peers (corruption threshold).

    A larger fraction needs more noise; see docs/optional/masked-sums.md#who-sees-what.
    """

    one_group: Annotated[bool | None, Truth()] = None
    """For ``masked_counts``: whether all peers produce the noise as one group. Otherwise each cluster is a group of its
    own. One group is safer; see docs/optional/masked-sums.md#how-many-malicious-peers-are-tolerated. The default is
    true for up to 512 peers, and false for more, because deployed peers refuse a group of more than 512."""

    floor: Annotated[float, Real(above=0, at_most=0.5)] = 0.01
    """For ``cluster_rr``: when a label is redrawn, every class has at least this probability (tau in the paper). With K
    classes it must be at most 1/K. With a larger value, a redrawn label is more often wrong. With a smaller value, more
    labels must be redrawn to reach the same epsilon. The default suits clusters in which roughly one label in a hundred
    differs from the majority.

    This value is published, so do not choose it by looking at the labels. Your choice would reveal something about
    them.
    """

    noise_share: Annotated[float, Real(above=0, below=1)] = 0.5
    """For ``cluster_rr``: fraction of epsilon that is spent on publishing the noisy class frequencies of each cluster.
    The rest is spent on the labels themselves."""

    delta: Annotated[float | None, Real(at_least=1e-15, below=1)] = None
    """For ``masked_feature_sums``: the delta of the guarantee. It should be well below 1/n for n peers. The default is
    1/(10n)."""

    colluders: Annotated[int | None, Whole(at_least=0)] = None
    """For ``masked_counts``: every group must tolerate at least this many malicious members, however small the group
    is. docs/optional/masked-sums.md#how-many-malicious-peers-are-tolerated says why. The default depends on the
    command:

    - For ``deploy``, it is ``colluding_share`` times the number of peers in the smallest group.
    - For ``learner``, it is ``colluding_share`` times ``exchange.quorum``, provided that all peers form one group.
    - In all other cases it is 0.
    """

    def __post_init__(self) -> None:
        super().__post_init__()
        for key, kind in (("delta", "masked_feature_sums"), ("colluders", "masked_counts")):
            if getattr(self, key) is not None and self.kind != kind:
                raise ConfigurationError(
                    f"has no effect with mechanism.kind {self.kind!r}; leave it out", field=f"mechanism.{key}"
                )
        if self.kind not in ("resampling", "own") and self.flip_probability is not None:
            raise ConfigurationError(
                f"given with mechanism.kind {self.kind!r}, which has no flip probability; give a target epsilon",
                field="mechanism.flip_probability",
            )
        if self.flip_probability is not None and self.target_epsilon is not None:
            raise ConfigurationError(
                "given together with mechanism.target_epsilon; leave one of them out",
                field="mechanism.flip_probability",
            )
        if self.flip_probability is None and self.target_epsilon is None:
            msgspec.structs.force_setattr(self, "target_epsilon", 1.0)
