"""What the larger commands take: for each one its help, a dataclass of its options, and the checks of these options.

These modules import nothing slow, so that a help text or a wrong option is printed at once, also in an installation
that has only the libraries of a peer. The work is done by ``main`` in the module that a command's ``Usage`` names.
"""
