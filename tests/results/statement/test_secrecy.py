"""The files and report page of a deployed learner reveal no label request and no true label."""

import json
import shutil

import pytest
from support.results.secrecy import told
from support.results.signed_runs import play, write

from p2p_labeldp import events
from p2p_labeldp.cli import main
from p2p_labeldp.events import Accepted, Flipped
from p2p_labeldp.results.statement import Engine

CLASSES = ("malignant", "benign")


@pytest.fixture(scope="module")
def round_of_peers(round_of):
    return play(round_of, engine=Engine.DEPLOYMENT)


@pytest.fixture
def directory(round_of_peers, tmp_path, capsys):
    path = write(round_of_peers[1], tmp_path / "out")
    assert main(["report", str(path)]) == 0
    return path


def ids(scene):
    return [one.hex() for one in scene.ids]


def test_saved_files_reveal_no_label_request(round_of_peers, directory):
    assert told(directory, ids(round_of_peers[0]), CLASSES) == []


def test_a_report_has_the_flipped_label_of_the_selected_member(round_of_peers):
    scene, run = round_of_peers
    accepted = {event.peer: event.label for event in run.facts if isinstance(event, Accepted)}
    ordinals = {one: ordinal for ordinal, one in enumerate(ids(scene))}
    flipped = {one: scene.peers[ordinal].ledger.flipped(str(ordinal)) for one, ordinal in ordinals.items()}
    raw = {one: scene.peers[ordinal].example.label for one, ordinal in ordinals.items()}
    members = scene.selections()
    assert accepted == {one: flipped[members[one]] for one in ordinals}
    assert accepted != {one: raw[members[one]] for one in ordinals}
    assert accepted != raw
    assert accepted != flipped


def test_the_search_finds_a_label_request_if_there_is_one(round_of_peers, directory, tmp_path):
    """The control: adds each kind of leak."""
    scene, _ = round_of_peers
    names = ids(scene)

    def leaking(name, text):
        place = shutil.copytree(directory, tmp_path / "leaking", dirs_exist_ok=True)
        with (place / name).open("a") as file:
            file.write(text)
        found = told(place, names, CLASSES)
        shutil.rmtree(place)
        return found

    for event in scene.network.facts:
        if isinstance(event, events.Asked | events.Answered):
            assert leaking("facts.jsonl", events.encode(event).decode() + "\n")
            break
    exchange = next(one for one in scene.network.facts if isinstance(one, events.Exchanged) and one.peer != "learner")
    assert "facts.jsonl: an exchange of peers" in leaking("facts.jsonl", events.encode(exchange).decode() + "\n")
    refusal = events.Rejected(peer=names[0], about=f"Ask of {names[1][:16]}: too_late")
    assert leaking("facts.jsonl", events.encode(refusal).decode() + "\n") == ["facts.jsonl: Rejected"]
    assert leaking("report.html", f"<p>{names[3][:16]}</p>") == ["report.html: a peer"]
    assert leaking("noisy.csv", "1.0,0,malignant\n") == ["noisy.csv: a label"]
    assert leaking("result.json", json.dumps({"peer": names[2]})) == ["result.json: a peer"]
    assert not [one for one in scene.network.facts if isinstance(one, Flipped)]  # no event has it
