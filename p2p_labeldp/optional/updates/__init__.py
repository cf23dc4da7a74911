"""Private model updates: federated learning with differential privacy. The label protocol does not import this package.

- ``preparation``, ``experiment``, ``conclusion``: prepare a local run, run its rounds, and make its result
- ``run_parameters``: plans the mechanism, the noise and the times of a local or a real run
- ``mechanisms``: clip a peer's update (``norms``) and privatise it; average the reports of a round
- ``models``: models that are trained, and a peer's update (``local_update``)
- ``accounting``, ``guarantees``: upper bounds, and the guarantees of a run
- ``masking``: noise and guarantees of updates under masks
- ``reconstruction_attack``: adversaries that reconstruct updates; ``attack_summary`` compares one with its bound
- ``protocol``: messages and state machines of learner and peers; ``manifest`` has the model's step for all engines
- ``engines``: three ways to run the rounds
- ``learner``, ``peer``: set up the parties on real hosts; ``deployed_learner`` leads a real run, and saves its result
- ``public_run``: all that this learner needs; ``signed_run`` compares it with the manifest that it has already signed
- ``table_split``, ``given_rows``: divide a user's table or arrays into ``public_rows`` and protected rows
- ``consent``: refuses a private release until its user has said which rows may be public
- ``table_comparison``: shows which cells of a table a public one would not match
- ``table_settings``: settings for a table, from its numbers of rows and features; ``given_limits`` bounds them
- ``result``: accuracy and guarantees of a seeded run on a built-in data set
- ``shared_result``, ``advice``: model, verdict and guarantees of any run, in a form that may be shared
- ``saved_run``, ``statement``: the files of a run, and its signed guarantee
- ``updates_summary``, ``updates_table``: what users read about a run; ``update_plan``: a run in containers

Every class and function raises ``ConfigurationError`` for a number outside its range.
"""
