"""The Python functions of the optional parts: ``federation`` has ``federate``, and ``nodes`` runs a user's protocol.

- ``federated_model``: the model that ``federate`` returns
- ``update_opening``, ``update_participant``: ``open_round`` and ``take_part`` for private updates; ``update_start``
  sets up that peer, also for the command ``peer``
- ``node_arguments``: checks the arguments of ``run_nodes`` and ``serve_node``
- ``node_processes``: runs nodes as processes, in which ``node_imports`` makes the user's code work
- ``node_search``: ``search_faults``
"""
