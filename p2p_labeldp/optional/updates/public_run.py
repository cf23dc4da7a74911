"""All that a deployed learner needs for a run of private updates: settings, and rows that are not protected.

A learner makes it from a configuration or a public table, or reads it from a file that ``deploy`` wrote. Of the
protected rows it has only their number.
"""

from pathlib import Path
from typing import Literal

import msgspec
from msgspec.structs import replace

from p2p_labeldp import config as configs
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.defaults import MAX_EXPECTED_PEERS
from p2p_labeldp.errors import ConfigurationError, check_integer
from p2p_labeldp.network import options
from p2p_labeldp.optional.updates import given_limits, preparation, run_parameters, table_settings
from p2p_labeldp.optional.updates.engines.interface import FederationTerms
from p2p_labeldp.optional.updates.protocol.manifest import MAX_ROUND_SECONDS, open_federation
from p2p_labeldp.optional.updates.protocol.policy import MOST_LOCAL_STEPS, exceeds
from p2p_labeldp.optional.updates.public_rows import PublicRows
from p2p_labeldp.protocol.question import tag_for
from p2p_labeldp.runtime.waiting import PATIENCE_SECONDS

_JOIN_SECONDS = 300.0  # containers and people can take minutes to start their peers
_ENGINE = "processes"  # whose limits and default times also suit real parties


class PublicRun(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The public side of a run.

    Args:
        config: The settings. Its section ``data`` has only the name of the source and the number of peers.
        public: The unprotected rows, and the encoding that was taken from them.
        version: Format version of the file.
    """

    config: Config
    public: PublicRows
    version: Literal[1] = 1

    def to_json(self) -> str:
        """Returns the content of the file that ``read`` reads. Its name must end in ``UPDATES_SUFFIX``."""
        return msgspec.json.encode(self).decode() + "\n"

    @staticmethod
    def signed_means(envelope: bytes, keys: Keys) -> list[float]:
        """Returns the mean of each feature in the manifest of a run that the learner with these keys has signed."""
        return list(open_federation(envelope, keys=keys, learner=keys.peer_id).manifest.shift)

    @property
    def join_seconds(self) -> float:
        """How long the first round waits for missing peers."""
        return self.config.exchange.deadlines.join or _JOIN_SECONDS

    @property
    def patience(self) -> float:
        """How long a round stays open after its deadline while no peer is heard. A deadline that the user set holds."""
        if self.config.exchange.patience is not None:
            return self.config.exchange.patience
        has_deadline = self.config.exchange.deadlines.join is not None or self.config.updates.round_seconds is not None
        return 0.0 if has_deadline else PATIENCE_SECONDS

    @property
    def reading(self) -> TableReading:
        return self.public.reading

    def parameters(self) -> FederationTerms:
        """Returns the parameters of the manifest. The search for the noise can take seconds.

        Raises:
            ConfigurationError: Deployed parties cannot run these settings.
        """
        config = self.config
        check_deployable(config)
        local = run_parameters.parameters_for(config, self.public, peers=_peers_of(config), engine=_ENGINE)
        local = replace(local, round_seconds=min(local.round_seconds, MAX_ROUND_SECONDS))  # it grows with the peers
        named = config.policy.enrolment_key
        key = None if named is None else options.peer_id(named, field="policy.enrolment_key")
        patience = PATIENCE_SECONDS if config.exchange.patience is None else float(config.exchange.patience)
        question = tag_for(config.exchange.question, label=self.reading.label, classes=local.classes)
        budget = config.updates.budget
        return replace(local, study=False, budget=budget, enrolment_key=key, patience=patience, question=question)


def check_deployable(config: Config) -> None:
    """Refuses settings of private updates that deployed peers would refuse, or cannot run."""
    unused_keys.refuse(config, Use("learner", "updates"))
    chosen = config.updates
    if chosen.masked:
        raise ConfigurationError(
            "true given, but separate peers cannot sum updates under masks; set it to false, or simulate the run with"
            " `federate`",
            field="updates.masked",
        )
    if chosen.local_steps > MOST_LOCAL_STEPS:
        raise ConfigurationError(
            f"{chosen.local_steps} given; deployed peers accept at most {MOST_LOCAL_STEPS}", field="updates.local_steps"
        )
    report = chosen.epsilon_direction + chosen.epsilon_magnitude
    if exceeds(report, chosen.budget):
        raise ConfigurationError(
            f"{chosen.budget:g} given, so no peer could report; at least {report:g} is needed, for one report",
            field="updates.budget",
        )


def prepared_for(resolved: Resolved, *, is_new: bool) -> preparation.Prepared:
    """Reads the data of a configuration as ``federate`` does without a seed."""
    check_deployable(resolved.config)
    return preparation.prepare_resolved(resolved, engine=_ENGINE, is_new=is_new)


def of(prepared: preparation.Prepared) -> PublicRun:
    """Returns the public side of a run on labelled data, for a learner that must not have the protected rows."""
    return PublicRun(config=_without_data(prepared.config, len(prepared.study)), public=prepared.public)


def of_public_rows(resolved: Resolved, public: PublicRows) -> PublicRun:
    """Returns a run for ``data.peers`` peers whose rows resemble the public ones, with settings as for a table."""
    config = resolved.config
    peers = _peers_of(config)
    if config.updates.public_table is not None:
        raise ConfigurationError("given, but the learner's rows are public; leave it out", field="updates.public_table")
    chosen = table_settings.chosen(config, rows=peers, public=public, given=resolved.fixed_updates)
    limited = given_limits.applied(resolved, chosen, rows=peers, public=public)
    return PublicRun(config=_without_data(limited, peers), public=public)


def read(file: str) -> PublicRun:
    """Reads a file of ``PublicRun.to_json``.

    Raises:
        ConfigurationError: The file cannot be read, or a setting is not allowed.
    """
    try:
        run = msgspec.json.decode(Path(file).read_bytes(), type=PublicRun)
        public = run.public
        width = len(public.reading.features)
        widths_fit = {len(public.shift), len(public.scale), *map(len, public.features)} == {width}
        labels_are_classes = set(public.labels) <= set(range(len(public.reading.classes)))
        label_count_fits = len(public.labels) in (0, len(public.features))
        if not (widths_fit and labels_are_classes and label_count_fits):
            raise ValueError("its rows do not fit its columns and classes")
    except (OSError, ValueError, RecursionError) as exc:
        why = exc.strerror if isinstance(exc, OSError) else f"{exc}; `p2p-labeldp deploy` writes such files"
        raise ConfigurationError(f"{file!r} can't be read: {why}", field="configuration") from exc
    return run


def _peers_of(config: Config) -> int:
    if config.data.peers is None:
        raise ConfigurationError(
            "missing; the noise of private updates depends on the number of peers, so give that number",
            field="data.peers",
        )
    check_integer(config.data.peers, "data.peers", least=2, most=MAX_EXPECTED_PEERS)
    return config.data.peers


def _without_data(config: Config, peers: int) -> Config:
    """Keeps only the name of the data. Paths and the options for reading a table are not for the learner."""
    data = configs.Data(name=config.data.name or Path(config.data.csv or "").name, peers=peers, test_share=0.0)
    return replace(config, data=data, topology=configs.Topology(), updates=replace(config.updates, public_table=None))
