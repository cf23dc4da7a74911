"""Recognises the rosters of version 0.1.0, which state no version.

A peer must not repeat to its user an epsilon that a learner of 0.1.0 has computed too small.
"""

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.roster import OpenedRoster


def met_target(accepted: OpenedRoster, opened: OpenedManifest) -> float | None:
    """Returns the manifest's target epsilon if an accepted roster meets it also with late members, otherwise None."""
    signed, target = accepted.roster, opened.manifest.target_epsilon
    if target is None or signed.is_for_sum or signed.adversary is not None:
        return target
    roster = (len(accepted.members), signed.holding_minimum, signed.flip_probability)
    fits = planning.roster_fits(
        *roster, target, signed.delta, num_classes=len(opened.label_space), rule=Rule.VERSION_0_2
    )
    return target if fits else None
