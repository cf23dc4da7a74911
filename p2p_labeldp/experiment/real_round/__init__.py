"""The learner of a real round, whose peers run elsewhere.

- ``public_round``: all that it needs to open a round, without any label
- ``learner_start``: prepares the round, or resumes it with its signed times
- ``one_question``: refuses a key that has served another question
- ``result_directory``: claims the directory of the result, notes there where the round is kept, and saves into it
- ``promised_flips``: the fewest flips that the learner will sign, so that owners can limit their local epsilon
- ``deployed_learner``: runs the round; ``kept_events`` limits what it keeps in memory
- ``ignored_settings``: names the settings that come too late for a resumed round
- ``signed_columns``: lets a resumed learner read its table as it did
- ``organiser``: shows who has joined, and starts the round early; ``low_turnout`` tells what absent peers would cost
- ``learner_status``: its lines of progress; ``waiting_lines`` says what the waiting clusters will do, and
  ``shard_hint`` what to do about a missing shard
- ``deployed_result``: makes a result of the reports; ``result_so_far`` saves one while some clusters still wait
- ``saved_reports``: saves the reports before the training, and says where they are if that fails
- ``first_figures``: lets a round publish figures about its held-out labels only once
- ``tolerated_colluders``, ``needed_members``: how many malicious members a masked sum tolerates, and how many must come
"""
