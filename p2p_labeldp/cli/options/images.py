"""Chooses the images of a Compose file from ``--image`` and ``--shard-image``, and which of them Compose builds."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from p2p_labeldp.deployment import build_context
from p2p_labeldp.deployment.plan import IMAGE, SHARD_IMAGE


@dataclass(frozen=True, slots=True, kw_only=True)
class Images:
    """The images of the learner and of the shards. Compose builds those in ``built``, from these ``files``."""

    learner: str
    shards: str
    built: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)


def for_compose(image: str, shard_image: str | None, *, updates: bool, is_typed: bool) -> Images:
    """Returns the images for these options. An image that the user has named is used as it is, and never built."""
    usual_for_shards = image
    if image == IMAGE and shard_image is None and not updates:  # private updates need SciPy
        usual_for_shards = SHARD_IMAGE
    if image != IMAGE or is_typed:
        return Images(learner=image, shards=shard_image or usual_for_shards)
    context = build_context.files()
    tag = build_context.tag_of(context)
    learner = f"{IMAGE}:{tag}"
    shards = shard_image or f"{usual_for_shards}:{tag}"
    built = (learner,) if shard_image or shards == learner else (learner, shards)
    return Images(learner=learner, shards=shards, built=built, files=build_context.in_deployment(context))
