"""Only "not found" means that a file is absent."""

import os
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.features import needs

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.presence import files_in, is_present

NOBODY = 65534


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("disk").mkdir()
    for name in ("b.key", "a.key", "a.key.state"):
        Path("disk", name).touch()


@contextmanager
def closed(folder):
    """Takes all permissions from a folder. Root could read it all the same, so it becomes another user."""
    is_root = os.geteuid() == 0
    folder.parent.chmod(0o755)
    folder.chmod(0)
    if is_root:
        os.seteuid(NOBODY)
    try:
        yield
    finally:
        if is_root:
            os.seteuid(0)
        folder.chmod(0o700)


def test_a_file_is_absent_if_it_or_its_folder_is_not_found():
    assert is_present("disk")
    assert is_present(Path("disk/a.key"))
    assert not any(map(is_present, ["disk/c.key", "other/a.key", "disk/a.key/below"]))


def test_a_folder_lists_its_matching_files_and_an_absent_one_has_none():
    assert files_in(Path("disk"), "*.key") == [Path("disk/a.key"), Path("disk/b.key")]
    assert files_in(Path("other"), "*.key") == []


@needs("file modes")
def test_a_closed_folder_is_neither_empty_nor_absent():
    with closed(Path("disk")):
        with pytest.raises(ConfigurationError, match=r"^--key: 'disk/a\.key' can't be read: Permission denied; run"):
            is_present("disk/a.key", field="--key")
        with pytest.raises(ConfigurationError, match="'disk' can't be read: Permission denied"):
            files_in(Path("disk"), "*.key")


@needs("symbolic links")
@pytest.mark.parametrize("path", ["link", "link/a.key", "link/deep/a.key"])
def test_nothing_behind_a_broken_link_is_absent(path):
    Path("link").symlink_to("unmounted")
    with pytest.raises(ConfigurationError, match="'link' is a link to 'unmounted', which is not there; mount"):
        is_present(path)


@needs("symbolic links")
def test_a_file_can_be_absent_behind_a_link_that_works():
    Path("link").symlink_to("disk", target_is_directory=True)
    assert is_present("link/a.key")
    assert not is_present("link/c.key")
