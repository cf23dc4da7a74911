"""The learner signs one roster per cluster, accepts one report per peer and sends no peer records."""

import random

import msgspec
import pytest
from support.rounds.hand_driven_round import (
    CLASSES,
    DEADLINES,
    LEARNER,
    MEMBERS,
    OPENED,
    ROUND,
    Driver,
    collector,
    keys,
    learner_with_roster,
    offer_records,
    open_roster,
    open_round,
    peer_ids,
    record,
)

from p2p_labeldp.events import Accepted, Rejected
from p2p_labeldp.protocol import report as reports
from p2p_labeldp.protocol.learner.collector import Collector, CollectorState
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import (
    Answer,
    Ask,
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
    Topic,
)
from p2p_labeldp.protocol.report import answer_info
from p2p_labeldp.protocol.stored_events import exported


def accepting(**changes):
    driver = learner_with_roster(**changes)
    driver.run(DEADLINES.closing)
    assert driver.machine.state is CollectorState.ACCEPTING
    return driver


def report(driver, reporter=1, *, label=1, features=(0.1, 0.2), box=None, cluster=0):
    signed = open_roster(driver.machine.rosters[cluster].envelope, opened=driver.machine.opened)
    info = answer_info(signed.roster.round_id, signed.digest, keys(reporter).peer_id)
    box = keys(2).seal(ROUND.sealing_public, bytes([label]), info=info) if box is None else box
    return reports.make(features, box, roster=signed, keys=keys(reporter), round_key=ROUND.sealing_public)


NOW = DEADLINES.closing + 1.0


# -- manifests ------------------------------------------------------------------------------------------------------


def test_any_peer_gets_the_manifest_and_the_age_of_the_round():
    driver = Driver(collector(envelope=b"the manifest"))
    driver.start()
    assert driver.receive(GetManifest("h", 1), keys(1).peer_id, 3.25) == ManifestReply(b"the manifest", 3.25)


def test_the_learner_serves_no_peer_records():
    driver = learner_with_roster()
    for message in (
        Digest(OPENED.round_id, Topic.DIRECTORY, 0, b"", ()),
        Digest(OPENED.round_id, Topic.CLOSING, 0, b"", ()),
        Ask(OPENED.round_id, bytes(32), bytes(16)),
        Answer(b""),
        Done(),
    ):
        assert driver.receive(message, keys(1).peer_id, NOW) == Refusal("not_for_a_learner")


# -- rosters --------------------------------------------------------------------------------------------------------


def test_each_cluster_has_one_roster_in_order_of_ordinal():
    driver = learner_with_roster(*(record(i, cluster=1) for i in (12, 11, 10)))
    assert driver.machine.rosters[0].members == peer_ids(MEMBERS)
    assert driver.machine.rosters[1].members == peer_ids((10, 11, 12))
    opened = open_roster(driver.machine.rosters[0].envelope)
    assert opened.digest == driver.machine.rosters[0].digest
    assert driver.machine.rosters[0].plan.holding_minimum == 5


def test_members_with_equal_ordinals_are_sorted_by_id():
    numbers = (1, 2, 3, 4)
    driver = Driver(collector())
    driver.start()
    offer_records(driver, *(record(i, ordinal=0) for i in numbers))
    driver.run(DEADLINES.join)
    assert driver.machine.rosters[0].members == tuple(sorted(peer_ids(numbers)))


def test_a_cluster_of_one_gets_no_roster():
    driver = learner_with_roster(record(10, cluster=1))
    assert set(driver.machine.rosters) == {0}
    assert driver.receive(GetRoster(OPENED.round_id, 1), keys(10).peer_id, 17.0) == Refusal("no_roster")
    assert isinstance(driver.receive(GetRoster(OPENED.round_id, 0), keys(10).peer_id, 17.0), RosterReply)


def test_rosters_are_sent_only_after_the_join_deadline():
    driver = Driver(collector())
    driver.start()
    offer_records(driver, *(record(i) for i in MEMBERS))
    request = GetRoster(OPENED.round_id, 0)
    assert driver.receive(request, keys(1).peer_id, DEADLINES.join - 0.1) == Refusal("not_yet", retry=True)
    first = driver.receive(request, keys(1).peer_id, DEADLINES.join)  # before its own timer rang
    assert isinstance(first, RosterReply)
    assert driver.receive(request, keys(2).peer_id, DEADLINES.closing + 1) == first
    assert driver.receive(GetRoster(bytes(32), 0), keys(1).peer_id, 20.0) == Refusal("another_round")


def test_a_record_after_the_deadline_changes_nothing():
    driver = Driver(collector())
    driver.start()
    offer_records(driver, *(record(i) for i in MEMBERS))
    driver.run(DEADLINES.join - 0.1)
    late = driver.sent(Digest)[-1]
    driver.run(DEADLINES.join)
    driver.answer(late, Offer((record(6),), b""), DEADLINES.join + 0.1)
    assert driver.machine.rosters[0].members == peer_ids(MEMBERS)


# -- reports --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("label", [0, 1])
def test_a_report_is_accepted_once_and_gets_a_receipt_for_exactly_this_report(label):
    driver = accepting()
    sent = report(driver, label=label)
    reply = driver.receive(sent, keys(1).peer_id, NOW)
    assert isinstance(reply, Receipt)
    reports.check_receipt(reply.receipt, sent, keys=keys(1), learner=LEARNER.peer_id)
    (accepted,) = driver.persisted(Accepted)
    assert exported(accepted) == Accepted(peer=1, at=NOW, cluster=0, label=label)
    kept = driver.machine.reports[keys(1).peer_id]
    assert (kept.features, kept.label, kept.cluster, kept.ordinal) == ((0.1, 0.2), label, 0, 1)


def test_an_accepted_report_is_stored_before_the_receipt_is_sent():
    driver = accepting()
    driver.machine.receive(report(driver), keys(1).peer_id, NOW)
    (effect,) = driver.machine.effects()
    assert type(effect).__name__ == "Persist"
    assert isinstance(effect.fact, Accepted)


def test_a_repeated_report_gets_the_same_receipt():
    driver = accepting()
    sent = report(driver)
    first = driver.receive(sent, keys(1).peer_id, NOW)
    driver.run(DEADLINES.report + 10)
    assert driver.machine.state is CollectorState.ENDED
    assert driver.receive(sent, keys(1).peer_id, DEADLINES.report + 10) == first
    assert len(driver.persisted(Accepted)) == 1


def test_a_different_second_report_is_refused():
    driver = accepting()
    driver.receive(report(driver, label=0), keys(1).peer_id, NOW)
    assert driver.receive(report(driver, label=1), keys(1).peer_id, NOW) == Refusal("second_report")
    assert driver.machine.reports[keys(1).peer_id].label == 0
    assert len(driver.persisted(Accepted)) == 1
    assert isinstance(driver.receive(report(driver, 2), keys(2).peer_id, NOW), Receipt)


def test_after_an_invalid_report_a_valid_one_is_accepted():
    driver = accepting()
    others_sealed_label = keys(2).seal(
        ROUND.sealing_public,
        b"\1",
        info=answer_info(OPENED.round_id, driver.machine.rosters[0].digest, keys(3).peer_id),
    )
    for bad in (
        report(driver, box=b"garbage"),
        report(driver, box=others_sealed_label),
        report(driver, label=len(CLASSES)),
        report(driver, features=(1.0,)),
        report(driver, features=(1.0, float("nan"))),
        report(driver, features=(1.0, 1e300)),
        report(driver, 3),
        msgspec.structs.replace(report(driver), sealed=b""),
    ):
        assert driver.receive(bad, keys(1).peer_id, NOW) == Refusal("bad_box")
    assert driver.machine.reports == {}
    assert driver.persisted(Accepted) == []
    assert isinstance(driver.receive(report(driver), keys(1).peer_id, NOW), Receipt)


def test_a_report_before_the_closing_deadline_is_refused_with_retry():
    driver = learner_with_roster()
    sent = report(driver)
    assert driver.receive(sent, keys(1).peer_id, DEADLINES.closing - 0.1) == Refusal("not_yet", retry=True)
    assert isinstance(driver.receive(sent, keys(1).peer_id, DEADLINES.closing), Receipt)


def test_a_report_after_the_round_is_too_late():
    driver = accepting()
    sent = report(driver)
    driver.run(DEADLINES.report + 10)
    assert driver.receive(sent, keys(1).peer_id, DEADLINES.report + 10) == Refusal("too_late")
    assert driver.persisted(Accepted) == []


def test_a_report_of_a_peer_without_a_roster_is_refused():
    driver = accepting()
    assert driver.receive(report(driver, 9), keys(9).peer_id, NOW) == Refusal("not_in_roster")


def test_a_report_with_another_roster_or_round_is_refused():
    driver = accepting()
    sent = report(driver)
    for change, reason in (({"roster": bytes(32)}, "roster_mismatch"), ({"round_id": bytes(32)}, "another_round")):
        assert driver.receive(msgspec.structs.replace(sent, **change), keys(1).peer_id, NOW) == Refusal(reason)
    assert isinstance(driver.receive(sent, keys(1).peer_id, NOW), Receipt)


def test_a_report_under_another_clusters_roster_is_refused():
    driver = accepting()
    feed_second = learner_with_roster(*(record(i, cluster=1) for i in (10, 11, 12)))
    feed_second.run(DEADLINES.closing)
    signed = feed_second.machine.rosters
    wrong = msgspec.structs.replace(report(feed_second), roster=signed[1].digest)
    assert feed_second.receive(wrong, keys(1).peer_id, NOW) == Refusal("roster_mismatch")
    assert isinstance(driver.receive(report(driver), keys(1).peer_id, NOW), Receipt)


def test_refused_reports_are_logged():
    driver = accepting()
    driver.receive(report(driver, 9), keys(9).peer_id, NOW)
    (event,) = driver.facts(Rejected)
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
def test_a_final_refusal_is_logged_with_its_reason(message, now, reason):
    driver = accepting()
    before = len(driver.facts(Rejected))
    assert driver.receive(message, keys(1).peer_id, now) == Refusal(reason)
    (event,) = driver.facts(Rejected)[before:]
    assert event.about == f"{type(message).__name__} of {keys(1).peer_id.hex()[:16]}: {reason}"


def test_a_refusal_with_retry_is_not_logged():
    driver = Driver(collector())
    driver.start()
    assert driver.receive(GetRoster(OPENED.round_id, 0), keys(1).peer_id, 1.0) == Refusal("not_yet", retry=True)
    assert not driver.facts(Rejected)


def test_it_is_complete_when_every_member_has_reported():
    driver = accepting()
    for i in MEMBERS:
        assert not driver.machine.complete
        driver.receive(report(driver, i), keys(i).peer_id, NOW)
    assert driver.machine.complete


def test_closing_the_learner_keeps_accepted_reports():
    driver = accepting()
    sent = report(driver)
    first = driver.receive(sent, keys(1).peer_id, NOW)
    driver.machine.close(NOW)
    assert driver.machine.over
    assert driver.machine.wake_at() is None
    assert len(driver.machine.reports) == 1
    assert driver.receive(sent, keys(1).peer_id, NOW) == first
    assert driver.receive(report(driver, 2), keys(2).peer_id, NOW) == Refusal("too_late")


def test_a_learner_that_restarts_after_the_closing_deadline_without_rosters_ends_its_round():
    driver = Driver(collector())
    driver.start()
    driver.receive(GetManifest("h", 1), keys(1).peer_id, 3.0)
    brought = {"envelope": b"manifest", "opened": OPENED, "keys": LEARNER, "round_keys": ROUND, "rng": random.Random(1)}
    again = Driver(Collector.restore(driver.persisted(object), **brought))
    again.start(NOW)
    again.run(NOW + 10.0)
    assert again.machine.state is CollectorState.ROSTERED
    again.run(DEADLINES.report + GRACE_SECONDS)
    assert again.machine.over


def test_a_deployed_peer_is_named_by_its_id():
    opened = open_round(study=False)
    driver = accepting(opened=opened)
    driver.receive(report(driver), keys(1).peer_id, NOW)
    assert driver.persisted(Accepted)[0].peer == keys(1).peer_id.hex()


def keys_within(machine):
    """Returns the round keys that a state machine still has."""
    return [value for value in vars(machine).values() if getattr(value, "sealing_public", None) == ROUND.sealing_public]


@pytest.mark.parametrize("how", ["at its end", "early"])
def test_the_learner_erases_the_round_key_at_the_end_of_the_round(how):
    driver = accepting()
    kept = report(driver)
    assert isinstance(driver.receive(kept, keys(1).peer_id, DEADLINES.closing), Receipt)
    assert keys_within(driver.machine)
    if how == "early":
        driver.machine.close(DEADLINES.closing)
    else:
        driver.run(DEADLINES.report + 100)
    assert driver.machine.over
    assert not keys_within(driver.machine)
    assert isinstance(driver.receive(kept, keys(1).peer_id, DEADLINES.report), Receipt)  # repeats take no key
    assert driver.receive(report(driver, 2), keys(2).peer_id, DEADLINES.report) == Refusal("too_late")
