"""State file of a peer or learner, an SQLite database.

It holds a log of the current round, from which ``Peer`` and ``Collector`` continue after a restart. A peer's file
also holds its ledger, which records every release of a label and is never erased. A learner's file keeps the signed
manifest of its first round for good, because a key serves only that round's question.

Each event is on disk before the call that stores it returns (WAL, ``synchronous=FULL``), and so before any message that
depends on it is sent. The transaction that records a release also checks it against all earlier ones. A running party
keeps its file locked (``locked_database``), so a second instance with the same file does not start.

At the end of its round a peer erases its log, with the secret of its masks, except for the outcome, the receipt and
the first round of each label id. A learner erases the round's key. Erased data is overwritten in the file
(``secure_delete``). For a run of private updates, a learner's log holds the last checkpoint, and a peer's ledger holds
the epsilon of every round and the last sealed contribution.
"""

import os
import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import get_args

import msgspec

from p2p_labeldp.errors import ConfigurationError, InUse
from p2p_labeldp.events import Event, Flipped
from p2p_labeldp.network import locked_database
from p2p_labeldp.protocol import stored_events
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.stored_events import (
    Abandoned,
    Abstained,
    AcceptedFrom,
    Admitted,
    Checkpoint,
    Closed,
    ContributedAs,
    Departed,
    Described,
    EndedIn,
    Heard,
    Introduced,
    JoinedAs,
    LeftRound,
    OpenedWith,
    Posted,
    Recorded,
    Replied,
    RunClosed,
    RunOpened,
    Summed,
    Visited,
    Waited,
)
from p2p_labeldp.runtime.sockets import open_files
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present

APPLICATION_ID = 0x70326C64  # "p2ld"
WithManifest = OpenedWith | Closed | RunOpened | RunClosed
"""The events by which a learner's log has its round or run."""

_SCHEMA = """
CREATE TABLE owner (peer_id TEXT NOT NULL, state_id TEXT NOT NULL);
CREATE TABLE log (n INTEGER PRIMARY KEY, kind TEXT NOT NULL, fact BLOB NOT NULL);
CREATE TABLE releases (
    label_id TEXT NOT NULL, round_id TEXT NOT NULL, roster TEXT NOT NULL,
    flip_probability REAL NOT NULL, flipped_label INTEGER NOT NULL, peer TEXT NOT NULL, at REAL NOT NULL,
    label_space TEXT NOT NULL DEFAULT '',
    PRIMARY KEY (label_id, round_id, roster)
) WITHOUT ROWID;
CREATE TABLE sums (
    label_id TEXT NOT NULL, round_id TEXT NOT NULL, roster TEXT NOT NULL, epsilon REAL NOT NULL,
    label_space TEXT NOT NULL, num_classes INTEGER NOT NULL, peer TEXT NOT NULL, at REAL NOT NULL, local_epsilon REAL,
    PRIMARY KEY (label_id, round_id, roster)
) WITHOUT ROWID;
CREATE TABLE contributions (
    run_id BLOB NOT NULL, round INTEGER NOT NULL, round_id BLOB NOT NULL, data_id TEXT NOT NULL,
    epsilon REAL NOT NULL, box BLOB NOT NULL, peer TEXT NOT NULL, at REAL NOT NULL,
    PRIMARY KEY (run_id, round)
) WITHOUT ROWID;
CREATE TABLE first_round (manifest BLOB);
"""
SCHEMA_VERSION = 7
"""Version of the tables. An older file is upgraded in one transaction when it is opened, and a newer file is refused.
A change of the tables needs a new version, and a script in ``migrations.state_files``."""

_LEDGERS: dict[type[Event], str] = {Flipped: "releases", Summed: "sums", ContributedAs: "contributions"}
"""Table of each kind of ledger entry. Its columns are the fields of the event."""
_NOT_CHECKPOINTED = (
    # What a learner hears of a single peer. A learner that forgets it can lose a peer or a report, but reveals nothing.
    Heard,
    Introduced,
    Recorded,
    Departed,
    Visited,
    Posted,
    Waited,
    Replied,
    AcceptedFrom,
    Abstained,
    Admitted,
)
"""Events that may stay in the write-ahead log until the next other event, because a party stores so many of them.

After every other event, that log is moved into the state file. Users who move or copy the file after a crash can leave
the log behind. That is a rollback, after which the party could equivocate: a peer could confirm a second list of
members in secure aggregation, and a learner could release a second model for one round. The log also still contains
erased data. This list names the exceptions, so that a new kind of event is safe unless somebody decides otherwise.
"""
_SYSTEM_ERRORS = ("SQLITE_CANTOPEN", "SQLITE_FULL", "SQLITE_IOERR", "SQLITE_NOMEM", "SQLITE_PERM", "SQLITE_READONLY")
"""Errors that say nothing about the content of the file."""


class Store:
    """An open state file. Call it with each event to store.

    Args:
        path: The file, which is created if it is missing.
        peer_id: Id of its peer or learner, hex.
        another_roster: Whether the same flipped label may be released again in another roster.
        label_budget: Largest total epsilon of a label; see ``Ledger``.

    Raises:
        ConfigurationError: The file is in use, belongs to another party or program, or has a newer version.
    """

    def __init__(
        self, path: Path, *, peer_id: str, another_roster: bool = False, label_budget: float | None = None
    ) -> None:
        self.path = path
        self.peer_id = peer_id
        self._another_roster = another_roster
        self._label_budget = label_budget
        fresh = not is_present(path, field="--state")
        try:
            if fresh:  # SQLite would use the umask for its mode, also for the mode of the write-ahead log
                os.close(os.open(path, os.O_CREAT | os.O_EXCL | os.O_RDWR, 0o600))
            self._db = locked_database.connect(path)
        except BlockingIOError as exc:
            raise _in_use_error(path) from exc
        except durable_files.NoLocks as exc:
            raise _unusable_file_error(path, f"can't be used: {exc.strerror}") from exc
        except (OSError, sqlite3.Error) as exc:
            raise _unusable_file_error(path, _explain_open_failure(exc)) from exc
        try:
            self.state_id = self._open(peer_id)
        except sqlite3.Error as exc:
            why = _explain_open_failure(exc)  # before files are closed
            self._db.close()
            if no_locks := durable_files.why_no_locks(path.parent):  # SQLite calls that "locked", or an I/O error
                raise _unusable_file_error(path, f"can't be used: {no_locks}") from exc
            if getattr(exc, "sqlite_errorname", "").startswith(("SQLITE_BUSY", "SQLITE_LOCKED")):
                raise _in_use_error(path) from exc
            raise _unusable_file_error(path, why) from exc
        except ConfigurationError:
            self._db.close()
            raise
        if fresh:
            durable_files.sync(path.parent)

    def _open(self, peer_id: str) -> str:
        db = self._db
        [tables] = db.execute("SELECT count(*) FROM sqlite_master").fetchone()
        empty = not tables  # the file is new, or its creation was interrupted
        if db.execute("PRAGMA application_id").fetchone()[0] != (0 if empty else APPLICATION_ID):
            raise _unusable_file_error(self.path, "is a database of another program; choose another file")
        db.execute("PRAGMA fullfsync=ON")  # otherwise macOS leaves a release in the drive's cache
        db.execute("PRAGMA journal_mode=WAL")
        db.execute("PRAGMA synchronous=FULL")
        db.execute("PRAGMA secure_delete=ON")
        with self._transaction():
            version = db.execute("PRAGMA user_version").fetchone()[0]
            if version > SCHEMA_VERSION:
                readable = f"this program reads versions up to {SCHEMA_VERSION}"
                raise _unusable_file_error(self.path, f"has version {version}; {readable}; update p2p-labeldp")
            scripts = [] if version else [_SCHEMA]
            if 0 < version < SCHEMA_VERSION:
                from p2p_labeldp.migrations.state_files import MIGRATIONS  # migration: upgrades an older file

                scripts += MIGRATIONS[version:]
            for script in scripts:
                for statement in filter(str.strip, script.split(";")):
                    db.execute(statement)
            db.execute(f"PRAGMA user_version={SCHEMA_VERSION}")
            if empty:
                db.execute("INSERT INTO owner VALUES (?, ?)", (peer_id, os.urandom(16).hex()))
                db.execute(f"PRAGMA application_id={APPLICATION_ID}")
            owner, state_id = db.execute("SELECT peer_id, state_id FROM owner").fetchone()
            if owner != peer_id:
                raise _unusable_file_error(
                    self.path, f"is the state file of peer {owner[:16]}; each key needs its own state file"
                )
        db.execute("PRAGMA wal_checkpoint(TRUNCATE)")  # ``read_receipt`` cannot see the write-ahead log
        return str(state_id)

    @contextmanager
    def _transaction(self) -> Iterator[None]:
        self._db.execute("BEGIN IMMEDIATE")
        try:
            yield
        except BaseException:
            if self._db.in_transaction:  # on a full disk SQLite rolls back by itself
                self._db.execute("ROLLBACK")
            raise
        self._db.execute("COMMIT")

    def ledger(self) -> Ledger:
        """All releases of labels so far."""
        return Ledger(_read_all_releases(self._db), another_roster=self._another_roster, budget=self._label_budget)

    def contributions(self) -> list[ContributedAs]:
        """All contributions to private updates so far: the entries of an ``UpdateLedger``."""
        return _read_ledger_entries(self._db, ContributedAs)

    def _insert(self, entry: Event) -> None:
        row = msgspec.structs.asdict(entry) | {"peer": str(entry.peer)}
        columns = ", ".join(row)
        placeholders = ", ".join("?" * len(row))
        self._db.execute(f"INSERT INTO {_LEDGERS[type(entry)]} ({columns}) VALUES ({placeholders})", list(row.values()))  # noqa: S608  constants

    def facts(self) -> list[Event]:
        """The events of the log, the oldest first.

        Raises:
            ConfigurationError: The log can't be read.
        """
        try:
            return [stored_events.decode(row[0]) for row in self._db.execute("SELECT fact FROM log ORDER BY n")]
        except (msgspec.DecodeError, sqlite3.Error) as exc:
            raise _unusable_file_error(self.path, f"can't be read: {exc}") from exc

    def kinds(self) -> set[str]:
        """The class names of the events in the log. This is much cheaper than ``facts``."""
        return {row[0] for row in self._db.execute("SELECT DISTINCT kind FROM log")}

    def __call__(self, event: Event) -> None:
        """Writes an event to disk before it returns, if a restart needs the event.

        Raises:
            PrivacyError: The event is a second release of a label or update. Nothing is written.
            OSError: The file can't be written.
        """
        if not isinstance(event, stored_events.KINDS):
            return
        with self._translate_write_errors():
            with self._transaction():
                if isinstance(event, Flipped | Summed):
                    self._record_release(event)
                elif isinstance(event, ContributedAs):
                    self._record_contribution(event)
                else:
                    self._append(event)
            if not isinstance(event, _NOT_CHECKPOINTED):
                self._db.execute("PRAGMA wal_checkpoint(TRUNCATE)")

    @contextmanager
    def _translate_write_errors(self) -> Iterator[None]:
        try:
            yield
        except sqlite3.Error as exc:  # for example a full disk; a label that can't be recorded is not released
            raise OSError(f"{str(self.path)!r} can't be written: {exc}") from exc

    def _record_release(self, event: Flipped | Summed) -> None:
        if self.ledger().enter(event):
            self._insert(event)

    def _record_contribution(self, event: ContributedAs) -> None:
        """Records a contribution to private updates. Erases the run's earlier ciphertexts, which are never resent."""
        if UpdateLedger(self.contributions()).enter(event):
            self._db.execute("UPDATE contributions SET box = x'' WHERE run_id = ?", (event.run_id,))
            self._insert(event)

    def _append(self, event: Event) -> None:
        match event:
            case Described():  # the peer may yet refuse the new round, and continue the one that it has joined
                self._erase(
                    "kind = 'Described'",
                    keeping=self._last_joined_round() if self._last_joined_round() != event.round_id else None,
                )
            case JoinedAs() if self._last_joined_round() != event.round_id:
                self._erase("", keeping=event.round_id)
            case OpenedWith() | RunOpened():
                self._erase("")
            case Checkpoint():
                self._erase("kind = 'Checkpoint'")
            case RunClosed():
                self._erase("kind = 'RunOpened'")
            case EndedIn() | Abandoned():
                if self._last_joined_round() != event.round_id:
                    return  # the peer never joined this round, so it has released nothing and can try again
                rows = self._db.execute("SELECT fact FROM log WHERE kind = 'JoinedAs' ORDER BY n").fetchall()
                # This overwrites whole pages; a page that stays in use can keep old copies of moved rows.
                self._erase("", keeping=event.round_id)
                for joined in stored_events.after_round(stored_events.decode(row[0]) for row in rows):
                    self._log(joined)
            case LeftRound():
                self._erase("kind != 'LeftRound'")
            case Closed():
                names = ", ".join(repr(kind.__name__) for kind in stored_events.UNTIL_CLOSED)
                self._erase(f"kind IN ({names})")
        self._log(event)

    def _log(self, event: Event) -> None:
        self._db.execute(
            "INSERT INTO log (kind, fact) VALUES (?, ?)", (type(event).__name__, stored_events.encode(event))
        )

    def _erase(self, condition: str, *, keeping: bytes | None = None) -> None:
        """Erases the events that meet an SQL ``condition``, or all if it is empty.

        ``Offered`` events stay, and so does how the peer has read its row for the round with the id ``keeping``.
        """
        rows = self._db.execute("SELECT fact FROM log WHERE kind = 'Described'").fetchall() if keeping else []
        self._db.execute(f"DELETE FROM log WHERE kind != 'Offered' AND ({condition or 1})")  # noqa: S608  constants
        for event in (stored_events.decode(row[0]) for row in rows):
            if isinstance(event, Described) and event.round_id == keeping:
                self._log(event)

    def _last_joined_round(self) -> bytes | None:
        """Returns the id of the last round that the peer joined, or None."""
        joined = _read_last_event(self._db, JoinedAs)
        return None if joined is None else joined.round_id

    def forget(self, *, keeping: bytes | None = None) -> None:
        """Erases the log. Call it when the results of the round are saved elsewhere. The ledger stays.

        So do the ``Described`` event of the run with the id ``keeping``, and the manifest of a learner's first round.
        """
        with self._translate_write_errors():
            with self._transaction():
                self._keep_first_manifest()
                self._erase("", keeping=keeping)
            self._db.execute("PRAGMA wal_checkpoint(TRUNCATE)")

    def _keep_first_manifest(self) -> None:
        events = (_read_last_event(self._db, kind) for kind in get_args(WithManifest))
        manifests = [event.manifest for event in events if event is not None]
        if manifests and self.first_manifest() is None:
            self._db.execute("DELETE FROM first_round")
            self._db.execute("INSERT INTO first_round VALUES (?)", manifests[:1])

    def has_served(self) -> bool:
        """Whether the key may have finished a round as a learner."""
        return self._db.execute("SELECT 1 FROM first_round").fetchone() is not None

    def first_manifest(self) -> bytes | None:
        """The signed manifest of the first round that the learner has finished; None if it is not known."""
        row = self._db.execute("SELECT manifest FROM first_round").fetchone()
        return None if row is None else row[0]

    def replace_lost_file(self) -> None:
        """Records that this file takes the place of a lost one, in which a learner may have finished rounds."""
        if not self.has_served():
            with self._translate_write_errors():
                self._db.execute("INSERT INTO first_round VALUES (NULL)")
                self._db.execute("PRAGMA wal_checkpoint(TRUNCATE)")

    def copy_receipt_to(self, file: Path) -> None:
        """Writes a file for ``read_receipt`` that has no flipped label, because people hand over receipts as proof."""
        draft = file.with_name(f"{file.name}.draft")
        draft.unlink(missing_ok=True)
        draft.touch(0o600)
        with self._translate_write_errors(), closing(sqlite3.connect(":memory:", isolation_level=None)) as copy:
            self._db.backup(copy)
            copy.execute("UPDATE releases SET flipped_label = 0")
            copy.execute("DELETE FROM log WHERE kind != 'EndedIn'")
            copy.execute("VACUUM INTO ?", (str(draft),))  # it writes the rows anew, without traces of the old ones
        durable_files.sync(draft)
        draft.replace(file)
        durable_files.sync_name(file)

    def close(self) -> None:
        """Closes and unlocks the file."""
        self._db.close()


def _unusable_file_error(path: Path, why: str, option: str = "--state") -> ConfigurationError:
    return ConfigurationError(f"{str(path)!r} {why}", field=option)


def _in_use_error(path: Path) -> InUse:
    problem = "is in use by another instance of this party; each party needs its own key"
    return InUse(f"{str(path)!r} {problem}", field="--state")


def _explain_open_failure(error: OSError | sqlite3.Error) -> str:
    """Returns the cause of a failure and its remedy. SQLite has one text for every file that it cannot open."""
    if open_files.are_used_up():
        return f"can't be opened: too many open files; {open_files.REMEDY}"
    name = getattr(error, "sqlite_errorname", "SQLITE_ERROR")
    if isinstance(error, OSError) or name.startswith(_SYSTEM_ERRORS):
        return f"can't be opened: {error}"
    return f"is not a state file: {error}"


def _read_last_event[Entry: Event](db: sqlite3.Connection, kind: type[Entry]) -> Entry | None:
    """Returns the last event of a kind in the log, or None."""
    row = db.execute("SELECT fact FROM log WHERE kind = ? ORDER BY n DESC LIMIT 1", (kind.__name__,)).fetchone()
    event = None if row is None else stored_events.decode(row[0])
    return event if isinstance(event, kind) else None


def _read_ledger_entries[Entry: Event](db: sqlite3.Connection, kind: type[Entry]) -> list[Entry]:
    """Reads a ledger. An older file that is not upgraded can lack the table, or columns that have a default."""
    names = [name for [name] in db.execute("SELECT name FROM pragma_table_info(?)", (_LEDGERS[kind],))]
    rows = db.execute(f"SELECT * FROM {_LEDGERS[kind]} ORDER BY at") if names else ()  # noqa: S608  constants
    return [kind(**dict(zip(names, row, strict=True))) for row in rows]


def _read_all_releases(db: sqlite3.Connection) -> list[Flipped | Summed]:
    return [*_read_ledger_entries(db, Flipped), *_read_ledger_entries(db, Summed)]


@dataclass(frozen=True, slots=True, kw_only=True)
class KeptReceipt:
    """Receipt for a peer's report in its last round. Ids are hex.

    Args:
        receipt: The receipt as the learner signed it.
        flips: Flip probabilities with which the label was released in that round, by roster (hex).
        sums: Epsilons of the masked sums that included the label in that round, by roster (hex).
        label_id: Name of that label.
        ledger: All releases in the state file, also those of other rounds, except for the rounds of a study that its
            sites voted to abort.
    """

    peer_id: str
    round_id: str
    receipt: bytes
    flips: dict[str, float]
    sums: dict[str, float] = field(default_factory=dict)
    label_id: str = ""
    ledger: Ledger = field(default_factory=Ledger, compare=False)


def read_receipt(path: Path) -> KeptReceipt:
    """Reads the receipt from a peer's state file. It writes and locks nothing, so the peer can be running.

    Raises:
        ConfigurationError: The file is not a state file, or the peer's last round ended without a report.
    """
    try:
        with closing(sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro&immutable=1", uri=True)) as db:
            if db.execute("PRAGMA application_id").fetchone()[0] != APPLICATION_ID:
                raise _unusable_file_error(path, "is not a state file", "--receipt")
            [peer_id] = db.execute("SELECT peer_id FROM owner").fetchone()
            ended = _read_last_event(db, EndedIn)
            if ended is None:
                raise _unusable_file_error(path, "contains no receipt: the peer has not finished a round", "--receipt")
            if not ended.receipt:
                why = f"the peer's last round ended as {ended.outcome.value!r}"
                raise _unusable_file_error(path, f"contains no receipt: {why}", "--receipt")
            joined = _read_last_event(db, JoinedAs)
            void = {round_id.hex() for round_id in (() if joined is None else joined.void)}
            releases = [release for release in _read_all_releases(db) if release.round_id not in void]
    except (sqlite3.Error, ValueError, TypeError) as exc:  # a null character in the path; an unknown event or column
        raise _unusable_file_error(path, f"is not a state file: {exc}", "--receipt") from exc
    last = [release for release in releases if release.round_id == ended.round_id.hex()]
    return KeptReceipt(
        peer_id=peer_id,
        round_id=ended.round_id.hex(),
        receipt=ended.receipt,
        flips={release.roster: release.flip_probability for release in last if isinstance(release, Flipped)},
        sums={release.roster: release.epsilon for release in last if isinstance(release, Summed)},
        label_id=last[-1].label_id if last else "",
        ledger=Ledger(releases),
    )
