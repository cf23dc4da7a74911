"""Parses peer ids and addresses given as options."""

from p2p_labeldp.network.options import address_of as address_of
from p2p_labeldp.network.options import peer_id as peer_id
