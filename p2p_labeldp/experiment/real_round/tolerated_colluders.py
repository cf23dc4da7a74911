"""Chooses the corruption threshold of deployed secure aggregation: how many malicious members each roster tolerates.

``mechanism.colluding_share`` is a fraction of a roster, and the learner decides who is in that roster. If it serves
only 20 of 455 peers, 5 % are one member, so two malicious peers can uncover another member's value. A deployed round
therefore states an absolute threshold too, which follows from all peers that are expected. A peer can demand this
threshold with ``--colluders``, and so refuses a learner that signs a smaller one.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import msgspec

from p2p_labeldp.config.origins import with_value
from p2p_labeldp.mechanisms.masked_counts import Group, MaskedCounts, colluders_among, groups_for_peers
from p2p_labeldp.user_io.wording import counted

if TYPE_CHECKING:
    from p2p_labeldp.experiment.preparation import PreparedRun
    from p2p_labeldp.protocol.manifest import Manifest
    from p2p_labeldp.protocol.round_parameters import RoundParameters


def adopt_signed_threshold(prepared: PreparedRun, signed: Manifest | None) -> PreparedRun:
    """Returns the round with its manifest's threshold in the configuration, so that its guarantees use that value.

    ``signed`` is the manifest if the round is already proposed or begun. Its threshold is kept, because version 0.2.0
    signed none, and such a round must be able to finish.
    """
    planned = prepared.deployed_masking
    mechanism = prepared.mechanism
    if planned is None or prepared.config.mechanism.colluders is not None:
        return prepared
    colluders = (planned if signed is None or signed.masking is None else signed.masking).colluders
    if not (colluders or planned.colluders):
        return prepared
    assert isinstance(mechanism, MaskedCounts)
    parameters = msgspec.structs.replace(
        prepared.parameters, masking=msgspec.structs.replace(planned, colluders=colluders)
    )
    return replace(
        prepared.with_parameters(parameters),
        config=with_value(prepared.config, "mechanism.colluders", colluders),
        mechanism=replace(mechanism, colluders=colluders),
    )


def threshold_for_known_peers(prepared: PreparedRun) -> int:
    """Returns the threshold for a round whose peers are the prepared rows, as in ``deploy``; 0 without masked counts.

    If each cluster is a group, it is that of the smallest cluster, because one threshold holds for all groups.
    """
    mechanism = prepared.mechanism
    sizes = prepared.sizes
    if not isinstance(mechanism, MaskedCounts):
        return 0
    if prepared.config.mechanism.colluders is not None:
        return prepared.config.mechanism.colluders
    members = sizes.sum() if mechanism.is_one_group(prepared.parameters.quorum) else sizes.min()
    return colluders_among(int(members), mechanism.colluding_share)


def possible_groups(parameters: RoundParameters) -> list[Group]:
    """Returns the groups that the peers of this round accept, the smallest first; none without masked counts."""
    if parameters.masking is None:
        return []
    return groups_for_peers(
        least_size=parameters.minimum_size,
        tolerated_loss=parameters.tolerated_loss,
        colluding_share=parameters.masking.colluding_share,
        colluders=parameters.masking.colluders,
    )


def of_every_group(parameters: RoundParameters) -> int:
    """Returns the threshold that every group of this round meets, which is the largest that a peer can demand."""
    return min((group.colluders for group in possible_groups(parameters)), default=0)


def announcement(parameters: RoundParameters) -> str:
    """Returns the line with which a learner says how many malicious members its round of masked counts tolerates."""
    masking = parameters.masking
    assert masking is not None
    if masking.colluders:
        line = f"the noise allows for {counted(masking.colluders, 'malicious member')} in a group"
    else:
        line = (
            f"the noise allows for a share of {masking.colluding_share:g} of malicious members among those who come"
            " (mechanism.colluders sets a number that does not depend on who comes)"
        )
    if colluders := of_every_group(parameters):
        line += f"; a peer can demand up to {colluders} with --colluders"
    return line
