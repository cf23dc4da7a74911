"""Mistakes that users make with their tables, and the error message that every command prints for each."""

import random

HEADER = "age,bmi,sex,outcome"
NAMED = ("--csv", "people.csv", "--label", "outcome")
MISTAKES = [
    (("--label", "x"), "--label: given without --csv; add --csv FILE"),
    (NAMED[:2], "--label: missing; name the column whose values are to be protected"),
    (("iris", *NAMED), "--csv: given together with 'iris'; leave one"),
    ((*NAMED[:3], "outcom"), "--label: no column 'outcom'; did you mean 'outcome'?"),
    ((*NAMED[:3], "bmi"), "--label: column 'bmi' has 95 different values, too many for classes; group them into"),
    (("--csv", "none.csv", "--label", "outcome"), "--csv: 'none.csv' can't be read: No such file"),
    (("--csv", "one.csv", "--label", "outcome"), "--label: column 'outcome' says 'ill' in every row; two classes or"),
    (
        ("--csv", "gaps.csv", "--label", "outcome"),
        "--csv: column 'bmi' is empty in 40% of the rows, more than 30%; fill",
    ),
    (("--csv", "untold.csv", "--label", "outcome"), "--label: column 'outcome' says 'ill' in every row that has a"),
    (
        ("--csv", "few.csv", "--label", "outcome"),
        "--csv: 16 rows are left for training, fewer than the 20 that one cluster needs; add rows, or",
    ),
    (("--csv", "five.csv", "--label", "outcome"), "--csv: 5 rows with a label; 10 or more are needed"),
    (
        (*NAMED, "--clusters", "30"),
        "--clusters: 30 given; 120 rows for training allow at most 6, with 20 or more each; use fewer clusters, or",
    ),
    ((*NAMED, "--classes", "ill"), "--classes: 1 classes given; there must be 2 to 256"),
    ((*NAMED, "--separator", "x"), "--separator: 'x' given; it must be ',', ';', '|' or 'tab'"),
    ((*NAMED, "--epsilon", "0"), "--epsilon: 0.0 given;"),
    ((*NAMED, "--set", "mechanism.target_epsilon=0"), "mechanism.target_epsilon: 0 given;"),
    ((*NAMED, "--set", "mechanism.target_epsilon=1", "--epsilon", "0"), "--epsilon: 0.0 given, but also --set"),
    ((*NAMED, "--set", "data.separator=x"), "data.separator: 'x' given;"),
    ((*NAMED, "--set", "data.label=outcom"), "--label: outcome given, but also --set data.label=outcom"),
    ((*NAMED, "--leave-out", "ages"), "--leave-out: no column 'ages'; did you mean 'age'?"),
    (("--epsilon", "0"), "--epsilon: 0.0 given; it must be a number above 0"),
    (("--set", "mechanism.target_epsilon=0"), "mechanism.target_epsilon: 0 given; it must be a number above 0"),
    (("--clusters", "0"), "--clusters: 0 given;"),
    (("--seed", "-1"), "--seed: -1 given; it must be from 0 to 2^64 - 1"),
]
"""Arguments, and the beginning of the error message."""


def lines(rows=150, classes=("ill", "well"), seed=0):
    """A table in which older people are the last class more often."""
    rng = random.Random(seed)
    for _ in range(rows):
        age, bmi, sex = rng.randint(20, 80), round(rng.uniform(18, 35), 1), rng.choice("fm")
        place = min(len(classes) - 1, int((age - 20) / 61 * len(classes)))
        yield [str(age), str(bmi), sex, classes[place if rng.random() < 0.9 else rng.randrange(len(classes))]]


def write(path, rows, header=HEADER):
    path.write_text("\n".join([header, *(",".join(row) for row in rows)]) + "\n")
    return str(path)


def write_all(directory):
    """Writes one correct table and the tables with mistakes."""
    rows = list(lines())

    def labelled(label):
        return [[*row[:-1], label(i, row[-1])] for i, row in enumerate(rows)]

    write(directory / "people.csv", rows)
    write(directory / "one.csv", labelled(lambda i, label: "ill"))
    write(directory / "few.csv", rows[:20])
    write(directory / "five.csv", rows[:5])
    write(directory / "gaps.csv", [[row[0], "" if i % 5 < 2 else row[1], *row[2:]] for i, row in enumerate(rows)])
    write(directory / "untold.csv", labelled(lambda i, label: "" if i % 5 < 2 else "ill"))
    write(directory / "spelt.csv", labelled(lambda i, label: ["Yes", "no ", "yes", "Yes"][i % 4]))
    write(directory / "spaced.csv", labelled(lambda i, label: {"ill": "Yes", "well": "no "}[label]))


def complaint(err):
    """Returns the error message, without the notes and progress lines before it."""
    said = err.splitlines()
    assert all(
        line.startswith(
            ("note: ", "from the labels, so", "reading the table: ", "finding clusters ", "warning: --label ")
        )
        for line in said[:-1]
    ), said
    return said[-1]
