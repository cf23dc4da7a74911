"""The words that users try for our settings, and the ``hint`` for an unknown key, option or argument.

Users often spell well, but expect a setting under the name that another library or another paper gives it. The most
similar spelling then misleads: the only key named ``epsilon`` is a peer's limit, and the only one named ``path``
belongs to the topology. So a hint goes by the table of meanings first, and by spelling only then.

A hint says what each offer means, because a user who took ``mechanism.tolerated_loss`` for a rate of dropouts would get
a result in which nobody has dropped out. A setting that needs another engine or mechanism than that of the
call is not offered, because the call would refuse it. The hint says what it needs instead.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from p2p_labeldp.user_io.remedies import Wording, joined, with_options


class SettingMeaning(NamedTuple):
    """Something that a user may want to set. Its lists of words are separated by spaces.

    Args:
        names: Our arguments and options for it, and then our keys. A hint offers the first one that the caller takes.
        text: What it is.
        words: The other words that users try for it. ``clusters:k`` is the word ``k`` in that section only.
        otherwise: What to say if the caller takes none of the names.
        fallback: The name of the meaning that is offered in its place then.
        answers: The whole hint for some callers, which are named as for ``hint``.
    """

    names: str
    text: str
    words: str = ""
    otherwise: str = ""
    fallback: str = ""
    answers: Mapping[str, str] = {}

    def answer_for(self, caller: str) -> str:
        return next((answer for callers, answer in self.answers.items() if caller in callers.split()), "")


_DROPPING_OUT = "dropout drop_out dropped attrition churn failure fail unavailable missing"
_OFFLINE = "offline disconnect disconnection unreliable intermittent"
_OF_PEERS = "client_drop peer_drop node_drop client_loss peer_loss node_loss"
_COLLUDING = "colluders colluder collusion collude colluding coalition"
_BREAKING_RULES = "byzantine corrupt corrupted corruption malicious dishonest compromised adversaries attackers sybil"
_EVERY_ROW = "every row is a peer, so give as many rows as you want peers"
_IN_EXAMPLE = {
    "peer": "features and label are in a JSON file, which is the first argument; `p2p-labeldp examples` writes such"
    " files"
}
_FIRST_ARGUMENT = _IN_EXAMPLE | {
    "run sweep compare measure deploy learner federate look examples": "give it as the first argument, with no option"
}

_OF_FAULTS_AND_NOISE = (
    SettingMeaning(
        "loss message_loss conditions.message_loss",
        "the share of the messages that are lost",
        "packet_loss packet_drop message_drop msg_loss drop lost lossy",
    ),
    SettingMeaning(
        "delay latency conditions.delay", "the mean delay of a message in seconds", "jitter rtt lag ping straggler slow"
    ),
    SettingMeaning(
        "outage_share conditions.outage_share",
        "the share of the time for which a peer is offline",
        f"outage downtime {_OFFLINE}",
    ),
    SettingMeaning(
        "leaving conditions.leaving",
        "the share of the peers that drop out",
        f"{_DROPPING_OUT} {_OFFLINE} leave leaver crash quit drop straggler {_OF_PEERS} participation turnout",
    ),
    SettingMeaning(
        "tolerated_loss mechanism.tolerated_loss",
        "the share of a cluster that may be missing, which makes nobody leave",
        f"{_DROPPING_OUT} loss tolerance dropout_tolerance max_dropout",
    ),
    SettingMeaning(
        "colluders",
        "the number of members that may help the learner",
        f"{_COLLUDING} {_BREAKING_RULES}",
        otherwise="in resampling, epsilon against members who help the learner comes from "
        + Wording(
            "`account --colluders 2 --cluster-size 20 --flip 0.1`",
            python="`account(colluders=2, cluster_size=20, flip=0.1, adversary='curious')`",
        ),
    ),
    SettingMeaning(
        "mechanism.colluders",
        "the number of members that may help the learner in masked counts",
        f"{_COLLUDING} {_BREAKING_RULES}",
    ),
    SettingMeaning(
        "colluding_share colluding mechanism.colluding_share",
        "the share of malicious members that masked sums tolerate",
        f"{_COLLUDING} {_BREAKING_RULES}",
    ),
    SettingMeaning(
        "flip flip_probability mechanism.flip_probability",
        "the probability that a label is flipped",
        "flipping noise label_noise noise_multiplier f p mechanism:f mechanism:p",
        answers={
            "compare compare()": with_options(
                "all mechanisms are compared at the same epsilon, so use {}", "--epsilon"
            ),
            "plan()": "it finds the flip probability for epsilon=; `account` takes one, and finds its epsilon",
        },
    ),
)
"""Other simulators also use these words within longer names, such as ``byzantine_clients``."""

MEANINGS = (
    *_OF_FAULTS_AND_NOISE,
    SettingMeaning(
        "epsilon target_epsilon mechanism.target_epsilon updates.central_epsilon",
        "the epsilon to guarantee",
        "eps ε max_epsilon privacy privacy_budget noise noise_multiplier epsilon_target mechanism:target updates:noise",
        fallback="max_epsilon",
        answers={
            "audit audit()": with_options(
                "it measures the epsilon of {}; {} is the target of another {}", "--flip", "--epsilon", "--mechanism"
            ),
            "account()": "it finds the epsilon of flip=; `plan` takes an epsilon, and finds its flip probability",
            "Accountant()": "give budget= for the epsilon that all releases may spend together",
        },
    ),
    SettingMeaning("max_epsilon policy.epsilon", "the largest epsilon that a peer accepts"),
    SettingMeaning(
        "epsilons",
        "a list of epsilons to compare",
        otherwise=Wording("`compare --epsilons`", python="`compare(epsilons=[...])`") + " tries several values",
    ),
    SettingMeaning(
        "vary",
        "the settings to vary, with their values",
        otherwise=Wording("`sweep --vary`", python="`sweep(vary={...})`") + " tries several values",
    ),
    SettingMeaning(
        "delta max_delta updates.delta",
        "the delta of the guarantee",
        "δ target_delta",
        otherwise="only masked feature sums have mechanism.delta; in resampling, delta is 1/s^2 for s members",
        fallback="cluster_size",
    ),
    SettingMeaning("exchange.quorum", "the number of peers that the learner waits for", "quorum"),
    SettingMeaning(
        "peers nodes population data.peers exchange.quorum",
        "the number of peers",
        "peer node client participant people user parties device sample row data:size data:count",
        fallback="cluster_size",
        answers={
            "audit audit()": with_options("it audits one cluster, so use {} for its members", "--cluster-size"),
            "measure measure()": "the key data.peers is the number of rows that train the models; "
            + with_options("{} means the real peers in one round", "--peers"),
            "release_labels()": f"{_EVERY_ROW}; peers= takes their ids",
            "LabelDPClassifier()": _EVERY_ROW,
        },
    ),
    SettingMeaning("cluster_size sizes size members clusters.size", "the number of peers in a cluster", "group_size"),
    SettingMeaning(
        "clusters clusters.count",
        "the number of clusters",
        "cluster k clusters:k clusters:n clusters:number",
        fallback="cluster_size",
    ),
    SettingMeaning(
        "groups data.groups",
        "the given cluster of each row",
        "group group_by clusters:groups",
        otherwise="only `run`, `sweep` and `compare` take your own clusters",
    ),
    SettingMeaning(
        "minimum_size clusters.minimum_size policy.minimum_size",
        "the size of the smallest cluster",
        "min_size min_cluster_size minimum_cluster_size",
    ),
    SettingMeaning(
        "adversary rule exchange.adversary",
        "the kind of learner, curious or malicious",
        "threat_model threat attacker trust_learner malicious",
        fallback="trust_learner",
    ),
    SettingMeaning("trust_learner", "the consent to a round that protects only against a curious learner"),
    SettingMeaning(
        "mechanism mechanism.kind", "the mechanism that protects the labels", "kind mechanism:name mechanism:type"
    ),
    SettingMeaning("exchange exchange.kind", "the way in which the members of a cluster exchange their labels"),
    SettingMeaning(
        "topology topology.kind", "the graph of the peers' first contacts", "graph topology:name topology:type"
    ),
    SettingMeaning("topology.path", "the file with the links of that graph", "topology:file"),
    SettingMeaning("learner", "the address of the learner", "server server_address"),
    SettingMeaning("listen", "the address at which this party listens", "host port address server server_address"),
    SettingMeaning(
        "model estimator learner.model updates.model",
        "the kind of model",
        "base_estimator classifier clf learner learner:name learner:kind learner:type",
        answers={
            "release_labels()": "it trains no model; fit yours to X and y of the result, or use LabelDPClassifier"
        },
    ),
    SettingMeaning(
        "sample_weight",
        "the weight of each row",
        answers={"LabelDPClassifier.fit()": "it takes no weights, because they can reveal the labels"},
    ),
    SettingMeaning(
        "rounds epochs updates.rounds",
        "the number of rounds of training",
        "round",
        otherwise="each label is released once, so there is one round; private updates, as in `federate`, have several",
    ),
    SettingMeaning(
        "sampling_rate sampling updates.sampling_rate",
        "the probability that a peer takes part in a round",
        "participation client_fraction fraction_fit",
        otherwise="only private updates, as in `federate`, have a rate at which peers are sampled",
    ),
    SettingMeaning("updates.learning_rate", "the size of the learner's step in private updates", "lr step_size"),
    SettingMeaning("test_size data.test_share", "the share of the rows held out", "test_fraction holdout"),
    SettingMeaning("y", "the label of each row", "label target", answers=_IN_EXAMPLE),
    SettingMeaning(
        "label data.label",
        "the label, or the name of its column",
        "y target label_column target_column column",
        answers=_IN_EXAMPLE,
    ),
    SettingMeaning("X features", "the features", "x", answers=_IN_EXAMPLE),
    SettingMeaning("data X features", "the table of rows", "frame df dataframe", answers=_FIRST_ARGUMENT),
    SettingMeaning(
        "data table file data.csv",
        "the file of your table",
        "csv filename path",
        fallback="X",
        answers=_FIRST_ARGUMENT,
    ),
    SettingMeaning(
        "data data.name",
        "the name of a built-in data set",
        "dataset data_set name",
        fallback="X",
        answers=_FIRST_ARGUMENT,
    ),
    SettingMeaning(
        "config name_or_path data", "the configuration", "configuration file filename path", answers=_FIRST_ARGUMENT
    ),
    SettingMeaning("settings set overrides", "the way to set any key of the configuration", "options"),
    SettingMeaning(
        "seed random_state seeds",
        "the seed of a simulation",
        "random_seed rng",
        answers={
            "key": Wording("a simulation has the option --seed", python="a simulation has the argument seed"),
            "vary": with_options("every point gets the same seeds; choose their number with {}", "--trials"),
            "learner manifest deploy peer open_round() take_part()": "a real round has no seed, because a seed would"
            " reveal every flip",
        },
    ),
    SettingMeaning(
        "trials",
        "the number of repetitions",
        "repeats repetitions runs rounds",
        answers={"vary": with_options("every point has the same number of runs; choose it with {}", "--trials")},
    ),
    SettingMeaning("jobs", "the number of processes that work at once", "workers processes threads"),
    SettingMeaning(
        "engine",
        "the way in which a round is simulated",
        answers={
            "key": Wording("`run` has the option --engine", python="`simulate` has the argument engine"),
            "vary": with_options("one engine runs all points; choose it with {}", "--engine"),
        },
    ),
    SettingMeaning(
        "out",
        "the place where the result is saved",
        "output out_dir output_dir directory save save_to output:path output:file output:dir",
        answers={
            "key": Wording("`run` has the option --out", python="the command `run` saves a whole run"),
            "simulate()": "save the result's model with joblib.dump(run.as_classifier(), FILE), and its table with"
            " run.frame().to_csv(FILE); the command `run` saves a whole run",
            "federate()": "call save(DIRECTORY) on the result",
            "compare() audit() account() plan()": "call frame().to_csv(FILE) on the result to save it",
        },
    ),
)
"""If a word has several meanings, their order here is that of the hint."""


def _by_word() -> dict[str, list[SettingMeaning]]:
    found: dict[str, list[SettingMeaning]] = {}
    for meaning in MEANINGS:
        for word in dict.fromkeys(f"{meaning.names} {meaning.words}".split()):
            found.setdefault(word, []).append(meaning)
    return found


WORDS = _by_word()
_VAGUE_WORDS = ("kind", "name", "method", "k", "p", "f")
"""Their meaning depends on their section, so that in one section they never stand for a key of another."""
_MEASURES = "rate|prob|probability|fraction|frac|share|ratio|percent|pct|level"
_AROUND_A_WORD = re.compile(rf"^(n|num|number_of|{_MEASURES})_|_(count|ms|{_MEASURES})$")
_LIKENESS = 0.8


def hint(unknown: str, taken: Mapping[str, str], keys: Mapping[str, str], *, caller: str, section: str = "") -> str:
    """Returns what an unknown name can mean, and nothing if no meaning is close.

    Args:
        unknown: The name of the key, option or argument.
        taken: The names and keys that the caller takes, each with the way to write it, such as ``--cluster-size``.
        keys: The keys that the caller reads, each with the reason why this call cannot take it, if there is one.
        caller: A command such as ``run``, a function such as ``plan()``, ``key``, or ``vary`` for a varied setting.
        section: The section in which an unknown key stands.
    """
    word = unknown.lower().replace("-", "_").lstrip("_")
    hints = (_offered(meant, taken, keys, caller, section) for meant in _guesses(word, taken, section) if meant)
    return next(filter(None, hints), "")


def _guesses(word: str, taken: Mapping[str, str], section: str) -> Iterator[Sequence[SettingMeaning]]:
    """Yields what a word can mean: by the table, as a key of another section, as a misspelling, and by its parts."""
    from difflib import get_close_matches  # only now, because every peer imports this module

    yield WORDS.get(f"{section}:{word}", ())
    if section and word in _VAGUE_WORDS:
        return
    bare = _AROUND_A_WORD.sub("", word)  # clients for num_clients
    if meant := _in_table(word) or _in_table(bare):
        yield meant
    else:
        yield [_exactly(key) for key in taken if word in (key, key.replace(".", "_"), key.partition(".")[2])][:1]

    beside = {name.rpartition(".")[2]: [_exactly(name)] for name in taken if name.rpartition(".")[0] == section}
    known = {other: meant for other, meant in WORDS.items() if other.isidentifier()} | beside
    for spelling in (word, bare):
        yield from (known[one] for one in get_close_matches(spelling, known, n=1, cutoff=_LIKENESS))

    parts = (_in_table(part) for part in bare.replace("drop_out", "dropout").split("_") if len(part) > 1)
    yield from (meant for meant in parts if meant and meant[0] in _OF_FAULTS_AND_NOISE)


def _in_table(word: str) -> Sequence[SettingMeaning]:
    return WORDS.get(word) or WORDS.get(word.removesuffix("s"), ())


def _exactly(name: str) -> SettingMeaning:
    """Returns the meaning of one of our own names. It has no text if the table does not have that name."""
    meaning = next((one for one in MEANINGS if name in one.names.split()), SettingMeaning(name, ""))
    return meaning._replace(names=name)


def _offered(
    meant: Sequence[SettingMeaning], taken: Mapping[str, str], keys: Mapping[str, str], caller: str, section: str
) -> str:
    """Speaks of two meanings at most. If the caller lacks the usual one, the hint begins by saying so."""

    def name_of(meaning: SettingMeaning) -> str:
        names = sorted(meaning.names.split(), key=lambda name: name.rpartition(".")[0] != section)
        return next((name for name in names if name in taken and not meaning.answer_for(caller)), "")

    def written(meaning: SettingMeaning) -> str:
        name = name_of(meaning)
        return taken[name] if name and not _why_refused(name, keys) else ""

    usual = meant[0]
    if answer := usual.answer_for(caller):
        return answer
    barred = [one for one in meant if name_of(one) and not written(one)]
    if usual.fallback and not barred and not any(map(written, meant)):
        meant = WORDS[usual.fallback]
    offers: dict[str, str] = {}
    for meaning in filter(written, meant):
        offers.setdefault(written(meaning), meaning.text)
    questions = [f"{words}?" + (text and f" It is {text}") for words, text in offers.items()]

    lack = "" if written(usual) else usual.otherwise or _about_missing_key(usual, taken)
    if barred and (barred[0] is usual or not (lack or offers)):
        subject = barred[0].text or barred[0].names
        lack = f"{subject}{', ' if ',' in subject else ' '}" + _why_refused(name_of(barred[0]), keys)
    offered = ". Or ".join(questions[: 1 if lack else 2])
    return joined("; ", filter(None, (lack, offered and f"did you mean {offered}")))


def _why_refused(name: str, keys: Mapping[str, str]) -> str:
    """Returns why the call cannot take a key, or the option or argument that sets it; nothing if it can."""
    if "." in name or name == "data":  # that argument also takes a whole configuration
        return keys.get(name, "")
    own = [key for meaning in MEANINGS if name in meaning.names.split() for key in meaning.names.split()]
    return next((keys[key] for key in (*own, f"data.{name}") if key in keys), "")


def _about_missing_key(meaning: SettingMeaning, taken: Mapping[str, str]) -> str:
    """Only a caller with keys is known to lack a setting. Any other can have it under a name that the table lacks."""
    has_keys = "." in meaning.names and any("." in name for name in taken)
    return f"no key sets {meaning.text} here" if has_keys else ""
