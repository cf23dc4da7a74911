"""``enrol``: signs an enrolment, which permits one peer to join rounds with restricted admission."""

from __future__ import annotations

import json
from typing import Annotated

import typer

from p2p_labeldp.cli.options.study import keys_in
from p2p_labeldp.cli.output import new_file
from p2p_labeldp.network.options import keys_of, peer_id

HELP = """\
The peer presents this file to join rounds that require enrolments. A round requires them if its manifest names the id
of an enrolment key (policy.enrolment_key in the learner's configuration). The learner and every peer then check the
enrolments of all members. `keygen` creates the enrolment key, like any other key.

An enrolment admits one peer id. It does not identify a person: with ten enrolments, one person can run ten peers.

Example:

\b
    p2p-labeldp keygen enrolment.key                       # prints the id for the learner and the peers
    p2p-labeldp enrol PEER_ID --key enrolment.key --out alice.enrolment
"""


def command(
    peer: Annotated[str, typer.Argument(metavar="PEER_ID", help="The peer's id, as keygen prints it.")],
    key: Annotated[str, typer.Option(metavar="FILE", help="The enrolment key file, made by keygen.")],
    out: Annotated[str, typer.Option(metavar="FILE", help="New file for the enrolment.")],
    as_json: Annotated[bool, typer.Option("--json", help="Print what was signed as one JSON object.")] = False,
) -> None:
    from p2p_labeldp.network import secret_or_id
    from p2p_labeldp.protocol import admission

    enrolled = peer_id(peer, field="PEER_ID")
    secret_or_id.check_apart(keys_of(key)[0], [enrolled])
    keys = keys_in(key)
    new_file.write(out, admission.enrol(enrolled, keys), mode=0o666, field="--out", kind=new_file.ENROLMENT)
    found = {"peer": enrolled.hex(), "enrolment_key": keys.peer_id.hex(), "file": out}
    typer.echo(json.dumps(found) if as_json else f"peer {found['peer']} enrolled by key {found['enrolment_key']}")
