/** Validates, starts, describes and cancels operator-specified reassignments. */

import { ErrorCode, KafkaError } from '../../protocol/errors.ts';
import { ALTER_REPLICA_LOG_DIRS } from '../../protocol/schema/34-alter-replica-log-dirs.ts';
import { comparePartitions, partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { MissingTopicError, throwIfFailed } from '../client/errors.ts';
import { describeLogDirs, type LogDir, sizesIn } from '../client/resources/log-dirs.ts';
import type { RunOptions } from './balance.ts';
import { newPlan, type Run } from './changes/change.ts';
import { moveSteps, replicaLosses, targetsOf, withCleanup } from './changes/moves.ts';
import { queryLogDirs } from './health/log-dir-health.ts';
import { lastCopyCheck } from './last-copies.ts';
import { readLayout } from './layout.ts';
import { removeLeftoverThrottles, removeReassignmentThrottles } from './reassignment-throttles.ts';
import {
  awaitEarlierReassignments,
  cancelReassignments,
  executeReassignments,
  type Transfer,
} from './reassignments.ts';
import { listReassignments } from './replicas.ts';
import { matchPartitions, type PartitionChoice } from './topic-patterns.ts';

/** How long to wait for a broker's replica sizes when listing reassignments. */
const TIMEOUT_MS = 2_000;
const SPARED = 'is still being reassigned: cancelling would remove an in-sync replica';

/** An entry in the JSON file that `kafka-reassign-partitions` reads. */
export interface Assignment extends TopicPartition {
  /** The IDs of the brokers that should host the partition. The first one is the preferred leader. */
  readonly replicas: readonly number[];
  /** The target log directory of each replica, or `any` to let the broker choose. */
  readonly log_dirs?: readonly string[] | undefined;
}

export async function prepareReassignments(
  cluster: Cluster,
  assignments: readonly Assignment[],
  bytesPerSecond: number,
) {
  const { moves, logDirs } = await planManualReassignments(cluster, assignments);
  const ofLogDirs = logDirs.map((move) => `${partitionName(move)} moves to ${move.path} on broker ${move.broker}`);
  const steps = [...moveSteps(moves), ...ofLogDirs];
  const plan = newPlan({ scope: [targetsOf(moves), logDirs], steps, losses: replicaLosses(moves) });
  return {
    preview: async () => ({ moves, logDirs, plan: await withCleanup(cluster, plan), changed: false }),
    async apply(cluster: Cluster, run: Run) {
      await runManualReassignments(cluster, assignments, { ...run, bytesPerSecond });
      return { moves, logDirs };
    },
  };
}

/**
 * Validates all assignments up front, so that none starts if any is invalid. Rejects with the error that the controller
 * would return. Omits the partitions that already have their target replicas.
 */
export async function planManualReassignments(cluster: Cluster, assignments: readonly Assignment[]) {
  const { brokers, partitions } = await readLayout(cluster);
  const present = new Map(partitions.map((each) => [partitionName(each), each]));
  const isLive = (id: number): boolean => brokers.some((broker) => broker.id === id && broker.state === 'up');

  const seen = new Set<string>();
  const moves = assignments.flatMap(({ topic, partition, replicas: to }): Transfer[] => {
    const name = partitionName({ topic, partition });
    const invalid = (why: string) => new KafkaError('INVALID_REPLICA_ASSIGNMENT', `${name} cannot move: ${why}`);

    const now = present.get(name);
    if (now === undefined && !partitions.some((each) => each.topic === topic)) throw new MissingTopicError(topic);
    if (now === undefined) throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no partition ${name}`);
    if (seen.has(name)) throw invalid('it is listed twice');
    seen.add(name);
    if (to.length === 0 || new Set(to).size < to.length) {
      throw invalid('the replica list must be non-empty and free of duplicates');
    }

    const from = now.replicas;
    if (to.join() === from.join()) return [];

    const added = to.filter((id) => !from.includes(id));
    const absent = added.find((id) => !isLive(id));
    if (absent !== undefined) throw invalid(`the cluster has no live broker ${absent}`);
    if (now.leader < 0) throw invalid('it has no leader');
    if (added.length === 0 && !to.some((id) => now.isr.includes(id))) {
      throw invalid('none of these replicas is in sync');
    }

    return [{ topic, partition, from, to, bytes: now.bytes * added.length }];
  });

  const lossBy = await lastCopyCheck(cluster, moves, isLive);
  for (const move of moves) {
    const name = partitionName(move);
    const { leader, isr } = present.get(name)!;
    const why = lossBy(move, leader, isr);
    if (why !== undefined) throw new KafkaError('INVALID_REPLICA_ASSIGNMENT', `${name} cannot move: ${why}`);
  }

  return { moves, logDirs: await planLogDirReassignments(cluster, assignments) };
}

/**
 * Waits for earlier reassignments of these partitions, then executes the assignments like `executeReassignments`. Moves
 * between a broker's log directories continue in the background.
 */
export async function runManualReassignments(
  cluster: Cluster,
  assignments: readonly Assignment[],
  options: RunOptions,
): Promise<void> {
  const names = new Set(assignments.map(partitionName));
  const hasWaited = await awaitEarlierReassignments(cluster, options, (each) => names.has(partitionName(each)));
  const { moves, logDirs } = await planManualReassignments(cluster, assignments);
  await requestLogDirs(cluster, logDirs, 'may be missing');
  // The command that started the earlier reassignments may have been killed, and left its throttles behind.
  if (moves.length > 0 || hasWaited) {
    await executeReassignments(cluster, moves, { ...options, mayResize: true });
  } else {
    await cluster.retrying(() => removeLeftoverThrottles(cluster, options.onEvent));
  }
  await requestLogDirs(cluster, logDirs, 'exist');
}

/**
 * The ongoing reassignments, sorted. `bytes` is the total that the new replicas must copy, and `copied` is their
 * progress. Both are null if the leader does not report its size.
 */
export async function describeReassignments(cluster: Cluster) {
  const ongoing = await cluster.retrying(() => listReassignments(cluster));
  if (ongoing.length === 0) return [];
  const { brokers } = await cluster.metadata([...new Set(ongoing.map(({ topic }) => topic))]);
  const leaders = await cluster.leadersOf(ongoing);
  const live = new Set(brokers.map(({ nodeId }) => nodeId));
  const { logDirs } = await queryLogDirs(cluster, live, { timeoutMs: TIMEOUT_MS, withSizes: true });
  const sizes = new Map([...logDirs].map(([id, dirs]) => [id, sizesIn(dirs)]));
  const described = ongoing.map(({ topic, partition, origin: from, target: to }, at) => {
    const sizeOn = (id: number | undefined) => sizes.get(id ?? -1)?.get(partitionName({ topic, partition }));
    const whole = sizeOn(leaders[at]);
    if (whole === undefined) return { topic, partition, from, to, bytes: null, copied: null };
    const added = to.filter((id) => !from.includes(id));
    const copied = added.reduce((sum, id) => sum + Math.min(whole, sizeOn(id) ?? 0), 0);
    return { topic, partition, from, to, bytes: whole * added.length, copied };
  });
  return described.sort(comparePartitions);
}

/**
 * Cancels the reassignments of the selected partitions, which reverts them to their original replicas, and removes the
 * throttles that are no longer needed. Returns the cancelled reassignments in `moves`, and those that were left running
 * in `spared`.
 */
export async function prepareCancellation(cluster: Cluster, choice: PartitionChoice) {
  const names = new Set((await matchPartitions(cluster, choice)).map(partitionName));
  const isChosen = (each: TopicPartition): boolean => names.has(partitionName(each));
  const chosen = (await describeReassignments(cluster)).filter(isChosen);
  const among = (partitions: readonly TopicPartition[]) => {
    const listed = new Set(partitions.map(partitionName));
    return chosen.filter((move) => listed.has(partitionName(move)));
  };
  return {
    async preview() {
      const moves = among(await cancelReassignments(cluster, isChosen, true));
      const spared = [...new Set(chosen).difference(new Set(moves))];
      const steps = moves.map((move) => `${partitionName(move)} stays on ${move.from.join(', ')}`);
      const warnings = spared.map((move) => `${partitionName(move)} ${SPARED}`);
      return { moves, spared, plan: newPlan({ scope: targetsOf(moves), steps, warnings }), changed: false };
    },
    async apply(cluster: Cluster, { onEvent }: Pick<Run, 'onEvent'>) {
      const cancelled = await cancelReassignments(cluster, isChosen);
      const moves = among(cancelled);

      // If nothing was cancelled, an earlier run may have been killed before it got here.
      await cluster.retrying(() =>
        cancelled.length > 0
          ? removeReassignmentThrottles(cluster, { moves, onEvent })
          : removeLeftoverThrottles(cluster, onEvent),
      );
      const ongoing = among(await cluster.retrying(() => listReassignments(cluster)));
      return { moves, spared: [...new Set(ongoing).difference(new Set(moves))], changed: true };
    },
  };
}

/** A move of a replica between the log directories of a broker (KIP-113). */
interface LogDirMove extends TopicPartition {
  readonly broker: number;
  readonly path: string;
}

/** The replicas that are not yet in their target directories. Rejects with LOG_DIR_NOT_FOUND for an unknown path. */
async function planLogDirReassignments(cluster: Cluster, assignments: readonly Assignment[]): Promise<LogDirMove[]> {
  const known = new Map<number, { dir: LogDir; replicas: Map<string, number> }[]>();
  const moves: LogDirMove[] = [];
  for (const { topic, partition, replicas, log_dirs: paths = replicas.map(() => 'any') } of assignments) {
    const name = partitionName({ topic, partition });
    if (paths.length !== replicas.length) {
      throw new KafkaError('INVALID_REPLICA_ASSIGNMENT', `${name} needs as many log_dirs as replicas`);
    }

    for (const [at, path] of paths.entries()) {
      if (path === 'any') continue;
      const broker = replicas[at]!;
      if (!known.has(broker)) {
        const dirs = await describeLogDirs(await cluster.broker(broker));
        known.set(
          broker,
          dirs.map((dir) => ({ dir, replicas: sizesIn([dir]) })),
        );
      }

      const dirs = known.get(broker)!;
      const wanted = dirs.find(({ dir }) => dir.logDir === path);
      if (wanted === undefined) {
        const own = dirs.map(({ dir }) => dir.logDir).join(', ');
        throw new KafkaError(
          'LOG_DIR_NOT_FOUND',
          `broker ${broker} has no log directory ${path}; choose one of ${own}`,
        );
      }
      if (!wanted.replicas.has(name)) moves.push({ topic, partition, broker, path });
    }
  }

  return moves;
}

/**
 * Asks the brokers to place the replicas in their target log directories. Call this both before and after the
 * reassignment. Apache Kafka remembers the first request, and creates the new replica directly in the requested
 * directory.
 */
async function requestLogDirs(
  cluster: Cluster,
  moves: readonly LogDirMove[],
  replicas: 'may be missing' | 'exist',
): Promise<void> {
  for (const { topic, partition, broker, path } of moves) {
    await cluster.retrying(async () => {
      const dirs = [{ path, topics: [{ name: topic, partitions: [partition] }] }];
      const { results } = await (await cluster.broker(broker)).send(ALTER_REPLICA_LOG_DIRS, { dirs });
      for (const result of results.flatMap(({ partitions }) => partitions)) {
        if (result.errorCode === ErrorCode.REPLICA_NOT_AVAILABLE && replicas === 'may be missing') continue;
        throwIfFailed(result, `the move of ${partitionName({ topic, partition })} to ${path}`);
      }
    });
  }
}
