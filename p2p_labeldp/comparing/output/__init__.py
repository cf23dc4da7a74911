"""Shows a comparison.

- ``printed_answer``: the sections that the command prints; ``printed_curves``: the same with ``--epsilons``
- ``printed_tables``: the columns of every printed table
- ``verdict``: which mechanism is best, and whether any is of use
- ``result_files``: writes ``compare.csv`` and the figure
- ``figures``: the scores against epsilon; ``curve_lines``: the lines that it shares with the printed tables
- ``scores``: which scores are shown, and how many trials each mean has
"""
