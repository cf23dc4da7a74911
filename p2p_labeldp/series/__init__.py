"""What ``measuring``, ``comparing`` and ``sweeping`` share. Each of them runs a series of rounds, and sums it up.

- ``confidence_interval``: the interval of a mean score over trials that share rows
- ``row_file``: the file from which an interrupted series continues
- ``settings_text``: the file that says what was run in a directory
- ``records``: makes the result that a user gets from the record that was computed
- ``data_names``: what tables and figures call the data
"""
