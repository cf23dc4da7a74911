"""One peer in one round, with the real protocol. Begin with ``take_part``; its steps follow in their order.

    python peer.py alice.json --classes no,yes --learner ID@127.0.0.1:PORT

This peer stores nothing, so it is NOT FOR REAL LABELS: started again, it would release its label again, and the flips
would average out. The package's peer records each release on disk, and refuses a second one
(p2p_labeldp/protocol/peer/checks/label_ledger.py). This program also uses internal modules, which can change in any
version.

A peer has public features and a private label. It flips the label with a small probability, and reports the flipped
label of a random member of its cluster. All other steps keep the learner from finding out which member that was, even
if the learner is malicious, and watches or blocks messages. docs/reference/protocol.md specifies them.

To *open* a manifest or a roster means to verify its signature and to decode it.
"""

import argparse
import asyncio
import json
import os
import random
import secrets
import sys
from contextlib import suppress
from pathlib import Path

import numpy as np
from gossip import Gossip
from signed_http import RETRY_SECONDS, Party, Refused, require

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.data import copies
from p2p_labeldp.errors import LabelDPError, ProtocolError
from p2p_labeldp.mechanisms.randomized_response import flip, flip_threshold
from p2p_labeldp.protocol import messages, pool, report, roster_members
from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of
from p2p_labeldp.protocol.manifest import OpenedManifest, open_manifest
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.peer.sealed_labels import check_length, label_for_call, seal_label
from p2p_labeldp.protocol.roster import OpenedRoster, check_guarantee, fits, open_roster
from p2p_labeldp.runtime.address import Address

Records = dict[bytes, PeerEntry]  # the verified record of each member, by its id

rng = random.SystemRandom()  # the learner must not be able to predict a choice


async def take_part(
    me: Party, learner: Address, features: tuple[float, ...], label: int, classes: tuple[str, ...], max_epsilon: float
) -> None:
    """Takes part in one round. ``label`` is an index into ``classes``. Raises ``Refused`` if the peer has to leave."""
    state_id = secrets.token_bytes(messages.STATE_BYTES)  # new at each start of this program; step 5 explains it
    opened = await fetch_manifest(me, learner, classes, state_id)
    await check_address(me, learner)
    gossip = await join(me, learner, opened, features)
    roster = await get_roster(me, learner, opened, gossip)
    check_roster(me, roster, opened, gossip, state_id, max_epsilon)
    me.deadline = opened.manifest.limit  # the end of the round

    flipped, selected = flip_and_select(label, roster)  # no other step gets the true label

    records = {record.signer: record for record in gossip.records}
    round_key = opened.manifest.round_key  # the learner's public key
    own_sealed_label = answer_calls(me, roster, records, flipped, round_key)
    sealed_labels = {me.id: own_sealed_label}  # and those of the other members, as they answer
    calls = me.in_background(call_members(me, roster, records, selected, sealed_labels))
    pool_bitmap, reach = await get_pool(me, learner, roster, sealed_labels)
    calls.cancel()
    await vote(me, learner, roster, pool_bitmap, reach)

    # The learner can no longer change the pool to probe the selection, so only now may the peer act on it. It reports
    # if the pool is large enough, if it has reached the whole pool, and if both it and the selected member are in it.
    members = pool.decode_bitmap(pool_bitmap, len(roster.members))
    place = roster.places
    minimum = roster.holding_minimum  # the smallest pool for which the guarantee was computed
    if pool.may_report(pool=members, reach=reach, me=place[me.id], selected=place[selected], minimum=minimum):
        sealed_report = report.make(features, sealed_labels[selected], roster=roster, keys=me.keys, round_key=round_key)
        await send_report(me, learner, sealed_report)
    else:  # It abstains. That can show that it selected a member outside the pool, but it shows no label.
        await me.ask(learner, messages.Report(opened.round_id, roster.digest, sealed=b""), messages.Done)
        print("11. Abstain   This pool does not allow the peer to report.")


async def fetch_manifest(me: Party, learner: Address, classes: tuple[str, ...], state_id: bytes) -> OpenedManifest:
    """Step 1. The learner signs the public settings of the round, the *manifest*. Its clock becomes the peer's."""
    request = messages.GetManifest(me.address.host, me.address.port, state_id)
    reply = await me.ask(learner, request, messages.ManifestReply)
    opened = open_manifest(reply.manifest, keys=me.keys, learner=learner.peer_id)
    manifest = opened.manifest
    me.set_clock(reply.elapsed)
    me.deadline = manifest.deadlines.exchange
    require(manifest.classes == classes, "the round has other classes")
    require(not manifest.is_local, "the round is a simulation, which protects no label")
    require(not (manifest.masking or manifest.mail or manifest.enrolment_key), "the round has an optional feature")
    require(me.now() < manifest.newcomers_until, "it is too late to join")
    print(f" 1. Manifest  The settings have the signature of learner {learner.peer_id.hex()[:8]}.")
    return opened


async def check_address(me: Party, learner: Address) -> None:
    """Step 2. The learner calls the peer back. If nobody could reach the peer, its cluster would wait in vain."""
    senders: set[bytes] = set()

    @me.answers(messages.Push)
    def note_sender(_empty_push: messages.Push, sender: bytes) -> messages.Done:
        senders.add(sender)
        return messages.Done()

    while learner.peer_id not in senders:
        await me.ask(learner, messages.CallBack(me.address.host, me.address.port), messages.Done)
        await asyncio.sleep(RETRY_SECONDS)
    print(f" 2. Address   The learner has reached process {os.getpid()} on port {me.address.port}.")


async def join(me: Party, learner: Address, opened: OpenedManifest, features: tuple[float, ...]) -> Gossip:
    """Step 3. The members of a cluster find each other by gossip, so they notice if the learner leaves one out."""
    possible = copies.of_row(opened.clustering, features)  # a single cluster, unless many peers have equal features
    cluster = copies.for_peer(possible, me.address.peer_id)
    gossip = Gossip(me, opened, cluster)  # signs the peer's record, and answers the gossip of others from now on
    if opened.manifest.quorum:  # the number of expected peers; without it, the learner asks for the records
        await me.ask(learner, gossip.push((gossip.own_record,)), messages.Done)
    print(f" 3. Join      The peer has signed its record for cluster {cluster}.")
    return gossip


async def get_roster(me: Party, learner: Address, opened: OpenedManifest, gossip: Gossip) -> OpenedRoster:
    """Step 4. The peer gossips until the learner signs the *roster*: the members, and their flip probability."""
    gossiping = me.in_background(gossip.spread(learner))
    reply = await me.ask(learner, messages.GetRoster(opened.round_id, gossip.cluster), messages.RosterReply)
    roster = open_roster(reply.roster, keys=me.keys, opened=opened, cluster=gossip.cluster)
    met = len(gossip.records) - 1
    gossip.learn(reply.proofs + reply.records)  # in case gossip was slow, or a member has signed two records
    # An early roster could leave out members that gossip has not brought yet, so two members first say whom they know.
    witnesses = min(2, len(roster.members) - 1)
    await me.wait_until(lambda: len(gossip.told_by) >= witnesses, opened.manifest.deadlines.join)
    await me.wait_until(lambda: all(member in gossip.records for member in roster.members), me.deadline)
    gossiping.cancel()
    print(f" 4. Roster    It lists {len(roster.members)} members. The peer had met {met} others by gossip.")
    return roster


def check_roster(
    me: Party, roster: OpenedRoster, opened: OpenedManifest, gossip: Gossip, state_id: bytes, max_epsilon: float
) -> None:
    """Step 5. The learner has chosen all of the roster, so the peer checks it before it uses its label."""
    size = len(roster.members)
    require(roster.adversary == "malicious", "the roster trusts the learner")
    must_list = gossip.known_in_time()  # the members that the learner must not leave out
    # A peer that starts again with the same keys has forgotten what it did, and could vote twice in step 10. So each
    # start has a random state id, which step 1 sends to the learner, and which the roster must repeat. A roster from
    # before the restart has the old id, so the peer refuses it.
    roster_members.check_members(roster, me=me.id, state_id=state_id, known=gossip.records, must_list=must_list)
    check_guarantee(roster.roster, size, opened)  # the roster must give the epsilon that the manifest promises
    # The learner has chosen that promise too, so the peer also has a limit of its own.
    flips = roster.flip_probability
    is_private = fits(size, roster.holding_minimum, flips, max_epsilon, num_classes=2, rule=Rule.MALICIOUS)
    require(is_private, f"the roster flips too few labels for an epsilon of {max_epsilon:g}")
    print(f" 5. Check     The learner signed it, and it gives epsilon {max_epsilon:g} at delta {roster.delta:.2g}.")

    @me.answers(messages.RosterReply)
    def confirm(sent: messages.RosterReply, _sender: bytes) -> messages.Done:  # the learner can also send it unasked
        require(sent.roster == roster.envelope, "second_roster")
        return messages.Done()


def flip_and_select(label: int, roster: OpenedRoster) -> tuple[int, bytes]:
    """Step 6. This is the whole algorithm. The label is now spent, and neither choice may ever be made again."""
    flipped = flip(label, rng.getrandbits(64), flip_threshold(roster.flip_probability))
    selected = rng.choice(roster.members)  # possibly the peer itself
    print(f" 6. Flip      It flips with probability {roster.flip_probability:.3f}, and selects a member in secret.")
    return flipped, selected


def answer_calls(me: Party, roster: OpenedRoster, records: Records, flipped: int, round_key: bytes) -> bytes:
    """Step 7. From now on, the peer answers *calls*, which ask for its label. Returns that label sealed for itself.

    A label is *sealed*, or encrypted for the learner, so that the caller cannot read it. The channel encrypts it again
    for the caller, so that the learner cannot read it on the network, where it would see whose label it is.
    A dummy call (step 8) gets a sealed 0, so that a member that follows the protocol holds only one real label.
    """
    flipped_byte = np.array([flipped], np.uint8)

    @me.answers(messages.Call)
    def answer(call: messages.Call, caller: bytes) -> messages.Message:
        if refusal := roster_members.refusal_unless_member(roster, caller, call.roster):
            return refusal
        channel = Channel(keys=me.keys, roster=roster, other=caller, public=records[caller].content.sealing_key)
        label = label_for_call(flipped_byte, wanted=channel.open_call(call))
        return channel.reply(seal_label(label, caller, roster=roster, keys=me.keys, round_key=round_key))

    print(" 7. Answer    It answers the signed calls of members with sealed labels.")
    return seal_label(flipped_byte, me.id, roster=roster, keys=me.keys, round_key=round_key)


async def call_members(
    me: Party, roster: OpenedRoster, records: Records, selected: bytes, sealed_labels: dict[bytes, bytes]
) -> None:
    """Step 8. The peer calls all other members, in random order, and adds their answers to ``sealed_labels``.

    If it called only the selected member, the learner would see on the network whose label its report holds. So all
    other calls are *dummies*, which look the same. One encrypted bit tells the member whether its label is wanted.
    """

    async def call(member: bytes) -> None:
        with suppress(Refused, ProtocolError):  # the member stays unreached; any reaction could show the selection
            channel = Channel(keys=me.keys, roster=roster, other=member, public=records[member].content.sealing_key)
            request = channel.call(wanted=member == selected)
            reply = await me.ask(address_of(records[member]), request, messages.CallReply)
            sealed_label = channel.open_reply(reply)
            check_length(sealed_label, len(sealed_labels[me.id]))
            sealed_labels[member] = sealed_label

    others = [member for member in roster.members if member != me.id]
    rng.shuffle(others)
    print(f" 8. Call      It calls all {len(others)} others. At most one call is not a dummy.")
    await asyncio.gather(*map(call, others))


async def get_pool(
    me: Party, learner: Address, roster: OpenedRoster, sealed_labels: dict[bytes, bytes]
) -> tuple[bytes, int]:
    """Step 9. Members can drop out, so the learner fixes the *pool*: the members whose labels can be reported.

    Until then, the peer tells it who has answered, its *reachable set*. The peer takes the first pool, whatever that
    contains, because a peer that judged pools would show which member it needs. Both sets have a bit for each member.
    """
    size = len(roster.members)

    def reach() -> int:
        return sum(1 << roster.places[member] for member in sealed_labels)

    reply = messages.PoolReply(pause=0)
    while not reply.pool:
        await asyncio.sleep(max(reply.pause, RETRY_SECONDS))
        reply = await me.ask(learner, messages.GetPool(roster.digest, pool.bitmap(reach(), size)), messages.PoolReply)
    pool_size = pool.decode_bitmap(reply.pool, size).bit_count()
    print(f" 9. Pool      {len(sealed_labels) - 1} members have signed an answer. The pool has {pool_size} members.")
    return reply.pool, reach()


async def vote(me: Party, learner: Address, roster: OpenedRoster, pool_bitmap: bytes, reach: int) -> None:
    """Step 10. The peer votes for its pool, and waits for a *certificate*: the votes of a majority for that pool.

    Without the vote, the learner could give most peers a pool without Alice, and a few peers a pool with her. The large
    group would then reveal the other members' labels, which are all that hides Alice's in the reports of the small one.
    But each member votes only once, and any two majorities share a member, so only one pool can get a certificate.
    """
    own_vote = pool.endorse(roster.digest, pool_bitmap, keys=me.keys)  # messages call a vote an endorsement
    request = messages.GetPool(roster.digest, pool.bitmap(reach, len(roster.members)), own_vote)  # as in step 9
    reply = messages.PoolReply(pause=0)
    while not pool.is_certificate(reply.endorsements, roster, pool_bitmap, keys=me.keys):
        await asyncio.sleep(max(reply.pause, RETRY_SECONDS))
        reply = await me.ask(learner, request, messages.PoolReply)
    print(f"10. Vote      {len(reply.endorsements)} members, a majority, have signed a vote for this same pool.")


async def send_report(me: Party, learner: Address, sealed_report: messages.Report) -> None:
    """Step 11. The learner can open the label in the report, but cannot tell whose it is. It signs a receipt."""
    reply = await me.ask(learner, sealed_report, messages.Receipt)
    report.check_receipt(reply.receipt, sealed_report, keys=me.keys, learner=learner.peer_id)
    print("11. Report    The learner has signed a receipt for this very report.")


async def main(example_file: Path, classes: tuple[str, ...], learner: str, max_epsilon: float) -> None:
    example = json.loads(await asyncio.to_thread(example_file.read_bytes))
    require(len(classes) == 2 and example["label"] in classes, "--classes needs two names, one of which is the label")
    features, label = tuple(example["features"]), classes.index(example["label"])
    async with Party() as me:
        await take_part(me, Address.parse(learner), features, label, classes, max_epsilon)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Take part in one round on this computer. Not for real labels.")
    parser.add_argument("example", type=Path, help="a JSON file with a list of features and a label")
    parser.add_argument("--classes", required=True, metavar="A,B")
    parser.add_argument("--learner", required=True, metavar="ID@HOST:PORT")
    parser.add_argument("--max-epsilon", type=float, default=1.0)
    options = parser.parse_args()
    try:
        asyncio.run(main(options.example, tuple(options.classes.split(",")), options.learner, options.max_epsilon))
    except (LabelDPError, OSError) as error:
        sys.exit(f"The peer has left the round: {error}")
