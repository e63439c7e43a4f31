/** Implements `samsa cluster moves` and `samsa cluster throttle`. */
import { partitionName } from '../../../../protocol/topic-partition.ts';
import {
  type Assignment,
  cancelManualReassignments,
  describeReassignments,
  planManualReassignments,
  runManualReassignments,
} from '../../../admin/manual-reassignments.ts';
import { planOfReassignments } from '../../../admin/plans/cluster-plans.ts';
import type { Transfer } from '../../../admin/reassignments.ts';
import { listThrottles, removeThrottles, setThrottle, type Throttles } from '../../../admin/replication-throttles.ts';
import { count } from '../../../common/text/wording.ts';
import { parseAssignment, readTextArgument, UsageError } from '../arguments.ts';
import { showConsequences } from '../confirm.ts';
import type { Session } from '../session.ts';
import { type MoveFlags, rateOf, runInterruptible, showEvent } from './balance.ts';

export interface ChoiceFlags {
  readonly partition?: number;
  readonly dryRun?: boolean;
}

interface ThrottleFlags {
  readonly topic?: readonly string[];
  readonly dryRun?: boolean;
}

export async function listMoves({ cluster, output }: Session): Promise<void> {
  const moves = await describeReassignments(cluster);
  output.json(moves);
  if (output.isJson) return;
  if (moves.length === 0) return output.line('no reassignments in progress');
  const rows = moves.map((move) => ({
    ...rowOf(move),
    copied: move.copied,
    done: move.bytes === null || move.bytes === 0 ? null : `${Math.floor((100 * move.copied) / move.bytes)} %`,
  }));
  output.table(rows, ['partition', 'from', 'to', 'bytes', 'copied', 'done']);
}

export async function startMoves(
  session: Session,
  pairs: readonly string[],
  flags: MoveFlags & { readonly file?: string },
): Promise<number> {
  const { cluster, output, stdin } = session;
  const { file } = flags;
  const bytesPerSecond = rateOf(flags);
  if (pairs.length === 0 && file === undefined) {
    throw new UsageError('no reassignments specified: pass one such as orders-0=2,3, or use --file');
  }
  const ofFile = file === undefined ? [] : parsePlan(await readTextArgument(file, stdin), file);
  const assignments = [...ofFile, ...pairs.map(parseMove)];
  const plan = await planManualReassignments(cluster, assignments);
  output.json(plan);
  showTransfers(session, plan.moves);
  for (const move of plan.logDirs) output.line(`${partitionName(move)} moves to ${move.path} on broker ${move.broker}`);
  if (plan.moves.length + plan.logDirs.length === 0) output.line('nothing to move');
  if (flags.dryRun === true) showConsequences(session, planOfReassignments(plan));
  return runInterruptible(session, async (signal) => {
    if (flags.dryRun === true) return;
    await runManualReassignments(cluster, assignments, { bytesPerSecond, signal, onEvent: showEvent(session) });
  });
}

export async function cancelMoves(session: Session, topics: readonly string[], flags: ChoiceFlags) {
  const { cluster, output } = session;
  const { partition, dryRun = false } = flags;
  const { moves, spared } = await cancelManualReassignments(cluster, { topics, partition }, dryRun, (text) =>
    output.line(text),
  );
  output.json({ moves, spared, changed: !dryRun });
  if (!output.isJson && moves.length > 0) output.table(moves.map(rowOf), ['partition', 'from', 'to']);
  output.line(`${dryRun ? 'would cancel' : 'cancelled'} ${count(moves.length, 'move')}`);
  for (const move of spared) {
    const text = `${partitionName(move)} is still being reassigned: cancelling would remove an in-sync replica`;
    output.finding({ status: 'warning', text });
  }
}

export function showTransfers({ output }: Session, moves: readonly Transfer[]): void {
  if (!output.isJson && moves.length > 0) output.table(moves.map(rowOf), ['partition', 'from', 'to', 'bytes']);
}

export async function showThrottles(session: Session): Promise<void> {
  const throttles = await listThrottles(session.cluster);
  session.output.json(throttles);
  printThrottles(session, throttles);
}

export async function throttle({ cluster, output }: Session, size: string, flags: ThrottleFlags): Promise<void> {
  const { topic: topics = [], dryRun = false } = flags;
  const set = await setThrottle(cluster, { bytesPerSecond: rateOf({ throttle: size }), topics, dryRun });
  output.json({ ...set, changed: !dryRun });
  const what = `${count(set.moves, 'move')} and ${count(set.topics.length, 'topic')}`;
  const rate = `${count(set.bytesPerSecond, 'byte')} per second on ${count(set.brokers.length, 'broker')}`;
  output.line(`${dryRun ? 'would limit' : 'limited'} ${what} to ${rate}`);
  if (!dryRun) output.line('run `samsa cluster throttle remove` to lift the throttle');
}

export async function unthrottle(session: Session, flags: ThrottleFlags): Promise<void> {
  const { topic: topics = [], dryRun = false } = flags;
  const removed = await removeThrottles(session.cluster, { topics, dryRun });
  session.output.json({ ...removed, changed: !dryRun });
  printThrottles(session, removed);
  if (removed.brokers.length + removed.topics.length > 0) session.output.line(dryRun ? 'would be removed' : 'removed');
}

function printThrottles({ output }: Session, { brokers, topics }: Throttles): void {
  if (output.isJson) return;
  const rates = brokers.map((each) => ({ ...each, broker: `${each.broker ?? 'default'}` }));
  if (rates.length > 0) output.table(rates, ['broker', 'leader', 'follower']);
  if (topics.length > 0) output.table(topics, ['topic', 'leader', 'follower']);
  if (rates.length + topics.length === 0) output.line('nothing is throttled');
}

function rowOf(move: Omit<Transfer, 'bytes'> & { readonly bytes: number | null }) {
  return { partition: partitionName(move), from: move.from.join(), to: move.to.join(), bytes: move.bytes };
}

function parseMove(text: string): Assignment {
  const [name, brokers] = parseAssignment(text);
  const [, topic, partition] = /^(.+)-(\d{1,9})$/.exec(name) ?? [];
  if (topic === undefined || !/^\d{1,9}(,\d{1,9})*$/.test(brokers)) {
    throw new UsageError(
      `'${text}' is not a valid reassignment: expected TOPIC-PARTITION=BROKERS, such as orders-0=2,3`,
    );
  }
  return { topic, partition: Number(partition), replicas: brokers.split(',').map(Number) };
}

function parsePlan(text: string, file: string): Assignment[] {
  const form = '{"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [2, 3]}]}';
  let plan: { version?: unknown; partitions?: unknown } | null;
  try {
    plan = JSON.parse(text);
  } catch (cause) {
    throw new UsageError(`${file} is not JSON: expected ${form}. ${cause instanceof Error ? cause.message : cause}`, {
      cause,
    });
  }
  const { version = 1, partitions } = plan ?? {};
  if (version === 1 && Array.isArray(partitions) && partitions.every(isAssignment)) return partitions;
  throw new UsageError(`${file} is not a kafka-reassign-partitions plan: expected ${form}`);
}

function isAssignment(entry: Partial<Record<keyof Assignment, unknown>> | null): entry is Assignment {
  const { topic, partition, replicas, log_dirs: paths = [] } = entry ?? {};
  const hasReplicas = Array.isArray(replicas) && replicas.every(Number.isInteger);
  const hasPaths = Array.isArray(paths) && paths.every((path) => typeof path === 'string');
  return typeof topic === 'string' && Number.isInteger(partition) && hasReplicas && hasPaths;
}
