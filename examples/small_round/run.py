"""Starts the learner and 20 peers as processes on this computer, and tells the round of one peer.

    python examples/small_round/run.py

Each peer gets one row of the table breast-cancer with its diagnosis, and the learner gets only the features. They share
nothing else but signed HTTP messages. This program holds all labels, so it hides none from you, and writes them to a
temporary folder. The round has no seed, so its numbers differ from run to run.
"""

import json
import os
import pickle
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import numpy.typing as npt
from sklearn.datasets import load_breast_cancer

from p2p_labeldp.runtime.address import Address

HERE = Path(__file__).resolve().parent
CLASSES = ("malignant", "benign")
PEERS_PER_CLASS = 10

Process = subprocess.Popen[str]


def main(folder: Path, running: ExitStack) -> None:
    features, labels = load_breast_cancer(return_X_y=True)
    rows = np.concatenate([np.flatnonzero(labels == label)[:PEERS_PER_CLASS] for label in (0, 1)])

    np.savetxt(folder / "features.csv", features[rows], delimiter=",")
    learner = start(
        running, "learner.py", folder / "features.csv", "--out", folder / "model.pickle", output=subprocess.PIPE
    )
    address = Address.parse(next_line(learner).split()[-1])
    print(f"The learner {address.peer_id.hex()[:8]} is process {learner.pid}, on port {address.port}.")

    print(f"{len(rows)} peers start, each in a process of its own. This is the round of the first:\n", flush=True)
    peers = []
    for row in rows:
        example_file = folder / f"{row}.json"
        example_file.write_text(json.dumps({"features": features[row].tolist(), "label": CLASSES[labels[row]]}))
        output = None if row == rows[0] else subprocess.DEVNULL  # only the first one prints to the terminal
        peers.append(start(running, "peer.py", example_file, "--learner", address, output=output))
    wait_for(peers, learner)

    print(f"\n{next_line(learner)}")
    judge(folder / "model.pickle", np.delete(features, rows, axis=0), np.delete(labels, rows))


def start(running: ExitStack, program: str, *arguments: object, output: int | None) -> Process:
    """Starts a party, which is ended when ``running`` closes. Its errors go to the terminal."""
    command = [sys.executable, "-u", str(HERE / program), *map(str, arguments), "--classes", ",".join(CLASSES)]
    environment = os.environ | {"OPENBLAS_NUM_THREADS": "1"}  # otherwise each process starts a thread for each core
    # In a session of its own, a party does not get Ctrl-C, at which each would print a traceback.
    process = subprocess.Popen(command, stdout=output, text=True, env=environment, start_new_session=True)  # noqa: S603  our own program
    running.enter_context(process)
    running.callback(process.kill)
    return process


def next_line(learner: Process) -> str:
    """Waits for the next line that the learner prints."""
    assert learner.stdout is not None
    line = learner.stdout.readline()
    if not line:
        sys.exit(f"Process {learner.pid}, the learner, has failed.")
    return line.strip()


def wait_for(peers: list[Process], learner: Process) -> None:
    """Waits until all peers have ended. It stops at the first failure, because the others would wait for minutes."""
    while not all(peer.poll() == 0 for peer in peers):
        for party in (*peers, learner):
            if party.poll() not in (None, 0):
                sys.exit(f"Process {party.pid} has failed, so the round ends.")
        time.sleep(0.2)


def judge(model_file: Path, features: npt.NDArray[np.float64], labels: npt.NDArray[np.int64]) -> None:
    """Compares the model with always predicting the most frequent class, on rows that no peer had."""
    model = pickle.loads(model_file.read_bytes())  # noqa: S301  our own learner has just written it
    right = np.count_nonzero(model.predict(features) == labels)
    counts = np.bincount(labels)
    constant = f"always predicting '{CLASSES[counts.argmax()]}' gets {counts.max()}"
    print(f"It is right for {right} of {len(labels)} other rows; {constant}.")
    if right <= counts.max():
        print("So few random reports give a useless model now and then. Run the round again.")


if __name__ == "__main__":
    try:
        with TemporaryDirectory() as temporary_folder, ExitStack() as processes:
            main(Path(temporary_folder), processes)
    except KeyboardInterrupt:
        sys.exit("The round was interrupted.")
