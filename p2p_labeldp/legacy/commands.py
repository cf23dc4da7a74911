"""The released function of each command, which takes every option as an argument, in a fixed order.

Today a command has a dataclass of options in ``cli.usage``, and a function ``main``. An option that has no released
position can be given by keyword, so a new option needs no change here.
"""

import inspect
from collections.abc import Callable
from typing import Any

import typer

from p2p_labeldp.cli.options.flattening import Usage, parameters_of, typed_in, with_parameters
from p2p_labeldp.cli.usage import compare as compare_usage
from p2p_labeldp.cli.usage import deploy as deploy_usage
from p2p_labeldp.cli.usage import examples as examples_usage
from p2p_labeldp.cli.usage import federate as federate_usage
from p2p_labeldp.cli.usage import join as join_usage
from p2p_labeldp.cli.usage import learner as learner_usage
from p2p_labeldp.cli.usage import look as look_usage
from p2p_labeldp.cli.usage import manifest as manifest_usage
from p2p_labeldp.cli.usage import measure as measure_usage
from p2p_labeldp.cli.usage import peer as peer_usage
from p2p_labeldp.cli.usage import predict as predict_usage
from p2p_labeldp.cli.usage import run as run_usage
from p2p_labeldp.cli.usage import shard as shard_usage

_CONTEXT = inspect.Parameter("context", inspect.Parameter.KEYWORD_ONLY, default=None, annotation=typer.Context)


def _in_order(usage: Usage, order: str, *, given_without_context: str | None = None) -> Callable[..., Any]:
    """Returns the function of a command, whose first arguments have this ``order``.

    Usually the arguments that a caller passes count as typed. But some functions took Typer's ``context``, and only
    that told them what was typed. ``given_without_context`` has the options that they took as typed if they got none.
    """
    by_name = {parameter.name: parameter for parameter in parameters_of(usage.options)}
    if given_without_context is not None:
        by_name["context"] = _CONTEXT
    ordered = [by_name.pop(name).replace(kind=inspect.Parameter.POSITIONAL_OR_KEYWORD) for name in order.split()]

    def command(*args: Any, **kwargs: Any) -> Any:
        values = inspect.signature(command).bind(*args, **kwargs).arguments
        context = values.pop("context", None)
        if given_without_context is None:
            given = frozenset(values)
        elif context is None:
            given = frozenset(given_without_context.split())
        else:
            given = typed_in(context)
        return usage.start(values, given)

    return with_parameters(command, [*ordered, *by_name.values()])


_TABLE_OF_DEPLOY = (
    "csv label classes leave_out keep separator decimal encoding read sheet clusters epsilon cluster_size"
)
deploy_compose = _in_order(
    deploy_usage.COMPOSE,
    f"configuration peers out shards examples image subnet memory overrides {_TABLE_OF_DEPLOY}",
    given_without_context="",
)
deploy_k8s = _in_order(
    deploy_usage.K8S, f"configuration peers out shards examples image overrides storage_class {_TABLE_OF_DEPLOY}"
)
examples = _in_order(examples_usage.USAGE, "name csv label count out")
federate = _in_order(
    federate_usage.USAGE,
    "configuration engine seed overrides data_dir as_json quiet csv label classes leave_out keep separator decimal"
    " encoding read sheet epsilon public_table out verbose",
)
join = _in_order(
    join_usage.USAGE,
    "file table site code state listen bind max_epsilon max_local_epsilon max_colluder_epsilon sheet separator decimal"
    " encoding as_json leave_out keep trust_learner max_delta",
)
look = _in_order(
    look_usage.USAGE,
    "file label classes leave_out keep read sheet separator decimal encoding page as_json public_table verbose",
)
manifest_check = _in_order(
    manifest_usage.CHECK,
    "file learner classes max_epsilon max_local_epsilon colluders max_colluder_epsilon minimum_size enrolment_key size"
    " as_json trust_learner max_delta mechanism",
)
manifest_create = _in_order(
    manifest_usage.CREATE,
    "configuration key out overrides as_json classes epsilon clusters leave_out keep read sheet separator decimal"
    " encoding label cluster_size",
)
manifest_show = _in_order(manifest_usage.SHOW, "file as_json")
predict = _in_order(predict_usage.USAGE, "directory file out sheet separator decimal encoding")
compare = _in_order(
    compare_usage.USAGE,
    "configuration csv label classes leave_out keep separator decimal encoding clusters epsilon trials seed overrides"
    " data_dir as_json quiet read sheet mechanism dask verbose cluster_size",
)
measure = _in_order(
    measure_usage.USAGE,
    "configuration overrides out sizes trials engine peers mechanism seed confidence jobs dask as_json quiet steps csv"
    " label classes leave_out keep separator decimal encoding read sheet epsilon context verbose exit_status",
    given_without_context="sizes steps",
)
learner = _in_order(
    learner_usage.USAGE,
    "configuration listen key state manifest used new_state overrides out as_json operator dashboard bind"
    " tls_certificate tls_key tls_authority log_json quiet context classes epsilon clusters leave_out keep read"
    " sheet separator decimal encoding exit_status end_command label cluster_size",
    given_without_context="listen",
)
peer = _in_order(
    peer_usage.USAGE,
    "example key classes listen learner contact max_epsilon max_local_epsilon colluders max_colluder_epsilon"
    " minimum_size enrolment enrolment_key state new_state label_id another_roster as_json operator bind"
    " tls_certificate tls_key tls_authority log_json quiet label_budget exit_status trust_learner updates max_delta"
    " mechanism once keep leave context",
    given_without_context="example",
)
shard = _in_order(
    shard_usage.USAGE,
    "file state as_json operator bind tls_certificate tls_key tls_authority log_json quiet exit_status"
    " trust_learner once",
)
run = _in_order(
    run_usage.USAGE,
    "configuration csv label classes leave_out keep separator decimal encoding clusters epsilon suggest engine seed"
    " overrides data_dir out dashboard as_json quiet read sheet mechanism verbose cluster_size",
)
