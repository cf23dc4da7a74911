"""The history of the tables in a state file (``network.store``), from which an older file is upgraded.

A peer's state file has the ledger of its releases, so it must stay readable for ever. Script n upgrades version n - 1
to version n. All scripts together give the tables of a new file, which a test checks.
"""

MIGRATIONS = (
    """
CREATE TABLE owner (peer_id TEXT NOT NULL, state_id TEXT NOT NULL);
CREATE TABLE releases (
    label_id TEXT NOT NULL, round_id TEXT NOT NULL, roster TEXT NOT NULL,
    flip_probability REAL NOT NULL, flipped_label INTEGER NOT NULL, peer TEXT NOT NULL, at REAL NOT NULL,
    PRIMARY KEY (label_id, round_id, roster)
) WITHOUT ROWID;
""",
    """
CREATE TABLE log (n INTEGER PRIMARY KEY, kind TEXT NOT NULL, fact BLOB NOT NULL);
""",
    """
ALTER TABLE releases ADD COLUMN label_space TEXT NOT NULL DEFAULT '';
""",
    """
CREATE TABLE contributions (
    run_id BLOB NOT NULL, round INTEGER NOT NULL, round_id BLOB NOT NULL, data_id TEXT NOT NULL,
    epsilon REAL NOT NULL, box BLOB NOT NULL, peer TEXT NOT NULL, at REAL NOT NULL,
    PRIMARY KEY (run_id, round)
) WITHOUT ROWID;
""",
    """
CREATE TABLE sums (
    label_id TEXT NOT NULL, round_id TEXT NOT NULL, roster TEXT NOT NULL, epsilon REAL NOT NULL,
    label_space TEXT NOT NULL, num_classes INTEGER NOT NULL, peer TEXT NOT NULL, at REAL NOT NULL,
    PRIMARY KEY (label_id, round_id, roster)
) WITHOUT ROWID;
""",
    """
ALTER TABLE sums ADD COLUMN local_epsilon REAL;
""",
    # An older file does not say whether its learner has finished a round, so it counts as one that has.
    """
CREATE TABLE first_round (manifest BLOB);
INSERT INTO first_round VALUES (NULL);
""",
)
