"""Defaults and limits that several layers share. This module imports nothing, so a command's help can show them."""

DEFAULT_MINIMUM_SIZE = 3
"""Smallest cluster that a peer accepts. With two members, each one knows whose flipped label the other one reports."""

MAX_EPSILON = 1.0
"""Largest epsilon that a real peer accepts by itself. ``protocol.peer.checks.default_limits`` says when it applies."""

MAX_DELTA = 1 / 400
"""Largest delta at which that epsilon must hold. It is the delta of a cluster of 20."""

MAX_REPORT_EPSILON = 6.0
"""Largest epsilon by default for one report of private updates. It is what a learner asks for by default."""

MAX_TOTAL_EPSILON = 18.0
"""The same for all reports of private updates together, which allows three of them."""

DIALOGUE_MINIMUM_SIZE = 8
"""Smallest cluster that the dialogue accepts by itself. It is small enough for a seminar."""

LEAST_EXCHANGE_SECONDS = 1.6
"""Shortest exchange phase in the manifest of a deployed round of resampling. ``protocol.peer.timeouts`` says why."""

LOSS_IF_ALL_STAY = 0.05
"""Tolerated loss of a local run, whose peers all stay."""

LOSS_IF_PEERS_LEAVE = 0.25
"""Tolerated loss of resampling where peers can leave. ``config.tolerated_loss`` chooses between the two."""

AUDIT_CONFIDENCE = 0.99
"""Default confidence. At 0.95, one in forty audits of a perfectly private mechanism would give a bound above 0."""

RARE_SHARE = 0.2
"""Estimated share of a class below which a threshold of 1/2 would miss most of its rows."""

MAX_FAN_OUT = 16
"""Most gossip partners in a period. With this limit, a learner cannot make peers flood each other."""

MAX_LEARNER_CONNECTIONS = 4096
"""Most connections that a learner accepts. After the join deadline, all peers connect at about the same time."""

MAX_EXPECTED_PEERS = 10**7
"""Most peers that a round can expect. A learner plans with an entry for each, so more could exhaust its memory."""

MAX_ACCOUNTED_SIZE = 10**7
"""Largest cluster whose epsilon is calculated, in some seconds. So no option or file can cause unlimited work."""
