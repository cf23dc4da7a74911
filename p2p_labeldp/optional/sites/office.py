"""The coordinator of a study, its *office*: signs the invitation, and admits and removes sites."""

import os
import re
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import numpy as np

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data import kmeans_clusters, user_tables
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.user_tables.files import encodings
from p2p_labeldp.data.user_tables.findings import FIELD
from p2p_labeldp.errors import (
    ConfigurationError,
    PrivacyWarning,
    RemoteProtocolError,
    refusing_path,
    renaming_field,
    warn_caller,
)
from p2p_labeldp.network import secret_or_id
from p2p_labeldp.optional.sites import codes, flips, table
from p2p_labeldp.optional.sites import invitation as invitations
from p2p_labeldp.optional.sites.invitation import Added, Invitation
from p2p_labeldp.optional.sites.messages import CurrentList, Find, Found
from p2p_labeldp.optional.sites.services import ServiceClient
from p2p_labeldp.optional.sites.site_list import Application, SiteList, open_application
from p2p_labeldp.optional.sites.study import Study
from p2p_labeldp.user_io import durable_files, user_paths
from p2p_labeldp.user_io.presence import is_present
from p2p_labeldp.user_io.wording import counted

_ID = re.compile("[0-9a-f]{64}")


def invite(description: Path, keys: Keys, note: Callable[[str], None] = lambda _text: None) -> str:
    """Returns the text of a new invitation, or raises ``ConfigurationError``. ``note`` hears of mixed columns."""
    text = invitations.text_of(description, "STUDY")
    study = invitations.study_in(text)
    folder = description.parent
    if study.last_start < time.time():
        raise ConfigurationError(f"{study.last_day} given, which has passed; give a later day", field="last_day")
    added = Added(
        protocol=invitations.PROTOCOL,
        random=os.urandom(16).hex(),
        learner=_id(study.learner.id, folder, "learner.id"),
        relays=tuple(_id(relay.id, folder, "relays.id") for relay in study.relays),
        centres=_centres(study, folder, note),
        flip_probability=flips.flip_probability(study),
        adversary="malicious",
    )
    return invitations.sign(text, added, keys, least_flip_probability=flips.least_flip_probability(study))


def _id(given: str, folder: Path, field: str) -> str:
    """Returns an id, or the id in a file. A secret looks the same, and the invitation would publish it."""
    text = given
    if not _ID.fullmatch(given):
        text = invitations.text_of(folder / user_paths.resolved(given, field=field), field).strip()
        if not given.endswith(".id") or not _ID.fullmatch(text):
            raise ConfigurationError(
                f"{given!r} given; a file NAME.id is needed: p2p-labeldp keygen NAME.key > NAME.id", field=field
            )
    secret_or_id.check_id(bytes.fromhex(text), field=field, beside=folder / given)
    return text


def _centres(study: Study, folder: Path, note: Callable[[str], None]) -> list[list[float]]:
    if study.clusters.table is None:
        return [[0.5] * len(study.features)]
    # These are slow to import, and `admit` does not need them.
    from p2p_labeldp.experiment import effects_note
    from p2p_labeldp.experiment.effect_forecast import RoundDesign
    from p2p_labeldp.results.feature_odds import plain_columns

    file = folder / user_paths.resolved(study.clusters.table, field="clusters.table")
    with renaming_field({FIELD: "clusters.table"}), encodings.without_option("clusters.table"):
        features = table.features_of(user_tables.read(file, label=[*study.features]), study)
    features = features[np.lexsort(features.T)]  # the centres must not depend on the order of the rows
    fitted = kmeans_clusters.fit(features, count=study.clusters.count, minimum_size=2, seed=0)
    if single_rows := fitted.single_row_centres(features):
        warning = (
            f"clusters.table: the centres in the invitation repeat the features of {counted(single_rows, 'row')}; if"
            " the rows are not public, use invented ones or fewer clusters"
        )
        warn_caller([warning], PrivacyWarning)
    low, high = np.array([feature.range for feature in study.features.values()]).T
    unscaled = fitted.centroids * fitted.scale + fitted.mean
    centres: list[list[float]] = ((unscaled - low) / (high - low)).round(4).tolist()
    published = Clustering(
        mean=low, scale=high - low, centroids=np.array(centres), cluster_of_centroid=np.arange(len(centres))
    )
    columns = plain_columns([*study.features], len(study.features))
    design = RoundDesign(
        epsilon=study.epsilon, tolerated_loss=study.tolerated_loss, minimum_size=2, can_have_size=False
    )
    most_people = study.max_rows * len(study.sites)
    few_effects = effects_note.of_public_table(features, published, columns, design, most_people)
    if few_effects and len(study.classes) == 2:
        note(few_effects)
    return centres


async def application_with(code: str, invitation: Invitation, learner: ServiceClient) -> tuple[bytes, Application]:
    """Fetches the signed application that has this code. The learner is not trusted to choose the right one."""
    for envelope in (await learner.ask(Find(code), Found)).applications:
        with suppress(RemoteProtocolError):
            if codes.code_of(envelope) == code:
                return envelope, open_application(envelope, invitation)[1]
    raise ConfigurationError(
        f"{code} given, but no waiting site has it; ask the site to read out its code again while `join` runs",
        field="CODE",
    )


async def enter(
    name: str, application: bytes, *, sites: SiteList, key_file: Path, keys: Keys, learner: ServiceClient
) -> SiteList:
    """Adds an entry to the site list, and sends the list to the learner. An empty application removes the site.

    The list is saved next to the coordinator's key file before it is sent. Otherwise a learner could roll the list back
    to an old version, and so make the coordinator equivocate by signing two conflicting lists.
    """
    sites = sites.newest((await learner.ask(CurrentList(), CurrentList)).sites)
    sites = _extend_and_save_list(name, application, sites, key_file, keys)
    await learner.ask(CurrentList(sites.envelope), CurrentList)
    return sites


def _extend_and_save_list(name: str, application: bytes, sites: SiteList, key_file: Path, keys: Keys) -> SiteList:
    saved = Path(f"{key_file}.{sites.invitation.digest.hex()[:8]}.sites")
    with Path(f"{saved}.lock").open("ab") as lock:  # the key file may be read-only, which NFS would not lock
        with refusing_path(saved, "locked", field="--key"):
            durable_files.lock(lock.fileno(), wait=True)  # two commands at once would each extend the same list
        if is_present(saved, field="--key"):
            sites = sites.newest(saved.read_bytes())
        listed = sites.applications.get(name, b"")
        if listed and application and listed != application:
            raise ConfigurationError(
                f"{name} is admitted with another code; to replace it, first run admit --remove with its name",
                field="CODE",
            )
        if listed != application:
            sites = sites.extended(name, application, keys)
        durable_files.replace(saved, sites.envelope)
    return sites
