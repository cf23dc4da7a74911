"""Shows a sweep.

- ``printed_answer``: the sections that the command prints, with the advice
- ``printed_tables``: the columns of the printed table, and the points that fit on a screen
- ``result_files``: writes ``runs.csv`` and the figure; ``settings_file``: the text that says what was run
- ``figures``: a panel for each of the main means; ``score_panel``: what the panel of a score has besides
- ``trade_off_panel``: the excess risk against the heterogeneity
- ``captions``: what ran and what holds, in the words that the terminal and the figure share
- ``scores``: which scores are shown, and how many runs each mean has; ``quantities``: the other means
- ``setting_labels``: how the table and the figure write a varied setting
"""
