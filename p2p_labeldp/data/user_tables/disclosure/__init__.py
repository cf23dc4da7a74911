"""Finds what a table may reveal although its labels are protected.

- ``release_questions``: which findings stop a private release, for all commands and functions
- ``disclosure_warnings``: all these findings; ``revealing_columns`` finds columns that give some labels away, and
  ``label_ranges`` those whose ranges give most labels
- ``revealing_groups``: given clusters that reveal labels; ``explained_groups`` passes those that reveal only what the
  features do too
- ``repeated_people``: the warning about several rows of one person; ``person_codes`` finds their codes by the values
- ``equal_rows``: whether chance explains the rows that are equal
- ``label_like_columns``: the columns of a learner's table that may be the label
- ``personal_columns`` and ``published_cells``: names and addresses in a small table, and which cells a learner shows
"""
