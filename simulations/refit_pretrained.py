"""Refits pretrained models to new data in private rounds: only the last layer, with the noise that the target needs.

``mnist_cnn.py`` explains the terms: eps1, the central target, and the reduced noise. d is the number of parameters. The
*gain* of a run is the share that it reaches of the improvement that refitting gives without privacy.

Claim:

1. A last layer needs far fewer clients per round than the whole network of ``mnist_cnn.py``, because d is thousands
   instead of millions. With the noise for the central target (1.9, 1e-9), and reports of eps1 + 10 each against the
   learner, 500 clients per round fit CIFAR-10 on the embeddings of facebook/dinov2-small to an accuracy of at least
   0.82 at eps1 = d/8. A next-word model refitted to other books has some of the gain at every eps1, and most at the
   larger ones.
2. Pretraining is essential. At eps1 = d/8, the embeddings lead random features by at least 0.4. For words, 40 rounds
   from zeros end behind the start of the pretrained model, even without privacy.
3. The threshold eps1 = d/8 is for few reports. With hundreds or thousands of them in each of 40 rounds, eps1 = 4
   already gives a small gain.
4. The noise for the target is too much for few clients per round. At eps1 = 64 and with 5 clients, images gain almost
   nothing and words get worse. With the reduced noise, the gain is two fifths for images and a seventh for words. With
   50 clients and the noise for the target, it is 0.2 for images and 0.05 for words.
5. Sums drawn by their moments give the same results as drawn reports.

The other two guarantees (columns of the table): the learner knows who sent each report, and one client can send up to
19 reports of images or 28 of words. At eps1 = 4 these have a local epsilon of 266 and 392 in total, which is no
protection. For images, the probability of guessing the features to within 0.5 is then still at most e^-15. At 16 and 64
there is a bound after a single report but not after all, and at d/8 there is none. For all but 4 of a client's 16
words, there is one only after a single report, at 4 and 16. The bounds are for uniform priors, which real data lack.

Settings for images: of the first 6,250 training images of CIFAR-10, 250 are public, 5,000 belong to one client each,
and 1,000 are held out (``refit_images.py``). The last layer starts from zeros. The seeds 0 to 2 change the clients of
each round, all noise and the random features, but not these three parts. The committed table is for images that had
been stored as JPEG and in another order, so it says ``unverified``. Other held-out images move an accuracy by about
0.01, which is also the margin of the claim of 0.82.

Settings for words: the text is the American Standard Version of the Bible, and the model has 4 words of context. Its
vocabulary has the 256 most frequent words of the New Testament, which is public. They are 0.697 of the words of the Old
Testament. There are 23,317 clients with 16 predicted words each. A tenth of the chapters is for measuring
(``refit_words.py``).

Settings for both: there are 40 rounds. A round has 500 expected clients for images, and 5,000 for words. Gradients are
clipped to norm 1, their norm is protected by ScalarDP with eps2 = 10, and eps1 is 4, 16, 64 or d/8. The learner's
radius rho shrinks no report. At eps1 = 64, further runs have 5, 50 and 500 clients per round. Curves and learning rates
are those of ``network_rounds.py``. eta_0 and c were chosen by hand in short runs: for words on the rows that measure,
and for images on Fashion-MNIST. Sums of reports are drawn by their moments, except for curves of 12 rounds that draw
every report. Words have only the seed 0.

Expected after 40 rounds, for images as means of the seeds:

                        not refitted   eps1 = 4   16      64      d/8     not private   noise
    images, accuracy    0.106          0.190      0.421   0.703   0.833   0.891         honest, (1.9, 1e-9)
                                       0.567      0.816   0.868   0.886                 reduced, (64.7, 1e-9)
    random features     0.106          0.122      0.159   0.214   0.275   0.348         honest
    words, perplexity   37.3           36.2       34.8    33.6    32.1    32.0          honest
                                       34.3       32.8    32.1    32.0                  reduced, (22.6, 1e-9)
    words, accuracy     0.250          0.255      0.258   0.260   0.266   0.266         honest

"Honest" is the noise for the target, which the figure calls the full noise. Tolerance: shares of the gain without
privacy (accuracy of images, log loss of words) as in ``LEAST_SHARE`` and below it; 0.03 between drawn reports and
moments.

    pip install '.[corpus]' sentence-transformers pillow
    OPENBLAS_NUM_THREADS=1 python simulations/refit_pretrained.py [--quick] [--data-dir DIR] [--parts DIR] [--out DIR]

The script writes refit_pretrained.csv and .svg (with --quick only refit_pretrained_quick.csv). It exits with 1 if a
claim fails, and with 2 if the text (extra ``corpus``), CIFAR-10 or the encoder is missing. The first run downloads the
encoder from Hugging Face and needs about 25 minutes of CPU time for the embeddings, which it saves in --work. The
rounds take about six minutes. With --parts, an interrupted run continues with the curve that it was computing.
"""

import math
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Literal

from lib import refit_images, refit_words
from lib.finished import once
from lib.frame import Simulation, exit_status_of
from lib.last_layer import LastLayer
from lib.network_curves import FOLDERS
from lib.network_rounds import HONEST, NOT_PRIVATE, REDUCED, Curve, Plan, run_curve
from lib.refit_picture import draw
from lib.refit_table import MIDDLE, SWEPT, Row, cohorts, final_accuracies, header, levels, of, share
from lib.refit_tasks import FROM_ZEROS, IMAGES, NAMES, PARAMETERS, PLAN, RANDOM_FEATURES, WORDS, Task, images, words
from p2p_labeldp.optional.updates.accounting.epsilon import PeerLedger, most_participations

BESIDE = ((NOT_PRIVATE, math.inf), (HONEST, MIDDLE), (HONEST, SWEPT))
"""Curves of the next-word model that starts from zeros."""
SMALL_COHORTS = (5.0, 50.0, 500.0)
"""Expected numbers of clients per round, for smaller rounds."""
EXACT_ROUNDS = 12
QUICK = "4 rounds, 125 images and a hardly pretrained next-word model; checks only counts"
CACHE = Path("runs/refit_pretrained")

LEAST_SHARE = {IMAGES: (0.03, 0.25, 0.65, 0.88), WORDS: (0.15, 0.4, 0.63, 0.95)}
"""Smallest share of the gain without privacy, with the honest sigma, at each eps1."""
LEAST_OF_FEW = {IMAGES: 0.3, WORDS: 0.05}
"""Smallest share of the gain without privacy, for the fewest clients per round and the reduced sigma."""
MOST_OF_FEW = 0.2
"""Largest share for the fewest clients per round, with the honest sigma."""
LEAST_ACCURACY, LEAST_LEAD = 0.82, 0.4
"""Smallest accuracy of the embeddings with the honest sigma at eps1 = d/8, and their lead over random features."""
EXACT = 0.03
"""Largest difference in accuracy between drawn reports and moments."""


def runs(name: str, plan: Plan) -> Iterator[tuple[Plan, Curve]]:
    """Returns all curves of a task, each with its number of clients per round."""

    def curve(noise: str, epsilon: float, mode: Literal["moments", "exact"] = "moments", rounds: int = 0) -> Curve:
        return Curve(noise=noise, epsilon=epsilon, mode=mode, rounds=rounds or plan.rounds)

    yield plan, Curve(noise=NOT_PRIVATE, epsilon=math.inf, mode="clipped", rounds=plan.rounds)
    if name == FROM_ZEROS:
        yield from ((plan, curve(noise, epsilon)) for noise, epsilon in BESIDE if noise == HONEST)
        return
    if name == RANDOM_FEATURES:
        yield from ((plan, curve(HONEST, epsilon)) for epsilon in levels(plan.network.dimension))
        return
    for epsilon in levels(plan.network.dimension):
        yield from ((plan, curve(noise, epsilon)) for noise in (HONEST, REDUCED))
    yield plan, curve(HONEST, MIDDLE, "exact", min(EXACT_ROUNDS, plan.rounds))
    for cohort in SMALL_COHORTS:
        if cohort < plan.cohort:
            yield from ((replace(plan, cohort=cohort), curve(noise, SWEPT)) for noise in (HONEST, REDUCED))


def quick(plan: Plan) -> Plan:
    """Returns a plan that only shows that the code runs."""
    population = min(plan.population, 2_000)
    return replace(plan, rounds=4, cohort=population / 10, population=population, every=2)


def measured(task: Task, plan: Plan, curve: Curve) -> Iterator[Row]:
    """Runs a curve, measures it and prints its progress."""
    layer = plan.network
    assert isinstance(layer, LastLayer)
    private = curve.noise != NOT_PRIVATE
    level = plan.mechanism(curve.epsilon).epsilon if private else math.inf
    most = most_participations(sampling_rate=plan.sampling_rate, rounds=plan.rounds, population=plan.population)

    def log_success(reports: int) -> float:
        if not private:
            return 0.0
        return PeerLedger(epsilon=level, participations=reports).reconstruction(task.log_prior).log_success

    for at in run_curve(plan, curve, task.data):
        accuracy, loss = layer.measure(at.parameters, task.data.test, task.data.test_labels)
        print(
            f"{task.name:<23} seed {plan.seed} {curve.name:<23} {plan.cohort:>4g} round {at.round:>3}"
            f"  {accuracy:.4f}  {loss:.4f}  {at.cpu_seconds:6.1f} s",
            flush=True,
        )
        yield Row(
            task=task.name,
            noise=curve.noise,
            epsilon_direction=curve.epsilon,
            mode=curve.mode,
            expected_cohort=plan.cohort,
            round=at.round,
            accuracy=round(accuracy, 4),
            loss=round(loss, 4),
            tested=len(task.data.test_labels),
            sigma=at.sigma,
            honest_sigma=at.honest_sigma,
            central_epsilon=at.central_epsilon,
            central_delta=plan.target[1],
            local_epsilon=level,
            most_reports=most,
            local_epsilon_of_all=most * level,
            log_prior=task.log_prior,
            log_success_one=log_success(1),
            log_success_all=log_success(most),
            rate=at.rate,
            reports=at.reports,
            cpu_seconds=at.cpu_seconds,
            parameters=layer.dimension,
            population=plan.population,
            rows=plan.images,
            data="verified" if task.data.verified else "unverified",
            seed=plan.seed,
        )
        assert at.refused == 0


def play(simulation: Simulation, task: Task) -> list[Row]:
    """Runs all curves of a task. Those that an earlier run saved are read."""
    rows: list[Row] = []
    chosen = list(runs(task.name, quick(task.plan) if simulation.quick else task.plan))
    if simulation.quick:
        chosen = [(plan, curve) for plan, curve in chosen if curve.epsilon in (MIDDLE, math.inf)]
    for plan, curve in chosen:
        name = f"{task.name}, {curve.name}, {plan.cohort:g}, seed {plan.seed}"
        rows += once(simulation, name, Row, lambda plan=plan, curve=curve: measured(task, plan, curve))
    return rows


def failures(rows: Sequence[Row]) -> Iterator[str]:
    """Yields the claims that the rows contradict."""
    yield from structure(rows)
    for task, least in LEAST_SHARE.items():
        for epsilon, wanted in zip(levels(PARAMETERS[task]), least, strict=True):
            if not (found := share(rows, of(rows, task, HONEST, epsilon))) >= wanted:
                yield (
                    f"{task}: with the honest sigma at eps1 = {epsilon:g}, the share of the gain is {found:.3f}, but"
                    f" {wanted} is claimed"
                )
        small = cohorts(rows, task)[0]
        honest, reduced = (share(rows, of(rows, task, noise, SWEPT, cohort=small)) for noise in (HONEST, REDUCED))
        if not honest <= MOST_OF_FEW:
            yield (
                f"{task}: with {small:g} clients per round and the honest sigma, the share is {honest:.3f}; at"
                f" most {MOST_OF_FEW} is claimed"
            )
        if not reduced >= LEAST_OF_FEW[task]:
            yield (
                f"{task}: with {small:g} clients per round and the reduced sigma, the share is {reduced:.3f};"
                f" {LEAST_OF_FEW[task]} is claimed"
            )
    largest = levels(PARAMETERS[IMAGES])[-1]
    pretrained, untrained = (of(rows, task, HONEST, largest)[-1].accuracy for task in (IMAGES, RANDOM_FEATURES))
    if not pretrained >= LEAST_ACCURACY:
        yield f"the embeddings reach {pretrained:.4f} at eps1 = d/8, but {LEAST_ACCURACY} is claimed"
    if not pretrained - untrained >= LEAST_LEAD:
        yield f"the embeddings lead random features by {pretrained - untrained:.4f}, but {LEAST_LEAD} is claimed"
    as_it_is = of(rows, WORDS, NOT_PRIVATE, math.inf)[0].loss
    for noise, epsilon in BESIDE:
        if not (loss := of(rows, FROM_ZEROS, noise, epsilon)[-1].loss) > as_it_is:
            yield (
                f"words, {noise}, eps1 = {epsilon:g}: loss from zeros {loss}, of the pretrained model without"
                f" refitting {as_it_is}"
            )
    for task in (IMAGES, WORDS):
        by_moments = {row.round: row.accuracy for row in of(rows, task, HONEST, MIDDLE)}
        for row in of(rows, task, HONEST, MIDDLE, mode="exact"):
            if not abs(row.accuracy - by_moments.get(row.round, math.nan)) <= EXACT:
                yield f"{task}, round {row.round}: accuracy {row.accuracy:.4f} with drawn reports differs from moments"


def structure(rows: Sequence[Row]) -> Iterator[str]:
    """Yields faults that no run may have: wrong counts, or a sigma that does not meet the target."""
    for name in NAMES:
        if (found := {row.parameters for row in rows if row.task == name}) != {PARAMETERS[name]}:
            yield f"{name}: {found or 'no'} parameters, {PARAMETERS[name]} are claimed"
    for row in rows:
        if row.noise == HONEST and not row.central_epsilon <= PLAN.target[0]:
            yield f"{row.task}: the honest sigma does not meet epsilon {PLAN.target[0]}"


def print_accuracies(rows: Sequence[Row]) -> None:
    """Prints the final accuracies of the images, as means over the seeds with their range."""
    for task in (IMAGES, RANDOM_FEATURES):
        print(f"{task}, with the full noise:")
        for noise, epsilon in [*((HONEST, level) for level in levels(PARAMETERS[task])), (NOT_PRIVATE, math.inf)]:
            mean = of(rows, task, noise, epsilon)[-1].accuracy
            by_seed = final_accuracies(rows, task, noise, epsilon)
            name = f"eps1 = {epsilon:g}" if noise == HONEST else "without privacy"
            print(f"  {name:<16} {mean:.3f} ({min(by_seed):.3f} to {max(by_seed):.3f})")


def main() -> int:
    """Runs all curves, writes the table and the figure, and prints the result."""
    folders = FOLDERS | {"work": f"folder for the embeddings; default: {CACHE.as_posix()}"}
    simulation = Simulation.from_command_line(__file__, __doc__, quick=QUICK, folders=folders)
    # Both inputs are read first, so that a missing one is reported before the slow encoding.
    chapters, verified = refit_words.read()
    sample = refit_images.read(simulation.folders["data-dir"], quick=simulation.quick)
    image_tasks = images(sample, simulation.folders["work"] or CACHE, quick=simulation.quick)
    word_tasks, note = words(chapters, verified=verified, quick=simulation.quick)
    rows = [row for task in [*image_tasks, *word_tasks] for row in play(simulation, task)]
    rows.sort(key=lambda row: NAMES.index(row.task))
    simulation.write_table((asdict(row) for row in rows), header=header(rows, [note]))
    if simulation.quick:
        return simulation.verdict(structure(rows), held="counts and guarantees are right")
    draw(rows, simulation)
    print_accuracies(rows)
    return simulation.verdict(failures(rows), held=f"all claims hold in {len(rows)} rows")


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
