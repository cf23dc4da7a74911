"""Computes the rows of a sweep.

- ``plan``: checks all points, and says which saved runs belong to them
- ``runs``: runs what is missing, and collects the result
- ``saved_runs``: the file from which an interrupted sweep continues
- ``order``: orders the runs so that they can share their work, and divides them among workers
- ``one_run``: runs one point with one seed
- ``trade_off``: the excess risk of a run, and the ``heterogeneity`` of its clusters
- ``advice``: passes on what ``run`` would advise
- ``varied_tables``: lets notes and errors say which table they mean, if the points have several
- ``setting_names``: what these sentences call a setting
"""
