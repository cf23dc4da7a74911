"""Finds the settings that would probably save the reports which a simulated network has cost.

If peers only leave, the pools of a round show exactly which tolerated loss it needed. If messages are lost or late,
they do not, because a round with other settings waits differently and gets other pools. A larger tolerated loss can
even cost reports then, since the learner goes on sooner without the members that are only slow. So there is one
remedy for each cause:

    peers are silent for longer than the round waits for one of them     exchange.mail
    a cluster runs out of time                                           exchange.patience
    more members have left for good than a cluster may lose              mechanism.tolerated_loss

The factors below were found by trial, and ``tests/experiment/test_loss_remedy.py`` follows each remedy.
"""

import math
from collections.abc import Collection, Mapping, Sequence
from typing import Any

import numpy as np

from p2p_labeldp.config import Conditions
from p2p_labeldp.config.tolerated_loss import MOST_IF_MALICIOUS
from p2p_labeldp.events import Name, Outcome, Reason
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.protocol import letters
from p2p_labeldp.results import turnout
from p2p_labeldp.results.result import MAIL, PATIENCE, TOLERATED_LOSS, ConditionsResult
from p2p_labeldp.runtime import waiting

_OUTAGES_IN_MAIL = 6  # their lengths are exponential, so only one in 400 lasts longer
_LEAST_MAIL = 120  # what peers that stay online need
_MOST_MAIL = 3 * 86_400
_MOST_PATIENCE = 30 * 86_400
_USUAL_MAILS_IN_PATIENCE = 10
_MEETINGS_IN_PATIENCE = 6
_REPORTS_OF_A_LEAVER = 3  # it costs those of the peers that have selected it: one on average, seldom more than 3
_LEAST_GAIN = 1.5  # a wait that is longer by a smaller factor changes too little to be advised
_HEAVY_MESSAGE_LOSS = 0.5  # above it, a peer can be silent for minutes although it is online
_MAIL_AT_HEAVY_LOSS = 3600
_PATIENCE_AT_HEAVY_LOSS = 18_000
_MOST_TOLERATED_LOSS = 0.99
_MOST_MESSAGE_LOSS = 0.8  # on a worse network, too few peers get through while they can join
_MOST_OUTAGE_SHARE = 0.9


def settings_for(prepared: PreparedRun, effects: ConditionsResult, left: Collection[Name]) -> dict[str, float | str]:
    """Returns the settings that belong together in one further run; empty if none is known to help."""
    if not _is_due_to_the_network(prepared, effects):
        return {}
    longer_mail = _with_longer_mail(prepared)
    if not effects.lost_clusters:
        # Without relaying, the learner goes on after half a minute, so more patience brings no further member.
        parameters = prepared.parameters
        ends_too_soon = parameters.mail and parameters.grace_period < _seconds_to_meet(prepared.config.conditions)
        return longer_mail or (_with_longer_patience(prepared) if ends_too_soon else {})
    loss_to_leavers = _loss_to_leavers(prepared, effects, left)
    if loss_to_leavers <= prepared.parameters.tolerated_loss:
        return longer_mail or _with_longer_patience(prepared)

    tolerated_loss = _tolerated_loss(prepared, effects, loss_to_leavers, has_mail=bool(longer_mail))
    if tolerated_loss is None or tolerated_loss <= prepared.parameters.tolerated_loss:
        return {}
    is_too_short = _is_too_short(prepared.parameters.grace_period, prepared.config.conditions)
    longer_wait = longer_mail or (_with_longer_patience(prepared) if is_too_short else {})
    return {TOLERATED_LOSS: tolerated_loss} | longer_wait


def for_all(remedies: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Returns settings that contain the remedies of several runs, and that are valid together."""
    keys = dict.fromkeys(key for remedy in remedies for key in remedy)
    settings = {key: max(remedy[key] for remedy in remedies if key in remedy) for key in keys}
    if MAIL in settings and PATIENCE in settings:
        settings[PATIENCE] = max(settings[PATIENCE], _USUAL_MAILS_IN_PATIENCE * settings[MAIL])
    return settings


def _is_due_to_the_network(prepared: PreparedRun, effects: ConditionsResult) -> bool:
    """Whether the round has lost more than its leavers explain, and not because of its quorum or of limits."""
    conditions = prepared.config.conditions
    missing = effects.missing or {}
    if not conditions.affect_messages or not missing:
        return False
    if conditions.message_loss > _MOST_MESSAGE_LOSS or conditions.outage_share > _MOST_OUTAGE_SHARE:
        return False
    peers = len(prepared.local_round)
    turns_peers_away = 0 < prepared.parameters.quorum < peers
    is_refused = max(missing, key=missing.__getitem__) == Reason.POLICY
    if turns_peers_away or is_refused:
        return False
    unexplained = sum(missing.values()) - _REPORTS_OF_A_LEAVER * effects.left
    # If the longest wait allowed is hardly longer than this one, it loses a single report about as often.
    is_near_longest_wait = _LEAST_GAIN * prepared.parameters.mail >= _MOST_MAIL
    return bool(effects.lost_clusters) or unexplained > (1 if is_near_longest_wait else 0)


def _loss_to_leavers(prepared: PreparedRun, effects: ConditionsResult, left: Collection[Name]) -> float:
    """Returns the tolerated loss that the lost clusters would need if all their other members were in the pool.

    A peer leaves only after it has its roster. So the share of ``leaving`` counts too, since it may not have got one.
    """
    leavers = np.bincount(prepared.clusters[list(map(int, left))], minlength=len(prepared.sizes))
    remaining = prepared.sizes - leavers
    needed = [
        turnout.tolerated_loss_for_pool(int(prepared.sizes[cluster]), int(remaining[cluster]))
        for cluster in effects.lost_clusters
    ]
    return max(effects.leaving, *(1.0 if loss is None else loss for loss in needed))


def _tolerated_loss(
    prepared: PreparedRun, effects: ConditionsResult, loss_to_leavers: float, *, has_mail: bool
) -> float | None:
    """Allows for the leavers and one standard deviation more; None if too few stay for any tolerated loss."""
    if not prepared.config.resamples:  # a masked sum has no pool, so the result knows the value if all got a roster
        lacked_rosters = {Outcome.UNREACHABLE, Outcome.LATE}.intersection(effects.missing or ())
        return None if lacked_rosters else effects.tolerated_loss_needed
    needs_majority = has_mail or prepared.parameters.adversary == "malicious"
    most = MOST_IF_MALICIOUS if needs_majority else _MOST_TOLERATED_LOSS
    if loss_to_leavers >= most:
        return None
    smallest = int(prepared.sizes[effects.lost_clusters].min())
    deviation = math.sqrt(effects.leaving * (1 - effects.leaving) / smallest)
    return round(min(loss_to_leavers + deviation, most), 2)


def _with_longer_mail(prepared: PreparedRun) -> dict[str, float | str]:
    """Returns a value of ``exchange.mail`` that outlasts nearly all silences, with the settings that it needs."""
    config = prepared.config
    conditions = config.conditions
    mail = _mail_for_outages(conditions) if conditions.outage_share else 0
    if conditions.without_port and conditions.message_loss > _HEAVY_MESSAGE_LOSS:
        mail = max(mail, _MAIL_AT_HEAVY_LOSS)
    can_relay = config.resamples and prepared.sizes.max() <= letters.MAX_MEMBERS
    if not mail or not can_relay or mail < _LEAST_GAIN * prepared.parameters.mail:
        return {}

    settings: dict[str, float | str] = {MAIL: mail}
    patience = _USUAL_MAILS_IN_PATIENCE * mail if config.exchange.patience is None else config.exchange.patience
    if patience < letters.VISITS * mail or _is_too_short(patience, conditions):
        settings[PATIENCE] = _ample_patience(conditions, mail)
    if config.exchange.adversary == "curious":  # by default, relaying brings the other rule with it
        settings["exchange.adversary"] = "malicious"
    return settings


def _mail_for_outages(conditions: Conditions) -> int:
    """Returns whole minutes. A peer that polls twice a minute can miss several short times between its outages."""
    silence = conditions.outage_seconds
    if conditions.without_port:
        silence = max(silence, waiting.QUIET_SECONDS / (1 - conditions.outage_share))
    minutes = math.ceil(_OUTAGES_IN_MAIL * silence / 60)
    return min(max(60 * minutes, _LEAST_MAIL), _MOST_MAIL)


def _is_too_short(patience: float, conditions: Conditions) -> bool:
    """Whether a grace period is likely to end before the members of a cluster have all got through."""
    least = _PATIENCE_AT_HEAVY_LOSS if conditions.message_loss > _HEAVY_MESSAGE_LOSS else waiting.GONE_SECONDS
    return patience < max(least, _seconds_to_meet(conditions))


def _with_longer_patience(prepared: PreparedRun) -> dict[str, float | str]:
    patience = _ample_patience(prepared.config.conditions, prepared.parameters.mail)
    return {PATIENCE: patience} if patience >= _LEAST_GAIN * prepared.parameters.grace_period else {}


def _ample_patience(conditions: Conditions, mail: int) -> int:
    """Returns the day of a real round, or as many whole days as the outages and ``mail`` need."""
    wanted = max(waiting.PATIENCE_SECONDS, 2 * _USUAL_MAILS_IN_PATIENCE * mail, 2 * _seconds_to_meet(conditions))
    return min(86_400 * math.ceil(wanted / 86_400), _MOST_PATIENCE)


def _seconds_to_meet(conditions: Conditions) -> float:
    """Returns roughly how long the slowest members need to get their messages through between their outages.

    A peer without a port only has to be online itself, but a direct call needs both members at once.
    """
    if not conditions.outage_share:
        return 0.0
    online = 1 - conditions.outage_share
    chance = online if conditions.without_port == 1 else online**2
    return min(_MEETINGS_IN_PATIENCE * conditions.outage_seconds / chance, _MOST_PATIENCE)
