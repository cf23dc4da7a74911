"""Cross-silo training: a *study* among organisations (*sites*) that share no network, IT department or schedule.

``docs/optional/sites.md`` shows its use.

A coordinator, the *office*, signs an invitation and admits sites. Sites wait in the learner's lobby and call each
other. When enough of them reach each other, the learner opens a round. The state machines of ``sites.protocol`` run it:
the sites agree on a pool and report, or vote to abort the round and try again. The code calls an aborted round *void*.

    signed data, no I/O    study, limits, invitation, codes, site_list, roll_call, opening, messages
    network                services (learner and relays), routes (other sites), relay
    office                 office, guarantee, flips
    site                   table, site_state, site_lobby, site_host, site, endings
    learner                lobby, learner_round, learner, ended_study

``study`` has the settings of a study, ``office`` admits the sites, and ``lobby`` decides when a round starts.
``services`` also connects through a proxy.
"""
