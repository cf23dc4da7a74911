"""A learner that carries the calls sees nothing that depends on a label or a selection, whatever it does with them.

Each round is run twice, with the same public choices but other labels, flips and selections. Until the first report,
the learner must see the same times, lengths, reaches and endorsements. This compares virtual times, so it says nothing
about the time that a processor takes; ``benchmarks/call_timing.py`` measures that.
"""

from contextlib import suppress

import pytest
from msgspec.structs import replace
from support.bugs.stored_reach import store_the_reach
from support.rounds.mail_round import MailRound
from support.rounds.round_setup import ROUND_KEYS

from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Away
from p2p_labeldp.protocol import letters, pool, report, stored_events, wire
from p2p_labeldp.protocol.messages import Call, GetPool, Mail, PoolReply, Post, Report
from p2p_labeldp.protocol.peer import peer as peer_module
from p2p_labeldp.protocol.peer.channel import Channel, RoundKey
from p2p_labeldp.protocol.peer.pool_rule import PoolRule
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.roster import reopen
from p2p_labeldp.protocol.stored_events import JoinedAs, TookPool

SIZE, VICTIM = 7, 0
EVERYONE = pool.everyone(SIZE)


def on_letters(change):
    """Returns a cheat that changes the calls and answers for a peer. After 40 s it is honest, so that peers report."""

    def cheat(played, to, message):
        if not isinstance(message, Mail) or played.network.now > 40:
            return message
        calls, answers = change(played, to, *(letters.unpack(one, SIZE) for one in (message.calls, message.answers)))
        return replace(message, calls=letters.pack(calls), answers=letters.pack(answers))

    return cheat


def calls_of(played, peer):
    return next((letters.unpack(post.calls, SIZE) for post in played.sent_by(peer, Post)), {})


def calls_to(played, peer):
    return {caller: calls[peer] for caller in range(SIZE) if peer in (calls := calls_of(played, caller))}


def with_a_flipped_bit(found):
    return {place: one[:16] + bytes([one[16] ^ 1]) + one[17:] for place, one in found.items()}


def from_another_member(found):
    return {(place + 1) % SIZE: one for place, one in found.items()}


def offering(choose):
    """Returns a cheat that gives each peer the pool ``choose(peer)``. Every second peer lacks the victim's answer."""

    def cheat(played, to, message):
        if not isinstance(message, PoolReply):
            return message
        if isinstance(message, Mail) and to % 2:
            answers = letters.unpack(message.answers, SIZE)
            message = replace(message, answers=letters.pack({by: one for by, one in answers.items() if by != VICTIM}))
        polls = (played.sent_by(peer, GetPool)[-1:] for peer in range(SIZE) if choose(peer) == choose(to))
        endorsements = tuple(poll.endorsement for last in polls for poll in last if poll.endorsement)
        bits = pool.bitmap(choose(to), SIZE) if played.network.now > 30 else b""
        return replace(message, pool=bits, endorsements=endorsements)

    return cheat


CHEATS = {
    "is honest": on_letters(lambda _r, _to, calls, answers: (calls, answers)),
    "flips the wanted bit": on_letters(lambda _r, _to, calls, answers: (with_a_flipped_bit(calls), answers)),
    "flips a bit of the answers": on_letters(lambda _r, to, calls, a: (calls, with_a_flipped_bit(a) if to == 1 else a)),
    "names another caller": on_letters(lambda _r, _to, calls, answers: (from_another_member(calls), answers)),
    "names another answerer": on_letters(lambda _r, to, calls, a: (calls, from_another_member(a) if to == 1 else a)),
    "reflects a peer's calls": on_letters(lambda played, to, _calls, answers: (calls_of(played, to), answers)),
    "gives calls to another member": on_letters(lambda played, to, _c, a: (calls_to(played, (to + 1) % SIZE), a)),
    "passes calls as answers": on_letters(lambda _r, to, calls, answers: (calls, calls if to == 1 else answers)),
    "replays all calls": on_letters(lambda played, to, _calls, answers: (calls_to(played, to), answers)),
    "delivers one letter at a time": on_letters(lambda _r, _to, *both: [dict([*one.items()][:1]) for one in both]),
    "withholds the victim's answers": offering(lambda _peer: EVERYONE),
    "offers two pools": offering(lambda peer: EVERYONE - (peer > 3)),
}


def opened_reports(played):
    """Returns the label of each report that the learner can read, also if an honest one would not accept it."""
    found = {}
    for peer in range(SIZE):
        for sent in played.sent_by(peer, Report):
            with suppress(ProtocolError):
                found[peer] = report.open_report(
                    sent, played.ids[peer], keys=ROUND_KEYS, dimension=1, num_classes=2
                ).label
    return found


def view(cheat, *, secret, visits):
    """Returns what the learner, and the owners of visiting peers, see before the first report."""
    played = MailRound(SIZE, SIZE if visits else 5, secret=secret)
    played.change = lambda _sender, to, message: CHEATS[cheat](played, to, message)
    if visits:
        for turn in range(14 * SIZE):
            played.network.at(turn, played.start, turn % SIZE, True)
    else:
        played.play(0)
        for restarted in (1, 4, 6):
            played.network.at(3.0 + restarted, played.start, restarted)
    played.wait(300)
    labels = opened_reports(played)
    assert len({played.events_of(peer, TookPool)[0].pool for peer in labels}) <= 1
    assert all(label == played.flipped_label(played.selected(peer)) for peer, label in labels.items())
    end = min((at for at, _, _, message in played.messages if isinstance(message, Report)), default=300)
    seen = [(at, *ends, *visible(message)) for at, *ends, message in played.messages if at < end]
    return seen, [[away for away in played.events_of(peer, Away) if away.at < end] for peer in range(SIZE)]


def visible(message):
    shown = [type(message), len(wire.encode(message))]
    if isinstance(message, Post):
        shown += [sorted(letters.unpack(field, SIZE)) for field in (message.calls, message.answers)]
    return shown + ([message.reach, bool(message.endorsement)] if isinstance(message, GetPool) else [])


@pytest.fixture(autouse=True)
def _same_public_keys(monkeypatch):
    """The keys of the round decide the hashes of gossip, so both runs need the same ones."""
    monkeypatch.setattr(peer_module, "new_round_secret", lambda choices: choices.gossip().randbytes(32))


@pytest.mark.slow
@pytest.mark.parametrize("visits", [False, True], ids=["online", "visits"])
@pytest.mark.parametrize("cheat", CHEATS)
def test_the_view_does_not_depend_on_labels_or_selections(cheat, visits):
    assert view(cheat, secret=0, visits=visits) == view(cheat, secret=1, visits=visits)


@pytest.mark.slow
@pytest.mark.parametrize("visits", [False, True], ids=["online", "visits"])
def test_the_comparison_finds_a_peer_that_reacts_to_the_wanted_answer(visits, monkeypatch):
    usual = PoolRule._follow_up

    def follow_up(self, now):
        if not self.calls.holding:
            usual(self, now)
        elif visits:
            self._polls.stop()
            self._end_visit(now)
        else:
            self._polls.poll_soon(now)

    monkeypatch.setattr(PoolRule, "_follow_up", follow_up)
    cheat = "delivers one letter at a time"
    assert view(cheat, secret=0, visits=visits) != view(cheat, secret=1, visits=visits)


def test_the_key_of_the_round_opens_no_part_of_a_letter():
    played = MailRound(3).play(60)
    info = report.answer_info(played.opened.round_id, played.learner.rosters[0].digest, played.ids[0])
    answers = [mail.answers for _, _, to, mail in played.messages if to == 0 and isinstance(mail, Mail)]
    data = b"".join(answers)
    assert len(data) >= 2 * 84
    for start in range(len(data) - 48):
        with pytest.raises(ProtocolError):
            ROUND_KEYS.open(data[start : start + 49], info=info)


def selections_from_stolen_keys(played):
    """Opens the stored calls after the round, with all that is left on the members' computers."""
    roster, found = reopen(played.learner.rosters[0].envelope, keys=ROUND_KEYS), {}
    for thief in range(SIZE):
        joined = [event for event in played.stores[thief].facts() if isinstance(event, JoinedAs)]
        left = [RoundKey(played.ids[thief], event.round_secret) for event in joined if event.round_secret]
        for keys in (played.keys[thief], *left):
            for caller, letter in calls_to(played, thief).items():
                public = played.peers[thief].directory.find(played.ids[caller]).content.sealing_key
                channel = Channel(keys=keys, roster=roster, other=played.ids[caller], public=public)
                with suppress(ProtocolError):
                    if channel.open_call(Call(roster.digest, letter[:16], letter[16:])) == b"\1":
                        found[caller] = thief
    return found


@pytest.mark.parametrize("fault", [None, "lasting key", "secret is kept"])
def test_a_key_that_is_stolen_after_the_round_opens_no_stored_letter(fault, monkeypatch):
    if fault == "lasting key":
        monkeypatch.setattr(peer_module, "new_round_secret", lambda _choices: b"")
    elif fault:
        monkeypatch.setattr(stored_events, "after_round", lambda log: [e for e in log if isinstance(e, JoinedAs)])
    played = MailRound(SIZE).play(60)
    others = {peer: played.selected(peer) for peer in range(SIZE) if played.selected(peer) != peer}
    assert len(played.reports) == SIZE
    assert selections_from_stolen_keys(played) == (others if fault else {})


@pytest.mark.parametrize("stores_its_reach", [False, True])
def test_a_report_can_hold_any_label_although_the_victims_answer_comes_last(stores_its_reach, monkeypatch):
    if stores_its_reach:
        store_the_reach(monkeypatch)
    played = MailRound(SIZE, mail=600).visit(*range(SIZE), *[*range(1, SIZE)] * 3, VICTIM)
    labels = opened_reports(played.visit(*[*range(SIZE)] * 3))
    exposed = {peer for peer in range(SIZE) if played.selected(peer) in (peer, VICTIM)}
    assert len(exposed) < SIZE - 2
    assert set() < set(labels) - {VICTIM} <= exposed if stores_its_reach else len(labels) == SIZE


def test_no_secret_byte_becomes_an_object_that_python_shares(monkeypatch):
    """Python keeps one object for each small number and each single byte. Using it would make an address secret."""
    shared, seen = [bytes([0]), bytes([1]), 0, 1, False, True], []

    def watching(owner, name, secrets_in):
        usual = getattr(owner, name)

        def watched(*arguments, **named):
            result = usual(*arguments, **named)
            seen.extend(secrets_in(arguments, named, result))
            return result

        monkeypatch.setattr(owner, name, watched)

    watching(Exchange, "selection_byte_for", lambda _arguments, _named, result: [result])
    watching(Channel, "call", lambda _arguments, named, _result: [named["wanted"]])
    watching(Channel, "open_call", lambda _arguments, _named, result: [result])
    watching(type(ROUND_KEYS), "seal", lambda arguments, _named, _result: [arguments[2]] * (len(arguments[2]) == 1))
    assert len(MailRound(4, 2).play(60).reports) == 4
    assert set(map(bytes, seen)) == {b"\0", b"\1"}
    assert not [one for one in seen if any(one is common for common in shared)]
