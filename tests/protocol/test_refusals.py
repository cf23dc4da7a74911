"""Refusals do not depend on the label: each one is simulated with both labels, and all messages and events are
compared.

The tests also check that every refusal message in the source is compared.
"""

import ast
import inspect
import re
from unittest import mock

import pytest
from support.inputs import earlier_releases, peer_limits, refused_manifests, refused_rosters
from support.inputs.earlier_releases import SIX_MEMBERS
from support.rounds import hand_driven_round
from support.rounds.hand_driven_legacy import legacy_committed_peer, legacy_roster
from support.rounds.hand_driven_round import (
    DEADLINES,
    MEMBERS,
    NEXT_ROUND,
    Driver,
    committed_peer,
    keys,
    open_round,
    peer_awaiting_roster,
    peer_given_roster,
    planned_flip,
    record,
)
from support.rounds.hand_driven_round import peer as party
from support.rounds.hand_driven_round import roster as signed

from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Rejected
from p2p_labeldp.legacy import exchange_phase
from p2p_labeldp.protocol import admission, letters, roster
from p2p_labeldp.protocol.admission import Admission, enrol
from p2p_labeldp.protocol.manifest import Deadlines, Masking, nonce_for
from p2p_labeldp.protocol.messages import Contradiction, Done, GetRoster, Push, RosterReply
from p2p_labeldp.protocol.peer import join_phase, label_ledger, peer, policy, roster_check
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.stored_events import Summed
from p2p_labeldp.protocol.summing.peer import SummingPeer
from p2p_labeldp.runtime.address import NOWHERE, Address

ENROLMENT, OTHER = keys(700), keys(701)
LISTED = {"admission": Admission.ALLOWLIST, "enrolment_key": ENROLMENT.peer_id}
MASKED = open_round(masking=Masking(colluding_share=0.05, one_group=True))
HURRIED = open_round(study=False, deadlines=Deadlines(join=16.0, exchange=17.0, closing=32.0, report=40.0))
MAIL = open_round(mail=10, nonce=nonce_for(80, bytes(16)))
PINNED = Policy(enrolment_key=ENROLMENT.peer_id)


def joins(label, *, opened=None, **own):
    """A peer at the start of a round."""
    if "example" in own:
        own["example"] = Example(features=own["example"].features, label=label)
    driver = Driver(party(opened=opened or open_round(), **{"label": label, **own}))
    driver.start()
    return driver


def enrolled(label, enrolment):
    return joins(label, opened=open_round(**LISTED), policy=PINNED, enrolment=enrolment)


def lacks_a_record(label):
    driver = peer_given_roster(signed(), label=label, records=[record(i) for i in (2, 3, 4)])
    driver.run(DEADLINES.exchange)
    return driver


def two_rosters(label):
    driver = legacy_committed_peer(label=label)
    driver.receive(
        Contradiction(legacy_roster(), legacy_roster(holding_minimum=4)), keys(2).peer_id, DEADLINES.join + 5.0
    )
    return driver


def again(label):
    """The label may be released in another roster, and a limit refuses what this costs."""
    past = Ledger([earlier_releases.release(flip_probability=planned_flip(SIX_MEMBERS))], another_roster=True)
    return committed_peer(members=SIX_MEMBERS, label=label, ledger=past, policy=Policy(epsilon=1.0))


def spent(label, **changes):
    return committed_peer(members=SIX_MEMBERS, label=label, ledger=Ledger([earlier_releases.release(**changes)]))


def after_a_sum(label):
    """The flip alone is within the limit on the local epsilon, but not together with an earlier masked sum."""
    parameters = {"epsilon": 1.0, "local_epsilon": 9.0, "label_space": MASKED.label_space.digest, "num_classes": 2}
    entry = Summed(peer=1, label_id=party().example.label_id, round_id=MASKED.round_id.hex(), roster="aa", **parameters)
    return peer_given_roster(
        signed(), label=label, ledger=Ledger([entry], budget=100.0), policy=Policy(local_epsilon=10.0)
    )


def spent_in_this_roster(label):
    """The ledger has the release, but the log that would resume the roster is gone."""
    envelope = signed(adversary="malicious")
    flip = hand_driven_round.open_roster(envelope).roster.flip_probability
    return peer_given_roster(envelope, label=label, ledger=Ledger([earlier_releases.release(flip_probability=flip)]))


def distrusting(label):
    """A deployed peer with a limit gets a roster against a curious learner."""
    opened = open_round(study=False)
    records = [record(i, opened=opened, ordinal=0) for i in MEMBERS[1:]]
    driver = peer_awaiting_roster(
        opened=opened, records=records, label=label, study=False, ordinal=0, policy=Policy(epsilon=1.0)
    )
    members = sorted(MEMBERS, key=lambda number: keys(number).peer_id)
    return peer_given_roster(signed(members, opened=opened, adversary="curious"), driver=driver)


def summed(label, opened):
    """The label was in the masked sum of the round ``MASKED``."""
    parameters = {"epsilon": 1.0, "label_space": MASKED.label_space.digest, "num_classes": 2}
    entry = Summed(peer=1, label_id=party().example.label_id, round_id=MASKED.round_id.hex(), roster="aa", **parameters)
    with mock.patch.object(hand_driven_round, "Peer", SummingPeer if opened is MASKED else peer.Peer):
        return joins(label, opened=opened, ledger=Ledger([entry]))


def with_mail(label, *, adversary="malicious", now=DEADLINES.join + 3.2, own=()):
    """A peer gets the roster of a round with mail, in which member 2 has no port."""
    driver = joins(label, opened=MAIL)
    driver.answer(driver.sent(Push)[0], Done(), 0.1)
    driver.run(DEADLINES.join + 3.2)
    records = *own, record(2, opened=MAIL, host=NOWHERE[0]), *(record(i, opened=MAIL) for i in MEMBERS[2:])
    driver.answer(
        driver.sent(GetRoster)[0], RosterReply(signed(opened=MAIL, adversary=adversary), records=records), now
    )
    return driver


def too_many_for_letters(label):
    with mock.patch.object(letters, "MAX_MEMBERS", len(MEMBERS) - 1):
        return with_mail(label)


# Each function runs a peer with the given label until it refuses.
REFUSED = {
    **{
        f"manifest: {why[:40]}": lambda label, parameters=terms, own=own: joins(
            label, opened=open_round(**parameters), **own
        )
        for why, terms, own in refused_manifests.DISAGREEMENTS
    },
    "a short exchange phase": lambda label: joins(label, opened=HURRIED, study=False),
    "a limit for all releases": after_a_sum,
    "another mechanism": lambda label: joins(label, policy=Policy(mechanism="masked_counts")),
    "a limit on delta": lambda label: peer_given_roster(signed(), label=label, policy=Policy(delta=1e-6)),
    "open admission": lambda label: joins(label, policy=PINNED),
    "another enrolment key": lambda label: joins(
        label, opened=open_round(**{**LISTED, "enrolment_key": OTHER.peer_id}), policy=PINNED
    ),
    "no enrolment": lambda label: enrolled(label, b""),
    "the enrolment of another peer": lambda label: enrolled(label, enrol(keys(2).peer_id, ENROLMENT)),
    "an enrolment by another key": lambda label: enrolled(label, enrol(keys(1).peer_id, OTHER)),
    "an enrolment of no form": lambda label: enrolled(label, ENROLMENT.sign(admission.KIND, b"\xc1")),
    "a label spent in another round": lambda label: joins(
        label, opened=NEXT_ROUND, ledger=Ledger([earlier_releases.release()])
    ),
    "a label spent in another label space": lambda label: joins(
        label, ledger=Ledger([earlier_releases.release(label_space=LabelSpace(classes=("yes", "no")).digest)])
    ),
    "a label spent in another roster": lambda label: spent(label, flip_probability=planned_flip(SIX_MEMBERS)),
    "a label spent in a masked sum": lambda label: summed(label, open_round()),
    "a masked sum that the learner repeats": lambda label: summed(label, MASKED),
    "a label spent at another flip probability": spent,
    "a label spent in this roster": spent_in_this_roster,
    "a learner that is not trusted": distrusting,
    "a label that costs the local epsilon by now": again,
    **{
        f"limit: {view}": lambda label, limit=limit: committed_peer(policy=limit.exceeded, label=label)
        for view, limit in peer_limits.limits().items()
    },
    "a cluster below the peer's own minimum": lambda label: peer_given_roster(
        signed((1, 2), opened=open_round(minimum_size=3)),
        driver=peer_awaiting_roster(members=(1, 2), label=label, policy=Policy(minimum_size=3)),
    ),
    **{
        f"roster: {why}": lambda label, bad=bad: peer_given_roster(
            bad.envelope, driver=peer_awaiting_roster(label=label)
        )
        for why, bad in refused_rosters.bad_rosters().items()
    },
    "a flip that is not the manifest's": lambda label: peer_given_roster(
        signed(opened=FIXED, flip_probability=0.19), driver=peer_awaiting_roster(opened=FIXED, label=label)
    ),
    "a holding minimum that is not its size's": lambda label: peer_given_roster(
        signed(opened=FIXED, holding_minimum=4), driver=peer_awaiting_roster(opened=FIXED, label=label)
    ),
    "no port in a round without mail": lambda label: joins(label, address=Address(keys(1).peer_id, *NOWHERE)),
    "mail with a curious learner": lambda label: with_mail(label, adversary="curious"),
    "too little time for visits": lambda label: with_mail(label, now=60.0),
    "a key that it has erased": lambda label: with_mail(label, own=[record(1, opened=MAIL, sealing_key=bytes(32))]),
    "too many members for letters": too_many_for_letters,
    "a record that never comes": lacks_a_record,
    "two rosters of one cluster": two_rosters,
}
FIXED = open_round(target_epsilon=None, flip_probability=0.2)


def both(why):
    return [REFUSED[why](label) for label in (0, 1)]


@pytest.mark.parametrize("why", REFUSED)
def test_a_refusal_does_not_depend_on_the_label(why):
    zero, one = both(why)
    assert (zero.machine.example.label, one.machine.example.label) == (0, 1)
    assert zero.machine.over
    assert zero.facts(Rejected)
    assert zero.end == one.end
    for driver in (zero, one):
        driver.run(DEADLINES.report + 10)
        assert driver.label_is_untouched
    assert zero.effects == one.effects


@pytest.mark.parametrize("why", ["manifest: minimum size 2 below 3", "limit: the local view", "roster: unsorted"])
def test_the_comparison_finds_a_refusal_that_depends_on_the_label(why, monkeypatch):
    """Control: one character of a message depends on the label."""
    refuse = peer.Participant.refuse

    def tells(self, reason, about, now):
        refuse(self, reason, about + "." * self.example.label, now)

    monkeypatch.setattr(peer.Participant, "refuse", tells)
    zero, one = both(why)
    assert zero.effects != one.effects


# -- the list is complete ---------------------------------------------------------------------------------------------

SPEAKS = re.compile("(policy|roster|label spent|not admitted): |the roster's |the learner signed ")
NEVER_SAID = {  # by a peer in a round, because an earlier check refuses first
    r"policy:\ .*\ members,\ below\ .*": "the manifest's minimum, which is not below the peer's, is held against first",
    r"label\ spent:\ .*\ was\ released\ as\ another\ value": "the value is the ledger's own; see test_label_ledger.py",
}


def sentences(module):
    """Returns every refusal message in a module's source as a pattern. Formatted values match anything."""
    tree = ast.parse(inspect.getsource(module))
    inside = {id(part) for one in ast.walk(tree) if isinstance(one, ast.JoinedStr) for part in one.values}
    for node in ast.walk(tree):
        if isinstance(node, ast.JoinedStr):
            parts = [part.value if isinstance(part, ast.Constant) else None for part in node.values]
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in inside:
            parts = [node.value]
        else:
            continue
        first = parts[0]
        if isinstance(first, str) and SPEAKS.match(first) and "\n" not in first and " " in first:
            yield "".join(".*" if part is None else re.escape(part) for part in parts)


def test_every_refusal_message_is_compared():
    said = [event.about for why in REFUSED for event in REFUSED[why](0).facts(Rejected)]
    known = {
        one
        for module in (policy, peer, join_phase, roster_check, exchange_phase, roster, label_ledger, admission)
        for one in sentences(module)
    }
    assert len(known) > 20
    unsaid = {one for one in known if not any(re.fullmatch(f"(policy: )?{one}", about) for about in said)}
    assert unsaid == set(NEVER_SAID)
