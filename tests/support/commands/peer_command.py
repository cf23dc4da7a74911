"""The command line of a peer that is started by hand, and the pattern of the address that its learner prints."""

CLASSES = "malignant,benign"
ADDRESS = r"([0-9a-f]{64}@127\.0\.0\.1:\d+);"


def peer_command(folder, number, *, ids, places, learner):
    """Returns the arguments of a peer. The first peer is the contact of the others."""
    return (
        *("peer", str(folder / "people" / f"{number}.json"), "--key", str(folder / f"{number}.key")),
        *("--classes", CLASSES, "--listen", f"127.0.0.1:{places[number]}", "--learner", learner, "--json"),
        *(("--contact", f"{ids[0]}@127.0.0.1:{places[0]}") if number else ()),
    )
