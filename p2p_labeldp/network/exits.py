"""The exit statuses of peers, sites and learners."""

from enum import IntEnum


class Exit(IntEnum):
    """Exit statuses that say how a round went. As for every command, 2 means invalid input."""

    REPORTED = 0
    """A site or peer has reported and has its receipts, or a learner has saved a result with reports. For a shard,
    every peer has finished, and at least one has reported."""
    FAULT = 1
    """There is a local fault, such as a full disk, or another process has locked the state file or ``--out``. Repair
    the fault, and run the same command. The reports that a learner has accepted are safe in its state file."""
    FREE = 3
    """There is no report, and the labels are free. For a learner, no roster of the minimum size was signed."""
    SPENT = 4
    """There is no report, and the labels are spent. For a learner, a roster of the minimum size was signed, so labels
    may be spent."""
    REFUSED = 5
    """A site or peer has refused, because of its limits, an earlier release of its labels, or a failed check. Read the
    last line and decide whether to go on, and do not restart the command automatically."""
    RETURN_FREE = 6
    """A visit with ``--once`` has ended, and the peer keeps its round. The label is still free. Run the same command
    again by the time that its last line names."""
    RETURN_SPENT = 7
    """The same, but the label is spent. If the peer does not come back, it was spent without a report."""
    STOPPED = 143
    """A signal, such as SIGTERM or Ctrl-C, has stopped the command. Run the same command to continue."""
