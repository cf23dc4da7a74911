"""A round in which recorded messages are sent to a peer again."""

from p2p_labeldp.events import Outcome
from p2p_labeldp.protocol.messages import Ask, Call, Digest, GetPool, GetRoster, Push, Report
from support.rounds.faulty_peers import Scene

REPORTED = (Outcome.REPORTED, None)
VICTIM = 3
BOUND = Digest | Push | GetRoster | Ask | Call | GetPool | Report


def replayed(study, into, *, late=0.0, said=BOUND):
    """Repeats all messages of one round in another one, at the same times. Returns the replies by kind of message."""
    before = Scene(study).play()
    scene, replies = Scene(study, nonce=into), []

    def say(to, message, sender):
        replies.append((message, scene.network.request(to, message, sender)))

    for when, sender, to, message, _ in before.traffic:
        if isinstance(message, said):
            scene.network.at(when + late, lambda to=to, message=message, sender=sender: say(to, message, sender))
    return scene.play(), replies
