"""Makes peers in real processes run a statement at an event, for example one that crashes or hangs their process."""

_SITECUSTOMIZE = """
import os, signal, sys, time
if "p2p_labeldp.engines.processes.zygote" in sys.orig_argv:
    from p2p_labeldp.runtime.processes.event_pipe import EventPipe
    write = EventPipe.__call__
    def faulty(pipe, event):
        if type(event).__name__ == {event!r}:
            exec({faults!r}.get(event.peer, ""))
        write(pipe, event)
    EventPipe.__call__ = faulty
"""


def write_faults(directory, faults, *, event="Asked"):
    """Takes the statement of each peer. They take effect if ``directory`` is on the launcher's ``sys.path``."""
    (directory / "sitecustomize.py").write_text(_SITECUSTOMIZE.format(faults=faults, event=event))
