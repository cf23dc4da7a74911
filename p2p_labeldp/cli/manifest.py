"""``manifest create|show|check``: a round's signed parameters, and whether a peer would take part."""

from __future__ import annotations

import json
import os
import time
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any

import typer

from p2p_labeldp import errors
from p2p_labeldp.cli.options import round_source
from p2p_labeldp.cli.options.data_source import Overrides
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.options.manifest_file import ROUND_KEY_BYTES, ROUND_KEY_SUFFIX, read_envelope
from p2p_labeldp.cli.options.policy import NUMBERS, EnrolmentKey, Limits, label_space_of, warn, warn_without_limit
from p2p_labeldp.cli.output import new_file
from p2p_labeldp.errors import ConfigurationError, cause, check_integer
from p2p_labeldp.network.options import keys_in, peer_id
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.wording import in_utc

if TYPE_CHECKING:
    from p2p_labeldp.events import Adversary
    from p2p_labeldp.protocol.manifest import OpenedManifest
    from p2p_labeldp.protocol.peer.policy import Policy

HELP = """\
The manifest has the public parameters of a round, signed by its learner.

Example:

\b
    p2p-labeldp manifest create by-hand --key learner.key --out round.manifest
    p2p-labeldp manifest check round.manifest --learner ID --max-epsilon 1
"""

CREATE_HELP = """Sign the manifest of one round.

This also writes FILE.round-key, the secret that decrypts the round's reports. Only its owner can read it, and `learner
--manifest FILE` deletes it when the round begins. The round's deadlines are counted from now on. A TABLE has public
features and no labels; give `learner` the same table and options.

Examples:

\b
    p2p-labeldp manifest create by-hand --key learner.key --out round.manifest
    p2p-labeldp manifest create features.csv --classes no,yes --epsilon 1 --key learner.key --out table.manifest
"""

SHOW_HELP = """Verify and print a manifest.

Example:

\b
    p2p-labeldp manifest show round.manifest
"""

CHECK_HELP = """Check whether a peer would take part.

The options are the peer's limits. The output gives the reasons if it would not take part. The exit status is 0 if it
would, otherwise 1.

The guarantee of a cluster depends on its size, which the manifest does not contain. It is checked for the smallest size
that the round allows, or for each --size. In the round the peer checks the real roster again. A peer does not take part
if this machine's clock says that it is too late to join.

Nor does the manifest name the rule; each roster does. The answer is for a roster against a malicious learner, which is
the default. A note says if the peer would decide otherwise on a curious roster, or on one of version 0.2.0.

Example:

\b
    p2p-labeldp manifest check round.manifest --learner ID --classes malignant,benign --max-epsilon 1 --size 20
"""

app = typer.Typer(help=HELP, rich_markup_mode=None, add_completion=False)

File = Annotated[str, typer.Argument(metavar="FILE", help="The signed manifest.")]


@app.command("create", help=CREATE_HELP)
@grouped("table", round_source.RoundOptions, after={"as_json": f"{round_source.ORDER} label cluster_size"})
def create(
    configuration: Annotated[
        str, typer.Argument(metavar="NAME|PATH|TABLE", help="Configuration, or table of features.")
    ],
    key: Annotated[str, typer.Option(metavar="FILE", help="The learner's key file, made by keygen.")],
    out: Annotated[str, typer.Option(metavar="FILE", help="New file for the manifest.")],
    overrides: Overrides = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the round's id as a JSON object.")] = False,
    *,
    table: round_source.RoundOptions,
) -> None:
    chosen = round_source.chosen(configuration, overrides, table, layout.say)

    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.experiment import config_checks, public_round
    from p2p_labeldp.protocol import manifest as manifests

    keys = keys_in(key)
    secret_file = f"{out}{ROUND_KEY_SUFFIX}"
    new_file.check(out, field="--out", kind=new_file.MANIFEST)
    new_file.check(secret_file, field="--out", kind=new_file.KEY)
    prepared = public_round.prepare_deployed(chosen)
    config_checks.check_deployable(prepared.config)
    for note in config_checks.majority_notes(prepared.config):
        layout.say(f"note: {note}")
    for warning in round_source.CommandSource(configuration, overrides, table, layout.say).early_warnings(prepared):
        layout.say(f"warning: {warning}")
    parameters = prepared.deployed_terms
    secret = os.urandom(ROUND_KEY_BYTES)
    manifest = parameters.manifest(round_key=Keys(secret).sealing_public, opened=time.time())
    envelope = manifests.sign(manifest, keys)
    opened = manifests.open_manifest(envelope, keys=keys, learner=keys.peer_id)
    # Write the secret first: without it, the manifest's round could not decrypt any report.
    new_file.write(secret_file, secret.hex().encode() + b"\n", mode=0o600, field="--out", kind=new_file.KEY)
    new_file.write(out, envelope, mode=0o644, field="--out", kind=new_file.MANIFEST)
    record = {"round": opened.round_id.hex(), "learner": keys.peer_id.hex(), "file": out, "round_key_file": secret_file}
    typer.echo(json.dumps(record) if as_json else f"round {record['round']} of learner {record['learner']}")


@app.command("show", help=SHOW_HELP)
def show(
    file: File,
    as_json: Annotated[bool, typer.Option("--json", help="Print it as one JSON object.")] = False,
) -> None:
    try:
        described = _manifest_record(_open(file))
    except errors.AuthenticationFailed as exc:  # its text is meant for the sender and leaves the cause out
        raise errors.RemoteProtocolError(f"{file!r}: {exc.detail}") from exc
    if as_json:
        typer.echo(json.dumps(described))
        return
    rows = []
    opened = described["opened"]
    described["opened"] = f"{opened} ({in_utc(opened):%Y-%m-%d %H:%M:%S} UTC)"
    for name, value in described.items():
        text = ", ".join(f"{k} {v:g} s" for k, v in value.items()) if isinstance(value, dict) else value
        text = json.dumps(text) if isinstance(text, list) else text
        rows.append((name.replace("_", " "), "none" if text is None else str(text)))
    layout.show([layout.TextSection("", [layout.listing(rows)])])


@app.command("check", help=CHECK_HELP)
@grouped("limits", Limits, after={"classes": NUMBERS, "as_json": "trust_learner max_delta mechanism"})
def check(
    file: File,
    learner: Annotated[str, typer.Option(metavar="ID", help="The learner this peer expects.")],
    classes: Annotated[str | None, typer.Option(metavar="A,B", help="Classes this peer expects, in order.")] = None,
    enrolment_key: EnrolmentKey = None,
    size: Annotated[
        list[int] | None, typer.Option("--size", metavar="S", help="Cluster size to check; may be repeated.")
    ] = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the answer as one JSON object.")] = False,
    *,
    limits: Limits,
) -> int:
    from p2p_labeldp.protocol.peer.colluder_warning import colluder_warning

    policy = limits.policy(enrolment_key)
    expected = peer_id(learner, field="--learner")
    policy = replace(policy, learner=expected, classes=None if classes is None else label_space_of(classes).classes)
    for members in size or []:
        check_integer(members, "--size", least=2, most=MAX_CLUSTER_SIZE)
    try:
        opened = _open(file)
    except errors.ProtocolError as exc:
        reasons = [f"policy: manifest: {cause(exc)}"]
    else:
        reasons = _reasons(opened, policy, size or [], "malicious")
        if opened.manifest.masking is None:
            layout.say(f"note: {_other_rules(opened, policy, size or [], takes_part=not reasons)}")
        warn_without_limit(policy)
        if not reasons and (warning := colluder_warning(opened, policy)):
            warn(warning, log_json=False)
    if as_json:
        typer.echo(json.dumps({"takes_part": not reasons, "reasons": reasons}))
    else:
        layout.show([layout.TextSection("", reasons or ["would take part"])])
    return 1 if reasons else 0


def _other_rules(opened: OpenedManifest, policy: Policy, sizes: list[int], *, takes_part: bool) -> str:
    """Says whether the answer, which is for a roster against a malicious learner, holds under the other rules too."""
    rules: dict[Adversary | None, str] = {"curious": "a curious roster", None: "a roster of version 0.2.0"}
    differing = [rule for rule in rules if bool(_reasons(opened, policy, sizes, rule)) == takes_part]
    if not differing:
        return "the roster decides the rule; this answer holds for every rule"
    names = " and ".join(rules[rule] for rule in differing)
    trusting_policy = replace(policy, trust_learner=True)
    text = "the roster decides the rule; this answer is for one against a malicious learner, and the peer would"
    if not takes_part:
        return f"{text} accept {names}"
    trust_helps = not any(_reasons(opened, trusting_policy, sizes, rule) for rule in differing)
    if trust_helps:
        return f"{text} refuse {names} unless it has --trust-learner"
    return f"{text} refuse {names}"


def _reasons(opened: OpenedManifest, policy: Policy, sizes: list[int], adversary: Adversary | None) -> list[str]:
    from p2p_labeldp.protocol.peer.policy import disagreement

    parameters = opened.manifest
    elapsed = time.time() - parameters.opened
    last = parameters.newcomers_until
    reasons = [] if elapsed < last else [f"too late: created {elapsed:.0f} s ago; peers must join within {last:.0f} s"]
    objection = disagreement(opened, policy=policy, dimension=opened.clustering.dimension, study=False)
    if objection is not None:
        return [*reasons, objection]
    if parameters.minimum_size > MAX_CLUSTER_SIZE:
        return [*reasons, f"minimum size {parameters.minimum_size}: a roster has at most {MAX_CLUSTER_SIZE} members"]
    for size in sizes or [_smallest_size(opened)]:
        if size < parameters.minimum_size:
            reasons.append(f"size {size}: the round needs at least {parameters.minimum_size} members")
        elif (objection := _objection_to_size(opened, policy, size, adversary)) is not None:
            reasons.append(f"size {size}: {objection}")
    return reasons


def _smallest_size(opened: OpenedManifest) -> int:
    """Returns the smallest size of a roster. A masked sum needs more members than it tolerates malicious ones."""
    from p2p_labeldp.mechanisms.masked_counts import groups_for_peers

    manifest = opened.manifest
    if manifest.masking is None or not manifest.masking.colluders:
        return manifest.minimum_size
    groups = groups_for_peers(
        least_size=manifest.minimum_size,
        tolerated_loss=manifest.tolerated_loss,
        colluding_share=manifest.masking.colluding_share,
        colluders=manifest.masking.colluders,
    )
    return groups[0].size if groups else manifest.minimum_size


def _objection_to_size(opened: OpenedManifest, policy: Policy, size: int, adversary: Adversary | None) -> str | None:
    from p2p_labeldp.accounting.rule import Rule
    from p2p_labeldp.protocol import flip_limits
    from p2p_labeldp.protocol.peer.label_ledger import Ledger
    from p2p_labeldp.protocol.roster import MAX_CERTIFIABLE_SIZE, plan_for
    from p2p_labeldp.protocol.summing.counts import mechanism_of

    if opened.manifest.masking is not None:
        try:
            mechanism = mechanism_of(opened)
            return policy.against_sum(mechanism, mechanism.group(size).for_peers())
        except ConfigurationError as exc:
            return f"policy: {exc}"
    if adversary == "malicious" and size > MAX_CERTIFIABLE_SIZE:  # no such roster exists
        adversary = "curious"
    plan = plan_for(size, opened.manifest, rule=Rule.of(adversary))
    flip = plan.flip_probability
    target = opened.manifest.target_epsilon
    if target is not None:  # the peer will tell the learner its limits
        limits = flip_limits.derive_from_policy(policy, Ledger(), "", num_classes=plan.num_classes)
        flip = flip_limits.choose_flip_probability(plan, target, [limits])
    return policy.against_roster(
        size=size,
        holding_minimum=plan.holding_minimum,
        flip_probability=flip,
        num_classes=len(opened.label_space),
        adversary=adversary,
    )


def _manifest_record(opened: OpenedManifest) -> dict[str, Any]:
    parameters = opened.manifest
    deadlines = parameters.deadlines
    masking_fields = {}
    if (masking := parameters.masking) is not None:
        masking_fields = {
            "mechanism": "masked_counts",
            "colluding_share": masking.colluding_share,
            "one_group": masking.one_group,
            "colluders": masking.colluders,
        }
    return {
        "round": opened.round_id.hex(),
        "learner": opened.learner.hex(),
        "kind": "study" if parameters.study else "deployment",
        "opened": parameters.opened,
        "classes": list(parameters.classes),
        "clusters": (opened.counted or opened.clustering).count,
        "features": opened.clustering.dimension,
        **masking_fields,
        "target_epsilon": parameters.target_epsilon,
        "flip_probability": parameters.flip_probability,
        "tolerated_loss": parameters.tolerated_loss,
        "minimum_size": parameters.minimum_size,
        "admission": parameters.admission.value,
        "enrolment_key": None if parameters.enrolment_key is None else parameters.enrolment_key.hex(),
        "deadlines": {
            "join": deadlines.join,
            "exchange": deadlines.exchange,
            "closing": deadlines.closing,
            "report": deadlines.report,
        },
        "patience": parameters.patience,
        **({"mail": parameters.mail} if parameters.mail else {}),
        "gossip_period": parameters.gossip_period,
        "quorum": parameters.quorum,
        "round_key": parameters.round_key.hex(),
    }


def _open(file: str) -> OpenedManifest:
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.protocol import manifest as manifests

    envelope = read_envelope(file)
    keys = Keys(bytes(32))  # any key can verify
    signer = keys.verify(manifests.KIND, envelope).peer_id
    return manifests.open_manifest(envelope, keys=keys, learner=signer)
