"""Decides how each column of texts is converted to numbers, or asks the user.

- ``feature_columns`` and ``label_column``: make these decisions; ``decisions``: their input and result
- ``identifier_columns``: finds the columns that only number the rows
- ``number_columns`` finds the numbers that mean "missing", such as 999; ``number_formats`` parses numbers, and
  ``decimal_signs`` tells 1.5 from 1,5
- ``scales`` reads the named steps of a scale, ``refusals`` knows the texts that say "no value", and ``choice_lists``
  tells two ticked boxes from a decimal comma
- ``category_columns`` reads categories, and ``spellings`` finds those that mean the same
- ``column_readings``: the rule for one column, which can be saved; ``dates`` recognises a known date in another format
"""
