"""The commands of the optional parts, and their branches of shared commands such as ``learner`` and ``account``.

- ``invite``, ``admit``, ``join``, ``relay``: the commands of a study, which share ``study_options``
- ``study_learner``, ``study_doctor``: ``learner`` and ``doctor`` with an invitation
- ``federate``: private updates on one computer
- ``update_learner``, ``update_peer``, ``update_shard``, ``update_deployment``: ``learner``, ``peer``, ``shard`` and
  ``deploy`` for private updates; ``update_source`` reads their data
- ``account_federated``, ``account_reconstruction``: the subcommands of ``account`` for private updates
- ``faults``: the search for faults
"""
