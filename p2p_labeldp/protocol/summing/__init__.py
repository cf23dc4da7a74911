"""Secure aggregation (*masked sums*): the members of a group add up vectors so that the learner sees only their sum.

The protocol follows Bonawitz et al., CCS 2017. The learner asks each member four times, and relays what members tell
each other. A group has s members; at least m must be summed, up to c may be malicious (the corruption threshold), and
the quorum is q = (s + c) // 2 + 1. A *dealer* is a member that has sent its secret shares. A *box* is encrypted for one
member.

    step        the learner sends             a member replies
    DEALING     GetDeal                       its public mask key; for each member, a box with one share of the mask key
                                              and one share of the seed of its own mask
    MASKING     signed list of dealers,       its vector, plus its own mask, plus or minus a pair mask for each dealer
                the boxes for this member
    CONFIRMING  signed list of the summed     for each summed member, a tag that confirms this list
    OPENING     the tags for this member      with q valid tags: its share of the seed of each summed member, and of the
                                              mask key of each other dealer

A member accepts one list of each kind, ever, with at least m members and itself among them. If the learner equivocates,
its two lists cannot both get q confirmations: 2q - s > c members would have confirmed both. So the learner never gets
both secrets of a member. It can still give some members other dealers, but because q <= m, each of them keeps a pair
mask with a member of the quorum. So it can unmask only the sum of one list, which has at least m - c honest members.
The proof is in docs/reference/proof.md#masked-counts.

lists.py                what members and learner must compute alike
member.py, adder.py     the four steps of a member and of the learner, for any vectors
group_sum.py            the learner's requests, deadlines and stored events for one group
counts.py               what a round of masked counts adds up
group_needs.py          the least limits with which a peer could accept any group
peer.py, collector.py   state machines of a round of masked counts
"""
