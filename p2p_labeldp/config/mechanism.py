"""The section ``[mechanism]``: which mechanism protects the labels, and how much noise it adds."""

from typing import Annotated

import msgspec

from p2p_labeldp.config.fields import MechanismKey, Real, Section, Truth, Whole
from p2p_labeldp.errors import ConfigurationError


class Mechanism(Section, frozen=True, kw_only=True):
    """How the labels are protected. Usually you set only ``target_epsilon``, and the amount of noise is computed from
    it."""

    kind: Annotated[str, MechanismKey()] = "resampling"
    """The mechanism that protects the labels. Two mechanisms run on every engine and with real peers:

    - ``resampling``: each peer flips its label, and reports the flipped label of a random member of its cluster. This
      is Algorithm 2 of the paper.
    - ``masked_counts``: each cluster reveals only a noisy count of each class, and no party sees the exact counts.

    The others run only on the population engine:

    - ``masked_feature_sums``: the peers reveal only a noisy sum of the features of each class.
    - ``uniform_rr``: each peer flips its label and reports it itself.
    - ``cluster_rr``: a trusted curator, who sees all labels, redraws some of them from the noisy distribution of labels
      in their cluster. This is Algorithm 1 of the paper.
    - ``one_stage_rr``, ``two_stage_rr``: each label is flipped among the classes that are likely in its cluster.
    - ``none``: the labels stay unchanged. With your own table this is allowed only in a seeded run, which has no
      privacy anyway.

    A mechanism that you wrote yourself is saved as ``own``. Only the option ``--mechanism`` can load it.
    """

    flip_probability: Annotated[float | None, Real(at_least=0, below=1)] = None
    """For ``resampling``: probability that a peer replaces its label by another class, the same in every cluster. 0
    gives no privacy. With K classes the maximum is (K - 1)/K, at which a flipped label is pure noise. Give either this
    key or ``target_epsilon``. By default, each cluster gets the probability that it needs for the target."""

    target_epsilon: Annotated[float | None, Real(above=0)] = None
    """The epsilon that each label should have against the learner alone. A smaller value protects better and needs more
    noise. For ``resampling`` it holds at delta = 1/s^2 in a cluster of s members. For ``masked_feature_sums`` it holds
    at the delta that ``mechanism.delta`` sets, and for the other mechanisms at delta = 0. Unless you give a
    ``flip_probability``, the default is 1, the value at which publications usually compare mechanisms."""

    tolerated_loss: Annotated[float, Real(at_least=0, below=1)] = 0.05
    """Share of a cluster's members that may drop out of a round. The noise is chosen so that the guarantee still holds
    without them, so a larger share needs more noise. If more members drop out, the cluster sends no reports. The
    default is small because the peers of a simulation all stay. For resampling in a deployment, or with
    ``conditions.leaving``, it is 0.25 instead."""

    colluding_share: Annotated[float, Real(at_least=0, below=1)] = 0.05
    """For the masked mechanisms, in which a group of peers produces the noise together: share of the group that may be
    malicious and work with the learner. The others must produce enough noise without them, so a larger share needs more
    noise."""

    one_group: Annotated[bool | None, Truth()] = None
    """For ``masked_counts``: whether all peers produce the noise as one group. Otherwise each cluster is a group of its
    own. One group is safer, because malicious peers can choose their cluster and could nearly fill a small one. The
    default is true for up to 512 peers, which is the largest group that real peers accept."""

    floor: Annotated[float, Real(above=0, at_most=0.5)] = 0.01
    """For ``cluster_rr``: smallest probability that each class gets when a label is redrawn, called tau in the paper.
    With K classes it must be at most 1/K. A larger value makes more of the redrawn labels wrong, and a smaller one
    requires that more labels are redrawn. This value is published, so do not choose it by looking at the labels: the
    choice would reveal something about them. The default is about the share of atypical labels in well-chosen
    clusters."""

    noise_share: Annotated[float, Real(above=0, below=1)] = 0.5
    """For ``cluster_rr``: share of epsilon that is spent on publishing the noisy distribution of each cluster. The rest
    is spent on the labels themselves. The default divides epsilon evenly."""

    delta: Annotated[float | None, Real(at_least=1e-15, below=1)] = None
    """For ``masked_feature_sums``: the delta of the guarantee. It should be well below 1/n for n peers, so the default
    is a tenth of that."""

    colluders: Annotated[int | None, Whole(at_least=0)] = None
    """For ``masked_counts``: number of malicious members that every group must tolerate, even if ``colluding_share``
    would give fewer. A share alone is not enough, because the learner decides who is in a group and could put all its
    helpers into a small one. For ``deploy``, the default is ``colluding_share`` times the number of peers. For
    ``learner`` with one group, it is ``colluding_share`` times ``exchange.quorum``. Otherwise it is 0."""

    def __post_init__(self) -> None:
        super().__post_init__()
        for key, kind in (("delta", "masked_feature_sums"), ("colluders", "masked_counts")):
            if getattr(self, key) is not None and self.kind != kind:
                raise ConfigurationError(
                    f"has no effect with mechanism.kind {self.kind!r}; leave it out", field=f"mechanism.{key}"
                )
        if self.kind != "resampling" and self.flip_probability is not None:
            raise ConfigurationError(
                f"given with mechanism.kind {self.kind!r}, which has no flip probability; use target_epsilon",
                field="mechanism.flip_probability",
            )
        if self.flip_probability is not None and self.target_epsilon is not None:
            raise ConfigurationError(
                "given together with mechanism.target_epsilon; leave one of them out",
                field="mechanism.flip_probability",
            )
        if self.flip_probability is None and self.target_epsilon is None:
            msgspec.structs.force_setattr(self, "target_epsilon", 1.0)
