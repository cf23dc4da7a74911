"""Chooses the deadlines of a deployed round of labels, from the work that its containers have to do."""

from collections.abc import Sequence

from p2p_labeldp.deployment import duration
from p2p_labeldp.engines import phase_lengths
from p2p_labeldp.experiment import PreparedRun
from p2p_labeldp.protocol.round_parameters import MAX_JOIN_SECONDS
from p2p_labeldp.runtime import waiting

_EXCHANGE_SECONDS = 10.0
_EXCHANGE_TIMES = 2.0
"""The exchange phase has a constant part and a multiple of a local run's length, because the peers of a container wait
for its disk in turn. Against a malicious learner it has the measured time of all calls instead, without a margin: if a
container is lost, the others wait for the whole phase, and if the calls take longer, the learner waits by itself."""
_LEAST_SECONDS = {"join": 300.0, "exchange": 30.0, "closing": 20.0, "report": 20.0}
"""Shortest default of each phase. Containers can take minutes to start, and a lost message takes seconds to repeat.
With a quorum, a round without faults does not wait for these deadlines."""


def effort_of(prepared: PreparedRun, sizes: Sequence[int], *, shards: int) -> duration.Effort:
    """Returns the effort of a round with clusters of these sizes."""
    parameters = prepared.parameters
    peers = sum(sizes)
    calls = 0
    pairs = 0
    timed_seconds = 0.0
    if parameters.masking is not None:
        pairs = phase_lengths.calls_among([peers] if parameters.masking.one_group else sizes)
    elif parameters.adversary == "malicious":
        calls = phase_lengths.calls_among(sizes)
    else:
        calls = peers
        timed_seconds = prepared.pace.exchange
    if not parameters.quorum:  # joining then lasts until its deadline
        timed_seconds += prepared.config.exchange.deadlines.join or max(prepared.pace.join, _LEAST_SECONDS["join"])
    period = prepared.pace.gossip_period
    return duration.of_labels(
        peers=peers, shards=shards, calls=calls, pairs=pairs, gossip_period=period, timed_seconds=timed_seconds
    )


def choose(
    prepared: PreparedRun, calls: int, *, shards: int, cores: float, shards_return: bool
) -> tuple[tuple[str, ...], float]:
    """Returns the settings of the round's timing, and the seconds that it can last at most.

    A value of the configuration is kept. The learner's own defaults would depend on its cores, and it may have to
    resume its round on another computer.
    """
    start_seconds = duration.START_SECONDS * shards / max(cores, 1.0)
    call_seconds = duration.CALL_SECONDS * calls / min(max(cores, 1.0), shards)
    pace = prepared.pace
    configured = prepared.config.exchange.deadlines
    quorum = prepared.parameters.quorum
    grace_period = prepared.deployed_parameters.grace_period
    exchange_seconds = _EXCHANGE_TIMES * pace.exchange
    if prepared.deployed_parameters.adversary == "malicious":
        without_calls = phase_lengths.phases(peers=int(prepared.sizes.sum()), engine="processes")
        exchange_seconds = without_calls.exchange + call_seconds
        if shards_return and quorum and prepared.config.resamples:
            # The learner goes on without a few members only after this phase, and their labels are then spent for
            # nothing. A round in which nobody is missing does not wait for the end of the phase.
            exchange_seconds += waiting.gone_timeout(grace_period)
    needed = {
        "join": pace.join + start_seconds,
        "exchange": _EXCHANGE_SECONDS + exchange_seconds,
        "closing": pace.closing,
        "report": pace.report,
    }
    lengths = {
        name: getattr(configured, name) or round(max(needed[name], minimum)) for name, minimum in _LEAST_SECONDS.items()
    }
    longest = sum(lengths.values()) + grace_period
    longest_join = min(grace_period, MAX_JOIN_SECONDS)
    if configured.join is None and quorum and lengths["join"] < longest_join:
        # The deadline is left to the learner, which then ends joining when nobody else comes.
        longest += longest_join - lengths.pop("join")
    deadlines = (f"exchange.deadlines.{name}={seconds}" for name, seconds in lengths.items())
    settings = (
        f"exchange.quorum={quorum}",
        f"exchange.patience={grace_period}",
        f"network.gossip_period={pace.gossip_period}",
    )
    return (*settings, *deadlines), longest
