"""The invitation: a study's description, a table ``[added]``, and the signature of its coordinator (the *office*).

It is TOML and has no secret. Anyone can sign one, so a site accepts it only with the study code, a fingerprint that it
gets out of band (``codes``).

With more than two classes, it allows a range of flip probabilities (``flips``). The lower end of that range is a
comment in the last line that the signature covers.
"""

import hashlib
import json
import re
import reprlib
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec
import numpy as np
from msgspec import Meta

from p2p_labeldp.config import text_files
from p2p_labeldp.crypto.envelope import OVERHEAD_BYTES
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.defaults import LEAST_EXCHANGE_SECONDS
from p2p_labeldp.errors import ConfigurationError, ProtocolError
from p2p_labeldp.mechanisms.randomized_response import check_flip_probability, local_epsilon
from p2p_labeldp.optional.sites.limits import MAX_CLUSTERS
from p2p_labeldp.optional.sites.study import Part, Study

KIND = "invitation"
PROTOCOL = 3
_OLD_PROTOCOLS = 1, 2  # in the invitations of versions 0.1.0 and 0.2.0
OLD_STUDY = "this study has the protocol of version 0.2.0 or earlier, and cannot go on"
MAX_BYTES = 1 << 19
FIELD = "INVITATION"
_LEAST_FLIP = "\n# least flip probability, if all sites accept it: "
_SIGNATURE = '\nsignature = "'

HexId = Annotated[str, Meta(pattern=r"\A[0-9a-f]{64}\Z")]


class Added(Part, frozen=True, kw_only=True):
    """Values that ``invite`` adds to a study's description.

    ``random`` is a salt, so that an attacker cannot prepare two invitations with the same code in advance.
    """

    protocol: int
    random: str
    learner: HexId
    relays: tuple[HexId, ...]
    flip_probability: float
    centres: Annotated[list[list[float]], Meta(max_length=MAX_CLUSTERS)]
    """Centres of the clusters. The range of each feature is scaled to 0 to 1."""
    adversary: Literal["malicious"] | None = None
    """The threat model of the rounds. Invitations of the old protocols name none."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Invitation:
    """A verified invitation. ``digest`` identifies the study; ``office``, ``learner`` and ``relays`` are key ids.

    ``is_old`` is set if the invitation has the protocol of version 0.1.0 or 0.2.0. Such a study has no further round,
    and only ``migrations.sites`` opens what it has stored.

    All sites accept ``flip_probability``. If there is a ``least_flip_probability``, a round can have any flip
    probability between the two.
    """

    digest: bytes
    study: Study
    office: bytes
    learner: bytes
    relays: tuple[bytes, ...]
    flip_probability: float
    clustering: Clustering
    is_old: bool = False
    least_flip_probability: float | None = None

    @property
    def flip_range(self) -> tuple[float, float]:
        """The smallest and the largest flip probability that a round can have."""
        if self.least_flip_probability is None:
            return self.flip_probability, self.flip_probability
        return self.least_flip_probability, self.flip_probability

    @property
    def local_epsilon(self) -> float:
        """Epsilon that holds whatever all other parties do."""
        return local_epsilon(self.flip_range[0], len(self.study.classes))


def text_of(file: str | Path, field: str) -> str:
    """Reads a short text file. Line ends do not matter, because mail programs change them."""
    return text_files.read(file, field=field, most=MAX_BYTES)


def study_in(text: str) -> Study:
    """Parses the coordinator's description of a study."""
    study = _convert_section(_toml(text), Study)
    _check_phases(study)
    return study


def _check_phases(study: Study) -> None:
    if study.phase_seconds < LEAST_EXCHANGE_SECONDS:
        raise ConfigurationError(
            f"{study.phase_seconds:g} given; {LEAST_EXCHANGE_SECONDS:g} or more is needed", field="phase_seconds"
        )


def sign(description: str, added: Added, keys: Keys, *, least_flip_probability: float | None = None) -> str:
    """Returns the text of an invitation: the description, the table ``[added]`` and the coordinator's signature."""
    values = (
        f"{key} = {json.dumps(value)}" for key, value in msgspec.structs.asdict(added).items() if value is not None
    )
    text = "\n".join([description.rstrip(), "", "[added]", *values])
    if least_flip_probability is not None and least_flip_probability < added.flip_probability:
        text += f"{_LEAST_FLIP}{least_flip_probability!r}"
    return f'{text}{_SIGNATURE}{keys.sign(KIND, text.encode())[:OVERHEAD_BYTES].hex()}"\n'


def read(file: str | Path) -> Invitation:
    """Reads and verifies the file of an invitation."""
    return opened(text_of(file, FIELD))


def read_current(file: str | Path) -> Invitation:
    """Like ``read``, but raises ``ConfigurationError`` for an invitation of an old protocol."""
    invitation = read(file)
    if invitation.is_old:
        raise ConfigurationError(f"{OLD_STUDY}; the office must write a new invitation with `invite`", field=FIELD)
    return invitation


def opened(text: str) -> Invitation:
    """Verifies and parses an invitation. Raises ``ConfigurationError`` if it was changed or its study is impossible."""
    body, _, signature = text.rstrip().rpartition(_SIGNATURE)
    try:
        envelope = bytes.fromhex(signature.removesuffix('"')) + body.encode()
        signed = Keys.verify(KIND, envelope)
        tree = _toml(signed.payload.decode())
    except (ValueError, ProtocolError) as exc:
        raise ConfigurationError(
            "the file is not signed, or was changed; ask the office for the file that `invite` wrote", field=FIELD
        ) from exc
    added_tree = tree.pop("added", {})
    if isinstance(added_tree, dict) and (protocol := added_tree.get("protocol")) not in (*_OLD_PROTOCOLS, PROTOCOL):
        raise ConfigurationError(
            f"protocol {reprlib.repr(protocol)} given; this program uses protocol {PROTOCOL}; install the version "
            "that the study office uses",
            field=FIELD,
        )
    study = _convert_section(tree, Study)
    added = _convert_section(added_tree, Added)
    is_old = added.protocol != PROTOCOL or added.adversary is None
    if not is_old:  # version 0.1.0 allowed shorter phases
        _check_phases(study)
    if len(added.relays) != len(study.relays):
        raise ConfigurationError("the invitation does not have one id for each relay; ask for a new one", field=FIELD)
    if added.learner in (*added.relays, signed.peer_id.hex()):
        raise ConfigurationError(
            "the learner has the same key as a relay or as the office that signed the invitation; the learner must "
            "be a separate party",
            field="learner.id",
        )
    check_flip_probability(added.flip_probability, len(study.classes))
    low, high = np.array([feature.range for feature in study.features.values()]).T
    centres = {"centroids": added.centres, "cluster_of_centroid": range(len(added.centres))}
    return Invitation(
        digest=hashlib.sha256(envelope).digest(),
        study=study,
        office=signed.peer_id,
        learner=bytes.fromhex(added.learner),
        relays=tuple(map(bytes.fromhex, added.relays)),
        flip_probability=added.flip_probability,
        clustering=Clustering.from_payload({"mean": low, "scale": high - low, **centres}),
        is_old=is_old,
        least_flip_probability=None if is_old else _least_flip(body, added),
    )


def _least_flip(signed_text: str, added: Added) -> float | None:
    _, is_there, text = signed_text.rpartition(_LEAST_FLIP)
    if not is_there or "\n" in text:
        return None
    with suppress(ValueError):
        flip = float(text)
        if 0 <= flip <= added.flip_probability:
            return flip
    raise ConfigurationError(
        f"least flip probability {reprlib.repr(text)} given; it must be from 0 to {added.flip_probability:g}; ask the"
        " office for a new invitation",
        field=FIELD,
    )


def _toml(text: str) -> dict[str, Any]:
    try:
        return text_files.toml(text)
    except ValueError as exc:
        raise ConfigurationError(f"the file is not valid TOML: {exc}", field="study") from exc


def _convert_section[T](tree: Any, kind: type[T]) -> T:
    try:
        return msgspec.convert(tree, kind)
    except msgspec.ValidationError as exc:
        problem, _, path = str(exc).partition(" - at `$.")
        for key in re.findall(r"\w+", path):
            tree = tree.get(key, tree) if isinstance(tree, dict) else tree
        prefix = "" if isinstance(tree, dict) else f"{reprlib.repr(tree)} given; "
        raise ConfigurationError(
            f"{prefix}{problem[0].lower()}{problem[1:200]}; docs/optional/sites.md lists the keys",
            field=path.rstrip("`") or "study",
        ) from exc
