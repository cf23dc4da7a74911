"""A configuration is accepted as a whole, or refused in one line with the field and the allowed values."""

import ast
import inspect
import os
import subprocess
import sys
from pathlib import Path

import msgspec
import pytest

from p2p_labeldp import config
from p2p_labeldp.config import (
    Config,
    Data,
    Mechanism,
    clusters,
    conditions,
    config_hash,
    data,
    from_mapping,
    load,
    mechanism,
    sections,
    sources,
    updates,
)
from p2p_labeldp.errors import ConfigurationError

BASE = {"data": {"name": "breast-cancer"}}


def complaint(raw, overrides=()):
    with pytest.raises(ConfigurationError) as caught:
        from_mapping(raw, overrides)
    text = str(caught.value)
    assert "\n" not in text
    assert text.startswith(f"{caught.value.field}: ")
    return text


def test_default_configuration_has_the_documented_values():
    c = load("breast-cancer")
    assert (c.data.name, c.data.peers, c.data.test_share) == ("breast-cancer", None, 0.2)
    assert (c.clusters.count, c.clusters.minimum_size) == (15, 20)
    assert (c.topology.kind, c.topology.degree) == ("seeds", 6)
    assert (c.mechanism.flip_probability, c.mechanism.target_epsilon, c.mechanism.tolerated_loss) == (None, 1.0, 0.05)
    assert (c.exchange.kind, c.exchange.deadlines.join, c.network.peers_per_process) == ("resample", None, 1)
    assert (c.policy.epsilon, c.policy.minimum_size, c.output.reports) == (None, 3, False)


def test_every_bundled_configuration_loads():
    assert config.known() == [
        "breast-cancer",
        "by-hand",
        "cluster-sizes",
        "digits",
        "digits-10",
        "fashion-mnist",
        "iris",
        "masked-updates",
        "mnist",
        "updates",
        "wine",
    ]
    for name in config.known():
        assert isinstance(load(name), Config)


@pytest.mark.parametrize(
    ("guess", "meant"),
    [
        ("network.loss", "conditions.message_loss"),
        ("network.latency", "conditions.delay"),
        ("network.churn", "conditions.leaving"),
        ("network.outage_share", "conditions.outage_share"),
        ("network.clok", "network.clock"),
    ],
)
def test_a_guessed_fault_of_the_network_leads_to_the_conditions(guess, meant):
    assert complaint(BASE, [f"{guess}=0.2"]).startswith(f"{guess}: no such key; did you mean {meant}?")


def test_unknown_name_lists_the_known_ones():
    with pytest.raises(
        ConfigurationError, match=r"^configuration: 'breast' given; .*breast-cancer, by-hand, cluster-sizes"
    ):
        load("breast")


@pytest.mark.medium
def test_name_works_in_any_directory(tmp_path):
    root = str(Path(config.__file__).parents[2])
    code = "from p2p_labeldp.config import load; print(load('breast-cancer').clusters.count)"
    run = subprocess.run(
        [sys.executable, "-c", code],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": root},
        capture_output=True,
        text=True,
        check=True,
    )
    assert run.stdout.strip() == "15"


def test_configurations_in_the_package_have_priority_over_those_next_to_it(tmp_path, monkeypatch):
    for directory, count in ((tmp_path / "pkg" / "configs", 3), (tmp_path / "configs", 4)):
        (directory / "experiments").mkdir(parents=True)
        (directory / "experiments" / "x.toml").write_text(f'data.name = "a"\nclusters.count = {count}\n')
    load("iris")  # the texts of the bundled files are cached, and must be the real ones
    monkeypatch.setattr(sources, "__file__", str(tmp_path / "pkg" / "config" / "sources.py"))
    assert load("x").clusters.count == 3
    (tmp_path / "pkg" / "configs" / "experiments" / "x.toml").unlink()
    (tmp_path / "pkg" / "configs" / "experiments").rmdir()
    assert load("x").clusters.count == 4


def test_path_is_read_and_its_faults_are_named(tmp_path):
    path = tmp_path / "mine.toml"
    path.write_text('[data]\nname = "digits"\npeers = 30\n')
    assert load(path).data.peers == load(str(path)).data.peers == 30
    for content, text in ((b"data = [", "is not valid TOML"), (b"\xff", "encoding is not UTF-8")):
        path.write_bytes(content)
        with pytest.raises(ConfigurationError, match=text):
            load(path)
    with pytest.raises(ConfigurationError, match="can't be read: No such file"):
        load(tmp_path / "none.toml")
    with pytest.raises(ConfigurationError, match=r"can't be read: (Is a directory|Permission denied)"):  # Windows
        load(tmp_path)


@pytest.mark.parametrize(
    ("key", "meant"),
    [
        ("mechanism.flip_probabilty", "mechanism.flip_probability"),
        ("mechanism.target_epsilom", "mechanism.target_epsilon"),
        ("mechanism.epsilon", "mechanism.target_epsilon"),
        ("clusters.degree", "topology.degree"),
        ("exchange.deadlines.joint", "exchange.deadlines.join"),
        ("mechanisms.flip", "[mechanism]"),
    ],
)
def test_unknown_key_is_refused_and_the_nearest_one_suggested(key, meant):
    bad = key if key.split(".")[0] in Config.__struct_fields__ else key.split(".")[0]
    assert complaint(BASE, [f"{key}=0.1"]).startswith(f"{bad}: no such key; did you mean {meant}?")


@pytest.mark.parametrize(
    ("key", "good", "bad"),
    [
        ("data.peers", ["2", "2.0", "1000000000", "none"], ["1", "0", "-3", "2.5", "true", "1e10", "1000000001"]),
        ("data.test_share", ["0", "0.01", "0.99"], ["1", "1.0", "-0.1", "nan", "inf", "true", "half"]),
        ("clusters.count", ["1", "100"], ["0", "1.5", "nan", "none_at_all"]),
        ("clusters.minimum_size", ["2"], ["1", "-inf"]),
        ("topology.kind", ["ring", '"star"'], ["mesh", "1", "[]"]),
        ("topology.degree", ["1"], ["0", "6.5"]),
        ("mechanism.flip_probability", ["0", "0.0", "0.5", "0.9"], ["1", "-0.01", "nan", "inf", "false", "1979-05-27"]),
        ("mechanism.target_epsilon", ["0.01", "800"], ["0", "-1", "nan", "inf"]),
        ("mechanism.tolerated_loss", ["0", "0.99"], ["1", "-0.1", "nan"]),
        ("mechanism.kind", ["resampling", "uniform_rr", "cluster_rr", "none"], ["rr", "true", "null_"]),
        ("mechanism.floor", ["0.01", "0.5"], ["0", "0.51", "nan", "true"]),
        ("mechanism.noise_share", ["0.1"], ["0", "1", "nan"]),
        ("data.verify", ["true", "false"], ["1", "no"]),
        ("exchange.kind", ["permute", "resample"], ["shuffle", "true"]),
        ("exchange.deadlines.join", ["1", "0.5", "none"], ["0", "-1", "inf", "nan", "1" + "0" * 400]),
        ("exchange.deadlines.report", ["3"], ["soon", "9" * 5000, "[" * 5000]),
        ("network.peers_per_process", ["1"], ["0"]),
        ("network.gossip_period", ["0.1"], ["0"]),
        ("policy.epsilon", ["0", "1.5"], ["-1", "nan"]),
        ("policy.local_epsilon", ["0"], ["inf"]),
        ("policy.colluders", [], ["-1", "1.5"]),
        ("policy.minimum_size", ["2"], ["1"]),
        ("learner.model", ["naive_bayes"], ["deep"]),
        ("output.reports", ["true", "false"], ["1", "yes"]),
        ("data.name", ["digits"], ['""', "[5]", "none"]),
    ],
)
def test_value_out_of_range_is_refused_with_the_range(key, good, bad):
    for value in good:
        from_mapping(BASE, [f"{key}={value}"])
    for value in bad:
        text = complaint(BASE, [f"{key}={value}"])
        assert text.startswith(f"{key}: ")
        assert "; it must be " in text or text.endswith("is needed")


def test_values_created_in_python_are_checked_too():
    assert Data(name="x", test_share=0.5).test_share == 0.5
    with pytest.raises(
        ConfigurationError, match=r"^data\.test_share: nan given; it must be a number at least 0 and below 1$"
    ):
        Data(name="x", test_share=float("nan"))


def test_values_are_frozen_slotted_and_keyword_only():
    value = Data(name="x")
    with pytest.raises(AttributeError):
        value.name = "y"
    with pytest.raises(TypeError):
        Data("x")
    assert not hasattr(value, "__dict__")


def test_flip_probability_and_target_exclude_each_other():
    assert "mechanism.target_epsilon" in complaint(
        {**BASE, "mechanism": {"flip_probability": 0.1, "target_epsilon": 1}}
    )
    assert Mechanism(flip_probability=0.1).target_epsilon is None
    assert Mechanism().target_epsilon == 1.0


def test_override_of_flip_or_target_removes_the_other():
    flip = load("breast-cancer", ["mechanism.flip_probability=0.1"]).mechanism
    assert (flip.flip_probability, flip.target_epsilon) == (0.1, None)
    target = load("cluster-sizes", ["mechanism.target_epsilon=2"]).mechanism
    assert (target.flip_probability, target.target_epsilon) == (None, 2.0)


def test_only_a_topology_from_a_file_has_a_path():
    assert from_mapping(BASE, ["topology.kind=file", "topology.path=edges.txt"]).topology.path == "edges.txt"
    assert complaint(BASE, ["topology.kind=file"]).startswith("topology.path: ")
    assert complaint(BASE, ["topology.path=edges.txt"]).startswith("topology.path: ")


def test_limit_for_a_coalition_needs_its_size():
    assert from_mapping(BASE, ["policy.colluders=2", "policy.colluder_epsilon=3"]).policy.colluders == 2
    assert complaint(BASE, ["policy.colluder_epsilon=3"]).startswith("policy.colluder_epsilon: ")


def test_number_of_colluders_without_a_limit_is_refused():
    assert complaint(BASE, ["policy.colluders=2"]).startswith("policy.colluders: has no effect without")
    assert complaint(BASE, ["policy.colluders=2", "policy.epsilon=1"]).startswith("policy.colluders: has no effect")


@pytest.mark.parametrize("override", ["data.peers", "peers=3", ".peers=3", "data.=3", "=3", ""])
def test_override_of_another_form_is_refused(override):
    assert complaint(BASE, [override]).startswith("--set: ")


def test_overrides_are_read_as_toml_or_plain_text():
    c = from_mapping(BASE, ['topology.kind = "ring"', "exchange.deadlines={join = 2}", "exchange.deadlines.report=3"])
    assert (c.topology.kind, c.exchange.deadlines.join, c.exchange.deadlines.report) == ("ring", 2.0, 3.0)
    assert from_mapping(BASE, ["data.name=a=b"]).data.name == "a=b"
    assert from_mapping(BASE, ["data.name=1\npeers=2"]).data.name == "1\npeers=2"
    assert complaint(BASE, ["data.name.first=3"]).startswith("data.name: ")


def test_wrong_types_of_sections_are_refused():
    assert complaint({"clusters": 5}).startswith(
        "clusters: 5 given; it must be a table of count, minimum_size, size, pixels"
    )
    assert complaint({}) == "data: missing; it has no default"
    assert complaint({"data": {"peers": 5}}) == "data.name: neither given; one of data.name and data.csv is needed"


def test_given_mapping_is_not_changed():
    raw = {"data": {"name": "x"}}
    from_mapping(raw, ["data.peers=7"])
    assert raw == {"data": {"name": "x"}}


def test_hash_depends_only_on_the_meaning():
    plain = from_mapping(BASE)
    spelt_out = from_mapping({**BASE, "mechanism": {"target_epsilon": 1}, "clusters": {"count": 15}})
    by_hand = Config(data=Data(name="breast-cancer"), mechanism=Mechanism(target_epsilon=1))
    assert config_hash(plain) == config_hash(spelt_out) == config_hash(by_hand)
    assert len(config_hash(plain)) == 64
    assert config_hash(plain) != config_hash(from_mapping(BASE, ["data.peers=2"]))
    assert msgspec.convert(msgspec.to_builtins(plain), Config) == plain


def test_every_field_of_every_section_has_a_docstring():
    modules = (sections, clusters, data, mechanism, conditions, updates)
    body = [node for module in modules for node in ast.parse(inspect.getsource(module)).body]
    found = [n for n in body if isinstance(n, ast.ClassDef) and any("Section" in ast.unparse(b) for b in n.bases)]
    assert len(found) == 13
    for section in found:
        for field, after in zip(section.body, [*section.body[1:], None], strict=True):
            if isinstance(field, ast.AnnAssign) and "ClassVar" not in ast.unparse(field.annotation):
                documented = isinstance(after, ast.Expr) and isinstance(after.value, ast.Constant)
                assert documented, f"{section.name}.{ast.unparse(field.target)}"


def test_users_table_replaces_a_name_and_needs_a_label():
    own = {"csv": "mine.csv", "label": "ill", "classes": ["no", "yes"], "leave_out": ["id"]}
    chosen = from_mapping({"data": own}).data
    assert (chosen.name, chosen.csv, chosen.classes, chosen.leave_out) == (None, "mine.csv", ("no", "yes"), ("id",))
    assert complaint({"data": {**own, "name": "digits"}}).startswith("data.name: given together with data.csv")
    assert (
        complaint({"data": {"csv": "mine.csv"}})
        == "data.label: data.csv needs data.label, and data.label needs data.csv; give both or neither"
    )
    assert complaint({"data": {"name": "digits", "label": "ill"}}).startswith("data.label: ")
    assert complaint({"data": {**own, "classes": True}}).endswith("a list of texts that are not empty")
