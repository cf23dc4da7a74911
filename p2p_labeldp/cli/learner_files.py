"""The key file and the result directory of ``learner``, which it chooses if its command names none.

Peers spend their labels once, so a learner must be able to continue its round and to save it:

- The directory is ``results-`` and a digest of the options that describe the round, in the working directory.
- If that directory has a result, or the note of an unfinished round (``results.unfinished``), the key is that round's.
  It is found by its id, so both the directory and the state directory can be moved.
- Otherwise the key is in the user's state directory, because a result is made to be shared. It is filed under a digest
  of the result's path, so a round also survives the loss of its directory. Each round gets a new key.

Another spelling or another working directory gives another directory, and so a new key. Its round would take the port
of the interrupted one, whose peers would then wait in vain. So the command is noted beside its key, and such a restart
is refused until the interrupted round has expired.
"""

import hashlib
import json
import os
import shlex
import time
from contextlib import closing, suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from p2p_labeldp.cli.options import round_source
from p2p_labeldp.cli.options.manifest_file import proposal_in
from p2p_labeldp.cli.output.next_commands import command_line
from p2p_labeldp.cli.usage.learner import LearnerOptions
from p2p_labeldp.config.changes import parsed
from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.network import kept_round, key_state
from p2p_labeldp.network.kept_round import KeptRound
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.randomness import secure
from p2p_labeldp.reports.terminal.layout import TO_COPY
from p2p_labeldp.results import run_directory, unfinished
from p2p_labeldp.runtime.address import parse_place
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import files_in, is_present
from p2p_labeldp.user_io.user_state import state_directory, state_location

_LEARNERS = "learners"  # in the state directory, with a folder of numbered keys for each path of a result
_COMMAND = "command.json"  # in the folder of a chosen key


@dataclass(frozen=True, slots=True)
class _OpeningCommand:
    """The ``words`` of the command that has opened a round on a ``port``, and its working ``directory``."""

    port: int
    directory: str
    words: list[str]


@dataclass(frozen=True, slots=True)
class _KeyState:
    """The unfinished ``round`` in a key's state file, and whether the key ``has_served`` one to its end.

    Both are unknown if the file is locked or damaged, which the learner reports when it opens it.
    """

    round: KeptRound | None = None
    has_served: bool = False
    is_unknown: bool = False


_UNUSED = _KeyState()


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
    """Returns the key of the round that belongs to this directory, or a new one."""
    with refusing_path(out, "written", field="--out"):
        place = str(out.resolve())
    if (noted := _noted_key(out, options)) is not None:
        return noted
    try:
        if (signer := _key_with_id(run_directory.learner_of(out))) is not None:
            return signer
        folder = state_directory() / _LEARNERS / _digest(place)[:16]
        durable_files.create_directory(folder, mode=0o700)
        key = _latest_key(folder)
        state = _state_of(key)
        if is_present(out / "result.json", field="--out"):  # of no chosen key, so the directory will be refused
            return _created(key)
        if state.has_served if state.round is None else _is_given_up(state.round):
            key, state = folder / f"{int(key.stem) + 1}.key", _UNUSED
        if not (state.round and state.round.has_peers):
            _refuse_awaited_port(folder.parent, options)
        return _created(key)
    except OSError as exc:
        problem = f"missing, and none can be kept in the state directory: {exc}"
        raise ConfigurationError(f"{problem}; give a key that `p2p-labeldp keygen` made", field="--key") from exc


def _noted_key(out: Path, options: LearnerOptions) -> Path | None:
    """Returns the chosen key whose round this directory waits for. Its claim refuses any other key."""
    note = unfinished.note_in(out)
    if note is None or (key := Path(note.key)).parent.parent.name != _LEARNERS:  # the user's own key must be given
        return None
    if not os.path.lexists(key):
        key = _key_with_id(note.learner) or key
    state = _state_of(key)
    if state.round is None:
        return key if state.is_unknown else None
    command = _command_in(key.parent)
    is_same_command = command is not None and command.words == list(options.command_words)  # the date may be wrong
    return None if note.has_expired and _is_given_up(state.round) and not is_same_command else key


def _key_with_id(learner: str | None) -> Path | None:
    """Returns the chosen key in the state directory that has this id (hex), or None."""
    for key in (state_location() / _LEARNERS).glob("*/*.key") if learner else ():
        with suppress(ConfigurationError):  # the damaged key of another round must not stop this one
            if keys_of(str(key))[1] == learner:
                return key
    return None


def _latest_key(folder: Path) -> Path:
    numbers = [int(key.stem) for key in files_in(folder, "*.key", field="--key") if key.stem.isdecimal()]
    return folder / f"{max(numbers, default=1)}.key"


def _created(key: Path) -> Path:
    if not is_present(key, field="--key"):
        durable_files.create(key, secure().to_hex().encode() + b"\n")
    return key


def _is_given_up(kept: KeptRound) -> bool:
    """Whether a round has expired with no label spent, so that a new one loses nothing."""
    return time.time() >= kept.expires and not kept.is_spent


def _refuse_awaited_port(learners: Path, options: LearnerOptions) -> None:
    """Raises ``ConfigurationError`` if peers wait at this command's port for a key in the folder ``learners``."""
    port = _port_of(options)
    for folder in files_in(learners, "*", field="--key") if port else ():
        command = _command_in(folder)
        if command is None or command.port != port:
            continue
        key = _latest_key(folder)
        if (kept := _state_of(key).round) is not None and kept.has_peers and time.time() < kept.expires:
            options.serving.say_always(f"the interrupted round was opened in {command.directory} with this command:")
            options.serving.say_always(f"{TO_COPY}{command_line(command.words)}")
            raise ConfigurationError(
                f"the peers of an interrupted round wait at the port {port}, and this command would not continue it."
                f" To continue or end that round, run the command above in its directory, or anywhere with --key"
                f" {shlex.quote(str(key))}; otherwise choose another port",
                field="--listen",
            )


def _command_in(folder: Path) -> _OpeningCommand | None:
    with suppress(OSError, ValueError, TypeError):
        return _OpeningCommand(**json.loads((folder / _COMMAND).read_bytes()))
    return None


def _port_of(options: LearnerOptions) -> int:
    return parse_place(options.listen, field="--listen")[1]


def _state_of(key: Path) -> _KeyState:
    if not key_state.has_state(key):
        return _UNUSED
    try:
        with closing(round_source.learner_store(str(key), state=None, used=None, new_state=False)) as store:
            return _KeyState(kept_round.of(store), has_served=store.has_served())
    except ConfigurationError:
        return _KeyState(is_unknown=True)


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()
