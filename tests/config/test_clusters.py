"""The size of the clusters replaces what a file says about them, and conflicts are refused."""

import json

import pytest

from p2p_labeldp.config import Clusters, canonical_json, from_mapping
from p2p_labeldp.errors import ConfigurationError


def configured(in_file, *overrides):
    return from_mapping({"data": {"name": "iris"}, "clusters": in_file}, [f"clusters.{one}" for one in overrides])


@pytest.mark.parametrize(
    ("in_file", "overrides", "size", "minimum_size"),
    [
        ({"count": 5, "minimum_size": 20}, ["size=10"], 10, 10),
        ({"count": 5, "minimum_size": 20}, ["size=50"], 50, 20),
        ({"count": 1, "minimum_size": 3}, ["size=50"], 50, 3),
        ({"minimum_size": 40}, ["size=30"], 30, 30),
        ({"minimum_size": 40}, ["size=50"], 50, 40),
        ({}, ["size=30", "minimum_size=5"], 30, 5),
        ({"size": 10}, [], 10, 10),
        ({"size": 30, "minimum_size": 8}, [], 30, 8),
        ({"size": 10}, ["count=4"], None, 20),
        ({"size": 10}, ["size=none"], None, 20),
    ],
)
def test_the_size_and_the_minimum_that_result(in_file, overrides, size, minimum_size):
    config = configured(in_file, *overrides)
    assert (config.clusters.size, config.clusters.minimum_size) == (size, minimum_size)
    assert from_mapping(json.loads(canonical_json(config))) == config


@pytest.mark.parametrize(
    ("in_file", "overrides", "message"),
    [
        ({"count": 5, "size": 20}, [], "clusters.size: 20 given together with clusters.count"),
        ({}, ["count=5", "size=20"], "clusters.size: 20 given together with clusters.count"),
        ({"size": 10, "minimum_size": 20}, [], "clusters.minimum_size: 20 given, but the clusters are to have 10"),
        ({}, ["minimum_size=30", "size=25"], "clusters.minimum_size: 30 given, but the clusters are to have 25"),
        ({"minimum_size": 20}, ["size=many"], "clusters.size: 'many' given; it must be a whole number from 2"),
    ],
)
def test_conflicts_are_refused(in_file, overrides, message):
    with pytest.raises(ConfigurationError, match=f"^{message}"):
        configured(in_file, *overrides)


def test_a_section_that_a_program_creates_follows_the_same_rules():
    assert Clusters(size=10).minimum_size == 10
    with pytest.raises(ConfigurationError, match="30 given, but the clusters are to have 10"):
        Clusters(size=10, minimum_size=30)


def test_a_configuration_without_a_size_is_saved_as_before():
    assert json.loads(canonical_json(configured({})))["clusters"] == {"count": 15, "minimum_size": 20}
