"""The state directory of a site.

    site.key        secret of the site; the keys and random choices of all rows derive from it
    site.state      the site's part of the current round, with its vote, and the outcomes of earlier rounds
    row-N.state     ledger and receipt of row N, as for ``peer``
    progress.json   site list and current round

The ledgers allow a flipped label in several rounds. A site enters a round only if all earlier ones were aborted
(*void*): the sites voted not to send their reports.

A table can be sorted by its label, so no message may show the position of a row. The ids of peers are pseudorandom, and
a site handles its rows in the order of these ids. If a changed table changes the site's application, all peers get new
ids. Otherwise the learner could compare both applications, and see for example which id belongs to the last row.

The default directory is named after the table, so a renamed table would get a new one with empty ledgers, and its
labels could be released again. Therefore the user's state directory has a record of the directories of each site.
"""

import hashlib
import hmac
import os
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

import msgspec

from p2p_labeldp.crypto.identity import derive_seed
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ConfigurationError, LabelAlreadyReleased, refusing_path
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.sites import messages, saved
from p2p_labeldp.optional.sites.endings import Ending
from p2p_labeldp.optional.sites.invitation import Invitation
from p2p_labeldp.optional.sites.messages import Opening
from p2p_labeldp.optional.sites.protocol.site import void_rounds
from p2p_labeldp.optional.sites.saved import Saved
from p2p_labeldp.optional.sites.site_list import SiteList
from p2p_labeldp.protocol.messages import STATE_BYTES
from p2p_labeldp.randomness import Secret
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present
from p2p_labeldp.user_io.user_state import state_directory, state_location

PROGRESS = "progress.json"
LOG = "site.state"


class SiteProgress(msgspec.Struct, frozen=True, kw_only=True):
    """A site's progress in a study, saved in ``progress.json`` so that it can resume after a restart."""

    study: bytes = b""
    """Digest of the invitation whose code the user has typed."""
    table: bytes = b""
    """Keyed hash of the rows. A row is known by its position, so the table must not change after a release."""
    salt: str = ""
    """Part of the seed of each row. Empty for a single row, and if version 0.1.0 made the rows' state files."""
    ledgers: tuple[str, ...] = ()
    """Ids of the rows' state files."""
    sites: bytes = b""
    opening: Opening | None = None
    """The round that the site has entered, unless it was aborted."""
    began: float = 0.0
    """Opening time of the current round by this computer's clock, Unix seconds."""
    attempts: int = 0
    """Number of aborted rounds in which a label of this site was exchanged."""
    ending: Ending | None = None
    flip_probability: float | None = None
    """That of the last round that the site has entered. Version 0.5.0 stored none."""

    @property
    def bound(self) -> bool:
        """Whether the site is in a round or has exchanged labels, so that it must keep its study, rows and peers."""
        return self.opening is not None or self.attempts > 0


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteRow:
    """One row of a site's table, with the keys, randomness and state file of the peer that represents it."""

    example: Example
    cluster: int
    randomness: Secret
    keys: Keys
    store: Store

    def rounds(self) -> set[str]:
        """Returns the ids (hex) of the rounds in which the label was exchanged."""
        return self.store.ledger().rounds(self.example.label_id)


@dataclass(slots=True, kw_only=True)
class SiteState:
    """A site's keys, rows and progress, loaded from its locked state directory.

    ``rows`` are sorted by the ids of their peers. ``log`` is ``site.state``.
    """

    directory: Path
    keys: Keys
    rows: list[SiteRow]
    progress: Saved[SiteProgress]
    sites: SiteList
    log: Store

    @property
    def state_id(self) -> bytes:
        """The bytes by which a roster recognises the site's state file."""
        return bytes.fromhex(self.log.state_id)[:STATE_BYTES]

    def void(self) -> set[str]:
        """Returns the ids (hex) of the rounds that this site knows to be aborted."""
        return {round_id.hex() for round_id in void_rounds(self.log.facts())}

    def take_list(self, envelope: bytes) -> None:
        """Keeps a received site list if it is newer. Raises what ``SiteList.newest`` raises."""
        newest = self.sites.newest(envelope)
        if newest is not self.sites:
            self.progress.change(sites=newest.envelope)
            self.sites = newest

    def spent(self) -> int:
        """Returns how many labels were exchanged in a round, ignoring rounds that the sites voted not to report."""
        void = self.void()
        return sum(bool(row.rounds() - void) for row in self.rows)

    def attempts(self) -> int:
        """Returns the number of rounds in which labels were exchanged."""
        return len({round_id for row in self.rows for round_id in row.rounds()})


def progress_in(directory: Path) -> SiteProgress:
    """Returns the progress in a state directory, which need not exist. The site can be running."""
    return saved.read(directory / PROGRESS, SiteProgress())


def confirmed(directory: Path, invitation: Invitation) -> bool:
    """Returns whether the user has typed the code of this invitation before."""
    return progress_in(directory).study == invitation.digest


def site_list(directory: Path, invitation: Invitation) -> SiteList:
    """Returns the site list that a site uses. The site can be running."""
    if not confirmed(directory, invitation):
        raise ConfigurationError(
            f"{str(directory)!r} given; use the state directory with which `join` ran for this study", field="--state"
        )
    return SiteList(invitation).newest(progress_in(directory).sites)


@contextmanager
def locked(directory: Path) -> Iterator[None]:
    """Locks a state directory, which is created if it is missing. Raises ``ConfigurationError`` if it is in use."""
    with ExitStack() as stack:
        try:
            directory.mkdir(mode=0o700, exist_ok=True)
            lock = durable_files.open_to_lock(directory)
            stack.callback(os.close, lock)
            durable_files.lock(lock)
        except OSError as exc:
            why = "another `join` runs with it" if isinstance(exc, BlockingIOError) else exc.strerror
            raise ConfigurationError(f"{str(directory)!r} can't be used: {why}", field="--state") from exc
        yield


@contextmanager
def opened(directory: Path, invitation: Invitation, examples: Sequence[Example]) -> Iterator[SiteState]:
    """Opens and locks a state directory, which is created if it is missing.

    Raises:
        ConfigurationError: The directory is in use, or the rows or state files changed after the site entered a round.
        LabelAlreadyReleased: The directory was used in a round of another study.
    """
    with locked(directory), ExitStack() as stack:
        progress = Saved(directory / PROGRESS, progress_in(directory))
        before = progress.now
        secret = _secret(directory / "site.key")
        table = _table_hash(secret, examples)
        bound = before.bound
        if bound and before.study != invitation.digest:
            raise _of_another_study(directory, before)
        if bound and before.table != table:
            raise ConfigurationError(
                "the rows have changed since they were used in a round; give the same rows in the same order",
                field="TABLE",
            )
        clusters = [int(invitation.clustering.assign(example.features)[0]) for example in examples]
        salt = before.salt if bound else _salt(clusters)
        if before.ledgers and (salt, len(examples)) != (before.salt, len(before.ledgers)):
            _remove_unused_peers(directory, secret, before, examples[0].label_id)
            progress.change(salt=salt, ledgers=())
        rows = []
        for number, (example, cluster) in enumerate(zip(examples, clusters, strict=True), 1):
            randomness, keys, store = _peer(directory, secret, number, salt)
            stack.enter_context(closing(store))
            rows.append(SiteRow(example=example, cluster=cluster, randomness=randomness, keys=keys, store=store))
        ledgers = tuple(row.store.state_id for row in rows)
        _check_ledgers(directory, before, ledgers)
        own = Keys(Secret(secret).identity())
        if bound and not is_present(directory / LOG, field="--state"):
            raise ConfigurationError(f"{str(directory / LOG)!r} was removed; put it back", field="--state")
        log = stack.enter_context(closing(Store(directory / LOG, peer_id=own.peer_id.hex())))
        if before.study != invitation.digest:
            progress.now = SiteProgress()
        progress.change(study=invitation.digest, table=table, salt=salt, ledgers=ledgers)
        yield SiteState(
            directory=directory,
            keys=own,
            log=log,
            rows=sorted(rows, key=lambda row: row.keys.peer_id),
            progress=progress,
            sites=SiteList(invitation).newest(progress.now.sites),
        )


def _of_another_study(directory: Path, progress: SiteProgress) -> LabelAlreadyReleased:
    """Returns the refusal of a directory. Only the other study can tell whether its round has spent the labels."""
    used = f"{str(directory)!r} was used in a round of another study"
    if progress.attempts or (progress.ending is not None and progress.ending.status is not Exit.FREE):
        return LabelAlreadyReleased(f"{used}, so its labels are spent")
    return LabelAlreadyReleased(
        f"{used}, so its labels may be spent. First run `join` with the invitation of that study; its last line says"
        " whether they are free"
    )


@contextmanager
def row_files(directory: Path, progress: SiteProgress) -> Iterator[list[Store]]:
    """Opens the rows' state files of a locked directory, without its table.

    Raises:
        ConfigurationError: They are not the files that ``progress`` names.
    """
    secret = _secret(directory / "site.key")
    with ExitStack() as stack:
        numbers = range(1, len(progress.ledgers) + 1)
        stores = [stack.enter_context(closing(_peer(directory, secret, n, progress.salt)[2])) for n in numbers]
        _check_ledgers(directory, progress, tuple(store.state_id for store in stores))
        yield stores


def _check_ledgers(directory: Path, progress: SiteProgress, ledgers: tuple[str, ...]) -> None:
    if progress.bound and progress.ledgers != ledgers:
        raise ConfigurationError(
            f"a file row-N.state in {str(directory)!r} was removed or replaced; put it back", field="--state"
        )


def has_rows(directory: Path, examples: Sequence[Example]) -> bool:
    """Returns whether an existing state directory was last opened with these rows. The site can be running."""
    return progress_in(directory).table == _table_hash(_secret(directory / "site.key"), examples)


def remember(directory: Path, invitation: Invitation, site: str) -> None:
    """Adds a directory to those that a site has used in a study. Raises ``OSError`` if the record cannot be written."""
    record = state_directory() / _record_name(invitation, site)
    directory = directory.resolve()
    try:
        used = _read_used_directories(record)
    except ConfigurationError as exc:
        raise OSError(exc.message) from exc
    if directory not in used:
        durable_files.replace(record, b"\0".join(map(os.fsencode, [*used, directory])))


def refuse_second(directory: Path, invitation: Invitation, site: str, examples: Sequence[Example]) -> None:
    """Refuses a directory if the site has used another one that is gone, has the same rows, or was in a round.

    A directory that was moved is not a second one. A directory that is in a round has to finish it.
    """
    known = confirmed(directory, invitation)
    if known and progress_in(directory).bound:
        return
    try:
        record = state_location() / _record_name(invitation, site)
    except FileNotFoundError:  # without a home, ``remember`` fails too, and its caller warns
        return
    for first in _read_used_directories(record):
        if not confirmed(first, invitation):
            if not known:
                raise ConfigurationError(
                    f"missing; {site} has used {str(first)!r} in this study, which is gone. Give its new place. A new "
                    "directory could release the same labels again",
                    field="--state",
                )
        elif first != directory.resolve() and (progress_in(first).bound or has_rows(first, examples)):
            raise ConfigurationError(
                f"missing; {site} has used {str(first)!r} in this study. Give that directory. A new one could release "
                "the same labels again",
                field="--state",
            )


def _record_name(invitation: Invitation, site: str) -> str:
    return f"site-{hashlib.sha256(invitation.digest + site.encode()).hexdigest()[:32]}"


def _read_used_directories(record: Path) -> list[Path]:
    """Reads a record. Null bytes separate its paths, because a path can contain any other byte."""
    try:
        with refusing_path(record, "read", field="--state"):
            paths = record.read_bytes().split(b"\0") if is_present(record) else []
    except ConfigurationError as exc:
        problem = f"missing, and the record of this site's directories is needed instead, but {exc.message}"
        raise ConfigurationError(problem, field="--state") from exc
    return [Path(os.fsdecode(path)) for path in paths]


def _table_hash(secret: bytes, examples: Sequence[Example]) -> bytes:
    content = messages.encode([(example.features, example.label) for example in examples])
    return hmac.digest(derive_seed(secret, "table"), content, "sha256")


def _salt(clusters: list[int]) -> str:
    """Returns a string that changes with the part of a table that an application shows. A single row has no order."""
    return f" of {hashlib.sha256(bytes(clusters)).hexdigest()}" if len(clusters) > 1 else ""


def _peer(directory: Path, secret: bytes, number: int, salt: str) -> tuple[Secret, Keys, Store]:
    randomness = Secret(derive_seed(secret, f"row {number}{salt}"))
    keys = Keys(randomness.identity())
    return randomness, keys, Store(directory / f"row-{number}.state", peer_id=keys.peer_id.hex(), another_roster=True)


def _remove_unused_peers(directory: Path, secret: bytes, before: SiteProgress, label_id: str) -> None:
    """Removes the rows' state files. The ledgers decide whether they are unused: ``before`` can be an older copy."""
    files = []
    for number in range(1, len(before.ledgers) + 1):
        with closing(_peer(directory, secret, number, before.salt)[2]) as store:
            if store.ledger().rounds(label_id):
                raise LabelAlreadyReleased(f"{str(store.path)!r} was used in a round, so its label is spent")
            files.append(store.path)
    for file in files:
        file.unlink()


def _secret(file: Path) -> bytes:
    if not is_present(file, field="--state"):
        durable_files.replace(file, os.urandom(32).hex().encode() + b"\n")
        durable_files.sync(file.absolute().parent.parent)
    with refusing_path(file, "read", field="--state"):
        content = file.read_bytes()
    try:
        return bytes.fromhex(content.decode("ascii"))
    except ValueError as exc:
        raise ConfigurationError(f"{str(file)!r} is damaged; put the site's key back", field="--state") from exc
