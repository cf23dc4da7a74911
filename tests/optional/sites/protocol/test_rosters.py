"""The digest that calls and votes name covers the round, its sites and the signed bytes of every roster."""

import pytest
from support.rounds.hand_driven_sites import FIRST_ROUND, ROSTERS, new_round

from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters

SITE_OF = {row: ROSTERS.sites[place] for row, (place, _) in ROSTERS.location.items()}
OTHER_ROUND = new_round(1).signed()
CHANGES = {
    "round": {"opened": OTHER_ROUND.opened},
    "first roster": {"rosters": ROSTERS.rosters | {0: OTHER_ROUND.rosters[0]}},
    "encoding of the last roster": {"rosters": FIRST_ROUND.signed(encoding=1).rosters},
    "sites": {"site_of": SITE_OF | dict.fromkeys(ROSTERS.rows[0], bytes(32))},
}


@pytest.mark.parametrize("part", CHANGES)
def test_the_digest_changes_with_each_part(part):
    original = {"opened": ROSTERS.opened, "rosters": ROSTERS.rosters, "site_of": SITE_OF, "sealing_keys": {}}
    changed = original | CHANGES[part]
    assert SiteRosters(**changed).digest != SiteRosters(**original).digest
