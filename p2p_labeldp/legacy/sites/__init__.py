"""Studies whose invitation was signed by version 0.1.0 or 0.2.0.

Their rows are ordinary peers under the rule of 0.2.0. After a fixed time, each site votes whether to send its reports.
The sites never agree on who took part, so their epsilon holds only against a learner that follows the protocol.

site_round.py       runs the peers of one site
site_vote.py        takes a site through a round, its vote and its reports
learner_round.py    passes votes on, and accepts reports
votes.py            the vote, and the flip probability for several attempts

Two further modules serve a site that was updated in the middle of a study:

table_readings.py   reads its table as the earlier version did
row_order.py        warns if version 0.1.0 has shown the order of its rows
"""
