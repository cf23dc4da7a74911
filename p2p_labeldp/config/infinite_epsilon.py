"""Whoever gives an infinite epsilon wants a round without privacy. The error says how this very call gets one."""

from dataclasses import replace

from p2p_labeldp.common_settings import EPSILON, FLIP
from p2p_labeldp.config.hint_checks import RefusedInvocation
from p2p_labeldp.config.pipelines import CENTRAL_EPSILON
from p2p_labeldp.user_io.remedies import Wording, joined

KEYS = (EPSILON.key, CENTRAL_EPSILON)
_SPELLINGS = ("inf", "+inf", "infinity", "infinite", "∞")
_KIND = "mechanism.kind"
_SIMULATION = Wording("`run --mechanism none --engine population`", python="`simulate(data='iris', mechanism='none')`")


def is_infinite(value: object) -> bool:
    """Returns whether a value is infinity, as a number or as a word."""
    return str(value).lower() in _SPELLINGS


def remedy(key: str, call: RefusedInvocation, *, has_seed: bool) -> str:
    """Returns what to type in place of an infinite value of one of the ``KEYS``."""
    is_varied = any(change.key == key and change.is_varied for change in call.changes)
    call = call.without(key)
    if call.entry.command == "compare":
        return "a comparison has a row without privacy anyway"
    if key == CENTRAL_EPSILON:
        no_noise = Wording("--set updates.sigma=0", python="updates.sigma=0")
        return "for updates without central privacy, use " + no_noise + " instead"
    if call.entry.command in ("run", "measure") and (
        way := _no_mechanism(call, is_varied=is_varied, has_seed=has_seed) or _no_flips(call, is_varied=is_varied)
    ):
        return "for a round without privacy, use " + way + " instead"
    return "a round without privacy is simulated by " + _SIMULATION


def _no_mechanism(call: RefusedInvocation, *, is_varied: bool, has_seed: bool) -> str:
    """Returns the words that choose the mechanism ``none``, unless another setting needs a mechanism or peers."""
    entry = call.entry
    fit = replace(call, entry=entry.on("population")).fit(_KIND, values=["none"], is_varied=is_varied)
    if fit.obstacle or fit.engine:
        return ""
    kind = call.config.mechanism.kind
    varied = Wording(f"--vary {_KIND}={kind},none", python=f"vary={{{_KIND!r}: [{kind!r}, 'none']}}")
    fixed = Wording("--mechanism none", python=f"settings={{{_KIND!r}: 'none'}}")
    words = [varied if is_varied else fixed]
    if "population" not in call.engines:
        words.append(Wording(" --engine population", python=", engine='population'"))
    if entry.releases and not has_seed and call.has_own_rows:  # their labels are never released unchanged otherwise
        words.append(Wording(" --seed 0", python=", seed=0"))
    return joined("", words) + (fit.replaced and f" without {fit.replaced}")


def _no_flips(call: RefusedInvocation, *, is_varied: bool) -> str:
    if call.fit(FLIP.key, values=[0.0], is_varied=is_varied).obstacle:
        return ""
    if is_varied:
        return Wording("--vary flip=0.1,0", python="vary={'flip': [0.1, 0]}")
    return Wording("--flip 0", python=f"settings={{{FLIP.key!r}: 0}}")
