"""The dialogue of ``peer`` without a file, in which a person types their answers.

The organiser runs the learner, and may be malicious. So the organiser supplies only an address, everything that comes
from that address is quoted, and the limits are the program's own. The peer's state machine is the same as with a file.

    conversation      the order of the steps, with leaving; start here
    terminal          prompts that a paste cannot answer, and hidden input
    quoting           shows the organiser's text so that it cannot pose as the program's
    preview           reads the pasted address, and fetches the round with a key that is thrown away
    limits            which rounds a person can join, and how they loosen a limit
    enrolment         asks for the person's enrolment, if the round needs one
    own_folder        the person's key, ledger, enrolments and receipts
    earlier_answers   the person's names for their questions, and the choice of a label id
    typed_choices     finds the choice that a hurried person means
    public_answers    asks for the features
    private_answer    asks for consent, and then for the label, by the number or letter of its class
    participation     runs the peer in the round that was shown, and says how it has ended
"""
