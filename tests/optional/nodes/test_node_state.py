"""The state file of a real node outlives its process, is locked, and belongs to one key."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.network.free_ports import free_ports
from support.rounds.own_nodes import Counting, Note, node_with

from p2p_labeldp import ConfigurationError, serve_node
from p2p_labeldp.errors import InUse
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.optional.nodes import node_state
from p2p_labeldp.optional.nodes.node_codec import NodeCodec
from p2p_labeldp.user_io import durable_files

ADA, BEN, CODEC = b"A" * 32, b"B" * 32, NodeCodec(Note)


@pytest.fixture
def alone(tmp_path):
    """The arguments of a node that is the only one."""
    key = tmp_path / "key"
    key.write_text(os.urandom(32).hex())
    return {"key": str(key), "nodes": [f"{keys_of(str(key))[1]}@127.0.0.1:{free_ports(1)[0]}"], "seconds": 600}


@pytest.fixture
def file(tmp_path):
    with node_state.open_state_file(tmp_path / "state", ADA, CODEC) as kept:
        kept.save(CODEC.encode_state("vote"))
    return tmp_path / "state"


def test_a_node_resumes_with_its_state_and_its_traffic(alone, tmp_path):
    assert [serve_node(Counting, None, **alone, state=tmp_path / "state") for _ in range(2)] == [(1, 1), (2, 2)]


@pytest.mark.slow
@pytest.mark.processes
def test_the_state_outlives_a_process_that_dies_right_after_saving(alone, tmp_path):
    arguments = {**alone, "state": str(tmp_path / "state")}
    imports = "from support.rounds.own_nodes import Counting; from p2p_labeldp import serve_node"
    program = f"{imports}; serve_node(Counting, 'killed', **{arguments})"
    assert subprocess.run([sys.executable, "-c", program], cwd=Path(__file__).parents[2], check=False).returncode == 9
    assert serve_node(Counting, None, **arguments) == (2, 2)


def test_a_tilde_in_the_path_is_the_home_directory(alone, tmp_path, monkeypatch):
    for variable in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(variable, str(tmp_path))
    serve_node(Counting, None, **alone, state="~/state")
    assert serve_node(Counting, None, **alone, state=tmp_path / "state") == (2, 2)


def test_saving_without_a_state_file_gets_a_warning(alone):
    with pytest.warns(UserWarning, match="save keeps nothing across a crash here; give serve_node a file as state"):
        assert serve_node(Counting, None, **alone) == (1, 1)


def test_a_real_node_has_the_neighbours_of_the_topology(alone):
    def on_start(self, now):
        self.result = self.others
        self.close(now)

    alone["nodes"] += [f"{digit * 64}@127.0.0.1:{port}" for digit, port in zip("12", free_ports(2), strict=True)]
    assert serve_node(node_with(on_start=on_start), None, **alone, topology=[[2], [], [0]]) == [2]


def test_a_file_that_is_in_use_is_refused_also_after_it_was_replaced(file):
    with node_state.open_state_file(file, ADA, CODEC) as kept:
        kept.save(CODEC.encode_state("another vote"))
        with pytest.raises(InUse, match=r"^state: another program uses"), node_state.open_state_file(file, ADA, CODEC):
            pass


@pytest.mark.skipif(sys.platform == "win32", reason="needs symbolic links, for which Windows asks a privilege")
def test_a_link_shares_the_lock_and_the_content_of_its_target(file):
    (link := file.with_name("link")).symlink_to(file)
    with node_state.open_state_file(link, ADA, CODEC) as kept:
        assert (CODEC.decode_state(kept.state), link.is_symlink()) == ("vote", True)
        with pytest.raises(InUse), node_state.open_state_file(file, ADA, CODEC):
            pass


@pytest.mark.skipif(sys.platform == "win32", reason="needs symbolic links, for which Windows asks a privilege")
def test_a_broken_link_begins_no_new_state(tmp_path):
    (link := tmp_path / "link").symlink_to("unmounted")
    with pytest.raises(ConfigurationError, match="which is not there"), node_state.open_state_file(link, ADA, CODEC):
        pass
    assert not link.exists()


def test_a_file_belongs_to_its_key_before_anything_is_saved(tmp_path):
    (tmp_path / "state").touch()
    with node_state.open_state_file(tmp_path / "state", ADA, CODEC) as kept:
        assert kept.state is None
        with (
            pytest.raises(ConfigurationError, match="belongs to"),
            node_state.open_state_file(tmp_path / "state", BEN, CODEC),
        ):
            pass


@pytest.mark.parametrize(
    ("owner", "change", "line"),
    [
        (BEN, lambda data: data, "belongs to the key 41414141"),
        (ADA, lambda data: b"age,label\n", "is not the state file of a node"),
        (ADA, lambda data: data[:-3], "is damaged"),
        (ADA, lambda data: data.replace(b"\xa4vote", b"\xa5vote"), "is damaged"),
    ],
)
def test_a_wrong_file_is_refused_and_left_as_it_is(file, owner, change, line):
    file.write_bytes(data := change(file.read_bytes()))
    with (
        pytest.raises(ConfigurationError, match=f"^state: .*{line}.*$"),
        node_state.open_state_file(file, owner, CODEC),
    ):
        pass
    assert file.read_bytes() == data


@pytest.mark.parametrize(("name", "line"), [("missing/state", "can't be opened"), (".", "is not the state file")])
def test_a_path_that_cannot_be_used_gets_one_line(alone, tmp_path, name, line):
    with pytest.raises(ConfigurationError, match=f"^state: .*{line}.*$"):
        serve_node(Counting, None, **alone, state=tmp_path / name)


def test_a_save_that_fails_ends_the_node_before_a_later_message(alone, tmp_path, monkeypatch):
    def full(path, content):
        raise OSError("the disk is full")

    def on_start(self, now):
        started.append(self)
        monkeypatch.setattr(durable_files, "replace", full)
        self.save("vote")
        self.request(0, Note([]), now)

    started = []
    with pytest.raises(OSError, match="the disk is full") as raised:
        serve_node(node_with(on_start=on_start), None, **alone, state=tmp_path / "state")
    assert (started[0].load(), started[0].traffic()) == (None, (0, 0))
    assert "node 0" in raised.value.__notes__[0]
