"""What commands print. ``layout`` lays it out, and each other module words one answer as sections.

- ``result_table``: a round of labels, with ``privacy_section``, which a planned deployment shares
- ``followed_peer``: the steps of one peer, for ``run --verbose``
- ``answers``: ``account`` and ``plan``; ``audit_answer``: ``audit``
- ``checks_table``: ``verify``

An answer has a short form that fits on one screen, and a verbose form with everything. The short form never leaves out
a caveat that changes what a person may rely on: a known seed, public features, the local epsilon, the assumed learner,
a condition outside the proof, what holds for held-out labels, or a figure that is not private.
"""
