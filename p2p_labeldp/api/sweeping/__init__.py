"""A sweep runs a round for every combination of some settings, each with the same seeds. ``config.grid`` has these.

- ``function``: ``sweep``; ``result``: what it returns and what the command prints
- ``plan``: checks all points, and says which saved runs belong to them
- ``order``: orders the runs so that they can share their work, and divides them among workers
- ``runs``: runs what is missing, makes a row of each run, and writes the files
- ``advice``: passes on what ``run`` would advise
"""
