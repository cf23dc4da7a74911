"""Detects columns that identify rows, such as patient numbers, by name and by values.

A column is left out if it numbers the rows consecutively, or has a name such as ``PatientenNr``, ``patient_id`` or
``case number``. A column whose values are merely all distinct gets only a note, because incomes can be distinct too.
A few consecutive numbers can be the steps of a scale, so they are left out only if their name fits too.
"""

import re
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

FEW = 10  # with fewer distinct values, an identifier needs both: consecutive values, and a name like an id
MIN_ROWS = 20  # with fewer rows, values are often all distinct by chance
EXPECTED_REPEATS = 3
"""Distinct values are suspicious if random ones would have this many repeats. No repeat then has probability e^-3."""
SPREAD = 50  # distinct values are also suspicious if their range is this many times the number of rows
_WORDS = re.compile(r"(?<=[a-z\u00df-\u00ff0-9])(?=[A-Z][a-z]|ID|NR|PLZ)|[\W_]+")
_ROW = re.compile(r"^(unnamed.*|index|row|row_?(no|number|name)|nr|no|id|uuid|key|.*_id|id_.*)$")
_WHO = r"(patient(en)?|pat|fall|case)"
_NUMBER = r"(id|nr|no|num|number|nummer|key)"
_PERSON = re.compile(rf"(^|_){_WHO}_?{_NUMBER}(_|$)|^{_NUMBER}_?{_WHO}$|(^|_)(mrn|ssn|svnr)(_|$)|(^|_)(id|key)$")
_NUMBERED = re.compile(rf"(^|_){_NUMBER}$|(nr|nummer)$")
_COUNTER = re.compile(rf"|nº?|column_1|{_WHO}|person|participant|respondent|response|student|subject|record")
"""Further names of a column that counts the rows. A name such as ``#`` has no words."""
PERSON_WORDS = (
    r"(patient|person|subj(ect)?|user|customer|client|member|participant|case|student|employee|pat|fall|mrn|ssn|svnr"
    r"|record|respondent|proband|teilnehmer|donor|individual|pseudonym)"
)
_NUMBER_OF_ROW = re.compile(rf"({PERSON_WORDS}|serial|running|entry|sample|study|studie|lfd|laufende).*{_NUMBER}")
_NAME_OF_PEOPLE = re.compile(rf"{PERSON_WORDS}|name|code|sample|candidate|pupil")
ROW_NAMES = "row name"
_INDEX_ANYWHERE = re.compile(rf"_*index_level_\d+_*|__null_dask_index__|Unnamed: 0(\D.*)?|{ROW_NAMES}|row\.?names")
"""Names that only an index gets: in Parquet and Feather files, from Dask, from ``read_csv`` of pandas, and from R."""
PLACE = re.compile(
    r"(^|_)(plz|zip)|post(al|leitzahl|_?code)|latitude|longitude|(breiten|l(ä|ae)ngen)grad|geo_?(hash|code|location)"
    r"|(^|_)(lat|lon|lng|latlon|latlng|gps|[ck]oord(s|inate[sn]?)?|easting|northing)\d*(_|$)|(^|_)long$"
)
"""Names of postcodes and coordinates."""


def words(name: str) -> str:
    """Returns a name in lower case, with ``_`` between its words. FeNO is one word, PatientID is two."""
    return _WORDS.sub("_", name).strip("_").casefold()


def is_numbered(name: str) -> bool:
    """Returns whether a column's name suggests an id or a serial number."""
    normalised = words(name)
    return bool(_ROW.match(normalised) or _PERSON.search(normalised) or _NUMBERED.search(normalised))


def names_people(name: str) -> bool:
    """Returns whether a text is a usual name of the column that says whose row it is, such as ``id`` or ``student``."""
    normalised = words(name)
    return normalised != "no" and (is_numbered(name) or bool(_NAME_OF_PEOPLE.fullmatch(normalised)))


def is_identifier(name: str, values: npt.NDArray[np.float64], *, rows: int, has_label: bool = True) -> bool:
    """Returns whether a numeric column of a table with so many ``rows`` is an identifier, by its name and values.

    ``values`` are finite, and at least one. Repeated values do not matter. Beside a label, the numbers of the rows can
    give it away, so fewer consecutive numbers are enough there than in a learner's table.
    """
    values = np.unique(values)
    distinct = len(values)
    whole = _whole(values)
    consecutive = whole and distinct == rows and np.ptp(values) == rows - 1
    normalised = words(name)
    can_be_scale = consecutive and rows < MIN_ROWS and not has_label
    if distinct < FEW or can_be_scale:
        return bool(consecutive and counts_rows(normalised))
    if consecutive or _ROW.match(normalised) or (whole and _PERSON.search(normalised)):
        return True
    # a count such as ``lymph_nodes_num`` has small, repeated values; an id such as ``study_num`` has not
    return bool(whole and _NUMBERED.search(normalised) and (2 * distinct > rows or values[0] >= rows))


def counts_rows(name: str) -> bool:
    """Returns whether a name, as ``words`` gives it, numbers the rows. "Semester number" is a question instead."""
    return bool(_ROW.match(name) or _PERSON.search(name) or _COUNTER.fullmatch(name) or _NUMBER_OF_ROW.fullmatch(name))


def named_as_index(names: Sequence[str], *, unnamed: int = 0) -> list[str]:
    """Returns those of a table's column names that belong to an index.

    A text file or workbook has the index in its first ``unnamed`` columns, without a name. A program that reads such a
    file invents names for them, and so does ``reset_index``. Such a name counts only if all columns before it count.
    """
    index_names: list[str] = []
    for place, name in enumerate(names):
        invented = name in ("", f"Unnamed: {place}", f"level_{place}", f"...{place + 1}")
        if place < unnamed or _INDEX_ANYWHERE.fullmatch(name) or (invented and len(index_names) == place):
            index_names.append(name)
    return index_names


def may_be_identifier(values: npt.NDArray[np.float64]) -> bool:
    """Returns whether the values, shape (m,), are distinct integers that look like ids.

    They do if their range is so narrow that random values would repeat, or much wider than the number of rows. Other
    ranges can be measurements of few people: twenty-five platelet counts from 150 to 400 can all differ.
    """
    if len(values) < MIN_ROWS or not _whole(values) or len(np.unique(values)) < len(values):
        return False
    span = float(np.ptp(values)) + 1
    return len(values) * (len(values) - 1) / 2 >= EXPECTED_REPEATS * span or span >= SPREAD * len(values)


def _whole(values: npt.NDArray[np.float64]) -> bool:
    return bool((values == np.floor(values)).all())
