"""Runs all checks on a statement, with or without the directory of its run.

Nothing in the file is trusted. No file can show whether random choices were random, whether the labels were true, or
whether the learner deleted what it must delete.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from p2p_labeldp.config import saved_sweeps
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, PrivacyError, cause, renaming_field
from p2p_labeldp.results.adversaries import weakest
from p2p_labeldp.results.result import from_json
from p2p_labeldp.results.statement import (
    content,
    directory_checks,
    effects_check,
    evidence_checks,
    recalculation,
    untrusted_files,
)
from p2p_labeldp.results.statement.check_result import Check, CheckStatus, failed, passed, unchecked
from p2p_labeldp.results.statement.content import MAX_BYTES, Stated, Statement
from p2p_labeldp.results.statement.creation import UNSIGNED

if TYPE_CHECKING:
    from p2p_labeldp.network.store import KeptReceipt


class _Signed(Protocol):
    """What the statements of a round of labels and of private updates have in common."""

    @property
    def learner(self) -> str | None: ...
    @property
    def unsigned_because(self) -> str | None: ...
    @property
    def engine(self) -> content.Engine: ...
    @property
    def claims_privacy(self) -> bool: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Verification[Stated: _Signed]:
    """A run's stated guarantee, and the results of all checks on it, in order."""

    statement: Stated
    checks: list[Check]

    @property
    def holds(self) -> bool:
        """Whether no check failed."""
        return all(check.status is not CheckStatus.FAILED for check in self.checks)

    @property
    def private(self) -> bool:
        """Whether the statement holds and protects the data: it has no seed, and its epsilons are finite."""
        return self.holds and self.statement.claims_privacy


def verify(
    path: str | Path, *, learner: str | None = None, receipt: KeptReceipt | None = None
) -> Verification[Statement]:
    """Verifies the guarantee that a run states in ``guarantee.json``.

    Args:
        path: The directory of a run, or only its ``guarantee.json``, for which there are fewer checks.
        learner: Id of the learner that must have signed it, in hex.
        receipt: A peer's receipt for its report, to check that the statement covers that report.

    Raises:
        ConfigurationError: There is no statement, or another file of the run is missing or invalid.
        PrivacyError: The run is that of a user's mechanism, which has no statement.
    """
    place = Path(path)
    file = place / content.NAME if place.is_dir() else place
    try:
        data = untrusted_files.content_of(file, longest=MAX_BYTES)
    except (OSError, ValueError) as exc:  # a path with a null character is a ValueError
        with suppress(OSError, ValueError, ConfigurationError):
            if claim := from_json(untrusted_files.content_of(file.with_name("result.json"), longest=MAX_BYTES)).claim:
                raise PrivacyError(f"this run has no {content.NAME}, because its guarantee is {claim}") from exc
        saved_sweeps.refuse(path, field="DIR")
        reason = exc.strerror if isinstance(exc, OSError) else exc
        raise ConfigurationError(f"{str(file)!r} cannot be read: {reason}", field="DIR") from exc
    with renaming_field({} if place.is_dir() else {content.NAME: repr(str(file))}):  # name the user's file
        stated = content.from_file(data)
    checks = list(_checks(stated, place if place.is_dir() else None, learner=learner, receipt=receipt))
    return Verification(statement=stated.statement, checks=checks)


def _checks(
    stated: Stated, directory: Path | None, *, learner: str | None, receipt: KeptReceipt | None
) -> Iterator[Check]:
    statement = stated.statement
    yield signature_check(statement, stated.signer, learner=learner, receipt=receipt)
    saved = None if directory is None else directory_checks.read(directory)
    yield from recalculation.checks(statement, () if saved is None else saved.result.views)
    yield from _rule(statement, alone=directory is None)
    if directory is None or saved is None:
        closed = ", and that the round was closed," if statement.open_to_all is False else ""
        yield unchecked("facts", f"sizes and counts{closed} can only be checked with the directory of the run")
        if statement.learner is not None:
            yield unchecked("receipts", f"{len(statement.receipts)} stated; this needs the directory of the run")
        if statement.model:
            yield unchecked("model", "its digest is stated; this needs the directory of the run")
    else:
        of_files = list(directory_checks.checks(statement, saved))
        yield from of_files
        yield from evidence_checks.checks(statement, evidence_checks.read(directory), saved.facts)
        of_others = list(directory_checks.further_files(statement, directory))
        are_sound = all(check.status is not CheckStatus.FAILED for check in (*of_files, *of_others))
        if are_sound and (of_effects := effects_check.check(statement, saved, directory)):
            yield of_effects
        yield from of_others
    if receipt is not None:
        yield evidence_checks.check_own(statement, receipt, alone=directory is None)
        if directory is None:
            yield unchecked(
                "cluster size",
                "your receipt names its roster, not the number of members, so this needs the directory of the run. If"
                " the cluster was smaller than stated, only the local epsilon holds",
            )
    yield _randomness(statement)


def _rule(statement: Statement, *, alone: bool) -> Iterator[Check]:
    """Says when epsilon holds, and checks that the statement claims the same.

    The checks of events and evidence compare each cluster's rule with its roster, which is not possible with the file
    ``alone``. The rule of 0.2.0 needs no such check, because no rule claims less.
    """
    name = "rule"
    rule = statement.rule_for(*statement.clusters)
    agreed_pool = any(cluster.adversary for cluster in statement.clusters)
    if rule is None:
        if statement.rule or agreed_pool:
            yield failed(name, "is stated, but no peers exchanged labels in this round")
        return
    text = f"{rule.name}. {rule.holds} {rule.proof}"
    earlier = None
    if statement.rule != rule.signed:  # migration: version 0.3.0 used other words, and earlier ones stated none
        from p2p_labeldp.migrations.statements import earlier_rule

        earlier = earlier_rule(statement.versions, weakest(*(cluster.adversary for cluster in statement.clusters)))
    if statement.rule == earlier != rule.signed:
        text += " The statement has the words of version 0.3.0, which claimed more."
    if statement.rule not in (rule.signed, earlier) and (statement.rule or agreed_pool):
        yield failed(name, f"the statement does not say what follows from the rules of its clusters: {text}")
    elif alone and agreed_pool:
        yield unchecked(name, f"only the directory of the run shows that the rosters have the stated rule: {text}")
    else:
        yield passed(name, text)


def signature_check(
    statement: _Signed, verified: Callable[[], bytes | None], *, learner: str | None, receipt: KeptReceipt | None = None
) -> Check:
    """Checks who signed a statement of either pipeline. ``verified`` verifies the signature and returns the signer."""
    name = "signature"
    try:
        signer = verified()
    except AuthenticationFailed as exc:
        return failed(name, cause(exc))
    if (None if signer is None else signer.hex()) != statement.learner:
        return failed(name, f"by {'no one' if signer is None else signer.hex()}, not by the stated learner")
    engine = statement.engine
    if (signer is None) != (engine in UNSIGNED):
        rule = "the learner must sign" if signer is None else "there is no key to sign with"
        return failed(name, f"{'unsigned' if signer is None else 'signed'}, but with engine {engine.value!r} {rule}")
    reasons = [UNSIGNED[engine] if signer is None else None]
    if signer is None and statement.unsigned_because not in reasons:
        from p2p_labeldp.migrations.statements import EARLIER_UNSIGNED  # migration: earlier versions used other words

        reasons.append(EARLIER_UNSIGNED[engine])
    if statement.unsigned_because not in reasons:
        return failed(name, "the stated reason for no signature is wrong")
    if learner is not None and statement.learner != learner:
        return failed(name, f"by {statement.learner or 'no one'}, not by {learner}")
    if signer is None:
        return unchecked(name, f"unsigned: {statement.unsigned_because}")
    if learner is not None:
        return passed(name, f"by learner {signer.hex()}, as expected")
    if receipt is not None:
        return passed(name, f"by learner {signer.hex()}; the check of your receipt compares it")
    return passed(name, f"by {signer.hex()}; --learner-key ID checks whether this is the expected learner")


def _randomness(statement: Statement) -> Check:
    if statement.seed is not None:
        text = f"known seed {statement.seed}: anyone can compute every flip, so no epsilon holds"
    else:
        text = "no seed is stated; no file can show that the random choices were secret and fair"
    return unchecked("coins", text)
