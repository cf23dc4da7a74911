"""How the commands choose the adversary, the tolerated loss and the phases, and what they say about them."""

import json
from contextlib import closing
from pathlib import Path

import pytest
from support.commands.printed_output import last_of_each
from support.network.free_ports import free_ports

from p2p_labeldp import config, experiment, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.cli.options import round_source
from p2p_labeldp.cli.options.manifest_file import proposal_in
from p2p_labeldp.deployment import duration
from p2p_labeldp.deployment import plan as planning
from p2p_labeldp.engines import phase_lengths, virtual
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Took
from p2p_labeldp.experiment.real_round import learner_start
from p2p_labeldp.network import collector_host
from p2p_labeldp.network.options import keys_in
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.stored_events import OpenedWith

MALICIOUS, CURIOUS = "exchange.adversary=malicious", "exchange.adversary=curious"


@pytest.fixture(autouse=True)
def learner_id(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert main(["keygen", "k"]) == 0
    return capsys.readouterr().out.strip()


def create(source, *settings):
    assert main(["manifest", "create", source, "--key", "k", "--out", "m", *(f"--set={one}" for one in settings)]) == 0


@pytest.mark.parametrize(
    "command",
    [
        ["run", "iris", "--engine=population", "--set=mechanism.kind=uniform_rr"],
        ["run", "iris", "--engine=population", "--set=exchange.kind=permute"],
        ["manifest", "create", "iris", "--key=k", "--out=m", "--set=mechanism.kind=masked_counts"],
        ["deploy", "k8s", "iris", "--out=d", "--set=mechanism.kind=masked_counts"],
        ["federate"],
        ["audit", "--cluster-size=5"],
    ],
)
def test_adversary_without_an_effect_is_refused(command, capsys):
    assert main([*command, f"--set={MALICIOUS}"]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert "adversary: " in line


def test_cluster_that_is_too_large_for_a_certificate_is_refused_before_the_round(monkeypatch, capsys):
    monkeypatch.setattr(roster, "MAX_CERTIFIABLE_SIZE", 19)
    assert main(["manifest", "create", "iris", "--key=k", "--out=m"]) == 2
    assert "exchange.adversary: 'malicious' allows clusters of at most 19" in capsys.readouterr().err
    create("iris", CURIOUS)


@pytest.mark.parametrize(
    ("more", "noted"), [([], True), ([CURIOUS], False), (["mechanism.tolerated_loss=0.49"], False)]
)
def test_tolerated_loss_of_a_half_gets_a_note_on_the_majority(more, noted, capsys):
    create("by-hand", *last_of_each(["mechanism.tolerated_loss=0.5", *more]))
    assert ("more than half of its members" in capsys.readouterr().err) == noted


@pytest.mark.medium
@pytest.mark.parametrize(
    ("limits", "status", "note"),
    [
        (["--max-epsilon=1"], 0, "would refuse a curious roster unless it has --trust"),
        (["--max-epsilon=1", "--trust-learner"], 0, "the roster decides the rule; this answer holds for every rule"),
        (["--max-epsilon=0.5", "--trust-learner"], 1, "this answer holds for every rule"),
        (["--max-epsilon=inf", "--trust-learner"], 0, "warning: --trust-learner has no effect without"),
    ],
)
def test_manifest_check_says_what_other_rules_would_change(learner_id, limits, status, note, capsys):
    create("by-hand", "exchange.deadlines.join=3000")
    assert main(["manifest", "check", "m", "--learner", learner_id, *limits]) == status
    assert note in capsys.readouterr().err


@pytest.mark.medium
@pytest.mark.parametrize(
    ("settings", "trusts"),
    [
        ([], False),
        ([CURIOUS], True),
        ([CURIOUS, "mechanism.flip_probability=0.1"], True),
        ([CURIOUS, "mechanism.flip_probability=0"], False),
    ],
)
def test_deployed_peers_trust_only_a_curious_learner_and_only_for_a_limit_on_epsilon(settings, trusts):
    assert main(["deploy", "compose", "iris", "--memory=99999", "--out=d", *(f"--set={one}" for one in settings)]) == 0
    assert json.loads(Path("d/secrets/shard-0.json").read_text())["limits"].get("trust_learner", False) is trusts


def test_exchange_grows_with_the_calls_and_the_report_phase_has_four_pauses():
    calls = phase_lengths.calls_among([50] * 40)
    curious, malicious = (phase_lengths.phases(peers=2000, engine="processes", calls=one) for one in (0, calls))
    assert malicious.exchange - curious.exchange == pytest.approx(98)
    assert curious.report < malicious.report == 40
    assert phase_lengths.phases(peers=2000, engine="virtual", calls=calls) == phase_lengths.phases(
        peers=2000, engine="virtual"
    )


@pytest.mark.medium
def test_deployed_exchange_has_time_for_the_calls_and_no_more():
    chosen = config.load("digits", ["clusters.count=12", "data.peers=736"], deployed=True)
    hosting = planning.Hosting(hosts=list("abcdefgh"), learner="l", cores=2)
    plan = planning.make(chosen, hosting, peers=736, examples=None, settings=[])
    seconds = config.load("digits", plan.settings).exchange.deadlines.exchange
    assert plan.tolerated_loss == 0.25
    call_seconds = phase_lengths.calls_among(plan.cluster_sizes) * duration.CALL_SECONDS / 2
    roster_seconds = 736 / 40
    assert 0 < seconds - call_seconds - roster_seconds < 20


def signed_by_0_2_0(*settings, resumed):
    """Returns the setup of a learner whose manifest has the defaults of 0.2.0, which local runs still have."""
    create("iris", CURIOUS, "mechanism.tolerated_loss=0.05", "exchange.patience=0", *settings)
    setup = {"keys": keys_in("k"), "host": "127.0.0.1", "port": 0}
    if not resumed:
        return collector_host.LearnerSetup(**setup, proposal=proposal_in("m"))
    store = round_source.learner_store("k", state=None, used=None, new_state=False)
    store(OpenedWith(peer="learner", manifest=Path("m").read_bytes(), round_secret=proposal_in("m").secret()))
    return collector_host.LearnerSetup(**setup, store=store)


def prepared_for(setup, *overrides):
    said = []
    source = round_source.CommandSource("iris", list(overrides), round_source.RoundOptions(), said.append)
    planned = source.plan(notes=said.append)
    return learner_start.plan_or_resume(source, planned, collector_host.signed_manifest(setup), said.append), said


@pytest.mark.parametrize("resumed", [False, True])
def test_round_of_an_earlier_version_keeps_its_defaults(resumed):
    setup = signed_by_0_2_0(resumed=resumed)
    (prepared, said), signed = prepared_for(setup), collector_host.signed_manifest(setup)
    if resumed:
        with closing(setup.store):
            assert collector_host.in_a_round(setup.store)
    assert all(getattr(signed, name) == value for name, value in prepared.deployed_parameters.manifest_fields().items())
    assert prepared.config.mechanism.tolerated_loss == 0.05
    assert prepared.deployed_parameters.adversary == "malicious"
    loss, times = said
    assert loss.endswith("keeps its tolerated loss of 0.05")
    assert "keeps the times that it was signed with: exchange.patience=0, " in times


@pytest.mark.parametrize(
    ("signed", "given", "differs"),
    [
        ([], ["mechanism.tolerated_loss=0.25"], "tolerated_loss"),
        (["exchange.deadlines.exchange=99"], ["exchange.deadlines.exchange=98"], "deadlines"),
    ],
)
def test_manifest_is_still_refused_if_more_than_a_default_differs(signed, given, differs):
    setup = signed_by_0_2_0(*signed, resumed=False)
    with pytest.raises(ConfigurationError, match=f"differs from the configuration in {differs};"):
        collector_host.check_proposal(
            setup.proposal, terms=prepared_for(setup, *given)[0].deployed_parameters, keys=setup.keys
        )


@pytest.mark.parametrize(("given", "loss"), [({}, 0.25), ({"tolerated_loss": 0.05}, 0.05)])
def test_simulate_tolerates_a_quarter_if_peers_leave_unless_told_otherwise(monkeypatch, given, loss):
    def run(chosen, **_):
        raise LookupError(chosen.mechanism.tolerated_loss, chosen.exchange.adversary)

    monkeypatch.setattr(experiment.preparation, "prepare", run)
    with pytest.raises(LookupError) as raised:
        simulate(data="iris", engine="virtual", conditions={"leaving": 0.1}, adversary="malicious", **given)
    assert raised.value.args == (loss, "malicious")


def test_peer_prints_and_logs_the_pool_that_it_took(capsys):
    from p2p_labeldp.cli.output import logs, peer_events

    took = Took(peer="a", at=2.0, pool=b"\x0b\x01")
    peer_events.say_event(took)
    assert capsys.readouterr().err == "   2.0 s  received the pool: 4 members\n"
    assert logs.fields_of(took) == {"level": "info", "event": "took", "peer": "a", "at": 2.0}


@pytest.mark.parametrize(("command", "trusts"), [("peer", False), ("peer", True), ("shard", False), ("shard", True)])
def test_option_to_trust_the_learner_reaches_the_peer(monkeypatch, learner_id, command, trusts):
    setups, address, example = [], f"{learner_id}@127.0.0.1:{free_ports(1)[0]}", {"features": [1.0], "label": "no"}
    monkeypatch.setattr(f"p2p_labeldp.cli.{command}.take_part", lambda parties, **_: setups.extend(parties))
    shard = {"learner": address, "classes": ["no", "yes"], "host": "127.0.0.1", "limits": {"max_epsilon": 1}}
    shard["peers"] = [{"key": "11" * 32, "port": 1, "example": example}]
    Path("file.json").write_text(json.dumps(example if command == "peer" else shard))
    of_peer = ["--key=k", "--classes=no,yes", "--listen=127.0.0.1:1", "--learner", address, "--max-epsilon=1"]
    options = of_peer if command == "peer" else ["--state=state"]
    assert main([command, "file.json", *options, *["--trust-learner"] * trusts]) == 143  # no peer has an outcome
    assert [setup.policy.trust_learner for setup in setups] == [trusts]


def test_audit_runs_the_chosen_rule(monkeypatch):
    rules, play = [], virtual.play
    monkeypatch.setattr(
        virtual, "play", lambda local, **hooks: rules.append(local.terms.adversary) or play(local, **hooks)
    )
    command = ["audit", "--cluster-size=4", "--engine=virtual", "--peers=16", "--steps=0"]
    assert main([*command, "--trials=4", "--set=exchange.adversary=curious"]) == 0
    assert main([*command, "--trials=4"]) == 0
    assert rules == ["curious", "malicious"]
