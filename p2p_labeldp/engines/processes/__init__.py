"""Engine ``processes``: runs the peers in processes of the operating system. The entry point is ``launcher.play``.

``runtime.processes`` starts the processes, in which ``zygote`` runs the peers and ``learner`` the learner. ``sharing``
decides how many peers share a process, ``capacity`` computes how many a computer can run, and ``fitting`` adapts a
round to that.
"""

from p2p_labeldp.engines import table


def check_engine(engine: str) -> str:
    """Returns ``engine`` if there is one of that name."""
    table.named(engine)
    return engine
