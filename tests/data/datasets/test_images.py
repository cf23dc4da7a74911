"""Files with the published content are read. Truncated, altered and missing files are one-line errors."""

import gzip

import numpy as np
import pytest
from support.inputs import tiny_images
from support.inputs.damaged_bytes import altered

from p2p_labeldp.data import datasets
from p2p_labeldp.data.datasets import catalogue, local_files
from p2p_labeldp.errors import ConfigurationError

IMAGES = "train-images-idx3-ubyte"


def refusal(directory, name="mnist", **more):
    with pytest.raises(ConfigurationError) as caught:
        datasets.read_images(name, directory=directory, **more)
    assert "\n" not in str(caught.value)
    return str(caught.value)


def test_compressed_and_plain_files_are_read(tiny, tmp_path):
    compressed = datasets.read_images("mnist", directory=tiny)
    tiny_images.write(tmp_path / "plain", compressed=False)
    plain = datasets.read_images("mnist", directory=tmp_path / "plain")
    for one in (compressed, plain):
        assert one.verified
        assert one.train_pixels.shape == (tiny_images.TRAIN, tiny_images.SIDE**2)
        assert one.test_pixels.shape == (tiny_images.TEST, tiny_images.SIDE**2)
        assert one.train_labels.tolist() == [i % 8 for i in range(tiny_images.TRAIN)]
        assert len(one.label_space) == 10  # two classes have no row
    assert (compressed.train_pixels == plain.train_pixels).all()


@pytest.mark.parametrize("place", ["cifar-10", "cifar-10/cifar-10-batches-bin", "cifar-10-batches-bin"])
def test_cifar_is_found_in_and_next_to_its_folder(tiny, place):
    (tiny / place).mkdir(parents=True)
    for name, content in tiny_images.CONTENTS["cifar-10"].items():
        (tiny / place / name).write_bytes(content)
    read = datasets.read_images("cifar-10", directory=tiny)
    assert read.train_pixels.shape == (5 * tiny_images.BATCH, 3072)
    assert read.verified


def test_argument_has_priority_over_the_environment_variable(tiny, tmp_path, monkeypatch):
    monkeypatch.setenv("P2P_LABELDP_DATA", str(tiny))
    assert datasets.read_images("mnist").verified
    assert local_files.data_directory() == tiny
    assert local_files.data_directory(tmp_path) == tmp_path
    monkeypatch.delenv("P2P_LABELDP_DATA")
    assert "p2p-labeldp" in local_files.data_directory().parts[-2:]  # Windows adds a folder `Cache`


@pytest.mark.parametrize("place", ["", "MNIST/raw", "raw"])
@pytest.mark.parametrize("form", ["compressed", "plain", "with a dot"])
def test_files_are_found_where_a_browser_or_torchvision_leaves_them(tiny, tmp_path, place, form):
    folder = tmp_path / "downloads" / place
    folder.mkdir(parents=True)
    for name, content in tiny_images.CONTENTS["mnist"].items():
        if form == "compressed":
            (folder / f"{name}.gz").write_bytes(gzip.compress(content))
        else:
            (folder / (name if form == "plain" else name.replace("-idx", ".idx"))).write_bytes(content)
    assert datasets.read_images("mnist", directory=tmp_path / "downloads").verified


@pytest.mark.parametrize("verify", [True, False])
def test_loose_files_of_another_set_with_the_same_names_are_not_taken(tiny, verify):
    assert " belongs to mnist; " in refusal(tiny / "mnist", "fashion-mnist", verify=verify)


@pytest.mark.parametrize("place", ["", "MNIST/raw"])
@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (gzip.compress(bytes(range(256)))[:50], "is truncated or damaged"),
        (b"", "is truncated to 0 of"),
        (b"<html>", "is not a valid gzip file"),
        (gzip.compress(bytes(1_000_000)), "does not have the published checksum"),
    ],
    ids=["cut", "empty", "page", "altered"],
)
def test_rejected_file_is_named_with_the_reason(tiny, tmp_path, place, content, reason):
    path = tmp_path / "downloads" / place / "train-images-idx3-ubyte.gz"
    path.parent.mkdir(parents=True)
    path.write_bytes(content)
    assert f"{str(path)!r} {reason}" in refusal(tmp_path / "downloads", "mnist", verify=False)


def test_file_of_keras_is_mentioned(tmp_path):
    (tmp_path / "mnist.npz").write_bytes(b"")
    assert "mnist.npz" in refusal(tmp_path, "mnist")


def test_archive_that_is_not_unpacked_is_named(tiny):
    (tiny / "cifar-10-binary.tar.gz").write_bytes(b"")
    assert refusal(tiny, "cifar-10").endswith(": unpack cifar-10-binary.tar.gz there")


def test_missing_file_says_how_to_get_it(tiny, monkeypatch):
    monkeypatch.setenv("P2P_LABELDP_DATA", str(tiny))
    (tiny / "mnist" / f"{IMAGES}.gz").unlink()
    line = refusal(tiny)
    assert line.startswith(
        f"data.name: mnist/{IMAGES} is missing in {str(tiny)!r}: download it with `p2p-labeldp data fetch mnist`, or"
    )
    assert refusal(tiny, verify=False) == line


@pytest.mark.parametrize("verify", [True, False])
@pytest.mark.parametrize("compressed", [True, False])
def test_truncated_file_is_always_refused(tiny, compressed, verify):
    path = tiny / "mnist" / f"{IMAGES}.gz"
    content = path.read_bytes()
    if compressed:
        path.write_bytes(content[: len(content) // 2])
    else:
        path.unlink()
        path = path.with_suffix("")
        path.write_bytes(gzip.decompress(content)[:-1])
    assert refusal(tiny, verify=verify).startswith(f"data.name: {str(path)!r} is truncated: ")


def test_altered_file_is_refused_or_marked_as_unverified(tiny):
    path = tiny / "mnist" / f"{IMAGES}.gz"
    path.write_bytes(gzip.compress(altered(gzip.decompress(path.read_bytes()))))
    line = refusal(tiny)
    assert line.startswith(f"data.name: {str(path)!r} is altered: its SHA-256 is ")
    assert "data.verify = false" in line
    assert not datasets.read_images("mnist", directory=tiny, verify=False).verified


def test_unverified_file_must_have_the_right_format(tiny):
    path = tiny / "mnist" / "train-labels-idx1-ubyte.gz"
    content = bytearray(gzip.decompress(path.read_bytes()))
    content[-1] = 10
    path.write_bytes(gzip.compress(bytes(content)))
    line = refusal(tiny, verify=False)
    assert line == "data.name: mnist/train-labels-idx1-ubyte is altered: label 10 found; labels must be from 0 to 9"


def test_too_long_file_is_altered_and_not_read_completely(tiny):
    path = tiny / "mnist" / f"{IMAGES}.gz"
    path.write_bytes(gzip.compress(gzip.decompress(path.read_bytes()) + bytes(10**6)))
    assert "is altered" in refusal(tiny)
    assert "is altered" in refusal(tiny, verify=False)
    assert len(local_files.read(path, most=100)) == 100


def test_invalid_gzip_file_is_one_line(tiny):
    (tiny / "mnist" / f"{IMAGES}.gz").write_bytes(b"<html>not found</html>")
    assert "can't be read: Not a gzipped file" in refusal(tiny)


def test_published_files_are_verified_even_without_verify(tiny):
    assert datasets.read_images("mnist", directory=tiny, verify=False).verified


def test_published_split_is_kept_and_training_rows_are_shuffled(tiny):
    images = datasets.read_images("mnist", directory=tiny)
    one, again, other = (datasets.load("mnist", seed=seed, test_share=0.5, directory=tiny) for seed in (1, 1, 2))
    assert (one.test_features == images.test_pixels / 255).all()
    assert sorted(map(bytes, one.train_features)) == sorted(map(bytes, images.train_pixels / 255))
    assert (one.train_features == again.train_features).all()
    assert (one.train_features != other.train_features).any()
    assert one.train_features.max() <= 1
    pairs = {bytes(x): y for x, y in zip(images.train_pixels / 255, images.train_labels, strict=True)}
    assert all(pairs[bytes(x)] == y for x, y in zip(one.train_features, one.train_labels, strict=True))
    few = datasets.load("mnist", seed=1, test_share=0.5, directory=tiny, peers=20)
    assert (few.train_features == one.train_features[:20]).all()
    assert few.verified
    with pytest.raises(ConfigurationError, match=r"data\.peers: 121 given; it must be from 2 to 120"):
        datasets.load("mnist", seed=1, test_share=0.5, directory=tiny, peers=121)


def test_unknown_names_are_refused():
    with pytest.raises(ConfigurationError, match="one of mnist, fashion-mnist, cifar-10"):
        datasets.read_images("svhn")


def test_catalogue_is_consistent():
    assert list(catalogue.IMAGE_SETS) == ["mnist", "fashion-mnist", "cifar-10"]
    sums = [file.sha256 for one in catalogue.IMAGE_SETS.values() for file in one.files]
    assert len(set(sums)) == len(sums) == 14
    assert all(len(each) == 64 and int(each, 16) for each in sums)
    for one in catalogue.IMAGE_SETS.values():
        assert len(one.classes) == 10
        assert all(source.endswith("/") for source in one.sources)
    rows = np.array([file.size for file in catalogue.IMAGE_SETS["cifar-10"].files]) / 3073
    assert rows.tolist() == [10_000] * 6
