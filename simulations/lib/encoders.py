"""Reads labelled texts or images, and turns them into features with a pretrained encoder from Hugging Face."""

import csv
import gzip
import hashlib
import io
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError

TEXT_ENCODER, IMAGE_ENCODER = "sentence-transformers/all-MiniLM-L6-v2", "facebook/dinov2-small"
UNCROPPED = f"{IMAGE_ENCODER}, uncropped"
"""The same model for whole images. By default, it cuts off a border, which small images cannot spare."""
IMAGE_ENDINGS = (".bmp", ".gif", ".jpeg", ".jpg", ".png", ".tif", ".tiff", ".webp")
BATCH = 100
"""Number of examples that are encoded and saved together."""

Features = npt.NDArray[np.float32]
Encode = Callable[[Sequence[bytes]], Features]


@dataclass(frozen=True, slots=True, kw_only=True)
class Examples:
    """Texts in UTF-8, or the contents of image files, with their labels and the name of the encoder for them."""

    contents: list[bytes]
    labels: list[str]
    encoder: str


def read(source: Path, most: int | None) -> Examples:
    """Reads a table of texts or a folder of images, and returns at most ``most`` examples in a fixed random order."""
    try:
        found = _image_files(source) if source.is_dir() else _texts(source)
        chosen = [found[index] for index in np.random.default_rng(0).permutation(len(found))[:most]]
        contents = [one.read_bytes() if isinstance(one, Path) else one.encode() for one, _ in chosen]
    except (OSError, EOFError, UnicodeDecodeError, csv.Error) as exc:
        raise ConfigurationError(f"cannot be read as a CSV file in UTF-8 or as a folder of images: {exc}") from exc
    labels = [label for _, label in chosen]
    if len(set(labels)) < 2:
        raise ConfigurationError("fewer than two classes found; images need a subfolder for each class")
    return Examples(contents=contents, labels=labels, encoder=IMAGE_ENCODER if source.is_dir() else TEXT_ENCODER)


def _texts(table: Path) -> Sequence[tuple[str, str]]:
    with (gzip.open if table.suffix == ".gz" else open)(table, "rt", encoding="utf-8-sig", newline="") as file:
        rows = csv.DictReader(file, restval="")
        if not {"text", "label"} <= set(rows.fieldnames or ()):
            raise ConfigurationError("the columns text and label are needed, separated by commas")
        return [(row["text"], row["label"]) for row in rows]


def _image_files(folder: Path) -> Sequence[tuple[Path, str]]:
    files = sorted(folder.glob("[!.]*/[!.]*"))
    return [(file, file.parent.name) for file in files if file.suffix.lower() in IMAGE_ENDINGS]


def features(examples: Examples, folder: Path) -> Features:
    """Returns a row for each example. Batches are saved in ``folder`` under a hash of their content, and reused."""
    folder.mkdir(parents=True, exist_ok=True)
    parts = []
    for start in range(0, len(examples.contents), BATCH):
        batch = examples.contents[start : start + BATCH]
        digests = b"".join(hashlib.sha256(one).digest() for one in (examples.encoder.encode(), *batch))
        path = folder / f"{hashlib.sha256(digests).hexdigest()}.npy"
        if not path.exists():
            partial = path.with_suffix(".partial.npy")
            np.save(partial, load(examples.encoder)(batch))
            partial.replace(path)
            print(f"{start + len(batch):,} of {len(examples.contents):,} encoded", file=sys.stderr, flush=True)
        parts.append(np.load(path))
    return np.concatenate(parts)


@cache
def load(name: str) -> Encode:
    """Returns one of the encoders. The first call on a computer downloads it."""
    try:
        return _text_encoder() if name == TEXT_ENCODER else _image_encoder(crop=name != UNCROPPED)
    except ImportError as exc:
        raise ConfigurationError(f"{exc}; pip install sentence-transformers pillow") from exc
    except OSError as exc:
        raise ConfigurationError(f"{name} could not be loaded from Hugging Face: {exc}") from exc


def _text_encoder() -> Encode:
    from sentence_transformers import SentenceTransformer

    model = SentenceTransformer(TEXT_ENCODER)
    return lambda batch: np.asarray(model.encode([one.decode() for one in batch]), dtype=np.float32)


def _image_encoder(*, crop: bool) -> Encode:
    from PIL import Image
    from transformers import pipeline

    model = pipeline("image-feature-extraction", IMAGE_ENCODER, pool=True)
    options = {} if crop else {"size": {"height": 224, "width": 224}, "do_center_crop": False}

    def encode(batch: Sequence[bytes]) -> Features:
        images = [Image.open(io.BytesIO(one)) for one in batch]
        return np.array([model(image, image_processor_kwargs=options)[0] for image in images], dtype=np.float32)

    return encode
