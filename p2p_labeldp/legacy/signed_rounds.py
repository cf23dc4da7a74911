"""Lets a deployed learner finish a round that an earlier version has already signed.

A learner refuses a manifest or a state file that differs from its configuration. But defaults have changed since
version 0.2.0: real parties tolerate a larger loss, and some phases are longer. Up to 0.3.0, no round had a grace period
(``patience``). And version 0.1.0 did not sort a table before it split it, so it found other clusters. The same command
must still finish the round that it began before the update, so the learner keeps what was signed wherever that is what
the earlier version would have chosen.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import msgspec

from p2p_labeldp.config import Config, tolerated_loss
from p2p_labeldp.experiment import preparation
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.public_round import PublicRound, prepare_deployed
from p2p_labeldp.protocol.letters import VISITS
from p2p_labeldp.protocol.manifest import Manifest


def as_signed(
    planned: PreparedRun,
    source: Config | PublicRound,
    signed: Manifest,
    *,
    loss_is_given: bool,
    say: Callable[[str], None],
) -> PreparedRun:
    """Returns ``planned`` with the split of a table and the defaults that an earlier version has ``signed``."""
    if signed.patience:
        return _with_earlier_patience(planned, signed)
    if planned.config.exchange.patience is None:
        planned = _without_patience(planned)
    seed, has_table = None, isinstance(source, Config) and source.data.csv is not None
    if has_table and signed.clustering != planned.study.terms.clustering:
        earlier = prepare_deployed(source, seed=preparation.PUBLIC_SEED)
        if earlier.study.terms.clustering != signed.clustering:
            return planned  # the learner refuses the round, and says why
        say(
            "warning: version 0.1.0 began this round, so its clusters and held-out rows depend on the order of the rows"
            f" in {planned.config.data.csv!r}; if that order follows the labels, it can show them"
        )
        earlier = _without_patience(earlier)
        planned, seed = replace(earlier, study=replace(earlier.study, seed=None)), preparation.PUBLIC_SEED
    return _with_earlier_defaults(planned, source, signed, loss_is_given=loss_is_given, say=say, seed=seed)


def _with_earlier_patience(planned: PreparedRun, signed: Manifest) -> PreparedRun:
    """Keeps the default of 0.5.0, in which the visits after the last roster were a part of the usual patience."""
    if signed.patience != planned.usual_patience:
        return planned  # the learner refuses the round, and says why
    return replace(planned, usual_patience=signed.patience - (VISITS - 1) * signed.mail)


def _without_patience(planned: PreparedRun) -> PreparedRun:
    """Returns a round that ends at its deadlines, as all did up to version 0.3.0."""
    return replace(planned, usual_patience=0)


def _with_earlier_defaults(
    planned: PreparedRun,
    source: Config | PublicRound,
    signed: Manifest,
    *,
    loss_is_given: bool,
    say: Callable[[str], None],
    seed: int | None,
) -> PreparedRun:
    """Returns ``planned`` with the tolerated loss and the deadlines of ``signed``, if they are earlier defaults.

    ``planned`` was prepared with ``seed``. Any other difference remains, so that the learner refuses the round.
    """
    if not planned.config.resamples:
        return planned
    config, parameters, pace, kept = planned.config, planned.study.terms, planned.pace, []
    change = tolerated_loss.IF_ALL_STAY, tolerated_loss.IF_PEERS_LEAVE
    if not loss_is_given and (signed.tolerated_loss, parameters.tolerated_loss) == change:
        mechanism = msgspec.structs.replace(config.mechanism, tolerated_loss=signed.tolerated_loss)
        config = msgspec.structs.replace(config, mechanism=mechanism)
        parameters = msgspec.structs.replace(parameters, tolerated_loss=signed.tolerated_loss)
        kept.append(f"tolerated loss of {signed.tolerated_loss:g}")
    if signed.deadlines != parameters.deadlines:
        earlier = prepare_deployed(_curious(source), seed=seed).pace  # its phases are as long as all were in 0.2.0
        if signed.deadlines == earlier.deadlines():
            parameters, pace = msgspec.structs.replace(parameters, deadlines=signed.deadlines), earlier
            kept.append("shorter phases")
    if kept:
        say(f"note: this round was signed with the defaults of version 0.2.0, so it keeps its {' and its '.join(kept)}")
    return replace(planned, config=config, pace=pace, study=replace(planned.study, terms=parameters))


def _curious(source: Config | PublicRound) -> Config | PublicRound:
    config = source.config if isinstance(source, PublicRound) else source
    config = msgspec.structs.replace(config, exchange=msgspec.structs.replace(config.exchange, adversary="curious"))
    return msgspec.structs.replace(source, config=config) if isinstance(source, PublicRound) else config
