"""Opens what users have stored with earlier versions. You can understand today's protocol without reading this folder.

Each module opens one kind of stored thing:

    state_files.py          upgrades the state file of a peer or learner
    learner_keys.py         finds the questions that a learner's key has served
    shard_files.py          lets the peers of a deployment without flips accept their round
    signed_rounds.py        lets a learner finish a round of version 0.1.0 or 0.2.0, with its split and its defaults
    earlier_columns.py      the same for the columns of a round that did not store how it had read them
    round_columns.py        finds the columns of a round that has stored them without the rest of its question
    earlier_identifiers.py  which columns an earlier version has left out as identifiers
    saved_tables.py         lets the repeat of a saved run read its table as the run did
    saved_classes.py        finds the type of the classes of private updates that have saved only their names
    corrected_runs.py       keeps the corrected loss for a run that was saved when the method ``plain`` meant it
    corrected_loss.py       the same for a sweep or a measurement
    stored_sentences.py     finds mechanism, methods and remedies in the sentences of an old result
    earlier_baselines.py    compares the model of an old result with the best constant
    separation_table.py     shows the separation of each column in a result without effects
    message_counts.py       says that an old result has counted the learner's messages too
    statements.py           what ``verify`` accepts in an old ``guarantee.json``
    class_statements.py     calculates an old statement with more than two classes
    pickled_plans.py        finds the rule of a pickled ``RosterPlan``
    pickled_classifiers.py  tells the defaults of a pickled ``LabelDPClassifier`` from given values
    cut_off.py              the part of an old statement's delta for peers that a learner cuts off
    pickled_names.py        finds the classes that a pickle names by an earlier path
    pickled_runs.py         makes the events of an old pickled run
    sites/                  invitations to a study, and the directories of its sites

Apart from the small tables of ``pickled_names``, the main code imports one of them only when it meets something that
this version would not have written. The import contract in ``pyproject.toml`` lists these places, and each has a
comment that begins with ``# migration:``.
"""
