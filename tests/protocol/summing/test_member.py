"""The four steps of a masked sum with missing members, and against a learner that cheats.

Each way of cheating is shown to uncover a vector when its check is switched off.
"""

import itertools
import random
from contextlib import suppress
from dataclasses import replace

import msgspec
import numpy as np
import pytest

from p2p_labeldp.crypto import pair_masks, secret_sharing
from p2p_labeldp.crypto.pair_masks import PairKey
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.errors import AuthenticationFailed, ProtocolError
from p2p_labeldp.events import Reason
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.protocol.messages import Confirmations, Deal, Dealers, GetDeal, Shares, Summands
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing import member as members
from p2p_labeldp.protocol.summing.adder import Adder, Step
from p2p_labeldp.protocol.summing.lists import MaskedVector, SumTerms, piece
from p2p_labeldp.protocol.summing.member import Member, channel_key, channels

LEARNER, ROUND = transparent_keys(b"learner"), transparent_keys(b"round")


class Sum:
    """Members with known vectors, and what a learner can do with them. By default s = 5, m = 4, c = 1 and q = 4."""

    def __init__(self, size=5, loss=0.2, colluding=0.2):
        self.secrets = [bytes([place]) * 32 for place in range(size)]
        self.terms = SumTerms(
            round_id=b"r" * 32,
            roster=b"l" * 32,
            members=tuple(transparent_keys(secret).peer_id for secret in self.secrets),
            group=Group(size, loss, colluding),
            length=3,
            learner=LEARNER.peer_id,
            round_key=ROUND.sealing_public,
        )
        self.publics = [channel_key(secret, self.terms.round_id).public for secret in self.secrets]
        self.members = [self.new(place) for place in range(size)]
        self.values = np.random.default_rng(size).integers(-1000, 1000, (size, 3))
        self.vectors, self.opened, self.lists = {}, {}, {}

    def new(self, place):
        secret = self.secrets[place]
        shared = channels(channel_key(secret, self.terms.round_id), self.publics)
        return Member(self.terms, keys=transparent_keys(secret), secret=secret, channels=shared)

    def reply(self, place, request):
        member = self.members[place]
        match request:
            case GetDeal():
                return member.deal
            case Dealers():
                member.take_dealers(request)
                report = member.report(self.values[place])
                content = msgspec.msgpack.decode(self.open("vector", place, report), type=MaskedVector)
                self.vectors[place], self.lists[place] = np.frombuffer(content.numbers, "<u4"), request.listed
                return report
            case Summands():
                member.take_summands(request)
                return member.confirm()
            case Confirmations():
                reply = member.open(request)
                self.opened[place] = self.open("opened shares", place, reply)
                return reply

    def open(self, purpose, place, reply):
        return ROUND.open(reply.sealed, info=self.terms.info(purpose, self.terms.members[place]))

    def run(self, stops=(), *, until=Step.ENDED, change=lambda place, reply: reply):
        """Runs an honest learner. A member in ``stops`` is silent from its step on."""
        adder, stops = Adder(self.terms, keys=LEARNER, round_keys=ROUND), dict(stops)
        while adder.step < until:
            for place in sorted(adder.waiting):
                if place in adder.waiting and adder.step < stops.get(place, Step.ENDED):
                    reply = change(place, self.reply(place, adder.request(place)))
                    with suppress(ProtocolError):
                        adder.take(place, reply)
            adder.end_step()
        return adder

    def dealers(self, to, places, mask_keys=None):
        deals = [self.members[place].deal for place in places]
        listed = lists.MemberList(self.terms.roster, tuple(places), mask_keys or tuple(one.mask_key for one in deals))
        encrypted_shares = b"".join(piece(deal.boxes, to, lists.BOX_BYTES) for deal in deals)
        return Dealers(lists.sign_list(lists.DEALERS, listed, LEARNER), encrypted_shares)

    def summands(self, places):
        listed = lists.MemberList(lists.digest(self.lists[0]), tuple(places))
        return Summands(lists.sign_list(lists.SUMMED, listed, LEARNER))

    def secret(self, dealer):
        return secret_sharing.join({x + 1: piece(held, dealer, SHARE_BYTES) for x, held in self.opened.items()})

    def without_pair_masks(self, place, key):
        others = {other: member.deal.mask_key for other, member in enumerate(self.members)}
        dealers = lists.digest(self.lists[place])
        return self.vectors[place] - self.terms.pair_masks(place, PairKey(key), others, dealers=dealers)

    def is_value(self, place, vector):
        return pair_masks.signed(vector).tolist() == self.values[place].tolist()


def check_missing(one, stops):
    adder, group = one.run(enumerate(stops)), one.terms.group
    summed = [place for place, step in enumerate(stops) if step > Step.MASKING]
    if len(summed) >= group.minimum and stops.count(Step.ENDED) >= group.quorum:
        assert list(adder.reports) == summed
        assert adder.total.tolist() == one.values[summed].sum(axis=0).tolist()
    else:
        assert adder.total is None
        assert len(one.opened) < group.quorum
        assert (adder.failure is Reason.TOO_FEW_DEALT) == (
            not one.vectors and stops.count(0) > group.size - group.minimum
        )
    return adder.failure


@pytest.mark.slow
def test_any_dropouts_among_four_give_the_sum_of_the_listed_members_or_no_sum():
    ends = {check_missing(Sum(4, 0.25, 0.25), stops) for stops in itertools.product(Step, repeat=4)}
    assert ends == {None, Reason.TOO_FEW_DEALT, Reason.TOO_FEW_SUMMED, Reason.NOT_CONFIRMED}


@pytest.mark.slow
def test_dropouts_in_groups_of_5_to_40_give_the_right_sum_or_no_sum():
    rng = random.Random(1)
    ends = [check_missing(Sum(s, 0.2, 0.05), rng.choices(list(Step), [1, 1, 1, 1, 9], k=s)) for s in range(5, 41, 5)]
    assert None in ends


def test_a_second_list_is_refused_and_would_uncover_a_vector(monkeypatch):
    def two_sums():
        one = Sum()
        return one.is_value(0, (one.run().total - one.run({0: Step.MASKING}).total).astype(np.uint32))

    with pytest.raises(ProtocolError, match="two different lists"):
        two_sums()
    monkeypatch.setattr(Member, "_check_first", lambda *_: None)
    assert two_sums()


def test_a_second_list_of_dealers_is_refused():
    one = Sum()
    one.reply(0, one.dealers(0, range(5)))
    with pytest.raises(ProtocolError, match="two different lists"):
        one.reply(0, one.dealers(0, range(4)))


def split_group(one, *, malicious, sides):
    """Shows each side its own list, one with member 0 and one without. Malicious members confirm both."""
    totals = []
    for side, absent in zip(sides, ({}, {0: Step.MASKING}), strict=True):
        for place in malicious:
            one.members[place] = one.new(place)
        others = {place: Step.CONFIRMING for place in range(5) if place not in (*side, *malicious)}
        totals.append(one.run(others | absent).total)
    return all(total is not None for total in totals) and one.is_value(0, (totals[0] - totals[1]).astype(np.uint32))


def test_two_lists_cannot_both_get_a_quorum_but_could_with_one_member_fewer(monkeypatch):
    for cut in range(5):
        assert not split_group(Sum(), malicious=[4], sides=(range(cut), range(cut, 4)))
    monkeypatch.setattr(Group, "quorum", 3)
    assert split_group(Sum(), malicious=[4], sides=([0, 1], [2, 3]))


def test_more_malicious_members_than_allowed_for_can_uncover_a_vector():
    """Therefore only the local epsilon is stated against so many malicious members."""
    assert split_group(Sum(colluding=0.0), malicious=[4], sides=([0, 1], [2, 3]))


@pytest.mark.parametrize("forged", ["none", "its own", "for another list"])
def test_shares_are_not_opened_without_confirmations(monkeypatch, forged):
    one, other = Sum(), Sum()
    one.run(until=Step.CONFIRMING)
    own = one.reply(0, one.summands(range(4)))
    elsewhere = other.run(until=Step.OPENING).request(0).tags[:64]
    tags = Confirmations({"none": bytes(64), "its own": own.tags, "for another list": elsewhere}[forged])
    with pytest.raises(ProtocolError, match="4 are needed"):
        one.reply(0, tags)
    monkeypatch.setattr(Member, "_check_quorum", lambda *_: None)
    assert isinstance(one.reply(0, tags), Shares)


def test_a_list_below_the_minimum_is_refused_and_would_give_a_sum_with_too_little_noise(monkeypatch):
    def short():
        one = Sum(9, 0.0, 0.1)
        one.terms = replace(one.terms, group=Group(9, 0.4, 0.1))  # the learner's own idea of the minimum
        return one.run(dict.fromkeys((6, 7, 8), Step.MASKING)).total.tolist() == one.values[:6].sum(axis=0).tolist()

    with pytest.raises(ProtocolError, match="needs the noise of at least 9"):
        short()
    monkeypatch.setattr(Member, "_check_minimum", lambda *_: None)
    assert short()


def test_a_learner_that_denies_a_vector_cannot_read_it_but_could_without_own_masks(monkeypatch):
    def denied():
        one = Sum()
        one.reply(0, one.dealers(0, range(5)))
        one.run({0: Step.MASKING})
        return one.is_value(0, one.without_pair_masks(0, one.secret(0)))

    assert not denied()
    monkeypatch.setattr(SumTerms, "own_mask", lambda *_: np.zeros(3, dtype=np.uint32))
    assert denied()


def test_an_opened_seed_does_not_uncover_a_vector_but_would_without_pair_masks(monkeypatch):
    def read():
        one = Sum()
        one.run()
        return one.is_value(0, one.vectors[0] - one.terms.own_mask(one.secret(0)))

    assert not read()
    monkeypatch.setattr(SumTerms, "pair_masks", lambda *_, **__: np.zeros(3, dtype=np.uint32))
    assert read()


def test_mask_keys_of_the_learner_are_refused_and_would_uncover_a_vector(monkeypatch):
    def own_keys():
        one, false = Sum(), PairKey(b"f" * 32)
        one.run(change=lambda place, reply: changed(reply, Deal, mask_key=false.public) if place else reply)
        victim, dealers = {0: one.members[0].deal.mask_key}, lists.digest(one.lists[0])
        masks = sum(one.terms.pair_masks(place, false, victim, dealers=dealers) for place in range(1, 5))
        return one.is_value(0, one.vectors[0] + masks - one.terms.own_mask(one.secret(0)))

    with pytest.raises(AuthenticationFailed):
        own_keys()
    monkeypatch.setattr(members, "box_binding", lambda info, dealer, holder, _key: info + dealer + holder)
    assert own_keys()


@pytest.mark.parametrize("places", [(1, 2, 3, 4), (0, 1, 1, 2), (0, 1, 2, 5), (-1, 0, 1, 2), (1, 0, 2, 3)])
def test_a_list_without_this_member_or_with_false_members_is_refused(places):
    one = Sum()
    one.run(until=Step.CONFIRMING)
    with pytest.raises(ProtocolError):
        one.reply(0, one.summands(places))


def changed(reply, kind, **fields):
    return msgspec.structs.replace(reply, **fields) if isinstance(reply, kind) else reply


def test_false_shares_are_ignored():
    one = Sum()
    info = one.terms.info("opened shares", one.terms.members[0])
    false = LEARNER.seal(ROUND.sealing_public, bytes(5 * SHARE_BYTES), info=info)
    adder = one.run(change=lambda place, reply: reply if place else changed(reply, Shares, sealed=false))
    assert adder.total.tolist() == one.values.sum(axis=0).tolist()


def test_a_member_with_an_unusable_mask_key_is_left_out():
    one = Sum()
    adder = one.run(change=lambda place, reply: reply if place else changed(reply, Deal, mask_key=bytes(32)))
    assert adder.total.tolist() == one.values[1:].sum(axis=0).tolist()


def test_shares_of_another_seed_give_no_sum():
    adder = Sum().run(change=lambda place, reply: reply if place else changed(reply, Deal, seed_digest=bytes(32)))
    assert (adder.total, adder.failure) == (None, Reason.BAD_SUM)
