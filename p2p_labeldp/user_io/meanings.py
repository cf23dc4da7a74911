"""The words that users try for our settings, and what each can mean. All hints use this one table.

Users often spell well, but expect a setting under the name that another library or another paper gives it. So a hint
for an unknown key, option or argument goes by meaning first, and by spelling only then. A word can have several
meanings, and the usual one comes first. A hint says what each offer means, because a user who took
``mechanism.tolerated_loss`` for a rate of dropouts would get a result in which nobody has dropped out.

The table does not say which command takes what. ``config.hint_checks`` asks the checks of the settings for that.
"""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from p2p_labeldp.user_io.remedies import Wording, joined


class SettingMeaning(NamedTuple):
    """Something that a user may want to set. Its lists of words are separated by spaces.

    Args:
        names: Our own names for it as an argument or option, the closest first.
        text: What it is, if its names do not say that.
        keys: The keys of the configuration that can set it.
        words: The other words that users try for it.
        lead: What to say where it cannot be set.
        fallback: The name of the meaning that is offered in its place there.
    """

    names: str
    text: str = ""
    keys: tuple[str, ...] = ()
    words: str = ""
    lead: str = ""
    fallback: str = ""

    @property
    def name(self) -> str:
        return self.names.split()[0]


_DROPPING_OUT = "dropout drop_out dropped attrition churn failure fail unavailable missing"
_OFFLINE = "offline disconnect disconnection unreliable intermittent"
_OF_PEERS = "client_drop peer_drop node_drop client_loss peer_loss node_loss"
_COLLUDING = "colluder collusion collude colluding coalition"
_BREAKING_RULES = "byzantine corrupt corrupted corruption malicious dishonest compromised adversaries attackers sybil"
_ACCOUNT = "in resampling, epsilon against members who help the learner comes from " + Wording(
    "`account --colluders 2 --cluster-size 20 --flip 0.1`",
    python="`account(colluders=2, cluster_size=20, flip=0.1, adversary='curious')`",
)

_OF_FAULTS_AND_NOISE = (
    SettingMeaning(
        "loss message_loss",
        "the share of the messages that are lost",
        ("conditions.message_loss",),
        "packet_loss packet_drop message_drop msg_loss drop lost lossy",
    ),
    SettingMeaning(
        "delay latency",
        "the mean delay of a message in seconds",
        ("conditions.delay",),
        "jitter rtt lag ping straggler slow",
    ),
    SettingMeaning(
        "outage_share",
        "the share of the time for which a peer is offline",
        ("conditions.outage_share",),
        f"outage downtime {_OFFLINE}",
    ),
    SettingMeaning(
        "leaving",
        "the share of the peers that drop out",
        ("conditions.leaving",),
        f"{_DROPPING_OUT} {_OFFLINE} leave leaver crash quit drop straggler {_OF_PEERS} participation turnout",
    ),
    SettingMeaning(
        "tolerated_loss",
        "the share of a cluster that may be missing, which makes nobody leave",
        ("mechanism.tolerated_loss",),
        f"{_DROPPING_OUT} loss tolerance dropout_tolerance max_dropout",
    ),
    SettingMeaning(
        "colluders",
        "the number of members that may help the learner",
        ("mechanism.colluders",),
        f"{_COLLUDING} {_BREAKING_RULES}",
        lead=_ACCOUNT,
    ),
    SettingMeaning(
        "colluding_share colluding",
        "the share of malicious members that masked sums tolerate",
        ("mechanism.colluding_share",),
        f"colluders {_COLLUDING} {_BREAKING_RULES}",
    ),
    SettingMeaning(
        "flip flip_probability",
        "the probability that a label is flipped",
        ("mechanism.flip_probability",),
        "flipping noise label_noise noise_multiplier f p",
    ),
)
"""Other simulators also use these words within longer names, such as ``byzantine_clients``."""

MEANINGS = (
    *_OF_FAULTS_AND_NOISE,
    SettingMeaning(
        "epsilon target_epsilon max_epsilon",
        "the epsilon to guarantee",
        ("mechanism.target_epsilon", "updates.central_epsilon"),
        "eps ε privacy privacy_budget noise noise_multiplier",
    ),
    SettingMeaning(
        "delta max_delta",
        "the delta of the guarantee",
        ("updates.delta", "mechanism.delta"),
        "δ target_delta",
        lead="in resampling, delta is 1/s^2 for a cluster of s members",
        fallback="cluster_size",
    ),
    SettingMeaning(
        "peers nodes population",
        "the number of peers",
        ("data.peers", "exchange.quorum"),
        "peer node client participant people user parties device sample row",
        fallback="cluster_size",
    ),
    SettingMeaning(
        "cluster_size sizes size members",
        "the number of peers in a cluster",
        ("clusters.size",),
        "group_size cluster_sizes",
    ),
    SettingMeaning("clusters", "the number of clusters", ("clusters.count",), "cluster k", fallback="cluster_size"),
    SettingMeaning(
        "minimum_size",
        "the size of the smallest cluster",
        ("clusters.minimum_size",),
        "min_size min_cluster_size minimum_cluster_size",
    ),
    SettingMeaning(
        "adversary rule",
        "the kind of learner, curious or malicious",
        ("exchange.adversary",),
        "threat_model threat attacker trust_learner malicious",
    ),
    SettingMeaning("trust_learner", words="adversary threat_model threat"),
    SettingMeaning("mechanism", "the mechanism that protects the labels", ("mechanism.kind",)),
    SettingMeaning("topology", "the graph of the peers' first contacts", ("topology.kind",), "graph"),
    SettingMeaning(
        "model estimator", "the kind of model", ("learner.model", "updates.model"), "base_estimator classifier clf"
    ),
    SettingMeaning(
        "rounds epochs",
        "the number of rounds",
        ("updates.rounds",),
        "round",
        lead="each label is released once, so there is one round; `federate` trains in several",
    ),
    SettingMeaning(
        "sampling_rate",
        "the probability that a peer takes part in a round",
        ("updates.sampling_rate",),
        "participation client_fraction fraction_fit",
    ),
    SettingMeaning("test_size", "the share of the rows held out", ("data.test_share",), "test_fraction holdout"),
    SettingMeaning(
        "label y", "the label of each row", ("data.label",), "labels target label_column target_column column"
    ),
    SettingMeaning(
        "data table file config name_or_path directory",
        words="dataset data_set csv filename path frame df dataframe configuration name",
        fallback="X",
    ),
    SettingMeaning("X features", words="x"),
    SettingMeaning("seed random_state seeds", words="random_seed rng"),
    SettingMeaning("trials", words="repeats repetitions runs"),
    SettingMeaning("learner", words="server server_address"),
    SettingMeaning("listen", words="host port address server server_address"),
    SettingMeaning("settings set overrides", words="options"),
    SettingMeaning("out", words="output out_dir output_dir directory save save_to"),
)
"""If a word has several meanings, their order here is that of the hint."""


def _by_word() -> dict[str, list[SettingMeaning]]:
    found: dict[str, list[SettingMeaning]] = {}
    for meaning in MEANINGS:
        for word in f"{meaning.names} {meaning.words}".split():
            found.setdefault(word, []).append(meaning)
    return found


BY_NAME = {meaning.name: meaning for meaning in MEANINGS}
WORDS = _by_word()
_MEASURES = "rate|prob|probability|fraction|frac|share|ratio|percent|pct|level"
_AROUND_A_WORD = re.compile(rf"^(n|num|number_of|{_MEASURES})_|_(count|ms|{_MEASURES})$")
_MOST_OFFERS = 2


class HintOffer(NamedTuple):
    """The ``words`` to type for a meaning, with all that they need. Without words, ``text`` says why there are none."""

    words: str = ""
    text: str = ""
    needs: str = ""

    @property
    def explained(self) -> str:
        return self.words + self.needs + (self.text and f" for {self.text}")


def bare(name: str) -> str:
    """Returns a name without what only says how it is counted, such as ``clients`` for ``num-clients``."""
    return _AROUND_A_WORD.sub("", name.lower().replace("-", "_").lstrip("_"))


def meanings_of(name: str) -> list[SettingMeaning]:
    """Returns what a correctly spelt name can mean, the usual meaning first."""
    word = bare(name)
    spellings = (name.lower().replace("-", "_"), word, word.removesuffix("s"))
    return next((WORDS[spelling] for spelling in spellings if spelling in WORDS), [])


def meanings_within(name: str) -> list[SettingMeaning]:
    """Returns the meanings of the first part of a longer name that is a word for a fault or for noise."""
    word = bare(name).replace("drop_out", "dropout")
    of_parts = (meanings_of(part) for part in word.split("_") if len(part) > 1)
    return next((found for found in of_parts if found and found[0] in _OF_FAULTS_AND_NOISE), [])


def offers_for(meanings: Sequence[SettingMeaning], offer_of: Callable[[SettingMeaning], HintOffer]) -> list[HintOffer]:
    """Returns the offer of the usual meaning, even if it has no words, and then the other offers that have some."""
    if not meanings:
        return []
    usual, *others = map(offer_of, meanings)
    if not usual.words and meanings[0].lead:
        usual = HintOffer(text=meanings[0].lead)
    if not any(offer.words for offer in (usual, *others)) and meanings[0].fallback:
        others = [offer_of(BY_NAME[meanings[0].fallback])]
    accepted = {offer.words: offer for offer in others if offer.words and offer.words != usual.words}
    return [usual, *accepted.values()][:_MOST_OFFERS]


def sentence(offers: Sequence[HintOffer], verb: str) -> str:
    """Returns a hint that begins with the reason why the usual meaning is not offered, if there is one."""
    reasons = [offer.text for offer in offers if offer.text and not offer.words]
    accepted = [offer.explained for offer in offers if offer.words]
    return joined("; ", [*reasons, f"{verb} " + joined(", or ", accepted)] if accepted else reasons)
