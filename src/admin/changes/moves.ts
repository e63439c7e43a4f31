/** Describes and pins reassignments, for the plans of the changes that move replicas. */
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { roughly } from '../../common/config/units.ts';
import { count } from '../../common/text/wording.ts';
import type { Layout, Move, Reason } from '../balancer/layout.ts';
import { bytesOf, sharesOf } from '../balancer/shares.ts';
import { addedBy } from '../reassignment-throttles.ts';
import type { Transfer } from '../reassignments.ts';
import { hasReassignmentThrottles } from '../replication-throttles.ts';
import type { Pins, Plan } from './change.ts';

/** A longer list of reassignments is only summarized. */
const MAX_LISTED_MOVES = 5;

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

/**
 * Every operation that moves replicas ends by removing throttles. If an earlier run was killed, that may be all that
 * remains of it, and the plan must then not be empty.
 */
export async function withCleanup(cluster: Cluster, plan: Plan): Promise<Plan> {
  if (plan.steps.length > 0 || !(await hasReassignmentThrottles(cluster))) return plan;
  return { ...plan, steps: ['Remove the replication throttles, once no reassignment needs them'] };
}

export function warningsOf(findings: readonly Finding[]): string[] {
  return findings.map(({ text, advice = '' }) => `${text}. ${advice}`.trim());
}

export function targetsOf(moves: readonly Omit<Transfer, 'bytes'>[]): string[] {
  return moves.map((move) => `${partitionName(move)}: brokers ${move.from.join(', ')} → ${move.to.join(', ')}`);
}

export function pinsOfMoves(moves: readonly Transfer[]): Pins {
  return new Map(moves.map((move) => [partitionName(move), move.to]));
}

export function moveSteps(moves: readonly Transfer[]): string[] {
  if (moves.length === 0) return [];
  const summary = `${count(moves.length, 'reassignment')}, ${roughly(bytesOf(moves), 'bytes')} to copy`;
  return [summary, ...(moves.length <= MAX_LISTED_MOVES ? targetsOf(moves) : [])];
}

export function layoutSteps(layout: Layout, moves: readonly Move[]): string[] {
  const shares = sharesOf(layout, moves).map(({ broker, before, after }) => {
    const sizes = (key: 'bytes' | 'traffic') => `${roughly(before[key], 'bytes')} → ${roughly(after[key], 'bytes')}`;
    const counts = `${before.replicas} → ${after.replicas} replicas, ${before.leads} → ${after.leads} leaders`;
    const traffic = before.traffic + after.traffic > 0 ? `, ${sizes('traffic')} per second` : '';
    return `Broker ${broker}: ${counts}, ${sizes('bytes')}${traffic}`;
  });
  return moves.length === 0 ? [] : [...moveSteps(moves), ...shares];
}

export function replicaLosses(moves: readonly Transfer[]): string[] {
  const shrinking = moves.filter(({ from, to }) => to.length < from.length);
  const groups = Map.groupBy(shrinking, ({ topic, from, to }) => `${topic} ${from.length} ${to.length}`);
  return Array.from(groups.values(), (group) => {
    const { topic, from, to } = group[0]!;
    const which = group.length === 1 ? partitionName(group[0]!) : `${group.length} partitions of ${topic}`;
    const risk = to.length === 1 ? 'One failed disk then loses the records' : 'Fewer broker failures are tolerated';
    return `${which}: ${from.length - to.length} of ${count(from.length, 'replica')} will be deleted. ${risk}.`;
  });
}
