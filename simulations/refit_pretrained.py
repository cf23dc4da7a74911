"""Refits pretrained models to new data in private rounds: only the last layer, with the noise that the target needs.

``mnist_cnn.py`` explains the terms: eps1, the central target, and the reduced noise. d is the number of parameters. The
*gain* of a run is the share that it reaches of the improvement that refitting gives without privacy.

Claim:

1. The noise for a central target is too much for the networks of ``mnist_cnn.py`` with any number of clients, but not
   for a last layer: d is thousands instead of millions, features are computed only once, and thousands of clients take
   part in a round. With the noise for the central target (1.9, 1e-9), and reports of eps1 + 10 each against the
   learner, the digits' network refitted to clothes has most of the gain that refitting has without privacy. A next-word
   model refitted to other books has some of it at every eps1, and most at the larger ones.
2. The threshold eps1 = d/8 is for few reports. With thousands of reports in each of 40 rounds, d/2560 already gives a
   gain.
3. The noise for the target is too much for few clients per round. At eps1 = 64, with 6 of 60,000 or 5 of 23,317
   clients, the gain is at most a seventh (words get worse). With the reduced noise, it is two fifths for images and a
   seventh for words. With ten times as many clients and the noise for the target, it is 0.44 (images) and 0.05 (words).
4. With the noise for the target, fewer parameters are better at a small eps1 and worse at a large one: 128 public axes
   of the 1,024 features (d = 1,290) are ahead at eps1 = 4 and behind at 64.
5. Sums drawn by their moments give the same results as drawn reports.

One result was not expected: pretraining does not help the images. A network that has never seen a digit gives features
of clothes that are as good as those of a network with accuracy 0.968 on digits. For words, pretraining is essential:
from zeros, 40 rounds without privacy end behind the start of the pretrained model.

The other two guarantees (columns of the table): the learner knows who sent each report, and one client can send up to
21 reports of images or 28 of words. At eps1 = 4 these have a local epsilon of 294 and 392 in total, which is no
protection. They still bound reconstruction for images with all features: the probability of guessing features to within
0.5 is at most e^-452 at eps1 = 4 and e^-200 at 16 after all reports. At 64 there is a bound only after a single report,
and at d/8 none. With 128 axes there is a bound only after a single report, up to 64. The same is true for all but 4 of
a client's 16 words, at 4 and 16. The bounds are for uniform priors.

Settings for images: the network of ``mnist_cnn.py`` is pretrained on 200 batches of 50 digits. Each client has one of
the 60,000 training images of Fashion-MNIST, in published order. Accuracy is measured on its 10,000 test images
(``refit_images.py``).

Settings for words: the text is the American Standard Version of the Bible, and the model has 4 words of context. Its
vocabulary has the 256 most frequent words of the New Testament, which is public. They are 0.697 of the words of the Old
Testament. There are 23,317 clients with 16 predicted words each. A tenth of the chapters is for measuring
(``refit_words.py``).

Settings for both: there are 40 rounds. A round has a tenth of the clients for images, and 5,000 expected clients for
words. Gradients are clipped to norm 1, their norm is protected by ScalarDP with eps2 = 10, and eps1 is 4, 16, 64 or
d/8. The learner's radius rho shrinks no report. At eps1 = 64, further runs have a tenth, a hundredth and a thousandth
of these clients per round. Curves and learning rates are those of ``network_rounds.py``. eta_0 and c were chosen by
hand in short runs, on the rows that measure. Sums of reports are drawn by their moments, except for two curves of 12
rounds that draw every report. The seed is 0.

Expected, after 40 rounds:

                        not refitted   eps1 = 4   16      64      d/8     not private   noise
    images, accuracy    0.100          0.613      0.742   0.765   0.776   0.776         honest, (1.9, 1e-9)
                                       0.730      0.768   0.774   0.776                 reduced, (13.2, 1e-9)
    128 axes, accuracy  0.100          0.701      0.747   0.748   0.749   0.749         honest
    words, perplexity   37.3           36.2       34.8    33.6    32.1    32.0          honest
                                       34.3       32.8    32.1    32.0                  reduced, (22.6, 1e-9)
    words, accuracy     0.250          0.255      0.258   0.260   0.266   0.266         honest

"Honest" is the noise for the target. For 128 axes, the reduced sigma is only 8 % smaller. The digits' own last layer
has accuracy 0.076 on clothes. Tolerance: shares of the gain without privacy (accuracy of images, log loss of words) as
in ``LEAST_SHARE`` and below it; 0.03 between drawn reports and moments, and between the two networks.

    OPENBLAS_NUM_THREADS=1 python simulations/refit_pretrained.py [--quick] [--data-dir DIR] [--parts DIR] [--out DIR]

The script writes refit_pretrained.csv and .svg (with --quick only refit_pretrained_quick.csv) and exits with 1 if a
claim fails. It needs JAX (extra ``jax``; for the features, not in the rounds) and a text (extra ``corpus``). DIR has
the folders mnist and fashion-mnist. With --parts, an interrupted run continues with the curve that it was computing. It
takes twelve minutes of CPU time on one core, with --quick 20 seconds.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from typing import Literal

from lib.finished import once
from lib.frame import Simulation, exit_status_of
from lib.last_layer import LastLayer
from lib.network_curves import FOLDERS
from lib.network_rounds import HONEST, NOT_PRIVATE, REDUCED, Curve, Plan, one_thread, run_curve
from lib.refit_picture import draw
from lib.refit_table import MIDDLE, SWEPT, Row, cohorts, header, levels, of, share
from lib.refit_tasks import FROM_ZEROS, IMAGES, NAMES, NARROW, PARAMETERS, PLAN, UNTRAINED, WORDS, Task, images, words
from p2p_labeldp.optional.updates.accounting.epsilon import PeerLedger, most_participations

BESIDE = ((NOT_PRIVATE, math.inf), (HONEST, MIDDLE), (HONEST, SWEPT))
"""Curves of the models that are not pretrained."""
SHARES = (1000, 100, 10)
"""Divisors of the expected number of clients per round, for smaller rounds."""
EXACT_ROUNDS = 12
QUICK = "4 rounds of 200 of 2,000 clients with a hardly pretrained model; checks only counts"

LEAST_SHARE = {
    IMAGES: (0.7, 0.92, 0.96, 0.98),
    NARROW: (0.88, 0.97, 0.97, 0.98),
    WORDS: (0.15, 0.4, 0.63, 0.95),
}
"""Smallest share of the gain without privacy, with the honest sigma, at each eps1."""
LEAST_OF_FEW = {IMAGES: 0.3, NARROW: 0.3, WORDS: 0.05}
"""Smallest share of the gain without privacy, for the fewest clients per round and the reduced sigma."""
MOST_OF_FEW = 0.2
"""Largest share for the fewest clients per round, with the honest sigma."""
SAME, EXACT = 0.03, 0.03
"""Largest differences in accuracy: between networks with and without pretraining on digits, and between drawn reports
and moments."""


def runs(name: str, plan: Plan) -> Iterator[tuple[Plan, Curve]]:
    """Returns all curves of a task, each with its number of clients per round."""

    def curve(noise: str, epsilon: float, mode: Literal["moments", "exact"] = "moments", rounds: int = 0) -> Curve:
        return Curve(noise=noise, epsilon=epsilon, mode=mode, rounds=rounds or plan.rounds)

    yield plan, Curve(noise=NOT_PRIVATE, epsilon=math.inf, mode="clipped", rounds=plan.rounds)
    if name in (UNTRAINED, FROM_ZEROS):
        yield from ((plan, curve(noise, epsilon)) for noise, epsilon in BESIDE if noise == HONEST)
        return
    for epsilon in levels(plan.network.dimension):
        yield from ((plan, curve(noise, epsilon)) for noise in (HONEST, REDUCED))
    if name != NARROW:
        yield plan, curve(HONEST, MIDDLE, "exact", min(EXACT_ROUNDS, plan.rounds))
    for divisor in SHARES:
        yield from ((replace(plan, cohort=plan.cohort / divisor), curve(noise, SWEPT)) for noise in (HONEST, REDUCED))


def quick(plan: Plan) -> Plan:
    """Returns a plan that only shows that the code runs."""
    return replace(plan, rounds=4, cohort=200.0, population=min(plan.population, 2_000), every=2)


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
            f"{task.name:<26} {curve.name:<22} {plan.cohort:>6g} round {at.round:>3}"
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
        )
        assert at.refused == 0


def play(simulation: Simulation, task: Task) -> list[Row]:
    """Runs all curves of a task. Those that an earlier run saved are read."""
    rows: list[Row] = []
    chosen = list(runs(task.name, quick(task.plan) if simulation.quick else task.plan))
    if simulation.quick:
        chosen = [(plan, curve) for plan, curve in chosen if curve.epsilon in (MIDDLE, math.inf)]
    for plan, curve in chosen:
        name = f"{task.name}, {curve.name}, {plan.cohort:g}"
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
    for epsilon, sign in ((4.0, 1.0), (64.0, -1.0)):
        ahead = of(rows, NARROW, HONEST, epsilon)[-1].accuracy - of(rows, IMAGES, HONEST, epsilon)[-1].accuracy
        if not sign * ahead > 0.0:
            yield f"fewer axes are {ahead:.4f} ahead at eps1 = {epsilon:g}"
    for noise, epsilon in BESIDE:
        gained = of(rows, IMAGES, noise, epsilon)[-1].accuracy - of(rows, UNTRAINED, noise, epsilon)[-1].accuracy
        if not abs(gained) <= SAME:
            yield (
                f"pretraining on digits changes accuracy by {gained:.4f} ({noise}, eps1 = {epsilon:g}); at most"
                f" {SAME} is claimed"
            )
    as_it_is = of(rows, WORDS, NOT_PRIVATE, math.inf)[0].loss
    for noise, epsilon in BESIDE:
        if not (loss := of(rows, FROM_ZEROS, noise, epsilon)[-1].loss) > as_it_is:
            yield (
                f"words, {noise}, eps1 = {epsilon:g}: loss from zeros {loss}, of the pretrained model without"
                f" refitting {as_it_is}"
            )
    for row in (row for row in rows if row.mode == "exact"):
        beside = [one for one in of(rows, row.task, HONEST, row.epsilon_direction) if one.round == row.round]
        if not beside or not abs(row.accuracy - beside[0].accuracy) <= EXACT:
            yield (
                f"{row.task}, round {row.round}: accuracy {row.accuracy} with drawn reports differs from that by"
                " moments"
            )


def structure(rows: Sequence[Row]) -> Iterator[str]:
    """Yields faults that no run may have: wrong counts, or a sigma that does not meet the target."""
    for name in NAMES:
        if (found := {row.parameters for row in rows if row.task == name}) != {PARAMETERS[name]}:
            yield f"{name}: {found or 'no'} parameters, {PARAMETERS[name]} are claimed"
    for row in rows:
        if row.noise == HONEST and not row.central_epsilon <= PLAN.target[0]:
            yield f"{row.task}: the honest sigma does not meet epsilon {PLAN.target[0]}"


def main() -> int:
    """Runs all curves, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick=QUICK, folders=FOLDERS)
    one_thread()
    rows: list[Row] = []
    notes: list[str] = []
    for tasks, line in (words(quick=simulation.quick), images(simulation.folders["data-dir"], quick=simulation.quick)):
        notes.append(line)
        for make in tasks.values():
            rows += play(simulation, make())
    rows.sort(key=lambda row: NAMES.index(row.task))
    simulation.write_table((asdict(row) for row in rows), header=header(rows, notes))
    if simulation.quick:
        return simulation.verdict(structure(rows), held="counts and guarantees are right")
    draw(rows, simulation)
    return simulation.verdict(failures(rows), held=f"all claims hold in {len(rows)} rows")


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
