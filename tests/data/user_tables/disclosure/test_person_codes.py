"""Several rows of one person are found by the values, and places, categories and measurements are not taken for people.

All tables have fixed seeds. With 40 other seeds, each kind of ``PEOPLE`` was found at least 37 times, and no kind of
``OTHERS`` got a warning.
"""

import numpy as np
import pytest

from p2p_labeldp.data.user_tables import Choices, from_arrays
from p2p_labeldp.data.user_tables.findings import about_several_rows
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at


def warnings(columns, order=slice(None), labels=None, **choices):
    count = len(next(iter(columns.values())))
    labels = np.arange(count) % 2 if labels is None else labels
    cells = [np.asarray(column).astype(str)[order].tolist() for column in (*columns.values(), labels)]
    rows = Rows(names=[*columns, "ill"], columns=cells, separator=",", notes=[])
    findings = look_at(rows, label="ill", choices=Choices(**choices)).findings
    return about_several_rows(finding.saved or finding.text for finding in findings)


def texts(numbers, prefix="M"):
    return np.char.add(prefix, np.asarray(numbers).astype(str))


def with_gaps(random, column):
    return np.where(random.random(len(column)) < 0.15, "", column.astype(str))


def visits(random, rows_of_people, *kept):
    """Returns the column ``code``, a marker that varies freely, and the other columns that are named."""
    people = len(rows_of_people)
    person = np.repeat(np.arange(people), rows_of_people)
    rows = len(person)
    age = random.integers(18, 46, people)[person]
    height = random.normal(165, 7, people).round().astype(int)[person]
    columns = {
        "age": age,
        "height": height,
        "sex": random.choice(["f", "m"], people)[person],
        "blood": random.choice(["A", "B", "AB", "O"], people)[person],
        "income": random.integers(10_000, 90_000, people)[person],
        "age then": age + (random.random(rows) < 0.3),
        "height then": (height + random.normal(0, 0.6, rows)).round(1),
        "age or gap": with_gaps(random, age),
        "height or gap": with_gaps(random, height),
        "visit": np.concatenate([np.arange(count) for count in rows_of_people]),
    }
    return {"code": texts(person), "marker": random.normal(3, 1, rows).round(3)} | {
        name: columns[name] for name in kept
    }


def numbered(columns, random):
    person = np.unique(columns["code"], return_inverse=True)[1]
    return columns | {"code": random.choice(10**6, person.max() + 1, replace=False)[person]}


def without_some_codes(columns, random):
    return columns | {"code": with_gaps(random, columns["code"])}


def noise(random, rows, count):
    return {f"x{i}": random.integers(0, [2, 5, 60, 400][i % 4], rows) for i in range(count)}


PEOPLE = {
    "eight rows for all": lambda r: visits(r, [8] * 60, "age", "height"),
    "two rows for four people": lambda r: visits(r, [2] * 4 + [1] * 900, "age", "height"),
    "twelve people": lambda r: visits(r, [4] * 12, "age", "height", "sex"),
    "numbers as codes": lambda r: numbered(visits(r, r.integers(1, 9, 200), "age", "height"), r),
    "only the age": lambda r: visits(r, r.integers(1, 5, 200), "age"),
    "only categories": lambda r: visits(r, r.integers(1, 5, 200), "sex", "blood"),
    "traits that drift": lambda r: visits(r, r.integers(1, 5, 200), "age then", "height then"),
    "traits with gaps": lambda r: visits(r, r.integers(1, 5, 200), "age or gap", "height or gap"),
    "codes with gaps": lambda r: without_some_codes(visits(r, r.integers(1, 5, 200), "age", "height"), r),
    "only a counter": lambda r: visits(r, [4] * 200, "visit"),
    "an income that repeats too": lambda r: visits(r, [3] * 200, "income", "age", "height"),
    "forty rows for all": lambda r: visits(r, [40] * 40, "age", "height"),
    "ten rows for eighteen people": lambda r: visits(r, [10] * 18, "age", "height"),
    "a wide table": lambda r: visits(r, [3] * 100, "age", "height") | noise(r, 300, 100),
}


def codes_with(random, name="code", values=200, **facts):
    """Returns 900 different people. Each of the ``facts`` is a function of their code."""
    code = random.integers(0, values, 900)
    own = {"age": random.integers(18, 90, 900), "marker": random.normal(3, 1, 900).round(3)}
    return {name: texts(1000 + code), **own} | {fact: np.asarray(of_code)[code] for fact, of_code in facts.items()}


def measurements(random):
    weight = random.normal(750, 120, 900).round().astype(int)
    bmi = (weight / 29 + random.normal(0, 0.2, 900)).round(1)
    return {"grams": weight, "pounds": (weight * 2.2).round(1), "bin": texts(weight // 100), "bmi": bmi}


def readings(random):
    step = random.integers(0, 120, 400)
    rate = (np.arange(120) + random.normal(0, 25, 120)).round()
    return {"reading": (15 + step / 10).round(1), "rate": rate[step], "site": texts(random.integers(0, 6, 120)[step])}


def nested(random):
    city = random.integers(0, 18, 200)
    return codes_with(random, larger=texts(city), largest=texts(city // 4))


def weather(random):
    days = np.datetime64("2020-01-01") + np.arange(200).astype("timedelta64[D]")
    columns = codes_with(random, when=days, rain=random.integers(0, 30, 200), wind=random.integers(0, 30, 200))
    del columns["code"]
    return columns


OTHERS = {
    "many categories": codes_with,
    "a code and its number": lambda r: codes_with(r, number=r.permutation(200) * 7),
    "a code and its price": lambda r: codes_with(r, price=r.uniform(1, 99, 200).round(2)),
    "a code and its chapter": lambda r: codes_with(r, chapter=texts(np.arange(200) // 12), block=np.arange(200) // 5),
    "a code and its region": lambda r: codes_with(r, larger=r.integers(0, 8, 200)),
    "nested places": nested,
    "a postcode with facts": lambda r: codes_with(r, "zip", rent=r.integers(5, 50, 200), km=r.integers(0, 40, 200)),
    "neighbours who share two facts": lambda r: (
        codes_with(r, values=70, tax=r.integers(5, 50, 70), km=r.integers(0, 40, 70)) | noise(r, 900, 3)
    ),
    "a place with coordinates": lambda r: codes_with(r, lat=r.random(200).round(3), lon=r.random(200).round(3)),
    "a few large sites": lambda r: codes_with(r, values=25, beds=r.integers(50, 70, 25), km=r.integers(0, 40, 25)),
    "days with weather": weather,
    "functions of a measurement": measurements,
    "a reading that rises with another": readings,
    "noise": lambda r: noise(r, 60, 64),
}


@pytest.mark.parametrize("kind", PEOPLE)
def test_people_are_found_in_any_order_of_the_rows(kind):
    random = np.random.default_rng(0)
    columns = PEOPLE[kind](random)
    [warning] = warnings(columns)
    assert warning.startswith("'code' repeats, up to ")
    assert warnings(columns, random.permutation(len(columns["code"]))) == [warning]


@pytest.mark.parametrize("kind", OTHERS)
def test_other_repeated_values_get_no_warning(kind):
    assert warnings(OTHERS[kind](np.random.default_rng(0))) == []


def test_the_order_of_the_rows_does_not_decide_a_doubtful_case():
    random = np.random.default_rng(0)
    answers = set()
    for spread in np.linspace(0.5, 2, 12):
        columns = visits(random, [5] * 40, "age")
        columns["age"] = (columns["age"] + random.normal(0, spread, 200)).round()
        [answer] = {tuple(warnings(columns, random.permutation(200))) for _ in range(4)}
        answers.add(bool(answer))
    assert answers == {True, False}


def test_neither_the_label_nor_a_column_that_is_left_out_is_a_trait():
    columns = visits(np.random.default_rng(0), [4] * 200, "sex", "blood")
    assert warnings(columns)
    assert warnings(columns, leave_out=("blood",)) == []
    assert warnings(columns, labels=columns.pop("blood")) == []


@pytest.mark.parametrize("name", ["Hospital number", "clinic_no", "store", "c1"])
def test_people_are_found_under_any_name(name):
    columns = visits(np.random.default_rng(0), [3] * 100, "age", "height")
    columns = dict(zip((name, "c2", "c3", "c4"), columns.values(), strict=True))
    assert any(warning.startswith(repr(name)) for warning in warnings(columns))


def test_codes_that_the_user_leaves_out_still_count():
    assert warnings(visits(np.random.default_rng(0), [4] * 50, "age", "height"), leave_out=("code",))


def test_an_array_gets_the_warning_too():
    random = np.random.default_rng(0)
    columns = numbered(visits(random, [4] * 50, "age", "height"), random)
    table = from_arrays(np.column_stack(list(columns.values())), np.arange(200) % 2)
    [warning] = about_several_rows(table.notes)
    assert warning.startswith("'x0' repeats, up to 4 rows for one value, with about the same 'x2' and 'x3'")
