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

    The others run only on the engine ``population``:

    - ``masked_feature_sums``: for each class, the peers add up the feature vectors of the people in that class. They
      reveal only these sums, with noise.
    - ``uniform_rr``: each peer flips its own label and reports the result. The letters ``rr`` stand for randomized
      response.
    - ``cluster_rr``: a trusted party sees all labels, and adds noise to the class frequencies of each cluster. It then
      redraws some labels at random from these noisy frequencies. This is Algorithm 1 of the paper.
    - ``one_stage_rr``: a flip chooses only among the classes that are common in the cluster. A trusted party, which
      sees all labels, finds these classes from noisy counts.
    - ``two_stage_rr``: like ``one_stage_rr``, but without a trusted party. Some members first report their flipped
      labels, and the common classes are estimated from these reports.
    - ``none``: the labels stay unchanged. With your own table this is allowed only in a seeded run, which has no
      privacy anyway.

    To use a mechanism that you wrote yourself, pass it with the option ``--mechanism``. Such a run saves the value
    ``own`` for this key. That value does not load your mechanism, so to repeat the run, you must pass ``--mechanism``
    again.
    """

    flip_probability: Annotated[float | None, Real(at_least=0, below=1)] = None
    """For ``resampling``: probability that a peer replaces its label by another class, the same in every cluster. A
    probability of 0 gives no privacy. With K classes the maximum is (K - 1)/K, at which a flipped label is pure noise.
    Give either this key or ``target_epsilon``. By default, each cluster gets the probability that it needs for the
    target."""

    target_epsilon: Annotated[float | None, Real(above=0)] = None
    """The epsilon to guarantee when nobody helps the learner. A smaller value protects better and needs more noise.
    Unless you give a ``flip_probability``, the default is 1, because publications usually compare mechanisms at this
    value.

    The delta that goes with this epsilon depends on the mechanism. For ``resampling``, delta is 1/s^2 in a cluster of s
    members. For ``masked_feature_sums``, delta is ``mechanism.delta``. For the other mechanisms, delta is 0.
    """

    tolerated_loss: Annotated[float, Real(at_least=0, below=1)] = 0.05
    """Share of a cluster's members that may drop out of a round. The noise is chosen so that the guarantee still holds
    without them, so a larger share needs more noise. If more members drop out, the cluster sends no reports. The
    default is small because the peers of a simulation all stay. With ``resampling``, the default is 0.25 where peers
    can leave: in a deployment, and if ``conditions.leaving`` is set. ``LabelDPClassifier`` and ``release_labels`` have
    an argument of the same name, whose default is 0."""

    colluding_share: Annotated[float, Real(at_least=0, below=1)] = 0.05
    """For ``masked_counts`` and ``masked_feature_sums``: share of malicious peers that the guarantee tolerates. In
    these mechanisms, a group of peers produces the noise together, and this share of the group may work with the
    learner. The honest members must produce enough noise on their own, so a larger share needs more noise."""

    one_group: Annotated[bool | None, Truth()] = None
    """For ``masked_counts``: whether all peers produce the noise as one group. Otherwise each cluster is a group of its
    own. One group is safer, because malicious peers can choose their cluster and could nearly fill a small cluster. The
    default is true for up to 512 peers, and false for more, because deployed peers refuse a group of more than 512."""

    floor: Annotated[float, Real(above=0, at_most=0.5)] = 0.01
    """For ``cluster_rr``: when a label is redrawn, every class has at least this probability (tau in the paper). With K
    classes it must be at most 1/K. With a larger value, a redrawn label is more often wrong. With a smaller value, more
    labels must be redrawn to reach the same epsilon. The default suits clusters in which roughly one label in a hundred
    differs from the majority.

    This value is published, so do not choose it by looking at the labels. Your choice would reveal something about
    them.
    """

    noise_share: Annotated[float, Real(above=0, below=1)] = 0.5
    """For ``cluster_rr``: share of epsilon that is spent on publishing the noisy class frequencies of each cluster. The
    rest is spent on the labels themselves. The default divides epsilon evenly."""

    delta: Annotated[float | None, Real(at_least=1e-15, below=1)] = None
    """For ``masked_feature_sums``: the delta of the guarantee. It should be well below 1/n for n peers. The default is
    1/(10n)."""

    colluders: Annotated[int | None, Whole(at_least=0)] = None
    """For ``masked_counts``: every group must tolerate at least this many malicious members, however small the group
    is. ``colluding_share`` alone is not enough, because the learner decides who is in a group and could put all its
    helpers into a small group. The default depends on the command:

    - For ``deploy``, it is ``colluding_share`` times the number of peers.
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
