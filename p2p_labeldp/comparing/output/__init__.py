"""Shows a comparison.

- ``printed_tables``: the columns of every printed table
- ``printed_curves``: the sections that the command prints with ``--epsilons``
- ``figures``: the scores against epsilon; ``curve_lines``: the lines that it shares with the printed table
- ``scores``: which scores are shown, and how many trials each mean has
"""
