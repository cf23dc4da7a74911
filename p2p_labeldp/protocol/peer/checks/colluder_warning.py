"""Warns the owner of a peer who cannot rely on the corruption threshold of secure aggregation (a masked sum).

The epsilon of masked counts holds up to a threshold of malicious members, and with one more of them almost nothing is
left. The learner signs that threshold, and may sign 0. So the threshold protects an owner only if the peer refuses a
smaller one, and if the learner cannot simply add members of its own, in a Sybil attack.
"""

from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.user_io.remedies import with_options

_CANNOT_RELY = "this round is a masked sum, and you cannot rely on the number of malicious members that it tolerates"
_IN_AN_OPEN_ROUND = (
    _CANNOT_RELY
    + ", because anyone may join. With members of its own the learner can read almost every label; only the local"
    + with_options(" epsilon holds against that, and {} limits it", "--max-local-epsilon")
)
_WITHOUT_A_NUMBER = (
    _CANNOT_RELY
    + ", because this peer accepts any number, even 0. With one more the learner can read almost every label;"
    + with_options(" demand a number with {} and {}", "--colluders", "--max-colluder-epsilon")
)


def colluder_warning(opened: OpenedManifest, policy: Policy) -> str:
    """Returns the warning for a peer with these limits that joins this round; empty if it needs none."""
    if opened.manifest.masking is None:
        return ""
    if admission.is_open_to_all(opened.manifest.enrolment_key, learner=opened.learner):
        return _IN_AN_OPEN_ROUND
    return "" if policy.colluders else _WITHOUT_A_NUMBER
