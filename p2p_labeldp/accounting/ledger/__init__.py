"""Adds up different releases of the same labels.

- ``releases``: kinds of releases, with their guarantee against every adversary
- ``label_rounds``: rounds of flipped labels; ``worst_case``: the labels at which one cluster reaches its epsilon
- ``peer_ids``: the ids of the labels' owners, compared by value
- ``history``: which label was in which releases
- ``option_table``: the releases of many labels, counted by kind
- ``largest_total``: the largest privacy loss among them; ``coarse_sums``: quick upper bounds for that search
- ``worst_label``: the largest privacy loss of a label, if saved accounts have forgotten the ids
- ``sum_of_releases``: epsilon and delta of several releases together
- ``privacy_profile``: delta over epsilon as an array, and as a privacy loss distribution
- ``dp_events``: events of dp-accounting as releases, and back
"""
