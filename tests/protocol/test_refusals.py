"""Refusals do not depend on the label: each one is simulated with both labels, and all messages and events are
compared.

The tests also check that every refusal message in the source is compared.
"""

import ast
import inspect
import re
from functools import partial
from unittest import mock

import msgspec
import pytest
from support.inputs import refused_manifests
from support.inputs.earlier_releases import SIX_MEMBERS, release, release_at_the_flip_of_six
from support.inputs.limit_cases import CASES, case_of
from support.inputs.peer_limits import limits
from support.inputs.refused_rosters import bad_rosters
from support.rounds import limited_peers
from support.rounds.hand_driven_round import (
    DEADLINES,
    MEMBERS,
    NEXT_ROUND,
    ROSTER_TIME,
    committed_peer,
    example,
    keys,
    open_round,
    peer_given_roster,
    peer_records,
    record,
    roster,
    started_peer,
)

from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Outcome
from p2p_labeldp.network.options import policy_of
from p2p_labeldp.protocol import admission, letters, roster_members
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.admission import Admission, enrol
from p2p_labeldp.protocol.manifest import Deadlines, Masking, nonce_for
from p2p_labeldp.protocol.messages import Done, GetRoster, Push, RosterReply
from p2p_labeldp.protocol.peer import peer
from p2p_labeldp.protocol.peer.checks import label_ledger, policy, roster_check, round_check
from p2p_labeldp.protocol.peer.checks import limits as declared
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.limit_declaration import Checked
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.joining import join_phase
from p2p_labeldp.protocol.stored_events import Summed
from p2p_labeldp.protocol.summing.peer import SummingPeer
from p2p_labeldp.runtime.address import NOWHERE, Address

ENROLMENT_KEYS = keys(700)
OTHER_KEYS = keys(701)
NEEDS_ENROLMENT = Policy(enrolment_key=ENROLMENT_KEYS.peer_id)

MASKED_ROUND = open_round(masking=Masking(colluding_share=0.05, one_group=True))
HURRIED_ROUND = open_round(study=False, deadlines=Deadlines(join=16.0, exchange=17.0, closing=32.0, report=40.0))
MAIL_ROUND = open_round(mail=10, nonce=nonce_for(80, bytes(16)))
DEPLOYED_ROUND = open_round(study=False)
FIXED_FLIP_ROUND = open_round(target_epsilon=None, flip_probability=0.2)

MASKED_SUM = Summed(
    peer=1,
    label_id="1",
    round_id=MASKED_ROUND.round_id.hex(),
    roster="aa",
    epsilon=1.0,
    label_space=MASKED_ROUND.label_space.digest,
    num_classes=2,
)


# A scenario is a function with the keyword ``label``. It leads a peer with that label to a refusal, and returns it.

# -- refusals of a round ----------------------------------------------------------------------------------------------


def peer_that_disagrees(manifest_changes, peer_changes, *, label):
    with_label = Example(features=peer_changes.get("example", example()).features, label=label)
    return started_peer(opened=open_round(**manifest_changes), **(peer_changes | {"example": with_label}))


def peer_with_enrolment(enrolment, *, label, keys_in_manifest=ENROLMENT_KEYS):
    opened = open_round(admission=Admission.ALLOWLIST, enrolment_key=keys_in_manifest.peer_id)
    return started_peer(label=label, opened=opened, policy=NEEDS_ENROLMENT, enrolment=enrolment)


def peer_in_a_repeated_masked_sum(*, label):
    return started_peer(kind=SummingPeer, label=label, opened=MASKED_ROUND, ledger=Ledger([MASKED_SUM]))


def deployed_peer_with_an_earlier_flip(*, label, budget=None, **limits):
    ledger = Ledger([release()], another_roster=True, budget=budget)
    return started_peer(label=label, opened=DEPLOYED_ROUND, is_local=False, ledger=ledger, policy=Policy(**limits))


def round_scenarios():
    with_swapped_classes = release(label_space=LabelSpace(classes=("yes", "no")).digest)
    scenarios = {
        "a short exchange phase": partial(started_peer, opened=HURRIED_ROUND, is_local=False),
        "another mechanism": partial(started_peer, policy=Policy(mechanism="masked_counts")),
        "more than the defaults allow": partial(
            started_peer, opened=open_round(target_epsilon=2.0), policy=policy_of()
        ),
        "no port in a round without mail": partial(started_peer, address=Address(keys(1).peer_id, *NOWHERE)),
        "open admission": partial(started_peer, policy=NEEDS_ENROLMENT),
        "another enrolment key": partial(peer_with_enrolment, b"", keys_in_manifest=OTHER_KEYS),
        "no enrolment": partial(peer_with_enrolment, b""),
        "the enrolment of another peer": partial(peer_with_enrolment, enrol(keys(2).peer_id, ENROLMENT_KEYS)),
        "an enrolment by another key": partial(peer_with_enrolment, enrol(keys(1).peer_id, OTHER_KEYS)),
        "a malformed enrolment": partial(peer_with_enrolment, ENROLMENT_KEYS.sign(admission.KIND, b"\xc1")),
        "a label spent in another round": partial(started_peer, opened=NEXT_ROUND, ledger=Ledger([release()])),
        "a label spent in another label space": partial(started_peer, ledger=Ledger([with_swapped_classes])),
        "a label spent in a masked sum": partial(started_peer, ledger=Ledger([MASKED_SUM])),
        "an earlier flip above a limit": partial(deployed_peer_with_an_earlier_flip, epsilon=1.0),
        "an earlier flip above the budget": partial(deployed_peer_with_an_earlier_flip, budget=1.0),
        "a masked sum that the learner repeats": peer_in_a_repeated_masked_sum,
    }
    for rejection, manifest_changes, peer_changes in refused_manifests.DISAGREEMENTS:
        scenarios[f"manifest: {rejection[:40]}"] = partial(peer_that_disagrees, manifest_changes, peer_changes)
    return scenarios


# -- refusals of a roster under every rule ----------------------------------------------------------------------------


def peer_that_lacks_a_record(adversary, *, label):
    driver = committed_peer(label=label, records=peer_records((2, 3, 4)), adversary=adversary)
    driver.run(DEADLINES.exchange)
    return driver


def peer_after_a_masked_sum(adversary, *, label):
    """The flip alone is within the limit on the local epsilon, but not together with the earlier sum."""
    ledger = Ledger([msgspec.structs.replace(MASKED_SUM, local_epsilon=9.0)], budget=100.0)
    return committed_peer(label=label, ledger=ledger, policy=Policy(local_epsilon=10.0), adversary=adversary)


def peer_in_a_round_with_a_fixed_flip(adversary, *, label, **roster_changes):
    envelope = roster(opened=FIXED_FLIP_ROUND, adversary=adversary, **roster_changes)
    return peer_given_roster(envelope, opened=FIXED_FLIP_ROUND, label=label)


def roster_scenarios(adversary):
    member = partial(committed_peer, adversary=adversary)
    member_of_six = partial(member, members=SIX_MEMBERS)
    at_the_same_flip = release_at_the_flip_of_six(adversary=adversary)
    at_another_flip = release(adversary=adversary)
    scenarios = {
        "a record that never comes": partial(peer_that_lacks_a_record, adversary),
        "a flip that is not the fixed one": partial(
            peer_in_a_round_with_a_fixed_flip, adversary, flip_probability=0.19
        ),
        "a wrong minimum pool size": partial(peer_in_a_round_with_a_fixed_flip, adversary, holding_minimum=4),
        "a cluster below the peer's own minimum": partial(member, members=(1, 2), policy=Policy(minimum_size=3)),
        "a limit on delta": partial(member, policy=Policy(delta=1e-6)),
        "a limit for all releases": partial(peer_after_a_masked_sum, adversary),
        "a label spent in another roster": partial(member_of_six, ledger=Ledger([at_the_same_flip])),
        "a label spent at another flip probability": partial(member_of_six, ledger=Ledger([at_another_flip])),
        "a label that costs the local epsilon by now": partial(
            member_of_six, ledger=Ledger([at_the_same_flip], another_roster=True), policy=Policy(epsilon=1.0)
        ),
    }
    for view, limit in limits(adversary).items():
        scenarios[f"limit: {view}"] = partial(member, policy=limit.exceeded)
    for fault, bad in bad_rosters(adversary).items():
        scenarios[f"roster: {fault}"] = partial(peer_given_roster, bad.envelope)
    return scenarios


# -- refusals that belong to one rule ---------------------------------------------------------------------------------


def peer_that_distrusts_the_learner(*, label):
    """A deployed peer with a limit gets a roster against a curious learner."""
    opened = open_round(study=False)
    return committed_peer(
        label=label,
        opened=opened,
        is_local=False,
        ordinal=0,
        members=sorted(MEMBERS, key=lambda number: keys(number).peer_id),
        records=peer_records((2, 3, 4, 5), opened=opened, ordinal=0),
        policy=Policy(epsilon=1.0),
        adversary="curious",
    )


def peer_with_mail(*, label, adversary="malicious", now=ROSTER_TIME, own_records=()):
    """A peer gets the roster of a round with relayed messages, in which member 2 has no open port."""
    driver = started_peer(label=label, opened=MAIL_ROUND)
    driver.answer(driver.sent(Push)[0], Done(), 0.1)
    driver.run(ROSTER_TIME)
    outbound_only = record(2, opened=MAIL_ROUND, host=NOWHERE[0])
    records = (*own_records, outbound_only, *peer_records((3, 4, 5), opened=MAIL_ROUND))
    reply = RosterReply(roster(opened=MAIL_ROUND, adversary=adversary), records=records)
    driver.answer(driver.sent(GetRoster)[0], reply, now)
    return driver


def peer_in_a_cluster_too_large_for_mail(*, label):
    with mock.patch.object(letters, "MAX_MEMBERS", len(MEMBERS) - 1):
        return peer_with_mail(label=label)


def single_rule_scenarios():
    record_with_erased_key = record(1, opened=MAIL_ROUND, sealing_key=bytes(32))
    return {
        "a learner that is not trusted": peer_that_distrusts_the_learner,
        "a label spent in this roster": partial(committed_peer, ledger=Ledger([release()])),
        "mail with a curious learner": partial(peer_with_mail, adversary="curious"),
        "too little time for visits": partial(peer_with_mail, now=60.0),
        "a key that it has erased": partial(peer_with_mail, own_records=[record_with_erased_key]),
        "too many members for mail": peer_in_a_cluster_too_large_for_mail,
    }


def declared_scenarios():
    """Returns a refusal for each limit and each kind of round that checks it, so that a new limit is compared too."""
    offers = {"resampling": limited_peers.in_resampling, "masked_sums": limited_peers.in_a_masked_sum}
    return {
        f"{limit.name} in {kind}": partial(offer, case_of(limit, kind).strict)
        for limit in declared.LIMITS
        for kind, offer in offers.items()
        if limit.name in CASES and isinstance(getattr(limit, kind), Checked)
    }


# -- the comparison ---------------------------------------------------------------------------------------------------

SCENARIOS = round_scenarios() | roster_scenarios("malicious") | single_rule_scenarios() | declared_scenarios()


def assert_same_refusal_with_either_label(scenario):
    effects_by_label = {}
    for label in (0, 1):
        driver = scenario(label=label)
        assert driver.machine.example.label == label
        assert driver.end.outcome is not Outcome.REPORTED
        assert driver.rejections
        driver.run(DEADLINES.report + 10)
        assert driver.label_is_untouched
        effects_by_label[label] = driver.effects
    assert effects_by_label[0] == effects_by_label[1], "the effects depend on the label"


@pytest.mark.medium
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_refusal_does_not_depend_on_the_label(name):
    assert_same_refusal_with_either_label(SCENARIOS[name])


@pytest.mark.medium
def test_the_refusal_of_a_roster_does_not_depend_on_the_label_against_a_curious_learner():
    for scenario in roster_scenarios("curious").values():
        assert_same_refusal_with_either_label(scenario)


@pytest.mark.parametrize("name", ["manifest: minimum size 2 below 3", "limit: the local view", "roster: unsorted"])
def test_the_comparison_finds_a_refusal_that_depends_on_the_label(name, monkeypatch):
    refuse = peer.Participant.refuse

    def refuse_and_leak_the_label(self, reason, about, now):
        refuse(self, reason, about + "." * self.example.label, now)

    monkeypatch.setattr(peer.Participant, "refuse", refuse_and_leak_the_label)
    with pytest.raises(AssertionError, match="the effects depend on the label"):
        assert_same_refusal_with_either_label(SCENARIOS[name])


# -- the list is complete ---------------------------------------------------------------------------------------------

REFUSING_MODULES = (
    policy,
    declared,
    peer,
    join_phase,
    roster_check,
    round_check,
    rosters,
    roster_members,
    label_ledger,
    admission,
)
REFUSAL_START = re.compile("(policy|roster|label spent|not admitted): |the roster's ")
UNREACHABLE_IN_A_ROUND = {
    r"policy:\ .*\ members,\ below\ .*",  # the manifest's minimum is checked first, and is at least the peer's
    r"label\ spent:\ .*\ was\ released\ as\ another\ value",  # a peer takes the value from its ledger
}


def string_literals(node):
    """Yields each string in a syntax tree as a list of parts. None stands for a formatted value."""
    if isinstance(node, ast.JoinedStr):
        yield [part.value if isinstance(part, ast.Constant) else None for part in node.values]
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield [node.value]
    else:
        for child in ast.iter_child_nodes(node):
            yield from string_literals(child)


def objections(tree, *, has_problems):
    """Yields the parts of each text that ``unfit`` gets. A module that ``has_problems`` also passes these on to it."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and ast.unparse(node.func) in ("unfit", "_with_remedy"):
            if isinstance(node.args[0], ast.JoinedStr | ast.Constant):
                yield [*next(string_literals(node.args[0])), *([None] if node.args[1:] else [])]
        elif has_problems and isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "problem":
            yield from (parts for parts in string_literals(node.value) if not (parts[0] or "").startswith("the study"))


def refusal_patterns(module):
    """Yields a regular expression for each refusal message in a module's source."""
    tree = ast.parse(inspect.getsource(module))
    of_policy = [["policy: ", *parts] for parts in objections(tree, has_problems=module in (policy, declared))]
    for parts in (*string_literals(tree), *of_policy):
        start = parts[0] or ""
        if REFUSAL_START.match(start) and "\n" not in start:
            yield "".join(".*" if part is None else re.escape(part) for part in parts)


@pytest.mark.medium
def test_every_refusal_message_is_compared():
    rejections = [rejection for scenario in SCENARIOS.values() for rejection in scenario(label=0).rejections]

    def has_a_scenario(pattern):
        return any(re.fullmatch(f"(policy: )?{pattern}(; this round needs .*)?", rejection) for rejection in rejections)

    patterns = {pattern for module in REFUSING_MODULES for pattern in refusal_patterns(module)}
    assert len(patterns) > 20
    without_scenario = {pattern for pattern in patterns if not has_a_scenario(pattern)}
    assert without_scenario == UNREACHABLE_IN_A_ROUND, (
        "add a round that gives each new refusal to SCENARIOS in this file"
    )
