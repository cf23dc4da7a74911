"""Lower bounds and estimates of epsilon from observed rounds, and tests of the reports' distribution.

This package never imports ``accounting``: an audit that used the accountant it checks would prove nothing.

audit              one audit: lower bound and verdict
lower_bound        Clopper-Pearson bounds on epsilon; ``LowerBound`` is a type of its own, never printed as
                   a guarantee
epsilon_estimates  measured epsilon with a confidence interval, for ``measure`` and ``audit``
distinguisher      expected distributions, and the event that best separates two neighbouring data sets
pools              the same, and the audit, if only a part of the roster is in the pool
many_classes       the attack and the audit with three or more classes
observations       rounds as arrays, and the interface of engines for audits
transcripts        rounds from the events of any engine
conformance        all distribution tests by name, with one verdict and one threshold
peer_checks        the exact checks that only real peers allow, by name
dummy_calls        checks the cover traffic of real peers
eavesdropper       tries to tell real calls from dummy calls by their order, number and nonces
seeded_choices     compares the choices of real peers with the random words that they were given
hypothesis_tests   the individual distribution tests
report_order       tests that all members report alike, if a mechanism does not show whom they select
shared_randomness  tests for random choices that peers, clusters, rounds or purposes share
p_values           p-values that hold for any number of observations
mechanism          interface of users' mechanisms, and adapters that run them
learned_attack     a lower bound for any mechanism, by an attack that is learned from its rounds
contract           tests that every mechanism should pass
noisy_counts       lower bound on the epsilon of a noisy count
verdicts           whether an audit has failed, is unclear, has not refuted a claim, or has passed
caveats            when it means little that no check has failed
ranges             checks of numbers given to an audit

These arguments mean the same in all modules. A value that is out of range raises ``ConfigurationError``.

cluster_size       s, the number of members
flip_probability   f, the probability that a label is replaced by a uniformly drawn other class, as the code claims it
classes            K, the number of classes
delta, confidence  of the bound on epsilon, or of its interval. Where delta is optional and None, it is 1/s^2
"""

from p2p_labeldp.auditing.mechanism import AuditedMechanism
from p2p_labeldp.auditing.observations import Rounds
from p2p_labeldp.auditing.transcripts import rounds_of_events

__all__ = ["AuditedMechanism", "Rounds", "rounds_of_events"]
