"""Rounds that a test can run or drive step by step, from one state machine to real processes.

A new test of the label protocol usually needs one of five helpers. Take the first that can show the behaviour. None of
them opens a socket or waits for a real clock.

1. ``hand_driven_round``, continued by ``hand_driven_exchange``, has one real peer or learner, and the test acts as all
   other parties. Use it to see what a party does with one input, such as a wrong roster. A test takes milliseconds.
   With ``hand_driven_secrets``, the test also chooses whom the peer selects.
2. ``one_cluster.Cluster`` runs eight peers and their learner, with the selections, lost messages and crashes that the
   test chooses. Use it for claims about a whole cluster, or about what the learner can observe.
3. ``mail_round.MailRound`` does the same for outbound-only peers, whose calls the learner relays.
4. ``deployed_rounds.DeployedRound`` gives peers real state files. Use it for what lasts from one round to the next,
   such as the ledger of released labels.
5. ``faulty_peers.Scene`` runs a seeded local round of ``synthetic_round``, with dozens of peers in several clusters.
   Use it for gossip and for Byzantine peers. Its keys are simulated by default, so it says nothing about signatures.

The first four protect against a malicious learner by default, as a real round does. A ``Scene`` follows its local
round, whose default is a curious learner. ``rules`` names both values of ``adversary``. Run a test under each of them
if the rules share the tested code.

The other modules have narrower uses:

- Special rounds: ``restarting_peers`` crashes a party at any stored event, and ``every_restart`` restarts parties of a
  real round after any effects. ``twin_rounds`` plays it with other secrets, and records what its learner sees.
  ``waiting_round`` lets a test start and stop parties, ``early_endings`` ends phases
  before their deadlines, and ``attacked_round`` prepares attacks and replays.
  ``cheating_learner`` has a Byzantine learner that acts at random. ``chosen_scenarios`` runs the search for faults on
  single seeds.
- Rounds for people to read: ``transcript`` writes a round down, and ``transcribed_rounds`` has those that are kept.
- Real I/O: ``socket_round`` uses sockets in one process, ``launched_round`` starts processes, and ``every_engine`` runs
  the same round on each engine. ``small_round`` runs the programs of ``examples/small_round``.
- Other protocols: ``hand_driven_sum`` is for masked sums, ``hand_driven_sites`` and ``five_sites`` are for studies
  among sites, ``hand_driven_updates`` is for private updates, and ``own_nodes`` is for a user's own protocol.
- Earlier releases: ``stored_rounds`` opens old files.
- Parts of the helpers above: ``driver``, ``recorded_round`` and ``round_setup``.
"""
