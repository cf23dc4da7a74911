"""A member of a masked sum does what the proof of masked counts assumes, whatever the learner sends.

Member 0 is the victim. Many tests also switch their defence off, and show that the learner then uncovers its vector.
"""

from contextlib import suppress
from dataclasses import replace

import msgspec
import numpy as np
import pytest
from support.rounds.hand_driven_sum import LENGTH, HandDrivenSum

from p2p_labeldp.crypto import pair_masks, secret_sharing
from p2p_labeldp.crypto.pair_masks import TAG_BYTES, PairKey
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, RosterMismatch
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.protocol.messages import DIGEST_BYTES, Confirmations, Deal, Dealers, Shares
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing import member as member_module
from p2p_labeldp.protocol.summing.adder import Step
from p2p_labeldp.protocol.summing.lists import BOX_BYTES, MASK_KEY, SEED, SumParameters, piece
from p2p_labeldp.protocol.summing.member import Member, box_binding, channel_key, channels

VICTIM = 0
EVERYONE = range(5)
WITHOUT_THE_VICTIMS_VECTOR = {VICTIM: Step.MASKING}


@pytest.fixture
def group():
    return HandDrivenSum()


def no_check(*_arguments):
    """Replaces a check that a test switches off."""


def no_mask(*_arguments, **_options):
    return np.zeros(LENGTH, dtype=np.uint32)


# -- step 1: only one roster matters -----------------------------------------------------------------------------------


@pytest.mark.parametrize("field", ["round_id", "roster"])
def test_a_member_deals_other_secrets_in_another_round_or_roster(group, field):
    deal = group.members[VICTIM].deal
    other_deal = group.new_member(VICTIM, **{field: bytes(32)}).deal
    assert other_deal.seed_digest != deal.seed_digest
    assert other_deal.mask_key != deal.mask_key


def test_a_member_with_a_new_secret_refuses_a_list_with_its_old_deal(group):
    list_with_old_deal = group.dealers_request(EVERYONE)
    new_secret = b"n" * 32
    new_key = channel_key(new_secret, group.terms.round_id)
    new_channels = group.channels[VICTIM] | {VICTIM: new_key.shared(new_key.public)}
    old_member = group.members[VICTIM]
    returned = Member(group.terms, keys=old_member._keys, secret=new_secret, channels=new_channels)
    assert returned.deal.seed_digest != old_member.deal.seed_digest
    with pytest.raises(AuthenticationFailed):
        returned.take_dealers(list_with_old_deal)


def test_the_channel_key_depends_on_the_secret_and_the_round():
    public_key = channel_key(b"a" * 32, b"round").public
    assert channel_key(b"b" * 32, b"round").public != public_key
    assert channel_key(b"a" * 32, b"other round").public != public_key


@pytest.mark.parametrize("field", ["round_id", "roster"])
def test_shares_from_another_round_or_roster_are_refused(group, field):
    group.members[1] = group.new_member(1, **{field: bytes(32)})
    with pytest.raises(AuthenticationFailed):
        group.ask(VICTIM, group.dealers_request(EVERYONE))


def test_shares_for_another_recipient_are_refused(group):
    with pytest.raises(AuthenticationFailed):
        group.ask(VICTIM, group.dealers_request(EVERYONE, to=1))


def test_a_members_own_shares_cannot_be_reflected_as_those_of_their_recipient(group):
    """Both directions of a channel have one secret, so only the names of sender and recipient tell them apart."""
    own_deal = group.members[VICTIM].deal
    shares_for_member_1 = piece(own_deal.boxes, 1, BOX_BYTES)
    group.members[1].deal = msgspec.structs.replace(own_deal, boxes=shares_for_member_1)
    with pytest.raises(AuthenticationFailed):
        group.ask(VICTIM, group.dealers_request(EVERYONE))


def test_mask_keys_of_the_learner_are_refused_and_would_uncover_a_vector(monkeypatch):
    learners_key = PairKey(b"f" * 32)

    def replace_the_others_keys(place, reply):
        if place != VICTIM and isinstance(reply, Deal):
            return msgspec.structs.replace(reply, mask_key=learners_key.public)
        return reply

    def uncovers_the_vector():
        group = HandDrivenSum()
        group.run(tamper=replace_the_others_keys)
        guess = group.masked_vectors[VICTIM] - group.terms.own_mask(group.joined_secret(VICTIM))
        victims_key = {VICTIM: group.members[VICTIM].deal.mask_key}
        for other in range(1, 5):
            guess += group.terms.pair_masks(other, learners_key, victims_key, dealers=group.dealers_digests[VICTIM])
        return group.is_value_of(VICTIM, guess)

    def binding_without_the_key(info, dealer, holder, _mask_key):
        return info + dealer + holder

    with pytest.raises(AuthenticationFailed):
        uncovers_the_vector()
    monkeypatch.setattr(member_module, "box_binding", binding_without_the_key)
    assert uncovers_the_vector()


def test_a_dealer_whose_record_has_an_unusable_key_is_refused(group):
    own_key = channel_key(b"a" * 32, b"round")
    assert list(channels(own_key, [own_key.public, bytes(32)])) == [0]
    del group.channels[VICTIM][4]
    with pytest.raises(RosterMismatch, match="does not take part"):
        group.ask(VICTIM, group.dealers_request(EVERYONE))


def test_dealers_of_another_roster_are_refused(group):
    group.terms = replace(group.terms, roster=bytes(32))  # only the learner's
    with pytest.raises(RosterMismatch, match="another roster"):
        group.ask(VICTIM, group.dealers_request(EVERYONE))


def test_shares_with_a_further_byte_are_refused(group):
    request = group.dealers_request(EVERYONE)
    with pytest.raises(MalformedMessage, match="5 pieces"):
        group.ask(VICTIM, Dealers(request.listed, request.boxes + b"\0"))


# -- step 2: shares are opened for only one pair of lists --------------------------------------------------------------


def test_a_second_list_is_refused_and_would_uncover_a_vector(monkeypatch):
    def uncovers_the_vector():
        group = HandDrivenSum()
        with_victim = group.run().total
        without_victim = group.run(silent_from=WITHOUT_THE_VICTIMS_VECTOR).total
        return group.is_value_of(VICTIM, with_victim - without_victim)

    with pytest.raises(RosterMismatch, match="two different lists"):
        uncovers_the_vector()
    monkeypatch.setattr(Member, "_check_first", no_check)
    assert uncovers_the_vector()


def test_a_second_list_of_dealers_is_refused(group):
    group.ask(VICTIM, group.dealers_request(EVERYONE))
    with pytest.raises(RosterMismatch, match="two different lists"):
        group.ask(VICTIM, group.dealers_request(range(4)))


def test_a_repeated_list_gets_the_same_reply(group):
    dealers = group.dealers_request(EVERYONE)
    group.ask(VICTIM, dealers)
    first_vector = group.masked_vectors[VICTIM].tolist()
    group.ask(VICTIM, dealers)
    assert group.masked_vectors[VICTIM].tolist() == first_vector
    summands = group.summands_request(EVERYONE)
    confirmations = group.ask(VICTIM, summands)
    assert group.ask(VICTIM, summands) == confirmations


def test_summed_members_that_name_other_dealers_are_refused(group):
    group.ask(VICTIM, group.dealers_request(EVERYONE))
    group.ask(1, group.dealers_request(range(4), to=1))
    with pytest.raises(RosterMismatch, match="other dealers"):
        group.ask(VICTIM, group.summands_request(range(4), to=1))


def test_a_summed_member_that_has_not_dealt_is_refused(group):
    group.ask(VICTIM, group.dealers_request(range(4)))
    with pytest.raises(RosterMismatch, match="does not take part"):
        group.ask(VICTIM, group.summands_request(EVERYONE))


@pytest.mark.parametrize(
    ("places", "error", "reason"),
    [
        ((1, 2, 3, 4), RosterMismatch, "this peer is not in the list"),
        ((0, 1, 2, 5), RosterMismatch, "does not take part"),
        ((-1, 0, 1, 2), RosterMismatch, "does not take part"),
        ((0, 1, 1, 2), MalformedMessage, "a member twice"),
        ((1, 0, 2, 3), MalformedMessage, "out of order"),
    ],
)
def test_a_list_without_this_member_or_with_false_members_is_refused(group, places, error, reason):
    group.run(until=Step.CONFIRMING)
    with pytest.raises(error, match=reason):
        group.ask(VICTIM, group.summands_request(places))


def equivocation_uncovers_the_vector(group, first_side, second_side):
    """Shows one side a list with the victim, and the other one without. Member 4 is malicious and confirms both."""
    malicious = 4

    def total_confirmed_by(side, dropouts):
        group.members[malicious] = group.new_member(malicious)
        not_asked = {place: Step.CONFIRMING for place in range(malicious) if place not in side}
        return group.run(silent_from=not_asked | dropouts).total

    with_victim = total_confirmed_by(first_side, {})
    without_victim = total_confirmed_by(second_side, WITHOUT_THE_VICTIMS_VECTOR)
    if with_victim is None or without_victim is None:
        return False
    return group.is_value_of(VICTIM, with_victim - without_victim)


def test_two_lists_cannot_both_get_a_quorum_but_could_with_one_member_fewer(monkeypatch):
    for cut in range(5):
        assert not equivocation_uncovers_the_vector(HandDrivenSum(), range(cut), range(cut, 4))
    monkeypatch.setattr(Group, "quorum", 3)
    assert equivocation_uncovers_the_vector(HandDrivenSum(), [0, 1], [2, 3])


def test_more_malicious_members_than_allowed_for_can_uncover_a_vector():
    """Therefore only the local epsilon is stated against so many malicious members."""
    assert equivocation_uncovers_the_vector(HandDrivenSum(colluding_share=0.0), [0, 1], [2, 3])


def test_shares_are_opened_with_a_quorum_of_confirmations_and_not_with_one_fewer():
    group = HandDrivenSum(7, tolerated_loss=0.2, colluding_share=0.2)  # m = 6, c = 2 and q = 5
    tags = group.run(until=Step.OPENING).request(VICTIM).tags

    def confirmations_of_the_first(count):
        return Confirmations(tags[: count * TAG_BYTES].ljust(len(tags), b"\0"))

    with pytest.raises(RosterMismatch, match="4 members confirmed the list; 5 are needed"):
        group.ask(VICTIM, confirmations_of_the_first(4))
    assert isinstance(group.ask(VICTIM, confirmations_of_the_first(5)), Shares)


@pytest.mark.parametrize("forgery", ["none", "its own", "for another list"])
def test_shares_are_not_opened_without_confirmations(group, monkeypatch, forgery):
    group.run(until=Step.CONFIRMING)
    own_tags = group.ask(VICTIM, group.summands_request(range(4))).tags
    tags_for_all_five = HandDrivenSum().run(until=Step.OPENING).request(VICTIM).tags
    forged_tags = {
        "none": bytes(4 * TAG_BYTES),
        "its own": own_tags,
        "for another list": tags_for_all_five[: 4 * TAG_BYTES],
    }
    request = Confirmations(forged_tags[forgery])
    with pytest.raises(RosterMismatch, match="4 are needed"):
        group.ask(VICTIM, request)
    monkeypatch.setattr(Member, "_check_quorum", no_check)
    assert isinstance(group.ask(VICTIM, request), Shares)


def test_no_share_is_opened_before_there_is_a_list_of_summed_members(group):
    group.ask(VICTIM, group.dealers_request(EVERYONE))
    with pytest.raises(RosterMismatch, match="0 members confirmed"):
        group.ask(VICTIM, Confirmations(b""))


def test_confirmations_with_a_further_byte_are_refused(group):
    tags = group.run(until=Step.OPENING).request(VICTIM).tags
    with pytest.raises(MalformedMessage, match="5 pieces"):
        group.ask(VICTIM, Confirmations(tags + b"\0"))


# -- step 3: the learner never gets both secrets of a deal -------------------------------------------------------------


def kinds_of_secret(secret, deal):
    """Returns which of a deal's two secrets this is, by the digest and the public key that the deal has."""
    matches = {SEED: lists.digest(secret) == deal.seed_digest, MASK_KEY: PairKey(secret).public == deal.mask_key}
    return [kind for kind, is_match in matches.items() if is_match]


@pytest.mark.parametrize(
    ("dropouts", "kind"), [({}, SEED), (WITHOUT_THE_VICTIMS_VECTOR, MASK_KEY)], ids=["seed", "key"]
)
def test_a_quorum_of_shares_gives_one_secret_and_one_share_fewer_gives_none(dropouts, kind):
    group = HandDrivenSum(7, tolerated_loss=0.2, colluding_share=0.2)  # m = 6, c = 2 and q = 5
    group.run(silent_from=dropouts)
    deal = group.members[VICTIM].deal
    holders = list(group.opened_shares)
    assert len(holders) == 5
    assert kinds_of_secret(group.joined_secret(VICTIM, holders), deal) == [kind]
    with suppress(MalformedMessage):  # too few shares usually do not even join to 32 bytes
        assert kinds_of_secret(group.joined_secret(VICTIM, holders[:-1]), deal) == []


def test_a_member_opens_only_the_seed_of_a_summed_dealer_and_only_the_key_of_another(group):
    group.run(silent_from=WITHOUT_THE_VICTIMS_VECTOR)
    holder = 1
    opened = group.opened_shares[holder]
    assert len(opened) == len(EVERYONE) * SHARE_BYTES
    for dealer, kind in enumerate([MASK_KEY, SEED, SEED, SEED, SEED]):
        dealt_digest = piece(group.members[dealer].deal.share_digests, kind * len(EVERYONE) + holder, DIGEST_BYTES)
        assert lists.digest(piece(opened, dealer, SHARE_BYTES)) == dealt_digest


def test_each_secret_is_shared_with_a_polynomial_of_its_own(group):
    """If two differed only in their constant terms, a single holder would know the difference of their secrets."""

    def share(dealer, kind, holder):
        deal = group.members[dealer].deal
        ids = group.terms.members
        binding = box_binding(group.terms.info("shares"), ids[dealer], ids[holder], deal.mask_key)
        both = pair_masks.decrypt(group.channels[holder][dealer], piece(deal.boxes, holder, BOX_BYTES), info=binding)
        return np.frombuffer(piece(both, kind, SHARE_BYTES), "<u2").astype(int)

    def slope(dealer, kind):
        return tuple((share(dealer, kind, holder=4) - share(dealer, kind, holder=3)) % secret_sharing.PRIME)

    assert slope(VICTIM, SEED) != slope(VICTIM, MASK_KEY)
    assert slope(VICTIM, SEED) != slope(1, SEED)


# -- step 4: a vector has both kinds of mask ---------------------------------------------------------------------------


def test_a_learner_that_denies_a_vector_cannot_read_it_but_could_without_own_masks(monkeypatch):
    def uncovers_the_vector():
        group = HandDrivenSum()
        group.ask(VICTIM, group.dealers_request(EVERYONE))
        group.run(silent_from=WITHOUT_THE_VICTIMS_VECTOR)
        victims_key = PairKey(group.joined_secret(VICTIM))
        public_keys = {place: member.deal.mask_key for place, member in enumerate(group.members)}
        masks = group.terms.pair_masks(VICTIM, victims_key, public_keys, dealers=group.dealers_digests[VICTIM])
        return group.is_value_of(VICTIM, group.masked_vectors[VICTIM] - masks)

    assert not uncovers_the_vector()
    monkeypatch.setattr(SumParameters, "own_mask", no_mask)
    assert uncovers_the_vector()


def test_an_opened_seed_does_not_uncover_a_vector_but_would_without_pair_masks(monkeypatch):
    def uncovers_the_vector():
        group = HandDrivenSum()
        group.run()
        own_mask = group.terms.own_mask(group.joined_secret(VICTIM))
        return group.is_value_of(VICTIM, group.masked_vectors[VICTIM] - own_mask)

    assert not uncovers_the_vector()
    monkeypatch.setattr(SumParameters, "pair_masks", no_mask)
    assert uncovers_the_vector()


# -- step 6: a sum has enough members ----------------------------------------------------------------------------------


def test_both_lists_need_the_minimum_even_if_they_have_a_quorum():
    group = HandDrivenSum(colluding_share=0.0)  # m = 4 and q = 3
    too_short = "has 3 members, but the sum needs the noise of at least 4"
    with pytest.raises(RosterMismatch, match=too_short):
        group.ask(VICTIM, group.dealers_request(range(3)))
    group.ask(VICTIM, group.dealers_request(range(4)))
    with pytest.raises(RosterMismatch, match=too_short):
        group.ask(VICTIM, group.summands_request(range(3)))
    assert isinstance(group.ask(VICTIM, group.summands_request(range(4))), Confirmations)


def test_a_list_below_the_minimum_is_refused_and_would_give_a_sum_with_too_little_noise(monkeypatch):
    def gets_the_sum_of_six():
        group = HandDrivenSum(9, tolerated_loss=0.0, colluding_share=0.1)
        learners_thresholds = Group(9, tolerated_loss=0.4, colluding_share=0.1)
        group.terms = replace(group.terms, group=learners_thresholds)
        adder = group.run(silent_from=dict.fromkeys((6, 7, 8), Step.MASKING))
        return adder.total.tolist() == group.true_sum(range(6))

    with pytest.raises(RosterMismatch, match="needs the noise of at least 9"):
        gets_the_sum_of_six()
    monkeypatch.setattr(Member, "_check_minimum", no_check)
    assert gets_the_sum_of_six()
