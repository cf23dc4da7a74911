"""A malicious directory gives one error line quickly, and never passes as a guarantee."""

import json
import os
from hashlib import sha256

import pytest
from support.features import needs
from support.results.verdicts import FILES, failures

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.results.statement import (
    untrusted_files,
    verify,
)


@pytest.fixture
def saved(deployed_round, tmp_path):
    """One kind of round is enough here, because files are read in the same way for all."""
    return deployed_round.copy_to(tmp_path / "round")


@pytest.mark.parametrize("name", FILES)
@needs("named pipes in folders")
def test_only_regular_files_are_read(saved, name, tmp_path):
    """Reading a pipe without a writer would block, and reading a device might never end."""
    assert verify(saved.directory).holds
    path = saved.directory / name
    regular_file = path.rename(tmp_path / "elsewhere")

    os.mkfifo(path)
    with pytest.raises(ConfigurationError, match="Not a regular file"):
        verify(saved.directory)

    path.unlink()
    path.symlink_to("/dev/zero")
    with pytest.raises(ConfigurationError, match="Not a regular file"):
        verify(saved.directory)

    path.unlink()
    path.symlink_to(regular_file)  # the control
    assert verify(saved.directory).holds


@pytest.mark.parametrize("name", FILES)
@needs("files with holes")
def test_a_huge_sparse_file_is_refused(saved, name):
    os.truncate(saved.directory / name, 1 << 40)
    with pytest.raises(ConfigurationError):
        verify(saved.directory)


def test_a_file_that_is_one_byte_too_long_is_refused_and_not_cut_off(tmp_path):
    file = tmp_path / "file"
    file.write_bytes(b"12345")
    assert untrusted_files.content_of(file, longest=5) == b"12345"
    with pytest.raises(OSError, match="larger than 4 bytes"):
        untrusted_files.content_of(file, longest=4)


def test_an_endless_line_is_split(tmp_path):
    limit = untrusted_files.MAX_LINE_BYTES
    (tmp_path / "long").write_bytes(b"a\n" + b"b" * (limit + 1))
    with untrusted_files.opened(tmp_path / "long") as file:
        lengths = [len(line) for line in untrusted_files.lines_of(file)]
    assert lengths == [2, limit, 1]


def test_a_deeply_nested_configuration_fails(saved):
    nested = b"[" * 200_000
    (saved.directory / "config.json").write_bytes(nested)
    saved.sign_statement(config_hash=sha256(nested).hexdigest())
    reasons = failures(verify(saved.directory).checks)
    assert reasons["config.json"].startswith("is not a configuration")


@pytest.mark.parametrize("number", ["1e400", "-1e400", "NaN", pytest.param("1" * 5000, id="5000 digits")])
def test_a_number_too_large_for_a_float_is_refused(saved, number):
    document = json.loads(saved.file.read_text())
    document["statement"]["clusters"][0]["epsilon"] = "placeholder"
    saved.file.write_text(json.dumps(document).replace('"placeholder"', number))
    with pytest.raises(ConfigurationError):
        verify(saved.directory)
