"""Two settings of each limit of a peer, with which the tests try it in every kind of round."""

from typing import Any, NamedTuple

from p2p_labeldp.protocol.peer.checks.limit_declaration import NotNeeded, RoundRefused
from p2p_labeldp.protocol.peer.checks.limits import LIMITS, OF_OPTIONS


class Case(NamedTuple):
    """Values of limits, by their names in ``Policy``. The rounds of the tests have about five members and epsilon 1."""

    strict: dict[str, Any]  # every round violates these
    lenient: dict[str, Any]  # every round meets these


CASES = {
    "epsilon": Case({"epsilon": 0.01}, {"epsilon": 100.0}),
    "local_epsilon": Case({"local_epsilon": 0.01}, {"local_epsilon": 100.0}),
    "colluders": Case({"colluders": 5, "colluder_epsilon": 1.01}, {"colluders": 0, "colluder_epsilon": 1.01}),
    "colluder_epsilon": Case({"colluders": 1, "colluder_epsilon": 0.01}, {"colluders": 1, "colluder_epsilon": 100.0}),
    "minimum_size": Case({"minimum_size": 100}, {"minimum_size": 2}),
    "classes": Case({"classes": ("yes", "no")}, {"classes": ("no", "yes")}),
    "learner": Case({"learner": bytes(32)}, {}),
    "enrolment_key": Case({"enrolment_key": bytes(32)}, {}),
    "least_exchange_seconds": Case({"least_exchange_seconds": 1000.0}, {"least_exchange_seconds": 0.0}),
    "trust_learner": Case({"epsilon": 1.01}, {"epsilon": 1.01, "trust_learner": True}),
    "delta": Case({"delta": 1e-6}, {"delta": 1.0}),
    "mechanism": Case({"mechanism": "masked_counts"}, {"mechanism": "resampling"}),
    "label_budget": Case({"label_budget": 0.01}, {"label_budget": 100.0}),
}

CASES_OF_ONE_KIND = {
    ("mechanism", "masked_sums"): Case({"mechanism": "resampling"}, {"mechanism": "masked_counts"}),
    ("trust_learner", "updates"): Case({"trust_learner": True}, {"trust_learner": True}),
}
"""The cases that differ in one kind of round."""


def case_of(limit, kind):
    """Returns the case of a limit in a kind of round."""
    assert limit.name in CASES, f"add {limit.name!r} to CASES in tests/support/inputs/limit_cases.py"
    return CASES_OF_ONE_KIND.get((limit.name, kind), CASES[limit.name])


def as_arguments(values):
    """Returns values of limits by their names as arguments of ``take_part``, and as keys in the file of a shard."""
    argument = {limit.name: limit.argument for limit in LIMITS}
    return {argument[name]: value for name, value in values.items()}


def as_options(values):
    """Returns values of limits by the names of their options, as they are typed. A flag has an empty value."""
    option = {limit.name: limit.option for limit in LIMITS}
    return {option[name]: "" if value is True else str(value) for name, value in values.items()}


def conflicting_options(kind, *, besides):
    """Returns for each limit's option, ``besides`` some, the options with which a peer refuses this kind of round."""
    further = [limit for limit in OF_OPTIONS if limit.option not in besides and limit.name in CASES]
    ignored = (NotNeeded, RoundRefused) if kind == "studies" else NotNeeded  # `join` has no option for either
    concerned = [limit for limit in further if not isinstance(getattr(limit, kind), ignored)]
    return {limit.option: as_options(case_of(limit, kind).strict) for limit in concerned}


def needless_options(kind):
    """Returns the options of the limits that this kind of round cannot violate."""
    return {limit.option for limit in OF_OPTIONS if isinstance(getattr(limit, kind), NotNeeded)}
