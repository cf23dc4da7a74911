"""Every kind of round treats each limit as the list declares, and every way to set limits has all of them.

The tests go through the list, so they try a new limit too. It only needs a case in ``support/inputs/limit_cases.py``.
"""

import inspect
import re
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest
from support.inputs.limit_cases import as_arguments, as_options, case_of
from support.rounds import limited_peers
from support.rounds.five_sites import new_invitation
from support.rounds.hand_driven_round import LEARNER

from p2p_labeldp import config, take_part
from p2p_labeldp.cli.app import main
from p2p_labeldp.cli.options.flattening import options_in
from p2p_labeldp.cli.options.policy import Limits
from p2p_labeldp.cli.usage.join import JoinOptions
from p2p_labeldp.cli.usage.peer import PeerOptions
from p2p_labeldp.deployment.shard import ShardLimits
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Outcome
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.options import policy_of
from p2p_labeldp.optional.sites import codes
from p2p_labeldp.optional.sites.endings import Ending
from p2p_labeldp.protocol.peer.checks import policy
from p2p_labeldp.protocol.peer.checks.limit_declaration import LimitDeclaration, NotNeeded, RoundRefused
from p2p_labeldp.protocol.peer.checks.limits import LIMITS, OF_OPTIONS, OF_STUDIES
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.phase import PeerState

KINDS = "resampling", "masked_sums", "updates", "studies"
BY_NAME = {limit.name: limit for limit in LIMITS}
OPERATIONS = Path(__file__).parents[4] / "docs" / "reference" / "operations.md"


def for_each(limits):
    return pytest.mark.parametrize("limit", limits, ids=lambda limit: limit.name)


def assert_as_declared(limit, kind, takes_part):
    """``takes_part`` says whether a peer with some values of limits accepts a round of this kind."""
    treatment = getattr(limit, kind)
    case = case_of(limit, kind)
    declared = (
        f"{limit.name} has {kind}={type(treatment).__name__}(...) in protocol/peer/checks/limits.py, but a peer with"
    )
    for values in case:
        if isinstance(treatment, NotNeeded):
            expected = True
        elif isinstance(treatment, RoundRefused):
            expected = values.get(limit.name, limit.default) == limit.default
        else:
            expected = values is case.lenient
        assert takes_part(values) == expected, f"{declared} {values} {'refuses' if expected else 'takes part'}"


def has_accepted_its_roster(driver):
    if driver.machine.state is PeerState.EXCHANGING:
        return True
    assert driver.end.outcome is Outcome.REFUSED
    assert driver.label_is_untouched
    return False


# -- the declarations are true ----------------------------------------------------------------------------------------


@for_each(LIMITS)
def test_resampling_treats_a_limit_as_declared(limit):
    adversary = "curious" if limit.name == "trust_learner" else "malicious"  # only a curious roster needs trust

    def takes_part(values):
        return has_accepted_its_roster(limited_peers.in_resampling(values, adversary=adversary))

    assert_as_declared(limit, "resampling", takes_part)


@for_each(LIMITS)
def test_a_masked_sum_treats_a_limit_as_declared(limit):
    def takes_part(values):
        return has_accepted_its_roster(limited_peers.in_a_masked_sum(values))

    assert_as_declared(limit, "masked_sums", takes_part)


@for_each(LIMITS)
def test_private_updates_treat_a_limit_as_declared(limit):
    def takes_part(values):
        try:
            return not limited_peers.in_private_updates(values).machine.over
        except ConfigurationError as error:
            refused_option = error.field
        assert isinstance(limit.updates, RoundRefused)
        assert not limit.option or refused_option in as_options(values)
        return False

    assert_as_declared(limit, "updates", takes_part)


@pytest.mark.usefixtures("site_surroundings")
@pytest.mark.medium
@for_each(OF_STUDIES)
def test_a_study_treats_a_limit_as_declared(limit, monkeypatch):
    async def reported(*_arguments, **_options):
        return Ending(Exit.REPORTED, "reported")

    monkeypatch.setattr("p2p_labeldp.optional.sites.site.take_part", reported)
    Path("patients.csv").write_text("age,diagnosis\n61,yes\n")
    invited = new_invitation()
    join = ["join", "heart.invite", "patients.csv", "--site", "Graz", "--code", codes.code_of(invited.digest)]

    def takes_part(values):
        options = as_options({name: value for name, value in values.items() if BY_NAME[name] in OF_STUDIES})
        options.setdefault("--max-epsilon", "1")  # the default of delta would refuse so small a study
        status = main([*join, *(word for pair in options.items() for word in pair if word)])
        assert status in (Exit.REPORTED, Exit.REFUSED)
        return status == Exit.REPORTED

    assert_as_declared(limit, "studies", takes_part)


def test_a_site_can_set_exactly_the_limits_that_a_study_checks():
    arguments = set(options_in(JoinOptions))
    checked = {limit.name for limit in LIMITS if not isinstance(limit.studies, RoundRefused | NotNeeded)}
    assert {limit.name for limit in LIMITS if limit.argument in arguments} == checked


@pytest.mark.parametrize("kind", KINDS)
def test_a_limit_cannot_be_declared_without_a_kind_of_round(kind):
    with pytest.raises(TypeError, match=kind):
        LimitDeclaration(**{other: RoundRefused() for other in KINDS if other != kind})


@pytest.mark.parametrize(
    ("kind", "offer", "words"),
    [
        ("resampling", limited_peers.in_resampling, "resampling"),
        ("masked_sums", limited_peers.in_a_masked_sum, "a masked sum"),
    ],
)
def test_a_peer_refuses_a_round_of_labels_that_cannot_check_a_limit_that_is_set(monkeypatch, kind, offer, words):
    monkeypatch.setattr(policy, "in_order", lambda *_: [replace(BY_NAME["delta"], **{kind: RoundRefused()})])
    assert offer({"delta": 1.0}).rejections == [f"policy: --max-delta is set, but it cannot be checked in {words}"]
    assert has_accepted_its_roster(offer({}))


def test_of_several_exceeded_limits_the_owner_reads_the_same_one_in_every_version():
    exceeded = {"epsilon": 0.01, "local_epsilon": 0.01}
    assert limited_peers.in_a_masked_sum(exceeded).rejections[0].startswith("policy: epsilon")
    assert limited_peers.in_resampling(exceeded).rejections[0].startswith("policy: local epsilon")
    assert limited_peers.in_resampling(exceeded | {"delta": 0.0}).rejections[0].startswith("policy: delta")


# -- every way to set a limit has it ----------------------------------------------------------------------------------


@for_each([limit for limit in LIMITS if limit.option])
def test_the_command_the_function_and_the_manual_have_a_limit(limit):
    options = set(options_in(PeerOptions))
    assert limit.argument in options, (
        f"give {limit.name} a help in protocol/peer/checks/limits.py, to make it an option"
    )

    in_take_part = f"add the argument {limit.argument} to take_part in api/take_part.py"
    assert limit.argument in inspect.signature(take_part).parameters, f"{in_take_part}, as its last one"
    assert f" {limit.argument}: " in take_part.__doc__, f"{in_take_part}, with a line in its docstring"

    section = OPERATIONS.read_text(encoding="utf-8").partition("### Limits of a peer")[2].partition("\n#")[0]
    in_the_table = re.findall(r"--[a-z-]+", " ".join(re.findall(r"^\|(.*?)\|", section, re.MULTILINE)))
    assert limit.option in in_the_table, f"add {limit.option} to the table 'Limits of a peer' in {OPERATIONS}"


@for_each(OF_OPTIONS)
def test_take_part_has_the_default_of_a_limit(limit):
    parameter = inspect.signature(take_part).parameters.get(limit.argument)
    remedy = f"give take_part in api/take_part.py the argument {limit.argument}={limit.default!r}"
    assert parameter is not None, remedy
    assert parameter.default == limit.default, remedy


@for_each(OF_OPTIONS)
async def test_the_value_of_an_option_a_key_and_an_argument_reaches_the_policy(limit, monkeypatch):
    values = case_of(limit, "resampling").lenient
    given = as_arguments(values)
    expected = Limits(**given).policy(None)
    assert expected.as_given() == Policy(**values)

    in_a_file = msgspec.json.decode(msgspec.json.encode(given), type=ShardLimits)
    assert policy_of(**in_a_file.as_arguments()) == expected

    policies = []

    def stop(**start):
        policies.append(start["policy"])
        raise InterruptedError

    monkeypatch.setitem(inspect.unwrap(take_part).__globals__, "PeerStart", stop)
    with suppress(InterruptedError):
        await take_part([0.5], 0, classes=[0, 1], learner=f"{LEARNER.peer_id.hex()}@127.0.0.1:1", key="k", **given)
    assert policies == [expected]


def test_an_unknown_limit_is_not_dropped():
    with pytest.raises(TypeError, match="max_noise"):
        policy_of(max_noise=1.0)
    with pytest.raises(msgspec.ValidationError, match="max_noise"):
        msgspec.json.decode(b'{"max_noise": 1.0}', type=ShardLimits)


@pytest.mark.parametrize("key", msgspec.structs.fields(config.Policy), ids=lambda key: key.name)
def test_a_key_of_the_section_policy_agrees_with_its_limit(key):
    assert key.name in BY_NAME, f"declare {key.name} in protocol/peer/checks/limits.py"
    limit = BY_NAME[key.name]
    assert key.default == limit.default, f"give policy.{key.name} in config/sections.py the default of its limit"
