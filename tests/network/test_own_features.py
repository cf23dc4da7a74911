"""What a peer does with the learner's description, and what the learner can observe of that."""

import asyncio
from contextlib import closing
from http import HTTPStatus
from types import SimpleNamespace

import pytest
from support.inputs.stored_events import ME, joined

from p2p_labeldp.data.user_tables import column_description, own_row
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, NumberColumn
from p2p_labeldp.data.user_tables.own_row import OwnRow
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Outcome
from p2p_labeldp.network import own_features
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import messages, wire
from p2p_labeldp.protocol.stored_events import Described, EndedIn
from p2p_labeldp.runtime.sockets.http.client import Refused

AGE, WARD = NumberColumn(name="age", median=50, range=(40, 60)), CategoryColumn(name="ward", categories=("a", "b"))


class Learner:
    """Stands for the HTTP client, and notes the requests. A request for which it has no reply gets status 400."""

    def __init__(self, *columns, replies=None):
        self.replies, self.requests = own_features.replies(columns) if replies is None else replies, []

    async def post(self, _key, _address, body, **_options):
        self.requests.append(kind := type(wire.decode(body)))
        if kind not in self.replies:
            raise Refused("unknown message", status=HTTPStatus.BAD_REQUEST)
        return self.replies[kind]


def with_names_only(*names):
    return Learner(replies={messages.GetColumns: wire.encode(messages.Columns(names))})


def named(**values):
    return OwnRow.of(values.values(), values, is_raw=True)


async def settle(row, learner, *, secret=False, store=None, has_joined=False):
    warnings = []
    peer = SimpleNamespace(name=ME, learner=None, store=store, has_joined=lambda _round: has_joined)
    given = own_features.GivenRow(row, warnings.append)
    return await own_features.resolve_features(
        given, peer, b"manifest", client=learner, key=None, is_secret=secret
    ), warnings


@pytest.fixture
async def clock(monkeypatch):
    """A time that moves only while the peer sleeps, or when a test moves it."""
    clock, sleep = SimpleNamespace(now=0.0), asyncio.sleep

    async def passing(seconds):
        clock.now += seconds
        await sleep(0)

    monkeypatch.setattr(own_features, "asyncio", SimpleNamespace(**vars(asyncio)))
    own_features.asyncio.sleep = passing
    own_features.asyncio.get_running_loop = lambda: SimpleNamespace(time=lambda: clock.now)
    return clock


@pytest.fixture
def store(tmp_path):
    with closing(Store(tmp_path / "state", peer_id=ME)) as opened:
        yield opened


async def test_public_values_that_do_not_fit_stop_the_peer_before_it_stores_anything(store):
    with pytest.raises(ConfigurationError, match=r"'age' is 1963, .*--keep age\. 'ward' is 'c', .* has not joined"):
        await settle(named(age=1963, ward="c"), Learner(AGE, WARD), store=store)
    assert store.facts() == []


@pytest.mark.parametrize("is_raw", [True, False])
async def test_a_learner_sees_the_same_requests_and_time_for_all_secret_values(is_raw, clock, monkeypatch):
    def slow_for_mistakes(row, columns, convert=own_row.converted):
        found = convert(row, columns)
        clock.now += 0.05 * len(found.mistakes)
        return found

    monkeypatch.setattr(own_row, "converted", slow_for_mistakes)
    seen, told = set(), []
    for values in (45, "a"), (1963, "a"), ("77 kg", "rare"), ("1,234", "c"), (None, None):
        learner, clock.now = Learner(AGE, WARD), 0.0
        features, warnings = await settle(OwnRow.of(values, ["age", "ward"], is_raw=is_raw), learner, secret=True)
        seen.add((tuple(learner.requests), round(clock.now, 9), len(features)))
        told.append(warnings)
    assert len(seen) == 1
    assert list(map(len, told)) == [0, 1, 2, 2, 0]
    assert not any(value in str(told) for value in ("1963", "77 kg", "rare", "1,234"))


async def test_a_number_with_two_meanings_is_refused_if_it_is_public_and_guessed_if_it_is_secret(clock):
    income = NumberColumn(name="income", median=50_000, range=(0, 120_000))
    with pytest.raises(ConfigurationError, match=r"'income' is '45,000', but must be a number with one meaning"):
        await settle(named(income="45,000"), Learner(income))
    assert await settle(named(income="45000"), Learner(income)) == ((45_000,), [])
    features, [warning] = await settle(named(income="45,000"), Learner(income), secret=True)
    assert features == (45_000,)
    assert "45,000" not in warning
    assert "Keep this warning to yourself" in warning
    assert await settle(named(income="17,000"), Learner(income), secret=True) == ((17_000,), [warning])
    clock.now /= 2
    seconds, clock.now = clock.now, 0.0
    await settle(named(income=7), Learner(income), secret=True)
    assert clock.now == seconds


@pytest.mark.usefixtures("clock")
async def test_a_learner_that_gives_only_names_cannot_find_out_whether_a_secret_value_is_missing():
    for value, expected in (45, 45), (None, 0):
        learner = with_names_only("dose", "age")
        features, _ = await settle(OwnRow.of([value, 2], ["age", "dose"]), learner, secret=True)
        assert (features, learner.requests) == ((2, expected), [messages.GetReading, messages.GetColumns])


async def test_a_learner_without_a_description_needs_the_list():
    with pytest.raises(ConfigurationError, match="give the features as a list"):
        await settle(named(age=45), with_names_only("age"))
    assert await settle(OwnRow.of([1963]), with_names_only("age")) == ((1963,), [])
    assert await settle(OwnRow.of([1, 2], "ab"), with_names_only("b", "a")) == ((2, 1), [])
    assert await settle(OwnRow.of([1, 2], "ab"), Learner(replies={})) == ((1, 2), [])


@pytest.mark.parametrize("description", [b"{", b" " * (messages.MAX_READING_BYTES + 1)], ids=["invalid", "long"])
async def test_a_bad_description_stops_named_values_and_is_ignored_for_a_list(description):
    learner = Learner(replies={messages.GetReading: wire.encode(messages.Reading(description))})
    with pytest.raises(ConfigurationError, match="description of its columns is invalid"):
        await settle(named(age=45), learner)
    assert await settle(OwnRow.of([45]), learner) == ((45,), [])


async def test_a_finished_learner_is_not_taken_for_an_older_one():
    learner = Learner(replies={messages.GetReading: wire.encode(messages.Refusal("too_late"))})
    with pytest.raises(own_features.RoundIsOver):
        await settle(named(age=45), learner)


def test_a_learner_does_not_send_what_peers_would_refuse():
    assert own_features.encode_description(tuple(NumberColumn(name=str(i)) for i in range(10_000))) == b""
    assert column_description.decode_and_validate(own_features.encode_description((AGE, WARD))) == (AGE, WARD)


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize("secret", [False, True])
async def test_a_peer_that_has_joined_keeps_its_features_and_does_not_ask_again(store, secret):
    row, changed = named(age=None, ward="b"), Learner(WARD, NumberColumn(name="age", median=99))
    assert await settle(row, Learner(AGE, WARD), store=store, secret=secret) == ((50, 1), [])
    assert await settle(row, changed, store=store, secret=secret, has_joined=True) == ((50, 1), [])
    assert changed.requests == []
    assert [event.features for event in store.facts()] == [() if secret else (50, 1)]


async def test_a_changed_example_counts_only_until_the_peer_has_joined(store):
    await settle(named(age=45), Learner(AGE), store=store)
    assert await settle(OwnRow.of([55]), Learner(AGE), store=store) == ((55,), [])
    features, [warning] = await settle(named(age=41), Learner(AGE), store=store, has_joined=True)
    assert features == (55,)
    assert "keeps the features" in warning


def test_the_state_file_keeps_the_features_of_the_joined_round_beyond_its_end(store):
    first, second = (Described(peer=ME, round_id=bytes([i]) * 32, columns=b"[]") for i in (0, 1))
    ended = EndedIn(peer=ME, outcome=Outcome.REPORTED, round_id=first.round_id)
    for event, kept in [
        (first, [first]),
        (joined(first.round_id), [first]),
        (second, [first, second]),
        (ended, [first]),
        (second, [first, second]),
        (joined(second.round_id), [second]),
    ]:
        store(event)
        assert [one for one in store.facts() if isinstance(one, Described)] == kept
