"""Keys, ledgers and state files are on disk, with their folders, before anything relies on them.

A peer whose ledger is lost in a power failure could release its label a second time. A test cannot cut the power, so
these tests record each ``os.fsync``, and count as safe only what POSIX then promises: the bytes that a file had when it
was synced, and the names that a directory had. SQLite syncs the content of its files itself; its settings are tested in
``network/store/test_files.py``.
"""

import errno
import os
import stat
from contextlib import closing
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.features import WINDOWS, has_mode, needs
from support.inputs.stored_events import ME
from support.rounds import five_sites
from support.rounds.own_nodes import Note

from p2p_labeldp.api import parties
from p2p_labeldp.cli import keygen, shard
from p2p_labeldp.cli.dialogue import earlier_answers, own_folder
from p2p_labeldp.data import row_order
from p2p_labeldp.data.labels import Example
from p2p_labeldp.deployment import files
from p2p_labeldp.deployment.shard import Shard, ShardContent, ShardPeer
from p2p_labeldp.network import key_state
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.nodes import node_state
from p2p_labeldp.optional.nodes.node_codec import NodeCodec
from p2p_labeldp.optional.sites import office, site_state
from p2p_labeldp.optional.sites.saved import Saved
from p2p_labeldp.optional.sites.site_list import SiteList
from p2p_labeldp.results import run_directory
from p2p_labeldp.user_io import durable_files


class Disk:
    """Knows what would survive a power failure below the directory ``root``."""

    def __init__(self, root):
        self._root = root
        self._sizes = {}  # inode of a file -> its size when it was synced
        self._entries = {}  # inode of a directory -> the inode of each name when it was synced

    def fsync(self, descriptor):
        status = os.fstat(descriptor)
        if stat.S_ISDIR(status.st_mode):
            names = os.listdir(descriptor)
            self._entries[status.st_ino] = {name: os.stat(name, dir_fd=descriptor).st_ino for name in names}
        else:
            self._sizes[status.st_ino] = status.st_size

    def has_content(self, file):
        status = os.stat(file)
        return self._sizes.get(status.st_ino) == status.st_size

    def has_name(self, path):
        """Whether a path would still lead to the same file. Windows cannot sync a directory, so it is not asked to."""
        if WINDOWS or path == self._root:
            return path.exists()
        entries = self._entries.get(path.parent.stat().st_ino, {})
        return entries.get(path.name) == path.stat().st_ino and self.has_name(path.parent)

    def has_file(self, file):
        return self.has_content(file) and self.has_name(file)


@pytest.fixture
def disk(monkeypatch, tmp_path):
    disk = Disk(tmp_path)
    monkeypatch.setattr(os, "fsync", disk.fsync)
    if not WINDOWS:
        monkeypatch.delattr("fcntl.F_FULLFSYNC", raising=False)  # so that macOS uses fsync too
    return disk


@pytest.fixture
def state_directory(monkeypatch, tmp_path):
    """The user's state directory. Neither it nor its parent exists yet."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return tmp_path / "state" / "p2p-labeldp"


# The functions of the module


@needs("syncs of directories")
def test_content_and_name_each_need_their_own_sync(disk, tmp_path):
    """This is also the control of ``Disk``: an ordinary write does not count as safe."""
    file = tmp_path / "file"
    file.write_bytes(b"content")
    assert not disk.has_content(file)

    durable_files.sync(file)
    assert disk.has_content(file)
    assert not disk.has_name(file)

    durable_files.sync_name(file)
    assert disk.has_name(file)


@pytest.mark.parametrize("write", [durable_files.create, durable_files.replace])
def test_a_new_file_is_on_disk_and_only_its_owner_can_read_it(write, disk, tmp_path):
    file = tmp_path / "file"
    write(file, b"two\nlines")
    assert disk.has_file(file)
    assert file.read_bytes() == b"two\nlines"
    assert has_mode(file, 0o600)
    assert list(tmp_path.iterdir()) == [file]


def test_create_keeps_an_existing_file(disk, tmp_path):
    file = tmp_path / "file"
    durable_files.create(file, b"first")
    durable_files.create(file, b"second")
    assert file.read_bytes() == b"first"


def test_replace_keeps_nothing_of_the_old_content_or_of_an_interrupted_attempt(disk, tmp_path):
    file = tmp_path / "file"
    durable_files.replace(file, b"old content")
    (tmp_path / "file.new").write_bytes(b"left behind by a crash")
    durable_files.replace(file, b"new")
    assert file.read_bytes() == b"new"
    assert disk.has_file(file)


def test_content_that_could_not_be_synced_never_gets_the_name(disk, monkeypatch, tmp_path):
    file = tmp_path / "file"
    monkeypatch.setattr(os, "fsync", Mock(side_effect=OSError(errno.ENOSPC, "No space left")))
    with pytest.raises(OSError, match="No space left"):
        durable_files.create(file, b"new")
    assert not file.exists()

    file.write_bytes(b"old")
    with pytest.raises(OSError, match="can't be written: No space left"):
        durable_files.replace(file, b"new")
    assert file.read_bytes() == b"old"


def test_a_new_directory_is_on_disk_with_its_new_parents(disk, tmp_path):
    directory = tmp_path / "a" / "b" / "c"
    durable_files.create_directory(directory, mode=0o700)
    assert disk.has_name(directory)
    assert has_mode(directory, 0o700)


def test_a_directory_can_be_created_in_one_that_may_not_be_read(monkeypatch, tmp_path):
    monkeypatch.setattr(durable_files, "sync", Mock(side_effect=PermissionError))
    durable_files.create_directory(tmp_path / "new")
    assert (tmp_path / "new").is_dir()


def refuse_syncs(monkeypatch, is_kind, code):
    """Makes ``os.fsync`` fail with an error code, for directories or for regular files."""

    def fsync(descriptor):
        if is_kind(os.fstat(descriptor).st_mode):
            raise OSError(code, os.strerror(code))

    monkeypatch.setattr(os, "fsync", fsync)
    monkeypatch.setattr(durable_files, "_warned_devices", set())


def save_a_result(out):
    with run_directory.claimed(out) as directory:
        directory.write_files({"result.json": "{}"})


@needs("syncs of directories")
@pytest.mark.parametrize("code", [errno.EINVAL, errno.ENOTSUP])
@pytest.mark.parametrize(
    "write",
    [
        lambda path: files.write(str(path), public={}, secret={"secrets/shard-0.json": "keys"}),
        save_a_result,
        lambda path: keygen.command.callback(str(path), as_json=False),
        lambda path: key_state.open_beside(path, peer_id=ME).close(),
    ],
    ids=["deployment", "result", "key", "state"],
)
def test_a_file_system_that_cannot_sync_directories_gets_one_warning(write, code, disk, monkeypatch, tmp_path, caplog):
    refuse_syncs(monkeypatch, stat.S_ISDIR, code)
    write(tmp_path / "new")
    assert list(tmp_path.glob("new*"))
    [warning] = caplog.messages
    assert f"{str(tmp_path)!r} cannot sync directories" in warning


@needs("syncs of directories")
@pytest.mark.parametrize(("is_kind", "code"), [(stat.S_ISDIR, errno.EIO), (stat.S_ISREG, errno.EINVAL)])
def test_other_failures_of_a_sync_are_errors(is_kind, code, disk, monkeypatch, tmp_path):
    refuse_syncs(monkeypatch, is_kind, code)
    with pytest.raises(OSError, match=os.strerror(code)):
        keygen.command.callback(str(tmp_path / "ada.key"), as_json=False)


@needs("the module fcntl")
def test_macos_empties_the_drives_cache_and_uses_fsync_only_where_that_is_unsupported(monkeypatch):
    descriptor = 7
    macos = SimpleNamespace(F_FULLFSYNC=51, fcntl=Mock())
    fsync = Mock()
    monkeypatch.setattr(durable_files, "fcntl", macos)
    monkeypatch.setattr(os, "fsync", fsync)
    durable_files.flush(descriptor)
    macos.fcntl.assert_called_once_with(descriptor, macos.F_FULLFSYNC)

    macos.fcntl.side_effect = OSError(errno.EIO, "Input/output error")
    with pytest.raises(OSError, match="Input/output error"):
        durable_files.flush(descriptor)
    fsync.assert_not_called()

    macos.fcntl.side_effect = OSError(errno.ENOTSUP, "Operation not supported")
    durable_files.flush(descriptor)
    fsync.assert_called_once_with(descriptor)


def test_a_lock_excludes_others_until_its_file_is_closed(tmp_path):
    with open(tmp_path / "lock", "ab") as second:
        with open(tmp_path / "lock", "ab") as first:
            durable_files.lock(first.fileno())
            with pytest.raises(BlockingIOError):
                durable_files.lock(second.fileno())
        durable_files.lock(second.fileno())


# Keys


def test_the_key_of_keygen_is_on_disk(disk, tmp_path):
    key = tmp_path / "ada.key"
    keygen.command.callback(str(key), as_json=False)
    assert disk.has_file(key)


def test_a_key_that_a_python_function_creates_is_on_disk(disk, tmp_path):
    key = tmp_path / "new folder" / "ada.key"
    with pytest.warns(UserWarning, match="key"):
        parties.secret_in(key)
    assert disk.has_file(key)


def test_the_keys_of_a_deployment_are_on_disk(disk, tmp_path):
    out = tmp_path / "deployment"
    files.write(str(out), public={}, secret={"secrets/shard-0.json": "keys"})
    assert disk.has_file(out / "secrets" / "shard-0.json")


def test_the_secret_that_decides_which_rows_are_held_out_is_on_disk(disk, state_directory):
    row_order._secret()
    [file] = state_directory.iterdir()
    assert disk.has_file(file)


# Ledgers and state files


def test_the_name_of_a_new_state_file_is_on_disk(disk, tmp_path):
    with closing(Store(tmp_path / "state", peer_id=ME)) as store:
        assert disk.has_name(store.path)


def test_the_record_that_a_key_was_used_is_on_disk(disk, tmp_path):
    with closing(key_state.open_beside(tmp_path / "ada.key", peer_id=ME)):
        assert disk.has_file(tmp_path / "ada.key.used")


def test_the_copy_of_a_receipt_is_on_disk(disk, tmp_path):
    with closing(Store(tmp_path / "state", peer_id=ME)) as store:
        store.copy_receipt_to(tmp_path / "receipt")
    assert disk.has_file(tmp_path / "receipt")


def test_the_folder_of_the_dialogue_is_on_disk(disk, state_directory):
    question = earlier_answers.Question(name="smoker", date="2030-01-01", address="learner:1", classes=("no", "yes"))
    with own_folder.open_or_create() as folder:
        assert disk.has_file(folder.path / "peer.key")
        assert disk.has_file(folder.path / "peer.key.used")
        assert disk.has_name(folder.store.path)

        earlier_answers.record(folder, "label", question)
        assert disk.has_file(folder.path / "questions.json")


def test_the_folder_for_the_ledgers_of_a_shard_is_on_disk(disk, tmp_path):
    member = ShardPeer(key="ab" * 32, port=0, example=ShardContent(features=[1.0], label="no"))
    settings = Shard(learner=f"{ME}@learner:1", classes=["no", "yes"], host="shard", peers=[member])
    shard.inputs_of(settings, member, tmp_path / "ledgers")
    assert disk.has_name(tmp_path / "ledgers")


def test_the_state_of_a_users_node_is_on_disk(disk, tmp_path):
    file = tmp_path / "state"
    codec = NodeCodec(Note)
    with node_state.open_state_file(file, bytes(32), codec) as state:
        assert disk.has_file(file)
        state.save(codec.encode_state("my vote"))
        assert b"my vote" in file.read_bytes()
        assert disk.has_file(file)


def test_a_result_is_on_disk_so_that_its_learner_can_erase_the_reports_from_its_state(disk, tmp_path):
    out = tmp_path / "runs" / "first"
    with run_directory.claimed(out) as directory:
        directory.write_files({"guarantee.json": "{}", "result.json": "{}"})
        assert disk.has_file(out / "guarantee.json")
        assert disk.has_file(out / "result.json")


# Studies among sites


@pytest.fixture
def invitation(site_surroundings):
    return five_sites.new_invitation()


def test_the_state_directory_of_a_site_is_on_disk(invitation, disk, tmp_path):
    directory = tmp_path / "Graz"
    with site_state.opened(directory, invitation, [Example(features=(20.0,), label=0)]):
        assert disk.has_file(directory / "site.key")
        assert disk.has_file(directory / site_state.PROGRESS)
        assert disk.has_name(directory / "row-1.state")
        assert disk.has_name(directory / site_state.LOG)


def test_the_record_of_the_directories_that_a_site_has_used_is_on_disk(invitation, disk, state_directory, tmp_path):
    site_state.remember(tmp_path / "Graz", invitation, "Graz")
    [record] = state_directory.iterdir()
    assert disk.has_file(record)


def test_the_progress_of_a_study_does_not_change_in_memory_unless_it_is_on_disk(tmp_path):
    progress = Saved(tmp_path / "missing folder" / "progress", site_state.SiteProgress())
    with pytest.raises(OSError, match="can't be written"):
        progress.change(study=b"digest")
    assert progress.now == site_state.SiteProgress()


def test_the_site_list_that_the_office_has_signed_is_on_disk(invitation, disk, tmp_path):
    application = five_sites.signed_application(invitation, "Graz")
    office_keys = five_sites.KEYS["office"]
    office._extend_and_save_list("Graz", application, SiteList(invitation), tmp_path / "office.key", office_keys)
    [saved_list] = tmp_path.glob("*.sites")
    assert disk.has_file(saved_list)
