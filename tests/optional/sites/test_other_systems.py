"""A study works where locks follow the rules of NFS, and where TLS has the defaults of Python 3.13."""

import errno
import os
import ssl
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.features import WINDOWS, needs
from support.rounds.five_sites import KEYS

from p2p_labeldp.optional.sites import office, services
from p2p_labeldp.optional.sites.study import Service
from p2p_labeldp.user_io import durable_files

if not WINDOWS:
    import fcntl


@pytest.fixture
def nfs(monkeypatch):
    """Refuses an exclusive lock unless the file is open for writing, as flock(2) describes for NFS."""
    flock = fcntl.flock

    def strict(descriptor, operation):
        if fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDONLY:
            raise OSError(errno.EBADF, os.strerror(errno.EBADF))
        flock(descriptor, operation)

    monkeypatch.setattr(fcntl, "flock", strict)


@needs("flock")
def test_the_office_can_lock_its_list_on_nfs(nfs, tmp_path):
    (tmp_path / "office.key").touch(0o400)
    sites = SimpleNamespace(
        invitation=SimpleNamespace(digest=bytes(32)), applications={}, newest=None, envelope=b"list"
    )
    assert office._extend_and_save_list("Graz", b"", sites, Path(tmp_path, "office.key"), KEYS["office"]) is sites


@needs("flock")
def test_a_state_directory_can_be_locked_on_nfs(nfs, tmp_path):
    first, second = durable_files.open_to_lock(tmp_path), durable_files.open_to_lock(tmp_path)
    durable_files.lock(first)
    with pytest.raises(BlockingIOError):
        durable_files.lock(second)
    os.close(first)
    os.close(second)


async def test_certificates_are_checked_without_the_strict_rules_of_python_3_13(monkeypatch):
    context = ssl.create_default_context()
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    monkeypatch.setattr(ssl, "create_default_context", lambda: context)
    service = Service(address="https://127.0.0.1:1", id=KEYS["relay"].peer_id.hex(), run_by="Graz")
    async with services.ServiceClient(service, KEYS["relay"].peer_id, KEYS["Graz"]) as client:
        assert not client._tls.verify_flags & ssl.VERIFY_X509_STRICT
        assert (client._tls.verify_mode, client._tls.check_hostname) == (ssl.CERT_REQUIRED, True)
