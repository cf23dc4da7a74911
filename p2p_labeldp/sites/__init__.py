"""A study among organisations that share no network, IT department or schedule. ``docs/sites.md`` shows its use.

An office signs an invitation and admits sites. Sites wait in the learner's lobby and call each other. When enough of
them reach each other, the learner opens a round of the usual peers, one for each row. The sites then vote whether to
send their reports or to repeat the round.

    signed data, no I/O    study, limits, invitation, codes, site_list, roll_call, opening, votes, letters, messages
    network                services (learner and relays), routes (other sites), relay
    office                 office
    site                   table, site_state, site_lobby, site_round, site, endings
    learner                lobby, learner_round, learner, result
"""
