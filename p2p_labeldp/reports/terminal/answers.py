"""Tables of the commands ``account``, ``plan`` and ``audit``.

Upper bounds are rounded up, measured lower bounds down.
"""

import math
import textwrap
from collections.abc import Mapping, Sequence
from decimal import ROUND_FLOOR, Decimal
from typing import Any

from rich.console import RenderableType
from rich.table import Table
from rich.text import Text

from p2p_labeldp.reports.measurements import audit_lines
from p2p_labeldp.reports.privacy_answer import METHODS
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.results.adversaries import RuleClaims, name_of, rule_of

_ALL_TAKE_PART = (
    "This epsilon is proved for a cluster in which all members take part and the learner follows the protocol. For a"
    " round in which members may fail, give --cluster-size and --adversary."
)
_LARGER_DELTA = "Members that help the learner do not improve privacy: their smaller epsilon comes with a larger delta."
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


def accounted(record: Mapping[str, Any], *, mechanism: str = "resampling") -> list[RenderableType]:
    """Returns the output of ``account resampling``. ``mechanism`` is ``permute`` with a trusted shuffler."""
    rule = _rule(record)
    alone = _against("learner", mechanism, rule)
    rows = {
        "epsilon": f"{places_up(record['epsilon'])} at delta {digits_up(record['delta'])}, {alone}",
        "local": f"{places_up(record['local_epsilon'])} at delta 0, {_against('learner+all', mechanism)}",
    }
    if rule is not None:
        rows["pool"] = (
            f"at least {record['holding_minimum']} members, at a tolerated loss of {record['tolerated_loss']:g}"
        )
    if record["worst_ones"] is not None:
        rows["worst data"] = (
            f"epsilon is largest if {record['worst_ones']} of the other members have label 1"
            f" (direction {record['direction']})"
        )
    profile = columns("epsilon", f"delta {alone}")
    for point in record["profile"]:
        profile.add_row(f"{point['epsilon']:g}", digits_up(point["delta"]))
    views = columns("against", "epsilon", "at delta", "method", left=("against", "method"))
    for view in record["views"]:
        name = name_of(view["view"], mechanism, rule)
        method = METHODS[view.get("method_code", "bound")]
        views.add_row(name, places_up(view["epsilon"]), digits_up(view["delta"]), method)
    parts: list[RenderableType] = [paired(rows)]
    if record["profile"]:
        parts += [Text(), profile]
    parts += [Text(), views]
    if any(view["view"].startswith("learner+") and view["epsilon"] < record["epsilon"] for view in record["views"]):
        parts += [Text(), Text(_LARGER_DELTA)]
    if mechanism == "resampling":
        parts += [Text(), _conditions(rule)]
    if math.isinf(record["local_epsilon"]):
        parts.append(Text("inf: no privacy at this flip probability", style="bold red"))
    return parts


def planned(record: Mapping[str, Any], *, delta: float, colluders: int = 0) -> list[RenderableType]:
    """Returns the output of ``plan``, for a flip probability or a cluster size. Epsilon allows for ``colluders``."""
    rows = {name.replace("_", " "): _plain(value) for name, value in record.items()}
    against = _against(f"learner+{colluders}" if colluders else "learner", "resampling", _rule(record))
    rows["epsilon"] = f"{places_up(record['epsilon'])} at delta {digits_up(delta)}, {against}"
    rows["binding"] += f": {_BINDING[record['binding']]} determines the result"
    if "holding minimum" in rows:
        rows["holding minimum"] += " members must remain; otherwise the cluster sends no report"
    return [paired(rows), Text(), _conditions(_rule(record))]


def _rule(record: Mapping[str, Any]) -> RuleClaims | None:
    return rule_of(record["adversary"]) if "adversary" in record else None


def _conditions(rule: RuleClaims | None) -> Text:
    """Says when the printed epsilon holds, and whether this is proved."""
    return Text(textwrap.fill(_ALL_TAKE_PART if rule is None else str(rule), 100, break_on_hyphens=False))


def _against(view: str, mechanism: str, rule: RuleClaims | None = None) -> str:
    return f"against the {name_of(view, mechanism, rule)}"


def audited(record: Mapping[str, Any], *, failed: Sequence[str], threshold: float) -> list[RenderableType]:
    """Returns the output of ``audit``. The verdict names the failed checks, the smallest p-value first."""
    rows = audit_lines(record) | {
        "verdict": ": ".join(filter(None, (record["verdict"], ", ".join(failed)))),
        "threshold": f"{threshold:.3g} for each p-value",
    }
    checks = columns("check", "p-value", left=("check",))
    for name, p_value in record["conformance"].items():
        checks.add_row(name, f"{p_value:.3g}")
    parts: list[RenderableType] = [paired(rows)]
    if record["conformance"]:
        parts += [Text(), checks]
    if "contract" in record:
        parts += [Text(), paired({name: broken or "holds" for name, broken in record["contract"].items()})]
    return parts


def stated(record: Mapping[str, Any], against: Mapping[str, str] | None = None) -> list[RenderableType]:
    """Returns one line with name and value for each entry. A nested entry is prefixed with the name of its parent.

    ``against`` names the adversary of each line that is a guarantee, by the line's name.
    """
    flat: dict[str, Any] = {}
    for name, value in record.items():
        flat |= {f"{name} {key}": part for key, part in value.items()} if isinstance(value, Mapping) else {name: value}
    rows = {_PLAIN_NAMES.get(name, name).replace("_", " "): _plain(value) for name, value in flat.items()}
    return [paired(rows | {name: f"{rows[name]}, against {whom}" for name, whom in (against or {}).items()})]


def reconstructed(record: Mapping[str, Any]) -> list[RenderableType]:
    """Returns the output of ``account reconstruction``, with or without an attack."""
    bound = {name: value for name, value in record.items() if name != "attack"}
    parts = stated(bound)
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
        parts += [Text(), paired(rows)]
    return parts


def paired(rows: Mapping[str, str]) -> Text:
    """Formats names and their values as two aligned columns."""
    width = max(len(name) for name in rows) + 2
    return Text("\n".join(f"{name:<{width}}{value}" for name, value in rows.items()))


def columns(*names: str, left: tuple[str, ...] = ()) -> Table:
    """Returns an empty table without borders. All columns except those in ``left`` are aligned to the right."""
    table = Table(box=None, padding=(0, 0, 0, 2), pad_edge=False, header_style="")
    for name in names:
        table.add_column(name, justify="left" if name in left else "right", no_wrap=True)
    return table


def _plain(value: Any) -> str:
    if value is None or isinstance(value, bool):
        return {None: "none", True: "yes", False: "no"}[value]
    return f"{value:.10g}" if isinstance(value, float) else str(value)


def aligned(rows: Sequence[Sequence[str]], sides: str) -> list[str]:
    """Pads each column to the left (``<``) or right (``>``). A Rich table would cut cells on a narrow terminal."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return [
        "  ".join(f"{cell:{side}{width}}" for cell, side, width in zip(row, sides, widths, strict=True)).rstrip()
        for row in rows
    ]
