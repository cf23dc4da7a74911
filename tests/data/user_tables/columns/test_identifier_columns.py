"""Values tell identifiers from amounts, and a name helps only where they allow it."""

import numpy as np
import pytest

from p2p_labeldp.data.user_tables.columns.identifier_columns import is_identifier, may_be_identifier

NUMBERED = """
PatientenNr Fallnummer PatientID patientId caseNumber CaseNo case_no pat_nr Pat.-Nr. PATNR PATIENTID FALLID patid fallno
patient_key study_num MRN SSN Nr_Patient patient_id_old id key nr no No. row_no rowNumber user-id id_card uid
participant
"""
MEASURED = """
age acid UricAcid casino FeNO FENO mono monkey lipid Rainfall Fallzahl cases number_of_falls pathology nodes keyboard
no_of_children wavenumber Nrf2 Anzahl Patient_age Temperatur binr_ratio idle unit thyroid calls_per_customer
"""
RANDOM = np.random.default_rng(1)


@pytest.mark.parametrize("name", NUMBERED.split())
def test_the_name_of_an_identifier_is_recognised_in_any_spelling(name):
    assert is_identifier(name, np.arange(10.0) * 7, rows=10)
    assert not is_identifier(name, np.arange(9.0) * 7, rows=9)  # so few are categories


@pytest.mark.parametrize("name", MEASURED.split())
def test_a_similar_name_is_not_an_identifier(name):
    assert not is_identifier(name, np.arange(10.0) * 7, rows=10)
    assert is_identifier(name, np.arange(10.0) + 7, rows=10)  # they count the rows


def test_fractions_are_not_identifiers():
    assert is_identifier("probe_no", np.arange(30.0) * 3, rows=30)
    assert not is_identifier("probe_no", np.arange(30.0) * 3.5, rows=30)
    assert not is_identifier("x", np.array([0, 0.5, 2]), rows=3)


KINDS = {
    "random numbers": (100_000 + RANDOM.choice(900_000, 300, replace=False), True),
    "a sample of a register": (RANDOM.choice(25_000, 1500, replace=False), True),
    "blocks of sites": (np.add.outer([1000, 2000, 90_000], np.arange(20)).ravel(), True),
    "some entered twice": (np.tile(RANDOM.choice(10**7, 300), 2)[:305], True),
    "a small study": (20240101 + np.arange(20) * 100, True),
    "telephones": (4_915_000_000 + RANDOM.lognormal(12, 2, 40).round(), True),
    "too few rows": (100_000 + np.arange(19) * 7919, False),
    "platelets of few people": (150 + np.arange(25) * 10, False),
    "two rows for one": (100_000 + np.arange(300) // 2 * 7, False),
    "fractions": (100_000 + np.arange(300) * 7.5, False),
    "incomes": (RANDOM.lognormal(10.5, 0.6, 400).round(), False),
    "balances that repeat by chance": (RANDOM.integers(-2500, 4000, 300), False),
}


@pytest.mark.parametrize("kind", KINDS)
def test_numbers_of_their_own_single_people_out_unless_they_look_like_amounts(kind):
    values, expected = KINDS[kind]
    assert may_be_identifier(np.unique(values).astype(float), rows=len(values)) is expected


def test_in_a_small_table_an_amount_shows_itself_by_another_column():
    assert not may_be_identifier(20240101 + np.arange(20.0) * 100, rows=20, is_unrelated=lambda: False)
