"""The hint for an unknown key goes by its meaning, in a file and in an override."""

import tomllib

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.common_settings import SETTINGS
from p2p_labeldp.config import from_mapping
from p2p_labeldp.config.origins import KEYS
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.meanings import MEANINGS

DATA = {"data": {"name": "iris"}}


def complaints(name):
    """Returns the errors for a dotted name in a file and in an override."""
    in_file = tomllib.loads(f"{name} = 1")
    texts = []
    for values, overrides in ((DATA | in_file, []), (DATA, [f"{name}=1"])):
        with pytest.raises(ConfigurationError) as raised:
            from_mapping(values, overrides)
        texts.append(str(raised.value))
    return texts


@pytest.mark.parametrize(
    ("guess", "meant"),
    [
        ("epsilon", "mechanism.target_epsilon?"),
        ("data.epsilon", "mechanism.target_epsilon?"),
        ("privacy.epsilon", "mechanism.target_epsilon?"),
        ("learner.Epsilom", "mechanism.target_epsilon?"),
        ("updates.epsilon", "updates.central_epsilon?"),
        ("data.path", "data.csv?"),
        ("file", "data.csv?"),
        ("topology.file", "topology.path?"),
        ("output.path", "option --out"),
        ("seed", "option --seed"),
        ("data.seed", "option --seed"),
        ("run.engine", "option --engine"),
        ("out", "option --out"),
        ("data.size", "data.peers?"),
        ("data.holdout", "data.test_share?"),
        ("clusters.min_cluster_size", "clusters.minimum_size?"),
        ("data.num_clients", "data.peers?"),
        ("data.num_peer", "data.peers?"),
        ("learner.clasifier", "learner.model?"),
        ("data.quorum", "exchange.quorum?"),
        ("conditions.dropout_rate", "conditions.leaving?"),
        ("data.pth", "data.csv?"),
        ("data.dataset", "data.name?"),
        ("clusters.k", "clusters.count?"),
        ("clusters.degree", "topology.degree?"),
        ("topology.p", "the keys are kind"),
        ("mechanism", "mechanism.kind?"),
        ("clusters.xyz", "the keys are count, minimum_size, size; other settings allow pixels"),
        ("clusters.method", "the keys are count, minimum_size, size; other settings allow pixels"),
        ("xyz", "the sections are data, clusters, "),
    ],
)
def test_guess_leads_to_its_meaning(guess, meant):
    for text in complaints(guess):
        assert meant in text
        assert "policy.epsilon" not in text


@pytest.mark.parametrize("setting", SETTINGS, ids=lambda setting: setting.name)
def test_each_common_word_leads_to_its_key(setting):
    for word in filter(None, (setting.name, setting.long_name, setting.option[2:])):
        for text in (*complaints(word), *complaints(f"output.{word}")):
            assert f"did you mean {setting.key}? It is the " in text


def test_a_key_of_the_same_section_comes_first_if_it_is_only_misspelt():
    for text in complaints("policy.epsilom"):
        assert text.endswith("did you mean policy.epsilon? It is the largest epsilon that a peer accepts")


def test_an_offer_that_is_easily_mistaken_says_what_it_means():
    for text in complaints("mechanism.dropout"):
        assert text.endswith(
            "did you mean conditions.leaving? It is the share of the peers that drop out."
            " Or mechanism.tolerated_loss? It is the share of a cluster that may be missing, which makes nobody leave"
        )


@pytest.mark.parametrize(
    ("command", "ending"),
    [
        ("federate --set epsilon=1", "did you mean updates.central_epsilon? It is the epsilon to guarantee"),
        ("learner --set peers=5", "did you mean exchange.quorum? It is the number of peers"),
        ("compare --set latency=1", "given; no key sets the mean delay of a message in seconds here"),
        ("sweep iris --vary colluders=1,2", "from `account --colluders 2 --cluster-size 20 --flip 0.1`"),
        ("sweep iris --mechanism masked_counts --vary colluders=1,2", "may help the learner in masked counts"),
        ("run --engine population --set latency=1", "can be set only with --engine virtual or --engine processes"),
        ("run --set mechanism.flor=0.1", "mechanism.floor can be set only with mechanism.kind cluster_rr"),
        ("run --flip 0.1 --set eps=1", "the epsilon to guarantee can be set only without --flip"),
        ("run --peers 9 --set clients=5", "the number of peers is already set by --peers"),
        ("compare --set conditions.xyz=1", "no key of this section has an effect here"),
    ],
)
def test_only_a_key_that_the_call_takes_is_offered(capsys, command, ending):
    assert main(command.split()) == 2
    assert capsys.readouterr().err.endswith(f"{ending}\n")


def test_every_key_of_a_meaning_exists():
    assert {name for meaning in MEANINGS for name in meaning.names.split() if "." in name} <= set(KEYS)


def test_seed_in_a_file_is_not_reported_as_a_fault_of_the_option(tmp_path, capsys):
    (tmp_path / "mine.toml").write_text('seed = 3\n[data]\nname = "iris"\n')
    assert main(["run", str(tmp_path / "mine.toml")]) == 2
    assert capsys.readouterr().err.endswith(": configuration: seed is no key; a simulation has the option --seed\n")


def test_one_error_names_all_unknown_keys():
    guessed = {"dataset": "iris", "peers": 60, "seed": 1, "zzz": 1, "mechanism": {"epsilon": 0.5}}
    others = "peers, seed, zzz, mechanism.epsilon$"
    with pytest.raises(ConfigurationError, match=rf"^dataset: no such key; did you mean data.name.* unknown: {others}"):
        from_mapping(guessed)
