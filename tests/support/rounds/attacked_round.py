"""What tests of attacks need under both rules: a victim, a forged sealed label, and the outcomes of a round."""

import collections

from p2p_labeldp.events import Outcome, Reason, Rejected
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.messages import Ask, Call, Digest, GetPool, GetRoster, Push, Report
from p2p_labeldp.protocol.peer import resampling
from support.rounds.faulty_peers import Scene

REPORTED, BAD_BOX = (Outcome.REPORTED, None), (Outcome.INVALID, Reason.BAD_BOX)
VICTIM = 3
NEXT_ROUND = b"\1" * 16


def weaken_answer_binding(monkeypatch, *, binds):
    """Switches the check off: an answer is bound only to those of (round, roster, recipient) that ``binds`` returns."""
    bound = resampling.answer_info

    def loose(round_id, roster, asker):
        return bound(
            *(value if kept else bytes(32) for value, kept in zip((round_id, roster, asker), binds, strict=True))
        )

    for module in (resampling, report):
        monkeypatch.setattr(module, "answer_info", loose)


def count_endings(scene):
    return collections.Counter(scene.ends().values())


def count_rejections(scene):
    return collections.Counter(event.about.rpartition(": ")[2] for event in scene.facts(Rejected))


ROUND_REQUESTS = Digest | Push | GetRoster | Ask | Call | GetPool | Report


def replay_requests(study, into, *, late=0.0, said=ROUND_REQUESTS):
    """Repeats all messages of one round in another one, at the same times. Returns the replies by kind of message."""
    before = Scene(study).play()
    scene, replies = Scene(study, nonce=into), []

    def say(to, message, sender):
        replies.append((message, scene.network.request(to, message, sender)))

    for when, sender, to, message, _ in before.traffic:
        if isinstance(message, said):
            scene.network.at(when + late, lambda to=to, message=message, sender=sender: say(to, message, sender))
    return scene.play(), replies
