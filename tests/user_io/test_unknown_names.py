"""An unknown key, option, argument or command is answered with names that exist."""

import inspect
import tomllib

import pytest

import p2p_labeldp as package
from p2p_labeldp.cli import app, main
from p2p_labeldp.common_settings import SETTINGS
from p2p_labeldp.config import from_mapping
from p2p_labeldp.config.origins import KEYS
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.unknown_names import SYNONYMS

DATA = {"data": {"name": "iris"}}
FUNCTIONS = [name for name in package.__all__ if inspect.isfunction(getattr(package, name))]


def complaints(name):
    """Returns the errors for a dotted name in a file and in an override."""
    in_file = tomllib.loads(f"{name} = 1")
    texts = []
    for values, overrides in ((DATA | in_file, []), (DATA, [f"{name}=1"])):
        with pytest.raises(ConfigurationError) as raised:
            from_mapping(values, overrides)
        texts.append(str(raised.value))
    return texts


def error_of(name, **kwargs):
    function = getattr(package, name)
    call = (lambda: function(**kwargs).send(None)) if name == "take_part" else lambda: function(**kwargs)
    with pytest.raises(TypeError) as caught:
        call()
    return str(caught.value)


@pytest.mark.parametrize(
    ("guess", "meant"),
    [
        ("epsilon", "mechanism.target_epsilon or updates.central_epsilon"),
        ("learner.Epsilom", "mechanism.target_epsilon or updates.central_epsilon"),
        ("mechanism.epsilon", "mechanism.target_epsilon"),
        ("updates.epsilon", "updates.central_epsilon"),
        ("policy.epsilom", "policy.epsilon"),
        ("data.path", "data.csv"),
        ("topology.pth", "topology.path"),
        ("data.drop_columns", "data.leave_out"),
        ("data.num_clients", "data.peers"),
        ("data.quorum", "exchange.quorum"),
        ("mechanism.dropout", "conditions.leaving"),
        ("clusters.k", "clusters.count"),
        ("mechanisms", "[mechanism]"),
        ("mechansim.kind", "[mechanism]"),
    ],
)
def test_an_unknown_key_gets_the_nearest_one(guess, meant):
    for text in complaints(guess):
        assert f"did you mean {meant}? The " in text


@pytest.mark.parametrize(
    ("guess", "ending"),
    [
        ("clusters.xyz", "no such key; the keys of [clusters] are count, minimum_size, size, pixels"),
        ("topology.p", "no such key; the keys of [topology] are kind, degree, path"),
        ("topology.degre", "topology.degree? The keys of [topology] are kind, degree, path"),
        ("xyz", "; the sections are data, clusters, "),
        ("data.seed", "a simulation has the option --seed"),
    ],
)
def test_an_unknown_key_gets_the_keys_of_its_section(guess, ending):
    for text in complaints(guess):
        assert ending in text


@pytest.mark.parametrize("setting", SETTINGS, ids=lambda setting: setting.name)
def test_the_name_of_an_option_leads_to_its_key(setting):
    for word in setting.names:
        for text in complaints(f"output.{word}"):
            assert f"did you mean {setting.key}" in text


def test_one_error_names_all_unknown_keys():
    guessed = {"dataset": "iris", "peers": 60, "seed": 1, "zzz": 1, "mechanism": {"epsilon": 0.5}}
    others = "peers, seed, zzz, mechanism.epsilon$"
    with pytest.raises(ConfigurationError, match=rf"^dataset: no such key; did you mean data.name.* unknown: {others}"):
        from_mapping(guessed)


def test_seed_in_a_file_is_not_reported_as_a_fault_of_the_option(tmp_path, capsys):
    (tmp_path / "mine.toml").write_text('seed = 3\n[data]\nname = "iris"\n')
    assert main(["run", str(tmp_path / "mine.toml")]) == 2
    assert capsys.readouterr().err.endswith(": configuration: seed is no key; a simulation has the option --seed\n")


@pytest.mark.parametrize(
    ("command", "answer"),
    [
        ("run --dropout 0.1", "--dropout; did you mean --set conditions.leaving=VALUE? See"),
        ("run --clients 5", "--clients; did you mean --peers? See"),
        ("run --test-share 0.1", "--test-share; did you mean --set data.test_share=VALUE? See"),
        ("run --epsilom 1", "--epsilom; did you mean --epsilon? See"),
        ("peer --epsilon 1", "--epsilon; did you mean --max-epsilon? See"),
        ("compare --dropout 0.1", "No such option: --dropout; see"),  # it reads no conditions
        ("plan --clients 5", "No such option: --clients; see"),
        ("run --repeats 5", "No such option: --repeats; see"),
        ("federate --set epsilon=1", "did you mean updates.central_epsilon? The sections"),
        ("federate --set mechanism.epsilon=1", "did you mean updates.central_epsilon? The keys"),
        ("learner --set peers=5", "did you mean exchange.quorum? The sections"),
        ("sweep iris --vary seed=1,2", "--trials sets the number of seeds"),
        ("server", "No such command 'server'; use `learner`; see"),
    ],
)
def test_a_command_offers_only_what_it_has(capsys, command, answer):
    assert main(command.split()) == 2
    assert answer in capsys.readouterr().err


@pytest.mark.parametrize("name", [*FUNCTIONS, "Accountant", "LabelDPClassifier"])
def test_a_word_that_is_like_no_argument_lists_them(name):
    first = next(iter(inspect.signature(getattr(package, name)).parameters))
    expected = f"{name}() got an unexpected keyword argument 'xyzzy'; its arguments are {first}"
    assert error_of(name, xyzzy=1).startswith(expected)


@pytest.mark.parametrize(
    ("name", "unknown", "meant"),
    [
        ("simulate", "n_peers", "peers="),
        ("simulate", "clients", "peers="),
        ("simulate", "epsilom", "epsilon="),
        ("simulate", "dropout", "settings={'conditions.leaving': ...}"),
        ("federate", "lr", "settings={'updates.learning_rate': ...}"),
        ("open_round", "minimum_size", "settings={'clusters.minimum_size': ...}"),
        ("take_part", "epsilon", "max_epsilon="),
        ("release_labels", "labels", "y="),
        ("LabelDPClassifier", "seed", "random_state="),
        ("LabelDPClassifier", "model", "estimator="),
    ],
)
def test_an_unknown_argument_gets_the_nearest_one(name, unknown, meant):
    assert error_of(name, **{unknown: 1}).endswith(f"{unknown!r}; did you mean {meant}?")


@pytest.mark.medium
def test_every_synonym_is_listed_once_and_leads_to_names_that_exist():
    words = " ".join(SYNONYMS).split()
    assert len(words) == len(set(words))
    functions = [getattr(package, name) for name in (*FUNCTIONS, "LabelDPClassifier")]
    arguments = {name for function in functions for name in inspect.signature(function).parameters}
    options = {one.name for command in app.app.commands.values() for one in command.params}
    assert set(" ".join(SYNONYMS.values()).split()) - {*KEYS, *app.COMMANDS, *arguments, *options} == set()
