"""Recognises the manifests and rosters of version 0.1.0.

Neither states a version, so each function here looks for a peculiarity. A learner needs to know whether 0.1.0 began its
round, because only then can peers of that version take part. A peer must not repeat to its user an epsilon that a
learner of 0.1.0 has computed too small.
"""

import msgspec

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.protocol.manifest import KIND, OpenedManifest
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES
from p2p_labeldp.protocol.roster import OpenedRoster


def signed_by_first_release(envelope: bytes, *, keys: KeyRing) -> bool:
    """Whether version 0.1.0 signed this manifest. Peers of 0.1.0 send no probes and cannot read newer manifests."""
    return "quorum" not in msgspec.msgpack.decode(keys.verify(KIND, envelope, max_bytes=MAX_ENVELOPE_BYTES).payload)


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
