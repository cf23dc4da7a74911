"""Draws tables of numbers with some of the dangers that the gate looks for, also those that hide each other."""

import numpy as np
import pandas as pd
from sklearn.neighbors import NearestNeighbors

from p2p_labeldp.data.user_tables.disclosure import gate, public_column

ROWS = 420


def drawn(seed):
    """Returns the features, and the index of each row's class."""
    random = np.random.default_rng(seed)
    age = random.integers(20, 80, ROWS)
    pattern = random.integers(8, size=ROWS)
    labels = [random.random(ROWS) < age / 140, pattern % 2, np.take([0, 0, 0, 0, 0, 0, 1, 2], pattern)][seed % 3] * 1
    ill = labels > 0
    some = ill & (random.random(ROWS) < 0.5)
    bmi = random.normal(26 + ill, 4).round(1)
    has_gap = random.random(ROWS) < 0.3
    harmless = {"age": age, "weight": random.normal(75, 12, ROWS).round(1), "visits": random.poisson(2 + ill)}
    dangerous = [
        {"bmi": np.where(has_gap, np.where(ill, 27.23, 26.19), bmi)},
        {"fee": np.where(some, random.choice([310, 1250, 2890, 4470], ROWS), random.integers(1, 40, ROWS) * 125 + 3)},
        {"unit": np.where(some, random.integers(8, 20, ROWS), random.integers(8, size=ROWS))},
        {"days": np.where(ill, random.exponential(100, ROWS), random.uniform(100, 5000, ROWS)).round(1)},
        {"costs": random.normal(3.2 * ill).round(2), "bill": random.normal(6 * ill).round(2)},
        {f"box{number}": 1 * (pattern == number) for number in range(8)},
        {"left": pattern % 2, "right": 1 - pattern % 2},
        {"serial": random.permutation(ROWS) + 1},
    ]
    frame = pd.DataFrame(harmless)
    for columns in dangerous:
        frame = frame.assign(**columns) if random.random() < 0.3 else frame
    rows = np.arange(ROWS)
    if seed % 5 == 0:  # copies, which a serial number can hide
        rows = random.integers(ROWS, size=ROWS)
    elif seed % 5 == 1:  # three visits of each person
        person = rows // 3
        frame = frame.assign(age=age[person], height=random.integers(150, 195, ROWS)[person])
        frame["card"] = (10_000 + random.permutation(90_000))[person]
    return frame.iloc[rows].assign(**({"serial": frame["serial"].to_numpy()} if "serial" in frame else {})), labels[
        rows
    ]


def oversampled(features, labels, label, count, seed=0):
    """Adds rows of one class as SMOTE does, each between a row and one of its five nearest neighbours."""
    random = np.random.default_rng(seed)
    members = features[labels == label]
    neighbours = NearestNeighbors(n_neighbors=5).fit(members).kneighbors(return_distance=False)
    starts = random.integers(len(members), size=count)
    ends = neighbours[starts, random.integers(5, size=count)]
    added = members[starts] + random.random((count, 1)) * (members[ends] - members[starts])
    return np.vstack([features, added]), np.append(labels, np.full(count, label))


def dangers_of(frame, labels):
    """Returns the dangers of a frame or an array of numbers."""
    frame = pd.DataFrame(frame)
    columns = public_column.of_array(frame.to_numpy(float), list(map(str, frame)))
    return gate.examine(gate.Publication(columns=columns, labels=np.asarray(labels)))
