"""Names the settings in which a learner's plan differs from the manifest that it has signed, each with both values.

Peers have accepted that manifest, and may have spent their labels on it. So the learner refuses other settings, and its
error has to say which values continue the round.
"""

import hashlib
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import msgspec
import numpy as np

from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.feature_scaling import differing_features
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol.manifest import Deadlines, Manifest, Masking
from p2p_labeldp.protocol.round_parameters import RoundParameters

_KEYS = {
    "classes": "data.classes",
    "target_epsilon": "mechanism.target_epsilon",
    "flip_probability": "mechanism.flip_probability",
    "tolerated_loss": "mechanism.tolerated_loss",
    "minimum_size": "the larger of clusters.minimum_size and policy.minimum_size",
    "enrolment_key": "policy.enrolment_key",
    "mail": "exchange.mail",
    "study": "being a simulation",
}
"""The setting behind each simple field of a manifest."""
_MASKING_KEYS = {
    "colluding_share": "mechanism.colluding_share",
    "colluders": "mechanism.colluders",
    "one_group": "summing in one group, which follows from exchange.quorum,",
}
_SAME_SECONDS = 1e-5  # the ends of the phases can be rounded to six places
_MOST_NAMED = 4


class ChangedSetting(NamedTuple):
    """A setting, the value that it has now, and the signed value, all as they are printed."""

    setting: str
    given: str
    signed: str

    @classmethod
    def of(cls, setting: str, given: object, signed: object) -> ChangedSetting:
        """Returns the change between two values of a setting."""
        return cls(setting, _as_text(given), _as_text(signed))


def refusal(changes: Sequence[ChangedSetting], what: str, further_remedy: str = "") -> ConfigurationError:
    """Returns the error for a state file whose ``round`` or ``run`` has other settings."""
    return ConfigurationError(
        f"the state file holds a {what} with other parameters: {listed(changes)}; go back to the signed"
        f" {'values' if changes[1:] else 'value'} to continue the {what}, and begin another one after its end"
        + further_remedy,
        field="--state",
    )


def listed(changes: Sequence[ChangedSetting]) -> str:
    """Returns the first few changes as a part of a sentence."""
    texts = [f"{one.setting} is {one.given}, but was signed as {one.signed}" for one in changes[:_MOST_NAMED]]
    if len(changes) > _MOST_NAMED:
        texts.append("the others are " + ", ".join(one.setting for one in changes[_MOST_NAMED:]))
    return "; ".join(texts)


def differing_fields(given: RoundParameters, signed: Manifest) -> list[str]:
    """Returns the fields of a manifest that differ. The quorum is not compared, because stored ones can lack it."""
    names = [name for name in given.manifest_fields() if name != "quorum"]
    return [name for name in names if getattr(given, name) != getattr(signed, name)]


def of_round(given: RoundParameters, signed: Manifest) -> list[ChangedSetting]:
    """Returns the changes in a round of labels. A user's own settings come before what follows from them."""
    return [
        *of_fields(given, signed, _KEYS),
        *of_question(given.question, signed.question),
        *_of_masking(given.masking, signed.masking),
        *of_times(given, signed),
        *_of_clustering(given.clustering, signed.clustering),
    ]


def of_fields(given: object, signed: object, settings: Mapping[str, str]) -> list[ChangedSetting]:
    """Compares attributes of two objects. ``settings`` has the name of the setting for each attribute."""
    values = [(setting, getattr(given, name), getattr(signed, name)) for name, setting in settings.items()]
    return [ChangedSetting.of(setting, now, before) for setting, now, before in values if now != before]


def of_question(given: bytes, signed: bytes) -> list[ChangedSetting]:
    """Returns the change of a named question, given the two tags. A proposed round has stored no more than that."""
    setting = "the hash of exchange.question, the label's name and the classes"
    return [ChangedSetting.of(setting, given, signed)] if given not in (b"", signed) else []


def of_times(given: RoundParameters, signed: Manifest) -> list[ChangedSetting]:
    """Returns the changes of the gossip period, the grace period and the phases."""
    periods = {"gossip_period": "network.gossip_period", "grace_period": "exchange.patience"}
    return [*of_fields(given, signed, periods), *of_deadlines(given.deadlines, signed.deadlines)]


def of_deadlines(given: Deadlines, signed: Deadlines) -> list[ChangedSetting]:
    """Returns the phases with another length."""
    signed_lengths = signed.lengths()
    return [
        ChangedSetting.of(f"exchange.deadlines.{phase}", round(seconds, 6), round(signed_lengths[phase], 6))
        for phase, seconds in given.lengths().items()
        if abs(seconds - signed_lengths[phase]) > _SAME_SECONDS
    ]


def of_features(
    mean: Sequence[float], scale: Sequence[float], signed_mean: Sequence[float], signed_scale: Sequence[float]
) -> list[ChangedSetting]:
    """Returns the first sign that the learner's table has changed. A manifest has only these summaries of it."""
    if len(mean) != len(signed_mean):
        return [ChangedSetting.of("the number of the table's features", len(mean), len(signed_mean))]
    differing = np.flatnonzero(differing_features(mean, scale, signed_mean, signed_scale))
    if len(differing) == 0:
        return []
    first = int(differing[0])
    given, signed = (
        f"{means[first]:.10g} ± {scales[first]:.10g}" for means, scales in ((mean, scale), (signed_mean, signed_scale))
    )
    return [ChangedSetting(f"the table has other rows or columns, because its feature {first + 1}", given, signed)]


def _of_masking(given: Masking | None, signed: Masking | None) -> list[ChangedSetting]:
    if given is not None and signed is not None:
        return of_fields(given, signed, _MASKING_KEYS)
    kinds = ["resampling" if masking is None else "masked_counts" for masking in (given, signed)]
    return [] if given is signed else [ChangedSetting("mechanism.kind", *kinds)]


def _of_clustering(given: Mapping[str, Any], signed: Mapping[str, Any]) -> list[ChangedSetting]:
    if given == signed:
        return []
    if other_table := of_features(given["mean"], given["scale"], signed["mean"], signed["scale"]):
        return other_table
    centres = [len(one["centroids"]) for one in (given, signed)]
    if centres[0] != centres[1]:
        return [ChangedSetting.of("the number of centres (clusters.count or clusters.size)", *centres)]
    counts = [Clustering.from_payload(one).count for one in (given, signed)]
    merged = "the number of clusters after merging (clusters.minimum_size and exchange.quorum)"
    if counts[0] != counts[1]:
        return [ChangedSetting.of(merged, *counts)]
    hashes = [hashlib.sha256(msgspec.msgpack.encode(one)).hexdigest()[:8] for one in (given, signed)]
    return [ChangedSetting("the hash of the clusters (clusters.size, or those in the file of `deploy`)", *hashes)]


def _as_text(value: object) -> str:
    """Writes a value so that it can be given as a setting again."""
    if value is None:
        return "not set"
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float):
        return repr(value).removesuffix(".0")
    if isinstance(value, tuple):
        return ",".join(map(str, value))
    return str(value)
