"""A real peer, its learner, the report page and ``verify`` say the same about a round, and only what holds."""

import asyncio
import json
import warnings
from pathlib import Path

import msgspec
import pytest
from support.commands import unhurried
from support.network import own_clock

from p2p_labeldp import ConfigurationError, open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.cli.output.peer_guarantee import Announcer
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Asked, Exchanged
from p2p_labeldp.network import options
from p2p_labeldp.protocol import admission, timetable
from p2p_labeldp.randomness import Secret
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results.statement import content

pytestmark = pytest.mark.slow

ROWS, COMMON = [[0.0], [1.0], [2.0]], {"classes": [0, 1], "listen": "127.0.0.1:0"}
SMALL = {"clusters.minimum_size": 3, "exchange.deadlines.join": 300, "exchange.deadlines.closing": 60}
BREAKS = "even if it breaks the protocol"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(timetable, "LEAST_LOOPBACK_SECONDS", unhurried.EXCHANGE_SECONDS)
    for name in ("learner", "office", 0, 1, 2):
        main(["keygen", f"{name}.key"])


def keys_in(file):
    return Keys(Secret(options.keys_of(file)[0]).identity())


class Round:
    """Runs three peers with the same ``limits``. They are enrolled if the key file of an ``office`` is given."""

    def __init__(self, settings=(), *, office=None, **limits):
        self.events = [[] for _ in ROWS]
        settings = SMALL | dict(settings)
        if office is not None:
            settings["policy.enrolment_key"] = keys_in(office).peer_id.hex()
            for i in range(len(ROWS)):
                Path(f"{i}.enrolment").write_bytes(admission.enrol(keys_in(f"{i}.key").peer_id, keys_in(office)))
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always", UserWarning)
            own_clock.run(self._run(settings, office, limits), step=0.05, limit=10**4)
        self.warnings = " ".join(str(one.message) for one in caught)

    async def _run(self, settings, office, limits):
        own = {"key": "learner.key", "out": "out", "settings": settings}
        async with open_round(ROWS, epsilon=1.0, peers=len(ROWS), **own, **COMMON) as learner:
            given = COMMON | limits | {"learner": learner.address}
            self.outcomes = await asyncio.gather(
                *(
                    take_part(
                        row, i % 2, key=f"{i}.key", enrolment=office and f"{i}.enrolment", on_event=tell.append, **given
                    )
                    for i, (row, tell) in enumerate(zip(ROWS, self.events, strict=True))
                )
            )
            if self.outcomes[0].outcome == "reported":
                self.result = (await learner.result()).result

    def texts(self, capsys):
        """Returns all that the command ``peer``, the result, ``verify`` and the report page say about the round."""
        lines = []
        announce = Announcer(lines.append, None)
        for event in self.events[0]:
            announce(event)
        capsys.readouterr()
        assert main(["verify", "out", "--receipt", "0.key.state"]) == 0
        verified = capsys.readouterr().out
        assert main(["report", "out", "--out", "page.html"]) == 0
        result = [layout.as_text(result_table.sections(self.result)), self.result.rule]
        return " ".join(lines), " ".join(result), verified, Path("page.html").read_text()


@pytest.mark.parametrize("office", [None, "learner.key"])
def test_if_the_learner_can_add_members_no_text_says_that_epsilon_holds_whatever_it_does(office, capsys):
    played = Round(office=office)
    outcome = played.outcomes[0]
    assert (outcome.adversary, outcome.open_to_all, played.result.open_to_all) == ("malicious", True, True)
    assert "anyone can join this round" in played.warnings
    for text in played.texts(capsys):
        assert BREAKS not in text
        assert "learner alone, if it adds no members of its own" in text
        assert "The round is open" in text


def test_a_closed_round_has_its_epsilon_against_any_learner(capsys):
    played = Round(office="office.key")
    outcome = played.outcomes[0]
    assert (outcome.epsilon, outcome.delta, outcome.mechanism) == (1.0, 1 / 400, "resampling")
    assert (outcome.adversary, outcome.open_to_all, played.result.open_to_all) == ("malicious", False, False)
    assert "anyone can join" not in played.warnings
    for text in played.texts(capsys):
        assert BREAKS in text
        assert "The round is closed" in text


def test_verify_refuses_a_statement_that_calls_an_open_round_closed(capsys):
    Round()
    stated = content.from_file(Path("out/guarantee.json").read_bytes()).statement
    policy = msgspec.structs.replace(stated.policy, enrolment_key=keys_in("office.key").peer_id.hex())
    forged = msgspec.structs.replace(stated, policy=policy)
    forged = msgspec.structs.replace(forged, rule=str(forged.rule_for(*forged.clusters)))
    Path("out/guarantee.json").write_text(content.to_file(forged, keys_in("learner.key")))

    def checks(path):
        capsys.readouterr()
        main(["verify", path, "--json"])
        return {one["check"]: one for one in json.loads(capsys.readouterr().out)["checks"]}

    assert "the manifest has open admission" in checks("out")["manifest"]["text"]
    assert "that the round was closed, can only be checked with" in checks("out/guarantee.json")["facts"]["text"]


def told_of_calls(played):
    """Returns the selection that each peer's program is told, with the number of members that it sees the peer call."""
    return {
        (asked.mate, len({one.to for one in events if isinstance(one, Exchanged) and one.about == "Call"}))
        for events in played.events
        for asked in events
        if isinstance(asked, Asked)
    }


def test_the_events_that_a_program_gets_do_not_name_the_selected_member():
    assert told_of_calls(Round()) == {("", len(ROWS) - 1)}


@pytest.mark.parametrize("trust", [False, True])
def test_a_curious_roster_gives_only_the_local_epsilon_unless_the_peer_trusts_the_learner(trust):
    played = Round({"exchange.adversary": "curious"}, trust_learner=trust, max_epsilon=5.0)
    assert told_of_calls(played) == {("", 0)}
    outcome = played.outcomes[0]
    assert (outcome.outcome, outcome.adversary) == ("reported", "curious")
    assert outcome.local_epsilon > 2
    assert (outcome.epsilon, outcome.delta) == ((1.0, 1 / 9) if trust else (outcome.local_epsilon, 0.0))


def test_a_large_delta_causes_a_warning(capsys):
    played = Round(max_epsilon=1.0)
    assert "delta is 0.112, above 1/400" in played.warnings
    assert "warning: delta is 0.112, above 1/400" in played.texts(capsys)[0]


def test_a_peer_refuses_a_delta_above_its_limit_and_keeps_its_label():
    outcome = Round(max_delta=0.0025).outcomes[0]
    assert (outcome.outcome, outcome.spent) == ("refused", False)
    assert "delta 0.111111 above 0.0025" in outcome.cause


def test_a_peer_of_an_open_masked_sum_is_told_what_holds(capsys):
    played = Round({"mechanism.kind": "masked_counts"}, mechanism="masked_counts")
    assert (played.outcomes[0].mechanism, played.outcomes[0].adversary) == ("masked_counts", None)
    texts = played.texts(capsys)
    assert all("If the learner adds members of its own, only the local epsilon holds" in text for text in texts)


@pytest.mark.parametrize(
    ("office", "caveat"),
    [(None, "In an open round, owners cannot rely on that number"), ("office.key", "unless their peers demand it")],
)
def test_masked_counts_are_called_proved_only_with_the_signed_number_of_malicious_members(office, caveat, capsys):
    played = Round(
        {"mechanism.kind": "masked_counts", "mechanism.colluders": 2}, office=office, mechanism="masked_counts"
    )
    of_peer, *of_learner = played.texts(capsys)
    for text in (of_peer, *of_learner):
        assert "Epsilon is proved against the learner with up to 2 malicious members" in text
    assert all(caveat in text for text in of_learner)
    assert "proved" not in Path("out/guarantee.json").read_text()  # earlier versions compare its texts


def test_a_peer_can_refuse_a_masked_sum():
    outcome = Round({"mechanism.kind": "masked_counts"}, mechanism="resampling").outcomes[0]
    assert (outcome.outcome, outcome.spent) == ("refused", False)
    assert "mechanism masked_counts instead of resampling" in outcome.cause


@pytest.mark.parametrize(
    "given", [{"max_delta": -1}, {"max_delta": 2}, {"max_delta": float("nan")}, {"mechanism": "sum"}]
)
def test_a_wrong_limit_is_named(given):
    with pytest.raises(ConfigurationError, match=f"^{next(iter(given))}: "):
        asyncio.run(take_part([0.0], 0, learner=f"{'0' * 64}@127.0.0.1:1", key="0.key", **given, **COMMON))
