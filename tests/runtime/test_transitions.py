"""An illegal transition changes nothing, and its error names the last phases."""

import pytest
from support.rounds.hand_driven_sum import HandDrivenSum

from p2p_labeldp.errors import LocalProtocolError
from p2p_labeldp.events import Reason
from p2p_labeldp.optional.updates.protocol.aggregator import TRANSITIONS, AggregatorState
from p2p_labeldp.protocol.peer.phase import PeerPhase, PeerState, Transition
from p2p_labeldp.protocol.summing.adder import Step
from p2p_labeldp.runtime.transitions import REMEMBERED_STEPS, PhaseTracker


def refusal(phase, cause):
    with pytest.raises(LocalProtocolError) as raised:
        phase.go(cause)
    return str(raised.value)


def test_the_error_names_each_phase_and_why_it_ended():
    phase = PeerPhase()
    phase.go(Transition.JOIN_DEADLINE)
    phase.go(Transition.OUTCOME)
    assert refusal(phase, Transition.POOL_TAKEN) == (
        f"'{Transition.POOL_TAKEN}' is not allowed in the state ENDED; last phases: "
        f"JOINING -({Transition.JOIN_DEADLINE})-> COMMITTING -({Transition.OUTCOME})-> ENDED"
    )


def test_a_refused_transition_is_neither_taken_nor_remembered():
    phase = PeerPhase()
    first = refusal(phase, Transition.MAY_REPORT)
    assert first.endswith("last phases: JOINING")
    assert refusal(phase, Transition.MAY_REPORT) == first
    assert phase.state is PeerState.JOINING


def test_a_long_run_remembers_only_its_last_steps():
    phase = PhaseTracker(AggregatorState.OPEN, TRANSITIONS)
    for _ in range(1000):
        phase.go("round over")
    phase.go("end")
    message = refusal(phase, "round over")
    assert message.count("->") == REMEMBERED_STEPS
    assert message.endswith(f"OPEN -(end)-> {phase.state.name}")


def test_a_masked_sum_that_has_failed_takes_no_further_step():
    adder = HandDrivenSum().run(silent_from={0: Step.MASKING, 1: Step.MASKING})
    with pytest.raises(LocalProtocolError, match=r"DEALING .* MASKING -\(too few replies\)-> ENDED$"):
        adder.end_step()
    assert adder.failure is Reason.TOO_FEW_SUMMED
