"""Makes a call as a user would, and stops it at the last moment before its work.

Only the functions that do the work are replaced, so this module knows nothing about how settings are resolved. No
round runs, and no socket is opened. Calls are made inside ``workspace.entered()``.
"""

import asyncio
import contextlib
import io
import itertools
import operator
import os
import shlex
import shutil
import warnings
from dataclasses import dataclass, field
from importlib import import_module
from pathlib import Path

import pytest

import p2p_labeldp
from p2p_labeldp import Config, LabelDPError, experiment
from p2p_labeldp.cli import app
from p2p_labeldp.config.fields import walk
from p2p_labeldp.runtime.address import Address
from support.settings import workspace
from support.settings.entries import FILE, PIPE

FIELDS = {key: one for key, one in walk(Config) if one.section is None}

_LISTEN = "127.0.0.1:7800"
_NEEDED_OPTIONS = {
    "measure": "--out out/measured",
    "learner": f"--listen {_LISTEN}",
    "manifest": "--key learner.key --out out/manifest",
    "deploy": "--out out/deployment",
}
_QUESTION = "exchange.question"  # needs a learner's key
_ERROR = f"{app.NAME}: "


@dataclass
class Outcome:
    """What a call was about to do.

    Args:
        values: The configuration by its keys. An audit has only some of them.
        facts: What no key says, such as the pipeline, the engine, the seed and the names of the features.
        messages: Warnings and notes.
        written: The values that the learner of a deployment gets from its TOML file and its options.
        effort: The sizes, trials and steps of a measurement.
    """

    values: dict = field(default_factory=dict)
    facts: dict = field(default_factory=dict)
    messages: list = field(default_factory=list)
    written: dict | None = None
    effort: tuple = ()
    error: str | None = None

    def keep(self, config, **facts):
        self.values = values_of(config)
        self.facts |= facts


class _Stopped(BaseException):
    """Ends a call. It is no ``Exception``, so that the product does not handle it."""


def values_of(config):
    return {key: operator.attrgetter(key)(config) for key in FIELDS}


def outcome_of(call):
    outcome = Outcome()
    printed = io.StringIO()
    with (
        pytest.MonkeyPatch.context() as patch,
        _files_of(call) as pipe,
        warnings.catch_warnings(record=True) as caught,
        contextlib.redirect_stdout(io.StringIO()),
        contextlib.redirect_stderr(printed),
        contextlib.suppress(_Stopped),
    ):
        warnings.simplefilter("always", UserWarning)
        warnings.simplefilter("ignore", ResourceWarning)  # these come from earlier tests
        _Stops(outcome, patch).install()
        text = call.text.replace(PIPE, pipe)
        if call.is_python:
            _evaluate(text, outcome)
        else:
            words = shlex.split(text)
            if words[0] == "learner" and _QUESTION in text + (call.file or ""):
                words.append("--key=learner.key")
            needed = itertools.batched(_NEEDED_OPTIONS.get(words[0], "").split(), 2, strict=True)
            app.main([*words, *(word for option in needed if option[0] not in words for word in option)])

    lines = [*printed.getvalue().splitlines(), *(f"{one.category.__name__}: {one.message}" for one in caught)]
    for line in lines:
        if line.startswith(_ERROR):
            outcome.error = line.removeprefix(_ERROR)
        elif "unlikely to estimate any effect" in line:
            continue  # it is about the small table, and a Python caller gets it only once, whichever case comes first
        elif line.partition(":")[0].endswith(("note", "warning", "Warning")):
            outcome.messages.append(line.replace(pipe, PIPE))
    outcome.error = outcome.error and outcome.error.replace(pipe, PIPE)
    assert outcome.values or outcome.error, f"{call} has neither reached its work nor failed"
    return outcome


@contextlib.contextmanager
def _files_of(call):
    """Provides the call's file and an empty folder for its output, and yields the path of its pipe."""
    shutil.rmtree("out", ignore_errors=True)
    Path("out").mkdir()
    if FILE in call.text:
        Path(FILE).write_text(call.file, encoding="utf-8")
    if PIPE not in call.text:
        yield PIPE
        return
    reading, writing = os.pipe()
    os.write(writing, call.file.encode())
    os.close(writing)
    try:
        yield f"/dev/fd/{reading}"
    finally:
        os.close(reading)


def _evaluate(expression, outcome):
    names = {name: getattr(p2p_labeldp, name) for name in p2p_labeldp.__all__}
    try:
        result = eval(expression, {**names, **workspace.variables(), "open_round": _open_round})
    except LabelDPError as error:
        outcome.error = f"{type(error).__name__}: {error}"
    else:
        outcome.keep(result)  # only `load` returns


def _open_round(*arguments, **named):
    if _QUESTION in (named.get("settings") or {}):
        named["key"] = "learner.key"

    async def wait_for_result():
        async with p2p_labeldp.open_round(*arguments, listen=_LISTEN, **named) as learner:
            await learner.result()

    asyncio.run(wait_for_result())


@dataclass
class _Stops:
    """Watches the functions that begin the work, and writes their arguments into an outcome."""

    outcome: Outcome
    patch: pytest.MonkeyPatch

    def install(self):
        self.replace("experiment.run_round:starting", lambda engine: contextlib.nullcontext())
        self.stop("experiment.run_round:play", self.local_round)
        self.stop("optional.updates.experiment:play", self.local_updates)
        self.stop("comparing.result:run_trials", self.comparison)
        self.stop("comparing.curves_result:run_trials", self.comparison)
        self.watch("measuring.computing.all_sizes:sweep", self.all_sizes)
        self.stop("measuring.computing.all_sizes:measure", self.measurement)
        self.stop("measuring.computing.cluster_audit:ClusterAudit.of_resampling", self.audit)
        self.stop("measuring.computing.cluster_audit:ClusterAudit.of_stated", self.audit_of_mechanism)
        # `learner`, `manifest create` and `deploy` all sign the deployed terms of a prepared round.
        signed = experiment.preparation.PreparedRun.deployed_parameters.fget
        self.replace(
            "experiment.preparation:PreparedRun.deployed_parameters", property(_after(self.real_round, signed))
        )
        self.stop("protocol.manifest:sign", lambda *arguments: None)
        self.stop("network.collector_host:run_learner", lambda planned, setup, stopped: _announce(setup))
        self.watch("optional.updates.deployed_learner:lead", self.real_updates)
        self.stop("optional.updates.deployed_learner:open_host", _announce)
        # `deploy` runs to its end, where it prints its warnings.
        self.watch("optional.updates.update_plan:make", self.planned_updates)
        self.watch("cli.deploy_compose:_write_files", self.deployment)
        self.watch("cli.deploy_k8s:_write_files", self.deployment)
        self.replace("deployment.files:as_yaml", lambda *arguments, **named: "")
        self.replace("deployment.files:write", lambda *arguments, **named: None)

    def replace(self, path, function):
        self.patch.setattr(*_place_of(path), function)

    def watch(self, path, look):
        self.replace(path, _after(look, getattr(*_place_of(path))))

    def stop(self, path, look):
        self.replace(path, _after(look, _stop))

    def local_round(self, prepared, progress):
        self.real_round(prepared)
        self.outcome.facts |= {"engine": prepared.engine, "seed": prepared.study.seed}

    def real_round(self, prepared):
        peers = int(prepared.sizes.sum())
        self.outcome.keep(prepared.config, pipeline="labels", peers=peers, **_columns_of(prepared.split))

    def local_updates(self, prepared, **_):
        self.planned_updates(prepared)
        self.outcome.facts |= {"engine": prepared.engine, "seed": prepared.study.seed}

    def planned_updates(self, prepared, **_):
        self.real_updates(prepared)
        self.outcome.facts["peers"] = len(prepared.study)

    def real_updates(self, run, *_, **__):
        reading = run.public.reading
        self.outcome.keep(run.config, pipeline="updates", features=reading.features, classes=reading.classes)

    def comparison(self, data, configs, *_, **__):
        split = experiment.split_of(configs[0], seed=0, table=data.table)
        self.outcome.keep(configs[0], pipeline="labels", **_columns_of(split), seed=data.seed)
        if len(configs) > 1:
            self.outcome.facts["epsilons"] = [config.mechanism.target_epsilon for config in configs]
            self.outcome.facts["counts"] = [config.clusters.count for config in configs]

    def all_sizes(self, question, *, sizes, **_):
        self.outcome.effort = (list(sizes), question.trials, question.steps)

    def measurement(self, question, size, *_):
        columns = {} if question.table is None else {"features": question.table.names}
        self.outcome.keep(question.config, pipeline="labels", **columns, engine=question.engine, seed=question.seed)
        self.outcome.facts["first_size"] = size

    def audit(self, cluster, network, flip):
        self.outcome.values = {"clusters.size": cluster.size, "mechanism.flip_probability": flip}
        self.outcome.facts = {"engine": "population" if network is None else network.engine, "seed": cluster.seed}
        if network is not None:
            conditions = {key: operator.attrgetter(key)(network) for key in FIELDS if key.startswith("conditions.")}
            self.outcome.values |= {"exchange.adversary": network.adversary, "network.clock": network.clock}
            self.outcome.values |= conditions

    def audit_of_mechanism(self, cluster, mechanism, **_):
        self.outcome.values = {"clusters.size": cluster.size}
        self.outcome.facts = {"mechanism": type(mechanism).__name__, "epsilon": round(mechanism.epsilon, 6)}

    def deployment(self, options, planned, *_):
        self.outcome.facts["learner_file"] = planned.plan.learner_file
        if planned.plan.public_round is not None:
            return
        file = Path("out", planned.plan.learner_file)
        file.write_text(planned.settings, encoding="utf-8")
        try:
            self.outcome.written = values_of(p2p_labeldp.load(file, planned.plan.settings, deployed=True))
        except LabelDPError as error:
            self.outcome.error = f"the learner cannot read what was written: {error}"


def _place_of(path):
    module, _, name = path.partition(":")
    owner = import_module(f"p2p_labeldp.{module}")
    class_name, _, name = name.rpartition(".")
    return (getattr(owner, class_name) if class_name else owner), name


def _after(look, function):
    def watched(*arguments, **named):
        look(*arguments, **named)
        return function(*arguments, **named)

    return watched


def _stop(*_, **__):
    raise _Stopped


def _announce(setup):
    """Lets a learner believe that it listens, because it prints its warnings only then."""
    setup.announce(Address(bytes(32), "127.0.0.1", 7800))


def _columns_of(split):
    return {"features": split.feature_names or split.train_features.shape[1], "classes": split.label_space.classes}
