import pytest

from p2p_labeldp.errors import PeerUnreachable
from p2p_labeldp.sites.messages import No
from p2p_labeldp.sites.site_host import SiteHost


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
