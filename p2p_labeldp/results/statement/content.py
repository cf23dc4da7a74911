"""The statement's fields, file format and signature.

``guarantee.json`` is an object with three keys: ``statement``, ``public`` (the signer's Ed25519 key in hex, or null)
and ``signature`` (in hex, or null). The signature is that of an envelope (``crypto.envelope``) of the kind
``guarantee``. Its payload is the statement as canonical JSON: sorted keys, no white space, ASCII, numbers as Python
writes them, and infinity as ``"inf"``. So the layout of the file does not matter, and the signature fits no other
message.
"""

import json
import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Literal

import msgspec

from p2p_labeldp import config
from p2p_labeldp.crypto import envelope
from p2p_labeldp.crypto.identity import PUBLIC_BYTES, SIGNATURE_BYTES
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.results import json_text, peer_guarantee
from p2p_labeldp.results.adversaries import SITE, RuleClaims, mechanism_code
from p2p_labeldp.results.masked_rounds import group_of
from p2p_labeldp.results.peer_guarantee import PeerGuarantee
from p2p_labeldp.results.result import ViewResult

NAME = "guarantee.json"
KIND = "guarantee"
MAX_BYTES = 64 << 20
"""Maximum size of the file: enough for the receipts' digests of a million peers."""


class Engine(StrEnum):
    """How the round was run."""

    DEPLOYMENT = "deployment"
    """Peers that their owners started."""
    PROCESSES = "processes"
    VIRTUAL = "virtual"
    POPULATION = "population"


class StatedCluster(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """One cluster: its roster, its guarantee, and its number of reports."""

    id: int
    size: int
    flip_probability: float | None
    holding_minimum: int | None
    """Minimum pool size, below which the cluster does not report; null for central mechanisms."""
    delta: float
    epsilon: float
    local_epsilon: float
    reports: int
    roster: str | None
    """SHA-256 of the signed roster, in hex; null if there is none."""
    adversary: Adversary | None = None
    """The roster's ``adversary``, which names its rule. The file has no such key if the roster has none."""


class Statement(msgspec.Struct, frozen=True, kw_only=True):
    """Signed content of ``guarantee.json``: settings, outcomes and guarantees of one run."""

    format: Literal[1]
    learner: str | None
    """Id of the learner that signs, in hex; null if the statement is unsigned."""
    unsigned_because: str | None
    engine: Engine
    round: str | None
    """Id of the round: SHA-256 of the signed manifest, in hex; null if there is none."""
    complete: bool
    seed: int | None
    """Seed of all random choices. Anyone who knows it can compute every flip."""
    num_classes: int
    exchange: str
    mechanism: config.Mechanism
    """Target epsilon or flip probability, and the other settings."""
    policy: config.Policy
    """Limits of the peers in a local run. Deployed peers have their own; then these are the learner's settings."""
    config_hash: str
    versions: dict[str, str]
    peers: int
    outcomes: dict[str, int]
    reports: int
    clusters: list[StatedCluster]
    views: list[ViewResult]
    facts: str
    """SHA-256 of ``facts.jsonl``, in hex."""
    receipts: list[str]
    """SHA-256 of each receipt, in hex, sorted."""
    model: dict[str, str] = {}
    """SHA-256 of each file of the saved model, in hex, by name. The file has no such key if there are none."""
    rule: str = ""
    """Sentences on the weakest rule of the clusters: when epsilon holds, and whether that is proved. The file has no
    such key for other mechanisms than resampling, or if an earlier version wrote it."""

    @property
    def has_groups(self) -> bool:
        """Whether peers added up masked counts. If so, ``clusters`` lists the masking groups, one per roster."""
        return self.mechanism.kind == "masked_counts" and self.engine is not Engine.POPULATION

    @property
    def claims_privacy(self) -> bool:
        """Whether the run had no seed, and every cluster has a finite epsilon."""
        return self.seed is None and all(math.isfinite(cluster.epsilon) for cluster in self.clusters)

    @property
    def largest_epsilon(self) -> float | None:
        """The largest epsilon of any cluster; None if no cluster took part."""
        return max((cluster.epsilon for cluster in self.clusters), default=None)

    @property
    def among_sites(self) -> bool:
        """Whether the round is that of a study."""
        return any(view.view == SITE for view in self.views)

    @property
    def open_to_all(self) -> bool | None:
        """Whether the learner could let anyone join; None for a simulation or a study.

        It follows from the signed settings, so the statements of earlier versions have it too.
        """
        if self.engine is not Engine.DEPLOYMENT or self.among_sites:
            return None
        key = self.policy.enrolment_key
        return key is None or key.lower() == self.learner

    def guarantee_of(self, *clusters: StatedCluster) -> PeerGuarantee | None:
        """Returns what holds for every peer of these clusters; None if there are none."""
        exchange = mechanism_code(self.mechanism.kind, self.exchange) == "resampling"
        return peer_guarantee.of_clusters(clusters, open_to_all=self.open_to_all, exchange=exchange)

    def rule_for(self, *clusters: StatedCluster) -> RuleClaims | None:
        """Returns the rule that the guarantee of these clusters rests on; None unless peers exchanged their labels."""
        guarantee = self.guarantee_of(*clusters)
        return None if guarantee is None else guarantee.rule

    def roster_of(self, cluster: int) -> int:
        """Returns the id of the roster that has the members of a cluster."""
        return group_of(cluster, [group.id for group in self.clusters]) if self.has_groups else cluster

    def signed_flip(self, cluster: StatedCluster) -> float | None:
        """Returns the flip probability that a cluster's roster must have."""
        return (self.num_classes - 1) / max(self.num_classes, 1) if self.has_groups else cluster.flip_probability

    def read_config(self) -> config.Config:
        """Returns the settings as a configuration. Its data set is arbitrary: no number of a statement depends on it.

        Raises:
            ConfigurationError: A value is out of range.
        """
        return config.from_mapping(
            {
                "data": {"name": "digits"},
                "mechanism": msgspec.to_builtins(self.mechanism),
                "exchange": {"kind": self.exchange},
                "policy": msgspec.to_builtins(self.policy),
            }
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Stated:
    """Content of ``guarantee.json``. Its signature is not yet verified; key and signature are None if unsigned."""

    statement: Statement
    public: bytes | None
    signature: bytes | None

    def signer(self) -> bytes | None:
        """Verifies the signature and returns the signer's id, or None if the statement is unsigned.

        Raises:
            AuthenticationFailed: The signature does not match the key and the statement.
        """
        return signer_of(_plain(self.statement), self.public, self.signature)


def signer_of(fields: Any, public: bytes | None, signature: bytes | None) -> bytes | None:
    """Like ``Stated.signer``, for a statement of any pipeline whose ``fields`` are given as plain JSON values."""
    if public is None or signature is None:
        return None
    signed = b"".join((bytes([envelope.VERSION]), public, signature, _canonical(fields)))
    return envelope.open(signed, KIND, max_bytes=len(signed)).peer_id


def to_file(statement: Statement, keys: Keys | None) -> str:
    """Returns the text of ``guarantee.json``, signed if there are keys."""
    return signed_text(_plain(statement), keys)


def signed_text(fields: Any, keys: Keys | None) -> str:
    """Like ``to_file``, for a statement of any pipeline whose ``fields`` are given as plain JSON values."""
    public = signature = None
    if keys is not None:
        signed = keys.sign(KIND, _canonical(fields))
        public = signed[1 : 1 + PUBLIC_BYTES].hex()
        signature = signed[1 + PUBLIC_BYTES : envelope.OVERHEAD_BYTES].hex()
    document = {"statement": fields, "public": public, "signature": signature}
    return json.dumps(document, indent=2, allow_nan=False) + "\n"


def from_file(data: bytes) -> Stated:
    """Reads the text of ``guarantee.json``. Only the canonical form of each value is accepted.

    Raises:
        ConfigurationError: The data is not a statement.
    """
    statement, public, signature = parsed(data, Statement, _plain)
    return Stated(statement=statement, public=public, signature=signature)


def parsed[S](data: bytes, kind: type[S], plain: Callable[[S], Any]) -> tuple[S, bytes | None, bytes | None]:
    """Like ``from_file``, for a statement of any ``kind``, which ``plain`` converts to JSON values.

    Returns the statement, the key and the signature.
    """
    try:
        document = json.loads(data, object_pairs_hook=_once_each, parse_constant=_no_number)
        if not isinstance(document, dict) or set(document) != {"statement", "public", "signature"}:
            raise ConfigurationError("the keys statement, public and signature are needed", field=NAME)
        statement = msgspec.convert(document["statement"], kind, strict=False)  # so that "inf" is a number
        if _canonical(plain(statement)) != _canonical(document["statement"]):
            raise ConfigurationError(
                "has keys or values that are not part of the format of a guarantee statement", field=NAME
            )
        public, signature = (None if document[key] is None else _hex(document[key]) for key in ("public", "signature"))
    except ConfigurationError:
        raise
    except UnicodeDecodeError as exc:
        raise ConfigurationError("is not a statement of a guarantee: it is not JSON", field=NAME) from exc
    except (ValueError, TypeError, RecursionError) as exc:  # json's and msgspec's errors are ValueErrors
        raise ConfigurationError(f"is not a statement of a guarantee: {exc}", field=NAME) from exc
    if (public is None) != (signature is None):
        raise ConfigurationError("has a signature without a key, or a key without a signature", field=NAME)
    if public is not None and (len(public), len(signature or b"")) != (PUBLIC_BYTES, SIGNATURE_BYTES):
        raise ConfigurationError("has a key or signature of the wrong length", field=NAME)
    return statement, public, signature


def as_signed(views: Iterable[ViewResult]) -> list[ViewResult]:
    """Returns guarantees as a statement has them: without the keys that follow from the others."""
    return [msgspec.structs.replace(view, method_code=None, epsilon_at_learner_delta=None) for view in views]


def _canonical(value: Any) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":"), allow_nan=False).encode("ascii")


def _plain(statement: Statement) -> Any:
    fields = msgspec.to_builtins(statement) | {"mechanism": config.written(statement.mechanism)}
    fields["views"] = msgspec.to_builtins(as_signed(statement.views))
    for added in ("model", "rule"):  # earlier versions signed their statements without these keys
        if not fields[added]:
            del fields[added]
    return json_text.plain(fields)


def _once_each(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Rejects repeated keys, because programs differ in which of the values they use."""
    fields = dict(pairs)
    if len(fields) != len(pairs):
        raise ConfigurationError("has a key twice in one JSON object", field=NAME)
    return fields


def _no_number(text: str) -> Any:
    raise ConfigurationError(f"has {text}, which is not allowed as a number", field=NAME)


def _hex(text: Any) -> bytes:
    decoded = bytes.fromhex(text)
    if decoded.hex() != text:
        raise ConfigurationError("hex digits must be lower case and without spaces", field=NAME)
    return decoded
