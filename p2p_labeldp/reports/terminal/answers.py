"""The answers of the commands ``account`` and ``plan``. Each function takes the keys of their JSON.

Upper bounds are rounded up, measured lower bounds down.
"""

import math
from collections.abc import Mapping
from decimal import ROUND_FLOOR, Decimal
from typing import Any

from p2p_labeldp.config.tolerated_loss import MOST_IF_MALICIOUS
from p2p_labeldp.reports.privacy_answer import METHODS
from p2p_labeldp.reports.terminal import layout, privacy_section
from p2p_labeldp.reports.terminal.layout import Part, TextSection, TextTable
from p2p_labeldp.results.adversaries import RuleClaims, name_of, rule_of
from p2p_labeldp.results.rounding import digits_up, places_up

_ALL_TAKE_PART = (
    "The first row is proved for a cluster in which all members take part and the learner follows the protocol. For a"
    " round in which members may fail, give {}."
)
_BINDING = {
    "learner": "the target against the learner alone",
    "local": "the target for the local epsilon",
    "coalition": "the target against the learner with colluding members",
}
_PLAIN_NAMES = {
    "num_classes": "classes",
    "projection_safe": "projection that shrinks none",
    "central epsilon_changed_row": "central epsilon for a changed row",
    "central honest_sigma": "central sigma for the target",
    "central reduced": "central sigma is too small",
}
"""Printed names of the keys of ``--json`` that do not explain themselves."""


def accounted(record: Mapping[str, Any], *, mechanism: str = "resampling", verbose: bool = False) -> list[TextSection]:
    """Returns the answer of ``account resampling``. ``mechanism`` is ``permute`` with a trusted shuffler."""
    rule = _rule(record)
    views = record["views"]
    rows = []
    for view in views:
        adversary = name_of(view["view"], mechanism, rule)
        delta = min(view["delta"], record["delta"])
        rows.append(privacy_section.row(adversary, view["epsilon_at_learner_delta"], delta))
    condition = _conditions(rule, verbose=verbose) if mechanism == "resampling" else privacy_section.SHUFFLER
    local = f"The local epsilon, {places_up(record['local_epsilon'])}, holds whatever all others do."
    if math.isinf(record["local_epsilon"]):
        local = privacy_section.NO_LOCAL
    privacy: list[Part] = [privacy_section.SMALLER_IS_BETTER.format("label"), *privacy_section.rated_table(rows)]
    privacy.append(f"{condition} {local} {privacy_section.PUBLIC_FEATURES}")
    if math.isinf(record["local_epsilon"]):
        privacy.append(layout.warning("inf means no privacy at this flip probability."))
    if verbose:
        methods = "; ".join(METHODS[view.get("method_code", "bound")] for view in views)
        privacy.append(f"How the rows were calculated: {methods}.")
        with_larger_delta = [view for view in views if view["delta"] > record["delta"]]
        privacy += [privacy_section.at_larger_delta(view["epsilon"], view["delta"]) for view in with_larger_delta]
    if verbose and record["worst_ones"] is not None:
        suggested_label = 0 if record["direction"] == "add" else 1
        privacy.append(
            f"Epsilon is largest if {record['worst_ones']} of the other members have label 1, and the reports suggest"
            f" that the person has label {suggested_label}."
        )
    points = [(f"{point['epsilon']:g}", digits_up(point["delta"])) for point in record["profile"]]
    profile = [TextTable(points, ("epsilon", "delta against the learner alone"), sides=">")] if points else []
    return [
        TextSection(privacy_section.TITLE, privacy),
        TextSection("Pool", [] if rule is None else [_pool(record)]),
        TextSection("Profile", profile),
    ]


def planned(
    record: Mapping[str, Any],
    *,
    delta: float,
    colluders: int = 0,
    local_epsilon: float | None = None,
    verbose: bool = False,
) -> list[TextSection]:
    """Returns the answer of ``plan``, for a flip probability or a cluster size. Epsilon allows for ``colluders``."""
    rule = _rule(record)
    if "flip" in record:
        sentences = [f"Flip each label with a probability of {_plain(record['flip'])}."]
    else:
        sentences = [f"Use clusters of {record['cluster_size']:,} members."]
    if verbose or record["binding"] != "learner":
        sentences.append(f"This is determined by {_BINDING[record['binding']]}.")
    pool = [] if rule is None else [_pool(record)]
    if "reporting_share" in record:
        pool.append(f"A share of {_plain(record['reporting_share'])} of the members is then expected to report.")

    adversary = name_of(f"learner+{colluders}" if colluders else "learner", "resampling", rule)
    rows = [privacy_section.row(adversary, record["epsilon"], delta)]
    if colluders and rule:
        condition = _with_colluders(rule, colluders)
    else:
        condition = _conditions(rule, verbose=verbose, has_size="flip" in record)
    conditions = [condition, privacy_section.PUBLIC_FEATURES]
    if local_epsilon is not None:
        rows.append(privacy_section.row(name_of("learner+all", "resampling"), local_epsilon, 0.0))
        conditions.insert(1, privacy_section.about_last_row(local_epsilon))
    return [
        TextSection("Plan", [" ".join(sentences)]),
        TextSection("Pool", [" ".join(pool)] if pool else []),
        TextSection(privacy_section.TITLE, [*privacy_section.rated_table(rows), " ".join(conditions)]),
    ]


def _rule(record: Mapping[str, Any]) -> RuleClaims | None:
    return rule_of(record["adversary"]) if "adversary" in record else None


def _conditions(rule: RuleClaims | None, *, verbose: bool, has_size: bool = True) -> str:
    """Says when the printed epsilon holds, and whether this is proved. ``has_size`` says if the user gave the size."""
    if rule is None:
        return _ALL_TAKE_PART.format("--adversary" if has_size else "--cluster-size and --adversary in place of --flip")
    return str(rule) if verbose else rule.first_row


def _with_colluders(rule: RuleClaims, colluders: int) -> str:
    """Like ``_conditions``, for a row that allows some members to help the learner."""
    proved = (
        f"The first row is proved if no more than {colluders} of the members help the learner, all keep their keys,"
    )
    if rule == rule_of("malicious"):
        return f"{proved} no member restores a backup or uses its label twice, and timing reveals nothing."
    return (
        f"{proved} the learner follows the protocol and does not watch the network, and the members reach each other."
    )


def _pool(record: Mapping[str, Any]) -> str:
    needed = f"at least {record['holding_minimum']} members must remain"
    if record["adversary"] == "malicious" and record["tolerated_loss"] >= MOST_IF_MALICIOUS:
        needed = "more than half of the members must still remain, to vote for the pool"
    elif record["tolerated_loss"] >= MOST_IF_MALICIOUS:
        needed += ", but more than half against the malicious learner of a real round"
    return f"With a tolerated loss of {record['tolerated_loss']:g}, {needed}. Otherwise the cluster sends no report."


def stated(record: Mapping[str, Any], against: Mapping[str, str] | None = None) -> list[TextSection]:
    """Returns one line with name and value for each entry. A nested entry is prefixed with the name of its parent.

    ``against`` names the adversary of each line that is a guarantee, by the line's name.
    """
    flat: dict[str, Any] = {}
    for name, value in record.items():
        flat |= {f"{name} {key}": part for key, part in value.items()} if isinstance(value, Mapping) else {name: value}
    rows = {_PLAIN_NAMES.get(name, name).replace("_", " "): _plain(value) for name, value in flat.items()}
    rows |= {name: f"{rows[name]}, against {whom}" for name, whom in (against or {}).items()}
    return [TextSection("", [layout.listing(rows.items())])]


def reconstructed(record: Mapping[str, Any]) -> list[TextSection]:
    """Returns the answer of ``account reconstruction``, with or without an attack."""
    bound = {name: value for name, value in record.items() if name != "attack"}
    sections = stated(bound)
    if "attack" in record:
        attack = record["attack"]
        lower = Decimal(attack["success_lower"]).quantize(Decimal("0.000001"), rounding=ROUND_FLOOR)
        rows = {
            "attacked": f"{attack['mechanism']}: {attack['breaches']:,} breaches in {attack['trials']:,} guesses",
            "success": f"{attack['success']:.6g}, standard error {attack['standard_error']:.2g}",
            "posterior": "not known" if attack["posterior"] is None else f"{attack['posterior']:.6g}",
            "measured": f"at least {lower}, confidence {attack['confidence']:g}; a lower bound, not a guarantee",
            "verdict": f"{attack['verdict']}: {'above' if attack['verdict'] == 'fail' else 'within'} the bound",
        }
        if "caveat" in attack:
            rows["verdict"] += f", but {attack['caveat']}"
        sections.append(TextSection("", [layout.listing(rows.items())]))
    return sections


def _plain(value: Any) -> str:
    if value is None or isinstance(value, bool):
        return {None: "none", True: "yes", False: "no"}[value]
    return f"{value:.10g}" if isinstance(value, float) else str(value)
