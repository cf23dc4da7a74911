"""Lets three deployed peers and their learner complete a round in real time, also on a busy computer.

    python unhurried.py ARGUMENT...    runs the command p2p-labeldp with a longer exchange phase in its timetable

Joining, closing and reporting end when all peers are done, so their late deadlines cost no time.
"""

import sys

from p2p_labeldp.cli import main
from p2p_labeldp.protocol import timetable

EXCHANGE_SECONDS = 40.0  # only a round with a timetable waits for it, such as one against a curious learner
COMMAND = (sys.executable, "-P", __file__)
DEADLINES = ("--set=exchange.deadlines.join=300", "--set=exchange.deadlines.closing=60")
SETTINGS = ("--set=exchange.quorum=3", *DEADLINES)


def run(arguments):
    """Runs the command in this process, and returns its exit status."""
    usual, timetable.LEAST_LOOPBACK_SECONDS = timetable.LEAST_LOOPBACK_SECONDS, EXCHANGE_SECONDS
    try:
        return main(arguments)
    finally:
        timetable.LEAST_LOOPBACK_SECONDS = usual


if __name__ == "__main__":
    sys.exit(run(sys.argv[1:]))
