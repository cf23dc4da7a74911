"""Every word of the table of meanings is tried in every command and function, and each printed offer is followed.

The call must accept each offer, with its own engine, mechanism and other settings, and must then do something else. The
offers are read from the output, so a new word, command or hint is checked without being listed.
"""

import contextlib
import io
import re
import shlex
from functools import cache

import pytest
from support.features import needs
from support.settings import entries, workspace
from support.settings.entries import FILE, Call
from support.settings.stopped_calls import outcome_of

import p2p_labeldp
from p2p_labeldp.cli import app
from p2p_labeldp.config import grid
from p2p_labeldp.config.origins import KEYS
from p2p_labeldp.user_io.meanings import WORDS

pytestmark = [pytest.mark.slow, needs("forked peers")]  # without forks, the program chooses other engines

EXPORTED = {name: getattr(p2p_labeldp, name) for name in p2p_labeldp.__all__}
OTHER_WORDS = "Drop-Out dropout_rate client_dropout stragglers byzantine_clients num_colluders latency_ms fan_out xyz"
ALL_WORDS = [*(word for word in WORDS if word.isidentifier()), *OTHER_WORDS.split()]
VALUES = {
    "0.15": "loss message_loss delay outage_share leaving tolerated_loss colluding_share colluding flip"
    " flip_probability test_share test_size sampling_rate learning_rate",
    "0.7": "epsilon target_epsilon central_epsilon max_epsilon",
    "0.0001": "delta",
    "2": "colluders clusters count rounds epochs fan_out",
    "7": "seed random_state trials",
    "30": "cluster_size size sizes members minimum_size",
    "70": "peers quorum population",
    "malicious": "adversary rule",
    "masked_counts": "mechanism.kind",
    "ring": "topology.kind",
    "naive_bayes": "model",
    "logistic_regression": "updates.model",
    "wine": "name",
    "ill": "label",
    "elsewhere": "out",
}
"""A value that is not the default, for the names of options, arguments and keys."""
VALUE_OF = {name: value for value, names in VALUES.items() for name in names.split()}
NOT_FOLLOWED = {
    "data",
    "X",
    "y",
    "features",
    "settings",
    "set",
    "listen",
    "out",
    "trials",
    "jobs",
    "mechanism",
    "data.csv",
    "groups",
    "data.groups",
}
"""These give the data or say how the work is done, so that a stopped call cannot show their effect."""

_KEY = r"[a-z]+(?:\.[a-z_]+)+"
_WHAT = rf"--set {_KEY}=VALUE|--[a-z-]+|\w+=\{{'[\w.]+': \.\.\.\}}|\w+=|{_KEY}"
OFFER = re.compile(rf"(?:did you mean|Or) ({_WHAT})\?")
NOT_READ = re.compile("has no effect|have no effect")


@pytest.fixture(scope="module", autouse=True)
def _in_workspace():
    with workspace.entered():
        yield


def printed(command):
    """Returns the status of a command and all that it prints."""
    text = io.StringIO()
    with contextlib.redirect_stdout(text), contextlib.redirect_stderr(text):
        status = app.main(shlex.split(command))
    return status, " ".join(text.getvalue().split())


def hint_of(call):
    """Returns the error of a call that has an unknown word."""
    if not call.is_python:
        status, text = printed(call.text)
        assert status == 2, call
        return text
    with pytest.raises((TypeError, p2p_labeldp.ConfigurationError)) as caught:
        eval(call.text, {**EXPORTED, **workspace.variables()})
    return str(caught.value)


def name_in(what):
    """Returns the key of an offer, or else the name of its option or argument."""
    key = re.search(rf"{_KEY}|(?<=')\w+", what)
    return key[0] if key else what.strip("-=").replace("-", "_")


def value_for(name, call):
    if name.endswith("adversary") and call.startswith(("learner", "manifest", "deploy")):
        return "curious"  # the other one is their default
    if name == "mechanism.kind" and re.search(r"--flip|flip=", call):
        return "resampling"  # no other one has a flip probability
    if name == "exchange.kind":
        return "resample"  # the other value is only for arrays
    if name == "data.name" and call.startswith("measure"):
        return "breast-cancer"  # some audits need two classes
    return VALUE_OF.get(name) or VALUE_OF[name.rpartition(".")[2]]


def offers_in(hint):
    return [offer for offer in OFFER.findall(hint) if name_in(offer) not in NOT_FOLLOWED]


def followed_in_command(command, what, *, varied=False):
    value = value_for(name_in(what), command)
    if not what.startswith("--"):
        return f"{command} {'--vary' if varied else '--set'} {what}={value}"
    if "VALUE" in what:
        return f"{command} {what.replace('VALUE', value)}"
    return re.sub(rf" {what} \S+", "", command) + f" {what} {value}"


def followed_in_python(call, what, *, varied=False):
    value = value_for(name_in(what), call)
    value = value if value[0].isdigit() else repr(value)
    value = f"[{value}]" if varied or what in ("sizes=", "epsilons=") else value
    typed = what.replace("...", value) if "{" in what else what + value
    if "=" not in what:
        typed = f"{'vary' if varied else 'settings'}={{{what!r}: {value}}}"
    return re.sub(rf", {re.escape(what)}[^,)]+", "", call)[:-1] + f", {typed})"


@cache
def outcome(text):
    return outcome_of(Call(text))


def faults_of(base, hints, *, varied=False):
    """Follows each distinct offer of some hints. Returns those that the call refuses or ignores."""
    follow = followed_in_python if Call(base).is_python else followed_in_command
    offers = {offer: hint for hint in hints for offer in offers_in(hint)}
    assert offers
    faults = []
    for offer, hint in offers.items():
        if offer == "--label" and "--label" in base:  # the table has needed it, so it is known to work
            continue
        text = follow(base, offer, varied=varied)
        after = outcome(text)
        name = name_in(offer)
        if name in KEYS:
            has_effect = str(after.values.get(name)) in (value_for(name, base), value_for(name, base) + ".0")
        elif name in ("delta", "adversary") and base.startswith("audit"):  # its stopped call does not show these
            has_effect = True
        else:
            has_effect = (after.values, after.facts) != (outcome(base).values, outcome(base).facts)
        said = " ".join(filter(None, (after.error, *after.messages)))
        if after.error or (NOT_READ.search(said) and said != " ".join(outcome(base).messages)) or not has_effect:
            faults.append(f"{hint}\n  {text}\n  {said}")
    print(*faults, sep="\n")  # pytest shortens a long list
    return faults


def options_of(command):
    known = entries.commands()
    words = command.split()
    return known.get(" ".join(words[:2])) or known[words[0]]


def unknown_options(command):
    options = {f"--{word.replace('_', '-')}" for word in ALL_WORDS} - options_of(command)
    return [hint_of(Call(f"{command} {option} 1")) for option in sorted(options)]


WITH_SETTINGS = [
    "run breast-cancer --peers 80",
    "run people.csv --label ill --engine population --flip 0.2",
    "run iris --engine population --mechanism uniform_rr",
    "run breast-cancer --engine population --mechanism masked_feature_sums",
    "sweep breast-cancer --vary learner.method=plain --trials 1",
    "run breast-cancer --engine virtual --mechanism masked_counts --clusters 3",
    "compare breast-cancer",
    "measure breast-cancer",
    "measure breast-cancer --mechanism masked_counts",
    "audit",
    "audit --engine virtual",
    "federate",
    "federate masked-updates --engine population",
    "learner breast-cancer",
    "manifest create breast-cancer",
    "deploy compose breast-cancer",
    "deploy k8s breast-cancer",
]


@pytest.mark.parametrize("command", WITH_SETTINGS)
def test_the_offers_for_an_option_or_a_key_work(command):
    required = {"measure": " --out m", "deploy": " --out d", "manifest": " --key learner.key --out m"}
    complete = command + required.get(command.split()[0], "")
    hints = unknown_options(complete) + [hint_of(Call(f"{complete} --set {word}=1")) for word in ALL_WORDS]
    assert faults_of(command, hints) == []


@pytest.mark.parametrize("section", ["", "mechanism", "conditions"])
def test_the_offers_for_a_key_in_a_file_work(section, tmp_path):
    known = '[data]\nname = "breast-cancer"\n'
    hints = []
    for word in ALL_WORDS:
        if f"{section}.{word}" not in KEYS and word != "data":
            with open(FILE, "w", encoding="utf-8") as file:
                file.write(f'{section and section + "."}"{word}" = 1\n{known}')
            hints.append(hint_of(Call(f"run {FILE} --engine population")))
    (tmp_path / "known.toml").write_text(known)
    assert faults_of(f"run {shlex.quote(str(tmp_path / 'known.toml'))} --engine population", hints) == []


@pytest.mark.parametrize("settings", ["", "--engine population --epsilon 2", "--mechanism masked_counts"])
def test_the_offers_for_a_varied_setting_work(settings):
    command = f"sweep breast-cancer --trials 1 {settings}".strip()
    unknown = [word for word in ALL_WORDS if word not in grid._KEY_OF]
    hints = [hint_of(Call(f"{command} --vary {word}=1,2")) for word in unknown]
    assert faults_of(command, hints, varied=True) == []


@pytest.mark.parametrize(
    "call",
    [
        "simulate(data='breast-cancer')",
        "simulate(X, y, mechanism='uniform_rr', epsilon=2)",
        "sweep('breast-cancer', vary={'learner.method': ['plain']}, trials=1)",
        "simulate(data='breast-cancer', engine='population', flip=0.2)",
        "compare(data='breast-cancer')",
        "measure(data='breast-cancer')",
        "audit(trials=100)",
        "federate(data='breast-cancer')",
    ],
)
def test_the_offers_of_a_function_work(call):
    arguments = entries.functions()[call.partition("(")[0] + "()"]
    unknown = [word for word in ALL_WORDS if word not in arguments]
    hints = [hint_of(Call(f"{call[:-1]}, **{{{word!r}: 1}})")) for word in unknown]
    if "settings" in arguments:
        hints += [hint_of(Call(f"{call[:-1]}, settings={{{word!r}: 1}})")) for word in ALL_WORDS]
    assert faults_of(call, hints) == []


CALCULATIONS = [
    "plan --cluster-size 20 --epsilon 1",
    "account resampling --cluster-size 20 --flip 0.1",
    "account masked-counts --cluster-size 20 --classes 2 --epsilon 1",
]


@pytest.mark.parametrize("command", CALCULATIONS)
def test_the_offers_of_a_calculation_change_its_answer(command):
    offers = {offer for hint in unknown_options(command) for offer in offers_in(hint)}
    assert offers
    for what in offers:
        is_replaced = command.startswith("plan") and what == "--flip"
        base = command.replace(" --cluster-size 20", "") if is_replaced else command
        status, answer = printed(followed_in_command(base, what) + " --json")
        assert (what, status, answer == printed(f"{command} --json")[1]) == (what, 0, False)


def test_all_other_commands_have_the_options_that_they_offer():
    tried = [*WITH_SETTINGS, *CALCULATIONS]
    for command, options in entries.commands().items():
        is_group = any(other.startswith(f"{command} ") for other in entries.commands())
        if not is_group and not any(one.startswith(command) for one in tried):
            offered = {offer for hint in unknown_options(command) for offer in OFFER.findall(hint)}
            assert (command, offered - options) == (command, set())


@pytest.mark.parametrize("word", ["dropout", "drop-out", "dropout_rate", "churn", "attrition", "client_dropout"])
def test_dropping_out_leads_first_to_peers_that_leave(word):
    for mistake in (f"sweep --vary {word}=0,0.5", f"run --set mechanism.{word}=0.5", f"run --{word} 0.5"):
        assert name_in(offers_in(hint_of(Call(mistake)))[0]) == "conditions.leaving"


def test_participation_leads_to_the_setting_that_decides_who_takes_part():
    of_labels = hint_of(Call("sweep --vary participation=0.5,0.9"))
    of_updates = hint_of(Call("federate --participation 0.5"))
    assert name_in(offers_in(of_labels)[0]) == "conditions.leaving"
    assert "updates.sampling_rate" in of_updates


@pytest.mark.parametrize("word", ["colluders", "collusion", "corrupt", "byzantine"])
def test_colluders_in_resampling_lead_to_the_accountant(word):
    for mistake in (f"sweep --vary {word}=0,2", f"run --set {word}=2", f"run --{word} 2"):
        hint = hint_of(Call(mistake))
        (command,) = re.findall("`(account --colluders .*?)`", hint)
        assert printed(command)[0] == 0
    (call,) = re.findall(r"`(account\(.*?)`", hint_of(Call(f"simulate(data='iris', {word}=2)")))
    assert eval(call, dict(EXPORTED)) is not None


@pytest.mark.parametrize(
    "mistake",
    ["run --epsilon inf", "run --set mechanism.target_epsilon=Infinity", "sweep iris --vary epsilon=1,inf"],
)
def test_the_error_for_an_infinite_epsilon_names_a_round_without_privacy(mistake):
    (command,) = re.findall("`(.*)`", hint_of(Call(mistake)))
    assert outcome_of(Call(command)).values["mechanism.kind"] == "none"


def test_the_error_for_an_infinite_epsilon_of_updates_names_updates_without_noise():
    assert "set updates.sigma to 0 instead" in hint_of(Call("federate --epsilon inf"))
    assert outcome_of(Call("federate --set updates.sigma=0")).error is None
