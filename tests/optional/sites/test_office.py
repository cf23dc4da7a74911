"""The office checks the ids that it publishes, and saves a site list before anyone sees it."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from support.rounds.five_sites import KEYS, SECRETS, new_invitation, signed_application

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.sites import office
from p2p_labeldp.optional.sites.messages import CurrentList
from p2p_labeldp.optional.sites.site_list import SiteList


def invite_with_relay_id_file(content):
    Path("relay.id").write_text(content)
    new_invitation(relays='[{ address = "http://relay.example:1", id = "relay.id", run_by = "A" }]')


def test_an_id_file_without_an_id_is_refused():
    with pytest.raises(ConfigurationError, match=r"a file NAME\.id is needed"):
        invite_with_relay_id_file("not an id")


def test_the_office_refuses_an_id_that_is_the_content_of_a_key_file():
    with pytest.raises(ConfigurationError, match="named like a secret key"):
        invite_with_relay_id_file(SECRETS["relay"].hex())


async def test_a_site_list_is_on_disk_before_the_learner_gets_it(was_synced):
    invitation = new_invitation()
    received_lists = []

    async def ask(request, _kind):
        if request.sites:
            [saved] = Path().glob("office.key.*.sites")
            assert saved.read_bytes() == request.sites
            assert was_synced(saved)
            received_lists.append(request.sites)
        return CurrentList()

    sites = await office.enter(
        "Graz",
        signed_application(invitation, "Graz"),
        sites=SiteList(invitation),
        key_file=Path("office.key"),
        keys=KEYS["office"],
        learner=SimpleNamespace(ask=ask),
    )
    assert received_lists == [sites.envelope]
