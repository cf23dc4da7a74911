"""The Python interface: the functions, ``Accountant`` and the classifier.

- ``simulation``: the function ``simulate``; ``simulated``: its result
- ``arguments``: checks of arguments, and errors that name them; ``chosen_data`` makes the request of a job
  from the data arguments, ``common_arguments`` reads those that stand for keys, and ``groups`` a user's own clusters
- ``seeds``: reads ``seed`` and ``random_state``
- ``release_checks``: refuses features, groups and orders of rows that reveal labels; ``public_columns`` reads ``X`` for
  it, and ``telling_order`` finds such orders
- ``array_warnings``: the warnings of weak privacy
- ``frames``: matches the rows of data frames, and converts those that a model is to score
- ``estimator`` and ``released_labels``: ``LabelDPClassifier`` and ``release_labels``; ``inner_classifier`` finds
  mistakes in the user's classifier before a label is released, and ``subclass_attributes`` those in a subclass
- ``classifier_input``: checks the rows of that classifier; ``inner_scores`` reads the scores of the user's classifier,
  and ``true_probabilities`` calibrates them, also for the ``memorised_rows`` of its training
- ``outer_models``: refuses a model around that classifier which would learn from true labels
- ``row_clusters``: the clusters that ``release_labels`` forms, which are those of a run
- ``group_sizes``: what ``release_labels`` says about small groups, and groups that no real round accepts
- ``saved_classifier``: ``load_model``; ``fitted_classifier`` and ``class_values`` adapt models to scikit-learn's tools
- ``new_rows``: how every model reads the rows that it is to score
- ``planning``: ``plan``; ``cluster_account``: ``account``; ``audits``: ``audit``; ``accountant``: ``Accountant``
- ``measurement``, ``comparison`` and ``sweeps``: ``measure``, ``compare`` and ``sweep``, whose work is in
  ``p2p_labeldp.measuring`` and its siblings
- ``notebook``: a documented path that only exports names
- ``learner_round`` and ``take_part``: a real learner and a real peer; ``public_table`` reads that learner's table,
  and ``peer_start`` sets up that peer, also for the command ``peer``
- ``parties``: what those two functions share; ``peer_outcome``: how the round has ended for that peer
- ``round_kinds``: the table of the kinds of round, which those two functions and the commands of real rounds ask
- ``optional/``: ``federate``, and the functions for a user's own protocol
"""
