"""A simulated round of 60 peers, which run as processes on a network that loses every tenth message.

    python examples/simulate.py

The peers find their cluster by gossip, and exchange signed HTTP messages on this computer. They repeat the requests
that get lost. The clock is simulated, so that nobody has to wait for a timeout.

The run protects nothing, because this program holds all labels and its seed is known. The printed epsilon is the one
that such a round would have without a seed, if each person ran their own peer.
"""

from p2p_labeldp import simulate


def main() -> None:
    run = simulate(
        "breast-cancer",
        peers=60,
        cluster_size=20,
        epsilon=1.0,
        adversary="malicious",  # epsilon holds even if the learner breaks the protocol
        loss=0.1,  # the probability that a message is lost
        engine="processes",  # "virtual" runs the same peers in one process
        seed=0,
    )
    print(run)


if __name__ == "__main__":
    main()
