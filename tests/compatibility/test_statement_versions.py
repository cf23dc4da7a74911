"""``verify`` makes its exceptions only for the versions that need them.

It recognises these versions by their texts. The text 0.10.0 begins like 0.1.0, and is sorted before 0.2.0.
"""

from msgspec import structs

from p2p_labeldp.migrations.class_statements import has_earlier_bound
from p2p_labeldp.migrations.statements import (
    earlier_rule,
    leaves_late_members_out,
    with_cut_factors,
    with_looser_epsilon,
)
from p2p_labeldp.results.result import ClusterResult

VERSIONS = [f"0.{minor}.0" for minor in (*range(1, 18), 30)]
CLUSTER = ClusterResult(
    id=0, size=20, flip_probability=0.05, epsilon=1.0, delta=0.0025, local_epsilon=3.0, adversary="malicious"
)


def versions_with(exception):
    return [version for version in VERSIONS if exception({"p2p_labeldp": version})]


def test_a_statement_of_0_10_0_is_not_taken_for_one_of_an_earlier_version():
    assert versions_with(leaves_late_members_out) == ["0.1.0"]
    assert versions_with(lambda versions: earlier_rule(versions, "malicious")) == ["0.3.0"]
    assert versions_with(has_earlier_bound) == ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0"]
    with_looser_bound = versions_with(lambda versions: with_looser_epsilon(CLUSTER, 2.0, versions) != CLUSTER)
    assert with_looser_bound == ["0.3.0", "0.4.0", "0.5.0", "0.6.0"]


def test_only_a_roster_with_thousands_of_flips_up_to_0_16_0_may_have_cut_factors():
    large = structs.replace(CLUSTER, size=20_000, flip_probability=0.35)
    assert versions_with(lambda versions: with_cut_factors(large, 15_000, 2.0, versions) != large) == VERSIONS[:16]
    assert not versions_with(lambda versions: with_cut_factors(CLUSTER, 15, 2.0, versions) != CLUSTER)
