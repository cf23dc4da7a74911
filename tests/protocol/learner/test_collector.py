"""The learner signs one roster per cluster, accepts one report per peer and sends no peer records."""

import random

import msgspec
import pytest
from support.inputs.round_variants import RELAYED_ROUND
from support.rounds.driver import Driver
from support.rounds.hand_driven_exchange import accepting_learner, agree_on_pool, roster_signed_by, sealed_label
from support.rounds.hand_driven_round import (
    CLASSES,
    DEADLINES,
    FEATURES,
    LEARNER,
    MEMBERS,
    OPENED,
    ROUND,
    keys,
    learner_with_roster,
    manifest_request,
    offer_records,
    open_roster,
    open_round,
    peer_ids,
    peer_records,
    record,
    started_learner,
)
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.events import Accepted, Rejected, exported
from p2p_labeldp.protocol import report as reports
from p2p_labeldp.protocol.learner.collector import Collector, CollectorState
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import (
    TOPIC,
    Call,
    CallReply,
    Digest,
    Done,
    GetManifest,
    GetRoster,
    ManifestReply,
    Offer,
    Receipt,
    Refusal,
    Report,
    RosterReply,
)
from p2p_labeldp.runtime.effects import Persist

NOW = DEADLINES.closing + 1.0


@pytest.fixture(params=ADVERSARIES)
def adversary(request):
    return request.param


@pytest.fixture
def learner(adversary):
    """A learner that accepts reports, under each rule."""
    return accepting_learner(adversary=adversary)


def make_report(learner, reporter=1, *, label=1, features=FEATURES, sealed=None):
    """Returns a report for the learner's roster of cluster 0. ``sealed`` replaces its sealed label."""
    roster = roster_signed_by(learner)
    if sealed is None:
        sealed = sealed_label(reporter, bytes([label]), roster=roster)
    return reports.make(features, sealed, roster=roster, keys=keys(reporter), round_key=ROUND.sealing_public)


# -- manifests ------------------------------------------------------------------------------------------------------


def test_any_peer_gets_the_manifest_and_the_age_of_the_round():
    learner = started_learner(envelope=b"the manifest")
    assert learner.receive(GetManifest("h", 1), keys(1).peer_id, 3.25) == ManifestReply(b"the manifest", 3.25)


def test_the_learner_serves_no_peer_records():
    learner = learner_with_roster()
    for message in (
        Digest(OPENED.round_id, TOPIC, 0, b"", ()),
        Call(bytes(32), bytes(16), bytes(17)),
        CallReply(bytes(16), b""),
        Done(),
    ):
        assert learner.receive(message, keys(1).peer_id, NOW) == Refusal("not_for_a_learner")


# -- rosters --------------------------------------------------------------------------------------------------------


def test_each_cluster_has_one_roster_in_order_of_ordinal(adversary):
    learner = learner_with_roster(*peer_records((12, 11, 10), cluster=1), adversary=adversary)
    assert learner.machine.rosters[0].members == peer_ids(MEMBERS)
    assert learner.machine.rosters[1].members == peer_ids((10, 11, 12))
    opened = open_roster(learner.machine.rosters[0].envelope)
    assert opened.digest == learner.machine.rosters[0].digest
    assert learner.machine.rosters[0].plan.holding_minimum == 5


def test_members_with_equal_ordinals_are_sorted_by_id():
    numbers = (1, 2, 3, 4)
    learner = started_learner()
    offer_records(learner, *peer_records(numbers, ordinal=0))
    learner.run(DEADLINES.join)
    assert learner.machine.rosters[0].members == tuple(sorted(peer_ids(numbers)))


def test_a_cluster_of_one_gets_no_roster():
    learner = learner_with_roster(record(10, cluster=1))
    assert set(learner.machine.rosters) == {0}
    assert learner.receive(GetRoster(OPENED.round_id, 1), keys(10).peer_id, 17.0) == Refusal("no_roster")
    assert isinstance(learner.receive(GetRoster(OPENED.round_id, 0), keys(10).peer_id, 17.0), RosterReply)


def test_rosters_are_sent_only_after_the_join_deadline():
    learner = started_learner()
    offer_records(learner, *peer_records(MEMBERS))
    request = GetRoster(OPENED.round_id, 0)
    assert learner.receive(request, keys(1).peer_id, DEADLINES.join - 0.1) == Refusal("not_yet", retry=True)
    first_reply = learner.receive(request, keys(1).peer_id, DEADLINES.join)  # before its timer has fired
    assert isinstance(first_reply, RosterReply)
    assert learner.receive(request, keys(2).peer_id, DEADLINES.closing + 1) == first_reply
    assert learner.receive(GetRoster(bytes(32), 0), keys(1).peer_id, 20.0) == Refusal("another_round")


def test_with_relaying_only_its_members_get_a_roster():
    learner = learner_with_roster(opened=RELAYED_ROUND)
    request = GetRoster(RELAYED_ROUND.round_id, 0)
    assert isinstance(learner.receive(request, keys(1).peer_id, learner.now), RosterReply)
    assert learner.receive(request, keys(9).peer_id, learner.now) == Refusal("too_late")


def test_no_roster_is_sent_after_the_round(learner):
    learner.close(NOW)
    assert learner.receive(GetRoster(OPENED.round_id, 0), keys(1).peer_id, NOW) == Refusal("too_late")


def test_a_record_after_the_deadline_changes_nothing():
    learner = started_learner()
    offer_records(learner, *peer_records(MEMBERS))
    learner.run(DEADLINES.join - 0.1)
    last_request = learner.sent(Digest)[-1]
    learner.run(DEADLINES.join)
    learner.answer(last_request, Offer((record(6),), b""), DEADLINES.join + 0.1)
    assert learner.machine.rosters[0].members == peer_ids(MEMBERS)


# -- reports --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("label", [0, 1])
def test_a_report_is_accepted_once_and_gets_a_receipt_for_exactly_this_report(learner, label):
    report = make_report(learner, label=label)
    reply = learner.receive(report, keys(1).peer_id, NOW)
    assert isinstance(reply, Receipt)
    reports.check_receipt(reply.receipt, report, keys=keys(1), learner=LEARNER.peer_id)
    (accepted,) = learner.persisted(Accepted)
    assert exported(accepted) == Accepted(peer=1, at=NOW, cluster=0, label=label)
    content = learner.machine.reports[keys(1).peer_id]
    assert content.features == FEATURES
    assert content.label == label
    assert content.cluster == 0
    assert content.ordinal == 1


def test_an_accepted_report_is_stored_before_the_receipt_is_sent(learner):
    learner.machine.receive(make_report(learner), keys(1).peer_id, NOW)
    (effect,) = learner.machine.effects()
    assert isinstance(effect, Persist)
    assert isinstance(effect.event, Accepted)


def test_a_repeated_report_gets_the_same_receipt(learner):
    report = make_report(learner)
    first_reply = learner.receive(report, keys(1).peer_id, NOW)
    learner.run(DEADLINES.report + 10)
    assert learner.machine.state is CollectorState.ENDED
    assert learner.receive(report, keys(1).peer_id, DEADLINES.report + 10) == first_reply
    assert len(learner.persisted(Accepted)) == 1


def test_a_different_second_report_is_refused(learner):
    learner.receive(make_report(learner, label=0), keys(1).peer_id, NOW)
    assert learner.receive(make_report(learner, label=1), keys(1).peer_id, NOW) == Refusal("second_report")
    assert learner.machine.reports[keys(1).peer_id].label == 0
    assert len(learner.persisted(Accepted)) == 1
    assert isinstance(learner.receive(make_report(learner, 2), keys(2).peer_id, NOW), Receipt)


def test_after_an_invalid_report_a_valid_one_is_accepted(learner):
    sealed_for_peer_3 = sealed_label(3, roster=roster_signed_by(learner))
    invalid_reports = [
        make_report(learner, sealed=b"garbage"),
        make_report(learner, sealed=sealed_for_peer_3),
        make_report(learner, label=len(CLASSES)),
        make_report(learner, features=(1.0,)),
        make_report(learner, features=(1.0, float("nan"))),
        make_report(learner, features=(1.0, 1e300)),
        make_report(learner, reporter=3),
    ]
    for report in invalid_reports:
        assert learner.receive(report, keys(1).peer_id, NOW) == Refusal("bad_box")
    assert learner.machine.reports == {}
    assert learner.persisted(Accepted) == []
    assert isinstance(learner.receive(make_report(learner), keys(1).peer_id, NOW), Receipt)


def test_an_empty_report_is_an_abstention(learner):
    empty = msgspec.structs.replace(make_report(learner), sealed=b"")
    assert learner.receive(empty, keys(1).peer_id, NOW) == Done()
    assert learner.machine.reports == {}
    assert learner.persisted(Accepted) == []
    assert isinstance(learner.receive(make_report(learner), keys(1).peer_id, NOW), Receipt)


def test_a_report_that_comes_too_early_is_refused_with_retry(adversary):
    """Reports are due when the pool is agreed."""
    learner = learner_with_roster(adversary=adversary)
    report = make_report(learner)
    assert learner.receive(report, keys(1).peer_id, DEADLINES.closing - 0.1) == Refusal("not_yet", retry=True)
    agree_on_pool(learner)
    assert isinstance(learner.receive(report, keys(1).peer_id, DEADLINES.closing), Receipt)


def test_a_report_after_the_round_is_too_late(learner):
    report = make_report(learner)
    learner.run(DEADLINES.report + 10)
    assert learner.receive(report, keys(1).peer_id, DEADLINES.report + 10) == Refusal("too_late")
    assert learner.persisted(Accepted) == []


def test_a_report_of_a_peer_without_a_roster_is_refused(learner):
    assert learner.receive(make_report(learner, 9), keys(9).peer_id, NOW) == Refusal("not_in_roster")


def test_a_report_with_another_roster_or_round_is_refused(learner):
    report = make_report(learner)
    for_another_roster = msgspec.structs.replace(report, roster=bytes(32))
    for_another_round = msgspec.structs.replace(report, round_id=bytes(32))
    assert learner.receive(for_another_roster, keys(1).peer_id, NOW) == Refusal("roster_mismatch")
    assert learner.receive(for_another_round, keys(1).peer_id, NOW) == Refusal("another_round")
    assert isinstance(learner.receive(report, keys(1).peer_id, NOW), Receipt)


def test_a_report_under_another_clusters_roster_is_refused(adversary):
    learner = accepting_learner(*peer_records((10, 11, 12), cluster=1), adversary=adversary)
    misdirected = msgspec.structs.replace(make_report(learner), roster=learner.machine.rosters[1].digest)
    assert learner.receive(misdirected, keys(1).peer_id, NOW) == Refusal("roster_mismatch")
    assert isinstance(learner.receive(make_report(learner), keys(1).peer_id, NOW), Receipt)


def test_refused_reports_are_logged(learner):
    learner.receive(make_report(learner, 9), keys(9).peer_id, NOW)
    (event,) = learner.facts(Rejected)
    assert "not_in_roster" in event.about
    assert keys(9).peer_id.hex()[:16] in event.about


@pytest.mark.parametrize(
    ("message", "now", "reason"),
    [
        (GetRoster(bytes(32), 0), NOW, "another_round"),
        (GetRoster(OPENED.round_id, 2), NOW, "no_roster"),
        (Done(), NOW, "not_for_a_learner"),
        (Report(bytes(32), bytes(32), b"sealed"), NOW, "another_round"),
        (Report(OPENED.round_id, bytes(32), b"sealed"), DEADLINES.report + GRACE_SECONDS, "too_late"),
    ],
)
def test_a_final_refusal_is_logged_with_its_reason(learner, message, now, reason):
    assert learner.receive(message, keys(1).peer_id, now) == Refusal(reason)
    assert learner.rejections == [f"{type(message).__name__} of {keys(1).peer_id.hex()[:16]}: {reason}"]


def test_a_refusal_with_retry_is_not_logged():
    learner = started_learner()
    assert learner.receive(GetRoster(OPENED.round_id, 0), keys(1).peer_id, 1.0) == Refusal("not_yet", retry=True)
    assert not learner.facts(Rejected)


def test_it_is_complete_when_every_member_has_reported(learner):
    for member in MEMBERS:
        assert not learner.machine.complete
        learner.receive(make_report(learner, member), keys(member).peer_id, NOW)
    assert learner.machine.complete


def test_closing_the_learner_keeps_accepted_reports(learner):
    report = make_report(learner)
    first_reply = learner.receive(report, keys(1).peer_id, NOW)
    learner.machine.close(NOW)
    assert learner.machine.over
    assert learner.machine.wake_at() is None
    assert len(learner.machine.reports) == 1
    assert learner.receive(report, keys(1).peer_id, NOW) == first_reply
    assert learner.receive(make_report(learner, 2), keys(2).peer_id, NOW) == Refusal("too_late")


def test_a_learner_that_restarts_after_the_closing_deadline_without_rosters_ends_its_round(adversary):
    learner = started_learner(adversary=adversary)
    learner.receive(manifest_request(1), keys(1).peer_id, 3.0)
    context = LearnerRoundContext(envelope=b"manifest", opened=OPENED, keys=LEARNER, adversary=adversary)
    machine = Collector(context, round_keys=ROUND, rng=random.Random(1), log=learner.persisted(object))
    restarted = Driver(machine)
    restarted.start(NOW)
    restarted.run(NOW + 10.0)
    assert restarted.machine.state is CollectorState.ROSTERED
    restarted.run(DEADLINES.report + GRACE_SECONDS)
    assert restarted.machine.over


def test_a_deployed_peer_is_named_by_its_id(adversary):
    opened = open_round(study=False)
    learner = accepting_learner(opened=opened, adversary=adversary)
    learner.receive(make_report(learner), keys(1).peer_id, NOW)
    assert learner.persisted(Accepted)[0].peer == keys(1).peer_id.hex()


def round_keys_in(machine):
    """Returns the round keys that a state machine still has."""
    return [value for value in vars(machine).values() if getattr(value, "sealing_public", None) == ROUND.sealing_public]


@pytest.mark.parametrize("how", ["at its end", "early"])
def test_the_learner_erases_the_round_key_at_the_end_of_the_round(learner, how):
    report = make_report(learner)
    assert isinstance(learner.receive(report, keys(1).peer_id, DEADLINES.closing), Receipt)
    assert round_keys_in(learner.machine)
    if how == "early":
        learner.machine.close(DEADLINES.closing)
    else:
        learner.run(DEADLINES.report + 100)
    assert learner.machine.over
    assert not round_keys_in(learner.machine)
    assert isinstance(learner.receive(report, keys(1).peer_id, DEADLINES.report), Receipt)  # this needs no key
    assert learner.receive(make_report(learner, 2), keys(2).peer_id, DEADLINES.report) == Refusal("too_late")
