"""On every route, a saved model has classes of the type that its user's labels have, and so the right AUC."""

import asyncio
import json

import numpy as np
import pandas as pd
import pytest
from sklearn.metrics import roc_auc_score
from support.network import own_clock

from p2p_labeldp import ConfigurationError, FederatedModel, federate, load_model, open_round, simulate, take_part
from p2p_labeldp.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore")]

RANDOM = np.random.default_rng(0)
X = pd.DataFrame({"age": RANDOM.normal(50, 10, 300).round(1)})
IS_HIGH = (X["age"] + RANDOM.normal(0, 5, 300) > 50).to_numpy()
FEW_UPDATES = {"updates.rounds": 2, "updates.sampling_rate": 1}


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def labels_of(classes):
    return np.array(classes)[IS_HIGH.astype(int)]


def check(model, classes):
    y = labels_of(classes)
    assert repr(model.classes_.tolist()) == repr(sorted(classes))
    assert roc_auc_score(y == max(classes), model.predict_proba(X)[:, 1]) > 0.7
    assert (model.predict(X) == y).mean() > 0.6


@pytest.mark.parametrize("classes", [["2", "10"], ["01", "02"], ["false", "true"], [0.5, 2.5], [False, True]], ids=repr)
def test_private_updates_keep_the_type_of_y(classes):
    federate(X, labels_of(classes), epsilon=8.0, settings=FEW_UPDATES, seed=0).save("run")
    check(load_model("run"), classes)
    check(FederatedModel.load("run"), classes)


def write(name, classes):
    table = X.assign(y=labels_of(classes))
    if name.endswith(".dta"):
        table.to_stata(name, write_index=False)
    elif name.endswith(".feather"):
        table.astype({"y": "category"}).to_feather(name)
    else:
        table.to_parquet(name)


@pytest.mark.parametrize("classes", [["2", "10"], [2, 10]], ids=repr)
@pytest.mark.parametrize("name", ["t.parquet", "t.feather", "t.dta"])
def test_a_run_keeps_the_type_of_a_files_column(name, classes):
    pytest.importorskip("pyreadstat" if name.endswith(".dta") else "pyarrow")
    write(name, classes)
    assert main(f"run {name} --label y --engine population --epsilon 8 --seed 0 --out run".split()) == 0
    check(load_model("run"), classes)
    check(simulate(data=name, label="y", epsilon=8.0, seed=0).as_classifier(), classes)


def test_private_updates_keep_the_type_of_a_files_column():
    pytest.importorskip("pyarrow")
    write("t.parquet", ["2", "10"])
    model = federate(data="t.parquet", label="y", epsilon=8.0, settings=FEW_UPDATES, seed=0)
    model.save("run")
    for same in (model.as_classifier(), load_model("run"), FederatedModel.load("run").as_classifier()):
        check(same, ["2", "10"])


@pytest.mark.parametrize("updates", [False, True], ids=["labels", "updates"])
def test_a_real_round_keeps_the_type_of_its_classes(updates):
    classes, listen = ["10", "2"], "127.0.0.1:0"
    of_learner = {"listen": listen, "peers": 20, "out": "run", "settings": FEW_UPDATES if updates else {}}
    of_peers = {"updates": True, "max_epsilon": 100} if updates else {"listen": listen}
    rows, y = X[:20], labels_of(["2", "10"])
    results = []

    async def play():
        async with open_round(rows, classes=classes, **of_learner) as learner:
            own = {"learner": learner.address, "classes": classes, **of_peers}
            await asyncio.gather(*(take_part([rows["age"][i]], y[i], key=f"{i}.key", **own) for i in range(20)))
            results.append(await learner.result())

    own_clock.run(play(), step=0.5, limit=10**5)
    [result] = results
    model = load_model("run")
    assert model.classes_.tolist() == ["10", "2"]
    assert model.predict(X).tolist() == result.predict(X).tolist()
    assert model.predict_proba(X) == pytest.approx(result.predict_proba(X))
    assert main(["verify", "run"]) == 0


def test_a_file_without_types_saves_those_of_pandas_and_damaged_values_are_refused(tmp_path):
    X.assign(y=labels_of([2, 10])).to_csv("t.csv", index=False)
    assert main(["run", "t.csv", "--label=y", "--engine=population", "--seed=0", "--out=run"]) == 0
    columns = json.loads((tmp_path / "run/columns.json").read_bytes())
    assert (columns["classes"], columns["class_values"]) == (["2", "10"], [2, 10])
    for values in ([2], [2, 2], [2, None], [2, 2, 10], []):
        (tmp_path / "run/columns.json").write_text(json.dumps(columns | {"class_values": values}))
        with pytest.raises(ConfigurationError, match=r"cannot be read: .*class_values"):
            load_model("run")
