"""Tests of statements and their verification.

A malicious learner can sign anything, so most tests falsify a saved round, sign it again, and name the check that must
notice. ``test_content``, ``test_recalculation``, ``test_directory_checks`` and ``test_evidence_checks`` have one input
for each condition of their module. The other files call ``verify`` on whole directories.
"""
