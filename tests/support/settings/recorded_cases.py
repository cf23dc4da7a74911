"""The calls of the record. A case is written once, and goes to each of its entry points that has a way to say it."""

from support.settings.entries import ENTRIES, FILE, PIPE, Call
from support.settings.workspace import SAVED_RUNS

EPSILON = "mechanism.target_epsilon"
FLIP = "mechanism.flip_probability"
CENTRAL = "updates.central_epsilon"
COUNT = "clusters.count"
SIZE = "clusters.size"
MINIMUM = "clusters.minimum_size"
LOSS = "conditions.message_loss"
TOLERATED = "mechanism.tolerated_loss"

TABLE = {"data.csv": "people.csv", "data.label": "ill"}
BUNDLED = {"data.name": "breast-cancer", "data.peers": 60}

ALL = tuple(name for name in ENTRIES if not name.startswith("sweep"))  # another test shows that it equals `run`
REAL = ("learner", "deploy compose", "open_round()")
ROUNDS = ("run", "simulate()", *REAL)
CLUSTERING = (*ROUNDS, "compare", "compare()")
LABELS = (*CLUSTERING, "measure", "measure()")
FEDERATING = ("federate", "federate()")
AUDITS = ("audit", "audit()")
UPDATES = (*FEDERATING, *REAL)
MOST = (*LABELS, *FEDERATING)

SPELLINGS = (
    # The option or argument, its key, two values, and the entry points.
    ("epsilon", EPSILON, 0.5, 2.0, (*MOST, "manifest create")),
    ("epsilon", CENTRAL, 0.5, 3.0, UPDATES),
    ("flip", FLIP, 0.4, 0.1, (*LABELS, *AUDITS)),
    ("peers", "data.peers", 60, 80, (*CLUSTERING, *FEDERATING)),
    ("peers", "exchange.quorum", 60, 80, REAL),
    ("clusters", COUNT, 2, 3, CLUSTERING),
    ("cluster_size", SIZE, 30, 24, LABELS),
    ("adversary", "exchange.adversary", "malicious", "curious", LABELS),
    ("model", "learner.model", "naive_bayes", "linear_svm", LABELS),
    ("loss", LOSS, 0.1, 0.2, ("run", "simulate()", *AUDITS)),
    ("mechanism", "mechanism.kind", "uniform_rr", "masked_counts", LABELS),
    ("minimum_size", MINIMUM, 40, 30, LABELS),
    ("tolerated_loss", TOLERATED, 0.25, 0.1, LABELS),
    ("test_size", "data.test_share", 0.1, 0.5, LABELS),
    ("method", "learner.method", "plain", "risk", LABELS),
    ("classes", "data.classes", ["yes", "no"], ["no", "yes"], ("run", "simulate()", *FEDERATING)),
    ("leave_out", "data.leave_out", ["income"], ["height"], MOST),
    ("keep", "data.keep", ["income"], ["height"], ("run", "learner", "federate")),
)


def each(names, data=None, **arguments):
    """Yields a call of each entry point. The data are by default a table, which the file names if there is one."""
    if data is None and "file" in arguments:
        data = FILE
        arguments["file"] = TABLE | arguments["file"]
    for name in names:
        entry = ENTRIES[name]
        if call := entry.call(data or next(iter(entry.tables), "iris"), **arguments):
            yield call


def sources():
    for data in ("nothing", "iris", "by-hand", "table", "frame", "arrays", "missing.toml"):
        yield from each(ALL, data)
    for data in ("updates", "cluster-sizes"):
        yield from each([name for name in ALL if not name.startswith("deploy")], data)
    for file in (TABLE, BUNDLED):
        yield from each(ALL, FILE, file=file)
    for text in ("run", "compare", "measure", "federate", "learner", "measure()", "federate()", "simulate()"):
        yield Call(text)
    yield Call("load('iris', deployed=True)")
    for data in ("table", "arrays"):
        yield from each(MOST, data, seed=5)
        yield from each(MOST, data, settings={"data.name": "iris"})
        yield from each(MOST, data, settings={"data.csv": "others.csv"})
    for names in (MOST, ["load()"]):
        yield from each(names, "iris", settings=TABLE)
        yield from each(names, "iris", csv="people.csv", label="ill")
        yield from each(names, "iris", classes=["a", "b"])
        yield from each(names, file={}, settings={"data.name": "iris"})
        yield from each(names, file={}, csv="others.csv")
    yield from each(ROUNDS, file={"data.name": "iris"})
    yield from each(ROUNDS, FILE, file={EPSILON: 0.5}, csv="people.csv", label="ill")


def pipes():
    for file in (TABLE, BUNDLED, TABLE | {EPSILON: 0.5, TOLERATED: 0.25}, TABLE | {CENTRAL: 2.0}):
        for data in (FILE, PIPE):
            yield from each(ALL, data, file=file)
    for data in (FILE, PIPE):
        yield from each(ROUNDS, data, file=TABLE | {COUNT: 15})
        file = TABLE | {"data.leave_out": ["income"]}
        yield from each(MOST, data, file=file, leave_out=["height"])
        yield from each(MOST, data, file=file, csv="people.csv", leave_out=["height"])
        yield from each(UPDATES, data, file=TABLE | {"updates.rounds": 2}, epsilon=0.5)
        yield from each(REAL, data, file=TABLE | {"updates.rounds": 2}, peers=60)


def one_key_by_two_routes():
    for name, key, one, other, entries in SPELLINGS:
        names = [entry for entry in entries if ENTRIES[entry].takes(name)]
        common = {"peers": 60} if key == CENTRAL else {}
        yield from each(names, **{name: one}, **common)
        yield from each(names, settings={key: one}, **common)
        for value in (one, other, None):
            yield from each(names, **{name: one}, settings={key: value}, **common)
        yield from each(names, **{name: None}, settings={key: one}, **common)
        yield from each(names, file={key: one})
        yield from each(names, file={key: one}, **{name: other})
        for value in (other, None):
            yield from each(names, file={key: one}, settings={key: value})
    yield Call("run iris --epsilon 0.5 --epsilon 2")
    yield Call(f"run iris --set {EPSILON}=0.5 --set {EPSILON}=2")
    yield Call(f"run iris --set {EPSILON}=0.5 --set {EPSILON}=none")
    yield Call(f"load('iris', ['{EPSILON}=0.5', '{EPSILON}=2'])")
    yield from each(["simulate()", "open_round()"], settings={"mechanism": {"target_epsilon": 0.5}, EPSILON: 2.0})
    yield from each(ALL, seed=1, random_state=2)


def flip_against_epsilon():
    names = (*LABELS, *AUDITS, "load()")
    yield from each(names, flip=0.4, epsilon=0.5)
    yield from each(names, flip_probability=0.4, epsilon=0.5)
    yield from each(names, flip=0.4, flip_probability=0.1)
    yield from each(names, flip_probability=0.4, settings={FLIP: 0.1})
    for value in (0.1, None):
        yield from each(names, epsilon=0.5, settings={FLIP: value})
    for value in (2.0, None):
        yield from each(names, flip=0.4, settings={EPSILON: value})
    yield from each(names, settings={EPSILON: 0.5, FLIP: 0.1})
    yield from each(names, settings={FLIP: 0.4, EPSILON: 2.0})
    yield from each(names, file={FLIP: 0.4}, epsilon=2.0)
    yield from each(names, file={FLIP: 0.4}, settings={EPSILON: 2.0})
    yield from each(names, file={EPSILON: 0.5}, flip=0.1)
    yield from each(ROUNDS, file={EPSILON: 0.5, FLIP: 0.1})
    yield from each(names, flip=0.4, mechanism="uniform_rr")
    yield from each(names, file={FLIP: 0.4}, mechanism="uniform_rr")
    yield from each(AUDITS, epsilon=0.5, mechanism="uniform_rr")
    for name, epsilons in (("compare", "0.5,2"), ("compare()", [0.5, 2])):
        for more in ({}, {"epsilon": 3.0}, {"settings": {EPSILON: 3.0}}, {"file": {FLIP: 0.4}}):
            yield from each([name], epsilons=epsilons, **more)


def count_against_size_and_minimum():
    for arguments in (
        {"clusters": 2, "cluster_size": 30},
        {"clusters": 2, "settings": {SIZE: 30}},
        {"cluster_size": 30, "settings": {COUNT: 2}},
        {"settings": {COUNT: 2, SIZE: 30}},
        {"settings": {COUNT: None}},
        {"file": {COUNT: 2}, "cluster_size": 30},
        {"file": {SIZE: 30}, "clusters": 2},
        {"file": {MINIMUM: 40}, "cluster_size": 24},
        {"file": {SIZE: 24}, "settings": {MINIMUM: 40}},
        {"cluster_size": 10, "minimum_size": 20},
        {"cluster_size": 10, "settings": {MINIMUM: 20}},
        {"cluster_size": 24, "settings": {"policy.minimum_size": 40}},
    ):
        yield from each(CLUSTERING, **arguments)
    yield from each(CLUSTERING, "iris", cluster_size=30)
    yield Call("simulate(X, y, groups=[0, 1] * 60, clusters=3, minimum_size=60)")


def columns():
    for data in ("table", "frame", "arrays"):
        yield from each(MOST, data, settings={"data.leave_out": ["income"]})
    for data in ("table", "frame"):
        yield from each(ROUNDS, data, settings={"data.leave_out": ["salary"]})
    yield from each(ROUNDS, FILE, file=BUNDLED | {"data.leave_out": ["mean radius"]})
    yield from each(ROUNDS, "frame", settings={"data.keep": ["income"], "data.classes": ["yes", "no"]})
    names = (*ROUNDS, *FEDERATING)
    file = {"data.leave_out": ["income"]}
    yield from each(names, leave_out=["income"], keep=["income"])
    yield from each(names, file=file, keep=["income"])
    yield from each(names, file=file, settings={"data.keep": ["income"]})
    yield from each(names, file=file, settings={"data.leave_out": ["height"]})
    yield from each(names, file=file, csv="others.csv", label="ill")
    yield from each(names, file={"data.keep": ["income"]}, leave_out=["income"])


def keys_of_the_other_pipeline():
    for values in ({CENTRAL: 0.5}, {"updates.rounds": 20}):
        yield from each(ALL, settings=values)
        yield from each(ALL, file=values)
    updates = {"updates.rounds": 2, "data.peers": 60}
    for values in ({EPSILON: 0.5}, {FLIP: 0.4}, {COUNT: 2}, {"exchange.adversary": "malicious"}):
        yield from each(UPDATES, settings=updates | values)
        yield from each(UPDATES, file=updates | values)
    for named in ({"epsilon": 0.5}, {"flip": 0.4}, {"clusters": 2}, {"model": "naive_bayes"}, {"peers": 80}):
        yield from each(UPDATES, settings=updates, **named)
    yield from each(UPDATES, settings=updates | {CENTRAL: None}, epsilon=0.5)
    yield from each(UPDATES, settings=updates | {"updates.budget": None, "updates.learning_rate": 0.5})
    yield from each(FEDERATING, "updates", settings={EPSILON: 0.5})


def defaults_against_a_file():
    for file in ({EPSILON: 2.0}, {FLIP: 0.01}, {FLIP: 0.4}, {"data.test_share": 0.0}, {MINIMUM: 40}, {TOLERATED: 0.05}):
        yield from each((*LABELS, "run()"), file=file)
    yield from each(["simulate()", "compare()"], file={EPSILON: 0.5}, epsilon=1.0)


def conditions():
    names = ("run", "simulate()", *AUDITS)
    for value in (0.1, 0.2):
        yield from each(names, loss=0.1, message_loss=value)
        yield from each(names, loss=0.1, conditions={"message_loss": value})
        yield from each(names, conditions={"message_loss": 0.1}, settings={LOSS: value})
    for engine in ("population", "virtual"):
        yield from each(names, loss=0.1, engine=engine)
        yield from each(names, adversary="malicious", engine=engine)
    for value in ("curious", None):
        yield from each(AUDITS, adversary="malicious", settings={"exchange.adversary": value}, engine="virtual")
    yield from each(AUDITS, loss=0.1, settings={LOSS: 0.2}, engine="virtual")
    for values in ({}, {"delay": 0.1}, {"leaving": 0.1}):
        yield from each(names, conditions=values)
        yield from each(names, file={LOSS: 0.1}, conditions=values)
    for values in ({"conditions.leaving": 0.1}, {"policy.epsilon": 0.5}, {"network.clock": "real"}):
        yield from each((*MOST, *AUDITS, "run()"), settings=values)


def weak_privacy():
    for values in ({FLIP: 0.0}, {EPSILON: 8.0}, {SIZE: 2}, {SIZE: 3}, {"mechanism.kind": "none"}):
        yield from each((*ROUNDS, "manifest create", "run()"), settings=values)


def saved_runs():
    for name in SAVED_RUNS:
        repeating = FEDERATING if name.startswith("private") else ("run", "simulate()")
        for data in (name, f"old-{name}"):
            yield from each((*MOST, "run()"), data)
            yield from each((*repeating, "deploy compose"), data, peers=90)
            yield from each(repeating, data, settings={"data.peers": None})
            yield from each(repeating, data, settings={"data.csv": "others.csv", "data.label": "ill"})
            for named in ({"csv": "others.csv"}, {"engine": "processes"}, {"epsilon": 3.0}, {"seed": 1}):
                yield from each(repeating, data, **named)
    for data in ("wine", "./wine", "alone.json", "seeded/config.json", "private", "careful"):
        yield from each(ALL, data)
    for age in ("", "old-"):
        yield from each(MOST, f"elsewhere/{age}seeded")
        yield from each(FEDERATING, f"elsewhere/{age}private-seeded")
        for named in ({"leave_out": ["height"]}, {"flip": 0.1}, {"cluster_size": 24}, {"loss": 0.1}):
            yield from each(["run", "simulate()"], f"{age}careful", **named)
        yield from each(["run", "simulate()"], f"{age}lossy", loss=0.0, engine="population")
        yield from each(["run", "simulate()"], f"{age}bundled", settings={"data.name": "iris"})


def files_of_deploy():
    for data in ("deployed/round.public.json", "deployed-updates/secrets/run.updates.json"):
        yield from each(["learner", "manifest create", "run", "simulate()"], data)
        for named in ({"epsilon": 2.0}, {"flip": 0.1}, {"peers": 60}, {"clusters": 2}, {"adversary": "curious"}):
            yield from each(["learner"], data, **named)
        for values in ({EPSILON: None}, {CENTRAL: 3.0}, {COUNT: 2}, {TOLERATED: None}, {"data.leave_out": ["age"]}):
            yield from each(["learner"], data, settings=values)
        for key in (EPSILON, CENTRAL):
            yield from each(["learner"], data, epsilon=2.0, settings={key: 0.3})


def wrong_values():
    yield from each(ALL, epsilon=-1.0)
    yield from each(ALL, settings={EPSILON: -1.0})
    yield from each(ALL, settings={"mechanism.epsilon": 0.5})
    yield from each(ROUNDS, file={EPSILON: -1.0})
    for named in ({"flip": 0.7}, {"clusters": 0}, {"peers": 1}, {"cluster_size": 500}, {"adversary": "evil"}):
        yield from each(CLUSTERING, **named)


SECTIONS = (
    sources,
    pipes,
    one_key_by_two_routes,
    flip_against_epsilon,
    count_against_size_and_minimum,
    columns,
    keys_of_the_other_pipeline,
    defaults_against_a_file,
    conditions,
    weak_privacy,
    saved_runs,
    files_of_deploy,
    wrong_values,
)
