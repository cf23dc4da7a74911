"""Printing and writing shared by several commands.

- ``answers``: prints the results of ``account``, ``plan`` and ``audit``; ``last_screen``: that of ``learner``
- ``progress``: shows long steps on stderr; ``logs``: the JSON lines of a real party
- ``streams``: keeps a command working if its output can no longer be written
- ``new_file``: writes a file whose name the user has chosen
- ``screen``: prints what a command's function says while it works; ``table_notes``: the notes about a user's table
- ``next_commands``: the commands to try after a round; ``run_command``: ``run`` with the data of another command
- ``owner_instructions``, ``owner_limits``: tell owners how to start their peers, and which limits a round meets
- ``peer_events``, ``peer_guarantee``, ``peer_ending``: a peer's steps, its protection, and its last line and status
- ``planned_round``: the answer of ``deploy``, with the calls, memory and time of ``planned_effort``
- ``deployment_steps``: the commands that run a deployment; ``after_round``: those that its learner prints at the end
"""
