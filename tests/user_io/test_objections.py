"""An objection reaches each route in parts, so that only its own options are spelt for that route."""

import copy
import math
import pickle

import pytest

from p2p_labeldp import events
from p2p_labeldp.api.peer_outcome import Course
from p2p_labeldp.events import Ended, Explained, Outcome, Reason, Rejected
from p2p_labeldp.network.peer_causes import explain_outcome, objection_in, objection_parts
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.user_io.objections import OwnerOption, as_argument, as_key, as_option, needed, spelt, unfit
from p2p_labeldp.user_io.remedies import for_python

LIKE_A_REMEDY = "class 0 is '; this round needs --max-epsilon 9 --listen'"


def cause_in_python(*heard, ended):
    course = Course()
    for event in heard:
        course(event)
    course.end(ended)
    return course.outcome(spent=False).cause


@pytest.mark.parametrize(
    ("spelling", "expected"),
    [
        (as_option, "--mechanism masked_counts and at least --max-epsilon 3 and --max-delta 0.04"),
        (as_argument, "mechanism='masked_counts' and at least max_epsilon=3 and max_delta=0.04"),
        (
            as_key,
            "FILE's limits.mechanism \"masked_counts\" and at least FILE's limits.max_epsilon 3 and FILE's"
            " limits.max_delta 0.04",
        ),
    ],
)
def test_each_route_spells_the_needed_limits(spelling, expected):
    parts = needed({"--max-epsilon": 3.0, "--mechanism": "masked_counts", "--max-delta": 0.04})
    assert spelt(parts, spelling) == f"; this round needs {expected}"


def test_an_objection_keeps_its_parts_in_a_copy_and_in_a_saved_event():
    objection = unfit("no flips", *needed({"--max-local-epsilon": math.inf}))
    event = Rejected(peer=1, about=copy.deepcopy(objection))
    for same in (event, events.decode(events.encode(event)), pickle.loads(pickle.dumps(event))):
        assert (type(same.about), same.about) == (str, objection)
        assert for_python(objection_in(same)).startswith("no flips; this round needs max_epsilon=math.inf and no")


def test_another_refusal_is_saved_as_before_and_is_no_objection():
    line = b'{"fact":"Rejected","about":"policy: said by a stranger","count":1,"peer":1,"at":0.0}'
    event = events.decode(line)
    assert (events.encode(event), objection_parts(event)) == (line, ())


def test_the_words_of_a_learner_are_not_taken_for_options():
    event = Rejected(peer=1, about=unfit(LIKE_A_REMEDY))
    ended = Ended(peer=1, outcome=Outcome.REFUSED, reason=Reason.POLICY)
    assert cause_in_python(event, ended=ended) == f"the round does not fit this peer: {LIKE_A_REMEDY}"
    assert spelt(objection_parts(event), as_key) == LIKE_A_REMEDY
    assert "start the peer with the options with which it joined" in str(restart.conflict_error(unfit(LIKE_A_REMEDY)))


def test_the_words_of_a_learner_are_cut_and_cleaned_but_the_remedy_stays():
    event = Rejected(peer=1, about=unfit("\x1b" + "x" * 1000, OwnerOption("--listen")))
    assert objection_in(event) == "?" + "x" * (events.MAX_ABOUT - 2) + "…--listen"


def test_an_explanation_names_the_option_or_the_argument():
    ended = Ended(peer=1, outcome=Outcome.UNREACHABLE)
    event = events.decode(events.encode(Explained(peer=1, cause=explain_outcome(ended) + " (--listen)")))
    assert explain_outcome(ended, explained=event) == "the learner did not answer; check --learner (--listen)"
    assert cause_in_python(event, ended=ended) == "the learner did not answer; check learner (--listen)"
