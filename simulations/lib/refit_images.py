"""Image data for ``refit_pretrained.py``: CIFAR-10 as embeddings of facebook/dinov2-small, or as random features.

The first training images are divided into three parts: public ones, those of the clients, and held-out ones. The
features of an image are centred by the mean of the public images and scaled to norm 1, and a last entry of 1 is added.
So they depend on no other client's image.

Random features show what pretraining is worth. They are max(0, W x) for the pixels x and a Gaussian matrix W, and there
are as many of them as an embedding has.
"""

from dataclasses import dataclass
from pathlib import Path

import numpy as np
import numpy.typing as npt

from lib import encoders
from lib.network_rounds import Data
from p2p_labeldp import randomness
from p2p_labeldp.data.datasets import read_images

CLASSES, FEATURES, SIDE = 10, 384, 32
PUBLIC, CLIENTS, HELD_OUT = 250, 5_000, 1_000
QUICK_DIVISOR = 50
"""A quick run divides these three numbers by this one, because encoding is slow."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Sample:
    """The images of an experiment.

    Args:
        pixels: Shape (n, 3072): the red, the green and the blue plane of each image.
        labels: Shape (n,).
        public: Number of public images, which come first.
        clients: Number of the clients' images, which come next. The rest is held out.
        verified: Whether the files have the published content.
    """

    pixels: npt.NDArray[np.uint8]
    labels: npt.NDArray[np.int64]
    public: int
    clients: int
    verified: bool

    def data(self, features: encoders.Features) -> Data:
        """Returns the input of the last layer, given the features of all images. Each client has one image."""
        centred = features - features[: self.public].mean(axis=0)
        scaled = centred / np.linalg.norm(centred, axis=1, keepdims=True)
        rows = np.column_stack([scaled, np.ones(len(scaled))]).astype(np.float32)
        end = self.public + self.clients
        return Data(
            clients=rows[self.public : end, None],
            labels=self.labels[self.public : end, None],
            test=rows[end:],
            test_labels=self.labels[end:],
            verified=self.verified,
        )


def read(folder: Path | None, *, quick: bool) -> Sample:
    """Reads the first training images of CIFAR-10."""
    images = read_images("cifar-10", directory=folder, verify=False)
    divisor = QUICK_DIVISOR if quick else 1
    count = (PUBLIC + CLIENTS + HELD_OUT) // divisor
    return Sample(
        pixels=images.train_pixels[:count],
        labels=images.train_labels[:count].astype(np.int64),
        public=PUBLIC // divisor,
        clients=CLIENTS // divisor,
        verified=images.verified,
    )


def embeddings(sample: Sample, cache: Path) -> encoders.Features:
    """Returns the embedding of each image. Those that are not yet in the folder ``cache`` are computed and saved."""
    files = [as_image_file(pixels) for pixels in sample.pixels]
    labels = [str(label) for label in sample.labels]
    return encoders.features(encoders.Examples(contents=files, labels=labels, encoder=encoders.UNCROPPED), cache)


def as_image_file(pixels: npt.NDArray[np.uint8]) -> bytes:
    """Returns an image in the PPM format, which has red, green and blue of each pixel side by side."""
    header = f"P6 {SIDE} {SIDE} 255\n".encode()
    return header + pixels.reshape(3, SIDE, SIDE).transpose(1, 2, 0).tobytes()


def random_features(sample: Sample, seed: int) -> encoders.Features:
    """Returns features that were not trained on anything."""
    rng = randomness.numpy_generator(seed, randomness.Stream.DATA, 10)
    weights = rng.standard_normal((sample.pixels.shape[1], FEATURES), dtype=np.float32)
    centred = sample.pixels - sample.pixels[: sample.public].mean(axis=0, dtype=np.float32)
    return np.maximum(centred @ weights, 0)
