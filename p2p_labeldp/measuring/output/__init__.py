"""Shows the rows of a measurement.

- ``printed_answer``: the sections that the command prints, with the verdict
- ``printed_tables``: the columns of every printed table; ``notes``: the explanations and warnings below them
- ``result_files``: writes ``measure.csv`` and the figures; ``settings_file``: writes what was measured
- ``saved_measurement``: reads a directory again; ``report_page``: the HTML page that ``report`` makes of it
- ``figures``: chooses the values and words of the figures; ``bands``: those values for one size
- ``figure_layout``: arranges the panels, which ``epsilon_panel`` and ``score_panel`` draw along ``size_axes``
- ``captions``: what ran and what failed, in the words that the terminal and the figures share
- ``scores``: the leading score of the rows, and its means; ``size_choice``: the size up to which it shows no loss
"""
