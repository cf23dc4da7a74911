"""The learner's bootstrap peers: the addresses that peers gave when they requested the manifest.

The learner asks these first for peer records. An attacker can send any address, in an attempt at denial of service.
Therefore the number of entries is capped, in total and per address, each one is tried only a few times, and the next
one is chosen at random. So invalid addresses only delay other peers. An attacker that keeps naming an honest peer's
address can use up the entries for it, however. The learner then does not call that peer back, and a deployed peer shows
its record to nobody before that call. So the attacker can keep it out of the round, but its label is not released.
"""

import random

from p2p_labeldp.runtime.address import Address

CAPACITY = 10_000  # above it, a new entry replaces a random one; its record can also arrive through other peers
IDS_A_PLACE = 4  # ids per address, so that attackers cannot make the learner flood a host that is not in the round
TRIES = 8  # a silent peer may only be slow, and can be the only known one of its cluster


class FirstContacts:
    """Addresses of peers whose record the learner does not have yet."""

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._waiting: dict[bytes, Address] = {}
        self._failed_attempts: dict[Address, int] = {}  # requests without a reply
        self._ids_at: dict[tuple[str, int], int] = {}

    def __len__(self) -> int:
        return len(self._waiting)

    def add(self, place: Address) -> bool:
        """Adds or replaces a peer's address. Returns False if too many ids share it, or it failed too often."""
        self.remove(place.peer_id)
        endpoint = (place.host, place.port)
        is_crowded = self._ids_at.get(endpoint, 0) >= IDS_A_PLACE
        is_given_up = self._failed_attempts.get(place, 0) >= TRIES
        if is_crowded or is_given_up:
            return False
        if len(self._waiting) >= CAPACITY:
            self.remove(self._rng.choice(list(self._waiting)))
        self._waiting[place.peer_id] = place
        self._ids_at[endpoint] = self._ids_at.get(endpoint, 0) + 1
        return True

    def remove(self, peer_id: bytes) -> None:
        """Removes the address of a peer, for example because its record has arrived."""
        address = self._waiting.pop(peer_id, None)
        if address is None:
            return
        endpoint = (address.host, address.port)
        self._ids_at[endpoint] -= 1
        if not self._ids_at[endpoint]:
            del self._ids_at[endpoint]

    def take(self, count: int) -> list[Address]:
        """Removes and returns up to ``count`` random addresses to ask now."""
        if not count:  # saves a copy of thousands of addresses for each peer that has to wait
            return []
        chosen = self._rng.sample(list(self._waiting.values()), min(count, len(self._waiting)))
        for address in chosen:
            self.remove(address.peer_id)
        return chosen

    def heard(self, place: Address) -> bool:
        """Adds an address from which a reply came, even if it failed often before. Returns what ``add`` returns."""
        self._failed_attempts.pop(place, None)
        return self.add(place)

    def unheard(self, place: Address) -> bool:
        """Called when there was no reply from an address. Returns whether it will be tried again."""
        if place.peer_id in self._waiting:
            return True
        if len(self._failed_attempts) >= CAPACITY:
            self._failed_attempts.clear()  # limits the memory; addresses that were given up can then be tried again
        self._failed_attempts[place] = self._failed_attempts.get(place, 0) + 1
        return self.add(place)
