"""simulations/texts_and_images.py goes from files to a figure. The encoders are replaced, so no test downloads."""

import gzip
import sys

import numpy as np
import pytest

import texts_and_images
from lib import encoders
from lib.frame import read_table

WORDS = ("card", "loan", "rate")


@pytest.fixture
def encoded(monkeypatch):
    """The encoder of each batch. The features say which of the words a content has, and its length."""
    names = []

    def load(name):
        names.append(name)
        return lambda batch: np.array([[*(word.encode() in one for word in WORDS), len(one) / 99] for one in batch])

    monkeypatch.setattr(encoders, "load", load)
    return names


@pytest.fixture
def table(tmp_path):
    lines = [f'"my {WORDS[i % 3]}, {"é" * (i // 3)}",{WORDS[i % 3]}\n' for i in range(240)]
    path = tmp_path / "questions.csv.gz"
    path.write_bytes(gzip.compress("".join(["text,label\n", *lines]).encode("utf-8-sig")))
    return path


def run(monkeypatch, tmp_path, *sources):
    folders = ["--out", str(tmp_path / "out"), "--work", str(tmp_path / "work")]
    monkeypatch.setattr(sys, "argv", ["texts_and_images.py", *map(str, sources), "--quick", *folders])
    return texts_and_images.main()


def test_each_text_keeps_its_label_and_is_encoded_once(table, encoded, tmp_path):
    examples = encoders.read(table, 150)
    first = encoders.features(examples, tmp_path)
    assert [WORDS[index] for index in first[:, :3].argmax(axis=1)] == examples.labels
    assert np.array_equal(encoders.features(examples, tmp_path), first)
    assert encoded == [encoders.TEXT_ENCODER] * 2


def test_an_image_has_the_label_of_its_folder_and_is_encoded_again_if_it_changes(encoded, tmp_path):
    for name in ("card/1.PNG", "loan/2.jpg", "loan/._2.jpg", "loan/Thumbs.db"):
        path = tmp_path / "images" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(name.encode())
    examples = encoders.read(tmp_path / "images", None)
    assert dict(zip(examples.labels, examples.contents, strict=True)) == {"card": b"card/1.PNG", "loan": b"loan/2.jpg"}
    assert len(examples.labels) == 2
    encoders.features(examples, tmp_path)
    (tmp_path / "images/card/1.PNG").write_bytes(b"rate")
    assert encoders.features(encoders.read(tmp_path / "images", None), tmp_path)[:, 2].sum() == 1
    assert encoded == [encoders.IMAGE_ENCODER] * 2


@pytest.mark.parametrize(
    ("content", "said"),
    [(None, "cannot be read"), ("a;b\n1;2\n", "the columns text and label"), ("text,label\nx,y\n", "two classes")],
)
def test_an_unusable_source_is_refused_in_one_line(content, said, monkeypatch, tmp_path, capsys):
    source = tmp_path / "given.csv"
    if content is not None:
        source.write_text(content, encoding="utf-8")
    with pytest.raises(SystemExit, match="2"):
        run(monkeypatch, tmp_path, source)
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith(f"{source}: ")
    assert said in line


@pytest.mark.slow
@pytest.mark.usefixtures("encoded")
@pytest.mark.filterwarnings("ignore:.* alone reveals ")
def test_a_table_of_texts_becomes_a_figure_with_both_mechanisms(table, monkeypatch, tmp_path):
    """The features name the class, so at epsilon 2 a model fails only if most of 64 reports of a class are wrong."""
    assert run(monkeypatch, tmp_path, table) == 0
    rows = read_table(tmp_path / "out/texts_and_images_quick.csv")[1]
    for mechanism in texts_and_images.CURVES:
        by_epsilon = texts_and_images.accuracies(rows, mechanism)
        assert list(by_epsilon) == [0.5, 2.0]
        assert by_epsilon[2.0][0] > 0.9
    figure = (tmp_path / "out/texts_and_images_quick.svg").read_text(encoding="utf-8")
    assert all(words in figure for words in ("randomized response", "questions: 240 examples, 3 classes"))
