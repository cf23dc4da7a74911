"""Injects crash and recovery faults (*accidents*) into a long round, and notes which clusters members have left.

The plain in-memory network delivers a request by the recipient's id, and a party stays there after its round. That
would hide faults which matter in a long round. So here a request must name the recipient's present address, and a peer
that has its outcome no longer replies, as if its process had exited.
"""

from collections.abc import Callable, Mapping

from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.virtual.faults import Accident, Leave, Restart, Sleep
from p2p_labeldp.runtime.virtual.network import AnyMessage, VirtualNetwork

_EXIT_SECONDS = 1.0  # for which a peer that leaves still runs, so that the learner hears of it


class Accidents:
    """Makes the parties of a simulated network restart, sleep or leave.

    Args:
        ids: Id of each party, by its index.
        machines: State machine of each party since its last start.
        restart: Ends a party's process. It gets the index, the seconds until the next start, and whether the party
            moves.
    """

    def __init__(
        self,
        network: VirtualNetwork,
        *,
        ids: Mapping[int, bytes],
        machines: Mapping[int, StateMachine],
        restart: Callable[[int, float, bool], None],
    ) -> None:
        self._network = network
        self._ids = ids
        self._machines = machines
        self._restart = restart
        self._parties = {peer_id: party for party, peer_id in ids.items()}
        network.needs_addresses = True
        network.taps.append(self._unless_exited)

    def schedule(self, fault: Accident) -> None:
        """Injects the fault at its time, if the party runs then."""
        self._network.at(fault.start, self._apply_fault, fault)

    def _apply_fault(self, fault: Accident) -> None:
        network = self._network
        peer_id = self._ids[fault.party]
        machine = self._machines.get(fault.party)
        if machine is None or machine.over or not network.alive(peer_id):
            return
        match fault:
            case Sleep():
                network.sleep(peer_id, fault.seconds)
            case Restart():
                self._restart(fault.party, fault.away, fault.moved)
            case Leave() if isinstance(machine, Peer) and machine.state in (PeerState.JOINING, PeerState.COMMITTING):
                if network.unable_until[peer_id] <= network.now:  # a suspended process would get the signal later
                    network.close(peer_id)
                    network.at(network.now + _EXIT_SECONDS, self._restart, fault.party, fault.away, False)

    def _unless_exited(self, _sender: bytes, to: bytes, message: AnyMessage) -> AnyMessage | None:
        peer = self._machines.get(self._parties[to]) if to in self._parties else None
        return None if isinstance(peer, Peer) and peer.over and self._network.now > peer.needed_until else message
