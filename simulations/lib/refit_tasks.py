"""The tasks of ``refit_pretrained.py``: models and data for images and for words."""

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from lib import refit_images, refit_words
from lib.last_layer import LastLayer
from lib.network_rounds import Data, Plan
from p2p_labeldp.optional.updates.accounting.reconstruction import log_dictionary_prior, log_sphere_prior

IMAGES, RANDOM_FEATURES = "images", "images, random features"
WORDS, FROM_ZEROS = "words", "words, from zeros"
NAMES = (IMAGES, RANDOM_FEATURES, WORDS, FROM_ZEROS)
PARAMETERS = {IMAGES: 3_850, RANDOM_FEATURES: 3_850, WORDS: 8_192, FROM_ZEROS: 8_192}
IMAGE_SEEDS = (0, 1, 2)
ALPHA, WRONG = 0.5, 4
"""A guess is a reconstruction if features are within ALPHA, or if all but WRONG of a client's words are right."""
PLAN = Plan(
    network=LastLayer(start=np.zeros((refit_images.CLASSES, refit_images.FEATURES + 1))),
    rounds=40,
    target=(1.9, 1e-9),
    population=refit_images.CLIENTS,
    cohort=500.0,
    images=1,
    radius=1.0,
    rate=16.0,
    noise_length=8.0,
    every=4,
    block=100,
)
WORDS_COHORT, WORDS_RATE, WORDS_NOISE_LENGTH = 5_000.0, 4.0, 1.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """A model to refit, and the clients' data.

    Args:
        name: One of ``NAMES``.
        plan: Settings, with the last layer as the network.
        data: The clients' data.
        log_prior: Logarithm of the best probability of reconstructing a client's data before any report, with a uniform
            prior.
    """

    name: str
    plan: Plan
    data: Data
    log_prior: float


def images(sample: refit_images.Sample, cache: Path, *, quick: bool) -> list[Task]:
    """Returns the two tasks of images, once for each seed. The embeddings are saved in the folder ``cache``."""
    embeddings = refit_images.embeddings(sample, cache)
    prior = log_sphere_prior(dimension=refit_images.FEATURES, alpha=ALPHA)
    tasks = []
    for seed in IMAGE_SEEDS[:1] if quick else IMAGE_SEEDS:
        plan = replace(PLAN, population=sample.clients, seed=seed)
        for name, features in ((IMAGES, embeddings), (RANDOM_FEATURES, refit_images.random_features(sample, seed))):
            tasks.append(Task(name=name, plan=plan, data=sample.data(features), log_prior=prior))
    return tasks


def words(chapters: refit_words.Chapters, *, verified: bool, quick: bool) -> tuple[list[Task], str]:
    """Returns the two tasks of words, and a header line about the text."""
    public, old = refit_words.halves(chapters)
    known = refit_words.vocabulary(public)
    chosen, measuring = refit_words.held_out(old)
    learned, clients, held = (refit_words.texts(half.values(), known) for half in (public, chosen, measuring))
    if quick:
        learned, clients = (
            refit_words.Texts(contexts=t.contexts[:2_000], words=t.words[:2_000]) for t in (learned, clients)
        )
    model = refit_words.pretrained(learned, len(known), epochs=1 if quick else refit_words.EPOCHS)
    data = refit_words.data(model, clients, held, verified=verified)
    prior = log_dictionary_prior(size=len(known), members=refit_words.PREDICTED, wrong=WRONG)
    seen = set(known)
    covered = sum(word in seen for words in old.values() for word in words)

    def task(name: str, layer: LastLayer) -> Task:
        plan = replace(
            PLAN,
            network=layer,
            population=len(clients.words),
            cohort=WORDS_COHORT,
            images=refit_words.PREDICTED,
            rate=WORDS_RATE,
            noise_length=WORDS_NOISE_LENGTH,
        )
        return Task(name=name, plan=plan, data=data, log_prior=prior)

    note = (
        f"words: the vocabulary covers {covered / sum(map(len, old.values())):.3f} of the new population's words; the"
        f" rest is neither learned nor measured; a client has {refit_words.PREDICTED}"
    )
    pretrained, from_zeros = LastLayer(start=model.last), LastLayer(start=np.zeros_like(model.last))
    return [task(WORDS, pretrained), task(FROM_ZEROS, from_zeros)], note
