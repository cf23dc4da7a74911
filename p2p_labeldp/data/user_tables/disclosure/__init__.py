"""Finds what a table may reveal although its labels are protected.

- ``gate``: the one function that finds the dangers of any ``public_column``, which can lie on a ``grid``
- ``danger_wording`` words them as questions, and ``release_questions`` refuses a release while one is open
- ``table_publication``: describes a table that has been read for the gate
- ``singling_out``: columns that identify people
- ``revealing_columns``: those that give labels away, by ``revealing_values``, ``revealing_numbers``, ``label_ranges``,
  ``check_boxes`` or ``standing_out``
- ``person_codes``, ``copied_rows`` and ``invented_rows``: three ways in which people repeat
- ``revealing_groups``: given clusters that reveal labels; ``explained_groups`` passes those that reveal only what the
  features do too
- ``label_like_columns`` and ``published_cells``: the label in a learner's table, and which cells a learner shows
"""
