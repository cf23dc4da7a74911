"""A sweep runs a round for every combination of some settings, each with the same seeds. ``config.grid`` has these.

- ``function``: ``sweep``; ``result``: what it returns and what the command prints
- ``plan``: checks all points, and says which saved runs belong to them; ``one_run``: runs one, and makes its row
- ``runs``: runs what is missing, and writes the files
"""
