"""Data sets by name, split into one training row per peer and held-out rows for measuring the model.

- ``split``: loads a data set by name and splits it by a seed
- ``bundled``: data sets that come with scikit-learn, and synthetic rows
- ``images``: MNIST, Fashion-MNIST and CIFAR-10 with their published split, and the formats of their files
- ``catalogue``: classes, files, checksums and download addresses of the image data sets
- ``local_files``: finds data files on disk and verifies their checksums
- ``download``: downloads the files

The classes of each data set are hard-coded. Reading them from the labels would reveal whether a rare class occurs.
scikit-learn is imported inside functions, because the import takes a second and peers do not need it.
"""

from p2p_labeldp.data.datasets.images import read_images
from p2p_labeldp.data.datasets.split import Split, known, label_space_of, load

__all__ = ["Split", "known", "label_space_of", "load", "read_images"]
