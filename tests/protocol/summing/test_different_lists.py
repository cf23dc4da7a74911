"""Whichever lists a learner shows to whom, it gets at most one sum, and that sum has enough honest members.

This is step 4 of the proof. A *strategy* gives each honest member a list of dealers and a list of summed members. The
learner follows it with real members and real keys, collects every share that it can get, and removes every mask that it
can compute. The last member is malicious: it is in every list, confirms every list, and gives away all its secrets.
"""

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from itertools import combinations, product
from typing import NamedTuple

import numpy as np
import pytest
from support.rounds.deployed_rounds import DeployedRound
from support.rounds.hand_driven_sum import LENGTH, decode_vector

from p2p_labeldp.crypto import pair_masks, secret_sharing
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.crypto.pair_masks import TAG_BYTES, PairKey
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.errors import ConfigurationError, RosterMismatch
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.messages import Confirmations, Dealers, Summands
from p2p_labeldp.protocol.summing import counts, lists
from p2p_labeldp.protocol.summing.lists import BOX_BYTES, MASK_KEY, SEED, MemberList, piece
from p2p_labeldp.protocol.summing.member import Member, box_binding, channel_key, channels

LEARNER = Keys(b"l" * 32)


class Shown(NamedTuple):
    """The places of the honest members in the two lists that one member gets."""

    dealers: tuple[int, ...]
    summed: tuple[int, ...]


def terms_that_peers_accept(size, tolerated_loss):
    """Returns the terms of a sum with one malicious member, as a peer derives them from a manifest and a roster."""
    masking = Masking(colluding_share=0.0, one_group=True, colluders=1)
    opened = DeployedRound(masking=masking, tolerated_loss=tolerated_loss).opened
    members = tuple(Keys(bytes([place]) * 32).peer_id for place in range(size))
    terms = counts.parameters_of(opened, roster=b"r" * 32, members=members)
    return replace(terms, length=LENGTH, learner=LEARNER.peer_id, round_key=LEARNER.sealing_public)


def subsets(places, min_size):
    return [chosen for size in range(min_size, len(places) + 1) for chosen in combinations(places, size)]


def strategies(group):
    """Yields the strategies in which the first members give a list its quorum. Without a quorum no share is opened."""
    honest = range(group.size - 1)
    witnesses = honest[: group.quorum - 1]  # the malicious member completes their quorum
    others = honest[group.quorum - 1 :]
    pairs_of_lists = [
        Shown(dealers, summed) for dealers in subsets(honest, group.honest) for summed in subsets(dealers, group.honest)
    ]

    def choices_for(place):
        """A member gets no lists, or any two that it accepts."""
        return [None, *(pair for pair in pairs_of_lists if place in pair.summed)]

    for agreed in pairs_of_lists:
        if not set(witnesses) <= set(agreed.summed):
            continue
        for choices in product(*map(choices_for, others)):
            shown_to_others = {place: shown for place, shown in zip(others, choices, strict=True) if shown is not None}
            yield dict.fromkeys(witnesses, agreed) | shown_to_others


class EquivocatingLearner:
    """Follows strategies against one group. Each strategy meets new members with the same secrets."""

    def __init__(self, terms):
        self._terms = terms
        self._malicious = terms.group.size - 1
        self._secrets = [bytes([place]) * 32 for place in range(terms.group.size)]
        self._keys = [Keys(secret) for secret in self._secrets]
        channel_keys = [channel_key(secret, terms.round_id) for secret in self._secrets]
        self._channels = [channels(key, [other.public for other in channel_keys]) for key in channel_keys]
        self._deals = [self._new_member(place).deal for place in range(terms.group.size)]
        self._values = np.random.default_rng(0).integers(0, 1000, (terms.group.size, terms.length))

    def revealed_sums(self, strategy):
        """Returns the sets of honest members whose true sum the learner has computed."""
        members = {place: self._member_with_lists(place, shown) for place, shown in strategy.items()}
        secrets = self._opened_secrets(strategy, members)
        remaining_masks = {}
        for place, member in members.items():
            vector = self._unmask(place, member, strategy[place], secrets)
            remaining_masks[place] = vector - self._values[place].astype(np.uint32)

        def masks_cancel(places):
            return not sum(remaining_masks[place] for place in places).any()

        return [places for places in subsets(list(members), min_size=1) if masks_cancel(places)]

    def _new_member(self, place):
        return Member(self._terms, keys=self._keys[place], secret=self._secrets[place], channels=self._channels[place])

    def _signed_dealers(self, shown):
        places = (*shown.dealers, self._malicious)
        mask_keys = tuple(self._deals[place].mask_key for place in places)
        return lists.sign_list(lists.DEALERS, MemberList(self._terms.roster, places, mask_keys), LEARNER)

    def _member_with_lists(self, place, shown):
        """Returns a new member that has accepted both lists."""
        member = self._new_member(place)
        dealers = self._signed_dealers(shown)
        boxes = (piece(self._deals[dealer].boxes, place, BOX_BYTES) for dealer in (*shown.dealers, self._malicious))
        member.take_dealers(Dealers(dealers, b"".join(boxes)))
        summed = MemberList(lists.digest(dealers), (*shown.summed, self._malicious))
        member.take_summands(Summands(lists.sign_list(lists.SUMMED, summed, LEARNER)))
        return member

    def _tags_for(self, place, strategy, members):
        """Returns every tag that was made for a member, also those that confirm another list."""
        shown = strategy[place]
        tags = []
        for sender in shown.summed:
            if sender in strategy and place in strategy[sender].summed:
                index = strategy[sender].summed.index(place)
                tags.append(piece(members[sender].confirm().tags, index, TAG_BYTES))
            else:
                tags.append(bytes(TAG_BYTES))
        malicious_tags = self._member_with_lists(self._malicious, shown).confirm().tags
        return Confirmations(b"".join(tags) + piece(malicious_tags, shown.summed.index(place), TAG_BYTES))

    def _opened_secrets(self, strategy, members):
        """Returns the secrets of which the learner has enough shares, by their dealer and their kind."""
        shares = defaultdict(dict)
        ids = self._terms.members
        for dealer, deal in enumerate(self._deals):
            info = box_binding(self._terms.info("shares"), ids[dealer], ids[self._malicious], deal.mask_key)
            box = piece(deal.boxes, self._malicious, BOX_BYTES)
            both_shares = pair_masks.decrypt(self._channels[self._malicious][dealer], box, info=info)
            for kind in (SEED, MASK_KEY):
                shares[dealer, kind][self._malicious + 1] = piece(both_shares, kind, SHARE_BYTES)
        for place, member in members.items():
            with suppress(RosterMismatch):
                reply = member.open(self._tags_for(place, strategy, members))
                opened = self._unseal("opened shares", place, reply)
                for index, dealer in enumerate(strategy[place].dealers):
                    kind = SEED if dealer in strategy[place].summed else MASK_KEY
                    shares[dealer, kind][place + 1] = piece(opened, index, SHARE_BYTES)
        quorum = self._terms.group.quorum
        return {name: secret_sharing.join(held) for name, held in shares.items() if len(held) >= quorum}

    def _unmask(self, place, member, shown, secrets):
        """Returns a member's vector without the masks that the learner can compute."""
        content = self._unseal("vector", place, member.report(self._values[place]))
        vector = decode_vector(content).copy()
        if (place, SEED) in secrets:
            vector -= self._terms.own_mask(secrets[place, SEED])
        mask_keys = {dealer: PairKey(secret) for (dealer, kind), secret in secrets.items() if kind == MASK_KEY}
        mask_keys[self._malicious] = self._new_member(self._malicious)._mask_key
        dealers = lists.digest(self._signed_dealers(shown))
        for other in (*shown.dealers, self._malicious):
            if place in mask_keys:
                partner = {other: self._deals[other].mask_key}
                vector -= self._terms.pair_masks(place, mask_keys[place], partner, dealers=dealers)
            elif other in mask_keys:
                partner = {place: self._deals[place].mask_key}
                vector += self._terms.pair_masks(other, mask_keys[other], partner, dealers=dealers)
        return vector

    def _unseal(self, purpose, place, reply):
        return LEARNER.open(reply.sealed, info=self._terms.info(purpose, self._terms.members[place]))


@pytest.mark.slow
@pytest.mark.parametrize("size", [4, 5])
def test_in_no_group_that_peers_accept_do_any_lists_reveal_more_than_one_sum_with_enough_noise(size):
    accepted = []
    for missing in range(size):
        with suppress(ConfigurationError):
            accepted.append(terms_that_peers_accept(size, tolerated_loss=(missing + 0.5) / size))
    assert len(accepted) >= 2
    for terms in accepted:
        learner = EquivocatingLearner(terms)
        revealed = [learner.revealed_sums(strategy) for strategy in strategies(terms.group)]
        assert max(map(len, revealed)) == 1
        assert min(len(places) for sums in revealed for places in sums) == terms.group.honest


# With s = 6, m = 3 and q = 4, the quorum reveals the seed of member 3 and the mask key of member 4. Member 3 was told
# that only it, member 4 and the malicious member have dealt.
AGREED = Shown(dealers=(0, 1, 2, 3, 4), summed=(0, 1, 2, 3))
ISOLATING = {0: AGREED, 1: AGREED, 2: AGREED, 3: Shown(dealers=(3, 4), summed=(3, 4))}


def test_a_group_whose_quorum_exceeds_its_minimum_is_refused_and_would_uncover_a_vector(monkeypatch):
    with pytest.raises(ConfigurationError, match="3 of 6 members would be enough for a sum, but 4 must confirm it"):
        terms_that_peers_accept(6, 0.5)
    monkeypatch.setattr(Group, "for_peers", lambda group: group)
    assert EquivocatingLearner(terms_that_peers_accept(6, 0.5)).revealed_sums(ISOLATING) == [(3,)]


def test_a_member_that_got_other_dealers_than_the_quorum_spoils_the_sum_and_stays_masked():
    learner = EquivocatingLearner(terms_that_peers_accept(6, 0.4))  # m = q = 4
    honest_strategy = dict.fromkeys(AGREED.summed, AGREED)
    assert learner.revealed_sums(honest_strategy) == [AGREED.summed]
    for dealers in [(2, 3, 4), (0, 1, 2, 3)]:
        assert learner.revealed_sums(honest_strategy | {3: Shown(dealers, summed=dealers)}) == []


def test_a_peer_refuses_a_quorum_above_the_minimum_and_keeps_its_label(tmp_path):
    deployed = DeployedRound(masking=Masking(colluding_share=0.0, one_group=True, colluders=1), tolerated_loss=0.34)
    assert deployed.play(tmp_path / "state") == Reason.POLICY  # s = 3, m = 2 and q = 3
    assert DeployedRound().play(tmp_path / "state") == Outcome.REPORTED
