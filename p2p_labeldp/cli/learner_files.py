"""The key file and the result directory of ``learner``, which it chooses if its command names none.

Peers spend their labels once, so a learner must be able to continue its round and to save it. Both choices therefore
follow from the command alone, and the same command finds them again:

- The directory is ``results-`` and a digest of the options that describe the round, in the working directory.
- The key is in the user's state directory, under a digest of the result's path, because a result is made to be shared.
  Each round gets a new key, so that a peer which still waits for an earlier round never takes it for that one.

Another spelling or another working directory can thus give a new key. Its round would take the port of the interrupted
one, whose peers would then wait in vain. So the command is noted beside its key, and such a restart is refused.
"""

import hashlib
import json
import os
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from p2p_labeldp.cli.options import round_source
from p2p_labeldp.cli.options.manifest_file import proposal_in
from p2p_labeldp.cli.output.next_commands import command_line
from p2p_labeldp.cli.usage.learner import LearnerOptions
from p2p_labeldp.config.changes import parsed
from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.events import Event
from p2p_labeldp.network import key_state
from p2p_labeldp.network.collector_host import stored_round
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.stored_events import Admitted, Recorded, Rostered
from p2p_labeldp.randomness import secure
from p2p_labeldp.reports.terminal.layout import TO_COPY
from p2p_labeldp.runtime.address import parse_place
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.user_state import state_directory

_COMMAND = "command.json"  # in the folder of a chosen key


@dataclass(frozen=True, slots=True)
class _OpeningCommand:
    """The ``words`` of the command that has opened a round on a ``port``, and its working ``directory``."""

    port: int
    directory: str
    words: list[str]


@dataclass(frozen=True, slots=True)
class LearnerFiles:
    """The file with a learner's ``key``, and the directory ``out`` for its result."""

    key: str
    out: str

    def note_command(self, options: LearnerOptions) -> None:
        """Writes the command beside a chosen key. Call it when the learner listens."""
        if options.key is None:
            command = _OpeningCommand(_port_of(options), os.getcwd(), list(options.command_words))
            durable_files.replace(Path(self.key).with_name(_COMMAND), json.dumps(asdict(command)).encode())

    def say_chosen(self, options: LearnerOptions) -> None:
        """Names those that the command does not."""
        if options.out is None:
            options.serving.say_always(f"the result will be saved in {self.out}")
        if options.key is None:
            options.serving.say(f"the learner's secret key is {self.key}")


def of(options: LearnerOptions) -> LearnerFiles:
    """Returns the files of this command. It creates a key if one is needed.

    Raises:
        ConfigurationError: A given file cannot be read, there is no place for a key, or the peers of an interrupted
            round wait at this port.
    """
    out = _directory_for(options) if options.out is None else options.out
    return LearnerFiles(str(_key_for(Path(out), options)) if options.key is None else options.key, out)


def _directory_for(options: LearnerOptions) -> str:
    """Options that only concern the output or the monitoring do not count, so that a restart can change them."""
    described = {
        "source": os.path.normpath(options.configuration),
        "set": sorted(options.overrides or (), key=lambda override: parsed(override).key),
        "listen": options.listen,
        "key": options.key and keys_of(options.key)[1],
        "manifest": options.manifest and proposal_in(options.manifest).envelope.hex(),
        **options.table.as_given(),
        **{name: value for name, value in asdict(options.settings).items() if value is not None},
    }
    if options.kind == "study":
        with (
            refusing_path(options.configuration, "read", field="INVITATION"),
            open(options.configuration, "rb") as file,
        ):
            described["source"] = hashlib.file_digest(file, "sha256").hexdigest()
    # Without the unset options, so that an update which adds one finds the same directory.
    given = {name: value for name, value in described.items() if value not in (None, [], (), {})}
    return f"results-{_digest(given)[:8]}"


def _key_for(out: Path, options: LearnerOptions) -> Path:
    """Returns the latest of the numbered keys for this directory, or the next one if its round is over and gone."""
    with refusing_path(out, "written", field="--out"):
        place = str(out.resolve())
    try:
        folder = state_directory() / "learners" / _digest(place)[:16]
        durable_files.create_directory(folder, mode=0o700)
        number = _latest_number(folder)
        if _is_done_with(folder / f"{number}.key", out):
            number += 1
        key = folder / f"{number}.key"
        if not (_has_peers(key) or (out / "result.json").exists()):
            _refuse_awaited_port(folder.parent, options)
        if not key.exists():
            durable_files.create(key, secure().to_hex().encode() + b"\n")
    except OSError as exc:
        problem = f"missing, and none can be kept in the state directory: {exc}"
        raise ConfigurationError(f"{problem}; give a key that `p2p-labeldp keygen` made", field="--key") from exc
    return key


def _latest_number(folder: Path) -> int:
    return max((int(key.stem) for key in folder.glob("*.key") if key.stem.isdecimal()), default=1)


def _refuse_awaited_port(learners: Path, options: LearnerOptions) -> None:
    """Raises ``ConfigurationError`` if peers wait at this command's port for a key in the folder ``learners``."""
    port = _port_of(options)
    for noted in sorted(learners.glob(f"*/{_COMMAND}")) if port else ():
        try:
            command = _OpeningCommand(**json.loads(noted.read_bytes()))
        except OSError, ValueError, TypeError:
            continue
        if command.port == port and _has_peers(noted.with_name(f"{_latest_number(noted.parent)}.key")):
            options.serving.say_always(f"the interrupted round was opened in {command.directory} with this command:")
            options.serving.say_always(f"{TO_COPY}{command_line(command.words)}")
            raise ConfigurationError(
                f"the peers of an interrupted round wait at the port {port}, and this command would not continue it."
                " To continue or end that round, run the command above in its directory; otherwise choose another port",
                field="--listen",
            )


def _port_of(options: LearnerOptions) -> int:
    return parse_place(options.listen, field="--listen")[1]


def _has_peers(key: Path) -> bool:
    """Whether a key has an unfinished round that somebody has joined."""

    def shows_a_peer(event: Event) -> bool:
        return isinstance(event, Rostered | Admitted) or (isinstance(event, Recorded) and bool(event.records))

    return _holds_for_state(key, lambda store: any(map(shows_a_peer, store.facts())))


def _is_done_with(key: Path, out: Path) -> bool:
    """Whether a key was used, and has neither an unfinished round nor a result in ``out`` to tell peers about."""
    return not (out / "result.json").exists() and _holds_for_state(key, lambda store: stored_round(store) is None)


def _holds_for_state(key: Path, condition: Callable[[Store], bool]) -> bool:
    """Whether a key has a state file that meets the condition."""
    if not key_state.has_state(key):
        return False
    with (
        suppress(ConfigurationError),  # of a locked or damaged file, which its learner reports when it opens it
        closing(round_source.learner_store(str(key), state=None, used=None, new_state=False)) as store,
    ):
        return condition(store)
    return False


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()
