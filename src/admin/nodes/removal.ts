/**
 * The logic behind `samsa cluster remove`. Each step starts from the cluster's current state, so it is safe to rerun
 * (ADR 0057).
 */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { comparePartitions, partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { describeLogDirs } from '../../client/resources/log-dirs.ts';
import { sleep } from '../../common/async/sleep.ts';
import { someOf } from '../../common/text/wording.ts';
import { type PlannedMoves, planAndMove, type RunOptions } from '../balance.ts';
import type { Plan } from '../balancer/layout.ts';
import { planRemoval } from '../balancer/plan.ts';
import { sharesOf } from '../balancer/shares.ts';
import { newPlan, type Pins, type Run } from '../changes/change.ts';
import { layoutSteps, pinnedMoves, pinsOfMoves, targetsOf, withCleanup } from '../changes/moves.ts';
import { setExcluded } from '../excluded-brokers.ts';
import { quorumOf, replicaOf } from '../health/controllers.ts';
import { isSilent } from '../health/quorum-health.ts';
import { planned, readLayout } from '../layout.ts';
import { cancelReassignments } from '../reassignments.ts';
import {
  checkMachineCanLeave,
  checkQuorum,
  hasMajorityWithout,
  joinsByItself,
  membershipOf,
  removeVoter,
  unregister,
} from './membership.ts';

const POLL_MS = 1_000;
const STOP_TIMEOUT_MS = 60_000;
const MAX_NAMES = 10;

/**
 * Rejects with a `KafkaError` that explains why the node cannot be removed.
 * @param pins choose the new brokers of the partitions that must leave the node
 */
export async function prepareNodeRemoval(
  cluster: Cluster,
  id: number,
  request: { readonly bytesPerSecond: number; readonly wait: boolean },
  pins: Pins,
) {
  const { vote, isBroker } = (await checkedNode(cluster, id)).node;
  const { layout, moves: needed } = await planEmptying(cluster, id);
  const pinned = new Map(pinnedMoves(layout, pins, 'leaving').map((move) => [partitionName(move), move]));
  const moves = needed.map((move) => pinned.get(partitionName(move)) ?? move).sort(comparePartitions);

  const isVoter = vote !== null;
  const steps: string[] = [];
  if (isVoter) steps.push(`node ${id} leaves the quorum`);
  if (isVoter || isBroker) steps.push(`node ${id} is unregistered when it has stopped`);
  const plan = newPlan({
    scope: [id, steps, targetsOf(moves)],
    pins: pinsOfMoves(moves),
    steps: [...layoutSteps(layout, moves), ...steps],
    losses: steps.length > 0 ? ['All replicas move off the node, and it leaves the cluster.'] : [],
  });

  const details = { moves, brokers: sharesOf(layout, moves), steps, isVoter, isBroker, changed: false };
  const confirmed = pins.size === 0 ? undefined : { layout, moves, findings: [] };
  return {
    preview: async () => ({ ...details, plan: await withCleanup(cluster, plan) }),
    apply: (cluster: Cluster, run: Run) => removeNode(cluster, id, { ...request, ...run, confirmed }),
  };
}

/**
 * Moves all replicas off a node, removes the node from the quorum and unregisters it. Rejects with the errors of
 * `prepareNodeRemoval` and `executeReassignments`.
 * @param options if `wait` is set, waits until the node has stopped. Otherwise, resolves with `empty` if the node has
 * been drained but is still running. `confirmed` are the reassignments to begin with
 */
export async function removeNode(
  cluster: Cluster,
  id: number,
  options: RunOptions & { readonly wait: boolean; readonly confirmed?: PlannedMoves | undefined },
): Promise<'empty' | 'removed'> {
  const { signal, onEvent, wait } = options;
  const succeed = (text: string): void => onEvent({ type: 'finding', finding: { status: 'ok', text } });
  const isRunning = async (): Promise<boolean> => (await membershipOf(cluster, id)).isRunning;
  const { node, keepsVoteWhileRunning } = await checkedNode(cluster, id);
  await planEmptying(cluster, id);
  if (node.isBroker) await setExcluded(cluster, id, true);

  await empty(cluster, id, options, options.confirmed);
  if (!keepsVoteWhileRunning) await leaveQuorum(cluster, id, options);
  if (await isRunning()) {
    // Repeat the check, because draining may have taken hours and new topics may have been created in the meantime.
    if (node.isBroker) await checkAllVisible(cluster, id);
    succeed(`node ${id} has no replicas and can be shut down now`);
    if (!wait) return 'empty';
    onEvent({ type: 'step', text: 'waiting for the node to stop' });
    do {
      await sleep(cluster.ports.clock, POLL_MS, signal);
      // Check for replicas again, because new topics can be assigned to the broker for as long as it is running.
      if (await hasReplicas(cluster, id)) await empty(cluster, id, options);
    } while (await isRunning());
  }
  if (await hasReplicas(cluster, id)) await empty(cluster, id, options);
  // Wait for the node's controller to stop too. It shuts down after the node's broker, and would otherwise register
  // again.
  for (let ms = 0; ms < STOP_TIMEOUT_MS && (await followsQuorum(cluster, id)); ms += POLL_MS) {
    await sleep(cluster.ports.clock, POLL_MS, signal);
  }
  await leaveQuorum(cluster, id, options);
  await unregister(cluster, id);
  await setExcluded(cluster, id, false);
  const wasKnown = node.isBroker || node.isRunning || node.vote !== null;
  succeed(wasKnown ? `node ${id} is removed` : `the cluster has no node ${id}`);
  return 'removed';
}

/** Joins the first `MAX_NAMES` distinct names into a list for use in a message. */
export function firstNames(names: readonly string[]): string {
  return someOf(new Set(names), MAX_NAMES);
}

async function checkedNode(cluster: Cluster, id: number) {
  const node = await membershipOf(cluster, id);
  // Assume that a controller-only node may rejoin the quorum automatically. Its configs cannot be checked, because only
  // brokers expose them.
  const mayRejoin = node.vote !== null && node.isRunning && (!node.isBroker || (await joinsByItself(cluster, id)));
  const keepsVoteWhileRunning = mayRejoin && (node.isBroker || hasMajorityWithout(node));
  if (mayRejoin) await checkMachineCanLeave(cluster, id);
  checkQuorum(id, node, keepsVoteWhileRunning);
  if (node.isBroker && node.isRunning) await checkAllVisible(cluster, id);
  return { node, keepsVoteWhileRunning };
}

/**
 * Rejects if the broker hosts topics that the user is not authorized to describe, because their replicas would be left
 * behind on the broker.
 */
function checkAllVisible(cluster: Cluster, id: number): Promise<void> {
  return cluster.retrying(async () => {
    const dirs = await describeLogDirs(await cluster.broker(id));
    const names = new Set(dirs.flatMap(({ topics }) => topics.map(({ name }) => name)));
    for (const topic of (await cluster.metadata([...names])).topics) {
      if (topic.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
        throwIfFailed(topic, `topic ${topic.name} on broker ${id}`);
      }
    }
  });
}

async function planEmptying(cluster: Cluster, id: number): Promise<PlannedMoves> {
  const layout = await readLayout(cluster, id);
  const { moves, stuck } = await planned(cluster, planRemoval(layout));
  checkStuck(id, stuck);
  return { layout, moves, findings: [] };
}

async function empty(cluster: Cluster, id: number, options: RunOptions, confirmed?: PlannedMoves): Promise<void> {
  const pending = confirmed === undefined ? [] : [confirmed];
  for (;;) {
    // Cancel reassignments that would add replicas to this broker. They are pointless now, and would never complete if
    // the broker is down.
    for (const each of await cancelReassignments(
      cluster,
      ({ origin, target }) => target.includes(id) && !origin.includes(id),
    )) {
      options.onEvent({ type: 'step', text: `cancelled the reassignment of ${partitionName(each)} to broker ${id}` });
    }
    await planAndMove(cluster, async () => pending.pop() ?? planEmptying(cluster, id), options);
    if (!(await hasReplicas(cluster, id))) return;
    await sleep(cluster.ports.clock, POLL_MS, options.signal);
  }
}

/** Whether the node has fetched the metadata log in the last few seconds. */
async function followsQuorum(cluster: Cluster, id: number): Promise<boolean> {
  const { currentVoters, observers } = await cluster.retrying(() => quorumOf(cluster));
  const voters = currentVoters.map(replicaOf);
  return [...voters, ...observers.map(replicaOf)].some((each) => each.nodeId === id && !isSilent(each, voters));
}

async function hasReplicas(cluster: Cluster, id: number): Promise<boolean> {
  const { topics } = await cluster.retrying(() => cluster.metadata(null));
  return topics.some(({ partitions }) => partitions.some(({ replicaNodes }) => replicaNodes.includes(id)));
}

async function leaveQuorum(cluster: Cluster, id: number, { onEvent }: RunOptions): Promise<void> {
  const node = await membershipOf(cluster, id);
  if (node.vote === null) return;
  // Check again that the node can safely leave the quorum, because moving its replicas may have taken hours.
  checkQuorum(id, node, false);
  await removeVoter(cluster, id, node.vote.directoryId);
  onEvent({ type: 'step', text: `node ${id} has left the quorum` });
}

function checkStuck(id: number, stuck: Plan['stuck']): void {
  const [leaderless, crowded, large] = ['no leader', 'too few brokers', 'no room'].map((cause) =>
    firstNames(stuck.filter(({ why }) => why === cause).map(({ topic }) => topic)),
  );
  if (leaderless !== '') {
    const advice = 'Start the brokers that have their data, or delete the topics.';
    throw new KafkaError('LEADER_NOT_AVAILABLE', `partitions of ${leaderless} have no leader to copy from. ${advice}`);
  }
  if (crowded !== '') {
    const advice = 'Add a broker, or lower their replication factor with `samsa topic alter TOPIC -r N`.';
    const message = `without broker ${id}, too few brokers are up for the replicas of ${crowded}. ${advice}`;
    throw new KafkaError('INVALID_REPLICATION_FACTOR', message);
  }
  if (large !== '') {
    const advice = 'Add a broker, enlarge their disks, or delete records.';
    throw new KafkaError(
      'INVALID_REPLICA_ASSIGNMENT',
      `the other brokers have insufficient disk space for ${large}. ${advice}`,
    );
  }
}
