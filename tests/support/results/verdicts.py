"""Short forms of verification results, and the names of a run's files."""

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.results.statement import Status, verify

FILES = ("config.json", "evidence.json", "facts.jsonl", "guarantee.json", "noisy.csv", "result.json")
OTHER = Keys(b"somebody else".ljust(32))


def statuses(verdict):
    return {check.name: check.status for check in verdict.checks}


def why_not(directory, **asked):
    """Returns the names of the failed checks."""
    return {check.name for check in verify(directory, **asked).checks if check.status is Status.FAILED}


def refused(directory):
    """Returns whether a directory fails or cannot be read."""
    try:
        return not verify(directory).holds
    except ConfigurationError:
        return True
