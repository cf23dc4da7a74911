"""Searches the directory of a deployed learner for data that it must not have."""

import json
import re

from p2p_labeldp import events
from p2p_labeldp.events import (
    SHORT_ID,
    Accepted,
    Exchanged,
    Listed,
    Opened,
    Pooled,
    Rejected,
    Settled,
    Signed,
    Surveyed,
    Traffic,
)
from p2p_labeldp.results.statement.evidence_checks import from_file

OF_THE_LEARNER = (Opened, Exchanged, Surveyed, Signed, Listed, Pooled, Settled, Accepted, Rejected, Traffic)
NAMELESS = ("README.txt", "config.json", "guarantee.json", "noisy.csv", "origins.json", "report.html", "result.json")
MODEL = ("columns.json", "model.npz")
SHARES = {"result.json": '"label": "{}",\n      "share":', "report.html": "<li>share of &#39;{}&#39;:"}
CLASS_OF_EFFECTS = re.compile(rb'"effects": {\s+"label": "[^"]+"')  # it follows from the names of the classes
REPEATED_SHARE = re.compile(rb"<p>(?:Peers&#39; share|Share) of &#39;[^&]+&#39;:")  # in the summary of the page


def told(directory, ids, classes):
    """Returns one line for each label request, peer name or label that the files should not have.

    Args:
        directory: Directory of the learner, with its report page.
        ids: Ids of the peers, in hex.
        classes: Names of the classes.
    """
    found = []
    files = {path.name: path.read_bytes() for path in directory.iterdir()}
    assert {*files, "origins.json"} - set(MODEL) == {*NAMELESS, "evidence.json", "facts.jsonl"}  # a Config has none
    if "columns.json" in files:  # it lists all classes, which are public
        reading = json.loads(files["columns.json"])
        assert list(map(str, reading.pop("class_values"))) == reading.pop("classes")
        files["columns.json"] = json.dumps(reading).encode()
    files["report.html"] = REPEATED_SHARE.sub(b"", files["report.html"], count=1)
    for name in classes:  # the page says once which number stands for each class
        files["README.txt"] = files["README.txt"].replace(f"= '{name}'".encode(), b"", 1)
    files["result.json"] = CLASS_OF_EFFECTS.sub(b"", files["result.json"], count=1)
    for file, entry in SHARES.items():  # the shares list all classes too, each of them once
        entries = [entry.format(name).encode() for name in classes]
        if all(files[file].count(text) == 1 for text in entries):
            for text in entries:
                files[file] = files[file].replace(text, b"")
    for line in files["facts.jsonl"].splitlines():
        event = events.decode(line)
        named = [one for one in ids if one[:SHORT_ID].encode() in line]
        if not isinstance(event, OF_THE_LEARNER) or len(named) > 1:
            found.append(f"facts.jsonl: {type(event).__name__}")
        if isinstance(event, Exchanged) and event.peer != "learner":
            found.append("facts.jsonl: an exchange of peers")
    for name in set(files) & {*NAMELESS, *MODEL}:
        found += [f"{name}: a peer" for one in ids if one[:SHORT_ID].encode() in files[name]]
    evidence = from_file(files["evidence.json"])
    everybody = {bytes.fromhex(one) for one in ids}
    found += ["evidence.json: a manifest that names a peer" for one in everybody if one in evidence.manifest]
    for name, receipt in evidence.receipts:
        others = [one for one in everybody if one in receipt and one.hex() != name]
        found += ["evidence.json: a receipt that names another peer" for _ in others]
    data = json.loads(files["config.json"])["data"]
    for name in set(files) - ({"config.json"} if data["classes"] else set()):  # text that the learner writes itself
        found += [f"{name}: a label" for one in classes if one.encode() in files[name]]
    return sorted(set(found))
