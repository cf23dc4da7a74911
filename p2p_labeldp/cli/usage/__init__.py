"""What the larger commands take: for each one its help, a dataclass of its options, and the checks of these options.

These modules import nothing slow, so that a help text or a wrong option is printed at once, also in an installation
that has only the libraries of a peer. The work is done by ``main`` in the module that a command's ``Usage`` names.

Each module has the name of its command:

- ``run``, ``sweep``, ``compare``, ``measure``, ``federate``: experiments on one computer
- ``look``, ``predict``, ``examples``: read a table, score its rows, or write them as files for peers
- ``learner``, ``peer``, ``shard``, ``join``: the parties of a real round or a study
- ``deploy``, ``manifest``: all subcommands of these two
"""
