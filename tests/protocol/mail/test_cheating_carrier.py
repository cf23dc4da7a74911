"""A learner that relays the calls sees nothing that depends on a label or a selection, whatever it does with them.

Each round is run twice, with the same public choices but other labels, flips and selections. Until the first report,
the learner must see the same times, lengths, reaches and endorsements. This compares virtual times, so it says nothing
about the time that a processor takes; ``benchmarks/call_timing.py`` measures that.
"""

from contextlib import suppress
from functools import partial, wraps
from itertools import islice
from typing import NamedTuple

import pytest
from msgspec.structs import replace
from support.bugs.stored_reach import store_the_reach
from support.rounds.mail_round import MailRound
from support.rounds.round_setup import ROUND_KEYS

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Away
from p2p_labeldp.protocol import letters, pool, report, stored_events, wire
from p2p_labeldp.protocol.messages import NONCE_BYTES, Call, GetPool, Mail, PoolReply, Post, Report
from p2p_labeldp.protocol.peer import peer as peer_module
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.peer.rules.ephemeral_key import EphemeralKey
from p2p_labeldp.protocol.peer.rules.relayed_rule import RelayedRule
from p2p_labeldp.protocol.roster import reopen
from p2p_labeldp.protocol.stored_events import JoinedAs, TookPool

SIZE = 7
VICTIM = 0
EVERYONE = pool.everyone(SIZE)
SEALED_LABEL_BYTES = 49
ROUND_SECONDS = 300


# -- attacks: each gets the round, a recipient and a message, and returns the message that arrives --------------------


def letter_attack(change):
    """Makes an attack from a function that changes the calls and the answers for a peer, each by the other's place.

    After 40 seconds the learner is honest, so that peers report.
    """

    @wraps(change)
    def attack(played, to, message):
        if not isinstance(message, Mail) or played.network.now > 40:
            return message
        calls, answers = change(played, to, letters.unpack(message.calls, SIZE), letters.unpack(message.answers, SIZE))
        return replace(message, calls=letters.pack(calls), answers=letters.pack(answers))

    return attack


def calls_from(played, caller):
    """Returns the calls in the caller's first post, by recipient."""
    posts = played.sent_by(caller, Post)
    return letters.unpack(posts[0].calls, SIZE) if posts else {}


def calls_to(played, recipient):
    """Returns the calls that were posted for the recipient, by caller."""
    posted = {caller: calls_from(played, caller) for caller in range(SIZE)}
    return {caller: calls[recipient] for caller, calls in posted.items() if recipient in calls}


def with_first_bit_flipped(by_place):
    """Flips the bit of each ciphertext that, in a call, says whether the label is wanted."""
    changed = {}
    for place, letter in by_place.items():
        data = bytearray(letter)
        data[NONCE_BYTES] ^= 1
        changed[place] = bytes(data)
    return changed


def as_from_next_member(by_place):
    return {(place + 1) % SIZE: letter for place, letter in by_place.items()}


@letter_attack
def relay_honestly(_played, _to, calls, answers):
    return calls, answers


@letter_attack
def flip_the_wanted_bit(_played, _to, calls, answers):
    return with_first_bit_flipped(calls), answers


@letter_attack
def flip_a_bit_of_the_answers(_played, to, calls, answers):
    if to == 1:
        answers = with_first_bit_flipped(answers)
    return calls, answers


@letter_attack
def name_another_caller(_played, _to, calls, answers):
    return as_from_next_member(calls), answers


@letter_attack
def name_another_answerer(_played, to, calls, answers):
    if to == 1:
        answers = as_from_next_member(answers)
    return calls, answers


@letter_attack
def reflect_calls(played, to, _calls, answers):
    return calls_from(played, to), answers


@letter_attack
def give_calls_to_another_member(played, to, _calls, answers):
    return calls_to(played, (to + 1) % SIZE), answers


@letter_attack
def pass_calls_as_answers(_played, to, calls, answers):
    if to == 1:
        answers = calls
    return calls, answers


@letter_attack
def replay_all_calls(played, to, _calls, answers):
    return calls_to(played, to), answers


@letter_attack
def deliver_one_letter_at_a_time(_played, _to, calls, answers):
    return dict(islice(calls.items(), 1)), dict(islice(answers.items(), 1))


def offer_pools(pools, played, to, message):
    """Gives each peer its entry of ``pools``, with all endorsements of it. Odd peers lack the victim's answer."""
    if not isinstance(message, PoolReply):
        return message
    if isinstance(message, Mail) and to % 2 == 1:
        answers = letters.unpack(message.answers, SIZE)
        answers.pop(VICTIM, None)
        message = replace(message, answers=letters.pack(answers))
    endorsements = []
    for peer in range(SIZE):
        polls = played.sent_by(peer, GetPool)
        if pools[peer] == pools[to] and polls and polls[-1].endorsement:
            endorsements.append(polls[-1].endorsement)
    bitmap = pool.bitmap(pools[to], SIZE) if played.network.now > 30 else b""
    return replace(message, pool=bitmap, endorsements=tuple(endorsements))


def withhold_the_victims_answers(played, to, message):
    return offer_pools([EVERYONE] * SIZE, played, to, message)


def offer_two_pools(played, to, message):
    without_victim = EVERYONE & ~(1 << VICTIM)
    return offer_pools([EVERYONE] * 4 + [without_victim] * 3, played, to, message)


ATTACKS = [
    relay_honestly,
    flip_the_wanted_bit,
    flip_a_bit_of_the_answers,
    name_another_caller,
    name_another_answerer,
    reflect_calls,
    give_calls_to_another_member,
    pass_calls_as_answers,
    replay_all_calls,
    deliver_one_letter_at_a_time,
    withhold_the_victims_answers,
    offer_two_pools,
]


# -- what the learner sees --------------------------------------------------------------------------------------------


def readable_reports(played):
    """Returns the label of each report that the learner can read, also if an honest one would not accept it."""
    labels = {}
    for sent in played.transmissions(Report):
        with suppress(ProtocolError):
            opened = report.open_report(
                sent.message, played.ids[sent.sender], keys=ROUND_KEYS, dimension=1, num_classes=2
            )
            labels[sent.sender] = opened.label
    return labels


def attacked_round(attack, *, secret, visits):
    """Runs a round of visiting peers, or of online peers of which three restart, and checks its reports."""
    played = MailRound(SIZE, without_port=SIZE if visits else 5, secret=secret)
    played.change = lambda _sender, to, message: attack(played, to, message)
    if visits:
        for second in range(14 * SIZE):
            played.network.at(second, partial(played.start, second % SIZE, once=True))
    else:
        played.play(seconds=0)
        for restarted in (1, 4, 6):
            played.network.at(3.0 + restarted, played.start, restarted)
    played.wait(ROUND_SECONDS)

    labels = readable_reports(played)
    pools = {played.events_of(peer, TookPool)[0].pool for peer in labels}
    assert len(pools) <= 1
    for peer, label in labels.items():
        assert label == played.flipped_label(played.selected(peer))
    return played


def view(attack, *, secret, visits):
    """Returns what the learner, and the owners of visiting peers, see before the first report."""
    played = attacked_round(attack, secret=secret, visits=visits)
    end = min((sent.at for sent in played.transmissions(Report)), default=ROUND_SECONDS)
    messages = [sent._replace(message=visible_parts(sent.message)) for sent in played.messages if sent.at < end]
    ends_of_visits = [away for peer in range(SIZE) for away in played.events_of(peer, Away) if away.at < end]
    return messages, ends_of_visits


def visible_parts(message):
    parts = {"kind": type(message), "length": len(wire.encode(message))}
    if isinstance(message, Post):
        parts["called"] = sorted(letters.unpack(message.calls, SIZE))
        parts["answered"] = sorted(letters.unpack(message.answers, SIZE))
    if isinstance(message, GetPool):
        parts["reach"] = message.reach
        parts["has endorsed"] = bool(message.endorsement)
    return parts


@pytest.fixture(autouse=True)
def _same_public_keys(monkeypatch):
    """The keys of the round decide the hashes of gossip, so both runs need the same ones."""
    monkeypatch.setattr(peer_module, "new_round_secret", lambda choices: choices.gossip().randbytes(32))


@pytest.mark.slow
@pytest.mark.parametrize("visits", [False, True], ids=["online", "visits"])
@pytest.mark.parametrize("attack", ATTACKS)
def test_the_view_does_not_depend_on_labels_or_selections(attack, visits):
    assert view(attack, secret=0, visits=visits) == view(attack, secret=1, visits=visits)


@pytest.mark.slow
@pytest.mark.parametrize("visits", [False, True], ids=["online", "visits"])
def test_the_comparison_finds_a_peer_that_reacts_to_the_wanted_answer(visits, monkeypatch):
    follow_up = RelayedRule._follow_up

    def hurry_once_answered(self, now):
        if not self.calls.holding:
            follow_up(self, now)
        elif visits:
            self._polls.stop()
            self._peer.end_visit(now)
        else:
            self._polls.poll_soon(now)

    monkeypatch.setattr(RelayedRule, "_follow_up", hurry_once_answered)
    attack = deliver_one_letter_at_a_time
    assert view(attack, secret=0, visits=visits) != view(attack, secret=1, visits=visits)


def test_the_key_of_the_round_opens_no_part_of_a_letter():
    played = MailRound(3).play(60)
    info = report.answer_info(played.opened.round_id, played.learner.rosters[0].digest, played.ids[0])
    answers = b"".join(mail.answers for mail in played.sent_to(0, Mail))
    assert len(answers) >= 2 * 84  # one from each other member
    for start in range(len(answers) - SEALED_LABEL_BYTES + 1):
        with pytest.raises(ProtocolError):
            ROUND_KEYS.open(answers[start : start + SEALED_LABEL_BYTES], info=info)


# -- forward secrecy --------------------------------------------------------------------------------------------------


def keys_left_on_disk(played, member):
    secrets = [event.round_secret for event in played.stores[member].facts() if isinstance(event, JoinedAs)]
    ephemeral_keys = [EphemeralKey(played.ids[member], secret) for secret in secrets if secret]
    return [played.keys[member], *ephemeral_keys]


def selections_from_stolen_keys(played):
    """Opens the relayed calls after the round, with all that is left on the members' computers."""
    roster = reopen(played.learner.rosters[0].envelope, keys=ROUND_KEYS)
    selections = {}
    for member in range(SIZE):
        for caller, letter in calls_to(played, member).items():
            call = Call(roster.digest, nonce=letter[:NONCE_BYTES], wanted=letter[NONCE_BYTES:])
            caller_record = played.peers[member].directory.find(played.ids[caller]).content
            for keys in keys_left_on_disk(played, member):
                channel = Channel(keys=keys, roster=roster, other=played.ids[caller], public=caller_record.sealing_key)
                with suppress(ProtocolError):
                    if channel.open_call(call) == b"\1":
                        selections[caller] = member
    return selections


def test_a_key_that_is_stolen_after_the_round_opens_no_stored_letter():
    played = MailRound(SIZE).play(60)
    assert len(played.reports) == SIZE
    assert selections_from_stolen_keys(played) == {}


def use_the_long_term_key(patch):
    patch.setattr(peer_module, "new_round_secret", lambda _choices: b"")


def keep_the_ephemeral_secret(patch):
    patch.setattr(stored_events, "after_round", lambda log: [event for event in log if isinstance(event, JoinedAs)])


@pytest.mark.parametrize("plant", [use_the_long_term_key, keep_the_ephemeral_secret])
def test_without_an_erased_ephemeral_key_the_same_search_finds_all_selections(plant, monkeypatch):
    plant(monkeypatch)
    played = MailRound(SIZE).play(60)
    remote_selections = {peer: played.selected(peer) for peer in range(SIZE) if played.selected(peer) != peer}
    assert len(played.reports) == SIZE
    assert selections_from_stolen_keys(played) == remote_selections


# -- other ways in which a selection could show -----------------------------------------------------------------------


def round_in_which_the_victim_answers_last():
    played = MailRound(SIZE, mail=600)
    played.visit(*range(SIZE))
    played.visit(*range(1, SIZE), times=3)
    played.visit(VICTIM)
    played.visit(*range(SIZE), times=3)
    return played


def test_a_report_can_hold_any_label_although_the_victims_answer_comes_last():
    played = round_in_which_the_victim_answers_last()
    assert len(readable_reports(played)) == SIZE


@pytest.mark.medium
def test_peers_that_stored_their_reach_would_report_only_their_own_label_or_the_victims(monkeypatch):
    store_the_reach(monkeypatch)
    played = round_in_which_the_victim_answers_last()
    exposed = {peer for peer in range(SIZE) if played.selected(peer) in (peer, VICTIM)}
    reporters = set(readable_reports(played)) - {VICTIM}
    assert len(exposed) < SIZE - 2
    assert reporters
    assert reporters <= exposed


class Invocation(NamedTuple):
    arguments: tuple
    keywords: dict
    result: object


def record_invocations(monkeypatch, owner, name):
    """Returns a list that gets every invocation of a method from now on."""
    method = getattr(owner, name)
    invocations = []

    def record(self, *arguments, **keywords):
        result = method(self, *arguments, **keywords)
        invocations.append(Invocation(arguments, keywords, result))
        return result

    monkeypatch.setattr(owner, name, record)
    return invocations


def test_no_secret_byte_becomes_an_object_that_python_shares(monkeypatch):
    """Python keeps one object for each small number and each single byte. Using it would make an address secret."""
    selections = record_invocations(monkeypatch, Exchange, "selection_byte_for")
    sent_calls = record_invocations(monkeypatch, Channel, "call")
    opened_calls = record_invocations(monkeypatch, Channel, "open_call")
    seals = record_invocations(monkeypatch, Keys, "seal")
    played = MailRound(4, without_port=2).play(60)
    assert len(played.reports) == 4

    secrets = [invocation.result for invocation in selections + opened_calls]
    secrets += [invocation.keywords["wanted"] for invocation in sent_calls]
    for invocation in seals:
        _public_key, content = invocation.arguments
        if len(content) == 1:  # a label, and no report
            secrets.append(content)
    assert {bytes(secret) for secret in secrets} == {b"\0", b"\1"}
    for shared in (bytes([0]), bytes([1]), 0, 1, False, True):
        assert not any(secret is shared for secret in secrets)
