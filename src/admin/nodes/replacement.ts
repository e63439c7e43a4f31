/**
 * The logic behind `samsa cluster replace`: a node that lost its disk rejoins with the same ID and an empty disk. Each
 * step starts from the cluster's current state, so it is safe to rerun.
 */

import { KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Address } from '../../client/connection/client-config.ts';
import { describeLogDirs, sizesIn } from '../../client/resources/log-dirs.ts';
import { sleep } from '../../common/async/sleep.ts';
import { suggest } from '../../common/text/advice.ts';
import { count } from '../../common/text/wording.ts';
import type { RunOptions } from '../balance.ts';
import type { PartitionLayout } from '../balancer/layout.ts';
import { bytesOf } from '../balancer/shares.ts';
import { newPlan, type Run } from '../changes/change.ts';
import { warningsOf, withCleanup } from '../changes/moves.ts';
import { quorumOf, replicaOf } from '../health/controllers.ts';
import { isSilent } from '../health/quorum-health.ts';
import { readLayout } from '../layout.ts';
import { removeReassignmentThrottles, throttleReassignments } from '../reassignment-throttles.ts';
import { listControllers, prepareVoterAddition } from './controllers.ts';
import { choosesVoters, membershipOf } from './membership.ts';
import { firstNames } from './removal.ts';

const POLL_MS = 1_000;

export async function prepareReplacement(
  cluster: Cluster,
  id: number,
  request: { readonly bytesPerSecond: number; readonly address?: Address | undefined },
) {
  const replacement = await planReplacement(cluster, id);
  const { isRunning, needsVote, replicas, bytes, findings } = replacement;
  const steps: string[] = [];
  if (!isRunning) steps.push(`node ${id} must start with an empty disk`);
  if (needsVote) steps.push(`node ${id} becomes a voter again`);
  if (replicas > 0) steps.push(`node ${id} is copying ${count(replicas, 'replica')} with ${count(bytes, 'byte')}`);
  const plan = newPlan({
    scope: [id, isRunning, needsVote, findings.map(({ text }) => text)],
    steps,
    warnings: warningsOf(findings),
    losses: isRunning ? [] : ['The node starts with an empty disk. Records that no other broker has are lost.'],
  });
  return {
    preview: async () => ({ ...replacement, steps, plan: await withCleanup(cluster, plan) }),
    apply: (cluster: Cluster, run: Run) => replaceNode(cluster, id, { ...request, ...run }),
  };
}

/** Rejects with a `KafkaError` if the node does not exist, or if starting it would cause data loss. */
export async function planReplacement(cluster: Cluster, id: number) {
  const { isBroker, isRunning, vote } = await membershipOf(cluster, id);
  const own = await replicasOf(cluster, id);
  if (!isBroker && !isRunning && vote === null && own.length === 0) {
    throw new KafkaError('BROKER_ID_NOT_REGISTERED', `the cluster has no node ${id}`);
  }

  const leaderless = own.filter(({ leader }) => leader < 0);
  const shared = leaderless.filter(({ replicas }) => replicas.length > 1);
  if (!isRunning && shared.length > 0) {
    const danger = `With its empty disk, node ${id} could become their leader, and the other replicas would then delete their records.`;
    const advice =
      'First start their other brokers. If no leader is elected then, run `samsa cluster elect --unclean`.';
    throw new KafkaError(
      'LEADER_NOT_AVAILABLE',
      `these partitions have no leader: ${namesOf(shared)}. ${danger} ${advice}`,
    );
  }

  const behind = own.filter((each) => isBehind(each, id));
  const lost: Finding = {
    status: 'warning',
    text: `no other broker has the records of ${namesOf(leaderless)}`,
    advice: 'These partitions will come back empty.',
    commands: [suggest('If they have no leader once the node is up', 'samsa cluster elect --unclean')],
  };
  return {
    isRunning,
    // The voter set lists the node under an old directory ID, or an interrupted replacement has removed that entry.
    needsVote:
      vote === null
        ? await hasLostVote(cluster, id)
        : !vote.isStatic && (!isRunning || (await hasDeadVote(cluster, id))),
    replicas: behind.length,
    bytes: bytesOf(behind),
    findings: leaderless.length === 0 ? [] : [lost],
  };
}

/**
 * Waits for the node to start, re-adds it as a voter with its new directory ID, and throttles its replicas until they
 * are in sync. Rejects with the errors of `planReplacement` and `prepareVoterAddition`.
 * @param options `address` is the new controller listener address, for a controller-only node whose address has changed
 */
export async function replaceNode(
  cluster: Cluster,
  id: number,
  options: RunOptions & { readonly address?: Address | undefined },
): Promise<void> {
  const { signal, onEvent } = options;
  const { isRunning, findings } = await planReplacement(cluster, id);
  for (const finding of findings) onEvent({ type: 'finding', finding });
  if (!isRunning) onEvent({ type: 'step', text: `start node ${id} with an empty disk now; waiting for it to come up` });
  while (!(await membershipOf(cluster, id)).isRunning) await sleep(cluster.ports.clock, POLL_MS, signal);
  // Restore the node as a voter first, since the quorum is less fault-tolerant until then.
  await replaceVoter(cluster, id, options);
  await awaitReplicas(cluster, id, options);
  onEvent({
    type: 'finding',
    finding: { status: 'ok', text: `node ${id} is running and has caught up with the other nodes` },
  });
}

async function replaceVoter(
  cluster: Cluster,
  id: number,
  { signal, onEvent, address }: Parameters<typeof replaceNode>[2],
): Promise<void> {
  const { isBroker, vote } = await membershipOf(cluster, id);
  if (vote === null && (await hasLostVote(cluster, id))) {
    if (!isBroker && address === undefined) {
      const advice = `Run \`samsa cluster controllers add ${id} HOST:PORT\`, and then this command again.`;
      throw new KafkaError('INVALID_REQUEST', `node ${id} is not a voter, and its address is unknown. ${advice}`);
    }
    await (await prepareVoterAddition(cluster, id, { address })).apply(cluster);
    return onEvent({ type: 'step', text: `node ${id} is a voter again` });
  }

  if (vote?.isStatic !== false) return;
  const { nodes } = await cluster.retrying(() => quorumOf(cluster));
  // Reuse the old listener address only for a controller-only node. A node that is also a broker advertises its current
  // address.
  const earlier = isBroker ? undefined : nodes.find(({ nodeId }) => nodeId === id)?.listeners[0];
  for (; await hasDeadVote(cluster, id); await sleep(cluster.ports.clock, POLL_MS, signal)) {
    const addition = await prepareVoterAddition(cluster, id, { address: address ?? earlier, hadVote: true });
    if ((await addition.apply(cluster)).changed) return onEvent({ type: 'step', text: `node ${id} is a voter again` });
  }
}

/**
 * Whether an earlier run was killed between removing the node's old voter entry and adding the new one. Nothing records
 * that, but it leaves a running controller outside a quorum with an even number of voters. If the active controller
 * manages the voters, it repairs this itself.
 */
async function hasLostVote(cluster: Cluster, id: number): Promise<boolean> {
  const { currentVoters, leaderId } = await cluster.retrying(() => quorumOf(cluster));
  const isStatic = currentVoters.some(({ replicaDirectoryId }) => replicaDirectoryId === ZERO_UUID);
  if (isStatic || currentVoters.length % 2 === 1 || (await choosesVoters(cluster, leaderId))) return false;
  const controllers = await cluster.retrying(() => listControllers(cluster));
  return controllers.some(({ node, isVoter }) => node === id && !isVoter);
}

/**
 * Whether the node's voter entry is stale: either the replica with that entry's directory ID has stopped fetching, or
 * the node has fetched more recently with a different directory ID.
 */
async function hasDeadVote(cluster: Cluster, id: number): Promise<boolean> {
  const { currentVoters, observers, leaderId } = await cluster.retrying(() => quorumOf(cluster));
  const voters = currentVoters.map(replicaOf);
  const voter = voters.find(({ nodeId }) => nodeId === id);
  if (voter === undefined || leaderId === id) return false;
  const hasSuccessor = observers
    .map(replicaOf)
    .some((each) => each.nodeId === id && each.lastFetchMs > voter.lastFetchMs);
  return hasSuccessor || isSilent(voter, voters);
}

async function awaitReplicas(
  cluster: Cluster,
  id: number,
  { bytesPerSecond, signal, onEvent }: RunOptions,
): Promise<void> {
  const behind = async () => (await replicasOf(cluster, id)).filter((each) => isBehind(each, id));
  const copyOf = (each: PartitionLayout) => ({
    ...each,
    from: each.replicas.filter((other) => other !== id),
    to: each.replicas,
  });
  const own = await replicasOf(cluster, id);
  // Include the replicas that are in sync, because an earlier run may have been killed while they were throttled.
  const removal = { moves: own.map(copyOf), bytesPerSecond, onEvent };
  const unthrottle = () => cluster.retrying(() => removeReassignmentThrottles(cluster, removal));

  const all = own.filter((each) => isBehind(each, id));
  if (all.length === 0) return unthrottle();
  onEvent({ type: 'step', text: `node ${id} is copying ${count(all.length, 'replica')}` });

  try {
    const notice = await cluster.retrying(() => throttleReassignments(cluster, all.map(copyOf), bytesPerSecond, true));
    if (notice !== undefined) onEvent({ type: 'step', text: notice });
    for (let left = all; left.length > 0;) {
      await sleep(cluster.ports.clock, POLL_MS, signal);
      left = await behind();

      const sizes = sizesIn(await cluster.retrying(async () => describeLogDirs(await cluster.broker(id))));
      const missing = left.reduce(
        (sum, each) => sum + Math.max(0, each.bytes - (sizes.get(partitionName(each)) ?? 0)),
        0,
      );
      const bytes = Math.max(missing, bytesOf(all));
      const done = Math.max(0, all.length - left.length);
      onEvent({ type: 'progress', done, moves: all.length, copiedBytes: bytes - missing, bytes });
    }
  } finally {
    await unthrottle();
  }
}

async function replicasOf(cluster: Cluster, id: number): Promise<PartitionLayout[]> {
  return (await readLayout(cluster)).partitions.filter(({ replicas }) => replicas.includes(id));
}

function isBehind({ leader, isr }: PartitionLayout, id: number): boolean {
  return leader >= 0 && !isr.includes(id);
}

function namesOf(partitions: readonly PartitionLayout[]): string {
  return firstNames(partitions.map(partitionName));
}
