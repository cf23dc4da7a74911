"""Up to version 0.15.0, the result of a simulation counted the learner's messages with those of the peers.

Most such runs have saved only the sum, so it is shown as what it is.
"""

import re

from p2p_labeldp.results.result import Result


def remark_on(result: Result) -> str:
    """Returns the words that follow the messages per peer of a simulation; empty if these are only the peers' own."""
    has_learners = re.match(r"0\.(\d|1[0-5])\.", result.versions.get("p2p_labeldp", ""))
    return ", counting the learner's" if has_learners else ""
