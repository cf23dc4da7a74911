"""Engine ``processes``: runs the peers in processes of the operating system. The entry point is ``launcher.play``.

``supervisor`` runs a round. ``sharing`` decides whether its processes are forked or spawned. ``round_processes`` is the
launcher's side of them, and ``peer_process`` and ``learner`` are their own. ``local_round_clock`` is their simulated
clock. ``capacity`` computes how many peers a computer can run.
"""

from p2p_labeldp.engines import table


def check_system() -> None:
    """Does nothing, because the engine runs on every system. Earlier releases refused Windows here."""


def check_engine(engine: str) -> str:
    """Returns ``engine`` if there is one of that name."""
    table.named(engine)
    return engine
