/** Describes cluster operations as plans. */
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { roughly } from '../../common/config/units.ts';
import { count } from '../../common/text/wording.ts';
import type { Preview } from '../balance.ts';
import type { Layout, Move, Reason } from '../balancer/layout.ts';
import { bytesOf, sharesOf } from '../balancer/shares.ts';
import type { Election, ElectionKind } from '../elections.ts';
import type { cancelManualReassignments, ManualReassignments } from '../manual-reassignments.ts';
import type { VoterChange } from '../nodes/controllers.ts';
import type { changeFeatures } from '../nodes/features.ts';
import type { planNodeRemoval } from '../nodes/removal.ts';
import type { planReplacement } from '../nodes/replacement.ts';
import { addedBy } from '../reassignment-throttles.ts';
import type { Transfer } from '../reassignments.ts';
import { hasReassignmentThrottles, type setThrottle, type Throttles } from '../replication-throttles.ts';
import type { TopicPlan } from '../topic-changes.ts';
import { configStep } from './config-plans.ts';
import { newPlan, type Pins, type Plan } from './plan.ts';

type Result<Operation extends (...args: never[]) => unknown> = Awaited<ReturnType<Operation>>;

/** A longer list of reassignments is only summarized. */
const MAX_LISTED_MOVES = 5;

export function planOfBalance({ layout, moves }: Preview): Plan {
  return newPlan({ scope: targetsOf(moves), pins: pinsOfMoves(moves), steps: layoutSteps(layout, moves) });
}

/** The reassignments that a plan has pinned. The balancer would not repeat them, because sizes and traffic change. */
export function pinnedMoves({ partitions }: Layout, pins: Pins, reason: Reason): Move[] {
  const byName = new Map(partitions.map((each) => [partitionName(each), each]));
  return [...pins].flatMap(([name, to]) => {
    const current = byName.get(name);
    if (current === undefined || current.replicas.length !== to.length) return [];
    const move = { topic: current.topic, partition: current.partition, from: current.replicas, to };
    return [{ ...move, bytes: current.bytes * addedBy(move).length, reason }];
  });
}

/** @param pins choose the new brokers of the partitions that must leave the node */
export function planOfRemoval(id: number, removal: Result<typeof planNodeRemoval>, pins: Pins) {
  const { layout, isVoter, isBroker } = removal;
  const pinned = new Map(pinnedMoves(layout, pins, 'leaving').map((move) => [partitionName(move), move]));
  const moves = removal.moves.map((move) => pinned.get(partitionName(move)) ?? move).sort(byName);

  const steps: string[] = [];
  if (isVoter) steps.push(`node ${id} leaves the quorum`);
  if (isVoter || isBroker) steps.push(`node ${id} is unregistered when it has stopped`);
  const plan = newPlan({
    scope: [id, steps, targetsOf(moves)],
    pins: pinsOfMoves(moves),
    steps: [...layoutSteps(layout, moves), ...steps],
    losses: steps.length > 0 ? ['All replicas move off the node, and it leaves the cluster.'] : [],
  });
  return { plan, moves, steps };
}

export function planOfReplacement(id: number, replacement: Result<typeof planReplacement>): Plan {
  const { isRunning, needsVote, replicas, bytes, findings } = replacement;
  const steps: string[] = [];
  if (!isRunning) steps.push(`node ${id} must start with an empty disk`);
  if (needsVote) steps.push(`node ${id} becomes a voter again`);
  if (replicas > 0) steps.push(`node ${id} is copying ${count(replicas, 'replica')} with ${count(bytes, 'byte')}`);
  const losses = isRunning ? [] : ['The node starts with an empty disk. Messages that no other broker has are lost.'];
  return newPlan({ scope: [id, isRunning, needsVote, findings.map(({ text }) => text)], steps, losses });
}

export function planOfReassignments({ moves, logDirs }: ManualReassignments): Plan {
  const ofLogDirs = logDirs.map((move) => `${partitionName(move)} moves to ${move.path} on broker ${move.broker}`);
  return newPlan({
    scope: [targetsOf(moves), logDirs],
    steps: [...moveSteps(moves), ...ofLogDirs],
    losses: replicaLosses(moves),
  });
}

export function planOfTopicChanges({ topics, topicIds, moves, losses }: TopicPlan): Plan {
  const ofTopics = topics.flatMap(({ topic, partitions, replicationFactor, configs }) => [
    ...(partitions === null ? [] : [`${topic}: partitions ${partitions.from} → ${partitions.to}`]),
    ...(replicationFactor === null ? [] : [`${topic}: replicas ${replicationFactor.from} → ${replicationFactor.to}`]),
    ...configs.map((change) => `${topic}: ${configStep(change, 'default')}`),
  ]);
  const isGrowing = topics.some(({ partitions }) => partitions !== null);
  return newPlan({
    scope: [topics, topicIds, targetsOf(moves), losses],
    steps: [...moveSteps(moves), ...ofTopics],
    warnings: isGrowing ? ['Partitions cannot be removed later, and existing keys may map to other partitions.'] : [],
    losses: [...losses, ...replicaLosses(moves)],
  });
}

/**
 * Every operation that moves replicas ends by removing throttles. If an earlier run was killed, that may be all that
 * remains of it, and the plan must then not be empty.
 */
export async function withCleanup(cluster: Cluster, plan: Plan): Promise<Plan> {
  if (plan.steps.length > 0 || !(await hasReassignmentThrottles(cluster))) return plan;
  return { ...plan, steps: ['Remove the replication throttles, once no reassignment needs them'] };
}

export function planOfElections(kind: ElectionKind, elections: readonly Election[]): Plan {
  const possible = elections.filter(({ error }) => error === null);
  const loss =
    'An unclean election loses the acknowledged messages that the new leader lacks, even if the old leader returns. ' +
    'If the in-sync brokers can be restarted, restart them instead.';
  return newPlan({
    scope: [kind, possible],
    steps: possible.map((each) => `Broker ${each.to} becomes the leader of ${partitionName(each)}`),
    warnings: elections.flatMap(({ error }) => error ?? []),
    losses: kind === 'unclean' && possible.length > 0 ? [loss] : [],
  });
}

export function planOfCancellation({ moves, spared }: Result<typeof cancelManualReassignments>): Plan {
  return newPlan({
    scope: targetsOf(moves),
    steps: moves.map((move) => `${partitionName(move)} stays on ${move.from.join(', ')}`),
    warnings: spared.map(
      (move) => `${partitionName(move)} is still being reassigned: cancelling would remove an in-sync replica`,
    ),
  });
}

export function planOfThrottle(throttle: Result<typeof setThrottle>): Plan {
  const { bytesPerSecond, moves, topics } = throttle;
  const throttled = [count(moves, 'reassignment'), ...topics].join(', ');
  return newPlan({ scope: throttle, steps: [`${roughly(bytesPerSecond, 'bytes')} per second for ${throttled}`] });
}

export function planOfThrottleRemoval({ brokers, topics }: Throttles): Plan {
  const names = [...brokers.map(({ broker }) => `broker ${broker ?? 'default'}`), ...topics.map(({ topic }) => topic)];
  return newPlan({ scope: [brokers, topics], steps: names.map((name) => `Remove the throttle for ${name}`) });
}

export function planOfVoters(change: VoterChange): Plan {
  const { from, to, isNeeded } = change;
  return newPlan({
    scope: change,
    steps: isNeeded ? [`Voters: ${from.join(', ')} → ${to.join(', ')}`] : [],
    warnings: to.length === 2 ? ['A quorum of two voters cannot tolerate a failure.'] : [],
    losses: to.length < from.length ? ['A smaller quorum may tolerate fewer controller failures.'] : [],
  });
}

export function planOfFeatures(changes: Result<typeof changeFeatures>): Plan {
  const loss = 'Upgrades are often irreversible, and a downgrade can break clients that use the feature.';
  return newPlan({
    scope: changes,
    steps: changes.map(({ feature, from, to }) => `${feature}: ${from} → ${to}`),
    losses: changes.length > 0 ? [loss] : [],
  });
}

function byName(a: Transfer, b: Transfer): number {
  return partitionName(a) < partitionName(b) ? -1 : 1;
}

function targetsOf(moves: readonly Omit<Transfer, 'bytes'>[]): string[] {
  return moves.map((move) => `${partitionName(move)}: brokers ${move.from.join(', ')} → ${move.to.join(', ')}`);
}

function pinsOfMoves(moves: readonly Transfer[]): Pins {
  return new Map(moves.map((move) => [partitionName(move), move.to]));
}

function moveSteps(moves: readonly Transfer[]): string[] {
  if (moves.length === 0) return [];
  const summary = `${count(moves.length, 'reassignment')}, ${roughly(bytesOf(moves), 'bytes')} to copy`;
  return [summary, ...(moves.length <= MAX_LISTED_MOVES ? targetsOf(moves) : [])];
}

function layoutSteps(layout: Layout, moves: readonly Move[]): string[] {
  const shares = sharesOf(layout, moves).map(
    ({ broker, before, after }) =>
      `Broker ${broker}: ${before.replicas} → ${after.replicas} replicas, ${before.leads} → ${after.leads} leaders`,
  );
  return moves.length === 0 ? [] : [...moveSteps(moves), ...shares];
}

function replicaLosses(moves: readonly Transfer[]): string[] {
  const shrinking = moves.filter(({ from, to }) => to.length < from.length);
  const groups = Map.groupBy(shrinking, ({ topic, from, to }) => `${topic} ${from.length} ${to.length}`);
  return Array.from(groups.values(), (group) => {
    const { topic, from, to } = group[0]!;
    const which = group.length === 1 ? partitionName(group[0]!) : `${group.length} partitions of ${topic}`;
    const risk = to.length === 1 ? 'One failed disk then loses the messages' : 'Fewer broker failures are tolerated';
    return `${which}: ${from.length - to.length} of ${count(from.length, 'replica')} will be deleted. ${risk}.`;
  });
}
