"""The paper's MNIST network learns from private reports. With the full central noise, it needs many clients in a round.

A private update has two layers of noise. Each client randomizes its gradient before it sends it, and spends eps1 on the
direction and eps2 on the norm. This gives the *local* guarantee, against the learner. The learner then adds Gaussian
noise with standard deviation sigma to the average, which gives the *central* guarantee, against those who see the
model. The script trains once with the sigma that a central target needs, and once with a *reduced* sigma whose noise is
only as long as that of the reports. Below, d is the number of parameters, and z is the noise multiplier of the target.

Claim: the network has exactly the 3,274,634 parameters that Bhowmick et al., arXiv 1812.00984, state, and the figure
shows its accuracy.

- With locally private reports alone (epsilon eps1 + 10 each, against the learner), it learns from 30 clients per round.
  There is one seed, and neighbouring values of eps1 differ by less than the curves fluctuate.
- With the noise for the paper's central target (1.9, 1e-9), it learns nothing. With so few clients, this noise is 268
  times as long as that of the reports. Both are equally long only with about z^2 d = 2.2 million clients per round. The
  paper's experiments reduce the noise too.
- The table also has the central epsilon that the reduced noise guarantees. With 30 clients per round it is in the
  millions, which is no protection. Only the local and the reconstruction guarantees remain.
- The cause is the number of clients, and not the network. With 6,000 of 60,000 clients per round, it learns with the
  noise for the target. These clients have one image each. To save time, the mean of their reports is estimated from 30
  of them, which adds noise that a real round would not have.

Settings: there are 10,000 clients with five training images each, in the published order. Each client takes part in
each of 100 rounds with probability q = 0.003. The seed is 0. Gradients are clipped to norm 1, and ScalarDP has
eps2 = 10. The values of eps1 are 50, 100, 250 and 500. The radius rho, to which the learner clips reports, is large
enough to leave every report unchanged. The sigma for the target is only used at eps1 = 500, where it is smallest.
Accuracy is measured on the first 2,000 test images every ten rounds. Curves and learning rates are those of
``network_rounds.py``. Sums of reports are drawn by their moments, except for one curve of ten rounds that draws every
report.

Expected accuracy after 100 rounds: 0.87 without privacy; 0.787, 0.7965, 0.808, 0.8425 with the reduced sigma at
eps1 = 50, 100, 250, 500; 0.1325 with the sigma for the target, and at most 0.141 in any round; 0.119 at the start. With
6,000 clients per round and the sigma for the target, it is 0.6475.

Tolerances of the accuracy:

- It is at least 0.85 without privacy, 0.75 at eps1 = 50 and 0.82 at 500.
- It falls by at most 0.03 from one eps1 to the next. One seed is one draw, and accuracy changes as much within ten
  rounds.
- It is at most 0.2 with the sigma for the target and 30 clients, and at least 0.5 with 6,000.
- It differs by at most 0.1 between drawn reports and moments.

    OPENBLAS_NUM_THREADS=1 python simulations/mnist_cnn.py [--quick] [--data-dir DIR] [--parts DIR] [--out DIR]

The script writes mnist_cnn.csv and .svg (with --quick mnist_cnn_quick.*) and exits with 1 if a claim fails. It needs
JAX (extra ``jax``). With --parts, an interrupted run continues with the curve that it was computing. It takes ten
minutes of CPU time, 0.7 s per round, with MALLOC_MMAP_THRESHOLD_=4000000000 and MALLOC_TRIM_THRESHOLD_=8000000000 in
the environment (glibc). These save a quarter of the time for a gradient, because its memory is otherwise returned to
the system and cleared again.
"""

import sys
from dataclasses import replace
from pathlib import Path

from lib.frame import Simulation, exit_status_of
from lib.network_curves import FOLDERS, QUICK, run
from lib.network_rounds import Data, Plan
from lib.network_table import Claims
from lib.networks import MNIST, MNIST_PARAMETERS
from p2p_labeldp.data.datasets import read_images

IMAGES, TESTED = 5, 2000
PLAN = Plan(
    network=MNIST,
    rounds=100,
    target=(1.9, 1e-9),
    population=10_000,
    cohort=30.0,
    images=IMAGES,
    radius=1.0,
    rate=0.3,
    noise_length=3.6,
    honest=(500.0,),
)
MANY_CLIENTS_PLAN = replace(PLAN, population=60_000, cohort=6_000.0, images=1, simulated=30.0)
CLAIMS = Claims(
    parameters=MNIST_PARAMETERS,
    not_private=0.85,
    least=0.75,
    most=0.82,
    slack=0.03,
    honest=0.2,
    exact=0.1,
    many_clients=0.5,
)


def load(folder: Path | None, plan: Plan) -> Data:
    """Gives the training images to the clients in published order. The first 2,000 test images are held out."""
    images = read_images("mnist", directory=folder, verify=False)
    used = plan.population * plan.images
    return Data(
        clients=images.train_pixels[:used].reshape(plan.population, plan.images, -1),
        labels=images.train_labels[:used].reshape(plan.population, plan.images),
        test=images.test_pixels[:TESTED],
        test_labels=images.test_labels[:TESTED],
        verified=images.verified,
    )


def main() -> int:
    """Runs all curves, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick=QUICK, folders=FOLDERS)
    folder = simulation.folders["data-dir"]
    many_clients = (MANY_CLIENTS_PLAN, load(folder, MANY_CLIENTS_PLAN))
    title = "MNIST, 3,274,634 parameters"
    return run(simulation, PLAN, load(folder, PLAN), claims=CLAIMS, title=title, many_clients=many_clients)


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
