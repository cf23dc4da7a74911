"""A statement names the rule of each roster, and cannot claim more than the signed rosters allow."""

import dataclasses

import pytest
from msgspec.structs import replace
from support.results.signed_runs import CONFIG, document, sign, write
from support.results.verdicts import why_not

from p2p_labeldp.accounting import planning
from p2p_labeldp.events import Signed
from p2p_labeldp.legacy.statements import earlier_rule
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results import adversaries, round_guarantees
from p2p_labeldp.results.adversaries import RULES
from p2p_labeldp.results.statement import Engine, Status, content, verify


def claims(run, adversary):
    """Returns what may be claimed under a rule. The deployment among the runs is open to all."""
    return adversaries.rule_of(adversary, open_to_all=run.basis.engine is Engine.DEPLOYMENT)


def under(run, adversary):
    """Returns the run with another rule in all its files, except in the rosters that the learner has signed."""
    rosters = [replace(roster, adversary=adversary) for roster in run.basis.rosters]
    clusters = round_guarantees.of_clusters(rosters, CONFIG, 2)
    views = round_guarantees.of_views(rosters, clusters, CONFIG, 2)
    return dataclasses.replace(
        run,
        result=replace(run.result, clusters=clusters, views=views, rule=claims(run, adversary).signed),
        facts=[replace(event, adversary=adversary) if isinstance(event, Signed) else event for event in run.facts],
        basis=dataclasses.replace(run.basis, rosters=rosters),
    )


def rule_line(path):
    return next(check for check in verify(path).checks if check.name == "rule")


@pytest.mark.parametrize("adversary", RULES)
def test_only_the_rule_of_the_signed_rosters_verifies(one, tmp_path, adversary):
    _, run, _ = one
    directory = write(under(run, adversary), tmp_path / "claimed")
    assert document(directory)["statement"]["rule"] == claims(run, adversary).signed
    assert why_not(directory) == (set() if adversary == run.basis.rosters[0].adversary else {"rosters"})


def test_the_rule_must_be_that_of_the_events(one, tmp_path):
    _, run, _ = one
    other = "curious" if run.basis.rosters[0].adversary == "malicious" else "malicious"
    changed = dataclasses.replace(run, facts=under(run, other).facts)
    assert why_not(write(changed, tmp_path / "claimed")) == {"sizes"}


def test_the_file_alone_does_not_confirm_a_stronger_rule(one, tmp_path):
    line = rule_line(write(under(one[1], "malicious"), tmp_path / "claimed") / content.NAME)
    assert line.status is Status.UNCHECKED
    assert claims(one[1], "malicious").holds in line.text


@pytest.mark.parametrize(
    ("adversary", "text"), [(None, RULES["malicious"].signed), ("curious", RULES["malicious"].signed), ("curious", "")]
)
def test_the_signed_sentences_must_be_those_of_the_rule(one, tmp_path, adversary, text):
    directory = write(under(one[1], adversary), tmp_path / "claimed")
    statement = content.from_file((directory / content.NAME).read_bytes()).statement
    sign(replace(statement, rule=text), directory, one[1].basis.keys)
    assert why_not(directory / content.NAME) == {"rule"}


@pytest.mark.parametrize("version", ["0.3.0", "0.4.0"])
def test_only_a_statement_of_0_3_0_may_have_its_words_and_verify_does_not_repeat_them(one, tmp_path, version):
    directory = write(under(one[1], "curious"), tmp_path / "claimed")
    statement = content.from_file((directory / content.NAME).read_bytes()).statement
    words = earlier_rule({"p2p_labeldp": "0.3.0"}, "curious")
    assert words.endswith("also if members leave.")
    sign(replace(statement, rule=words, versions={"p2p_labeldp": version}), directory, one[1].basis.keys)
    assert why_not(directory / content.NAME) == (set() if version == "0.3.0" else {"rule"})
    assert "members leave" not in rule_line(directory / content.NAME).text


def test_each_roster_is_accounted_for_under_its_own_rule():
    rosters = [CollectedRoster(i, 25, 0.06, 1 / 625, 19, adversary) for i, adversary in enumerate(RULES)]
    clusters = round_guarantees.of_clusters(rosters, CONFIG, 2)
    earlier, pool = (planning.roster_epsilon(25, 19, 0.06, 1 / 625, pool=pool) for pool in (False, True))
    assert [cluster.epsilon for cluster in clusters] == [earlier, pool, pool]
    assert pool < earlier
    with_one = [round_guarantees.of_views([rosters[i]], [clusters[i]], CONFIG, 2)[1] for i in (0, 2)]
    assert with_one[1].epsilon == planning.roster_epsilon(25, 19, 0.06, with_one[1].delta, 1, pool=True, calls_all=True)
    assert with_one[1].epsilon != with_one[0].epsilon
    assert adversaries.stated_rule(clusters, CONFIG) == str(RULES[None])
