"""What tests of attacks need under both rules: a victim, a forged sealed label, and the outcomes of a round."""

import collections

from p2p_labeldp.events import Outcome, Reason, Rejected
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.peer import resampling

REPORTED, BAD_BOX = (Outcome.REPORTED, None), (Outcome.INVALID, Reason.BAD_BOX)
VICTIM = 3
NEXT_ROUND = b"\1" * 16


def unbound(monkeypatch, *, binds):
    """Switches the check off: an answer is bound only to those of (round, roster, recipient) that ``binds`` returns."""
    bound = resampling.answer_info

    def loose(round_id, roster, asker):
        return bound(
            *(value if kept else bytes(32) for value, kept in zip((round_id, roster, asker), binds, strict=True))
        )

    for module in (resampling, report):
        monkeypatch.setattr(module, "answer_info", loose)


def outcomes(scene):
    return collections.Counter(scene.ends().values())


def abouts(scene):
    return collections.Counter(event.about.rpartition(": ")[2] for event in scene.facts(Rejected))
