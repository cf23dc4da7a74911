"""The signed guarantee of a run of private updates (``guarantee.json``), and its verification.

File format and signature are those of a round of labels; see ``results.statement``. The statement has the public
parameters from which both epsilons follow, and the digests of the run's files. Nothing in it is trusted.
"""

import hashlib
import json
import math
from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec
from msgspec import UNSET, Meta, UnsetType

from p2p_labeldp.config.saved_runs import ORIGINS
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, ProtocolError, cause, refusing_path
from p2p_labeldp.optional.updates.accounting.epsilon import PlannedRounds
from p2p_labeldp.optional.updates.guarantees import compared_rows
from p2p_labeldp.optional.updates.protocol.manifest import MAX_ROUNDS, Positive, open_federation
from p2p_labeldp.optional.updates.shared_result import (
    CENTRAL_ADVERSARY,
    LOCAL_ADVERSARY,
    Finished,
    LocalLimit,
    SharedResult,
)
from p2p_labeldp.results import json_text, run_files
from p2p_labeldp.results.statement import Check, CheckStatus, Engine, content, untrusted_files
from p2p_labeldp.results.statement.check_result import failed, passed, unchecked
from p2p_labeldp.results.statement.creation import UNSIGNED
from p2p_labeldp.results.statement.verification import Verification, signature_check

EVIDENCE = "evidence.json"
RESULT = "result.json"
COVERED = ("config.json", run_files.COLUMNS, run_files.MODEL, RESULT)
_PARAMETERS = ("population", "sampling_rate", "rounds", "projection", "sigma", "epsilon_direction", "epsilon_magnitude")
_ROUNDING = 1e-6  # relative difference between the accountants of two computers
_MISSING_ROW = "a run in which a peer takes part, with one in which it sends no report"
_CHANGED_ROW = "two runs that differ in the features and the label of one peer"


class StatedEpsilon(msgspec.Struct, frozen=True, kw_only=True):
    """An upper bound on what one adversary learns about the features and the label of one peer."""

    adversary: str
    epsilon: float
    delta: float
    compares: str | UnsetType = UNSET
    """The two runs that a central epsilon compares. Statements before version 0.4.0 do not name them."""


class UpdateStatement(msgspec.Struct, frozen=True, kw_only=True):
    """Signed content of ``guarantee.json``. The parameters have the meaning that they have in the manifest."""

    format: Literal[1]
    pipeline: Literal["updates"]
    learner: str | None
    """Id of the learner that signs, in hex; null if the statement is unsigned."""
    unsigned_because: str | None
    engine: Engine
    run: str | None
    """Id of the run: SHA-256 of the signed manifest, in hex; null if there is none."""
    seed: int | None
    population: Annotated[int, Meta(ge=1, le=10**9)]
    sampling_rate: Annotated[float, Meta(gt=0, le=1)]
    rounds: Annotated[int, Meta(ge=1, le=MAX_ROUNDS)]
    projection: Positive
    sigma: Annotated[float, Meta(ge=0, le=1e100)]
    epsilon_direction: Annotated[float, Meta(ge=1e-6, le=1e5)]
    epsilon_magnitude: Annotated[float, Meta(ge=1e-6, le=1e5)]
    budget: Positive | None
    central: StatedEpsilon
    local: StatedEpsilon
    """The limit for every peer. The value that a peer reached is for the learner only."""
    files: dict[str, str]
    """SHA-256 of configuration, columns, model and result, in hex, by file name."""
    changed_row: StatedEpsilon | UnsetType = UNSET
    """Like ``central``, for a row that is changed instead of missing. Statements before version 0.4.0 lack it."""

    @property
    def claims_privacy(self) -> bool:
        """Whether the run had no seed, and its central epsilon is finite."""
        return self.seed is None and math.isfinite(self.central.epsilon)

    @property
    def largest_epsilon(self) -> float:
        """The central epsilon, which is the main guarantee."""
        return self.central.epsilon


def files(done: Finished, covered: Mapping[str, bytes], *, keys: Keys | None, manifest: bytes | None) -> dict[str, str]:
    """Returns the texts of ``guarantee.json`` and, with a signed ``manifest``, of ``evidence.json``, by file name."""
    result = done.result
    central = partial(StatedEpsilon, adversary=CENTRAL_ADVERSARY, delta=result.central.delta)
    changed = result.central.epsilon_changed_row
    statement = UpdateStatement(
        format=1,
        pipeline="updates",
        learner=None if keys is None else keys.peer_id.hex(),
        unsigned_because=UNSIGNED[result.engine] if keys is None else None,
        engine=result.engine,
        run=None if manifest is None else hashlib.sha256(manifest).hexdigest(),
        seed=result.seed,
        budget=result.local.budget,
        central=central(epsilon=result.central.epsilon, compares=_MISSING_ROW),
        changed_row=UNSET if changed is None else central(epsilon=changed, compares=_CHANGED_ROW),
        local=StatedEpsilon(adversary=LOCAL_ADVERSARY, epsilon=result.local.epsilon, delta=0.0),
        files={name: hashlib.sha256(covered[name]).hexdigest() for name in COVERED},
        **{name: getattr(done.parameters, name) for name in _PARAMETERS},
    )
    # Converted once more, so that 1 becomes 1.0 in float fields, as when the file is read.
    statement = msgspec.convert(_to_plain_values(statement), UpdateStatement, strict=False)
    evidence = {} if manifest is None else {EVIDENCE: json.dumps({"manifest": manifest.hex()}) + "\n"}
    return {content.NAME: content.signed_text(_to_plain_values(statement), keys), **evidence}


def verify(path: str | Path, *, learner: str | None = None) -> Verification[UpdateStatement]:
    """Verifies the directory of a run, or only its ``guarantee.json``. ``learner`` is the expected signer's id in hex.

    Raises:
        ConfigurationError: There is no statement of private updates.
    """
    place = Path(path)
    file = place / content.NAME if place.is_dir() else place
    with refusing_path(file, "read", field="DIR"):
        data = untrusted_files.content_of(file, longest=content.MAX_BYTES)
    statement, public, signature = content.parsed(data, UpdateStatement, _to_plain_values)
    signer = partial(content.signer_of, _to_plain_values(statement), public, signature)
    checks = [
        signature_check(statement, signer, learner=learner),
        _check_central_epsilon(statement),
        _check_local_epsilon(statement),
    ]
    if place.is_dir():
        checks += _check_directory(statement, place)
    else:
        checks.append(unchecked("files", "their digests are stated; this needs the directory of the run"))
    if statement.seed is None:
        text = "no seed is stated; no file can show that the learner added its noise, and kept secret who took part"
    else:
        text = f"known seed {statement.seed}: anyone can compute every update, so no epsilon holds"
    return Verification(statement=statement, checks=[*checks, unchecked("coins", text)])


def _to_plain_values(statement: UpdateStatement) -> Any:
    return json_text.plain(msgspec.to_builtins(statement))


def _check_central_epsilon(statement: UpdateStatement) -> Check:
    stated = statement.central
    sigma = statement.sigma
    planned = PlannedRounds(**{name: getattr(statement, name) for name in _PARAMETERS[:4]})
    try:
        epsilon = planned.epsilon(sigma=sigma, delta=stated.delta) if sigma else math.inf
        changed = planned.epsilon_changed_row(sigma=sigma, delta=stated.delta) if sigma else math.inf
    except (ConfigurationError, ArithmeticError) as exc:
        return failed("central", f"cannot be computed: {exc}")
    central = partial(StatedEpsilon, adversary=CENTRAL_ADVERSARY, delta=stated.delta)
    computed = central(epsilon=epsilon, compares=_MISSING_ROW)
    holds = _is_same_epsilon(stated, computed)
    if holds and statement.changed_row is not UNSET:
        holds = _is_same_epsilon(statement.changed_row, central(epsilon=changed, compares=_CHANGED_ROW))

    text = _describe_epsilon(computed)
    if sigma:
        text += f"; {compared_rows(changed)}"
    return _make_check("central", text, holds=holds)


def _check_local_epsilon(statement: UpdateStatement) -> Check:
    report = statement.epsilon_direction + statement.epsilon_magnitude
    limit = LocalLimit.of(report, rounds=statement.rounds, budget=statement.budget)
    computed = StatedEpsilon(adversary=LOCAL_ADVERSARY, epsilon=limit.epsilon, delta=0.0)
    return _make_check("local", _describe_epsilon(computed), holds=_is_same_epsilon(statement.local, computed))


def _describe_epsilon(computed: StatedEpsilon) -> str:
    rounded = math.ceil(round(computed.epsilon * 1000, 9)) / 1000 if computed.epsilon < 1e12 else computed.epsilon
    return f"epsilon {rounded:.3f} at delta {computed.delta:g}, against {computed.adversary}"


def _is_same_epsilon(stated: StatedEpsilon, computed: StatedEpsilon) -> bool:
    return (
        (stated.adversary, stated.delta) == (computed.adversary, computed.delta)
        and stated.compares in (UNSET, computed.compares)
        and math.isclose(stated.epsilon, computed.epsilon, rel_tol=_ROUNDING)
    )


def _make_check(name: str, text: str, *, holds: bool) -> Check:
    if holds:
        return passed(name, text)
    return failed(name, f"the statement says otherwise, but its parameters give {text}")


def _check_directory(statement: UpdateStatement, directory: Path) -> Iterator[Check]:
    for name in COVERED:
        try:
            digest = untrusted_files.digest_of(directory / name, longest=run_files.MAX_MODEL_BYTES)
            if digest != statement.files.get(name):
                yield failed(name, "differs from the file that was stated")
            elif name == RESULT and not _result_agrees(statement, directory):
                yield failed(name, "has other guarantees than the statement")
            else:
                yield passed(name, "as stated")
        except OSError as exc:
            yield failed(name, f"cannot be read: {exc.strerror}")
    known = {*COVERED, content.NAME, ORIGINS}
    if statement.learner is not None:
        known.add(EVIDENCE)
        learner_id = bytes.fromhex(statement.learner) if _has_hex_learner_id(statement) else b""
        yield _check_manifest(statement, directory / EVIDENCE, learner_id)
    with refusing_path(directory, "listed", field="DIR"):
        others = sorted({path.name for path in directory.iterdir()} - known)
    if others:
        yield unchecked("other files", f"the statement does not cover {', '.join(others[:10])}")


def _has_hex_learner_id(statement: UpdateStatement) -> bool:
    return len(statement.learner or "") % 2 == 0 and set(statement.learner or "") <= set("0123456789abcdef")


def _result_agrees(statement: UpdateStatement, directory: Path) -> bool:
    """Returns whether the result, which the report page shows, claims what the statement does."""
    try:
        result = result_in(directory)
    except ConfigurationError:
        return False
    claimed = result.central.epsilon, result.central.delta, result.local.epsilon, result.seed, result.peers
    central = statement.central
    local = statement.local
    changed = None if statement.changed_row is UNSET else statement.changed_row.epsilon
    stated = central.epsilon, central.delta, local.epsilon, statement.seed, statement.population
    return claimed == stated and result.central.epsilon_changed_row == changed


def fault_of(directory: str | Path) -> str | None:
    """Returns the first reason why a saved run does not pass ``verify``; None if it passes."""
    try:
        checks = verify(directory).checks
    except ConfigurationError as exc:
        return exc.message if exc.field == "DIR" else str(exc)
    return next((f"{check.name}: {check.text}" for check in checks if check.status is CheckStatus.FAILED), None)


def result_in(directory: str | Path) -> SharedResult:
    """Reads ``result.json`` of a run of private updates, or raises ``ConfigurationError``."""
    file = Path(directory) / RESULT
    with refusing_path(file, "read", field="DIR"):
        data = untrusted_files.content_of(file, longest=content.MAX_BYTES)
    try:
        return msgspec.json.decode(data, type=SharedResult, strict=False)  # so that "inf" is a number
    except (ValueError, RecursionError) as exc:
        raise ConfigurationError(f"{str(file)!r} is not a result of private updates: {exc}", field="DIR") from exc


def _check_manifest(statement: UpdateStatement, file: Path, learner: bytes) -> Check:
    """Compares the statement with the manifest, which is what the peers were told."""
    name = "manifest"
    try:
        envelope = bytes.fromhex(json.loads(untrusted_files.content_of(file, longest=content.MAX_BYTES))["manifest"])
        opened = open_federation(envelope, keys=Keys(bytes(32)), learner=learner)  # verifying needs no secret
    except (OSError, ValueError, TypeError, KeyError, RecursionError, ProtocolError) as exc:
        return failed(name, f"{EVIDENCE} has no manifest of this learner: {cause(exc)}")
    if opened.run_id.hex() != statement.run:
        return failed(name, "belongs to another run")
    announced = opened.manifest.budget is not None or statement.engine is Engine.DEPLOYMENT  # else the launcher sets it
    compared = (*_PARAMETERS, "budget") if announced else _PARAMETERS
    if differing := [one for one in compared if getattr(opened.manifest, one) != getattr(statement, one)]:
        return failed(name, f"{', '.join(differing)} not as stated")
    return passed(name, f"signed by the learner, with the stated parameters; run {statement.run}")
