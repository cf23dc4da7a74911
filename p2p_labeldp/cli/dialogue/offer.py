"""What a learner tells its organiser about the dialogue: the address to send, or the settings that its round lacks.

It offers an address and never a command, so that people do not learn to paste what an organiser sends.
"""

from p2p_labeldp.cli.dialogue import limits
from p2p_labeldp.data.user_tables.column_description import Columns
from p2p_labeldp.network import own_features
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address, is_loopback

_EVERY_INTERFACE = ("0.0.0.0", "::")  # noqa: S104  they are only compared


def lines(parameters: RoundParameters, columns: Columns, learner: Address, *, has_tls: bool) -> list[str]:
    """Returns the lines to print. There are none if no setting could make the round fit."""
    if not own_features.encode_description(columns):
        return []
    if settings := limits.missing_settings(parameters):
        return [f"note: for people to answer in a dialogue, without a file, a new round needs {' '.join(settings)}"]
    address = str(learner).replace("@", "@https://") if has_tls else str(learner)
    invitation = [
        "send everybody else your question, and ask them to run `p2p-labeldp peer` and paste this address:",
        f"    {address}",
    ]
    if has_tls:
        invitation.append("  Unless their computers know your certificate's authority, they need --tls-authority FILE.")
    if is_loopback(learner.host) or learner.host in _EVERY_INTERFACE:
        invitation.append(
            f"note: other computers cannot reach {learner.host}; for them, give this computer's name or network address"
            " in --listen"
        )
    return invitation
