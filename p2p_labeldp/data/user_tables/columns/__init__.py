"""Decides how each column of texts is converted to numbers, or asks the user.

- ``feature_columns`` and ``label_column``: make these decisions; ``decisions``: their input and result
- ``label_questions``: words what ``label_column`` asks
- ``group_column``: reads the column whose values are the clusters
- ``identifier_columns``: finds the columns that single people out; ``name_words``: what the name of a column adds
- ``number_columns`` reads numbers, and ``missing_codes`` finds those that mean "missing", such as 999;
  ``number_formats`` parses them, and ``decimal_signs`` tells 1.5 from 1,5
- ``scales`` reads the named steps of a scale, and ``refusals`` knows the texts that say "no value"
- ``category_columns`` reads categories, and ``spellings`` finds those that mean the same; ``common_values`` chooses
  among too many, and ``replacements`` keeps the rare ones out of the user's replacements
- ``list_columns`` reads ticked boxes, which ``digit_lists`` and ``word_lists`` find; ``list_cells`` divides one cell,
  and ``printed_lists`` one such as ``['a', 'b']``
- ``kept_columns``: applies the rules with which a resumed round began
- ``column_readings``: the rule for one column, which can be saved; ``dates`` recognises a known date in another format
"""
