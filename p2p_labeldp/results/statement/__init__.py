"""Signed statement of a run's guarantee (``guarantee.json``), and its verification by others.

- ``content``: the statement's fields, file format and signature
- ``creation``: creates statement and evidence from a finished run
- ``verification``: runs all checks, each of which gives a ``check_result``
- ``recalculation``: recalculates every number of a statement
- ``event_summary``: digest and totals of a run's events
- ``directory_checks``: compares a run's files with its statement; ``effects_check`` fits its effects again
- ``evidence_checks``: checks the learner's signatures (``evidence.json``) and a peer's receipt
- ``untrusted_files``: reads files from others, with size limits

**Signature.** In rounds with processes or deployed peers, the learner signs with the key of its manifest, rosters and
receipts, so peers already know it. The engines ``virtual`` and ``population`` have no secret keys, and the user who ran
them had every label and could state anything. So their statements are unsigned and say why.

**Privacy.** The statement has no digest of the table or of the reports, because anyone could use it to confirm guessed
labels. It names no peer: receipts are listed as digests, and a peer can only recognise its own. So the file can be
given to peers. To confirm a guess with the digest of the events, an adversary must guess all reports of the round, and
their times if the engine has a clock. The learner sees these reports as well, and its epsilon bounds what they reveal.
The same holds for the digest of the model, which is fitted to the reports alone.
"""

from p2p_labeldp.results.statement.check_result import Check, CheckStatus
from p2p_labeldp.results.statement.content import Engine
from p2p_labeldp.results.statement.creation import StatementInputs, files
from p2p_labeldp.results.statement.verification import Verification, verify

__all__ = ["Check", "Engine", "StatementInputs", "CheckStatus", "Verification", "files", "verify"]
