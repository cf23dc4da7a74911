"""Runs Python programs in forks of one process that has imported the package and the large libraries below it.

These imports take seconds of CPU time, for each of the many commands in the documentation.

    python preloaded.py SOCKET                waits for programs
    python preloaded.py SOCKET ARGUMENT...    runs a program, given as to Python: FILE, -m MODULE or -c CODE
"""

import contextlib
import gc
import json
import os
import socket
import sys

LIBRARIES = ("aiohttp.web", "dp_accounting", "fontTools.subset", "joblib", "matplotlib.backends.backend_pdf",
             "matplotlib.backends.backend_svg", "matplotlib.figure", "networkx", "p2p_labeldp.api.audits",
             "p2p_labeldp.engines.virtual", "p2p_labeldp.experiment", "p2p_labeldp.reports.terminal.result_table",
             "pandas", "scipy.stats", "sklearn.cluster", "sklearn.datasets", "sklearn.linear_model",
             "sklearn.model_selection")  # fmt: skip
LONGEST_REQUEST = 1 << 20  # bytes


def serve(path):
    """Runs a program for each connection, until the process is killed."""
    import importlib
    import io

    from p2p_labeldp import cli

    for library in LIBRARIES:
        importlib.import_module(library)
    with contextlib.redirect_stdout(io.StringIO()):
        cli.main(["configs"])  # the first command imports the program
    gc.freeze()  # otherwise each fork visits, and so copies, all imported objects
    with socket.socket(socket.AF_UNIX) as listening:
        listening.bind(path)
        listening.listen()
        print("ready", flush=True)
        while True:
            connection, _ = listening.accept()
            with contextlib.suppress(ChildProcessError):  # none is left
                while os.waitpid(-1, os.WNOHANG)[0]:
                    pass
            if os.fork() == 0:
                listening.close()
                _answer(connection)
            connection.close()


def _answer(connection):
    """Runs the program in another fork, so that it can exit like any program, and sends its exit status."""
    request, files, _, _ = socket.recv_fds(connection, LONGEST_REQUEST, 3)
    program = os.fork()
    if program == 0:
        for number, file in enumerate(files):
            os.dup2(file, number)
        connection.close()
        _run(**json.loads(request))
        sys.exit()
    _, status = os.waitpid(program, 0)
    connection.sendall(str(os.waitstatus_to_exitcode(status)).encode())
    os._exit(0)


def _run(arguments, directory, environment):
    import runpy
    import warnings

    os.chdir(directory)
    os.environ.clear()
    os.environ.update(environment)
    warnings.filterwarnings("error", category=SyntaxWarning)
    kind, *rest = arguments
    sys.argv = arguments
    if kind == "-m":
        sys.argv = rest
        runpy.run_module(rest[0], run_name="__main__", alter_sys=True)
    elif kind == "-c":
        sys.path.insert(0, "")
        sys.argv = ["-c", *rest[1:]]
        exec(compile(rest[0], "<string>", "exec"), {"__name__": "__main__"})
    else:
        sys.path.insert(0, os.path.dirname(os.path.abspath(kind)))
        runpy.run_path(kind, run_name="__main__")


def ask(path, arguments):
    """Returns the exit status of the program. It reads and writes the files of this process."""
    request = {"arguments": arguments, "directory": os.getcwd(), "environment": dict(os.environ)}
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(path)
        socket.send_fds(connection, [json.dumps(request).encode()], [0, 1, 2])
        return int(connection.recv(16))


if __name__ == "__main__":
    if len(sys.argv) == 2:
        serve(sys.argv[1])
    sys.exit(ask(sys.argv[1], sys.argv[2:]))
