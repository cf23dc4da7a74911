"""Plans a run of private updates in containers. The result is a ``DeploymentPlan``, as for a round of labels.

Protected rows go into the secret files of the shards and nowhere else. The learner's file, the limits of the containers
and every note follow from the settings, the unprotected rows and the number of peers.
"""

import math
import random
from collections.abc import Sequence
from dataclasses import dataclass

from msgspec.structs import replace

from p2p_labeldp.config import unused_keys
from p2p_labeldp.config.uses import Use
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.deployment import duration
from p2p_labeldp.deployment.containers import LEARNER_PORT, DeploymentPlan
from p2p_labeldp.deployment.plan import check_examples, id_of
from p2p_labeldp.deployment.shard import (
    LONGEST_NUMBER,
    HostsBySize,
    Shard,
    ShardContent,
    ShardLimits,
    ShardPeer,
    member_bytes,
)
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates import guarantees, public_run
from p2p_labeldp.optional.updates.preparation import Prepared
from p2p_labeldp.optional.updates.protocol.policy import exceeds
from p2p_labeldp.optional.updates.result import Central
from p2p_labeldp.protocol import admission
from p2p_labeldp.randomness import secure
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdatesPlan(DeploymentPlan):
    """Also has the central guarantee of the run, the largest local epsilon of a peer, and the notes on the rows."""

    guarantees: tuple[Central, float]
    notes: tuple[str, ...] = ()


def make(
    prepared: Prepared,
    *,
    hosts: Sequence[str] | HostsBySize,
    learner: str,
    examples: Sequence[ShardContent] | None,
    shards_return: bool = False,
) -> UpdatesPlan:
    """Creates all keys and assigns the peers to containers. The arguments are those of ``plan.make``.

    The peers are enrolled with a key that is forgotten at once, so that nobody else can ever take one of their places.

    Raises:
        ConfigurationError: The deployment is impossible.
    """
    run = public_run.of(prepared)
    local_run = prepared.study
    if shards_return:
        run = _waiting_for_shards(run, usual_seconds=local_run.terms.round_seconds)
    policy = prepared.config.policy
    unused_keys.refuse(prepared.config, Use("deploy", "updates"))
    classes = list(local_run.terms.classes)
    if examples is None:
        rows = zip(local_run.features.tolist(), local_run.labels.tolist(), strict=True)
        examples = [ShardContent(features=row, label=classes[label]) for row, label in rows]
    dimension = len(local_run.terms.shift)
    examples = check_examples(examples, classes=classes, dimension=dimension)
    if callable(hosts):  # the number of shards is public, so it must not depend on the protected features
        hosts = hosts(member_bytes([[LONGEST_NUMBER] * dimension], classes=classes, contacts=0), None)
    limits = _limits(prepared)
    office = Keys(secure().identity())
    learner_key = secure().to_hex()

    def member(example: ShardContent) -> ShardPeer:
        key = secure().to_hex()
        return ShardPeer(key=key, port=0, example=example, enrolment=admission.enrol(id_of(key), office).hex())

    members = list(map(member, examples))
    random.SystemRandom().shuffle(members)  # the learner sees a peer's container, which must not show its row's number
    learner_address = str(Address(id_of(learner_key), learner, LEARNER_PORT))
    shards = tuple(
        Shard(
            learner=learner_address,
            classes=classes,
            host=host,
            limits=limits,
            peers=members[i :: len(hosts)],
            updates=True,
        )
        for i, host in enumerate(hosts)
    )
    run = replace(run, config=replace(run.config, policy=replace(policy, enrolment_key=office.peer_id.hex())))
    # The first round also waits for peers to join, and after the last one the learner hands out the model.
    round_seconds = run.config.updates.round_seconds or local_run.terms.round_seconds
    longest = run.join_seconds + run.patience + (local_run.terms.rounds + 1) * round_seconds
    parameters = local_run.terms
    effort = duration.of_updates(
        peers=len(members), shards=len(hosts), rounds=parameters.rounds, poll_seconds=parameters.poll_seconds
    )
    return UpdatesPlan(
        settings=(),
        learner_key=learner_key,
        shards=shards,
        public_round=run.to_json(),
        longest_seconds=longest,
        effort=effort,
        guarantees=_guarantees(prepared, limits),
        notes=run.public.notes,
    )


def _guarantees(prepared: Prepared, limits: ShardLimits) -> tuple[Central, float]:
    """Returns the central guarantee of the planned run, and the largest local epsilon that the peers accept.

    The learner chooses the number of rounds and the budget, so only the peers' own limit bounds the local epsilon.
    """
    central = guarantees.central(prepared.planned, prepared.noise, chosen=prepared.config.updates)
    return central, limits.max_local_epsilon or math.inf


def _waiting_for_shards(run: public_run.PublicRun, *, usual_seconds: float) -> public_run.PublicRun:
    """Returns the run with rounds that outlast a drain, unless its user has chosen how long it waits.

    Only the first round that a shard misses waits for it. The others take seconds, so the run would end without it.
    """
    config = run.config
    if config.updates.round_seconds is not None or not run.patience:
        return run
    updates = replace(config.updates, round_seconds=usual_seconds + waiting.gone_timeout(run.patience))
    exchange = replace(config.exchange, patience=run.patience)  # a given length of a round would otherwise cancel it
    return replace(run, config=replace(config, updates=updates, exchange=exchange))


def _limits(prepared: Prepared) -> ShardLimits:
    """Returns the limits of the policy, and otherwise what the run needs, so that its learner cannot ask for more."""
    policy = prepared.config.policy
    updates = prepared.config.updates
    report_epsilon = prepared.mechanism.epsilon
    for name, limit in (("epsilon", policy.epsilon), ("local_epsilon", policy.local_epsilon)):
        if exceeds(report_epsilon, limit):
            raise ConfigurationError(
                f"{limit:g} given, but one report has an epsilon of {report_epsilon:g}, so all peers would refuse"
                " the run; lower updates.epsilon_direction or updates.epsilon_magnitude",
                field=f"policy.{name}",
            )
    total = policy.local_epsilon or updates.budget or updates.rounds * report_epsilon
    return ShardLimits(max_epsilon=policy.epsilon or report_epsilon, max_local_epsilon=total)
