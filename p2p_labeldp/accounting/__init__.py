"""Upper bounds on what others can learn about one label. Nothing here samples, and nothing is re-exported.

The *victim* is the member whose label differs between two neighbouring data sets. A *label count* is the number of
other members with true label 1. The *pool* consists of the members whose labels can be reported. Direction ``add`` is
the divergence of the reports given the victim's label 0 from those given label 1, and ``remove`` is the reverse.

These arguments mean the same in all modules. A value that is out of range raises ``ConfigurationError``.

- ``size``, ``cluster_size``: s, the number of members
- ``flip_probability``: f, the probability that a label is flipped, from 0 to (K-1)/K
- ``num_classes``: K. For K > 2, an upper bound on delta replaces the exact value
- ``reports``: r, the number of reports of one round; s unless given
- ``colluders``: t, the number of members that follow the protocol and pass what they see to the learner; below s
- ``holding_minimum``, ``holding``: h, the minimum pool size, below which a cluster does not report
- ``epsilon``, ``delta``: the point at which the other one is evaluated; at least 0, and delta is below 1
- ``rule``: the ``Rule``, which names the threat model and so how members decide to report. ``rule_arguments`` finds it
  from the arguments of a function or a command

Entry points:

- ``guarantee``: one (epsilon, delta) and the adversary it holds against
- ``views``: all guarantees of a cluster or of a planned roster, one for each adversary
- ``one_delta``: these guarantees at the delta of the learner alone, so that a table can compare them
- ``planning``: the smallest flip probabilities of rosters whose members can fail, and what a peer checks
- ``remaining_pool``: how many members report if some leave, and the tolerated loss that this needs
- ``targets``: the smallest flip probability for several targets; the smallest cluster for a flip probability
- ``cluster``: exact epsilon and delta of one cluster against the learner
- ``shuffle``: the same with a trusted shuffler
- ``coalition``: the learner with members that follow the protocol
- ``multiclass``: certified bounds for more than two classes, if all members answer
- ``repeated_rounds``: several rounds with fresh flips, through dp-accounting
- ``library``: checks that dp-accounting is installed
- ``ledger``: different releases of the same labels added up: label rounds, DP-SGD, updates
- ``dp_sgd``: training with Gaussian noise
- ``gaussian_shares``: a sum of discrete Gaussian noise shares; ``masked_sums``: such a sum with too few honest members
- ``one_pool``: one agreed pool of a given size, which is the value that an audit of that pool should find
- ``looser_rosters``: the most flips that a member's limits can ask for, by the bound of ``looser_class_bound``
- ``published_bounds``: the formula of the paper, for comparison only

Used by ``planning``:

- ``flip_search`` finds the flip probabilities of many sizes together, rounded as in ``five_digits``
- ``pool_search`` finds the flip probability or the epsilon of one roster, with any number of classes
- ``two_class_rosters`` and ``multiclass_rosters`` decide whether a roster meets an epsilon and a delta
- ``multiclass_pool`` bounds the delta of one pool with more than two classes
- ``roster_cases`` names the cases that they decide: an agreed pool, or missing and late members
- ``roster_colluders`` says what colluders leave of a roster
- ``added_delta`` adds the terms that their formulas omit; ``migrations.cut_off`` has the one for peers that are cut off

``distributions`` has the distributions of flipped and reported labels. ``bisection`` inverts delta(epsilon),
``array_cache`` keeps tables, and ``ranges`` checks arguments.
"""
