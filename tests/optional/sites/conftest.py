import os
from pathlib import Path

import pytest

from p2p_labeldp.errors import PeerUnreachable
from p2p_labeldp.optional.sites.messages import No
from p2p_labeldp.optional.sites.site_host import SiteHost
from p2p_labeldp.user_io import durable_files


@pytest.fixture(autouse=True)
def _site_surroundings(site_surroundings):
    """Applies ``site_surroundings`` to every test in this folder."""


@pytest.fixture
def frozen(monkeypatch):
    """A set of names. These sites enter a round, and then neither send nor answer anything in it."""
    names, post, answer = set(), SiteHost.post, SiteHost.answer

    async def posted(host, *given, **options):
        if host._state.directory.name in names:
            raise PeerUnreachable("frozen")
        return await post(host, *given, **options)

    monkeypatch.setattr(SiteHost, "post", posted)
    monkeypatch.setattr(
        SiteHost, "answer", lambda host, *given: No("") if host._state.directory.name in names else answer(host, *given)
    )
    return names


@pytest.fixture
def was_synced(monkeypatch):
    """A function that says whether a folder, or a file with its present size, has been flushed to the disk."""
    flushed = []
    flush = durable_files.flush

    def note_flush(descriptor):
        flushed.append(os.fstat(descriptor))
        flush(descriptor)

    def was_synced(path):
        sizes = [status.st_size for status in flushed if os.path.samestat(status, os.stat(path))]
        return bool(sizes) if Path(path).is_dir() else os.stat(path).st_size in sizes

    monkeypatch.setattr(durable_files, "flush", note_flush)
    return was_synced
