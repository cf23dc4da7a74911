"""The accountant recognises a person in every release, whatever holds the ids, or it refuses them."""

import datetime
import hashlib
import uuid
from decimal import Decimal

import numpy as np
import pytest

from p2p_labeldp import Accountant, LabelDPClassifier, release_labels
from p2p_labeldp.accounting.ledger.releases import PureRelease
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError

pd = pytest.importorskip("pandas")
pa = pytest.importorskip("pyarrow")
pytest.importorskip("dp_accounting")
pytestmark = pytest.mark.filterwarnings("ignore")

RELEASE = PureRelease(mechanism="uniform_rr", level=1.0)
IDS = np.arange(60) + 5000


class Tensor:
    """Like a tensor of PyTorch, its elements are tensors too, which are hashed by identity."""

    def __init__(self, values):
        self._values = np.asarray(values)

    def __iter__(self):
        return map(Tensor, self._values)

    def __array__(self, dtype=None, copy=None):
        return self._values


class TensorOnGpu(Tensor):
    def __array__(self, dtype=None, copy=None):
        raise TypeError("can't convert cuda:0 device type tensor to numpy")


FORMS = {
    "generator": lambda ids: (int(one) for one in ids),
    "set": set,
    "keys": lambda ids: dict.fromkeys(ids).keys(),
    "tensor": Tensor,
    "elements of a tensor": lambda ids: list(Tensor(ids)),
    "tensor of floats": lambda ids: Tensor(ids.astype(np.float32)),
    "Arrow column": lambda ids: pa.table({"id": ids})["id"],
    "Arrow table": lambda ids: pa.table({"id": ids}),
    "Arrow scalars": lambda ids: list(pa.array(ids, pa.int16())),
    "Arrow floats": lambda ids: list(pa.array(ids.astype(np.float32))),
    "frame": lambda ids: pd.DataFrame({"id": ids}),
    "nullable series": lambda ids: pd.Series(ids, dtype="Int64"),
    "categories": lambda ids: pd.Series(ids, dtype="category"),
    "column": lambda ids: ids[:, None],
    "rows of a column": lambda ids: list(ids[:, None]),
    "rows of a database": lambda ids: [(one,) for one in ids],
    "records": lambda ids: np.rec.fromarrays([ids]),
    "floats": lambda ids: ids.astype(float),
    "decimals": lambda ids: [Decimal(int(one)) for one in ids],
    "texts": lambda ids: ids.astype(str),
    "padded texts": lambda ids: [f" {one:08}" for one in ids],
    "texts of floats": lambda ids: ids.astype(float).astype(str),
    "bytes": lambda ids: ids.astype("S"),
}


def total(*all_ids):
    spent = Accountant()
    for ids in all_ids:
        spent.record(RELEASE, peers=ids)
    return spent.epsilon(0.0)


@pytest.mark.parametrize("form", FORMS.values(), ids=FORMS)
def test_only_releases_for_the_same_people_add_up(form):
    assert total(form(IDS), form(IDS), IDS.tolist()) == 3
    assert total(form(IDS), form(IDS + 60)) == 1


@pytest.mark.parametrize("name", [name for name in FORMS if name not in ("set", "keys")])
def test_repeated_ids_are_refused_in_every_form(name):
    with pytest.raises(ConfigurationError, match=r"^peers: 1667 given 3 times"):
        total(FORMS[name](IDS // 3))


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ([("north", Tensor(1))], pd.MultiIndex.from_tuples([("north", "1")])),
        (["Zoë"], ["Zoë".encode()]),
        ([uuid.UUID(int=7)], [str(uuid.UUID(int=7))]),
        ([hashlib.sha256(b"ann").digest()], [hashlib.sha256(b"ann").hexdigest()]),
        (np.array([2**63 + 1], dtype=np.uint64), [str(2**63 + 1)]),
    ],
)
def test_other_ids_are_compared_by_value(first, second):
    assert total(first, second) == 2


@pytest.mark.parametrize(
    ("peers", "words"),
    [
        ([object()], "each id must be a whole number, a text or a tuple"),
        ([("north", object())], "each id must be"),
        ([datetime.date(2020, 1, 1)], "each id must be"),
        (np.array(["2020-01-01"], dtype="datetime64[ns]"), "each id must be"),
        (np.array([5], dtype="timedelta64[ns]"), "each id must be"),
        (pd.date_range("2020-01-01", periods=2, tz="UTC"), "each id must be"),
        (np.array([True, False]), "each id must be"),
        ([True, False], "each id must be"),
        (pd.Series(["ann", pd.NA], dtype="string"), "<NA> given"),
        ([("north", float("nan"))], "nan given; each label needs the id of its owner"),
        ([Decimal("sNaN")], "needs the id of its owner"),
        (pa.array([1, None]), "needs the id of its owner"),
        (["ann", " "], "needs the id of its owner"),
        (np.ma.array([1, 2], mask=[False, True]), "masked ids given"),
        ([0.1], "a fraction changes with its precision"),
        ([2.0**53], "has lost digits"),
        (np.array([2**24], dtype=np.float32), "has lost digits"),
        ({0: "ann", 1: "bob"}, "give its keys or its values"),
        (pd.DataFrame({"site": [1, 2], "id": [3, 4]}), r"shape \(2, 2\) given; one column of ids is needed"),
        (np.array("ann"), "a list with a whole number or a text"),
        (TensorOnGpu([1, 2]), "give its values as a list"),
        ([1, "1"], "1 given 2 times, as 1 and '1'"),
    ],
)
def test_ids_that_cannot_be_compared_are_refused(peers, words):
    with pytest.raises(ConfigurationError, match=rf"^peers: .*{words}"):
        total(peers)


def rows():
    rng = np.random.default_rng(0)
    return rng.normal(size=(len(IDS), 2)), rng.integers(2, size=len(IDS))


ROUTES = {
    "labels": lambda spent, ids: spent.labels(cluster_size=60, epsilon=1.0, peers=ids),
    "dp_sgd": lambda spent, ids: spent.dp_sgd(noise_multiplier=6.0, sampling_probability=1.0, steps=1, peers=ids),
    "updates": lambda spent, ids: spent.updates(
        noise_multiplier=2.0, sampling_probability=0.1, rounds=1, report_epsilon=1.0, peers=ids
    ),
    "release_labels": lambda spent, ids: release_labels(*rows(), clusters=1, accountant=spent, peers=ids),
    "fit": lambda spent, ids: LabelDPClassifier(clusters=1, accountant=spent).fit(*rows(), peers=ids),
}


@pytest.mark.medium
@pytest.mark.parametrize("route", ROUTES.values(), ids=ROUTES)
def test_a_budget_stops_a_second_release_on_every_route(route):
    once = Accountant()
    route(once, None)
    spent = Accountant(budget=(1.1 * once.epsilon(1e-4), 1e-4))
    route(spent, Tensor(IDS))
    with pytest.raises(BudgetExhausted):
        route(spent, pd.DataFrame({"id": IDS.astype(str)}))
