"""The caller's groups become the clusters of their own rows, on every engine."""

import pickle
import warnings
from pathlib import Path

import numpy as np
import pytest
from sklearn.cluster import AgglomerativeClustering, KMeans
from sklearn.datasets import load_breast_cancer
from sklearn.ensemble import GradientBoostingClassifier
from sklearn.mixture import GaussianMixture
from sklearn.preprocessing import scale
from support import depth

from p2p_labeldp import Accountant, ConfigurationError, LabelDPClassifier, load, release_labels, run, simulate
from p2p_labeldp.data.user_tables.disclosure.revealing_groups import about_groups
from p2p_labeldp.errors import PrivacyError

pd = pytest.importorskip("pandas")
pytestmark = pytest.mark.usefixtures("own_state")

RANDOM = np.random.default_rng(0)
X = RANDOM.normal(size=(60, 2))
FRAME = pd.DataFrame(X, columns=["age", "marker"])
EQUAL_ROWS = np.sign(X)
Y = RANDOM.choice(["ill", "well"], size=60)
IDS = RANDOM.permutation(np.repeat([0, 1, 2], [30, 18, 12]))
SMALL = {"minimum_size": 3}
GROUPS = np.array(["clinic east", "clinic north", "clinic west"])[IDS]


def check_clusters(done):
    """Checks the cluster of each report, whose row is recognised by its first feature."""
    id_of_row = dict(zip(X[:, 0], IDS, strict=True))
    assert done.noisy.clusters.tolist() == [id_of_row[value] for value in done.noisy.features[:, 0]]
    assert done.result.outcomes == {"reported": done.result.peers}


@pytest.mark.medium
@pytest.mark.parametrize("seed", [None, 1])
@pytest.mark.parametrize("form", [np.array, list, pd.Series, pd.Categorical])
def test_groups_follow_their_rows_and_small_ones_are_not_merged(form, seed):
    done = simulate(X=X, y=Y, groups=form(GROUPS), seed=seed, **SMALL, settings={"data.peers": 45})
    check_clusters(done)
    assert len(done.predict(X + 1)) == len(X)
    assert b"clinic" not in pickle.dumps(done)


@pytest.mark.slow
@pytest.mark.parametrize("engine", depth.cases(["virtual", "processes"], usual=["virtual"]))
@pytest.mark.parametrize("arguments", [{}, {"adversary": "malicious"}, {"mechanism": "masked_counts"}], ids=str)
def test_real_peers_give_the_reports_of_the_population_engine(engine, arguments):
    arrays, peers = (
        simulate(X=X, y=Y, groups=GROUPS, seed=1, engine=one, **arguments) for one in ("population", engine)
    )
    check_clusters(peers)
    assert peers.noisy.labels.tolist() == arrays.noisy.labels.tolist()
    assert peers.result.views == arrays.result.views


@pytest.mark.slow
@pytest.mark.parametrize("mechanism", ["resampling", "masked_counts"])
def test_a_few_processes_give_the_reports_of_the_population_engine(mechanism):
    """Each peer is a process, so the usual depth runs these small rounds instead of the three above."""
    rows = np.concatenate([np.flatnonzero(group == IDS)[:size] for group, size in enumerate((5, 4, 3))])
    given = {"X": X[rows], "y": Y[rows], "groups": GROUPS[rows], "mechanism": mechanism, "test_size": 0, "seed": 1}
    arrays, peers = (simulate(**given, engine=engine) for engine in ("population", "processes"))
    check_clusters(peers)
    assert peers.noisy.labels.tolist() == arrays.noisy.labels.tolist()
    assert peers.result.views == arrays.result.views


@pytest.mark.medium
@pytest.mark.parametrize("features", [X, FRAME], ids=["array", "frame"])
def test_rows_without_a_label_need_no_group(features):
    has_label = np.arange(60) % 10 > 0
    given = {"y": np.where(has_label, Y, None), "groups": np.where(has_label, GROUPS, None)}
    check_clusters(simulate(X=features, **given, **SMALL, settings={"data.leave_out": ["rows without a label"]}))


def test_a_group_that_is_held_out_whole_gets_no_cluster():
    is_peer = np.isin(X[:, 0], simulate(X=X, y=Y).noisy.features[:, 0])
    check_clusters(simulate(X=X, y=Y, groups=np.where(is_peer, IDS, -1), **SMALL))


@pytest.mark.medium
def test_the_clusters_of_equal_rows_show_neither_the_order_of_the_lines_nor_the_labels():
    by_label = np.argsort(Y)
    tables = [(EQUAL_ROWS, Y, IDS), (EQUAL_ROWS[by_label], Y[by_label], IDS[by_label]), (EQUAL_ROWS, Y[::-1], IDS)]
    clusters = {tuple(simulate(X=rows, y=y, groups=groups, **SMALL).noisy.clusters) for rows, y, groups in tables}
    assert len(clusters) == 1


@pytest.mark.slow
def test_real_peers_separate_equal_rows_only_by_a_column():
    with pytest.raises(ConfigurationError, match=r"^groups: rows with equal features .* add the groups to X"):
        simulate(X=EQUAL_ROWS, y=Y, groups=IDS, engine="virtual", **SMALL)
    done = simulate(X=np.column_stack([EQUAL_ROWS, IDS]), y=Y, groups=IDS, engine="virtual", **SMALL)
    assert done.noisy.clusters.tolist() == done.noisy.features[:, 2].tolist()


def test_a_series_whose_index_disagrees_is_refused():
    shuffled = FRAME.assign(y=Y, group=GROUPS).sample(frac=1, random_state=0)
    check_clusters(simulate(X=shuffled[FRAME.columns], y=shuffled["y"], groups=shuffled["group"], **SMALL))
    for function in (simulate, release_labels):
        with warnings.catch_warnings(action="ignore"), pytest.raises(ConfigurationError, match=r"groups\.loc\[X"):
            function(X=FRAME, y=Y, groups=shuffled["group"], seed=0)
    check_clusters(simulate(X=FRAME, y=Y, groups=shuffled["group"].loc[FRAME.index], **SMALL))


@pytest.mark.medium
@pytest.mark.parametrize("function", [simulate, release_labels])
@pytest.mark.parametrize("groups", [Y, np.char.add(Y, (IDS > 0).astype(str))], ids=["the classes", "parts of them"])
def test_groups_that_reveal_the_label_are_refused(function, groups):
    with warnings.catch_warnings(action="ignore"):
        with pytest.raises(PrivacyError, match=r"^groups: the groups alone reveal almost every label"):
            function(X=X, y=Y, groups=groups)
        function(X=X, y=Y, groups=groups, seed=0)


def test_a_group_of_one_class_is_refused_unless_the_features_explain_it():
    features, labels = load_breast_cancer(return_X_y=True)
    wards = np.arange(len(labels)) % 3
    wards[(wards == 0) & (labels == 0)] = 3
    assert about_groups(wards, features, labels, kept=())
    assert about_groups(labels, features, labels, kept=())
    assert not about_groups(KMeans(8, random_state=0).fit_predict(features), features, labels, kept=())


@pytest.mark.parametrize("share", [0.7, 0.9])
def test_a_ward_with_most_cases_is_refused_although_the_features_find_the_cases(share):
    features, labels = load_breast_cancer(return_X_y=True)
    ward = (labels == 0) & (np.random.default_rng(0).random(len(labels)) < share)
    assert about_groups(ward.astype(int), features, labels, kept=())


def test_a_small_ward_of_rare_cases_is_refused_beside_a_large_group():
    random = np.random.default_rng(0)
    labels = (random.random(3000) < 0.04).astype(int)
    features = random.normal(size=(3000, 4)) + 1.2 * labels[:, None]
    assert about_groups(labels * (random.random(3000) < 0.25), features, labels, kept=())


@pytest.mark.parametrize("clustering", [GaussianMixture(3, random_state=0), AgglomerativeClustering(3)], ids=repr)
def test_pure_clusters_of_other_shapes_pass(clustering):
    features, labels = load_breast_cancer(return_X_y=True)
    assert not about_groups(clustering.fit_predict(features), features, labels, kept=())


@pytest.mark.parametrize("count", [10, 14])
def test_small_clusters_within_a_class_pass(count):
    features, labels = load_breast_cancer(return_X_y=True)
    clusters = AgglomerativeClustering(count).fit_predict(scale(features))
    assert not about_groups(clusters, features, labels, kept=())


def test_ranges_of_one_feature_pass():
    features, labels = load_breast_cancer(return_X_y=True)
    _, ranges = np.unique(pd.cut(features[:, 12], 4, labels=False), return_inverse=True)
    assert not about_groups(ranges, features, labels, kept=())


@pytest.mark.slow
def test_the_verdict_on_a_poor_model_names_the_groups_and_a_notebook_no_option():
    done = simulate(X=X, y=Y, groups=GROUPS, epsilon=8.0, seed=0)
    assert "with these groups" in str(done.result.verdict)
    assert "epsilon" not in str(done.result.verdict)
    assert "leave out groups" in done.result.verdict.advice[0]
    assert "the command" not in done._repr_html_()
    assert "groups" in simulate(X=X, y=Y, groups=np.zeros(60), seed=0).result.verdict.advice[0]
    assert "--clusters" not in simulate(X=X, y=Y, clusters=1, seed=0)._repr_html_()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"groups": IDS[1:]}, r"groups: shape \(59,\) given; one value for each of the 60 rows"),
        ({"groups": "ward"}, "groups: 'ward' given; .* a column"),
        ({"groups": KMeans()}, r"groups: KMeans\(\) given; .*fit_predict"),
        ({"groups": [np.nan, *GROUPS[1:]]}, "groups: a value is missing"),
        ({"groups": pd.Series([None, *IDS[1:]], dtype="Int64")}, "groups: a value is missing"),
        ({"groups": [1, *GROUPS[1:].tolist()]}, "groups: numbers and texts are mixed"),
        ({"groups": ["alone", *GROUPS[1:]], "test_size": 0}, r"groups: a group needs 20 .*\['alone', .*rows out$"),
        ({"groups": IDS, "data": "iris", "X": None, "y": None}, "groups: given with data"),
        ({"groups": IDS, "clusters": 3}, "clusters: 3 given together with groups"),
        ({"groups": IDS, "cluster_size": 20}, "cluster_size: 20 given together with groups"),
        ({"groups": IDS, "minimum_size": 20, "seed": 0}, "groups: a group needs 20 rows for training"),
        ({"clusters": IDS}, "clusters: .* as groups="),
        ({"clusters": KMeans()}, r"clusters: .* groups=KMeans\(...\).fit_predict\(X\)"),
        ({"model": GradientBoostingClassifier()}, r"model: .*LabelDPClassifier.* predict, as .*#your-own-model"),
    ],
)
def test_a_wrong_argument_gets_its_remedy(arguments, message):
    with pytest.raises(ConfigurationError, match=f"^{message}"):
        simulate(**{"X": X, "y": Y, **arguments})


def test_a_group_can_be_too_large_for_real_peers(monkeypatch):
    monkeypatch.setattr("p2p_labeldp.experiment.grouped_clusters.MAX_CLUSTER_SIZE", 29)
    with pytest.raises(ConfigurationError, match="the group 'clinic east' has 30 peers"):
        simulate(X=X, y=Y, groups=GROUPS, test_size=0, engine="processes", **SMALL)


def test_run_names_the_function_that_takes_groups():
    with pytest.raises(ConfigurationError, match=r"^clustered: .*simulate\(X=X, y=y, groups="):
        run(load("iris"), engine="population", seed=0, clustered=IDS)


def clusters_on(route, groups, **arguments):
    """Returns the cluster of each row of ``X``."""
    if route == "release_labels":
        return release_labels(X, Y, groups=groups, **arguments).cluster.tolist()
    if route == "classifier":
        return LabelDPClassifier(**arguments).fit(X, Y, groups=groups).clusters_.tolist()
    if route == "values":
        noisy = simulate(X=X, y=Y, groups=groups, test_size=0, **arguments).noisy
    else:
        table = FRAME.assign(y=Y, ward=groups)
        table.to_csv("t.csv", index=False)
        data = table if route == "frame" else "t.csv"
        noisy = simulate(data, label="y", groups="ward", test_size=0, **arguments).noisy
    return noisy.clusters[np.argsort(noisy.features[:, 0])][np.argsort(np.argsort(X[:, 0]))].tolist()


ROUTES = pytest.mark.parametrize("route", ["release_labels", "classifier", "values", "frame", "file"])


@ROUTES
@pytest.mark.usefixtures("own_directory")
@pytest.mark.filterwarnings("ignore:delta will be")
@pytest.mark.parametrize(
    "spellings",
    [
        [("east", "East"), ("North", "north."), ("West end", " west  END")],
        [("1", "1.0"), ("02", "2"), ("3", "3.00")],
        [("1", "1.0"), ("2", "2"), ("ICU", "icu")],
        [("AA", "AA"), ("Aa", "Aa "), ("aa", "aa")],
    ],
    ids=["words", "numbers", "both", "genotypes"],
)
def test_spellings_of_a_name_are_one_group(route, spellings):
    groups = [spellings[group][row % 2] for row, group in enumerate(IDS)]
    assert clusters_on(route, groups, **SMALL) == IDS.tolist()


@ROUTES
@pytest.mark.usefixtures("own_directory")
@pytest.mark.filterwarnings("ignore:delta will be")
def test_a_private_release_refuses_a_group_below_20_until_its_advice_is_followed(route):
    small = r"in 2 groups, \['clinic north', 'clinic west'\]; .*minimum_size=12$"
    with pytest.raises(ConfigurationError, match=f"^groups: a group needs 20 rows.* {small}"):
        clusters_on(route, GROUPS)
    with pytest.raises(ConfigurationError, match=r"needs 13 rows.* 1 group, \['clinic west'\]"):
        clusters_on(route, GROUPS, minimum_size=13)
    assert clusters_on(route, GROUPS, minimum_size=12) == IDS.tolist()
    assert clusters_on(route, np.arange(60) % 3) == (np.arange(60) % 3).tolist()


def test_a_refused_group_costs_nothing():
    spent = Accountant()
    with pytest.raises(ConfigurationError, match="a group needs 20 rows"):
        release_labels(X, Y, groups=GROUPS, accountant=spent)
    assert not spent.parts


@pytest.mark.filterwarnings("ignore:delta will be")
@pytest.mark.parametrize("arguments", [{"seed": 0}, {"mechanism": "uniform_rr"}], ids=str)
@pytest.mark.parametrize("route", ["release_labels", "values"])
def test_small_groups_pass_where_no_protection_depends_on_them(route, arguments):
    assert clusters_on(route, GROUPS, **arguments) == IDS.tolist()


@pytest.mark.usefixtures("own_directory")
def test_a_loaded_configuration_is_no_consent_to_small_groups():
    FRAME.assign(y=Y, ward=GROUPS).to_csv("t.csv", index=False)
    Path("own.toml").write_text('[data]\ncsv = "t.csv"\nlabel = "y"\ngroups = "ward"\n')
    with pytest.raises(ConfigurationError, match="a group needs 20 rows"):
        run(load("own.toml"), engine="population", seed=None)
