"""A sweep runs a round for every combination of some settings, each with the same seeds. ``config.grid`` has these.

- ``function``: ``sweep``; ``result``: what it returns and what the command prints
- ``plan``: checks all points, and says which saved runs belong to them
- ``varied_tables``: lets notes and errors say which table they mean, if the points have several
- ``order``: orders the runs so that they can share their work, and divides them among workers
- ``runs``: runs what is missing, and collects the result
- ``one_run``: runs one point with one seed; ``columns``: the row of ``runs.csv`` that it gives
- ``files``: the saved runs, the table and the figure; ``settings_file``: the text that says what was run
- ``advice``: passes on what ``run`` would advise
"""
