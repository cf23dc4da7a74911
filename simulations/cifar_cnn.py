"""The paper's CIFAR-10 network learns from private reports, but 30 clients a round are too few for the full noise.

This is the experiment of ``mnist_cnn.py`` on CIFAR-10, and that file explains the terms. Each client spends eps1 on the
direction of its gradient and 10 on its norm, and the learner adds noise with standard deviation sigma to the average.

Claim: the network has exactly the 1,068,298 parameters that Bhowmick et al., arXiv 1812.00984, state, and the figure
shows its accuracy.

- With locally private reports alone (epsilon eps1 + 10 each, against the learner), it learns from 30 clients per round,
  and better with a larger eps1. At eps1 = 50 it is slow: 200 rounds reach what 40 rounds reach without privacy.
- With the noise for the paper's central target (1.76, 1e-9), it learns nothing at any eps1. With so few clients, this
  noise is 178 times as long as that of the reports. Both are equally long only with about z^2 d = 0.95 million clients
  per round at this sampling rate. More clients were tried only with the network of ``mnist_cnn.py``.
- The table also has the central epsilon that the reduced noise guarantees. It is seven million, which is no protection.

The network could do better: in 200 rounds it sees each of the 50,000 images only a little more than once, without
momentum, crops or mirror images.

Settings: there are 5,000 clients with ten training images each, in the published order. Each client takes part in each
of 200 rounds with probability q = 0.006. The network sees the middle 24 x 24 pixels of an image, scaled to [-2, 2].
With [0, 1], the accuracy without privacy was 0.292 instead of 0.335 after 60 rounds. Accuracy is measured every 20
rounds. One curve of 20 rounds draws every report. Everything else is as in ``mnist_cnn.py``. The constants of the
learning rate are eta_0 = 0.3 and c = 2. In short runs, some of them on the held-out images, they were slightly better
than the other values tried: 0.1 and 0.6 for eta_0, and 1.2, 3 and 4 for c. If the data files are not the published
ones, the table says ``unverified``. The images of the committed table had been stored as JPEG in between.

Expected accuracy after 200 rounds: 0.4465 without privacy; 0.2975, 0.3245, 0.3715, 0.392 with the reduced sigma at
eps1 = 50, 100, 250, 500; 0.105, 0.105, 0.0995, 0.104 with the sigma for the target, and at most 0.111 in any round;
0.099 at the start.

Tolerances of the accuracy, set before the run:

- It is at least 0.36 without privacy, 0.22 at eps1 = 50 and 0.32 at 500.
- It falls by at most 0.04 from one eps1 to the next, because one seed is one draw.
- It is at most 0.2 with the sigma for the target.
- It differs by at most 0.1 between drawn reports and moments.

    OPENBLAS_NUM_THREADS=1 python simulations/cifar_cnn.py [--quick] [--data-dir DIR] [--parts DIR] [--out DIR]

The script writes cifar_cnn.csv and .svg (with --quick cifar_cnn_quick.*) and exits with 1 if a claim fails. It needs
JAX (extra ``jax``). With --parts, an interrupted run continues with the curve that it was computing. It takes twenty
minutes of CPU time, 0.65 s per round, with the environment variables that ``mnist_cnn.py`` names.
"""

import sys
from pathlib import Path

import numpy as np
import numpy.typing as npt

from lib.frame import Simulation, exit_status_of
from lib.network_curves import FOLDERS, QUICK, run
from lib.network_rounds import Data, Plan
from lib.network_table import Claims
from lib.networks import CIFAR, CIFAR_PARAMETERS
from p2p_labeldp.data.datasets import read_images

IMAGES, TESTED = 10, 2000
SIDE, EDGE = 32, 4
PLAN = Plan(
    network=CIFAR,
    rounds=200,
    target=(1.76, 1e-9),
    population=5_000,
    cohort=30.0,
    images=IMAGES,
    radius=1.0,
    rate=0.3,
    noise_length=2.0,
    every=20,
    block=1,
    between=(-2.0, 2.0),
)
CLAIMS = Claims(parameters=CIFAR_PARAMETERS, not_private=0.36, least=0.22, most=0.32, slack=0.04, honest=0.2, exact=0.1)

Pixels = npt.NDArray[np.uint8]


def cropped(rows: Pixels) -> Pixels:
    """Returns the middle 24 x 24 pixels, with red, green and blue of each pixel side by side; shape (n, 1728)."""
    kept = slice(EDGE, SIDE - EDGE)
    planes = rows.reshape(-1, 3, SIDE, SIDE)[:, :, kept, kept]
    return np.ascontiguousarray(planes.transpose(0, 2, 3, 1)).reshape(len(rows), -1)


def load(folder: Path | None) -> Data:
    """Loads the images in published order: client i has the i-th ten training images; the first 2,000 test images are
    held out."""
    images = read_images("cifar-10", directory=folder, verify=False)
    used = PLAN.population * IMAGES
    return Data(
        clients=cropped(images.train_pixels[:used]).reshape(PLAN.population, IMAGES, -1),
        labels=images.train_labels[:used].reshape(PLAN.population, IMAGES),
        test=cropped(images.test_pixels[:TESTED]),
        test_labels=images.test_labels[:TESTED],
        verified=images.verified,
    )


def main() -> int:
    """Runs all curves, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick=QUICK, folders=FOLDERS)
    data = load(simulation.folders["data-dir"])
    return run(simulation, PLAN, data, claims=CLAIMS, title="CIFAR-10, 1,068,298 parameters")


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
